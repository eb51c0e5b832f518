package statements

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/internal/claim"
)

// The values of [claim.Books], with their encoding.
type (
	storedSums    claim.Sums
	storedTerms   claim.Terms
	storedWaiting claim.Waiting
	storedMistake claim.Mistake
)

func (s *storedSums) numbers() []*int64 {
	return []*int64{&s.Rows, &s.Returned, &s.Unreleased, &s.Disputes, &s.First, &s.Until, &s.DecidedAt, &s.Release, &s.Withdrawn}
}

func (s *storedSums) encode() []byte {
	out := appendText(nil, s.Why)
	for _, n := range s.numbers() {
		out = binary.AppendVarint(out, *n)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Parts)) {
		out = appendInt(appendInt(appendText(out, name), &s.Parts[name].Units), &s.Parts[name].Value)
	}
	return out
}

func decodeClaimSums(_, value []byte) (storedSums, error) {
	d := decoderOf(value)
	s := storedSums{Why: d.text()}
	for _, n := range s.numbers() {
		*n = d.signed()
	}
	for len(d.rest) > 0 && d.err == nil {
		part := (*claim.Sums)(&s).Part(d.text())
		part.Units.Set(d.int())
		part.Value.Set(d.int())
	}
	return s, d.err
}

func (t *storedTerms) texts() []*string { return []*string{&t.Payer, &t.Provider, &t.Meter, &t.Reason} }

func (t *storedTerms) numbers() []*uint64 {
	return []*uint64{&t.Price, &t.Leaf, &t.Contest, &t.Carried, &t.Units, &t.Gross.Hi, &t.Gross.Lo}
}

// encode returns nil for a settlement that belongs to no claim, so that it gets no row.
func (t *storedTerms) encode() []byte {
	if t.Meter == "" {
		return nil
	}
	return appendUints(appendFields(nil, t.texts(), t.numbers()), uint64(t.Month), uint64(t.Decimals))
}

func decodeTerms(_, value []byte) (t storedTerms, err error) {
	d := decoderOf(value)
	d.fields(t.texts(), t.numbers())
	t.Month = claim.Month(d.uint())
	t.Decimals = uint8(d.uint())
	return t, d.err
}

func (w *storedWaiting) texts() []*string { return []*string{&w.Payer, &w.Provider, &w.Market} }

func (w *storedWaiting) numbers() []*uint64 {
	return []*uint64{&w.Rebase, &w.Reading, &w.Struck, &w.Repeated, &w.RepeatedPrice}
}

// encode returns nil for the usual meter, on which nothing waits.
func (w *storedWaiting) encode() []byte {
	if !(*claim.Waiting)(w).IsActive() && w.Rebase == 0 {
		return nil
	}
	out := appendFields(nil, w.texts(), w.numbers())
	out = appendUints(out, uint64(w.Decimals), flag(w.Doubtful), flag(w.Quiet))
	for _, lots := range [][]claim.Lot{w.Lots, w.Unshown} {
		out = appendUints(out, uint64(len(lots)))
		for _, l := range lots {
			out = appendUints(out, uint64(l.Month), l.Units, l.Price)
		}
	}
	out = appendUints(appendUints(out, uint64(len(w.Notices))), w.Notices...)
	out = appendUints(out, uint64(len(w.Cited)))
	for _, c := range w.Cited {
		out = appendUints(out, uint64(c.Month), c.Steps)
	}
	for _, step := range w.History {
		out = appendUints(out, step.Leaf, uint64(step.Month))
	}
	return out
}

func decodeWaiting(_, value []byte) (w storedWaiting, err error) {
	d := decoderOf(value)
	d.fields(w.texts(), w.numbers())
	w.Decimals = uint8(d.uint())
	w.Doubtful = d.uint() != 0
	w.Quiet = d.uint() != 0
	for _, lots := range []*[]claim.Lot{&w.Lots, &w.Unshown} {
		for n := d.uint(); n > 0 && d.err == nil; n-- {
			*lots = append(*lots, claim.Lot{Month: claim.Month(d.uint()), Units: d.uint(), Price: d.uint()})
		}
	}
	for n := d.uint(); n > 0 && d.err == nil; n-- {
		w.Notices = append(w.Notices, d.uint())
	}
	for n := d.uint(); n > 0 && d.err == nil; n-- {
		w.Cited = append(w.Cited, claim.Citation{Month: claim.Month(d.uint()), Steps: d.uint()})
	}
	for len(d.rest) > 0 && d.err == nil {
		w.History = append(w.History, claim.Step{Leaf: d.uint(), Month: claim.Month(d.uint())})
	}
	return w, d.err
}

// encode returns nil for a row of a correction that is no mistake.
func (m *storedMistake) encode() []byte {
	if m.Leaf == 0 {
		return nil
	}
	return appendUints(nil, m.Leaf, flag(m.Dropped))
}

func decodeMistake(_, value []byte) (storedMistake, error) {
	d := decoderOf(value)
	m := storedMistake{Leaf: d.uint(), Dropped: d.uint() != 0}
	return m, d.err
}

func flag(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

func appendFields(to []byte, texts []*string, numbers []*uint64) []byte {
	for _, text := range texts {
		to = appendText(to, *text)
	}
	for _, n := range numbers {
		to = binary.AppendUvarint(to, *n)
	}
	return to
}

// fields reads the values of [appendFields].
func (d *decoder) fields(texts []*string, numbers []*uint64) {
	for _, text := range texts {
		*text = d.text()
	}
	for _, n := range numbers {
		*n = d.uint()
	}
}
