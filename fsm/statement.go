package fsm

import (
	"cmp"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// MaxLines is the largest number of the bank's lines in one command. Their bookings together are bounded by
// [treasury.MaxBookings].
const MaxLines = 400

// RecordStatement records lines of one bank account, each with its bookings.
//
// A flaw in the form of a statement refuses all of it, and so does a day more than two days ahead. Otherwise each
// line counts by itself, and each revision has a notice line. A line's bookings count all or none. If one is refused,
// a known line stays as it is. A new one is stored as undecided, and holds back the transfers that it would have paid.
//
// A booking has the rule and the receipts of deposit, debit or record_payout; a threshold receipt then has the identity
// of the statement. So a debit waits for the admins' delay, under an identity of its own that a veto can name. The
// statement's balances are only facts of its receipt: a chain of balances would let one bad file block all later ones.
type RecordStatement struct {
	ThresholdHeader `doc:"Records, corrects or voids lines of a bank account, and books them. Each line counts by itself, with all of its bookings or none. An undecided debit holds back the payouts that it may be."`
	BankAccount     string          `json:"bank_account" doc:"compared like a payment address"`
	Opening         *BankBalance    `json:"opening" doc:"the balance before the statement's first line, with that line's day; no rule uses it"`
	Lines           []StatementLine `json:"lines,optional" doc:"at most 400, with at most 512 bookings in all"`
	Closing         *BankBalance    `json:"closing" doc:"the balance after the statement's last line; no rule uses it"`
}

// BankBalance is the balance of a bank account at one end of a statement.
type BankBalance struct {
	Day    string `json:"day" doc:"as 2027-01-31"`
	Amount string `json:"amount" doc:"minor units, with a minus sign if the account is overdrawn"`
}

// StatementLine is one entry of a bank account. The bank account and its first four members identify it.
type StatementLine struct {
	Day      string    `json:"day" doc:"of the bank's booking, as 2027-01-31"`
	Credit   bool      `json:"credit,optional" doc:"the money came in"`
	Amount   Amount    `json:"amount" doc:"minor units"`
	Number   uint32    `json:"number,optional" doc:"counts the account's lines of this day, direction and amount, from 0"`
	Seen     uint32    `json:"seen,optional" doc:"the revision of the line that this one replaces; 0 for a new line"`
	Void     bool      `json:"void,optional" doc:"the bank has no such line"`
	ID       string    `json:"id,optional" doc:"the bank's reference, at most 128 bytes; no rule uses it"`
	Format   string    `json:"format,optional" doc:"the kind of file that has this reference, at most 32 bytes; no rule uses it"`
	Balance  string    `json:"balance,optional" doc:"after the line, in minor units with a sign; no rule uses it"`
	Text     string    `json:"text,optional" doc:"the bank's words, at most 256 bytes; no rule uses them"`
	Accounts []string  `json:"accounts,optional" doc:"whom a debit may have paid, at most 512; an undecided debit without any, or with bookings, also holds back the transfers of its amount" form:"account"`
	Bookings []Booking `json:"bookings,optional" doc:"if they add up to the line, it is decided; those of a void or undecided line add up to 0"`
}

// Booking is what the books make of a part of a line.
type Booking struct {
	Kind       string   `json:"kind" enum:"deposit,failed,noted_in,debit,paid,noted_out" doc:"the first three count as money that came in; a noted booking changes nothing"`
	Amount     Amount   `json:"amount" doc:"minor units"`
	Reference  string   `json:"reference,optional" doc:"of the deposit, the debit or the payout; only a noted booking may have none"`
	Account    string   `json:"account,optional" doc:"a noted booking needs none; it has one if an earlier revision of the line has made its record" form:"account"`
	Withdrawal [32]byte `json:"withdrawal,optional" doc:"only for paid and failed"`
}

// maxFormat bounds the name of a kind of file, in bytes.
const maxFormat = 32

// Line returns the revision that a line of a statement asks for. Its state is right only if the line is well formed.
func (l StatementLine) Line(bankAccount string) treasury.Line {
	n := treasury.Line{
		BankAccount: bankAccount, Day: l.Day, Credit: l.Credit, Amount: l.Amount, Number: l.Number,
		Revision: l.Seen + 1, State: treasury.LineUndecided,
		Evidence: treasury.LineEvidence{ID: l.ID, Format: l.Format, Balance: l.Balance, Text: l.Text},
	}
	for _, account := range l.Accounts {
		n.Accounts = append(n.Accounts, treasury.AccountID(account))
	}
	for _, k := range l.Bookings {
		n.Bookings = append(n.Bookings, treasury.Booking{
			Kind: treasury.BookingKind(k.Kind), Amount: k.Amount, Reference: k.Reference, Account: treasury.AccountID(k.Account),
		})
	}
	if explains, _ := n.Explains(); l.Void {
		n.State = treasury.LineVoid
	} else if explains {
		n.State = treasury.LineDecided
	}
	return n
}

func (b *RecordStatement) bookings() (n int) {
	for _, l := range b.Lines {
		n += len(l.Bookings)
	}
	return n
}

// checkForm makes the checks that need no state. It returns the first line with a flaw, from 1, or 0.
func (b *RecordStatement) checkForm() (int, *Refusal) {
	switch {
	case len(b.Lines) > MaxLines:
		return 0, limitExceeded("statement_lines", MaxLines)
	case b.bookings() > treasury.MaxBookings:
		return 0, limitExceeded(treasury.LimitBookings, treasury.MaxBookings)
	case b.BankAccount == "" || treasury.ValidateAddress(b.BankAccount) != nil:
		return 0, malformedField("bank_account", treasury.ReasonCharacters)
	}
	for _, end := range []*BankBalance{b.Opening, b.Closing} {
		if end == nil {
			continue
		}
		if refusal := cmp.Or(checkDay(end.Day), checkBalance(end.Amount)); refusal != nil {
			return 0, refusal
		}
	}
	seen := map[string]bool{}
	for i, l := range b.Lines {
		n := l.Line(b.BankAccount)
		if refusal := l.checkForm(n); refusal != nil {
			return i + 1, refusal
		}
		if seen[n.Key()] {
			return i + 1, malformedField("lines", treasury.ReasonTwice)
		}
		seen[n.Key()] = true
	}
	return 0, nil
}

func (l StatementLine) checkForm(n treasury.Line) *Refusal {
	explains, wrong := n.Explains()
	if wrong != nil {
		return fromTreasury(wrong)
	}
	if explains && l.Void {
		return malformedField("bookings", treasury.ReasonSum)
	}
	refusal := cmp.Or(checkDay(l.Day), checkOptional("id", l.ID, maxReference), checkOptional("format", l.Format, maxFormat),
		checkOptional("text", l.Text, maxReason))
	for _, account := range l.Accounts {
		if !genesis.PlainText(account, maxReference) {
			refusal = cmp.Or(refusal, outOfRange("accounts"))
		}
	}
	if l.Balance != "" {
		refusal = cmp.Or(refusal, checkBalance(l.Balance))
	}
	for _, k := range l.Bookings {
		refusal = cmp.Or(refusal, k.checkForm())
	}
	return refusal
}

// checkForm also refuses the members that a kind of booking would ignore, since a signer might rely on them.
func (k Booking) checkForm() *Refusal {
	switch kind := treasury.BookingKind(k.Kind); {
	case kind.IsResult() != (k.Withdrawal != [32]byte{}):
		return malformedField("withdrawal", treasury.ReasonUnsupported)
	case kind.IsNoted() && k.Reference == "" && k.Account == "":
		return nil
	case !kind.IsNoted() && k.Account == "":
		return outOfRange("account")
	}
	return cmp.Or(checkReference(k.Reference), checkOptional("account", k.Account, maxReference))
}

func checkOptional(member, text string, most int) *Refusal {
	if text != "" && !genesis.PlainText(text, most) {
		return outOfRange(member)
	}
	return nil
}

func checkDay(day string) *Refusal {
	if _, valid := parseDay(day); !valid {
		return outOfRange("day")
	}
	return nil
}

// checkBalance accepts one spelling of each number, so that equal balances are equal texts.
func checkBalance(amount string) *Refusal {
	const mostDigits = 39
	digits := strings.TrimPrefix(amount, "-")
	isNumber := digits != "" && len(digits) <= mostDigits && strings.Trim(digits, "0123456789") == ""
	if !isNumber || (digits[0] == '0' && amount != "0") {
		return outOfRange("balance")
	}
	return nil
}
