package transfer

import "time"

// A Portion is the size of the next piece of a long transfer. A piece that is cut is lost, and each piece costs round
// trips. So the size follows the link, and a piece takes about the same time on all. It is not safe for concurrent use.
type Portion struct {
	Least, Most int           // in any unit; the first piece has the least size
	Takes       time.Duration // the time that a piece should take

	size int
}

// Size returns the size of the next piece.
func (p *Portion) Size() int { return min(max(p.size, p.Least), p.Most) }

// Done records a piece that has arrived. A short and quick one never makes the next smaller.
func (p *Portion) Done(size int, took time.Duration) {
	fits := int(min(float64(size)*p.Takes.Seconds()/max(took, time.Microsecond).Seconds(), float64(p.Most)))
	if took > p.Takes || fits > p.size {
		p.size = fits
	}
}

// Failed returns to the least size.
func (p *Portion) Failed() { p.size = 0 }
