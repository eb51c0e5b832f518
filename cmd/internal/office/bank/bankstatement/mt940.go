package bankstatement

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

var (
	swiftMessage = lazyregexp.New(`(?m)^[ \x01]*(\{.*\{4:)?:20:(?s:.*)^ *:25P?:`)
	swiftTag     = lazyregexp.New(`^[ \x01]*(?:\{.*\{4:)?:(\d\d[A-Z]?|NS):(.*)`)
	// timeOfDay matches a line of a text that only looks like the first tag.
	timeOfDay = lazyregexp.New(`^:20:\d\d \pL`)
	// swiftBalance matches sign, day, currency and amount.
	swiftBalance = lazyregexp.New(`^([CD])(\d{6})([A-Z]{3})(\d+,?\d*)$`)
	// swiftEntry matches value date, booking date, sign, amount, kind, the references of the one who pays and of the
	// bank, and details. Some banks leave out the kind and the first reference.
	swiftEntry = lazyregexp.New(`^(\d{6})(\d{4}| {4})?(R?[CD])[A-Z]?(\d+,\d*)(?:([NFS].{3}| {4})(.*?)| *)(?://(.*))?(?:\n((?s).*))?$`)
)

// field is a tag of MT940 with its lines.
type field struct {
	line      int
	tag, text string
}

// readMT940 reads the statements in a file. Each begins with tag 20.
func readMT940(text string, money phrase.Money) (pages []page, err error) {
	var messages [][]field
	number, open := 0, false
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimSuffix(line, "\n")
		tag := swiftTag.FindStringSubmatch(line)
		if open && timeOfDay.MatchString(line) {
			tag = nil // a text goes on
		}
		if tag != nil && (tag[1] == "20" || len(messages) == 0) {
			messages = append(messages, nil)
		}
		switch last := len(messages) - 1; {
		case tag != nil:
			messages[last], open = append(messages[last], field{number, tag[1], tag[2]}), true
		case strings.Trim(line, " -\x03") == "" || strings.HasPrefix(line, "-}") || strings.HasPrefix(line, "{"):
			open = open && strings.TrimSpace(line) == ""
		case open:
			f := &messages[last][len(messages[last])-1]
			if f.text += "\n" + line; len(f.text) > 16<<10 {
				return nil, fmt.Errorf("the field in line %d is longer than any in MT940: %s", f.line, wanted)
			}
		}
	}
	for _, fields := range messages {
		p, err := swiftPage(fields, money)
		if err != nil {
			return nil, fmt.Errorf("the MT940 statement in line %d: %w", fields[0].line, err)
		}
		pages = append(pages, p)
	}
	return pages, nil
}

func swiftPage(fields []field, money phrase.Money) (p page, err error) {
	p.kind, p.name = "MT940", fmt.Sprintf("the statement in line %d", fields[0].line)
	currency, closed := "", false
	for i, f := range fields {
		switch f.tag {
		case "25", "25P":
			p.account, _, _ = strings.Cut(f.text, "\n")
		case "34F", "13D":
			if currency == "" && !slices.ContainsFunc(fields, func(f field) bool { return strings.HasPrefix(f.tag, "60") }) {
				return p, errors.New("it is an interim report (MT942), whose entries can still change: " + wanted)
			}
		case "60F", "60M":
			p.Opening, p.from, currency, err = p.swiftBalance(f, money)
		case "62F", "62M":
			p.Closing, p.until, _, err = p.swiftBalance(f, money)
			closed = true
		case "61":
			var texts []string
			for _, next := range fields[i+1:] {
				if next.tag != "86" && next.tag != "NS" {
					break
				}
				texts = append(texts, next.text)
			}
			if m, err := swiftMovement(f.text, strings.Join(texts, "\n"), currency, money); err != nil {
				p.leaveOut(f.line, filled(append([]string{f.text}, texts...)...), err)
			} else if m.Amount.Sign() != 0 {
				p.Movements = append(p.Movements, m)
			}
		}
		if err != nil {
			return p, err
		}
	}
	if currency == "" || !closed {
		return p, errors.New("it lacks its opening or closing balance (:60F:, :62F:), so it may be cut off: download it again")
	}
	return p, nil
}

func (p *page) swiftBalance(f field, money phrase.Money) (minor *big.Int, day time.Time, currency string, err error) {
	line, _, _ := strings.Cut(f.text, "\n")
	part := swiftBalance.FindStringSubmatch(strings.TrimSpace(line))
	if part == nil {
		return nil, day, "", fmt.Errorf("the balance %.40q in line %d cannot be read: download it again", f.text, f.line)
	}
	day, _ = swiftDay(part[2])
	return p.takeBalance(strings.Replace(part[4], ",", ".", 1), part[3], part[1] == "D", money), day, part[3], nil
}

func swiftDay(text string) (time.Time, bool) { return cell.DayOf(text[:2], text[2:4], text[4:]) }

// bookingDay returns the day of an entry. The booking date has no year, and is near the value date. That can be the
// 30th of February, on which banks count interest.
func bookingDay(valued, booked string) (time.Time, bool) {
	day, known := swiftDay(valued)
	if strings.TrimSpace(booked) == "" && known {
		return day, true
	}
	month, known := swiftDay(valued[:4] + "01")
	if strings.TrimSpace(booked) == "" {
		return month.AddDate(0, 1, -1), known && valued[2:] >= "0229" && valued[2:] <= "0230"
	}
	for year := month.Year() - 1; year <= month.Year()+1; year++ {
		if day, ok := cell.DayOf(fmt.Sprint(year), booked[:2], booked[2:]); ok && day.Sub(month).Abs() <= 183*24*time.Hour {
			return day, known
		}
	}
	return day, false
}

func swiftMovement(entry, text, currency string, money phrase.Money) (m Movement, err error) {
	part := swiftEntry.FindStringSubmatch(strings.TrimSpace(entry))
	if part == nil {
		return m, errors.New("it is no entry of MT940")
	}
	if m.Amount, err = parseDecimal(strings.Replace(part[4], ",", ".", 1), currency, money); err != nil {
		return m, err
	}
	known := false
	if m.Date, known = bookingDay(part[1], part[2]); !known {
		return m, errNoDate
	}
	if part[3] == "D" || part[3] == "RC" {
		m.Amount.Neg(m.Amount)
	}
	m.References, m.Plain = filled(reference(part[7])), true
	kind := m.takeDetails(text)
	if strings.HasSuffix(part[5], "RTI") {
		m.Returned = cmp.Or(m.Returned, "RTI")
	}
	m.Reversal = part[3][0] == 'R' || m.Returned != ""
	m.Texts = filled(slices.Concat([]string{m.Party, m.Text, m.Order, m.File, reference(part[6])}, m.References, []string{kind, part[8], m.Returned})...)
	return m, nil
}

var (
	// germanDetails matches a text with numbered parts, which begins with the code of the transaction.
	germanDetails = lazyregexp.New(`^\d{3}\?\d\d`)
	germanPart    = lazyregexp.New(`\?(\d\d)`)
	germanKeyword = lazyregexp.New(`(EREF|KREF|MREF|CRED|DEBT|SVWZ|ABWA|ABWE|COAM|OAMT)\+`)
	swiftKeyword  = lazyregexp.New(`/(EREF|PREF|REMI|NAME|RTRN|TRTP|IBAN|BIC|MARF|CSID|CNTP|ORDP|BENM|ADDR|PURP|ULTC|ULTD|NRTX)/`)
)

// germanReturns are the codes of German banks for a transfer or a direct debit that came back.
var germanReturns = []string{"108", "109", "159", "160"}

// takeDetails reads tag 86, and returns the bank's words for the kind of the transaction.
func (m *Movement) takeDetails(text string) (kind string) {
	joined := strings.ReplaceAll(text, "\n", "")
	switch {
	case germanDetails.MatchString(joined):
		var purpose, name []string
		for key, value := range partsOf(joined, germanPart) {
			switch {
			case key == "00":
				kind = value
			case key[0] == '2' || key >= "60" && key <= "63":
				purpose = append(purpose, value)
			case key == "31" || key == "38":
				m.IBAN = cmp.Or(m.IBAN, onlyIBAN(value))
			case key == "32" || key == "33":
				name = append(name, value)
			}
		}
		m.Party, m.Text = unwrap(name, 27), unwrap(purpose, 27)
		if slices.Contains(germanReturns, joined[:3]) {
			m.Returned = first(kind, joined[:3])
		}
		m.takeKeywords(m.Text, germanKeyword)
	case strings.HasPrefix(joined, "/") && swiftKeyword.MatchString(joined):
		m.Text = joined
		m.takeKeywords(joined, swiftKeyword)
	default:
		m.Text = unwrap(strings.Split(text, "\n"), 61) // the tag takes four of the 65 characters
	}
	return kind
}

// takeKeywords reads the parts of a text that begin with a keyword.
func (m *Movement) takeKeywords(text string, keyword *lazyregexp.Regexp) {
	for key, value := range partsOf(text, keyword) {
		switch value = strings.Trim(value, "/ "); key {
		case "EREF":
			m.Order = reference(value)
		case "KREF", "PREF":
			m.File = reference(value)
		case "SVWZ", "REMI":
			m.Text = strings.TrimLeft(strings.TrimPrefix(value, "USTD"), "/")
		case "NAME":
			m.Party = value
		case "IBAN", "CNTP":
			number, _, _ := strings.Cut(value, "/")
			m.IBAN = onlyIBAN(number)
		case "RTRN":
			m.Returned = value
		}
	}
}

// partsOf yields the parts of a text, each with the first group of the mark before it.
func partsOf(text string, mark *lazyregexp.Regexp) func(yield func(key, value string) bool) {
	return func(yield func(key, value string) bool) {
		marks := mark.FindAllStringSubmatchIndex(text, -1)
		for i, at := range marks {
			end := len(text)
			if i+1 < len(marks) {
				end = marks[i+1][0]
			}
			if !yield(text[at[2]:at[3]], text[at[1]:end]) {
				return
			}
		}
	}
}

// unwrap joins lines. Banks break a full line anywhere, also within a word.
func unwrap(lines []string, full int) string {
	var b strings.Builder
	for _, line := range lines {
		if b.WriteString(line); len([]rune(line)) < full {
			b.WriteString(" ")
		}
	}
	return strings.TrimSpace(b.String())
}
