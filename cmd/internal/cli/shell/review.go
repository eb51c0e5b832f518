package shell

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/internal/private"
)

// ShowsReviews reports whether a person reads the run, on a terminal or in a browser. A pipe gets the full description
// of the commands instead of a review.
func ShowsReviews(c *cli.Context) bool { return InPage(c) || OnTerminal(c.App.ErrWriter) }

// Preface returns the subcommand's own part of its next review, such as the totals of the signer's sheet. If it has a
// headline, the rows of the commands are folded below it.
func Preface(c *cli.Context) *screen.Review { return &stateOf(c).preface }

// WarnOfInput prints a warning about the user's own flags or files, or about a file that the run writes. All that follows
// from a payload and the cluster's state is a finding of package review instead, so that every signer gets it.
func WarnOfInput(c *cli.Context, format string, args ...any) {
	PrintMessage(c, "%s\n", screen.Warning{Text: fmt.Sprintf(format, args...)})
}

// WarnOfExposedSecrets warns once of each file that the rule for secret files refuses. It is for the files that
// releases accepted with any permissions.
func WarnOfExposedSecrets(c *cli.Context, paths ...string) {
	for _, path := range slices.Compact(slices.Sorted(slices.Values(paths))) {
		if err := private.Exposure(path); err != nil {
			WarnOfInput(c, "%v", err)
		}
	}
}

// CautionOfInput is [WarnOfInput] for a possible loss, which a person gets as a serious warning.
func CautionOfInput(c *cli.Context, format string, args ...any) {
	PrintMessage(c, "%s\n", screen.Warning{Text: fmt.Sprintf(format, args...), Serious: ShowsReviews(c)})
}

// ShowReview shows a review with its [Preface].
func ShowReview(c *cli.Context, r screen.Review) {
	r = withPreface(r, *Preface(c))
	*Preface(c) = screen.Review{}
	if d := dialogOf(c); d != nil {
		d.Show(r)
		return
	}
	writeMessage(c, r.Terminal(c.Bool("verbose")))
}

func withPreface(r, preface screen.Review) screen.Review {
	if preface.Headline != "" {
		r.Signed = foldBelow(preface.Signed, r.Signed)
		r.Reported = foldBelow(preface.Reported, r.Reported)
		r.Headline, r.Lead, r.Unproven = preface.Headline, preface.Lead, preface.Unproven
		r.Claim = preface.Claim
	}
	r.Warn(preface.Warnings...)
	r.Signed = slices.Concat(preface.Signed, r.Signed)
	r.Reported = slices.Concat(preface.Reported, r.Reported)
	r.Full = preface.Full + r.Full
	return r
}

// foldBelow folds some sections into the last one of their summary. Without a summary, it returns them.
func foldBelow(summary, sections []screen.Section) (unfolded []screen.Section) {
	if len(summary) == 0 {
		return sections
	}
	last := &summary[len(summary)-1]
	for _, s := range sections {
		last.More = slices.Concat(last.More, s.Facts, s.More)
	}
	return nil
}
