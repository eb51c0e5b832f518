//go:build system

package transport_test

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// statements: the movements lead from the opening to the closing balance, page by page, and that is the
// balance of the ledger.
func (s *story) statements(t *testing.T, position api.Position) {
	var whole api.Statement
	s.get(t, "/v1/statements/sunny", nil, &whole)
	if whole.Closing.Total != sumOf(t, position.Totals.Available, position.Totals.Held) || whole.Closing.Held != position.Totals.Held {
		t.Errorf("the balance is %+v, and the position %+v", whole.Closing, position.Totals)
	}
	balance, settled, count := whole.Opening.Total, "0", 0
	for after := ""; ; {
		var page api.Statement
		s.get(t, "/v1/statements/sunny", url.Values{"limit": {"1"}, "after": {after}}, &page)
		for _, m := range page.Movements {
			count++
			if balance = sumOf(t, balance, m.Amount); balance != m.Balance || m.Other != "city" && m.Reason == "settlement" {
				t.Errorf("%+v follows %s", m, balance)
			}
			if m.Reason == "settlement" {
				settled = sumOf(t, settled, m.Amount)
			}
		}
		if after = page.Next; after == "" {
			break
		}
	}
	if balance != whole.Closing.Total || count != len(whole.Movements) || count == 0 || len(whole.Days) == 0 || len(whole.Months) == 0 {
		t.Errorf("%d movements lead to %s: %+v", count, balance, whole)
	}
	var meters api.StatementMeters
	s.get(t, "/v1/statements/sunny/meters", nil, &meters)
	if len(meters.Meters) != 1 || meters.Meters[0].Amount != settled || meters.Meters[0].Meter != meterA {
		t.Errorf("meters %+v, want %s", meters, settled)
	}
	var readings api.StatementReadings
	s.get(t, "/v1/statements/sunny/readings", nil, &readings)
	if len(readings.Readings) < 3 || readings.Readings[0].Status != "baseline" || readings.Readings[0].Cause == "" || readings.Readings[1].Register == nil {
		t.Errorf("readings %+v", readings)
	}
	s.readingsOfMeter(t, readings, settled)
	var payer api.PayerPosition
	s.get(t, "/v1/payers/city/position", nil, &payer)
	var paid api.Statement
	s.get(t, "/v1/statements/city", nil, &paid)
	if payer.Balance != paid.Closing.Total {
		t.Errorf("the payer has %+v, and %+v", payer, paid.Closing)
	}
	var deposits api.Statement
	s.get(t, "/v1/statements/city", url.Values{"reason": {"deposit"}}, &deposits)
	if len(deposits.Movements) == 0 || len(deposits.Movements) == len(paid.Movements) || deposits.Movements[0].Reason != "deposit" || deposits.Closing != paid.Closing {
		t.Errorf("deposits %+v", deposits)
	}
	var payers api.Payers
	s.get(t, "/v1/payers", nil, &payers)
	if i := slices.IndexFunc(payers.Payers, func(p api.Payer) bool { return p.Payer == "city" }); i < 0 || payers.Payers[i].Balance != payer.Balance || payers.Payers[i].Receivable != payer.Receivable {
		t.Errorf("the list has %+v, and the position %+v", payers, payer)
	}
	var asset api.Asset
	s.get(t, "/v1/asset", nil, &asset)
	if whole.Asset != asset.Asset {
		t.Errorf("the statement is in %s, and the asset is %+v", whole.Asset, asset)
	}
	s.strangeStatements(t)
}

// readingsOfMeter: the pages of a meter have the readings of the statement, the newest first, with the money of
// each settlement.
func (s *story) readingsOfMeter(t *testing.T, statement api.StatementReadings, settled string) {
	t.Helper()
	var found []api.ClosedReading
	earned, last := "0", api.Uint64(0)
	for before := ""; ; {
		var page api.MeterReadings
		s.get(t, "/v1/meters/"+meterA+"/readings", url.Values{"limit": {"1"}, "before": {before}}, &page)
		for _, r := range page.Readings {
			found = append(found, r)
			if r.Paid != nil && r.Paid.Settlement != last {
				earned, last = sumOf(t, earned, r.Paid.Net), r.Paid.Settlement
			}
		}
		if before = page.Next; before == "" {
			break
		}
	}
	if len(found) != len(statement.Readings) || earned != settled {
		t.Fatalf("%d readings earned %s, want %d and %s", len(found), earned, len(statement.Readings), settled)
	}
	for i, r := range found {
		if other := statement.Readings[len(found)-1-i]; r.Number != other.Number || r.Paid == nil && r.Cause == "" {
			t.Errorf("reading %d from the end is %+v, want %+v", i, r, other)
		}
	}
	s.settlementsOfMeter(t, settled)
	var days api.MarketDays
	s.get(t, "/v1/meters/"+meterA+"/days", nil, &days)
	if len(days.Days) == 0 || days.Meter != meterA || days.Unit != "kWh" {
		t.Errorf("days %+v", days)
	}
}

// settlementsOfMeter: the pages have each settlement once, the newest first, and since ends the list.
func (s *story) settlementsOfMeter(t *testing.T, settled string) {
	t.Helper()
	path := "/v1/meters/" + meterA + "/settlements"
	var found []api.Settlement
	earned := "0"
	for after := ""; ; {
		var page api.Settlements
		s.get(t, path, url.Values{"limit": {"1"}, "after": {after}}, &page)
		for _, set := range page.Settlements {
			found, earned = append(found, set), sumOf(t, earned, set.Net)
		}
		if after = page.Next; after == "" {
			break
		}
	}
	var newest api.Settlements
	s.get(t, path, url.Values{"since": {fmt.Sprint(found[0].ToMeasuredAt)}}, &newest)
	if earned != settled || len(newest.Settlements) != 1 || newest.Settlements[0].Number != found[0].Number {
		t.Errorf("%+v earned %s, want %s; since the newest: %+v", found, earned, settled, newest)
	}
}

func (s *story) strangeStatements(t *testing.T) {
	for path, want := range map[string]string{
		"/v1/statements/nobody":                                 "NotFound",
		"/v1/statements/oracle-a":                               "NotFound",
		"/v1/statements/city/readings":                          "NotFound",
		"/v1/statements/sunny?from=2026-13-01":                  "want a day",
		"/v1/statements/sunny?from=2026-12-01&until=2026-12-01": "want a day after",
		"/v1/statements/sunny?after=x":                          "must be next",
		"/v1/statements/sunny/meters?month=2026":                "want a month",
		"/v1/meters/" + meterA + "/readings?before=x":           "must be next",
		"/v1/meters/nobody/readings":                            "NotFound",
		"/v1/meters/nobody/settlements":                         "NotFound",
		"/v1/meters/nobody/days":                                "NotFound",
	} {
		if err := s.Client("ada", 0).Get(s.Context(), path, nil, new(any)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", path, err, want)
		}
	}
	var past api.Statement
	s.get(t, "/v1/statements/sunny", url.Values{"from": {"2001-02-01"}, "until": {"2001-03-01"}}, &past)
	if past.Opening.Total != "0" || past.Closing.Total != "0" || len(past.Movements) != 0 {
		t.Errorf("before the beginning: %+v", past)
	}
}

// An idle committee records the time and cuts no checkpoint for it. Its statements are final all the same.
func TestSystemIdleStatementIsFinal(t *testing.T) {
	s := twoHouseholds(t)
	node := s.Nodes[0].Cluster
	var statement api.Statement
	s.Until("a statement of an entry behind the last checkpoint", func() bool {
		final, view := node.FinalSize(), node.View()
		if !view.IsFinal(final) || view.TreeSize() == final {
			return false
		}
		s.get(t, "/v1/statements/sunny", nil, &statement)
		return uint64(statement.Index) == view.Number()
	})
	if !statement.Final {
		t.Errorf("the statement of entry %d is not final", statement.Index)
	}
}
