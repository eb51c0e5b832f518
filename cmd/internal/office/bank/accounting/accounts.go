package accounting

import (
	"cmp"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/treasury"
)

// Accounts of the books that have a fixed name.
const (
	bank           = "assets:bank"
	suspense       = "assets:suspense"
	approved       = "liabilities:approved"
	reserved       = "equity:reserved"
	appropriations = "equity:appropriations"
	contributions  = "equity:contributions"
	results        = "equity:results"
	fees           = "income:fees"
	fines          = "income:fines"
	expenses       = "expenses"
	debits         = expenses + ":debits"
)

// A group explains the accounts whose names begin with its own.
type group struct{ name, meaning string }

// groups explains the accounts of books that have the days of the records.
var groups = []group{
	{bank, "money on the bank accounts of the committee"},
	{"liabilities:payers", "paid in advance by payers and not used yet"},
	{"liabilities:providers", "earned by providers, who can withdraw it"},
	{"liabilities:held", "may still go back: disputable earnings and fees, bonds, payments that can be taken back"},
	{approved, "payments that are approved and not executed yet"},
	{"liabilities:payouts", "bank transfers to make or to confirm"},
	{contributions, "deposits into the treasury"},
	{results, "income minus expenses of earlier periods"},
	{fees, "fees of settlements that nobody can dispute any more"},
	{fines, "fines that providers paid"},
	{expenses, "payments from the treasury, by recipient, from their approval on"},
}

// groupsByBank replaces some of the groups in books that follow the bank.
var groupsByBank = map[string][]group{
	bank: {
		{bank, "money on each bank account of the committee, on the days of the bank"},
		{suspense, "the ledger's money minus the bank's; zero if they agree"},
	},
	approved: {
		{reserved, "payments that are approved and not executed yet"},
		{appropriations, "the opposite of " + reserved + ", since a reservation does not change the equity"},
	},
	expenses: {{expenses, "payments from the treasury, by recipient, from their execution on, less refunds"}},
}

func (b *Books) groups() (list []group) {
	for _, g := range groups {
		if others := groupsByBank[g.name]; others != nil && b.followsBank() {
			list = append(list, others...)
		} else {
			list = append(list, g)
		}
	}
	return list
}

// steps returns the transfers that stand for one in the books. If they follow the bank, an execution gives its
// reservation back, and the treasury pays. So the expense arises then.
func (b *Books) steps(t transfer) []transfer {
	own := string(treasury.Treasury)
	if b.followsBank() && t.from == string(treasury.TreasuryReserved) && t.to != own {
		return []transfer{{t.from, own, t.amount}, {own, t.to, t.amount}}
	}
	return []transfer{t}
}

// accountOf returns the account in the books for one side of a transfer in the ledger.
func (b *Books) accountOf(id, other string, receipt any) string {
	if b.followsBank() {
		switch id, other := treasury.AccountID(id), treasury.AccountID(other); {
		case id.IsExternal():
			return suspense
		case id == treasury.TreasuryReserved:
			return reserved
		case id == treasury.Treasury && other == treasury.TreasuryReserved:
			return appropriations
		}
	}
	switch treasury.AccountID(id) {
	case treasury.Treasury:
		return b.reasonOf(other, receipt)
	case treasury.TreasuryHeld:
		return "liabilities:held:fees"
	case treasury.TreasuryReserved:
		return approved
	case treasury.Leaving:
		return "liabilities:payouts"
	case treasury.Bonds:
		return "liabilities:held:bonds"
	default:
		if treasury.AccountID(id).IsExternal() {
			return bank
		}
	}
	parts := strings.Split(id, "/") // such as provider/sunny/held
	if len(parts) == 3 {
		return "liabilities:held:" + parts[0] + "s:" + parts[1]
	}
	return "liabilities:" + parts[0] + "s:" + parts[1]
}

// reasonOf returns the account that explains a transfer between the treasury and another account
// of the ledger, in a receipt.
func (b *Books) reasonOf(other string, receipt any) string {
	switch r := receipt.(type) {
	case *fsm.DisbursementReceipt:
		return expenseOf(r.Destination)
	case *fsm.WithdrawalReceipt:
		return cmp.Or(b.reasons[r.Withdrawal], debits)
	case *fsm.ThresholdReceipt: // only deposits move money
		if payee := b.returnedBy(r); payee != "" {
			return expenseOf(payee)
		}
		if payee := b.refundedBy(r); payee != "" {
			return expenseOf(payee)
		}
		if debit, returns := claim.TakenBack(r.Fact("reference")); returns && b.followsBank() {
			return cmp.Or(b.debited[debit], contributions)
		}
		return contributions
	}
	if treasury.AccountID(other) == treasury.TreasuryHeld {
		return fees
	}
	return fines
}

// returnedBy returns the payee whose paid transfer a deposit brings back to the treasury, or "".
func (b *Books) returnedBy(deposit *fsm.ThresholdReceipt) string {
	if transfer, returns := claim.TakenBack(deposit.Fact("reference")); returns && deposit.Fact("account") == string(treasury.Treasury) {
		return b.paidTo[transfer]
	}
	return ""
}

// refundedBy returns the payee who pays money back to the treasury with a deposit, or "". Only books that follow the
// bank have refunds.
func (b *Books) refundedBy(deposit *fsm.ThresholdReceipt) string {
	if !b.followsBank() || deposit.Fact("account") != string(treasury.Treasury) {
		return ""
	}
	return payouts.RefundedBy(deposit.Fact("reference"))
}

func expenseOf(destination string) string {
	group, name, _ := strings.Cut(destination, "/")
	return expenses + ":" + group + "s:" + name
}

// noteReason keeps the account that a later recall, return or reversal takes an amount out of again. Their receipts name only
// the treasury.
func (b *Books) noteReason(receipt any) {
	switch r := receipt.(type) {
	case *fsm.WithdrawalReceipt:
		isPayee := treasury.AccountID(r.Account).IsPayee()
		if r.State == treasury.Paid.String() {
			if r.Account == string(treasury.Treasury) {
				b.debited[payouts.Normal(r.Reference)] = b.reasonOf("", r)
			}
			delete(b.reasons, r.Withdrawal)
			if isPayee {
				b.paidTo[payouts.Normal(r.Reference)] = r.Account
			}
		} else if isPayee {
			b.reasons[r.Withdrawal] = expenseOf(r.Account)
		}
	case *fsm.ThresholdReceipt:
		if r.Command == fsm.TypeDeposit.String() && r.Fact("account") == string(treasury.Treasury) {
			b.reasons[fsm.DebitID(payouts.Encode(payouts.ReturnOf+r.Fact("reference")))] = b.reasonOf("", r)
		}
	}
}

// temporary reports whether an account begins each period with zero.
func temporary(account string) bool {
	return strings.HasPrefix(account, "income:") || strings.HasPrefix(account, expenses)
}

// An accountType is the place of an account in the financial statements.
type accountType struct {
	name   string
	letter string // in hledger
}

func typeOf(account string) accountType {
	if account == suspense {
		return accountType{"Asset", "A"}
	}
	root, _, _ := strings.Cut(account, ":")
	return map[string]accountType{
		"assets":      {"Asset", "C"}, // cash
		"liabilities": {"Liability", "L"}, "equity": {"Equity", "E"}, "income": {"Income", "R"}, expenses: {"Expense", "X"},
	}[root]
}
