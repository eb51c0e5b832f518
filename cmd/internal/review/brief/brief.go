// Package brief turns commands into the short review that people read before they sign. It does no I/O.
//
// Each payload becomes items, one for each of its rows. A single item is the review. Several become a list, with the
// total in the headline and the exceptions first. testdata/reviews.txt shows the review of every command type.
package brief

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/quoted"
)

// A Writer writes reviews.
type Writer struct {
	Words   words.Describer
	Objects *Objects
}

// An item is one thing that a command does.
type item struct {
	headline, lead string
	// plural is the headline of several such items, with %s for their number.
	plural string
	// amount is added to the total of a list. It is nil if the item has none, or if it is unknown.
	amount *fsm.Amount
	// estimated means that the cluster may compute another amount.
	estimated bool
	// unproven means that the headline repeats a node.
	unproven bool
	// exception puts the item at the top of a list.
	exception bool

	facts, reported []screen.Fact
	// folded has ordinary rows that the facts sum up.
	folded   []screen.Fact
	warnings []screen.Warning
}

// Parts returns a review for each action of some commands of one type, without their signers.
func (w Writer) Parts(list []*fsm.Command) []screen.Review {
	w.Words.Terminal = true
	w.Words.Money.Unproven = true
	items := w.itemsOfAll(words.Each(list, (*fsm.Command).Body))
	slices.SortStableFunc(items, byAttention)
	return words.Each(words.GroupBy(items, func(it item) string { return it.plural }), w.reviewOf)
}

// itemsOfAll sums up readings and meters across commands, since only the size of a command divides them.
func (w Writer) itemsOfAll(bodies []any) []item {
	switch bodies[0].(type) {
	case *fsm.SubmitReadings:
		return w.readings(typed[fsm.SubmitReadings](bodies))
	case *fsm.Attest:
		byMarket := words.GroupBy(typed[fsm.Attest](bodies), func(b *fsm.Attest) string { return b.Market })
		return words.Each(byMarket, w.attest)
	case *fsm.RecordStatement:
		byAccount := words.GroupBy(typed[fsm.RecordStatement](bodies), func(b *fsm.RecordStatement) string { return b.BankAccount })
		return words.Each(byAccount, w.statement)
	case *fsm.RegisterMeters:
		return one(w.newMeters(typed[fsm.RegisterMeters](bodies)))
	case *fsm.SetMeters:
		return one(w.restated(w.changedMeters(typed[fsm.SetMeters](bodies)), bodies[0]))
	}
	return slices.Concat(words.Each(bodies, w.itemsOf)...)
}

func (w Writer) itemsOf(body any) []item {
	for _, subject := range []func(any) []item{w.disbursements, w.money, w.terms, w.people, w.metering, w.prices, w.disputes, w.committee} {
		if items := subject(body); len(items) > 0 {
			items[0] = w.restated(items[0], body)
			return items
		}
	}
	// Only a command with an empty list has no item.
	return one(item{headline: "Sign a command without rows", facts: w.sentences(body)})
}

func typed[B any](bodies []any) []*B {
	return words.Each(bodies, func(body any) *B { return body.(*B) })
}

func one(it item) []item { return []item{it} }

// facts makes facts from pairs of a label and a value. It omits those without a value.
func facts(pairs ...string) (list []screen.Fact) {
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			list = append(list, screen.Fact{Label: pair[0], Value: pair[1]})
		}
	}
	return list
}

// sentences returns the full description of a payload, for commands that have no shorter one.
func (w Writer) sentences(body any) []screen.Fact {
	lines, _ := w.Words.Body(body) // the caller of Parts also asks for the full description, and gets the error
	return unlabelled(append(lines, words.Consequences(body)...))
}

func unlabelled(lines []string) []screen.Fact {
	return words.Each(lines, func(line string) screen.Fact { return screen.Fact{Value: quoted.Readable(strings.TrimSpace(line))} })
}

// text quotes optional free text, and returns "" if there is none.
func text(s string) string {
	if s == "" {
		return ""
	}
	return quoted.Text(s)
}

// name writes an ID. Until the cluster has checked it, it may be any text.
func name(id string) string { return quoted.Name(id) }

func short(id [32]byte) string { return fmt.Sprintf("%.6x", id[:]) }

// when returns a value if a condition holds, and else "".
func when(condition bool, value string) string {
	if condition {
		return value
	}
	return ""
}
