package fund

import (
	"cmp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestPayChoosesWhatIsDue(t *testing.T) {
	const address = "Sola Ltd, account 1"
	accounts := map[string]api.Account{"provider/sola": {PayoutAddress: address}}
	first := func(state string) []api.ClaimPayment { return []api.ClaimPayment{{Part: 1, State: state}} }
	for title, test := range map[string]struct {
		claim      api.Claim
		asked, due int // parts
		share      uint64
		amount     string // of the payment, if it is not 500
		note, left string
	}{
		"decided":                 {claim: api.Claim{Stage: api.ClaimPayable, Payable: "500"}, due: 1, note: "5.00 EUR, with reference TVC2611"},
		"with rejected rows":      {claim: api.Claim{Stage: api.ClaimPayable, Payable: "500", Returned: 2}, due: 1, note: "without 2 rejected rows"},
		"open":                    {claim: api.Claim{Stage: api.ClaimHeld, Payable: "500"}, left: "--part 1 pays the 5.00 EUR"},
		"open, on demand":         {claim: api.Claim{Stage: api.ClaimHeld, Payable: "500"}, asked: 1, due: 1, note: "5.00 EUR"},
		"nothing released":        {claim: api.Claim{Stage: api.ClaimHeld, Payable: "0"}, asked: 1, left: "Its stage."},
		"paid":                    {claim: api.Claim{Stage: api.ClaimPaid, Payable: "0", Payments: first("paid")}, note: "Its stage."},
		"overpaid":                {claim: api.Claim{Stage: api.ClaimPayable, Payable: "-100", Payments: first("sent")}, asked: 2, note: "Its stage."},
		"a rest":                  {claim: api.Claim{Stage: api.ClaimPayable, Payable: "500", Payments: first("paid")}, left: "takes --part 2"},
		"a rest, on demand":       {claim: api.Claim{Stage: api.ClaimPayable, Payable: "500", Payments: first("sent")}, asked: 2, due: 2, note: "-02"},
		"the same part again":     {claim: api.Claim{Stage: api.ClaimPayable, Payable: "500", Payments: first("sent")}, asked: 1, note: "Its stage."},
		"a failed transfer":       {claim: api.Claim{Stage: api.ClaimPayable, Payable: "500", Payments: first("failed")}, asked: 2, left: "--retry"},
		"a part too far":          {claim: api.Claim{Stage: api.ClaimPayable, Payable: "500"}, asked: 2, left: "approve it first: tallyvault command pending"},
		"a part that was skipped": {claim: api.Claim{Stage: api.ClaimPayable, Payable: "500", NextPart: 3}, asked: 1, note: "Its stage."},
		"after a return":          {claim: api.Claim{Stage: api.ClaimPayable, Payable: "500", Returns: first("paid")}, left: "takes --part 2"},
		"after the last part":     {claim: api.Claim{Stage: api.ClaimPayable, Payable: "500", NextPart: claim.MaxParts + 1}, left: "all 20 parts are used"},
		"a share":                 {claim: api.Claim{Stage: api.ClaimPayable, Payable: "501"}, share: 9_250, due: 1, amount: "463", note: "0.38 EUR are retained"},
		"a share of too little":   {claim: api.Claim{Stage: api.ClaimPayable, Payable: "1"}, share: 9_000, left: "rounds down to nothing"},
		"a share again":           {claim: api.Claim{Stage: api.ClaimPayable, Payable: "50", Payments: first("paid")}, share: 9_000, note: "only with --part 2"},
		"the list of a share":     {claim: api.Claim{Stage: api.ClaimPayable, Payable: "50", Payments: first("sent")}, share: 9_000, note: "only with --part 2"},
		"a rest, unconfirmed":     {claim: api.Claim{Stage: api.ClaimPayable, Payable: "50", Payments: first("sent")}, left: "takes --part 2"},
		"a share after a return":  {claim: api.Claim{Stage: api.ClaimPayable, Payable: "50", Payments: first("paid"), Returns: first("paid")}, share: 9_000, left: "came back"},
		"held by its account":     {claim: api.Claim{Stage: api.ClaimHeld, Actor: "admins", Payable: "500"}, due: 1},
		"no account":              {claim: api.Claim{Stage: api.ClaimPayable, Payable: "500", Provider: "kivu"}, left: "no registered account"},
		"a malformed amount":      {claim: api.Claim{Stage: api.ClaimPayable, Payable: "5,00"}, left: "describes it wrongly"},
		"a malformed provider":    {claim: api.Claim{Stage: api.ClaimPayable, Payable: "500", Provider: "a/b"}, left: "describes it wrongly"},
	} {
		c := test.claim
		c.Payer, c.Month, c.Sentence = "grant", "2026-11", "Its stage."
		if c.Provider == "" {
			c.Provider = "sola"
		}
		p := Pay([]api.Claim{c}, accounts, Order{Part: test.asked, Share: test.share}, phrase.Money{Symbol: "EUR", Decimals: 2})
		notes, left := strings.Join(p.Notes, "\n"), strings.Join(p.Left, "\n")
		if !strings.Contains(notes, test.note) || !strings.Contains(left, test.left) || (left == "") != (test.left == "") || len(p.Due) != min(test.due, 1) {
			t.Errorf("%s: %+v", title, p)
		}
		name, _ := claim.ParseName(c.Name())
		for _, row := range p.Due {
			if !row.IsUnrequested() || row.Reference != name.Reference(test.due) || row.Amount.String() != cmp.Or(test.amount, "500") || row.Payee != address {
				t.Errorf("%s: %+v", title, row)
			}
		}
	}
}

func TestParseShare(t *testing.T) {
	for text, want := range map[string]uint64{
		"90": 9_000, "90%": 9_000, "92.5": 9_250, "33.33": 3_333, "1": 100, "100": WholeShare,
		"": 0, "0": 0, "0.9": 0, "100.01": 0, "-5": 0, "90,5": 0, "1e2": 0, "33.333": 0,
	} {
		if got, err := ParseShare(text); got != want || (err == nil) != (want > 0) {
			t.Errorf("%q: got %d, %v", text, got, err)
		}
	}
}
