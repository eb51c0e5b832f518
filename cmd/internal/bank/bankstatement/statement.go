package bankstatement

import (
	"bytes"
	"errors"
	"fmt"
	"math/big"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Statement has the movements on a bank account.
type Statement struct {
	Movements []Movement // the oldest first
	Unread    []Unread
	Accounts  []string // IBANs of the accounts that it is about, as far as it names them

	// Opening and Closing are the balances before the first and after the last movement, in minor units.
	// They are nil if the file has none.
	Opening, Closing *big.Int
}

// Movement is money that came in or went out.
type Movement struct {
	Date     time.Time
	Amount   *big.Int // minor units, below zero for money that went out
	Texts    []string // references, names and anything else that the bank writes
	BankID   string   // the bank's own reference, if it is known which text that is
	Returned bool     // the bank says that a transfer came back
}

// Unread is a row that may be a movement, but cannot be read.
type Unread struct {
	Line    int      `json:"line"`
	Cells   []string `json:"cells"`
	Problem string   `json:"problem"`
}

// Columns are the titles of columns in a CSV file that somebody has chosen.
type Columns struct {
	Amount string // of all amounts, or only of money that came in
	Out    string // of money that went out, or ""
}

// maxFile bounds the file of a bank, in bytes.
const maxFile = 64 << 20

// Read reads a statement of an account in this money.
func Read(path string, money phrase.Money, columns Columns) (Statement, error) {
	file, err := smallfile.Read(path, maxFile)
	if err != nil {
		return Statement{}, fmt.Errorf("reading the statement: %w", err)
	}
	archive := bytes.HasPrefix(file, []byte("PK"))
	if kind := strings.ToLower(filepath.Ext(path)); archive && (kind == ".xlsx" || kind == ".ods") {
		return Statement{}, errors.New("it is a spreadsheet: save it as CSV, or take the CSV file of the bank")
	}
	file = bytes.TrimPrefix(file, []byte("\ufeff"))
	if archive || bytes.HasPrefix(bytes.TrimSpace(file), []byte("<")) {
		answer, err := sepa.Read(path)
		if err != nil {
			return Statement{}, err
		}
		s := ofBookings(answer.Bookings, money)
		s.takeBalances(answer.Balances, money)
		return s, nil
	}
	if !utf8.Valid(file) { // the older encoding of Western European banks
		var text strings.Builder
		for _, b := range file {
			text.WriteRune(rune(b))
		}
		file = []byte(text.String())
	}
	return readTable(string(file), money, columns)
}

// ofBookings returns the statement with these bookings. It leaves out those that can still change.
func ofBookings(bookings []sepa.Booking, money phrase.Money) (s Statement) {
	for i, b := range bookings {
		if b.Account != "" && !slices.Contains(s.Accounts, b.Account) {
			s.Accounts = append(s.Accounts, b.Account)
		}
		if b.Pending {
			continue
		}
		m := Movement{Texts: filled(b.Party, b.Text, b.Reference, b.File, b.BankID, b.Returned), BankID: b.BankID, Returned: b.Returned != ""}
		problem, err := "", error(nil)
		if m.Amount, _, err = parseAmount(b.Amount, money); err != nil {
			problem = err.Error()
		} else if m.Date, err = time.Parse(time.DateOnly, b.Date); err != nil {
			problem = "it has no date"
		} else if b.Currency != money.Symbol {
			problem = "the cluster keeps " + money.Symbol
		}
		if problem != "" {
			s.Unread = append(s.Unread, Unread{i + 1, append(filled(b.Date, b.Amount, b.Currency), m.Texts...), problem})
			continue
		}
		if !b.Credit {
			m.Amount.Neg(m.Amount)
		}
		s.Movements = append(s.Movements, m)
	}
	slices.SortStableFunc(s.Movements, func(a, b Movement) int { return a.Date.Compare(b.Date) })
	return s
}

// takeBalances takes the first and the last balance. Several accounts have no common one.
func (s *Statement) takeBalances(balances []sepa.Balance, money phrase.Money) {
	if len(s.Accounts) > 1 {
		return
	}
	slices.SortStableFunc(balances, func(a, b sepa.Balance) int { return strings.Compare(a.Date, b.Date) })
	for _, b := range balances {
		amount, _, err := parseAmount(b.Amount, money)
		if err != nil || b.Currency != money.Symbol {
			continue
		}
		if b.Closing {
			s.Closing = amount
		} else if s.Opening == nil {
			s.Opening = amount
		}
	}
}

func filled(texts ...string) []string {
	return slices.DeleteFunc(texts, func(text string) bool { return strings.TrimSpace(text) == "" })
}

// Total returns the sum of the movements.
func (s Statement) Total() *big.Int {
	total := new(big.Int)
	for _, m := range s.Movements {
		total.Add(total, m.Amount)
	}
	return total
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
	begin := slices.IndexFunc(s.Movements, func(m Movement) bool { return !m.Date.Before(from) })
	if begin < 0 {
		begin = len(s.Movements)
	}
	end := len(s.Movements)
	if !until.IsZero() {
		if i := slices.IndexFunc(s.Movements, func(m Movement) bool { return !m.Date.Before(until) }); i >= 0 {
			end = max(i, begin)
		}
	}
	part := s
	part.Movements = s.Movements[begin:end]
	if s.Opening != nil && s.Closing != nil {
		later := Statement{Movements: s.Movements[end:]}
		part.Closing = new(big.Int).Sub(s.Closing, later.Total())
		part.Opening = new(big.Int).Sub(part.Closing, part.Total())
	}
	return part
}
