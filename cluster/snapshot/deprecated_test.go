package snapshot

import (
	"errors"
	"testing"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

func TestDeprecatedFunctionsStandIn(t *testing.T) {
	known, prove, replayed := errors.New("known"), errors.New("prove"), false
	c := withDeprecated(Receiver{
		Known:    func(uint64) ([]proof.Checkpoint, error) { return nil, known },
		Prove:    func(uint64, uint64, func(tlog.TreeProof) error) error { return prove },
		Replayed: func(*fsm.Result, *fsm.Machine) { replayed = true },
	})
	c.OnApplied(nil, nil)
	if _, err := c.KnownTrees(0); !errors.Is(err, known) || !errors.Is(c.FetchProof(0, 0, nil), prove) || !replayed {
		t.Error("a deprecated function is not called")
	}
}
