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

// replacesBegin begins the sentence with which a summary names a recalled payment. Stored disbursements have these words.
const replacesBegin = "Replaces the recalled disbursement "

// ReplacesSentence returns the sentence with which a summary names the recalled disbursement that it pays instead.
func ReplacesSentence(id string) string { return replacesBegin + id + "." }

// Replaced returns the ID in the first [ReplacesSentence] of a summary, or "".
func Replaced(summary string) string {
	for _, rest := range strings.Split(summary, replacesBegin)[1:] {
		if id, _, ends := strings.Cut(rest, "."); ends && len(id) == 64 && strings.Trim(id, "0123456789abcdef") == "" {
			return id
		}
	}
	return ""
}

// Repeated returns the ID in a summary that begins with a [RepeatSummary], or "".
func Repeated(summary string) string {
	rest, begins := strings.CutPrefix(summary, repeatBegin)
	if id, _, ends := strings.Cut(rest, repeatEnd); begins && ends {
		return id
	}
	return ""
}
