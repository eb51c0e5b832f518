package twin

import (
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
)

const (
	company = "sola"
	account = "provider/" + company
	months  = 14
	kWh     = 1_000 // units of an energy meter

	housePrice = 5_000 // cents
)

var (
	payers  = []string{"city", "grant"}
	markets = []string{"connections", "mwh"}
	meters  = []meter{{"e-1", "grant"}, {"e-2", "grant"}, {"e-3", "city"}, {"h-1", "grant"}, {"h-2", "grant"}, {"h-3", "city"}}

	firstMonth = must(claim.ParseMonth("2027-12"))
	founded    = time.UnixMilli((firstMonth - 1).End()).UTC()
)

type meter struct{ id, payer string }

func isHouse(meter string) bool { return strings.HasPrefix(meter, "h-") }

func nameOf(payer string, month claim.Month) claim.Name {
	return claim.Name{Payer: payer, Provider: company, Month: month}
}

// A tariff has the cents of a kWh. It changes once within a month, and once at the end of a later one.
type tariff struct {
	cents   [3]int64
	changes [2]int64 // unix ms
}

// at returns the price of the units up to an instant.
func (t tariff) at(instant int64) int64 {
	for i, change := range t.changes {
		if instant <= change {
			return t.cents[i]
		}
	}
	return t.cents[2]
}

// The model is what a fund with a spreadsheet would know.
type model struct {
	rows      map[rowName]*row
	owed      map[claim.Name]int64  // cents
	readings  map[string]*statement // by market and number
	settled   map[string]rowName    // by market and settlement
	transfers []*transfer

	disturbed map[string]bool                   // meters whose units may have another price than that of their month
	doubted   map[string]bool                   // meters that may have forfeited units
	prepared  map[envelope.Identity]preparation // by posted command
	outflows  int64                             // all money that left the company's account in another way than for a claim
}

// A preparation is the state from which a plan has made a command. One that is typed by hand has none.
type preparation struct {
	isPlanned bool
	transfers int // their number
}

type rowName struct {
	meter string
	month claim.Month
}

// A row is one meter's month.
type row struct {
	statements map[int64]*statement // those that are open or credited, by their time
	decided    bool
	counts     int64 // units: the verdict, with all later decisions
	roundings  int64 // the receipts that can have rounded its amount

	// early is its part before a change of price, while only that is credited.
	early *statement
}

// A statement is a line of the company's sheet that was sent.
type statement struct {
	row      rowName
	at       int64
	units    int64
	eligible *int64 // of the row up to this line, in the first verdict that was sent
}

func (r *row) stated() (units int64) {
	for _, s := range r.statements {
		units += s.units
	}
	return units
}

// mostEligible returns the units that are not yet struck out for good.
func (r *row) mostEligible() int64 {
	if r.early == nil {
		return r.stated()
	}
	return r.stated() - r.early.units + *r.early.eligible
}

// share returns what a verdict on the row means for each statement: they lose units in proportion.
func (r *row) share(eligible int64) map[*statement]int64 {
	shares := map[*statement]int64{}
	for _, s := range r.statements {
		shares[s] = eligible
		if s.at != s.row.month.End() {
			shares[s] = s.units - (r.stated()-eligible)*s.units/max(r.stated(), 1)
		}
	}
	return shares
}

// A transfer is a payment of a claim at the bank.
type transfer struct {
	claim     claim.Name
	id        fsm.Identity
	reference string
	cents     int64
	state     string // as for withdrawals, or "returned"
}

func newModel() model {
	return model{
		rows: map[rowName]*row{}, owed: map[claim.Name]int64{}, readings: map[string]*statement{}, settled: map[string]rowName{},
		disturbed: map[string]bool{}, doubted: map[string]bool{}, prepared: map[envelope.Identity]preparation{},
	}
}

func (m *model) row(n rowName) *row {
	if m.rows[n] == nil {
		m.rows[n] = &row{statements: map[int64]*statement{}}
	}
	return m.rows[n]
}

// centsOf adds up the transfers of a claim that are in some states.
func (m *model) centsOf(n claim.Name, states ...string) (cents int64) {
	for _, t := range m.transfers {
		if t.claim == n && slices.Contains(states, t.state) {
			cents += t.cents
		}
	}
	return cents
}

func cents(a fsm.Amount) int64 { return int64(a.Lo) }

// observe lets the model and the auditor follow an entry.
func (h *history) observe(result *fsm.Result) {
	for _, o := range result.Outcomes {
		if o.Refusal == nil && h.onAccepted != nil {
			h.onAccepted(&o)
		}
	}
	for _, r := range result.Credited {
		h.credit(r)
	}
	for _, r := range result.Receipts {
		if err := h.books.Record(r.Body); err != nil {
			h.fail("invariant 6: the auditor refuses receipt %d: %v", r.Leaf, err)
		}
		h.receipts = append(h.receipts, r.Body)
		h.learn(r.Body)
	}
	h.changed = h.changed || len(result.Outcomes)+len(result.Receipts) > 0
	if err := h.books.CheckState(h.view()); err != nil {
		h.fail("invariant 6: %v", err)
	}
}

// credit counts the verdict on a statement. The last one of a row decides it.
func (h *history) credit(r oracle.Reading) {
	s := h.readings[fsm.NumberKey(r.Market, r.Number)]
	if s.eligible == nil {
		h.fail("invariant 1: %v counts without a verdict", s.row)
	}
	w := h.row(s.row)
	w.counts += *s.eligible
	if w.early != nil {
		w.counts -= *w.early.eligible
	}
	if s.at != s.row.month.End() {
		w.early = s
		return
	}
	w.decided, w.early = true, nil
	h.count("decided row")
	if isHouse(r.Meter) && *s.eligible > 0 && h.wasDecidedBefore(s.row) {
		h.count("repaired house")
	}
}

func (m *model) wasDecidedBefore(n rowName) bool {
	for other, w := range m.rows {
		if other.meter == n.meter && other.month < n.month && w.decided && w.stated() > 0 {
			return true
		}
	}
	return false
}

// learn follows the receipts that are decisions, or that move money.
func (h *history) learn(body any) {
	switch r := body.(type) {
	case *fsm.ReadingReceipt:
		h.close(r)
	case *fsm.SettlementReceipt:
		h.settle(r)
	case *fsm.DisputeReceipt:
		h.decide(r)
	case *fsm.WithdrawalReceipt:
		h.followTransfer(r)
	case *fsm.FineReceipt:
		h.outflows += cents(r.Paid)
		h.count("fine")
	case *fsm.NoticeReceipt:
		if r.Event == fsm.NoticeCut {
			h.disturbed[r.Fact("meter")] = true
			h.count("cut")
		}
	}
}

// close forgets a statement that did not count.
func (h *history) close(r *fsm.ReadingReceipt) {
	s := h.readings[fsm.NumberKey(r.Market, r.Number)]
	if w := h.row(s.row); w.statements[s.at] == s {
		delete(w.statements, s.at)
	}
	if s.at != s.row.month.End() {
		h.disturbed[r.Meter] = true // the next reading covers two prices
	}
	h.count(r.Status + " reading")
}

func (h *history) settle(r *fsm.SettlementReceipt) {
	key := fsm.NumberKey(r.Market, r.Settlement)
	if _, funded := h.settled[key]; funded {
		h.count("late money")
		return
	}
	n := rowName{r.Meter, claim.MonthOf(r.ToMeasuredAt)}
	h.settled[key] = n
	h.row(n).roundings++
	h.owed[nameOf(r.Payer, n.month)] += cents(r.Gross)
}

// decide follows a dispute or a correction.
func (h *history) decide(r *fsm.DisputeReceipt) {
	n := h.settled[fsm.NumberKey(r.Market, r.Settlement)]
	w, name := h.row(n), nameOf(r.Payer, n.month)
	for _, leg := range r.Legs {
		if leg.From == account {
			h.outflows += cents(leg.Amount)
		}
	}
	switch {
	case r.IsCorrection() && r.Status == fsm.DisputeOpen:
		w.counts -= int64(r.Units)
		h.owed[name] -= cents(r.Gross)
		h.count("correction")
	case r.IsCorrection() && r.Status == fsm.DisputeDismissed:
		w.counts += int64(r.Units)
		h.owed[name] += cents(r.Gross)
		h.count("dropped correction")
	case r.IsCorrection() || r.Status != fsm.DisputeUpheld:
		return
	case r.Reason == oracle.WronglyExcluded:
		w.counts += int64(r.Upheld)
		h.count("upheld contest")
	default:
		w.counts -= int64(r.Upheld)
		h.owed[name] -= cents(r.Refund)
		h.count("upheld " + r.Reason)
	}
	w.roundings++
	if r.Reason == oracle.FalseReading {
		h.disturbed[r.Meter], h.doubted[r.Meter] = true, true
	}
}

// followTransfer keeps the bank's list of the claims' transfers.
func (h *history) followTransfer(r *fsm.WithdrawalReceipt) {
	if r.Account != account {
		return
	}
	for _, t := range h.transfers {
		if t.id == r.Withdrawal {
			t.state, t.reference = r.State, r.Reference
			h.count(r.State + " transfer")
			return
		}
	}
	for n := range h.owed {
		if r.Step <= 2 && n.HasReference(r.Reference) {
			t := &transfer{claim: n, id: r.Withdrawal, reference: r.Reference, cents: cents(r.Amount), state: r.State}
			h.checkPayment(t)
			h.transfers = append(h.transfers, t)
			h.count("payment")
			return
		}
	}
	if r.Step == 1 {
		h.outflows += cents(r.Amount)
	}
}
