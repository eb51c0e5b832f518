// Package households generates realistic meter data from a seed.
//
// A household has a base load, a fridge that cycles, meals and showers in the morning and in
// the evening, and washing on some days. At weekends its mornings start later and its middays
// are busier. Heating and cooling follow the season, and one household in three has an
// electric car.
//
// A PV plant feeds in energy according to the position of the sun at its latitude and day of
// the year. All plants share the clouds of a day, and each has passing clouds of its own. At
// night it feeds in exactly nothing.
//
// The same seed gives the same bytes on every machine. So the package uses no floats, which
// some processors round differently, and converts the random numbers of PCG to ranges itself.
// The smallest step is one minute. The energy of a meter in a minute depends only on the seed,
// the meter and the minute, not on the rest of the request. A meter's first register is the same
// for every start time.
//
// Local time has the UTC offset of [Config.Start] throughout. There is no daylight saving, and
// the sun is highest at noon.
package households
