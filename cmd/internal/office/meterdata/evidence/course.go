package evidence

// course describes the steps between the values above zero. A meter that is offline writes 0 or -1, so that such
// values say nothing about a register.
type course struct {
	rises, falls int
	small        int // steps of at most a tenth of the value, in either direction, and repeats
	tiny         int // those of at most a hundredth
	plunges      int // falls that are not small
	drops        int // those by half of the value or more, as after the exchange of a meter

	risen, crept, slid int64 // the sums of all rises, of the small ones, and of the small falls
}

// The parts of a value that make a step small or tiny.
const (
	smallPart = 10
	tinyPart  = 100
)

func isSmallStep(before, value int64) bool {
	return max(value-before, before-value) <= before/smallPart
}

func (c *course) add(before, value int64) {
	step := max(value-before, before-value)
	isSmall := isSmallStep(before, value)
	switch {
	case step == 0 && isRound(value) && value <= 10*KWh:
		return // Intervals in whole kWh repeat all the time.
	case value > before:
		c.addRise(step, isSmall)
	case value < before:
		c.addFall(before, step, isSmall)
	}
	if isSmall {
		c.small++
	}
	if step <= before/tinyPart {
		c.tiny++
	}
}

func (c *course) addRise(step int64, isSmall bool) {
	c.rises++
	c.risen = Sum(c.risen, step)
	if isSmall {
		c.crept = Sum(c.crept, step)
	}
}

func (c *course) addFall(before, step int64, isSmall bool) {
	c.falls++
	if isSmall {
		c.slid = Sum(c.slid, step)
		return
	}
	c.plunges++
	if step >= before/2 {
		c.drops++
	}
}

// keepsLevel reports whether the values have small steps, and hardly ever plunge.
func (c course) keepsLevel() bool { return c.small > 0 && c.plunges <= 1+c.small/10 }

// hardlyMoves reports whether the steps are too small for a real use, which varies from one interval to the next.
func (c course) hardlyMoves() bool {
	return c.keepsLevel() && c.tiny*10 >= c.small*9 && (c.drops == c.plunges || c.small >= someSteps)
}

// creepsUp reports whether the values go up in small steps, but for dips and exchanges of the meter.
func (c course) creepsUp() bool { return c.keepsLevel() && c.drops == c.plunges && c.slid <= c.crept/4 }

// climbs reports whether the values creep up, or go up in larger steps and only dip, as a new register does.
func (c course) climbs() bool {
	return c.creepsUp() || c.small > 0 && c.plunges == 0 && c.slid <= c.risen/4
}

// sinks reports whether the values go down in small steps, but for top-ups. One of these lasts for several steps.
func (c course) sinks() bool {
	if c.slid == 0 || c.plunges*4 > c.falls || c.falls < 2*c.rises {
		return false
	}
	return c.rises == 0 || c.risen <= c.slid/4 || c.risen/int64(c.rises)/someSteps > c.slid/int64(c.falls)
}
