package explorer

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
)

// answers are the documents of an API by path.
type answers map[string]any

func (a answers) read(_ context.Context, path string, _ url.Values) ([]byte, error) {
	answer, known := a[path]
	if !known {
		return nil, &api.Problem{Status: http.StatusNotFound}
	}
	return json.Marshal(answer)
}

var paymentID = strings.Repeat("ab", 32)

// stepReceipt is a receipt of a payment, caused by a log entry.
func stepReceipt(leaf, entry uint64, action, by string, facts ...fsm.Field) api.TreasuryEvent {
	body := strict.Encode(fsm.DisbursementReceipt{
		ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindDisbursement, Entry: entry, Height: 2, At: 1_760_000_000_000 + int64(entry)}, Step: leaf, Action: action,
		Status: "queued", By: by, Asset: "BLOCK", Facts: facts,
	})
	return api.TreasuryEvent{Receipt: api.Receipt{Leaf: api.Uint64(leaf), Final: true, Kind: fsm.KindDisbursement, Body: body}}
}

// paymentAnswers are those about a payment that can still be stopped. Its texts try to inject HTML.
func paymentAnswers() answers {
	d := api.OneDisbursement{Disbursement: api.Disbursement{
		ID: paymentID, Title: "<script>alert(1)</script>", Memo: "a\nb", Amount: "1500000", Destination: "payee/acme", Payee: "IBAN", Proposer: "ann", Status: "timelocked",
		Deps: []string{strings.Repeat("cd", 32)}, Tallies: []api.HouseTally{{House: "operators", Weight: 3, Approve: 2, Required: 2}},
		Waits: &api.DisbursementWait{For: "timelock", Sentence: "Its waiting period is running; any admin can still stop it.", Until: &api.Due{At: 1_760_000_900_000}},
	}}
	d.SameInvoice = []api.Disbursement{{ID: strings.Repeat("ef", 32), Title: "the other one", Status: "finalized", SameNumber: "<i>7"}}
	d.Invoices = []api.Invoice{{Number: "<i>7", Amount: "1500000"}}
	return answers{
		"/v1/asset": api.Asset{Symbol: "EUR", Decimals: 2}, "/v1/reader": api.Reader{}, "/v1/conditions": api.Conditions{},
		"/v1/treasury/disbursements/" + paymentID: d,
		"/v1/explain/disbursement/" + paymentID:   api.Explanation{},
		"/v1/treasury/rules": api.TreasuryRules{Houses: []api.House{{House: "operators", Members: []api.HouseMember{
			{Principal: "ann", DisplayName: "Ann Berg", Weight: 1}, {Principal: "ben", Weight: 1}, {Principal: "cleo", DisplayName: "Cleo Martin", Weight: 1},
		}}}},
		"/v1/treasury/timeline": api.Timeline{Events: []api.TreasuryEvent{
			stepReceipt(1, 1, "propose", "ann"),
			stepReceipt(2, 2, "vote", "ann", fsm.Field{Name: "verdict", Value: "approve"}, fsm.Field{Name: "weight", Value: "1"}),
			stepReceipt(3, 3, "vote", "ben", fsm.Field{Name: "verdict", Value: "reject"}, fsm.Field{Name: "weight", Value: "1"}),
			stepReceipt(4, 3, "count", "", fsm.Field{Name: "house", Value: "operators"}, fsm.Field{Name: "approve", Value: "2"}, fsm.Field{Name: "reject", Value: "1"}, fsm.Field{Name: "required", Value: "2"}),
			stepReceipt(5, 3, "reserve", ""),
			stepReceipt(6, 3, "timelock", "", fsm.Field{Name: "executable", Value: "9"}),
		}},
	}
}

func paymentFile(t *testing.T, a answers) (string, error) {
	t.Helper()
	file, err := PaymentFile(t.Context(), Config{Name: "north", Prefix: "https://node.example", Read: a.read, Clock: func() time.Time { return time.UnixMilli(1_760_000_000_000) }}, paymentID)
	return string(file), err
}

func TestPaymentFile(t *testing.T) {
	text, err := paymentFile(t, paymentAnswers())
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"&lt;script&gt;alert(1)", "<b>15,000.00 EUR</b> to acme. Its waiting period is running", "<h3>Proposed as a draft by Ann Berg</h3>", "Cleo Martin", "did not vote",
		"<h3>Approved, with its money reserved</h3><p>Votes counted.</p><p>2 for it and 1 against it; 2 needed.</p><p>Waiting period begun.</p>",
		`<a href="https://node.example/proofs/5"`, "tallyvault treasury veto " + paymentID, "The same invoice may be paid twice", "the other one", "invoice number (&#34;&lt;i&gt;7&#34;)", "<dt>Invoice</dt><dd>&lt;i&gt;7", "payment cdcdcdcdcdcd", "Not proposed yet",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	for _, never := range []string{"<script", "src=", "<link", "@import", "url(", "ZgotmplZ", " style="} {
		if strings.Contains(text, never) {
			t.Errorf("the page has %q", never)
		}
	}
}

func TestPaymentFileRefusesWhatIsNoStep(t *testing.T) {
	a := paymentAnswers()
	a["/v1/treasury/timeline"] = api.Timeline{Events: []api.TreasuryEvent{{Receipt: api.Receipt{Leaf: 7, Body: []byte(`{"kind":"gone"}`)}}}}
	if _, err := paymentFile(t, a); err == nil || !strings.Contains(err.Error(), "leaf 7") {
		t.Errorf("error %v", err)
	}
}

// Members of a house who joined after the vote opened are not said to have missed it.
func TestVotersOfAChangedHouse(t *testing.T) {
	d := api.OneDisbursement{Disbursement: api.Disbursement{Tallies: []api.HouseTally{{House: "operators", Weight: 2}}}}
	rules := api.TreasuryRules{Houses: []api.House{{House: "operators", Members: []api.HouseMember{{Principal: "ann", Weight: 1}, {Principal: "ben", Weight: 1}, {Principal: "new", Weight: 1}}}}}
	houses := housesOf(d, rules, map[string]ballot{"ben": {}})
	if len(houses) != 1 || len(houses[0].Voters) != 1 || houses[0].Voters[0].Principal != "ben" {
		t.Errorf("%+v", houses)
	}
}

func TestReceiptsOfANewerRelease(t *testing.T) {
	a, grown, notice := paymentAnswers(), stepReceipt(1, 1, "propose", "ann"), stepReceipt(2, 2, "", "")
	grown.Body = []byte(strings.TrimSuffix(string(grown.Body), "}") + `,"tax":7}`)
	notice.Body = strict.Encode(fsm.ReceiptHead{Kind: "levy", Entry: 2})
	a["/v1/treasury/timeline"] = api.Timeline{Events: []api.TreasuryEvent{grown, notice}}
	text, err := paymentFile(t, a)
	if err != nil {
		t.Fatal(err)
	}
	contains(t, text, "Proposed as a draft by Ann Berg", notUnderstood+": tax = 7", "A step of a newer release")
	a["/v1/explain/receipt/5"] = api.Explanation{}
	for want, e := range map[string]api.TreasuryEvent{"tax = 7": grown, "kind = &#34;levy": notice} {
		a["/v1/receipts/5"] = api.OneReceipt{Receipt: e.Receipt}
		contains(t, a.page(t, "/journal/5"), notUnderstood, want)
	}
}
