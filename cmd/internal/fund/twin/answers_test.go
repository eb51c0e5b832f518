package twin

import (
	"bytes"
	"cmp"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strconv"

	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
)

// answers are the responses of the API at one state. People read nothing else.
type answers struct {
	fund.Answers
	list    api.ClaimList
	checked bool // against the invariants
}

// page returns the parameters of a request for a whole list.
func page(format string, args ...any) string {
	return `{"limit":1000` + fmt.Sprintf(format, args...) + "}"
}

// claims returns the answers with the claims and their rows.
func (h *history) claims() *answers {
	if !h.changed {
		return h.answers
	}
	a := &answers{list: must(nodeless.Read(h.node, nodeless.Claims, page("")))}
	a.Rows = map[claim.Name][]api.ClaimRow{}
	for _, c := range a.list.Claims {
		n := parse(c)
		if h.answers.hasRowsOf(c) {
			a.Rows[n] = h.answers.Rows[n]
			continue
		}
		parameters := page(`,"payer":%q,"provider":%q,"month":%q`, c.Payer, c.Provider, c.Month)
		a.Rows[n] = must(nodeless.Read(h.node, nodeless.ClaimRows, parameters)).Rows
	}
	h.answers, h.changed = a, false
	return a
}

// hasRowsOf reports whether a claim has no open row, and the same figures as before. Reading all rows again would
// take most of a history's time.
func (a *answers) hasRowsOf(c api.Claim) bool {
	at := slices.IndexFunc(a.list.Claims, func(old api.Claim) bool { return old.Month == c.Month && old.Payer == c.Payer })
	if at < 0 || slices.ContainsFunc(a.Rows[parse(c)], func(w api.ClaimRow) bool { return w.Stated.Units != "" || w.Stage == api.ClaimVerifying }) {
		return false
	}
	old := a.list.Claims[at]
	return old.Stage == c.Stage && old.Returned == c.Returned && old.Amounts.Held == c.Amounts.Held && reflect.DeepEqual(old.Results, c.Results)
}

// readAgain is claims without anything from earlier answers.
func (h *history) readAgain() *answers {
	h.answers, h.changed = &answers{}, true
	return h.claims()
}

func parse(c api.Claim) claim.Name { return must(claim.ParseName(c.Name())) }

// read returns all that a plan may need for the claims of a payer.
func (h *history) read(payer string) fund.Answers {
	a := fund.Answers{Now: h.now.UnixMilli(), Meters: map[string]api.Meter{}, Rows: map[claim.Name][]api.ClaimRow{}}
	for n, rows := range h.claims().Rows {
		if n.Payer == payer {
			a.Rows[n] = rows
		}
	}
	a.Agreement = must(nodeless.Read(h.node, nodeless.Agreements, page(`,"payer":%q`, payer))).Agreements[0]
	a.Markets = must(nodeless.Read(h.node, nodeless.Markets, page(""))).Markets
	for _, m := range must(nodeless.Read(h.node, nodeless.Meters, page(`,"payer":%q`, payer))).Meters {
		a.Meters[m.Meter] = m
	}
	for _, market := range markets {
		h.view().Oracle().LiveReadings(market, 0, func(r oracle.Reading) bool {
			a.Open = append(a.Open, nodeless.Reading(nodeless.State(h.node), r))
			return true
		})
		a.Settlements = append(a.Settlements, h.settlements(market)...)
		a.Disputes = append(a.Disputes, h.disputes(market, false)...)
	}
	return a
}

func (h *history) settlements(market string) []api.Settlement {
	return must(nodeless.Read(h.node, nodeless.Settlements, page(`,"market":%q`, market))).Settlements
}

func (h *history) disputes(market string, ended bool) []api.Dispute {
	return must(nodeless.Read(h.node, nodeless.Disputes, page(`,"market":%q,"ended":%v`, market, ended))).Disputes
}

// claimsWith returns the claims with a row that meets a condition, the oldest first.
func (h *history) claimsWith(meets func(api.ClaimRow) bool) (names []claim.Name) {
	a := h.claims()
	for _, c := range slices.Backward(a.list.Claims) {
		if n := parse(c); slices.ContainsFunc(a.Rows[n], meets) {
			names = append(names, n)
		}
	}
	return names
}

// cells are the values that a person types into a row, by title.
type cells map[string]string

// fill writes the sheet of a claim, lets a person fill in its rows, and reads some columns again.
func (h *history) fill(a fund.Answers, n claim.Name, columns []table.Column, typed func(api.ClaimRow) cells) fund.Sheet {
	sheet := fund.SheetOf(a, []claim.Name{n}, nil, h.view().Money().Phrase())
	for i, w := range a.Rows[n] {
		values := typed(w)
		for title, value := range values {
			sheet.Rows[i+1][slices.Index(sheet.Rows[0], title)] = value
		}
		if len(values) > 0 {
			h.say("  the sheet of %s has for %s: %v", n, w.Meter, values)
		}
	}
	var file bytes.Buffer
	h.check(sheet.Write(&file, "sheet.csv"))
	return must(fund.ReadSheet("sheet.csv", file.Bytes(), columns, table.ListOptions{}))
}

// cell writes units of a meter as a sheet has them.
func cell(meter string, units int64) string {
	if isHouse(meter) {
		return fmt.Sprint(units)
	}
	return fmt.Sprintf("%d.%03d0", units/kWh, units%kWh)
}

// unitsOf returns a part of a row in the units of its meter.
func unitsOf(w api.ClaimRow, part api.ClaimPart) int64 {
	if part.Units == "" {
		return 0
	}
	units, _ := new(big.Rat).SetString(part.Units + "e" + fmt.Sprint(w.Decimals))
	return units.Num().Int64()
}

// centsIn reads an amount of the API.
func centsIn(amount string) int64 { return must(strconv.ParseInt(cmp.Or(amount, "0"), 10, 64)) }

// isRefused logs the problems of a plan, and reports whether it has any.
func (h *history) isRefused(what string, f fund.Findings) bool {
	if len(f.Problems) > 0 {
		h.say("%s is refused: %v", what, f.Problems)
	}
	return len(f.Problems) > 0
}
