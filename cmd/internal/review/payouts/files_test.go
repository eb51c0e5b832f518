package payouts

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

var pairs = PairsOf([]api.Agreement{{Payer: "grant", Provider: "sola"}, {Payer: "grant", Provider: "kivu"}, {Payer: "grant", Provider: "mwanga"}})

func claimOf(provider string) claim.Name {
	return claim.Name{Payer: "grant", Provider: provider, Month: 2026*12 + 10}
}

// paidAt returns the payment of a claim that a command has recorded at a time.
func paidAt(provider string, at int64) api.Payout {
	reference := claimOf(provider).Reference(1)
	return api.Payout{Reference: Normal(reference), Withdrawal: api.Withdrawal{
		ID: fsm.PayoutID(reference).String(), State: "sent", Account: "provider/" + provider, Amount: "500", Payee: sunnysOld,
		Reference: reference, Requested: api.Moment{At: at},
	}}
}

func filesOf(list ...api.Payout) map[string]string {
	files := map[string]string{}
	for _, r := range InFiles(list, pairs) {
		files[r.Claim.Provider] = r.File
	}
	return files
}

func TestAClaimStaysInOneFile(t *testing.T) {
	sola, kivu, later := paidAt("sola", 1), paidAt("kivu", 1), paidAt("mwanga", 2)
	released := sha256.Sum256([]byte(kivu.Withdrawal.Reference + sola.Withdrawal.Reference)) // as v1.1.1 does for a month
	id := fmt.Sprintf("TVC-%X", released[:12])
	paid, repeated := sola, sola
	paid.Withdrawal.State, paid.Withdrawal.Changed = "paid", api.Moment{At: 9}
	repeated.Withdrawal.Reference = "TV-20261223-221530-3F9A-0001"
	for title, list := range map[string][]api.Payout{
		"at first": {sola, kivu}, "in another order": {kivu, sola}, "after another command": {later, sola, kivu},
		"after a result": {paid, kivu}, "after a repeated transfer": {repeated, kivu},
	} {
		if files := filesOf(list...); files["sola"] != id || files["kivu"] != id || files["mwanga"] == id {
			t.Errorf("%s: %v, want %s", title, files, id)
		}
	}
	r := InFiles([]api.Payout{repeated}, pairs)[0]
	if latest := r.Latest(); r.Waits() || !latest.Waits() || latest.File != "TV-20261223-221530-3F9A" {
		t.Errorf("the repeated transfer is %+v", latest)
	}
}

func TestNamesInTexts(t *testing.T) {
	reference, file := claimOf("sola").Reference(2), filesOf(paidAt("sola", 1))["sola"]
	for _, name := range []string{reference, file, "TV-20261223-221530-3F9A-0001", "TV-20261223-221530-3F9A", "TV2612233F9A-0001", "TV2612233F9A"} {
		whole := slices.Contains([]string{"-02", "001"}, name[len(name)-3:])
		if got := Mentioned("SEPA " + strings.ToLower(name) + " Acme"); got != name || IsReference(got) != whole {
			t.Errorf("%s: %q", name, got)
		}
		if cut := name[:min(len(name), ShortField)]; Mentioned(cut) == "" || IsReference(Mentioned(cut)) {
			t.Errorf("%s: %q", cut, Mentioned(cut))
		}
	}
	if got := Mentioned(file + " " + reference); got != reference {
		t.Errorf("beside its file: %q", got)
	}
	if name, known := pairs.ClaimOf(strings.ToLower(reference)); !known || name != claimOf("sola") {
		t.Errorf("%s pays %v", reference, name)
	}
	if name, known := pairs.ClaimOf(claimOf("stranger").Reference(1)); known || Mentioned("TVC licence 2611") != "" {
		t.Errorf("a stranger is %v", name)
	}
}

func TestATextBeginsWithItsReference(t *testing.T) {
	r := InFiles([]api.Payout{paidAt("sola", 1_800_000_000_000)}, pairs)[0]
	ready, _ := Plan([]api.Withdrawal{r.Withdrawal}, Bank{Books: Books{Money: euro}})
	ready[0].SetText("Claim " + r.Claim.String())
	text := r.Withdrawal.Reference + " Claim grant/sola/2026-11"
	file, err := SEPA(r.File, sepa.Account{Holder: "Fund", IBAN: "DE89370400440532013000"}, ready, time.Unix(0, 0))
	if err != nil || sepa.ID(file) != r.File || !strings.Contains(string(file), "<Ustrd>"+text+"<") || !strings.Contains(string(file), "2027-01-15T08:00:00Z") {
		t.Errorf("%v\n%s", err, file)
	}
	for _, columns := range []Columns{OfClaims, OfWithdrawals} {
		if rows := List(ready, euro, columns); len(rows[0]) != int(columns) || len(rows[1]) != int(columns) || rows[1][5] != text {
			t.Errorf("%q", rows)
		}
	}
}
