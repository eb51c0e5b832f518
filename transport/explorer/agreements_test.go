package explorer

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A node of release dbe36273 has no routes for agreements, admin rules and owed payouts, and no notices.
func TestNodeOfAnOlderRelease(t *testing.T) {
	a := newInventedAPI(t)
	p := New(Config{Name: "north", Clock: time.Now, Read: func(ctx context.Context, path string, query url.Values) ([]byte, error) {
		if strings.HasPrefix(path, string(api.GetAgreements)) || path == string(api.GetAdminRules) || path == string(api.GetOwedPayouts) || query.Get("kind") == "notice" {
			return nil, &api.Problem{Status: http.StatusNotFound}
		}
		return a.read(ctx, path, query)
	}})
	for _, path := range append(everyPage("energy"), "/journal?kind=notice") {
		w := httptest.NewRecorder()
		a.reads = nil
		p.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		if missing := path == "/agreements/energy/energy"; missing != (w.Code >= http.StatusBadRequest) {
			t.Errorf("%s: status %d: %s", path, w.Code, visible(w.Body.String()))
		}
		if text := w.Body.String(); strings.Contains(text, "must sign a decision") || strings.Contains(text, "Agreed price") {
			t.Errorf("%s shows what the node does not know", path)
		}
	}
}

func TestMWhHaveKWhBesideThem(t *testing.T) {
	f := frame{money: phrase.Money{Symbol: "EUR", Decimals: 2}}
	for _, c := range [][2]string{
		{f.Price(8_120, "MWh"), "81.20 EUR per MWh (0.0812 EUR per kWh)"},
		{f.Price(25, "kWh"), "0.25 EUR per kWh"},
		{f.Units(1_250_500, 6, "MWh"), "1,250.5 kWh"},
		{f.Units(12_500, 6, "MWh"), "12.5 kWh"},
		{f.counter(12_500, 6, "MWh"), "12.5 kWh"},
		{f.counter(1_040_000, 3, "kWh"), "1,040.000 kWh"},
		{f.Measured("1,204.61", "MWh"), "1,204.6 MWh (1,204,610 kWh)"},
		{f.Measured("1204.61", "kWh"), "1,204.6 kWh"},
		{f.Measured("3.5", "PBh"), "3.5 PBh"},
	} {
		if c[0] != c[1] {
			t.Errorf("%q, want %q", c[0], c[1])
		}
	}
}

func TestWithdrawalThatWasNotSent(t *testing.T) {
	left := api.Withdrawal{ID: "1", State: "failed", NotSent: true, Account: "payer/city", Amount: "2000", Payee: "City, AT61"}
	text := firstPage(t, api.Reader{Principal: "ann", Role: "admin", Everything: true}, answers{
		"/v1/conditions": api.Conditions{}, "/v1/nodes": api.Nodes{}, "/v1/treasury/withdrawals": api.Withdrawals{Withdrawals: []api.Withdrawal{left}},
	})
	contains(t, text, "Recall or order the transfer to city It was open at a recovery, and its owner may have cancelled it. 20.00 EUR")
	failed := left
	failed.Reference = "wire 1"
	if got := (frame{}).TransferState(left).Word + ", " + (frame{}).TransferState(failed).Word; got != "To be ordered, Returned" {
		t.Error(got)
	}
}

func TestConnectionsAreCounted(t *testing.T) {
	if got := (frame{}).Measured("1200.000", "connection"); got != "1,200 connections" {
		t.Error(got)
	}
}

func TestOnlyThoseWhoMayProveAreOfferedIt(t *testing.T) {
	paid := api.Claim{Payer: "grant", Provider: "sola", Rows: 1, Stage: api.ClaimPaid}
	open := api.Claim{Payer: "grant", Provider: "sola", Rows: 1, Stage: api.ClaimVerifying}
	for reader, want := range map[api.Reader]bool{
		{Principal: "ann", Everything: true}: true, {Everything: true}: true, {Principal: "sola"}: true,
		{Principal: "grant"}: false, {Principal: "vera"}: false, {}: false,
	} {
		f := frame{Reader: reader}
		if (claimView{Frame: f, Claim: paid}).MayProve() != want || (claimView{Frame: f, Claim: open}).MayProve() {
			t.Errorf("%+v: want %v for a paid claim, and no offer before the verdict", reader, want)
		}
	}
}
