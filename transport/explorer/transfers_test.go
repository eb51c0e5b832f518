package explorer

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
)

// adminsPage draws a page for the admin ann. Each command has a button, whose link has the command.
func adminsPage(t *testing.T, a answers, path string, withdrawals ...api.Withdrawal) string {
	t.Helper()
	a["/v1/reader"] = api.Reader{Principal: "ann", Role: "admin", Everything: true, Treasury: true}
	a["/v1/status"] = api.Status{Rules: api.Rules{Active: 4}}
	read := func(ctx context.Context, path string, query url.Values) ([]byte, error) {
		if path != string(api.GetWithdrawals) {
			return a.read(ctx, path, query)
		}
		if query.Has("latest") || query.Has("returned") { // as a node of an older release does
			return nil, &api.Problem{Status: http.StatusBadRequest, Code: string(fsm.MalformedPayload)}
		}
		hasOtherState := func(w api.Withdrawal) bool { return !strings.Contains(query.Get("state"), w.State) }
		return json.Marshal(api.Withdrawals{Withdrawals: slices.DeleteFunc(slices.Clone(withdrawals), hasOtherState)})
	}
	button := func(command string, _ api.Reader) (Button, bool) {
		return Button{"Form", "/" + strings.ReplaceAll(command, " ", "_")}, true
	}
	w := httptest.NewRecorder()
	c := Config{Clock: time.Now, Read: read, ButtonFor: button, FormToken: func(*http.Request) string { return "t" }}
	New(c).ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	if w.Code != http.StatusOK {
		t.Fatalf("%s: status %d: %s", path, w.Code, visible(w.Body.String()))
	}
	return w.Body.String()
}

func TestQueueHasEachTransferInItsStage(t *testing.T) {
	a := paymentAnswers()
	a[string(api.GetBankLines)] = api.BankLines{Lines: []api.BankLine{{BankAccount: "main", Day: "2027-01-29", Amount: "490", Text: "<b>Fee"}}}
	page := adminsPage(t, a, "/transfers",
		api.Withdrawal{State: "paid", Account: "provider/p6"},
		api.Withdrawal{State: "paid", Account: "provider/p5", Returned: &api.Return{}},
		api.Withdrawal{State: "failed", Account: "provider/p4", Reference: "r"},
		api.Withdrawal{State: "sent", Account: "payee/p3", Reference: sepaID + "-0001", TakenBy: "ben", Document: sepaID},
		api.Withdrawal{State: "sent", Account: "payer/p2", Reference: listID + "-0001", NotTaken: true},
		api.Withdrawal{State: "requested", Account: "provider/p1"},
		api.Withdrawal{State: "paid", Account: "provider/p7", Debit: true},
	)
	var order []string
	for _, found := range regexp.MustCompile(`<h2>([^<]+)|>(p\d)</a>`).FindAllStringSubmatch(page, -1) {
		order = append(order, strings.TrimSpace(found[1]+found[2]))
	}
	const want = "Undecided lines of the bank's statements|To be ordered|p1|Approved, not taken|p2|Taken to the bank|p3|Returned|p4|p5|Paid|p6"
	if got := strings.Join(order, "|"); got != want {
		t.Errorf("the queue has %s, want %s", got, want)
	}
	contains(t, page, "&lt;b&gt;Fee", "--bank-account_main_--post", "--again_"+listID, "Taken to the bank by ben.", "record-statement_FILE", "tallyvault_deposit")
	if regexp.MustCompile(`(?i)\bsent\b|class="cmd"`).MatchString(page) {
		t.Errorf("the queue says sent, or has a command: %s", page)
	}
}

// The ledger forgets a withdrawal that was cancelled before its order, so only its receipts describe it.
func TestPageOfACancelledWithdrawal(t *testing.T) {
	a := paymentAnswers()
	last := strict.Encode(fsm.WithdrawalReceipt{
		ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindWithdrawal}, Action: "recall", State: "recalled", Account: "provider/sunny", Payee: acmeAccount,
	})
	a["/v1/explain/withdrawal/1f"] = api.Explanation{Sentence: "at height 7", Receipt: &api.Receipt{Kind: fsm.KindWithdrawal, Body: last}}
	a[string(api.GetReceiptList)] = api.Receipts{Receipts: []api.ListedReceipt{
		{Leaf: 9, At: 2, Happening: api.Happening{Headline: "took it back"}}, {Leaf: 5, At: 1, Happening: api.Happening{Headline: "asked"}},
	}}
	page := adminsPage(t, a, "/transfers/1f")
	contains(t, page, "Transfer to sunny", "It was cancelled", acmeAccount)
	if !regexp.MustCompile(`(?s)asked.*Receipt 5.*took it back.*Receipt 9`).MatchString(page) || strings.Contains(page, "height 7") {
		t.Errorf("%s", page)
	}
}

func TestRepeatOfAReturnedPayment(t *testing.T) {
	repeat := regexp.MustCompile(`--repeats_\w{64}_(.*?)"`)
	for name, test := range map[string]struct {
		transfer api.BankTransfer
		want     string
	}{
		"whole":    {api.BankTransfer{State: "paid", Returned: &api.Return{Amount: "700"}}, "--open_--amount_7.00_--title_Roof"},
		"in part":  {api.BankTransfer{State: "paid", Returned: &api.Return{Amount: "690"}}, "--open_--title_Roof"},
		"recalled": {api.BankTransfer{State: "recalled"}, "--open_--amount_7.00_--title_Roof"},
		"repeated": {api.BankTransfer{State: "paid", Returned: &api.Return{Amount: "700", PaidAgainBy: "cd"}}, ""},
		"paid":     {api.BankTransfer{State: "paid"}, ""},
		"failed":   {api.BankTransfer{State: "failed", Reference: "r"}, ""},
	} {
		a := paymentAnswers()
		a["/v1/treasury/disbursements/"+paymentID] = api.Disbursement{
			ID: paymentID, Title: "Roof", Amount: "700", Destination: "payee/acme", Status: "finalized", Transfer: &test.transfer,
		}
		got := ""
		if found := repeat.FindStringSubmatch(adminsPage(t, a, "/payments/"+paymentID)); found != nil {
			got = found[1]
		}
		if got != test.want {
			t.Errorf("%s: the button has %q, want %q", name, got, test.want)
		}
	}
}

func TestAReturnedPaymentStaysUntilItIsRepeated(t *testing.T) {
	list := []api.Withdrawal{
		{ID: "1a", State: "paid", Account: "payee/owed", Returned: &api.Return{At: 1}},
		{ID: "1b", State: "paid", Account: "payee/repeated", Returned: &api.Return{At: 2, PaidAgainBy: "1c"}},
	}
	for range endedShown {
		list = append(list, api.Withdrawal{State: "paid", Account: "provider/sunny", Returned: &api.Return{At: 3}})
	}
	page := adminsPage(t, paymentAnswers(), "/transfers", list...)
	contains(t, page, ">owed</a>")
	lacks(t, page, ">repeated</a>")
}

func TestAPostedDecisionEndsTheJobOfItsLines(t *testing.T) {
	a := quietCluster()
	a[string(api.GetStatus)] = api.Status{Rules: api.Rules{Active: 4}}
	a[string(api.GetBankLines)] = api.BankLines{Lines: []api.BankLine{{Line: "fee"}, {Line: "gift"}}}
	decision := Posted{ID: "5a", Objects: []string{"line/fee"}, Waits: true, MayDecline: true}
	contains(t, signedIn(anAdmin, a, nil, decision), "Decide 1 line ")
	decision.Objects = append(decision.Objects, "line/gift")
	lacks(t, signedIn(anAdmin, a, nil, decision), "Decide ")
}
