package bankstatement

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Statement has the booked movements on a bank account.
type Statement struct {
	Movements  []Movement // the oldest first
	Rejections []Movement // transfers that the bank rejects or holds; their amounts are zero
	Unbooked   []Unread   // rows that moved no money, such as pending ones
	Unread     []Unread
	Gaps       []string // where the movements do not lead from one balance to the next
	Notes      []string // what the reader should know of the file

	// Answers are the flags that describe how a table was read, for the next file of its bank. Other formats have none.
	Answers []doubt.Flag
	// Layouts describe its tables, one for each set of titles.
	Layouts []doubt.Layout

	// Opening and Closing are the balances before the first and after the last movement, in minor units.
	// Both are nil if the file has none.
	Opening, Closing *big.Int
	// From and Until are the first and the last day of its balances and movements.
	From, Until time.Time
	// Account is the number of the bank account as the file has it, or "".
	Account string
}

// Movement is money that came in or went out.
type Movement struct {
	Date   time.Time
	Amount *big.Int // minor units, below zero for money that went out
	Sent   *big.Int // the amount before charges, or nil

	References []string // the bank's own; the first one belongs to the transaction, if that has one
	Sum        *Sum     // the entry of which it is a part, or nil
	Order      string   // the reference of the one who pays (EndToEndId)
	File       string   // the ID of the file of transfers, if the bank repeats it

	// Marks are the cells of a table's row that tell it from another row with its day and amount: first the codes in
	// columns without a role, such as the number of a receipt, then the time of day as 15:04:05. A running number
	// of the rows is no mark, because it changes with the download.
	Marks   []string
	Weak    WeakCells
	Balance *big.Int // after the row of a table, or nil
	// Layout is equal for all exports of one kind. For a table it has the sorted titles.
	Layout string
	// Unsigned is set if a table shows no direction, so that its amounts count as money that came in.
	Unsigned bool

	Party string   // name of the other side
	IBAN  string   // of the account to which a debit went, or ""
	Text  string   // what the one who pays has written
	Texts []string // all of these, and anything else that the bank writes

	Reversal bool   // it takes an earlier movement back
	Returned string // why it does, if the bank gives a reason
	Batch    bool   // the bank says that it is the sum of several payments
	Plain    bool   // the file has no transactions of it, so it may be such a sum
	Copies   int    // how often files of one kind repeat it
	Problem  string // why its details cannot be used
	// OnlyNotified is set if only a notification (camt.054) has it. The statement may book it as a part of a sum.
	OnlyNotified bool

	// Hold is set for a transfer in a report (pain.002) that the bank neither rejects nor makes.
	Hold *Hold
}

// Sum is an entry with several transactions.
type Sum struct {
	References []string
	Amount     *big.Int
}

// Reference returns the first of the bank's references, or "".
func (m Movement) Reference() string { return first(m.References...) }

// Format names the kind of file that has the movement. The references in files of one kind can be compared.
func (m Movement) Format() string {
	if name, known := map[string]string{"Rpt": "camt.052", "Stmt": "camt.053", notificationKind: "camt.054", "MT940": "MT940"}[m.Layout]; known {
		return name
	}
	return tableFormat + digest(nil, m.Layout)
}

const tableFormat = "table "

// IsTable reports whether a result of [Movement.Format] names a kind of table.
func IsTable(format string) bool { return strings.HasPrefix(format, tableFormat) }

// notificationKind is the kind of the pages of camt.054.
const notificationKind = "Ntfctn"

// SumReferences returns the references of the entry of which the movement is a part.
func (m Movement) SumReferences() []string {
	if m.Sum == nil {
		return nil
	}
	return m.Sum.References
}

// Unread is a row that is not among the movements.
type Unread struct {
	Line    int      `json:"line"` // or the number of an entry
	Cells   []string `json:"cells"`
	Problem string   `json:"problem"`
	// Foreign is set if the row is understood: it is of another currency or account.
	Foreign bool `json:"-"`
}

// String returns the row on one line.
func (u Unread) String() string {
	return fmt.Sprintf("%d: %s: %s", u.Line, words.Line(strings.Join(u.Cells, " | ")), u.Problem)
}

// Check returns why nothing may be recorded from the statement. A row that is missing or misread could take
// another one back.
func (s Statement) Check() error {
	problems := slices.Clone(s.Gaps)
	for _, u := range s.Unread {
		if !u.Foreign {
			problems = append(problems, "row "+u.String())
		}
	}
	const shown = 10
	if n := len(problems); n > shown {
		problems = append(problems[:shown], fmt.Sprintf("and %d more", n-shown))
	}
	if len(problems) == 0 {
		return nil
	}
	return errors.New(strings.Join(problems, "\n  "))
}

// Total returns the sum of the movements.
func (s Statement) Total() *big.Int { return total(s.Movements) }

// Sums describes the money that came in and the money that went out.
func (s Statement) Sums(money phrase.Money) string {
	in, out := new(big.Int), new(big.Int)
	for _, m := range s.Movements {
		if m.Amount.Sign() > 0 {
			in.Add(in, m.Amount)
		} else {
			out.Sub(out, m.Amount)
		}
	}
	text := fmt.Sprintf("%s in, %s out", money.Amount(in.String()), money.Amount(out.String()))
	if s.Check() != nil {
		text += ", but rows are unread or do not add up"
	}
	return text
}

func total(list []Movement) *big.Int {
	sum := new(big.Int)
	for _, m := range list {
		sum.Add(sum, m.Amount)
	}
	return sum
}

// Missing returns the part of the balance's change that no movement explains, or zero.
func (s Statement) Missing() *big.Int {
	if s.Opening == nil || s.Closing == nil {
		return new(big.Int)
	}
	change := new(big.Int).Sub(s.Closing, s.Opening)
	return change.Sub(change, s.Total())
}

// Within returns the part of the statement from one day to the day before another. Either may be zero.
func (s Statement) Within(from, until time.Time) Statement {
	before := func(day time.Time) int {
		return sort.Search(len(s.Movements), func(i int) bool { return !s.Movements[i].Date.Before(day) })
	}
	begin, end := before(from), len(s.Movements)
	if !until.IsZero() {
		end = max(before(until), begin)
	}
	part := s
	part.Movements = s.Movements[begin:end]
	if s.Closing != nil {
		part.Closing = new(big.Int).Sub(s.Closing, total(s.Movements[end:]))
		part.Opening = new(big.Int).Sub(part.Closing, part.Total())
	}
	return part
}

// filled returns the texts that are not empty, each once.
func filled(texts ...string) (list []string) {
	for _, text := range texts {
		if text = strings.TrimSpace(text); text != "" && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}

// onlyIBAN returns the IBAN that is the whole of a text, or "".
func onlyIBAN(text string) string {
	if to, err := sepa.FindRecipient(text); err == nil && to.Name == "" {
		return to.IBAN
	}
	return ""
}

// first returns the first text that is not empty.
func first(texts ...string) string {
	for _, text := range texts {
		if text = strings.TrimSpace(text); text != "" {
			return text
		}
	}
	return ""
}

// reference returns a reference, or "" for the words that banks write if there is none.
func reference(text string) string {
	if text = strings.TrimSpace(text); slices.Contains([]string{"NONREF", "NOTPROVIDED", "N/A", "-"}, strings.ToUpper(text)) {
		return ""
	}
	return text
}
