package households

import "time"

// million represents 1 in the fixed-point numbers of this package.
const million = 1_000_000

const (
	minutesPerDay = 24 * 60
	noon          = 12 * 60
)

// sine returns the sine of an angle in thousandths of a degree, in millionths. It uses
// Bhaskara's formula, which is exact to 0.2 % and gives the same result on every machine.
func sine(angle int64) int64 {
	angle %= 360_000
	if angle < 0 {
		angle += 360_000
	}
	sign := int64(1)
	if angle >= 180_000 {
		angle, sign = angle-180_000, -1
	}
	product := angle * (180_000 - angle) / 1_000 // in thousandths of a square degree
	return sign * 4 * product * million / (40_500_000 - product)
}

func cosine(angle int64) int64 { return sine(angle + 90_000) }

// dayOfYear returns the day of the year, from 1, for a number of days since 1970.
func dayOfYear(day int64) int64 {
	return int64(time.Unix(day*24*60*60, 0).UTC().YearDay())
}

// sunHeight returns the sine of the sun's elevation at a local minute, in millionths. At night
// it is zero or negative.
func sunHeight(minute, latitude int64) int64 {
	day, ofDay := minute/minutesPerDay, minute%minutesPerDay
	declination := -23_440 * cosine((dayOfYear(day)+10)*360_000/365) / million
	hourAngle := (ofDay - noon) * 250
	across := cosine(latitude) * cosine(declination) / million * cosine(hourAngle) / million
	return sine(latitude)*sine(declination)/million + across
}

// winter returns how wintry a day is, in millionths: 0 in midsummer and at the equator, a
// million in midwinter at 40 degrees and beyond.
func winter(day, latitude int64) int64 {
	depth := (million + cosine((dayOfYear(day)-15)*360_000/365)) / 2
	if latitude < 0 {
		latitude, depth = -latitude, million-depth
	}
	return depth * min(latitude, 40_000) / 40_000
}

// sky is the weather of one day, the same for all plants of a seed.
type sky struct {
	clear int64 // percent of the clear-sky light
	swing int64 // percent of that light that a passing cloud takes away at most
}

func newSky(seed uint64, day int64) sky {
	d := newDraws(seed, topicSky, 0, day)
	switch kind := d.between(1, 100); {
	case kind <= 45:
		return sky{clear: d.between(92, 100), swing: d.between(0, 8)}
	case kind <= 80:
		return sky{clear: d.between(60, 95), swing: d.between(30, 80)}
	}
	return sky{clear: d.between(10, 35), swing: d.between(10, 50)}
}
