package statements

import (
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

// Epochs of 10 s began when the log says so. An outage of an hour is part of one epoch or two, and later entries
// change nothing.
func TestBeginningsOfEpochs(t *testing.T) {
	const start, hour = 1_700_000_000_000, 3_600_000
	var leaves [][]byte
	for i, at := range []int64{0, 6_000, 9_000, hour, hour + 4_000, hour + 20_000} {
		e := fsm.Entry{Number: uint64(i + 1), At: start + at, ClockStatements: []fsm.ClockStatement{{At: start + at}}}
		leaves = append(leaves, append([]byte{fsm.LeafHeader}, e.Encode()...))
	}
	// Heights after the entries: 15, 21, 24, 39, 43, 58.
	want := []int64{start - 15_000, start - 5_000, start + 5_000, hour + start - 9_000, hour + start + 1_000, hour + start + 12_000}
	for _, batch := range []int{1, 4, 6} {
		x := index(t)
		for part := range slices.Chunk(leaves, batch) {
			if err := x.Write(facts, func(w *Writer, p Position) (Position, error) {
				for _, leaf := range part {
					if err := w.Add(p.Leaves, leaf); err != nil {
						return p, err
					}
					p.Leaves++
				}
				return p, nil
			}); err != nil {
				t.Fatal(err)
			}
		}
		if err := x.Read(func(r *Reader) error {
			if _, err := r.Began(3, 6); err == nil {
				t.Error("epoch 6 has not begun")
			}
			got, err := r.Began(0, 5)
			if !slices.Equal(got, want) {
				t.Errorf("in batches of %d: %d, want %d", batch, got, want)
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEachActivationIsKept(t *testing.T) {
	x := index(t)
	add(t, x, 1, []any{&fsm.RulesReceipt{Rules: 3}, &fsm.RulesReceipt{Rules: 4}, &fsm.RulesReceipt{Rules: 5}})
	err := x.Read(func(r *Reader) error {
		if _, found, _ := r.Activation(6); found {
			t.Error("version 6 has an activation")
		}
		leaf, found, err := r.Activation(4)
		if leaf != 1 || !found {
			t.Errorf("version 4 has the leaf %d, %v", leaf, found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
