package explorer

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	acmeAccount = "Acme, AT611904300234573201"
	sepaID      = "TV-20261223-221530-3F9A"
	listID      = "TV2612233F9A"
)

// jobOf describes a transfer to the admin ann. Each command has a button, whose link is the command.
func jobOf(w api.Withdrawal, c Config) transferJob {
	c.ButtonFor = func(command string, _ api.Reader) (Button, bool) { return Button{"Form", command}, true }
	v := New(c).visit(httptest.NewRequest(http.MethodGet, "/", nil))
	f := frame{
		Token: "t", visit: v, Reader: api.Reader{Principal: "ann", Role: "admin", Everything: true},
		money: phrase.Money{Symbol: "EUR", Decimals: 2}, now: time.Now(),
	}
	return v.transferJobs(f, w)[0]
}

func atVersion(rules uint32) answers {
	return answers{string(api.GetStatus): api.Status{Rules: api.Rules{Active: rules}}}
}

func TestFirstButtonOfATransfer(t *testing.T) {
	const claimed = "TVC26119F3A61C2-01"
	for _, test := range []struct {
		transfer api.Withdrawal
		rules    uint32
		first    string
	}{
		{api.Withdrawal{State: "requested", Payee: acmeAccount}, 3, "treasury payouts --post"},
		{api.Withdrawal{State: "requested", Payee: "account 5"}, 3, "treasury payouts --by-hand --post"},
		{api.Withdrawal{State: "failed", Payee: acmeAccount}, 3, "treasury payouts --retry --post"},
		{api.Withdrawal{State: "failed", NotSent: true, ID: "1f"}, 3, "treasury recall 1f --post"},
		{api.Withdrawal{State: "unknown", Reference: sepaID + "-0001"}, 3, "treasury record-payout --statement FILE --post"},
		{api.Withdrawal{State: "sent", Reference: "wire 7"}, 4, "treasury record-statement FILE --post"},
		{api.Withdrawal{State: "sent", Reference: sepaID + "-0001"}, 3, "treasury payouts --format sepa --again " + sepaID + " --out FILE"},
		{api.Withdrawal{State: "sent", Reference: listID + "-0012", NotTaken: true}, 4, "treasury payouts --format csv --again " + listID + " --out FILE"},
		{api.Withdrawal{State: "sent", Reference: claimed, Payee: acmeAccount}, 4, "claim pay --month 2026-11 --format sepa --out FILE"},
		{api.Withdrawal{State: "sent", Reference: claimed, Payee: "account 5"}, 4, "claim pay --month 2026-11 --out FILE"},
		{api.Withdrawal{State: "sent", Reference: sepaID + "-0001", TakenBy: "ann", Document: sepaID}, 4, "treasury record-statement FILE --post"},
		{api.Withdrawal{State: "sent", Reference: sepaID + "-0001", HeldBack: true}, 4, "treasury record-statement --post"},
		{api.Withdrawal{State: "sent", ID: "1f", Reference: claimed, HeldBy: "set_account"}, 4, "treasury record-payout 1f --reference " + claimed + " --result RESULT --post"},
		{api.Withdrawal{State: "requested", ID: "1f", AccountOwes: "5"}, 4, "treasury recall 1f --post"},
		{api.Withdrawal{State: "unknown"}, 3, ""},
		{api.Withdrawal{State: "paid", Reference: "r"}, 3, ""},
	} {
		first := ""
		if list := jobOf(test.transfer, Config{Read: atVersion(test.rules).read}).Buttons; len(list) > 0 {
			first = strings.TrimPrefix(list[0].Link, "tallyvault ")
		}
		if first != test.first {
			t.Errorf("%+v: the first button is for %q, want %q", test.transfer, first, test.first)
		}
	}
}

func TestOnlyTheTakerGetsHerFileAgain(t *testing.T) {
	const rest = "TVC-5D41402ABC4B2A76B9719D91" // of a file that has lost a transfer
	node := atVersion(4)
	node[string(api.GetBankLines)] = api.BankLines{Lines: []api.BankLine{{BankAccount: "DE89370400440532013000"}}}
	for taker, want := range map[string]string{
		"ann": "Download the file again: --again " + rest + " --iban DE89370400440532013000",
		"ben": "Take over the file: --again " + rest + " --take-from ben --iban DE89370400440532013000",
	} {
		job := jobOf(api.Withdrawal{State: "sent", Reference: sepaID + "-0001", TakenBy: taker, Document: rest}, Config{Read: node.read})
		last := job.Buttons[len(job.Buttons)-1]
		got := last.Button + ":" + strings.Replace(strings.TrimPrefix(last.Link, "tallyvault treasury payouts --format sepa"), " --out FILE", "", 1)
		if got != want || job.Line != "Taken to the bank by "+taker+"." || job.Warning != "" {
			t.Errorf("taken by %s: %q, %+v", taker, got, job)
		}
	}
}

func TestWarningOfAFileWithoutATake(t *testing.T) {
	const activated = 2000
	read := func(ctx context.Context, path string, query url.Values) ([]byte, error) {
		if query.Get("about") != "protocol 4" {
			return atVersion(4).read(ctx, path, query)
		}
		return json.Marshal(api.Receipts{Receipts: []api.ListedReceipt{{Leaf: 9, At: activated}}})
	}
	for _, test := range []struct {
		name     string
		node     Config
		hasTakes bool
		ordered  int64
		warns    bool
	}{
		{"an older cluster", Config{Read: atVersion(3).read}, false, activated + 1, true},
		{"ordered before the activation", Config{Read: read}, true, activated - 1, true},
		{"ordered after it", Config{Read: read}, true, activated + 1, false},
		{"an unknown activation", Config{Read: atVersion(4).read}, true, activated + 1, true},
	} {
		job := jobOf(api.Withdrawal{State: "sent", Reference: sepaID + "-0001", NotTaken: test.hasTakes, Changed: api.Moment{At: test.ordered}}, test.node)
		if strings.Contains(job.Warning, "A file may exist") != test.warns || !strings.HasSuffix(job.Line, "Not taken.") {
			t.Errorf("%s: %q, %q", test.name, job.Line, job.Warning)
		}
	}
}

func TestAPostedOrderWaitsForApproval(t *testing.T) {
	posted := func(context.Context, phrase.Money) ([]Posted, error) {
		return []Posted{{MayDecline: true, Objects: []string{"withdrawal/1f"}}}, nil
	}
	job := jobOf(api.Withdrawal{ID: "1f", State: "requested", Payee: acmeAccount}, Config{Read: atVersion(4).read, ReadPosted: posted})
	if !job.IsPosted || job.Stage != awaitsApproval || len(job.Buttons) > 0 {
		t.Errorf("%+v", job)
	}
}

func TestAHeldTransferSaysWhyAndHasNoDownload(t *testing.T) {
	for why, w := range map[string]api.Withdrawal{
		"another bank account": {HeldBy: "set_account"},
		"cannot cover":         {HeldBy: "debit"},
		"owes money":           {AccountOwes: "5"},
		"repeats the payment":  {DuplicateOf: "2f"},
		"is another one":       {Registered: "Acme, DE89370400440532013000"},
	} {
		w.State, w.Account, w.Payee, w.Reference = "sent", "provider/acme", acmeAccount, sepaID+"-0001"
		job := jobOf(w, Config{Read: atVersion(4).read})
		downloads := slices.ContainsFunc(job.Buttons, func(s *suggestion) bool { return strings.Contains(s.Link, "--again") })
		if downloads || !strings.Contains(job.Warning, why) || !strings.HasSuffix(job.Title, "is held back") {
			t.Errorf("%s: %+v", why, job)
		}
	}
}
