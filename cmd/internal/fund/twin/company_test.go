package twin

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimfile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A line of the company's sheet has the units of a meter up to an instant.
type line struct {
	meter string
	until int64
	units int64
}

// submitClaim gives the file of a month: mostly the last one, or one with returned rows.
func (h *history) submitClaim() {
	n := nameOf(payers[h.random.IntN(len(payers))], h.month()-1)
	if h.oneIn(5) {
		n.Month -= claim.Month(h.random.IntN(3))
	}
	returned := h.claimsWith(func(w api.ClaimRow) bool { return w.Stage == api.ClaimReturned })
	returned = slices.DeleteFunc(returned, func(old claim.Name) bool { return h.now.Sub(time.UnixMilli(old.Month.End())) > oldestReading })
	if again, found := h.chooseClaim(returned); found && h.oneIn(2) {
		n = again
	}
	skips := h.tardy && (n.Month-firstMonth)%2 == 0 && h.files[n] == nil
	if n.Month < firstMonth || skips {
		return
	}
	if h.files[n] == nil || h.oneIn(6) {
		h.files[n] = h.writeFile(n)
	}
	h.giveFile(n, h.files[n])
}

// catchUp lets a tardy company send the month before a claim, with the houses of that claim too.
func (h *history) catchUp(n claim.Name) {
	late := nameOf(n.Payer, n.Month-1)
	if !h.tardy || late.Month < firstMonth || h.files[late] != nil {
		return
	}
	h.files[late] = slices.DeleteFunc(h.writeFile(late), func(l line) bool { return isHouse(l.meter) })
	for _, l := range h.files[n] {
		if isHouse(l.meter) {
			h.files[late] = append(h.files[late], line{l.meter, late.Month.End(), 1})
		}
	}
	h.giveFile(late, h.files[late])
}

// writeFile returns a sheet. The company also claims houses that it has claimed before.
func (h *history) writeFile(n claim.Name) (file []line) {
	for _, m := range meters {
		switch {
		case m.payer != n.Payer:
		case isHouse(m.id) && h.oneIn(2):
			file = append(file, line{m.id, n.Month.End(), 1})
		case !isHouse(m.id) && !h.oneIn(10):
			if change := h.tariff.changes[0]; claim.MonthOf(change) == n.Month {
				file = append(file, line{m.id, change, h.someUnits(100 * kWh)})
			}
			file = append(file, line{m.id, n.Month.End(), h.someUnits(100 * kWh)})
		}
	}
	return file
}

// someUnits returns up to so many units: often all, none, or whole kWh.
func (h *history) someUnits(most int64) int64 {
	units := h.random.Int64N(most + 1)
	switch h.random.IntN(10) {
	case 0:
		return 0
	case 1, 2:
		return most
	case 3, 4, 5:
		return units - units%kWh
	}
	return units
}

// giveFile plans a file, and leaves out the meters that the plan refuses.
func (h *history) giveFile(n claim.Name, file []line) {
	for len(file) > 0 {
		plan := fund.Submit(h.read(n.Payer), deliveriesOf(file), n.Month, math.MaxInt)
		if !h.isRefused(fmt.Sprint("the file ", n, file), plan.Findings) {
			planned := h.view()
			h.soonOrLater(func() {
				isFresh := h.view() == planned
				h.sendReadings(n, file, plan.Payloads)
				if isFresh {
					h.checkFits(n, file)
				}
			})
			return
		}
		at := plan.Problems[0].Line - firstLine
		if at < 0 {
			return
		}
		refused := file[at].meter
		file = slices.DeleteFunc(slices.Clone(file), func(l line) bool { return l.meter == refused })
	}
}

// deliveriesOf returns the lines as those of a sheet with dates.
func deliveriesOf(file []line) claimfile.File {
	const day = 24 * time.Hour
	f := claimfile.File{Deliveries: map[string][]claimfile.Delivery{}}
	for i, l := range file {
		lastDay := time.UnixMilli(l.until - 1).Truncate(day)
		d := claimfile.Delivery{Line: firstLine + i, From: lastDay.UnixMilli(), Until: lastDay.Add(day).UnixMilli(), Units: uint64(l.units)}
		f.Deliveries[l.meter] = append(f.Deliveries[l.meter], d)
	}
	return f
}

// firstLine is that below the titles.
const firstLine = 2

func (h *history) sendReadings(n claim.Name, file []line, payloads []*fsm.SubmitReadings) {
	defer func() { h.onAccepted = nil }()
	for _, payload := range payloads {
		h.say("  from the file %s %v", n, file)
		h.onAccepted = func(o *fsm.Outcome) { h.noteStatements(n, file, payload, o) }
		h.send(company, payload)
	}
}

// noteStatements gives each accepted reading the units that the sheet has for its time.
func (h *history) noteStatements(n claim.Name, file []line, payload *fsm.SubmitReadings, o *fsm.Outcome) {
	_, number, _ := o.FirstReading()
	for position, r := range payload.Readings {
		isRefused := func(refused fsm.RefusedElements) bool { return slices.Contains(refused.Positions, position) }
		if slices.ContainsFunc(o.RefusedReadings(), isRefused) {
			h.say("  reading %d is refused: %v", position, o.RefusedReadings())
			continue
		}
		s := &statement{row: rowName{r.Meter, claim.MonthOf(r.MeasuredAt)}, at: r.MeasuredAt}
		if s.row.month != n.Month {
			h.fail("invariant 2: the file of %s sends a reading of %s", n, s.row.month)
		}
		for _, l := range file {
			if l.meter == r.Meter && l.until == r.MeasuredAt {
				s.units = l.units
			}
		}
		h.row(s.row).statements[s.at], h.readings[fsm.NumberKey(payload.Market, number)] = s, s
		number++
	}
}

// contest marks struck rows of a claim whose money is still held.
func (h *history) contest() {
	isStruck := func(w api.ClaimRow) bool { return w.Stage == api.ClaimHeld && unitsOf(w, w.Struck) > 0 }
	n, found := pick(h, h.claimsWith(isStruck))
	if !found {
		return
	}
	a := h.read(n.Payer)
	for _, market := range markets {
		a.Disputes = append(a.Disputes, h.disputes(market, true)...)
	}
	sheet := h.fill(a, n, fund.ContestColumns, func(w api.ClaimRow) cells {
		switch {
		case !isStruck(w):
			return cells{"Contest": ""}
		case isHouse(w.Meter) || h.oneIn(2):
			return cells{"Contest": "x"}
		}
		return cells{"Contest": cell(w.Meter, h.someUnits(unitsOf(w, w.Struck)))}
	})
	plan := fund.Contest(a, sheet, "photos", math.MaxInt)
	if h.isRefused("the contest", plan.Findings) {
		return
	}
	h.soonOrLater(func() {
		for _, payload := range plan.Payloads {
			h.send(company, payload)
		}
	})
}

// withdraw takes money that may belong to a claim.
func (h *history) withdraw() {
	if amount := h.someUnits(h.balance()); amount > 0 {
		h.send(company, &fsm.Withdraw{Amount: amountOf(amount), Payee: h.address()})
	}
}
