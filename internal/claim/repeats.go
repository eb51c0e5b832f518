package claim

import "strings"

// The parts of the summary with which a disbursement refers to the one that it pays again. It is part of the content
// that people vote on, and programs of all releases show it. Stored disbursements have these words, so they cannot change.
const (
	repeatBegin = "Pays the disbursement "
	repeatEnd   = " again, whose transfer came back."
)

// RepeatSummary returns the summary of a disbursement that pays the one with an ID again.
func RepeatSummary(id string) string { return repeatBegin + id + repeatEnd }

// Repeated returns the ID in a summary that begins with a [RepeatSummary], or "".
func Repeated(summary string) string {
	rest, begins := strings.CutPrefix(summary, repeatBegin)
	if id, _, ends := strings.Cut(rest, repeatEnd); begins && ends {
		return id
	}
	return ""
}
