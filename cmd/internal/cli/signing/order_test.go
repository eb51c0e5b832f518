package signing

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// The inboxes list commands by their expiry and their random IDs, and a person names them in any order.
func TestStatementsAreApprovedInTheOrderOfWriting(t *testing.T) {
	const parts = 12
	var written []client.Pending
	for run, life := range []time.Duration{2 * time.Hour, time.Hour} {
		now := time.UnixMilli(int64(1 + run))
		list, err := Multisig{Name: "record_statement", N: parts, Build: func(i int, h fsm.ThresholdHeader) (any, error) {
			return fsm.RecordStatement{ThresholdHeader: h, BankAccount: fmt.Sprint("run ", run, " part ", i)}, nil
		}}.unsigned(command.Headers{Now: now, Life: life})
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range list {
			written = append(written, client.Pending{Command: e, Issued: now, Expires: now.Add(life)})
		}
	}
	same := func(a, b client.Pending) bool { return a.Command.Identity() == b.Command.Identity() }
	for name, group := range map[string]func([]client.Pending) [][]client.Pending{"batches": batchesOf, "steps": stepsOf} {
		named := slices.Clone(written)
		slices.Reverse(named)
		sortStatements(named)
		if groups := group(named); len(groups) != 2 || !slices.EqualFunc(slices.Concat(groups...), written, same) {
			t.Errorf("the %d %s have another order", len(groups), name)
		}
	}
}
