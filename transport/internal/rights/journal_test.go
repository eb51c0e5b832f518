package rights

import (
	"errors"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

var errDisk = errors.New("the disk fails")

// brokenNode has the same leaf everywhere, or cannot read any if that is nil.
type brokenNode struct{ leaf []byte }

func (brokenNode) View() *fsm.View                     { return nil }
func (brokenNode) Refs(byte, string) ([]uint64, error) { return nil, errDisk }

func (brokenNode) Outcome(fsm.Identity) (*fsm.Outcome, bool, error) {
	return &fsm.Outcome{}, true, nil
}

func (n brokenNode) Leaf(uint64) ([]byte, error) {
	if n.leaf == nil {
		return nil, errDisk
	}
	return n.leaf, nil
}

// If the owner of a record cannot be determined, the reader gets an error and not the record.
func TestBrokenJournalGrantsNothing(t *testing.T) {
	r := Reader{Principal: "city", Role: genesis.RolePayer}
	for name, leaf := range map[string][]byte{
		"an unreadable leaf": nil,
		"an empty command":   {fsm.LeafCommand},
		"an empty receipt":   {fsm.LeafReceipt},
	} {
		if _, err := r.Leaf(brokenNode{leaf}, 1); err == nil {
			t.Errorf("%s is readable", name)
		}
		if o, err := r.Outcome(brokenNode{leaf}, fsm.Identity{}); o != nil || err == nil {
			t.Errorf("the outcome at %s: %v, %v", name, o, err)
		}
	}
}
