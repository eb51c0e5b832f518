package fsm

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/oracle"
)

// fieldFirst is the field of an accepted submit_readings with the first accepted reading,
// "<market>/<number>". The others follow without gaps.
const fieldFirst = "first"

// listResult collects the refusals of a command with a list. Each kind of refusal becomes one
// field, "<code> <reason>", and its value lists the positions, "0-3,7". So no outcome exceeds
// 64 KiB, the longest record of the journal.
type listResult []RefusedElements

// RefusedElements are the elements of a command's list that were refused for one reason.
type RefusedElements struct {
	Code      Code
	Reason    string // a word that distinguishes refusals with the same code, or ""
	Positions []int  // in the command, from 0, ascending
}

func (r *listResult) add(position int, refusal *Refusal) {
	reason := reasonOf(refusal)
	for i := range *r {
		if k := &(*r)[i]; k.Code == refusal.Code && k.Reason == reason {
			k.Positions = append(k.Positions, position)
			return
		}
	}
	*r = append(*r, RefusedElements{refusal.Code, reason, []int{position}})
}

// reasonOf returns the fact that distinguishes refusals with the same code. It is a word of
// the rules, never a text that somebody signed.
func reasonOf(r *Refusal) string {
	if r.Code == TimestampSkew {
		return "measured_at" // issued_at would have refused the whole command
	}
	for _, name := range []string{"reason", "limit", "kind", "current"} {
		if value := r.Field(name); value != "" {
			return value
		}
	}
	return ""
}

func (r *listResult) fields() []Field {
	return mapped(*r, func(k RefusedElements) Field {
		return Field{strings.TrimSuffix(string(k.Code)+" "+k.Reason, " "), formatPositions(k.Positions)}
	})
}

// formatPositions writes ascending positions as runs: "0-3,7".
func formatPositions(positions []int) string {
	var b strings.Builder
	for i := 0; i < len(positions); i++ {
		if i > 0 {
			b.WriteByte(',')
		}
		first := i
		for i+1 < len(positions) && positions[i+1] == positions[i]+1 {
			i++
		}
		b.WriteString(strconv.Itoa(positions[first]))
		if i > first {
			b.WriteString("-" + strconv.Itoa(positions[i]))
		}
	}
	return b.String()
}

// parsePositions reads what formatPositions writes.
func parsePositions(text string) (positions []int, err error) {
	next := 0
	for run := range strings.SplitSeq(text, ",") {
		first, last, long := strings.Cut(run, "-")
		if !long {
			last = first
		}
		from, err := strconv.Atoi(first)
		to, err2 := strconv.Atoi(last)
		if err != nil || err2 != nil || from < next || to < from || to >= MaxReadings {
			return nil, fmt.Errorf("%.40q are no positions in a list", text)
		}
		for i := from; i <= to; i++ {
			positions = append(positions, i)
		}
		next = to + 1
	}
	return positions, nil
}

// RefusedReadings returns the refused readings of a submit_readings that was not refused as
// a whole.
func (o *Outcome) RefusedReadings() []RefusedElements {
	if o.Type != TypeSubmitReadings || o.Refusal != nil {
		return nil
	}
	if len(o.Result) > 0 && o.Result[0].Name == fieldFirst {
		return parseRefused(o.Result[1:])
	}
	return parseRefused(o.Result)
}

// parseRefused reads the fields of a listResult.
func parseRefused(fields []Field) (refused []RefusedElements) {
	for _, f := range fields {
		positions, err := parsePositions(f.Value)
		if err != nil {
			panic("fsm: " + err.Error()) // only Apply writes outcomes
		}
		code, reason, _ := strings.Cut(f.Name, " ")
		refused = append(refused, RefusedElements{Code(code), reason, positions})
	}
	return refused
}

// FirstReading returns the market and the number of the first reading that a command
// submitted. Further readings of the command have the next numbers. It returns false for a
// command that submitted none.
func (o *Outcome) FirstReading() (market string, number uint64, ok bool) {
	if o.Refusal != nil || o.Type != TypeSubmitReading && o.Type != TypeSubmitReadings {
		return "", 0, false
	}
	digits := ""
	for _, f := range o.Result {
		switch f.Name {
		case "market":
			market = f.Value
		case "number":
			digits = f.Value
		case fieldFirst:
			market, digits, _ = strings.Cut(f.Value, "/")
		}
	}
	number, err := strconv.ParseUint(digits, 10, 64)
	return market, number, err == nil
}

// SignedReading is a reading in the command that submits it.
type SignedReading struct {
	oracle.SubmitReading
	Number   uint64 // only from AcceptedReadings
	Identity Identity
	// Position is the reading's place in a submit_readings, and Text its text there. A
	// submit_reading has neither: its identity is that of the command.
	Position int
	Text     []byte
}

// Readings returns the readings in a command, in order of position.
func (c *Command) Readings() []SignedReading {
	switch b := c.body.(type) {
	case *SubmitReading:
		return []SignedReading{{SubmitReading: b.reading(), Identity: c.id}}
	case *SubmitReadings:
		list := make([]SignedReading, 0, len(b.Readings))
		for i, text := range b.texts(c) {
			list = append(list, SignedReading{SubmitReading: b.reading(i), Identity: ReadingIdentity(c.id, i, text), Position: i, Text: text})
		}
		return list
	}
	return nil
}

// AcceptedReadings returns the readings that a command submitted with this outcome, in order
// of number.
func (c *Command) AcceptedReadings(o *Outcome) []SignedReading {
	_, number, ok := o.FirstReading()
	if !ok {
		return nil
	}
	refused := make([]bool, MaxReadings)
	for _, r := range o.RefusedReadings() {
		for _, i := range r.Positions {
			refused[i] = true
		}
	}
	list := slices.DeleteFunc(c.Readings(), func(r SignedReading) bool { return refused[r.Position] })
	for i := range list {
		list[i].Number = number + uint64(i)
	}
	return list
}
