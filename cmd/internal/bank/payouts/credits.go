package payouts

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// Deposit is money in the ledger, or in a command that waits for signatures.
type Deposit struct {
	Account   string
	Amount    string // minor units
	Reference string
	At        time.Time
	Waits     string // the ID of the command that waits for signatures, or ""
}

// Deposits is what the cluster knows of money that came in.
type Deposits struct {
	Accounts []string  // of payers and providers
	Waiting  []Deposit // for signatures
	// Named returns the deposit with a reference, if there is one. The cluster accepts each reference once.
	Named func(reference string) (*Deposit, error)
	// Since returns the deposits of an account that were recorded on a day or later.
	Since func(account string, day time.Time) ([]Deposit, error)
}

// Credit is money that came in at the bank.
type Credit struct {
	sepa.Booking
	Account string // to which it belongs
	Minor   string // its amount in minor units
	Known   string // why nothing is to be done
	Problem string // why somebody must look at it
}

func (c Credit) String() string {
	text := fmt.Sprintf("%s %s %s from %q, %q, reference %q: ", c.Date, c.Amount, c.Currency, c.Party, c.Text, c.BankID)
	switch {
	case c.Problem != "":
		return text + c.Problem
	case c.Known != "":
		return text + c.Known
	}
	return text + "for " + c.Account
}

// Ready reports whether the credit is to be recorded.
func (c Credit) Ready() bool { return c.Known == "" && c.Problem == "" }

// early is how long before the booking of the bank somebody can record a credit: the bank announces it,
// and the days of the cluster are those of UTC.
const early = 3 * 24 * time.Hour

// MatchCredits decides which money that came in is to be recorded, and for which account. A credit counts
// once, whether it was read from a statement or a notification, or typed by hand: first by the bank's own
// reference. If that is new, a deposit of the same amount into the same account since the day of the
// booking may be the same money, and somebody must decide.
func MatchCredits(bookings []sepa.Booking, money phrase.Money, known Deposits) ([]Credit, error) {
	list := make([]Credit, 0, len(bookings))
	explained := map[string]bool{} // references of deposits that a credit has
	for _, b := range bookings {
		c := Credit{Booking: b}
		if err := c.match(money, known, explained); err != nil {
			return nil, err
		}
		list = append(list, c)
	}
	first := map[string]*Credit{}
	for i := range list {
		c := &list[i]
		if !c.Ready() {
			continue
		}
		if err := c.compare(known, explained); err != nil {
			return nil, err
		}
		reference, _ := treasury.NormalizeReference(c.BankID)
		other := first[reference]
		switch {
		case other == nil:
			first[reference] = c
		case other.Minor == c.Minor && other.Account == c.Account:
			c.Known = "it is in the file twice"
		default:
			c.Problem = "another payment in the file has the same reference: record it by hand"
		}
	}
	return list, nil
}

// match finds out whether a credit is recorded, and otherwise its account.
func (c *Credit) match(money phrase.Money, known Deposits, explained map[string]bool) (err error) {
	if c.Minor, err = money.Parse(c.Amount); err != nil || c.Currency != money.Symbol {
		c.Problem = "the cluster does not have this currency or amount"
		return nil //nolint:nilerr // The problem says it.
	}
	reference, valid := treasury.NormalizeReference(c.BankID)
	if valid {
		explained[reference] = true
		d, err := known.Named(reference)
		if err != nil || d != nil {
			c.recorded(d, money)
			return err
		}
	}
	account, why := accountIn(c.Text, known.Accounts)
	c.Account = account
	byHand := fmt.Sprintf("tallyvault deposit --account %s --amount %s --reference ", phrase.Quote(orText(account, "ACCOUNT")), phrase.Quote(c.Amount))
	switch sent := ownReference.FindString(c.Text); {
	case c.Returned != "":
		c.Problem = "a transfer that came back is no deposit, and the bank does not say which one it was. Look for it: tallyvault treasury payouts"
	case sent != "":
		c.Problem = "it may be the transfer " + sent + " that came back: record that one as failed, not a deposit"
	case !valid:
		c.Problem = "the bank gives no reference of its own. Choose one and record it: " + byHand + "TEXT"
	case why != "":
		c.Problem = why + ": " + byHand + phrase.Quote(c.BankID)
	}
	return nil
}

// recorded describes the deposit with the reference of the credit.
func (c *Credit) recorded(d *Deposit, money phrase.Money) {
	if d == nil {
		return
	}
	if d.Amount == c.Minor {
		c.Account, c.Known = d.Account, "recorded before, for "+d.Account
		return
	}
	c.Problem = fmt.Sprintf("its reference was recorded with another amount: %s for %s", money.Amount(d.Amount), d.Account)
}

// compare looks for the same money under another reference, and among the commands that wait.
func (c *Credit) compare(known Deposits, explained map[string]bool) error {
	reference, _ := treasury.NormalizeReference(c.BankID)
	for _, d := range known.Waiting {
		switch waiting, _ := treasury.NormalizeReference(d.Reference); {
		case waiting == reference && d.Account == c.Account && d.Amount == c.Minor:
			c.Known = "waits for signatures: tallyvault command approve " + phrase.Quote(d.Waits)
			return nil
		case waiting == reference:
			c.Problem = fmt.Sprintf("ANOTHER deposit with its reference waits for signatures, for %s instead of %s, or with another amount. Do not approve it: tallyvault command decline %s", d.Account, c.Account, phrase.Quote(d.Waits))
			return nil
		}
	}
	day, err := time.Parse(time.DateOnly, c.Date)
	if err != nil {
		c.Problem = "the bank gives no date"
		return nil //nolint:nilerr // The problem says it.
	}
	recent, err := known.Since(c.Account, day.Add(-early))
	for _, d := range slices.Concat(recent, known.Waiting) {
		other, _ := treasury.NormalizeReference(d.Reference)
		if d.Account == c.Account && d.Amount == c.Minor && !explained[other] {
			c.Problem = fmt.Sprintf("perhaps recorded before: %s has a deposit of the same amount since %s, with the reference %q. If this is other money: tallyvault deposit --account %s --amount %s --reference %s",
				c.Account, d.At.UTC().Format(time.DateOnly), d.Reference, phrase.Quote(c.Account), phrase.Quote(c.Amount), phrase.Quote(c.BankID))
			explained[other] = true
			break
		}
	}
	return err
}

func orText(text, otherwise string) string {
	if text == "" {
		return otherwise
	}
	return text
}

var (
	// ownReference matches the reference of a transfer in a file that this program wrote.
	ownReference = regexp.MustCompile(`(?i)\bTV-[0-9]{8}-[0-9]{6}-[0-9A-F]{4}-[0-9]{4}\b`)
	// accountNamed matches an account in the text of a transfer, with everything that an ID can have.
	accountNamed = regexp.MustCompile(`(?i)\b(payer|provider)/([a-z0-9._-]+)`)
)

// accountIn returns the account that the text of a transfer names. Banks break lines within words and
// replace signs such as "_". So a text that could also mean an account with a longer name has none.
func accountIn(text string, accounts []string) (account, problem string) {
	for _, at := range accountNamed.FindAllStringIndex(text, -1) {
		named := strings.TrimRight(strings.ToLower(text[at[0]:at[1]]), "._-")
		if !slices.Contains(accounts, named) {
			return "", fmt.Sprintf("its text names %q, which does not exist", named)
		}
		if account != "" && account != named {
			return "", fmt.Sprintf("its text names %s and %s", account, named)
		}
		account = named
		rest := squeeze(text[at[0]:])
		for _, other := range accounts {
			if other != named && len(squeeze(other)) >= len(squeeze(named)) && strings.HasPrefix(rest, squeeze(other)) {
				return "", fmt.Sprintf("its text can mean %s or %s", named, other)
			}
		}
	}
	if account == "" {
		return "", "its text names no account such as payer/city"
	}
	return account, ""
}

// squeeze returns the letters and digits of a text in lower case.
func squeeze(text string) string {
	return strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' {
			return c
		}
		return -1
	}, strings.ToLower(text))
}
