package claimfile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// checkHeading compares the months that stand outside the rows with the expected one. It returns the problem.
func (c calendar) checkHeading(lines []table.Row) *Problem {
	var other *Problem
	for _, line := range lines {
		text := strings.Join(line.Filled(), " ")
		months := c.monthsInHeading(text)
		switch {
		case slices.Contains(months, c.expected):
			return nil
		case len(months) == 0, other != nil, !c.isNear(months[0]), isAboutEvent(text):
		default:
			other = &Problem{line.Line, fmt.Sprintf("%.60q names %s, and --month is %s: submit the file of that month, or correct that text", text, months[0], c.expected)}
		}
	}
	return other
}

// monthsInHeading returns the months that a line names. A single date counts beside the word month, or if it lies
// before the expected month.
func (c calendar) monthsInHeading(text string) []claim.Month {
	months, words := c.mentions(text)
	if len(months) > 0 {
		return months
	}
	at := slices.IndexFunc(words, monthWords.has)
	if day, is := c.day(dayInText.FindString(text)); is && (at >= 0 || monthAt(day)+1 == c.expected) {
		return []claim.Month{monthAt(day)}
	}
	if at >= 0 && at+1 < len(words) {
		if month, is := c.month(0, whole(words[at+1])); is {
			return []claim.Month{month}
		}
	}
	return nil
}

// isAboutEvent reports whether a word such as "printed" stands shortly before the first month in a line.
func isAboutEvent(line string) bool {
	words := wordsOf(line)
	at := slices.IndexFunc(words, func(word string) bool { return numberOfMonth(word, false) > 0 || whole(word) > 0 })
	if at < 0 {
		return false
	}
	before := words[max(0, at-2):at]
	isSubject := listOf("export invoice for").in(before) || monthWords.in(before)
	isVerb := words[at] == "may" && !hasDigit(line) && len(words) > at+2
	return eventWords.in(before) && !isSubject || isVerb || listOf("submi-").in(words)
}
