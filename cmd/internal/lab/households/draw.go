package households

import "math/rand/v2"

// Topics separate the random sequences of one seed.
const (
	topicHome uint64 = iota + 1
	topicHomeDay
	topicPlant
	topicSky
	topicCloud
)

// draws is a sequence of random numbers. It depends only on a seed, a topic, the number of a
// meter and a moment, not on other sequences.
type draws struct{ source rand.PCG }

func newDraws(seed, topic, number uint64, moment int64) *draws {
	d := new(draws)
	// The seeds of neighbours differ only in their lowest bits. A few steps make their
	// sequences different.
	d.source.Seed(seed^topic<<56, number<<40^uint64(moment))
	for range 3 {
		d.source.Uint64()
	}
	return d
}

// between returns a number from low to high, both included. The bias of the remainder is
// negligible.
func (d *draws) between(low, high int64) int64 {
	return low + int64(d.source.Uint64()>>1)%(high-low+1)
}

// chance returns true with a probability in percent.
func (d *draws) chance(percent int64) bool { return d.between(1, 100) <= percent }
