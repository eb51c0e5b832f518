package matching

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Deposited is the state of a record of money that came in.
const Deposited = "deposited"

// Record is a bank transfer that the cluster knows by its reference.
type Record struct {
	Reference string
	Account   string    // in the ledger
	Party     string    // its name for people
	Amount    *big.Int  // minor units, below zero for a payout
	State     string    // Deposited, or that of the payout
	At        time.Time // when it got that state

	Receipt  string // number of its leaf, if that is known
	Archived bool   // the receipt is in the journal of the cluster before a migration
	Waits    string // ID of the command, if the deposit still waits for signatures

	Withdrawal, Payee string     // of a payout
	File              string     // the SEPA file into which an admin has taken it
	Invoices          []string   // their numbers, if it is open
	Repeated          string     // the reference under which it was paid again after it failed
	Proposals         []Proposal // for its result

	// Line is the name of the bank's line that has the record, and BackLine that of the one which brings a payout back.
	// They are "" if there is none. See [Ledger.Link].
	Line, BackLine string
	backDay        string // of BackLine

	corrects string                  // the reference of the reversed deposit that it replaces
	identity *bankstatement.Identity // of its movement, if its reference has that
}

// RecordOf returns the record of a withdrawal.
func RecordOf(w api.Withdrawal) (*Record, error) {
	amount, err := decimal.Amount(w.Amount)
	if err != nil {
		return nil, fmt.Errorf("the amount of the payout %q: %w", w.Reference, err)
	}
	return &Record{
		Invoices:  words.Each(cmp.Or(w.Purpose, new(api.Purpose)).Invoices, func(i api.Invoice) string { return i.Number }),
		Reference: w.Reference, Account: w.Account, Party: w.Account, Amount: new(big.Int).Neg(amount.Big()),
		State: w.State, At: time.UnixMilli(w.Changed.At), Withdrawal: w.ID, Payee: w.Payee,
	}, nil
}

// Proposal is the result of a payout in a command that waits for signatures.
type Proposal struct{ Command, State string }

// Booked reports whether the record has moved money in the books.
func (r *Record) Booked() bool { return r.State == Deposited || r.State == treasury.Paid.String() }

func (r *Record) isOwed() bool { return r.State == api.StateOwed }

// Ledger is what the cluster knows.
type Ledger struct {
	Money    phrase.Money
	Now      time.Time
	Accounts []string // that can receive a deposit
	Records  []*Record
	// Addresses are the registered ones, by account. Unsent are the open payments without a transfer under
	// way, see [Ledger.AddOpen]. Proposed are the results that wait for signatures, by their normal references.
	Addresses map[string]string
	Unsent    []*Record
	Proposed  map[string][]Proposal
	// Files has the ID of the file for each payment of a claim or of a remembered file, by its normal reference. Pairs finds its company.
	Files map[string]string
	Pairs payouts.Pairs
	// Balances are the money that the treasury and each payer can spend.
	Balances map[string]*big.Int
	// RecordLost also records the lost payouts whose accounts are clear.
	RecordLost bool
	// Expected reports whether the statement should have a record, because both are of the same period. It may be nil.
	Expected func(*Record) bool
}

// AddOpen adds the result of [payouts.ReadOpenPayments]. Payouts under way are among the records already.
func (l *Ledger) AddOpen(open []api.Withdrawal) error {
	for _, w := range open {
		r, err := RecordOf(w)
		if err != nil {
			return err
		}
		if r.Reference == "" || !r.underWay() {
			l.Unsent = append(l.Unsent, r)
		}
	}
	return nil
}

// Outcome is what becomes of a movement.
type Outcome int

// The outcomes.
const (
	Now     Outcome = iota + 1 // it is to be recorded
	Before                     // it is recorded, or that waits for signatures
	Foreign                    // the ledger has nothing to do with it
	Open                       // somebody must decide
)

// String returns the outcome in words.
func (o Outcome) String() string {
	return [...]string{Now: "recorded now", Before: "recorded before", Foreign: "not ours", Open: "needs a decision"}[o]
}

// Sum is the total of the movements with one outcome, in minor units.
type Sum struct {
	Outcome   string `json:"outcome"`
	Movements int    `json:"movements"`
	In        string `json:"came_in"`
	Out       string `json:"went_out"` // zero or below
}

// SumsOf returns the totals of the four outcomes.
func SumsOf(results []*Result) (sums []Sum) {
	for outcome := Now; outcome <= Open; outcome++ {
		count, totals := 0, map[int]*big.Int{credit: {}, debit: {}}
		for _, r := range results {
			if total := totals[r.Amount.Sign()]; r.Outcome == outcome && total != nil {
				count++
				total.Add(total, r.Amount)
			}
		}
		sums = append(sums, Sum{outcome.String(), count, totals[credit].String(), totals[debit].String()})
	}
	return sums
}

// ReportSum is the total of the transfers with one outcome in a report of the bank.
type ReportSum struct {
	Outcome   Outcome
	Transfers int
	Amount    *big.Int // minor units; a transfer without a payout has no known amount
}

// ReportSumsOf returns the totals of the four outcomes for the transfers that a bank rejects or holds.
func ReportSumsOf(results []*Result) (sums []ReportSum) {
	for outcome := Now; outcome <= Open; outcome++ {
		sum := ReportSum{Outcome: outcome, Amount: new(big.Int)}
		for _, r := range results {
			if r.Outcome != outcome || r.Amount.Sign() != 0 {
				continue
			}
			sum.Transfers += len(r.reported)
			sum.Amount.Sub(sum.Amount, sumOf(r.reported))
			if len(r.reported) == 0 && outcome != Before {
				sum.Transfers++
			}
		}
		sums = append(sums, sum)
	}
	return sums
}

// Result is a movement with its outcome.
type Result struct {
	bankstatement.Movement
	Outcome      Outcome
	Reason, Next string // Next is a command or an advice, or ""

	// Records have its reference and amount, or with Likely only its amount. The parts of a sum can share one.
	Records []*Record
	Likely  bool
	// Returns are the failed payouts that it brings back with their exact amounts.
	Returns []*Record

	Income  bool    // it is money that came in, and no transfer that came back
	Deposit *Record // to record, if the outcome is Now
	Changes []Change
	Lost    bool // [Ledger.RecordLost] would record it

	place        int                     // in the statement
	lost         string                  // its reference, if this program made it and no record has it
	reference    string                  // for a deposit that records it
	feeReference string                  // for a debit that records it
	identity     *bankstatement.Identity // or nil, until it is needed
	account      string                  // that its text names
	why          string                  // why it names none
	typed        *Record                 // a deposit with another amount whose reference is in its text
	reverses     *Result                 // the movement that it takes back
	reversed     *Result                 // the one that takes it back
	undone       []*inflow               // reversed deposits that it may take back, although nothing shows that
	hasNoCredit  bool                    // it takes a credit back, and none has its amount
	isUnclaimed  bool                    // it is a credit that names no account, and that nothing in the books may stand for
	cancels      *Result                 // the opposite movement, if the books need neither
	takesBack    *Record                 // the deposit that it takes back

	about    []*Record  // the payouts in whose stories it is
	made     []*Record  // the payouts whose references name this debit
	openTo   *[]*Record // or nil, until it is needed
	withRest *Record    // the payout from which its amount differs
	rest     *big.Int   // by how much: a fee below zero, and above zero fees that came back
	feeOf    *Record    // the payout that it names, and that another movement has with its exact amount
	refunds  *Result    // the fee of a payout that it gives back
	lessThan []*Record  // the payouts that it names with too small an amount, if there is no such movement
	isReturn bool       // a reference or a decision proves that it brings a payout back
	reported []*Record  // the payouts that it rejects or holds
	choices  []string   // next steps, one for each decision
}

// Change is the result of a payout that is to be recorded.
type Change struct {
	Payout *Record
	State  treasury.WithdrawalState
}

// settle gives a movement its outcome.
func (r *Result) settle(outcome Outcome, reason, next string) {
	r.Outcome, r.Reason, r.Next = outcome, reason, next
}

// matcher is the state of a comparison.
type matcher struct {
	Ledger
	results  []*Result
	accounts accounts
	taken    map[*Record]bool    // it stands for a movement
	holders  map[*Record]*Result // the movement whose reference a deposit has

	deposits, payouts []*Record                  // the oldest first
	byReference       map[string][]*Record       // deposits, by family
	byAmount          map[string][]*Record       // deposits and payouts
	corrections       map[string][]*Record       // payouts that take a deposit back, by their reference without a part
	named             map[int]map[string]*Record // by sign and reference
	owners            map[string][]string        // accounts, by the IBAN to which they are paid
	names, fees       map[string]int             // how many references of each family are given out
	derivedRecords    derivedRecords
	stories           map[*Record]*story
	payers            map[*Result]string     // the account that has the money for a fee
	filesBySum        map[string][][]*Record // or nil, until it is needed
	hasDecided        bool                   // a decision has got the reference of a transfer
	unclear           []*Result              // debits that may take a credit back
	unsent            map[string][]*Record   // by amount
	recipients        index                  // of unsent payments and payouts under way
	depositIndex      index
	payoutIndex       index
}

// Match returns a result for each movement of a statement, in its order, and then one for each rejection.
func Match(s bankstatement.Statement, l Ledger) []*Result { return Compare(s, l).Results() }

// A Comparison has the results of [Match], and turns them into the bookings of the bank's lines.
type Comparison struct{ m *matcher }

// Results returns what [Match] returns.
func (c Comparison) Results() []*Result { return c.m.results }

// Compare compares a statement with the ledger.
func Compare(s bankstatement.Statement, l Ledger) Comparison {
	m := newMatcher(l)
	for _, movement := range slices.Concat(s.Movements, s.Rejections) {
		r := &Result{Movement: movement, place: len(m.results)}
		r.account, r.why = m.accounts.in(movement.Text)
		r.Batch = r.Batch || r.account == "" && collective.MatchString(r.Text)
		m.results = append(m.results, r)
	}
	m.findDeposits()
	m.findMade()
	m.findPayouts()
	m.findLost()
	m.findMentioned()
	held := m.netReversals()
	m.findFees()
	m.holdCredits(held)
	m.decideDeposits()
	m.guessPayouts()
	m.doubtDebits()
	for _, r := range m.pending(debit) {
		m.proposeDebit(r)
	}
	return Comparison{m}
}

func newMatcher(l Ledger) *matcher {
	m := &matcher{
		Ledger: l, accounts: accountsOf(l.Accounts), taken: map[*Record]bool{}, holders: map[*Record]*Result{},
		byReference: map[string][]*Record{}, byAmount: map[string][]*Record{}, corrections: map[string][]*Record{},
		named: map[int]map[string]*Record{credit: {}, debit: {}, 0: {}}, owners: map[string][]string{}, fees: map[string]int{},
		names: map[string]int{}, stories: map[*Record]*story{}, payers: map[*Result]string{}, derivedRecords: newDerivedRecords(),
	}
	m.Balances = maps.Clone(l.Balances)
	for account, address := range l.Addresses {
		m.addOwner(account, address)
	}
	all := slices.SortedStableFunc(slices.Values(l.Records), func(a, b *Record) int { return a.At.Compare(b.At) })
	for _, r := range all {
		reference := normal(r.Reference)
		if m.named[r.Amount.Sign()][reference] = r; r.State != Deposited && payouts.IsCorrection(reference) && (r.Booked() || r.underWay() || r.isOwed()) {
			whole := partOfCorrection.ReplaceAllString(reference, "")
			m.corrections[whole] = append(m.corrections[whole], r)
		}
	}
	for _, r := range m.withoutReplaced(all) {
		m.byAmount[r.Amount.String()] = append(m.byAmount[r.Amount.String()], r)
		m.derivedRecords.add(r)
		m.setAsideLined(r)
		if r.State != Deposited {
			if m.payouts = append(m.payouts, r); !r.isDebit() && !payouts.IsCorrection(r.Payee) {
				m.addOwner(r.Account, r.Payee)
			}
			continue
		}
		m.deposits = append(m.deposits, r)
		for _, family := range familiesOf(r.name()) {
			m.byReference[family] = append(m.byReference[family], r)
		}
	}
	m.depositIndex, m.payoutIndex = m.indexOf(m.deposits), m.indexOf(m.payouts)
	m.indexOpen()
	return m
}

// fileOf returns the ID of the file or list of a payout, or "".
func (m *matcher) fileOf(p *Record) string {
	return cmp.Or(p.File, m.Files[normal(p.Reference)], bankname.FileOf(p.Reference))
}

// The signs of movements.
const (
	debit  = -1
	credit = 1
)

// pending returns the movements with a sign that have no outcome yet.
func (m *matcher) pending(sign int) (list []*Result) {
	for _, r := range m.results {
		if r.Outcome == 0 && r.Amount.Sign() == sign {
			list = append(list, r)
		}
	}
	return list
}

const (
	// early is how long before the booking of the bank somebody can record a movement: the bank announces it,
	// and the days of the cluster are those of UTC.
	early = 3 * 24 * time.Hour
	// shift is by how much two formats can differ about the day of a movement: one may have its value date.
	shift = 5 * 24 * time.Hour
	// nearby is the time between the bank's day and that of a record, within which equal amounts may be the same money.
	nearby = 45 * 24 * time.Hour
)

// inTime reports whether a record can be about a movement, because it is not older.
func inTime(record *Record, r *Result) bool { return !record.At.Before(r.Date.Add(-early)) }

// returnOf begins the reference of a record that takes another one back. The cluster accepts it once.
const returnOf = payouts.ReturnOf

func normal(reference string) string { return payouts.Normal(reference) }

func day(t time.Time) string { return t.UTC().Format(time.DateOnly) }

func (m *matcher) amount(minor *big.Int) string { return m.Money.Amount(minor.String()) }

// Lookup returns the command that shows a record.
func (r *Record) Lookup() string {
	switch {
	case r.Waits != "":
		return "tallyvault command pending"
	case r.Archived:
		return "tallyvault receipt get --archive MIGRATION " + phrase.Quote(r.Receipt)
	case r.Receipt == "":
		return "tallyvault explain " + phrase.Quote(r.Reference)
	}
	return "tallyvault explain receipt/" + phrase.Quote(r.Receipt)
}

// perhaps says that a record with another reference may be about a movement.
func (r *Record) perhaps() string {
	what := "receipt " + r.Receipt
	if r.Receipt == "" {
		what = "a record"
	}
	return fmt.Sprintf("perhaps it is recorded: %s of %s has the same amount for %s, with the reference %q", what, day(r.At), r.Party, r.Reference)
}
