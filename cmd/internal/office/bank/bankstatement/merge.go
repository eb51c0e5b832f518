package bankstatement

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// OtherAccountError refuses a file that is not about the expected account, or about several.
type OtherAccountError struct {
	Accounts []string // in the file
	Own      string
}

// Error implements error.
func (e *OtherAccountError) Error() string {
	if e.Own == "" {
		return "it is about several accounts: " + strings.Join(e.Accounts, ", ")
	}
	return fmt.Sprintf("it is about the account %s, and yours is %s", strings.Join(e.Accounts, ", "), e.Own)
}

// merge returns the statement of the expected account.
func merge(pages []page, o Options) (s Statement, err error) {
	if pages, err = s.ownPages(pages, o); err != nil {
		return Statement{}, err
	}
	for i := range pages {
		p := &pages[i]
		slices.SortStableFunc(p.Movements, byDay)
		p.checkBalances(o.Money)
		p.takeLayout()
		s.takeDays(p)
		s.Rejections, s.Unbooked, s.Unread = append(s.Rejections, p.Rejections...), append(s.Unbooked, p.Unbooked...), append(s.Unread, p.Unread...)
		s.Notes = filled(append(s.Notes, p.Notes...)...)
		if s.Answers == nil {
			s.Answers = p.Answers
		}
		for _, l := range p.Layouts {
			if !slices.ContainsFunc(s.Layouts, func(known doubt.Layout) bool { return slices.Equal(known.Headers, l.Headers) }) {
				s.Layouts = append(s.Layouts, l)
			}
		}
		for _, gap := range p.Gaps {
			s.Gaps = append(s.Gaps, p.name+": "+gap)
		}
	}
	doubtRejections(s.Rejections, pages)
	s.Rejections = withoutSettled(s.Rejections, pages)
	slices.SortStableFunc(pages, earlier)
	m := merger{byKey: map[string][]*merged{}}
	for i := range pages {
		m.add(&pages[i])
		if i < len(pages)-1 {
			m.index()
		}
	}
	m.dissolveSums()
	if err := m.checkKinds(o.Money); err != nil {
		return Statement{}, err
	}
	if err := m.checkUnclear(o.Money); err != nil {
		return Statement{}, err
	}
	balanced := true
	for _, one := range m.list {
		if !one.dissolved {
			one.OnlyNotified = !slices.ContainsFunc(one.pages, func(p *page) bool { return p.kind != notificationKind })
			s.Movements, balanced = append(s.Movements, one.Movement), balanced && one.balanced
		}
	}
	slices.SortStableFunc(s.Movements, byDay)
	if m.repeated > 0 {
		s.Notes = append(s.Notes, fmt.Sprintf("It repeats %s, with the same reference, amount and day. Each counts once.", phrase.Count(m.repeated, "movement")))
	}
	if balanced {
		s.takeBalances(pages, o.Money)
	}
	return s, nil
}

// takeDays adds the account and the days of a page.
func (s *Statement) takeDays(p *page) {
	s.Account = first(s.Account, p.account)
	days := []time.Time{p.from, p.until}
	if n := len(p.Movements); n > 0 {
		days = append(days, p.Movements[0].Date, p.Movements[n-1].Date)
	}
	for _, day := range slices.DeleteFunc(days, time.Time.IsZero) {
		if s.From.IsZero() || day.Before(s.From) {
			s.From = day
		}
		if day.After(s.Until) {
			s.Until = day
		}
	}
}

func byDay(a, b Movement) int { return a.Date.Compare(b.Date) }

// takeLayout makes tables with other titles another kind of file. In other formats, the kind is the layout.
func (p *page) takeLayout() {
	if len(p.Movements) > 0 && p.Movements[0].Layout != "" {
		p.kind += " " + p.Movements[0].Layout
		return
	}
	for i := range p.Movements {
		p.Movements[i].Layout = p.kind
	}
}

// ownPages returns the pages about the expected account, and lists the movements of the others.
func (s *Statement) ownPages(pages []page, o Options) (own []page, err error) {
	var others []string
	expected := o.Account
	for _, p := range pages {
		if expected == "" {
			expected = p.account
		}
		if p.account == "" || sameAccount(p.account, expected) || sameAccount(expected, p.account) {
			own = append(own, p)
			continue
		}
		others = filled(append(others, strings.Join(strings.Fields(p.account), " "))...)
		for i, m := range p.Movements {
			cells := slices.Concat([]string{m.Date.Format(time.DateOnly), o.Money.Amount(m.Amount.String())}, m.Texts)
			s.Unread = append(s.Unread, Unread{i + 1, cells, fmt.Sprintf("it is on the account %q", p.account), true})
		}
	}
	switch {
	case len(others) > 0 && o.Account == "":
		return nil, &OtherAccountError{Accounts: append([]string{strings.Join(strings.Fields(expected), " ")}, others...)}
	case len(own) == 0 && len(others) > 0:
		return nil, &OtherAccountError{others, o.Account}
	}
	return own, nil
}

// SameAccount reports whether one of two names of bank accounts is an IBAN, and the other a number for that account.
// Other names can contain each other by chance, as "Giro" and "Giro 2" do.
func SameAccount(a, b string) bool {
	return (onlyIBAN(b) != "" && sameAccount(a, b)) || (onlyIBAN(a) != "" && sameAccount(b, a))
}

// sameAccount reports whether the number in a file is that of an IBAN, or equal to another number. An IBAN has
// the code of the bank, and ends with the national number and up to two check digits.
func sameAccount(number, iban string) bool {
	isGap := func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) }
	iban = strings.Join(strings.FieldsFunc(strings.ToUpper(iban), isGap), "")
	parts := strings.FieldsFunc(strings.ToUpper(number), isGap)
	whole := strings.Join(parts, "")
	if iban == "" || len(parts) == 0 || !unicode.IsLetter(rune(iban[0])) {
		return whole == iban
	}
	if strings.Contains(whole, iban) { // MT940 may add the bank and the currency
		return true
	}
	national := strings.TrimLeft(strings.TrimRightFunc(parts[len(parts)-1], unicode.IsLetter), "0")
	const shortest = 5
	if len(national) < shortest || len(iban)-len(national)-strings.LastIndex(iban, national) > 2 || !strings.Contains(iban, national) {
		return false
	}
	bank := strings.TrimLeft(parts[0], "0")
	return len(parts) == 1 || strings.Contains(iban, bank) || bank != "" && unicode.IsLetter(rune(bank[0])) // or a BIC
}

// checkBalances names a difference between the balances and the movements.
func (p *page) checkBalances(money phrase.Money) {
	if len(p.Movements) == 0 && p.Opening == nil && p.Closing == nil {
		p.Gaps = nil // the page is of another currency, and its entries are listed
	}
	if n := len(p.Movements); n > 0 {
		p.from, p.until = cmp.Or(p.from, p.Movements[0].Date), cmp.Or(p.until, p.Movements[n-1].Date)
	}
	if gap := p.Missing(); gap.Sign() != 0 {
		p.Gaps = append(p.Gaps, fmt.Sprintf("the balances do not add up: %s and movements of %s give %s, but the closing balance is %s",
			money.Amount(p.Opening.String()), money.Amount(p.Total().String()), money.Amount(new(big.Int).Add(p.Opening, p.Total()).String()), money.Amount(p.Closing.String()))+p.gapAdvice)
	}
}

// proven reports whether the balances prove that each movement of the page has moved money.
func (p *page) proven() bool { return p.Opening != nil && p.Closing != nil && len(p.Gaps) == 0 }

// continues reports whether a page begins where another one ends. They have no movement in common then, unless those
// add up to zero.
func (p *page) continues(before *page) bool {
	return p.Opening != nil && before.Opening != nil && before.Closing != nil && p.Opening.Cmp(before.Closing) == 0 && p.Opening.Cmp(before.Opening) != 0 &&
		!p.from.Before(before.until.AddDate(0, 0, -1))
}

// earlier orders pages by their days, and those of one day by their balances.
func earlier(a, b page) int {
	if order := cmp.Or(a.from.Compare(b.from), a.until.Compare(b.until)); order != 0 || a.continues(&b) == b.continues(&a) {
		return order
	}
	if b.continues(&a) {
		return -1
	}
	return 1
}

// takeBalances takes the first and the last balance of the pages. One that a page lacks follows from the other.
func (s *Statement) takeBalances(pages []page, money phrase.Money) {
	var last *page
	for i := range pages {
		p := &pages[i]
		if p.Opening == nil && p.Closing == nil {
			continue
		}
		if s.Opening == nil {
			if s.Opening = p.Opening; s.Opening == nil {
				s.Opening = new(big.Int).Sub(p.Closing, p.Total())
			}
		}
		if last == nil || p.continues(last) || cmp.Or(p.until.Compare(last.until), p.from.Compare(last.from), len(p.Movements)-len(last.Movements)) >= 0 {
			last = p
		}
	}
	if last == nil {
		return
	}
	if s.Closing = last.Closing; s.Closing == nil {
		s.Closing = new(big.Int).Add(last.Opening, last.Total())
	}
	if gap := s.Missing(); gap.Sign() != 0 && len(s.Gaps) == 0 {
		s.Notes = append(s.Notes, fmt.Sprintf("A statement is missing between those in the file: the balance changes by %s more than their movements add up to.", money.Amount(gap.String())))
	}
}
