package accounting

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"time"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/treasury"
)

// ReceiptKinds returns the kinds of receipts that can move money.
func ReceiptKinds() []string {
	return []string{fsm.KindSettlement, fsm.KindRelease, fsm.KindThreshold, fsm.KindDisbursement, fsm.KindWithdrawal, fsm.KindDispute, fsm.KindFine}
}

// Books are the transactions of a period and the balances at its start and end.
type Books struct {
	export api.TreasuryExport
	money  phrase.Money
	period Period
	days   *bankDays // nil unless the books follow the bank

	ledger    *audit.Books     // nil once receipts are left out
	transfers []transfer       // of the receipt that Add is converting
	sums      map[string]*sums // by account of the ledger
	moved     *big.Int         // total of all transfers so far
	total     *big.Int         // total of all transfers in the export

	// Balances and sums by account of the books. A balance is debits minus credits.
	opening, closing map[string]*big.Int
	turnover         map[string]*sums
	transactions     []transaction
	notes            []transaction // without postings: owed money if the period has not ended, and money that the books lack

	references map[string]matching.Record // bank transfers by reference
	names      map[string]string          // display names by account of the ledger
	reasons    map[fsm.Identity]string    // accounts of the books, by the withdrawal that would take an amount out again
	paidTo     map[string]string          // accounts of payees, by the normal reference of a paid transfer
	debited    map[string]string          // accounts of the books, by the normal reference of a debit of the treasury

	unknown string // describes the first receipt that this program does not fully understand
}

type transfer struct {
	from, to string
	amount   *big.Int
}

// sums holds the totals of an account's transfers.
type sums struct{ debits, credits big.Int }

type transaction struct {
	receipt  string // number of its journal leaf; empty for the opening balances and the bank's side
	at       time.Time
	about    description
	postings []posting
}

// A posting is a debit, or a credit if the amount is negative.
type posting struct {
	account string
	amount  *big.Int
}

// New returns the books of a period, without receipts yet. The export has the balances to which
// all receipts must lead.
func New(e api.TreasuryExport, money phrase.Money, period Period) (*Books, error) {
	b := &Books{
		export: e, money: money, period: period, ledger: audit.NewBooks(), sums: map[string]*sums{}, moved: new(big.Int), total: new(big.Int),
		opening: map[string]*big.Int{}, closing: map[string]*big.Int{}, turnover: map[string]*sums{}, references: map[string]matching.Record{}, names: map[string]string{},
		reasons: map[fsm.Identity]string{}, paidTo: map[string]string{}, debited: map[string]string{},
	}
	b.ledger.OnTransfer = func(from, to string, amount *big.Int) { b.transfers = append(b.transfers, transfer{from, to, amount}) }
	if err := period.CheckBegun(timeOf(e.Now)); err != nil {
		return nil, err
	}
	for _, a := range e.Accounts {
		credits, err := decimal.Int(a.Credits)
		if err != nil {
			return nil, fmt.Errorf("account %s: the credits %q are not a number", a.Account, a.Credits)
		}
		if a.Asset != treasury.Asset {
			return nil, fmt.Errorf("account %s holds %s: the books can only have %s", a.Account, a.Asset, treasury.Asset)
		}
		b.total.Add(b.total, credits)
		b.names[a.Account] = a.DisplayName
	}
	for _, w := range e.Owed {
		if err := b.noteOwed(w); err != nil {
			return nil, err
		}
	}
	return b, nil
}

func (b *Books) followsBank() bool { return b.days != nil }

// Complete reports whether the books have all transfers of the export.
func (b *Books) Complete() bool { return b.moved.Cmp(b.total) >= 0 }

// Add adds a receipt, in the order of the journal. It ignores receipts that moved no money, and
// those that are newer than the export. It books the known parts of a receipt of a newer release.
// If an unknown part has moved money, Finish finds the difference to the export.
func (b *Books) Add(leaf uint64, text []byte) error {
	if leaf >= uint64(b.export.Leaves) {
		return nil
	}
	content, err := receipt.Parse(text)
	if err != nil {
		return fmt.Errorf("receipt in leaf %d: %w", leaf, err)
	}
	if len(content.Unknown) > 0 && b.unknown == "" {
		b.unknown = fmt.Sprintf("%v in the receipt in leaf %d", content.Unknown[0], leaf)
	}
	body := content.Body
	b.transfers = b.transfers[:0]
	if err := b.record(body); err != nil {
		return fmt.Errorf("receipt in leaf %d: %w: %s", leaf, err, b.nextStep())
	}
	number, at := strconv.FormatUint(leaf, 10), timeOf(content.Head.At)
	b.note(number, at, body)
	b.noteReason(body)
	if len(b.transfers) == 0 {
		return nil
	}
	t := transaction{receipt: number, at: at, about: b.describe(body), postings: b.postings(body)}
	if b.followsBank() {
		t.at = b.days.place(t, body)
	}
	if w, is := body.(*fsm.WithdrawalReceipt); is && isDebit(w) && len(b.transactions) > 0 && b.period.has(t.at) {
		b.transactions[len(b.transactions)-1].about = t.about // the first step of a debit lacks the reference that shows what it is
	}
	b.post(t)
	return nil
}

// record finds the transfers of a receipt. While the books have all earlier ones, it compares the receipt with them.
func (b *Books) record(body any) error {
	if b.ledger != nil {
		return b.ledger.Record(body)
	}
	legs, err := audit.Transfers(body)
	if settlement, is := body.(*fsm.SettlementReceipt); is && err == nil {
		err = settlement.CheckSums()
	}
	for _, l := range legs {
		if !l.Amount.IsZero() {
			b.transfers = append(b.transfers, transfer{l.From, l.To, l.Amount.Big()})
		}
	}
	return err
}

// Carry takes the place of the settlements, releases, disputes and fines between two days, of which it gets the
// turnovers. If opening is set, they lie before the period. Otherwise they are in no balance of the books, and only
// count for [Books.Finish]. None of them changes the balance at the bank.
func (b *Books) Carry(first, end []api.Turnover, opening bool) error {
	for sign, list := range map[int64][]api.Turnover{-1: first, 1: end} {
		for _, t := range list {
			debits, badDebits := decimal.Int(t.Debits)
			credits, badCredits := decimal.Int(t.Credits)
			if _, known := b.names[t.Account]; badDebits != nil || badCredits != nil || !known {
				return fmt.Errorf("the node's sums of account %.80q are not valid: %s", t.Account, b.nextStep())
			}
			s := sumsOf(b.sums, t.Account)
			s.debits.Add(&s.debits, debits.Mul(debits, big.NewInt(sign)))
			s.credits.Add(&s.credits, credits.Mul(credits, big.NewInt(sign)))
			b.moved.Add(b.moved, credits)
			if b.ledger = nil; opening {
				b.post(transaction{postings: []posting{{b.accountOf(t.Account, "", nil), debits.Sub(debits, credits)}}})
			}
		}
	}
	return nil
}

// nextStep returns the advice for books that do not add up.
func (b *Books) nextStep() string {
	if b.unknown != "" {
		return "this program does not understand " + b.unknown + "; install the release that the nodes run"
	}
	return "run tallyvault audit, with the release that the nodes run"
}

// post adds a transaction to the balances, and to the list if it belongs to the period.
func (b *Books) post(t transaction) {
	switch {
	case b.period.ended(t.at):
		return
	case t.at.Before(b.period.From):
		for _, p := range t.postings {
			if temporary(p.account) {
				p.account = results
			}
			add(b.opening, p)
			add(b.closing, p)
		}
		return
	}
	for _, p := range t.postings {
		add(b.closing, p)
		sumsOf(b.turnover, p.account).post(p.amount)
	}
	if len(t.postings) > 0 {
		b.transactions = append(b.transactions, t)
	}
}

func add(balances map[string]*big.Int, p posting) {
	if balances[p.account] == nil {
		balances[p.account] = new(big.Int)
	}
	balances[p.account].Add(balances[p.account], p.amount)
}

// postings converts the transfers of a receipt, with one posting for each account.
func (b *Books) postings(body any) []posting {
	var list []posting
	change := func(account string, amount *big.Int) {
		i := slices.IndexFunc(list, func(p posting) bool { return p.account == account })
		if i < 0 {
			i, list = len(list), append(list, posting{account, new(big.Int)})
		}
		list[i].amount.Add(list[i].amount, amount)
	}
	for _, t := range b.transfers {
		b.moved.Add(b.moved, t.amount)
		sumsOf(b.sums, t.from).post(t.amount)
		sumsOf(b.sums, t.to).post(new(big.Int).Neg(t.amount))
		for _, step := range b.steps(t) {
			change(b.accountOf(step.from, step.to, body), step.amount)
			change(b.accountOf(step.to, step.from, body), new(big.Int).Neg(step.amount))
		}
	}
	return slices.DeleteFunc(list, func(p posting) bool { return p.amount.Sign() == 0 })
}

func sumsOf(all map[string]*sums, account string) *sums {
	if all[account] == nil {
		all[account] = new(sums)
	}
	return all[account]
}

// post adds a debit, or a credit if the amount is negative.
func (s *sums) post(amount *big.Int) {
	if amount.Sign() > 0 {
		s.debits.Add(&s.debits, amount)
	} else {
		s.credits.Sub(&s.credits, amount)
	}
}

// Finish compares the receipts with the export, account by account. Only finished books can be
// written.
func (b *Books) Finish() error {
	for _, a := range b.export.Accounts {
		have := sumsOf(b.sums, a.Account)
		if have.debits.String() != a.Debits || have.credits.String() != a.Credits {
			return fmt.Errorf("account %s has debits of %v and credits of %v in the receipts, but %s and %s in the export: %s", a.Account, &have.debits, &have.credits, a.Debits, a.Credits, b.nextStep())
		}
	}
	if len(b.sums) != len(b.export.Accounts) {
		return fmt.Errorf("the receipts have %d accounts, but the export has %d: %s", len(b.sums), len(b.export.Accounts), b.nextStep())
	}
	maps.DeleteFunc(b.opening, func(_ string, balance *big.Int) bool { return balance.Sign() == 0 })
	maps.DeleteFunc(b.closing, func(account string, balance *big.Int) bool {
		return balance.Sign() == 0 && b.opening[account] == nil && b.turnover[account] == nil
	})
	if b.followsBank() {
		b.sortByDay()
		b.noteIncomplete()
	}
	return nil
}

// entries returns the transactions of the period, after one for the opening balances.
func (b *Books) entries() []transaction {
	if len(b.opening) == 0 {
		return b.transactions
	}
	opening := transaction{at: b.period.From, about: description{party: "committee", text: "opening balances"}}
	for _, account := range slices.Sorted(maps.Keys(b.opening)) {
		opening.postings = append(opening.postings, posting{account, b.opening[account]})
	}
	return append([]transaction{opening}, b.transactions...)
}

// number writes minor units without a comma, for programs.
func (b *Books) number(minor *big.Int) string { return b.money.Plain(minor.String()) }
