package explorer

import (
	"go/ast"
	"go/parser"
	"go/token"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// waitReasons are the constants of package treasury for what a payment waits for.
func waitReasons(t *testing.T) (reasons []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "../../treasury/query.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		if c, ok := n.(*ast.ValueSpec); ok && strings.HasPrefix(c.Names[0].Name, "Wait") {
			reason, err := strconv.Unquote(c.Values[0].(*ast.BasicLit).Value)
			if err != nil {
				t.Fatal(err)
			}
			reasons = append(reasons, reason)
		}
		return true
	})
	return reasons
}

// Every state of money has words, and no payment disappears because its state is new.
func TestEveryStateHasWords(t *testing.T) {
	for _, s := range treasury.Statuses() {
		if (frame{}).State(api.Disbursement{Status: s.String()}).Word == "" {
			t.Errorf("payments have no word for %s", s)
		}
	}
	for s := treasury.Requested; s <= treasury.Recalled; s++ {
		if transferStates[s.String()].Word == "" {
			t.Errorf("bank transfers have no words for %s", s)
		}
	}
	reasons := waitReasons(t)
	if len(reasons) < 10 {
		t.Errorf("found only %v", reasons)
	}
	for _, reason := range reasons {
		if waitOf(api.Disbursement{Waits: &api.DisbursementWait{For: reason}}) != reason {
			t.Errorf("payments that wait for %s have no heading", reason)
		}
	}
	if got := (frame{}).State(api.Disbursement{Status: "on_ice"}).Word; got != "On ice" {
		t.Errorf("a new status is shown as %q", got)
	}
	if !slices.ContainsFunc(waitWords, func(row struct{ wait, words string }) bool { return row.wait == waitOf(api.Disbursement{}) }) {
		t.Error("a payment with a new reason has no place on the page")
	}
}

// page opens a page that is drawn from answers.
func (a answers) page(t *testing.T, path string) string {
	t.Helper()
	w := httptest.NewRecorder()
	New(Config{Name: "north", Clock: time.Now, Read: a.read}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	if w.Code != http.StatusOK {
		t.Fatalf("%s: status %d: %s", path, w.Code, visible(w.Body.String()))
	}
	return w.Body.String()
}

// The months add up to the total that a provider earned. Payments from the treasury are no earnings.
func TestEarningsOfAProvider(t *testing.T) {
	a := paymentAnswers()
	a["/v1/providers/sunny/position"] = api.Position{Provider: "sunny", Active: true, Totals: api.PositionTotals{Credited: "180000", Refunded: "10000", Available: "123450", Receivable: "0"}}
	a["/v1/meters"], a["/v1/treasury/withdrawals"] = api.Meters{}, api.Withdrawals{}
	sums := []api.StatementSum{
		{Reason: "settlement", In: "100000", Out: "0"}, {Reason: "refund", In: "0", Out: "10000"}, {Reason: "disbursement", In: "80000", Out: "2300"}, {Reason: "withdrawal", In: "0", Out: "5000"},
	}
	a["/v1/statements/sunny"] = api.Statement{Account: "sunny", Sums: sums, Months: []api.StatementPart{{Period: "2026-11", Sums: sums}}}
	text := a.page(t, "/providers/sunny")
	for _, want := range []string{"900.00 EUR booked in all", `data-l="Booked">900.00 EUR</td>`, `data-l="From the treasury">777.00 EUR</td>`, `data-l="Paid out">0.00 EUR</td>`, "--amount 1234.50"} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

// The state forgets old epochs of the treasury, so its oldest month can be incomplete.
func TestIncompleteMonth(t *testing.T) {
	const second, third = 1_764_633_600_000, 1_764_720_000_000 // of December 2025
	a := paymentAnswers()
	a["/v1/treasury/history"] = api.TreasuryHistory{Epochs: []api.TreasuryFlow{{Accrued: "200", At: third}, {Accrued: "100", At: second}}}
	for everIn, from := range map[string]int64{"300": 0, "301": second} {
		v := New(Config{Read: a.read}).visit(httptest.NewRequest(http.MethodGet, "/treasury", nil))
		months := v.flowMonths(everIn)
		if v.err != nil || len(months) != 1 || months[0].In != "300" || months[0].From != from {
			t.Errorf("%s came in: %+v, %v", everIn, months, v.err)
		}
	}
}

// The journal has leaves without a receipt, such as the headers of log entries.
func TestLeafWithoutReceipt(t *testing.T) {
	a := paymentAnswers()
	a["/v1/receipts/5"] = api.OneReceipt{Receipt: api.Receipt{Leaf: 5, Kind: "entry", Final: true}}
	a["/v1/explain/receipt/5"] = api.Explanation{Sentence: "Leaf 5 of the journal holds no receipt, but the header of a log entry."}
	text := a.page(t, "/journal/5")
	_, content, _ := strings.Cut(text, "<main")
	if !strings.Contains(content, "the header of a log entry") || strings.Contains(content, "this receipt") || strings.Contains(content, "/papers/") || strings.Contains(content, "cols") {
		t.Errorf("%s", content)
	}
}
