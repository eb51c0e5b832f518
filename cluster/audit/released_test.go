package audit

import (
	"os"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// The checks for rules 2 find nothing wrong with a journal of rules 1 that has every kind of command.
func TestJournalOfRules1(t *testing.T) {
	const dir = "../../deploy/journals/dbe36273/"
	file, err := os.ReadFile(dir + "genesis.json")
	if err != nil {
		t.Fatal(err)
	}
	g, err := genesis.Parse(file)
	if err != nil {
		t.Fatal(err)
	}
	report, err := Run(t.Context(), Config{Genesis: g, Dir: dir + "journal"})
	if err != nil || !report.Clean() || report.Books.Withdrawals == 0 {
		t.Errorf("%v, %v, after %d withdrawals", err, report.FirstMismatch, report.Books.Withdrawals)
	}
}
