package bankstatement

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// markRole is what the cells of a column say about which row they belong to.
type markRole int

const (
	noMarks      markRole = iota // the column has a role, or the payer's text
	idleCells                    // numbers of rows, a second balance, or the time of the download
	unknownCodes                 // its title has no known meaning
	receiptCodes
)

// titleReceipt matches the titles of numbers that belong to one payment.
var titleReceipt = lazyregexp.New(`receipt|recibo|ricevuta|\bre[cç]u\b|quittung|beleg|kvitt`)

// marker reads [Movement.Marks] and [Movement.Weak].
type marker struct {
	day   int
	roles []markRole // by column
	fixed []string
}

func (t *sheet) markerFor(isText []bool) marker {
	var rows []*line
	for i := range t.lines {
		if t.lines[i].kind == dated {
			rows = append(rows, &t.lines[i])
		}
	}
	k := marker{day: t.day, roles: make([]markRole, t.width)}
	if len(rows) == 0 {
		return k
	}
	for column := range k.roles {
		if isText[column] {
			k.roles[column] = t.markRoleOf(column, rows)
		}
		if k.roles[column] >= unknownCodes && len(rows) > 1 && isFixed(column, rows) {
			k.fixed = append(k.fixed, rows[0].Cell(column))
		}
	}
	at, _ := k.clockOf(rows[0])
	hasOtherClock := func(l *line) bool {
		other, _ := k.clockOf(l)
		return other != at
	}
	if len(rows) > 1 && !slices.ContainsFunc(rows, hasOtherClock) {
		k.fixed = append(k.fixed, at)
	}
	return k
}

func (t *sheet) markRoleOf(column int, rows []*line) markRole {
	isOpen := t.isFree(column) || !t.hasRole(column) && strings.Contains(t.titles.Cell(column), "refer")
	switch {
	case t.hasTitle(column, titleBalance):
		return idleCells
	case !isOpen:
		return noMarks
	case t.hasTitle(column, titleReceipt):
		return receiptCodes
	case t.numbersRows(column, rows), t.isTimeOfDownload(column, rows):
		return idleCells
	}
	return unknownCodes
}

func isFixed(column int, rows []*line) bool {
	cell := rows[0].Cell(column)
	return !slices.ContainsFunc(rows, func(l *line) bool { return l.Cell(column) != cell })
}

// numbersRows reports whether a column counts from one. A count that begins elsewhere may be that of receipts.
func (t *sheet) numbersRows(column int, rows []*line) bool {
	isFirst := func(l *line) bool { return strings.TrimLeft(l.Cell(column), "0") == "1" }
	return t.profiles[column].counts && slices.ContainsFunc(rows, isFirst)
}

// isTimeOfDownload reports whether a column has one moment for all rows, on a later day than one of them.
func (t *sheet) isTimeOfDownload(column int, rows []*line) bool {
	on, valid := cell.Day(rows[0].Cell(column), t.monthFirst)
	isEarlier := func(l *line) bool { return !l.date.IsZero() && on.Sub(l.date) >= 24*time.Hour }
	return valid && isFixed(column, rows) && slices.ContainsFunc(rows, isEarlier)
}

func (k marker) read(l *line) (list []string, weak WeakCells) {
	weak.Fixed = k.fixed
	for column, role := range k.roles {
		text := l.Cell(column)
		if role == noMarks || !strings.ContainsAny(cell.Normal(text), "0123456789") {
			continue
		}
		if role == idleCells {
			weak.Idle = append(weak.Idle, text)
			continue
		}
		if role == unknownCodes {
			weak.Unproven = append(weak.Unproven, text)
		}
		if !strings.Contains(text, " ") && clockIn(text) == "" && !cell.IsDay(text) {
			list = append(list, text)
		}
	}
	at, column := k.clockOf(l)
	if at == "" {
		return list, weak
	}
	if column != k.day {
		weak.Idle = append(weak.Idle, l.Cell(column))
		weak.Unproven = append(weak.Unproven, at)
	}
	return append(list, at), weak
}

// clockOf returns the time of a row and its column, or "". That is the time beside its day, unless it is a placeholder.
func (k marker) clockOf(l *line) (at string, column int) {
	at = clockIn(l.Cell(k.day))
	if at != "" && !noClock.MatchString(at) {
		return at, k.day
	}
	column = k.day
	for other, role := range k.roles {
		if role < unknownCodes {
			continue
		}
		if own := clockIn(l.Cell(other)); own != "" && (at == "" || noClock.MatchString(at)) {
			at, column = own, other
		}
	}
	return at, column
}

// clock matches a time of day: alone, or before or behind a day.
var clock = lazyregexp.New(`(?i)(?:^|[ T])([012]?\d)(:[0-5]\d(?::[0-5]\d)?)(?:\.\d+)? ?([AP]M)?`)

// clockIn returns the time of day in a cell as 15:04 or 15:04:05, or "".
func clockIn(text string) string {
	if text = cell.Normal(text); !strings.Contains(text, ":") {
		return ""
	}
	part := clock.FindStringSubmatch(text)
	if part == nil || part[0] != text && !cell.IsDay(text) {
		return ""
	}
	hour, _ := strconv.Atoi(part[1]) // it has only digits
	switch strings.ToUpper(part[3]) {
	case "AM":
		hour %= 12
	case "PM":
		hour = hour%12 + 12
	}
	return fmt.Sprintf("%02d%s", hour, part[2])
}
