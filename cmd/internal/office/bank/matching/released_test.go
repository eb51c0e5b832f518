package matching

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
)

// TestRowsThatAReleaseRecorded has the references that v1.1.1 stored for the last three rows.
// TestUpgradeKeepsRecordedStatements in cmd/systemtest/compat runs that program.
func TestRowsThatAReleaseRecorded(t *testing.T) {
	const (
		first   = "TLA1B2C3D4,2020-12-21 09:01:10,Pay Bill payer/city,250.00"
		second  = "TLA9X8Y7Z6,2020-12-21 09:07:45,Pay Bill payer/city,250.00"
		third   = "TLB5K6M7N8,2020-12-21 16:30:02,Pay Bill payer/city,250.00"
		invoice = "TLC0P1Q2R3,2020-12-22 08:00:59,PAYER/CITY invoice 17,40.00"
	)
	a := &admins{t, ledgerOf(records{
		deposit("2020-12-21 250.00 payer/city", "payer/city", 250),
		deposit("2020-12-21 250.00 payer/city #2", "payer/city", 250),
		deposit("2020-12-22 40.00 payer/city", "payer/city", 40),
	})}
	for _, step := range []struct {
		rows []string
		want int64
	}{
		{[]string{second, third, invoice}, 540},
		{[]string{third}, 540},
		{[]string{first, second, third, invoice}, 790},
		{[]string{first}, 790},
		{[]string{second, third}, 790},
		{[]string{invoice, third, second, first}, 790},
	} {
		file := "Receipt No.,Completion Time,Details,Amount\n" + strings.Join(step.rows, "\n")
		s, err := bankstatement.Parse([]byte(file), bankstatement.Options{Money: euros})
		if err != nil {
			t.Fatal(err)
		}
		if a.finish(s); a.money("payer/city") != 100*step.want {
			t.Fatalf("want %d after\n%s\n%s", step.want, file, listing(a.Ledger, nil))
		}
	}
}
