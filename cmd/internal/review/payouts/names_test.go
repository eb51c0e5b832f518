package payouts

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	bakersIBAN = "AT61 1904 3002 3457 3201"
	tradeName  = "Crusty, " + bakersIBAN
	holderName = "Jörg Bäcker KG, " + bakersIBAN
)

func TestAddress(t *testing.T) {
	const payee, member, ofClaim = "payee/bakery", "provider/sunny", "TVC26119F3A61C2-01"
	for title, c := range map[string]struct {
		w         api.Withdrawal
		corrected bool
	}{
		"a payee's first transfer":   {api.Withdrawal{Account: payee, ID: "1", State: "requested"}, true},
		"a payee's failed transfer":  {api.Withdrawal{Account: payee, ID: "1", State: "failed", Payouts: 1}, true},
		"a shorter name":             {api.Withdrawal{Account: payee, ID: "1", Payee: "Jörg Bäcker KG Shop, " + bakersIBAN}, true},
		"an old name with a number":  {api.Withdrawal{Account: payee, ID: "1", Payee: "Bread 24, " + bakersIBAN}, true},
		"an invoice beside the name": {api.Withdrawal{Account: payee, ID: "1", Payee: holderName + ", invoice 7"}, false},
		"another spelling of IBAN":   {api.Withdrawal{Account: payee, ID: "1", Payee: "Jörg Bäcker KG AT611904300234573201"}, false},
		"another account":            {api.Withdrawal{Account: payee, ID: "1", Registered: "Crusty KG, DE89 3704 0044 0532 0130 00"}, false},
		"a bare IBAN":                {api.Withdrawal{Account: payee, ID: "1", Registered: bakersIBAN}, false},
		"a name that no bank takes":  {api.Withdrawal{Account: payee, ID: "1", Registered: strings.Repeat("x", 71) + ", " + bakersIBAN}, false},
		"an owner's request":         {api.Withdrawal{Account: member, ID: "1", State: "requested"}, false},
		"its first transfer":         {api.Withdrawal{Account: member, ID: "1", State: "sent", Payouts: 1}, false},
		"after that has failed":      {api.Withdrawal{Account: member, ID: "1", State: "failed", Payouts: 1}, true},
		"its second transfer":        {api.Withdrawal{Account: member, ID: "1", State: "sent", Payouts: 2}, true},
		"a posted claim":             {api.Withdrawal{Account: member, Reference: ofClaim}, true},
		"a recorded claim":           {api.Withdrawal{Account: member, ID: fsm.PayoutID(ofClaim).String(), Reference: ofClaim, State: "sent", Payouts: 1}, true},
	} {
		c.w.Payee, c.w.Registered = cmp.Or(c.w.Payee, tradeName), cmp.Or(c.w.Registered, holderName)
		want := c.w.Payee
		if c.corrected {
			want = c.w.Registered
		}
		if got := Address(c.w); got != want {
			t.Errorf("%s: %q, want %q", title, got, want)
		}
		if c.w.Registered = ""; Address(c.w) != c.w.Payee {
			t.Errorf("%s, without a registration: %q", title, Address(c.w))
		}
	}
}

// The file, the list and the signers' findings have the corrected name. The signed terms are those of the withdrawal.
func TestCorrectedNameIsWritten(t *testing.T) {
	w := withdrawal(1, "failed", "4000", tradeName, "wire 1")
	w.Payouts, w.Registered = 1, holderName
	bank := Bank{Books: Books{Money: euro}, Retry: true}
	ready, _ := Plan([]api.Withdrawal{w}, bank)
	from, err := sepa.NewAccount("Coop", "DE89 3704 0044 0532 0130 00", "", "")
	if err != nil {
		t.Fatal(err)
	}
	const id = "TV-20261223-221530-3F9A"
	file, err := SEPA(id, from, ready, time.Unix(0, 0))
	name := ready[0].To.BankName()
	if err != nil || !strings.HasSuffix(name, "cker KG") || !strings.Contains(string(file), "<Nm>"+name+"</Nm>") {
		t.Errorf("%v\n%s", err, file)
	}
	if said := fmt.Sprint(bank.Cautions(ready)); !strings.Contains(said, `REGISTERED NAME "`+name+`"`) {
		t.Errorf("the signers read %s", said)
	}
	if got := List(ready, euro, OfClaims)[1][3]; got != holderName {
		t.Errorf("the list pays to %q", got)
	}
	if rows, err := Rows(id, ready); err != nil || rows[0].Payee != tradeName {
		t.Errorf("%+v, %v", rows, err)
	}
}

func TestCorrectedNameKeepsAClaimManual(t *testing.T) {
	const reference = "TVC26119F3A61C2-01"
	w := withdrawal(1, "sent", "4000", strings.Repeat("x", 71)+", "+bakersIBAN, reference)
	w.ID, w.Registered = fsm.PayoutID(reference).String(), holderName
	if r := (Recorded{Payout: api.Payout{Reference: reference, Withdrawal: w}}); Address(w) != holderName || !r.IsManual() {
		t.Errorf("it is paid to %q, and manual: %v", Address(w), r.IsManual())
	}
}
