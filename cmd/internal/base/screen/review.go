// Package screen holds what a person reads before signing, as data, and renders it for a terminal. Package desk
// renders the same data for a browser.
//
// All strings are plain text. Text that a user or a node chose must have gone through package quoted, so that it can
// neither begin a line nor end its own quotation.
package screen

import "strings"

// A Review is the content of one question about a signature.
type Review struct {
	// Headline has the action, the amount and the party, in the imperative and without a final stop.
	Headline string
	// Unproven means that the headline repeats a node's report, because the command has only the ID of its object.
	Unproven bool
	// Lead is the main consequence, in a sentence or two.
	Lead string
	// Claim names the only claim that the commands are about, or is "". A browser returns to its page.
	Claim string

	Warnings []Warning
	// Signed comes from the signed bytes, from text that their hash binds, or from the signer's own file.
	Signed []Section
	// Reported is what a node says. It is not signed.
	Reported []Section
	// Signers has the signatures, the cluster and the deadline.
	Signers []Fact

	// Compare has the digits that identify the commands on a second device.
	Compare string
	// Full is the complete description of the commands, which is folded or needs --verbose.
	Full string
}

// A Warning is a reason not to sign. Its text states the money at stake, if there is any.
type Warning struct {
	Text string // may have several lines
	// Serious means that the command may do harm. In a browser, the signer must tick the warning.
	Serious bool
}

// A Section is a list of facts. Totals and exceptions come first.
type Section struct {
	Title string // optional
	Facts []Fact
	// More has ordinary rows that Facts sums up. They are folded or need --verbose.
	More []Fact
}

// A Fact is a labelled value or, without a label, a sentence.
type Fact struct {
	Label, Value string
	// Before is the value that the command replaces, or "".
	Before string
}

// UnprovenMark follows a text that repeats a node among signed facts.
const UnprovenMark = " (as a node reports)"

func (r Review) markedHeadline() string {
	if r.Unproven {
		return r.Headline + UnprovenMark
	}
	return r.Headline
}

// String returns the fact as a phrase.
func (f Fact) String() string {
	if f.Label == "" {
		return f.change()
	}
	return strings.TrimSuffix(f.Label, ".") + ": " + f.change()
}

func (f Fact) change() string {
	if f.Before == "" {
		return f.Value
	}
	return f.Before + " -> " + f.Value
}
