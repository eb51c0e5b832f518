package query

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/feed"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// A Submission is a reading with the command that submitted it.
type Submission struct {
	Command *fsm.Command
	Reading fsm.SignedReading
}

// submissions finds the commands that submitted readings. It reads a command with many readings
// once.
type submissions struct {
	node  Node
	found map[string]Submission // by fsm.NumberKey
	last  *fsm.Outcome          // of the command that was read last
	bytes int                   // read from the journal
}

func newSubmissions(s State) *submissions {
	return &submissions{node: s.Node, found: map[string]Submission{}}
}

// of returns the submission of a reading.
func (l *submissions) of(market string, number uint64) (Submission, error) {
	key := fsm.NumberKey(market, number)
	if known, ok := l.found[key]; ok {
		return known, nil
	}
	command, outcome, err := l.node.ReadingCommand(market, number, l.last)
	if err != nil {
		return Submission{}, fmt.Errorf("reading the command of reading %s: %w", key, err)
	}
	if l.last = outcome; command != nil {
		l.bytes += len(command.Payload)
		for _, r := range command.AcceptedReadings(outcome) {
			l.found[fsm.NumberKey(market, r.Number)] = Submission{command, r}
		}
	}
	known, ok := l.found[key]
	if !ok {
		return Submission{}, fmt.Errorf("reading the command of reading %s: %w", key, cluster.ErrIncomplete)
	}
	return known, nil
}

// Describe adds to a reading where it was submitted.
func (b Submission) Describe(r *api.Reading) {
	r.Identity, r.Command = b.Reading.Identity.String(), b.Command.Identity().String()
	r.Position, r.Text = b.Reading.Position, string(b.Reading.Text)
	r.Register, r.MeasuredAt = new(api.Uint64(b.Reading.Register)), b.Reading.MeasuredAt // an agreement can end its settlement below
}

// FindSubmission adds to a single reading where it was submitted, and returns the command. While
// this node is still fetching that part of the journal, it returns nil.
func FindSubmission(s State, r *api.Reading) (*fsm.Command, error) {
	b, err := newSubmissions(s).of(r.Market, uint64(r.Number))
	if errors.Is(err, cluster.ErrIncomplete) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	b.Describe(r)
	return b.Command, nil
}

// addSignedPage adds to a page the commands that submitted its readings, each of them once, with
// the public keys of their signers. An oracle evaluates these values instead of those that this
// node states. The page ends early if the commands are too long together; position returns where the
// next one begins.
//
// A command with readings of many payers is only for readers of the whole market. The others get
// the text of their readings.
func addSignedPage(s State, reader rights.Reader, page *api.Readings, position func(api.Reading) string) error {
	all, listed, size := newSubmissions(s), map[*fsm.Command]bool{}, 0
	defer func() { s.OweParsed(all.bytes) }()
	for i := range page.Readings {
		r := &page.Readings[i]
		b, err := all.of(r.Market, uint64(r.Number))
		if err != nil {
			return err
		}
		b.Describe(r)
		if !listed[b.Command] && reader.ReadsCommand(s.View, b.Command) {
			signed := signedCommand(s, b.Command)
			if size += len(signed.Signed.Payload); size > s.SignedBytes && i > 0 {
				page.Readings = page.Readings[:i]
				page.Next = position(page.Readings[i-1])
				return nil
			}
			page.Commands, listed[b.Command] = append(page.Commands, signed), true
		}
		if listed[b.Command] {
			r.Text = ""
		}
	}
	return nil
}

// signedCommand returns a command with the key of its signer.
func signedCommand(s State, c *fsm.Command) api.SignedCommand {
	out := api.SignedCommand{Signed: api.EnvelopeOf(c.Envelope())}
	if key, known := s.Key(c.KeyIDs[0]); known {
		public := key.Public()
		out.SignerKey = hex.EncodeToString(public[:])
	}
	return out
}

// FeedInput selects open readings in the form of package feed.
type FeedInput struct {
	Input
	Market string `query:"market" required:"true" maxLength:"64"`
	After  uint64 `query:"after" doc:"only readings with a higher number"`
	Limit  int    `query:"limit" minimum:"1" maximum:"1024" default:"1024"`
	Signed bool   `query:"signed" doc:"add the commands that submitted the readings; the page ends early if they are too long together"`
	Wait   int    `query:"wait" minimum:"0" maximum:"30" doc:"how many seconds to wait for a reading if there is none. An oracle that waits also gets the newest reading if that was closed in the last minute without its vote"`
}

// Feed returns a page of open readings to a reader of the whole market.
func Feed(s State, reader rights.Reader, in *FeedInput) (page feed.Page, err error) {
	if !reader.ReadsMarket(s.View, in.Market) {
		return page, reader.Refuse(rights.MarketRead)
	}
	page.Last, page.Reader = s.Oracle().LastNumber(in.Market), reader.Principal
	room := min(uint64(in.Limit), page.Last-min(page.Last, in.After))
	page.Readings = make([]feed.Reading, 0, room)
	numbers := make([]uint64, 0, room)
	var electorate, own uint64 // that of the last reading, and the reader's bit in it
	s.Oracle().LiveReadings(in.Market, in.After, func(r oracle.Reading) bool {
		if page.More = len(numbers) == in.Limit; page.More {
			return false
		}
		if r.Electorate != electorate {
			e, _ := s.Oracle().Electorate(r.Market, r.Electorate)
			place := slices.IndexFunc(e.Members, func(m oracle.Member) bool { return m.Oracle == reader.Principal })
			electorate, own = r.Electorate, uint64(1)<<uint(place) // 0 if it is no member
		}
		m, _ := s.Oracle().Meter(r.Meter)
		numbers, page.Readings = append(numbers, r.Number), append(page.Readings, feed.Reading{
			Number: r.Number, Identity: r.Identity, AcceptedAt: r.AcceptedAt, Decided: r.State == oracle.ReadingAccepted, Accepted: r.Accept&own != 0, Rejected: r.Reject&own != 0,
			HasBase: m.HasBase, Register: m.BaseRegister, Excluded: m.Excluded, Refunded: m.Refunded, MeasuredAt: m.BaseMeasuredAt,
		})
		return true
	})
	if s.OweRows(len(numbers)); !in.Signed {
		return page, nil
	}
	size := 0
	err = s.Node.ReadingFrames(in.Market, numbers, func(first int, frame []byte) bool {
		if size += len(frame); size > s.SignedBytes && first > 0 {
			page.Readings, page.More = page.Readings[:first], true
			return false
		}
		page.Commands = append(page.Commands, string(frame))
		return true
	})
	s.OweRows(RowsPerText * len(page.Commands))
	return page, err
}
