// Package feed has the compact form of a page of open readings, which nodes write and the agents of oracles read. The
// same page as JSON costs both more than the votes do.
package feed

import (
	"github.com/tallyvault/tallyvault/internal/row"
	"github.com/tallyvault/tallyvault/oracle"
)

// Description describes the form in the documents of the API.
const Description = "Integers are big-endian, and a list or a text follows its length, a u16. A page is: the number of the market's newest reading u64; " +
	"a byte that is 1 if more readings follow; the reader's name; the list of readings; and the list of commands, each as the journal has it without its first byte. " +
	"A reading is: number u64, ID 32 bytes, time of acceptance i64; a byte each for: it has its quorum, the reader accepted it, the reader rejected it, " +
	"its meter has a base; and that base: register u64, excluded u64, refunded u64, time of measuring i64."

// MaxReadings is the most readings on a page: those of one attestation.
const MaxReadings = oracle.MaxAttested

// A Page has open readings in order of number.
type Page struct {
	Last     uint64
	More     bool
	Reader   string
	Readings []Reading
	Commands []string // frames
}

// A Reading has what a node knows of an open reading, and its command does not state.
type Reading struct {
	Number                               uint64
	Identity                             oracle.Identity
	AcceptedAt                           int64
	Decided, Accepted, Rejected, HasBase bool
	Register, Excluded, Refunded         uint64 // of the base
	MeasuredAt                           int64
}

func (p *Page) code(c *row.Coder) {
	c.U64(&p.Last)
	c.Flag(&p.More)
	c.Text(&p.Reader)
	row.Each(c, row.Long, &p.Readings, MaxReadings, func(r *Reading) {
		c.U64(&r.Number)
		c.Bytes(r.Identity[:])
		c.I64(&r.AcceptedAt)
		c.Flag(&r.Decided, &r.Accepted, &r.Rejected, &r.HasBase)
		c.U64(&r.Register, &r.Excluded, &r.Refunded)
		c.I64(&r.MeasuredAt)
	})
	row.Each(c, row.Long, &p.Commands, MaxReadings, func(frame *string) { c.Text(frame) })
}

// Encode returns the bytes of a page.
func (p *Page) Encode() []byte {
	size := 128 * (1 + len(p.Readings))
	for _, frame := range p.Commands {
		size += len(frame)
	}
	c := row.Write(make([]byte, 0, size))
	p.code(&c)
	return c.Row()
}

// Decode reads the bytes of a page.
func Decode(data []byte) (p Page, err error) {
	c := row.Read(data)
	p.Readings = make([]Reading, 0, min(len(data)/64, MaxReadings))
	p.code(&c)
	return p, c.End()
}
