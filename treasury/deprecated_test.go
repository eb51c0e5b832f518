package treasury

import (
	"slices"
	"testing"
)

func TestDeprecatedQuorum(t *testing.T) {
	most, all := []Floor{{"operators", 600_000}}, []Floor{{"operators", 1_000_000}}
	m := found(t, 100, func(p *Params) {
		p.Brackets = []Bracket{{Terms: Terms{Quorum: most, VoteEpochs: 1, TimelockEpochs: 1, RollbackEpochs: 1}}}
	})
	viaOld, viaNew := pay(10), pay(10)
	viaOld.Quorum, viaNew.Quorums = all, all
	if viaOld.Content() != viaNew.Content() || viaOld.Content() == pay(10).Content() {
		t.Error("the content does not cover Quorum")
	}
	m.decide("strict", viaOld)
	d := m.get("strict")
	if w := m.b.Waits(d); d.Status != Voting || w.Who != "voters" || !slices.Equal(d.Effective.Quorum, all) {
		t.Errorf("after two of three votes it is %v under %+v, and waits %+v", d.Status, d.Effective, w)
	}

	// Either field of the book's parameters can be replaced.
	for _, change := range []func(*Bracket){func(b *Bracket) { b.Quorum = all }, func(b *Bracket) { b.Quorums = all }} {
		book := found(t, 0).b
		p := book.Params()
		p.Brackets = slices.Clone(p.Brackets)
		change(&p.Brackets[0])
		if r := book.SetParams(p); r != nil {
			t.Fatal(r)
		}
		if b := book.Params().Brackets[0]; !slices.Equal(b.Quorum, all) || !slices.Equal(b.Quorums, all) {
			t.Errorf("the bracket is %+v", b)
		}
	}
}

func TestDeprecatedNames(t *testing.T) {
	m := found(t, 100)
	m.decide("rent", pay(10))
	d := m.get("rent")
	if !m.b.matches(d, Filter{Least: units(10), Most: units(10)}) || m.b.matches(d, Filter{Least: units(11)}) || m.b.matches(d, Filter{Most: units(9)}) {
		t.Error("a filter ignores Least or Most")
	}
	if _, overdue := m.b.Oldest(); overdue {
		t.Error("a payment is overdue during its timelock")
	}
	m.b.Advance(11)
	if oldest, _ := m.b.Oldest(); oldest != d {
		t.Errorf("the oldest is %+v", oldest)
	}
	for _, err := range []error{m.b.Balanced(m.l), m.b.Consistent(m.l), m.l.Conserved(), m.l.Touched([]AccountID{Treasury})} {
		if err != nil {
			t.Error(err)
		}
	}
	if m.b.Balanced(NewLedger()) == nil || RestoredBook().Consistent(m.l) == nil || m.l.Touched([]AccountID{"payer/nobody"}) == nil {
		t.Error("a check passes for another ledger, an empty book or a missing account")
	}
	if r := (Failure{Code: InsufficientFunds, Detail: DetailFree}).Remedy(); r.Who != "admins" {
		t.Errorf("the remedy is %+v", r)
	}
}
