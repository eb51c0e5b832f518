package fsm

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/oracle"
)

// MaxReadings is the largest number of readings in one command.
const MaxReadings = 512

// SubmitReadings holds many register values of one provider and one market under one
// signature. Each reading is accepted or refused by itself.
//
// submit_readings carries 1 to 512 readings of one provider and one market, as far as they
// fit the 60 KiB of every command. The payload names its signer and contains 16 random
// bytes. Its readings ascend by meter and time, so a later reading never overtakes an
// earlier one of its meter that was refused only for now. The command has one nonce, on a
// numbered lane or on the lane of its first meter. Gateways that share a key use the latter.
//
// Apart from the checks of steps 1 to 3, only a wrong time of signing refuses the whole
// command. Otherwise it is accepted, and each reading is accepted or refused by itself, as
// if it were a submit_reading. The outcome has a field "first" with the first accepted
// reading, "energy/17"; the others have the next numbers. For each kind of refusal it has a
// field that is named by code and reason and lists positions, from 0: "SettlementConflict
// duplicate" is "0-3,7". It has no other fields, because the journal takes no record above
// 65,535 bytes. So "accepted" does not mean that every reading was: clients must look.
//
//	identity of a reading = SHA-256(identity of the command | position u16 | text)
//
// The text is the reading's JSON object exactly as the payload has it. So a reading can be
// shown and verified without its neighbours, which may belong to other payers.
type SubmitReadings struct {
	Header   `doc:"Many register values of one provider and one market under one signature. Each reading is accepted or refused separately."`
	Salt     [16]byte     `json:"salt" doc:"random, so that nobody who may read one of the readings can guess the others"`
	Market   string       `json:"market" form:"id"`
	Quality  Quality      `json:"quality" doc:"applies to all readings that have none of their own"`
	Readings []ReadingRow `json:"readings" doc:"1 to 512, ascending by meter and time"`
}

// ReadingRow is one reading of a SubmitReadings.
type ReadingRow struct {
	Meter      string    `json:"meter" form:"id"`
	Register   uint64    `json:"register" doc:"cumulative register, in 10^-decimals of the market's unit"`
	MeasuredAt int64     `json:"measured_at" doc:"unix ms; after that of the meter's last closed reading"`
	Quality    *Quality  `json:"quality" doc:"if it differs from that of the command"`
	Supersedes *[32]byte `json:"supersedes" doc:"ID of the pending reading that this one replaces"`
}

// checkForm checks what no state can make valid.
func (b *SubmitReadings) checkForm() error {
	switch n := len(b.Readings); {
	case b.Signer == nil:
		return errors.New(`member "signer" is missing`)
	case n == 0 || n > MaxReadings:
		return fmt.Errorf("readings: the list has %d elements, want 1 to %d", n, MaxReadings)
	case strings.HasPrefix(b.Lane, meterLane) && b.Lane != meterLane+b.Readings[0].Meter:
		return errors.New("lane: it must have a number or be that of the first meter")
	}
	if !b.Quality.valid() {
		return errors.New("quality: it must have two short words")
	}
	for i, r := range b.Readings {
		if i > 0 && !b.Readings[i-1].before(r) {
			return fmt.Errorf("readings: %d does not follow %d in order of meter and time", i, i-1)
		}
		if r.Quality != nil && !r.Quality.valid() {
			return fmt.Errorf("readings: %d: quality: it must have two short words", i)
		}
	}
	return nil
}

func (q Quality) valid() bool {
	return oracle.ValidQualityWord(q.ClockSync) && oracle.ValidQualityWord(q.MeterStatus)
}

// before reports whether a reading comes before another one in a command. In this order a
// reading never overtakes an earlier one of its meter that was refused only for now.
func (r ReadingRow) before(next ReadingRow) bool {
	return r.Meter < next.Meter || r.Meter == next.Meter && r.MeasuredAt < next.MeasuredAt
}

// reading converts the reading at a position to the form of package oracle.
func (b *SubmitReadings) reading(position int) oracle.SubmitReading {
	r := b.Readings[position]
	quality := *cmp.Or(r.Quality, &b.Quality)
	return oracle.SubmitReading{
		Market: b.Market, Meter: r.Meter, Register: r.Register, MeasuredAt: r.MeasuredAt, IssuedAt: b.IssuedAt,
		Quality: oracle.Quality(quality), Supersedes: (*oracle.Identity)(r.Supersedes),
	}
}

// texts returns the text of each reading in the payload.
func (b *SubmitReadings) texts(c *Command) [][]byte { return strict.Elements(c.Payload, "readings") }

// ReadingIdentity returns the identity of one reading of a submit_readings command:
//
//	SHA-256(identity of the command 32 | position u16 | text of the reading)
//
// The text is the JSON object exactly as the payload has it. So a reading can be shown
// without the others.
func ReadingIdentity(command Identity, position int, text []byte) Identity {
	b := make([]byte, 0, 256) // most texts fit, and then need no allocation
	b = binary.BigEndian.AppendUint16(append(b, command[:]...), uint16(position))
	return sha256.Sum256(append(b, text...))
}

// apply submits each reading by itself. Only a wrong time of signing refuses all
// of them. That uses the nonce too, so the author can continue with the next one.
func (b *SubmitReadings) apply(a *apply, c *Command, key *Key) ([]Field, *Refusal) {
	if refusal := a.s.checkIssuedAt(b); refusal != nil {
		return nil, refusal
	}
	var first []Field
	var refused listResult
	texts := b.texts(c)
	if len(texts) != len(b.Readings) {
		panic(fmt.Sprintf("fsm: command %s has %d readings and %d texts", c.id, len(b.Readings), len(texts)))
	}
	for i, text := range texts {
		n, refusal := a.acceptReading(key.Principal, b.reading(i), ReadingIdentity(c.id, i, text))
		if refusal != nil {
			refused.add(i, refusal)
		} else if first == nil {
			first = []Field{{fieldFirst, NumberKey(b.Market, n)}}
		}
	}
	return append(first, refused.fields()...), nil
}

// checkIssuedAt checks the time of signing, which all readings share. An unknown market is
// left to the rule of each reading.
func (s *state) checkIssuedAt(b *SubmitReadings) *Refusal {
	market, known := s.oracle.Market(b.Market)
	if !known || b.IssuedAt >= s.clock.now-market.SkewMs && b.IssuedAt <= s.clock.now+market.SkewMs {
		return nil
	}
	return refuse(TimestampSkew, millis("now", s.clock.now), millis("issued_at", b.IssuedAt), millis("skew_ms", market.SkewMs))
}

// checkSources refuses a command of which no reading can be accepted, with the refusal of
// the first one.
func (s *state) checkSources(provider string, b *SubmitReadings) *Refusal {
	var first *Refusal
	for i := range b.Readings {
		refusal := fromOracle(s.oracle.CheckSource(provider, b.reading(i)))
		if refusal == nil {
			return nil
		}
		first = cmp.Or(first, refusal)
	}
	return first
}
