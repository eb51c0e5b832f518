package bankstatement

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// line is a row with all that it says under any reading of the amounts.
type line struct {
	table.Row
	kind  lineKind
	date  time.Time
	place int    // of a balance: -1 before the movements of its day, 1 after them
	label string // the name of a balance

	problem error // why it is no movement
	status  error // why it is none if it has an amount
}

type lineKind int

const (
	dated   lineKind = iota // a movement or a balance, or a row that has something else for its day
	undated                 // more text of the row before, a total, or a balance
	stated                  // the opening or closing balance by name, outside the columns; its only cell is the amount
)

// mayMove reports whether a line is a movement if it has an amount.
func (l *line) mayMove() bool { return l.kind == dated && l.problem == nil && l.label == "" }

var (
	balanceWord    = lazyregexp.New(`(?i)balance|saldo|solde|kontostand`)
	pendingHeading = lazyregexp.New(`^(pending|reserved|vorgemerkte?|nicht gebuchte|opérations à venir)( \pL+)?:?$`)
	// balanceRow matches the whole text of a row with a balance, which may end with its day.
	balanceRow = lazyregexp.New(`^((opening|starting|start|beginning|initial|previous|old|anfangs|start|eröffnungs|alter|vorheriger|begin|ancien)|` +
		`(closing|ending|end|final|new|schluss|abschluss|neuer|eind|nouveau)|daily|tages|tagesend|current)? ?(balance|saldo|solde|kontostand|bestand)` +
		`(?: ?(brought forward|forward|b/(?:f|fwd|d)|initial|inicial|iniziale|anterior|précédent|d'ouverture|at start|vortrag)| (carried forward|c/(?:f|fwd|d)|finale?|de clôture|at end))?` +
		`(?: (?:as of|as at|at|on|per|am|vom|au|al))?[-\d./: ]*$`)
)

// mentionsSum reports whether a cell may be the name of a total or of a balance.
func mentionsSum(text string) bool { return cell.MentionsTotal(text) || balanceWord.MatchString(text) }

// placeOf reports whether a text is that of a balance, and whether it opens or closes a period.
func placeOf(text string) (place int, is bool) {
	text = strings.ToLower(text)
	switch strings.TrimPrefix(text, "bal ") {
	case "brought forward", "b/f":
		return -1, true
	case "carried forward", "c/f":
		return 1, true
	}
	if !strings.Contains(text, "al") && !strings.Contains(text, "solde") && !strings.Contains(text, "stand") {
		return 0, false // without the cost of the pattern
	}
	part := balanceRow.FindStringSubmatch(fold(text))
	switch {
	case part == nil:
		return 0, false
	case part[2]+part[5] != "":
		return -1, true
	case part[3]+part[6] != "":
		return 1, true
	}
	return 0, true
}

// findLines sorts the rows. It leaves out those that repeat the titles or have one remark.
func (t *sheet) findLines() error {
	t.ownAccount, t.ownCurrency = t.readHead()
	pending := false // whether a heading says that the rows below it are
	t.lines = make([]line, 0, len(t.rows))
	for i, r := range slices.Concat(t.above, t.rows) {
		cells := r.Filled()
		if len(cells) == 1 && r.Cell(0) != "" {
			pending = pendingHeading.MatchString(fold(cells[0]))
		}
		date, hasDate := cell.Day(r.Cell(t.day), t.monthFirst)
		inHead := i < len(t.above)
		if inHead || !hasDate {
			if l, is := statedBalance(r.Line, cells); is {
				t.lines = append(t.lines, l)
				continue
			}
		}
		if inHead || !hasDate && t.isRemark(r) {
			continue
		}
		if !hasDate && t.isUndated(r) {
			t.lines = append(t.lines, line{Row: r, kind: undated})
			continue
		}
		if err := t.takeAccount(r); err != nil {
			return err
		}
		l := t.datedLine(r, date, hasDate)
		if pending {
			l.problem = fmt.Errorf("%w: it stands under a heading for such rows", errUnbooked)
		}
		t.lines = append(t.lines, l)
	}
	t.findDatedTotal()
	return nil
}

// statedBalance reads a row that has the name of the opening or the closing balance and one amount.
func statedBalance(number int, cells []string) (line, bool) {
	if len(cells) < 2 || len(cells) > headCells {
		return line{}, false
	}
	place, _ := placeOf(cells[0])
	amounts := slices.DeleteFunc(slices.Clone(cells), func(cell string) bool { return !isAmount(cell) })
	if place == 0 || len(amounts) != 1 {
		return line{}, false
	}
	return line{Row: table.Row{Line: number, Cells: amounts}, kind: stated, place: place, label: cells[0]}, true
}

// isRemark reports whether a row repeats the titles, or has only some words instead of a day.
func (t *sheet) isRemark(r table.Row) bool {
	if texts := r.Filled(); len(texts) == 1 {
		return !strings.ContainsAny(texts[0], ",;\t|0123456789") && r.Cell(t.day) != ""
	}
	return slices.EqualFunc(r.Cells, t.titles.Cells, func(cell, title string) bool { return fold(cell) == title })
}

// isUndated reports whether a row has no day at all. Another row without a readable day is a damaged movement.
func (t *sheet) isUndated(r table.Row) bool {
	day := cell.Normal(r.Cell(t.day))
	if mentionsSum(day) {
		return len(r.Filled()) > 1
	}
	return !strings.ContainsAny(day, "0123456789") && !slices.ContainsFunc(r.Cells, cell.IsDay) && !t.isUnbooked(fold(day))
}

// takeAccount refuses a row of another account than the rows before.
func (t *sheet) takeAccount(r table.Row) error {
	account := ibanIn(r.Cell(t.account))
	if account == "" || account == t.ownAccount {
		return nil
	}
	if t.ownAccount != "" {
		return &OtherAccountError{Accounts: []string{t.ownAccount, account}}
	}
	t.ownAccount = account
	return nil
}

var errSplit = errors.New("it has more cells than there are titles, so a comma may have split an amount: take the file as the bank wrote it")

func (t *sheet) datedLine(r table.Row, date time.Time, hasDate bool) line {
	l := line{Row: r, date: date}
	if l.problem = t.checkRow(r, hasDate); l.problem != nil {
		return l
	}
	l.label, l.place = t.labelOf(r)
	for _, column := range t.statuses {
		// An empty status is the usual one, unless the column has a word for that.
		word := fold(r.Cell(column))
		if !t.isBooked(word) && (word != "" || slices.ContainsFunc(t.words(column), t.isBooked)) {
			l.status = fmt.Errorf("%.40q in the column %q does not say whether it is booked: if it is, add --booked-word %[1]q, else --unbooked-word",
				r.Cell(column), t.name(column))
			break
		}
	}
	return l
}

// checkRow returns why a row is no movement. It does not read the amount.
func (t *sheet) checkRow(r table.Row, hasDate bool) error {
	beyond := table.Row{Cells: r.Cells[min(len(r.Cells), len(t.titles.Cells)):]}
	if t.commas && t.titles.Cells != nil && len(beyond.Filled()) > 0 {
		return errSplit
	}
	statuses := t.statuses
	if !hasDate {
		statuses = append([]int{t.day}, statuses...)
	}
	for _, column := range statuses {
		if t.isUnbooked(fold(r.Cell(column))) {
			return fmt.Errorf("%w: its status is %s", errUnbooked, r.Cell(column))
		}
	}
	if err := checkCurrency(cell.Normal(r.Cell(t.currency)), t.Money); err != nil {
		return err
	}
	if !hasDate {
		return errNoDate
	}
	return nil
}

// labelOf returns the text of a row if that is only the name of a balance.
func (t *sheet) labelOf(r table.Row) (label string, place int) {
	for _, cell := range r.Cells {
		if p, is := placeOf(cell); is {
			label, place = cell, p
		}
	}
	if label == "" || len(t.phrases(r)) > 1 {
		return "", 0
	}
	return label, place
}

// phrases returns the different cells of a row that people have written.
func (t *sheet) phrases(r table.Row) (list []string) {
	for column, text := range r.Cells {
		isText := !t.hasRole(column) || column == t.party || slices.Contains(t.texts, column)
		if _, isSign := knownSign(fold(text)); isText && !isSign && !isBlank(text) && !cell.IsDay(text) && !isAmount(text) {
			list = append(list, text)
		}
	}
	return filled(list...)
}
