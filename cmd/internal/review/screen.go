package review

import (
	"context"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/brief"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/span"
)

// referenceDepth is the longest chain of objects in a review, such as a settlement and its meter.
const referenceDepth = 2

// Brief describes commands of one kind with the objects that they refer to. It checks nothing, so it is not for a signature.
func Brief(ctx context.Context, q Request) ([]screen.Review, error) {
	r, err := newReviewer(q)
	if err != nil {
		return nil, err
	}
	return r.brief(ctx), nil
}

// brief writes the review, and again after it has read the objects that were missing.
func (r *reviewer) brief(ctx context.Context) []screen.Review {
	w := brief.Writer{Words: r.Words, Objects: &brief.Objects{Changes: r.stated, Proposed: map[envelope.Identity]bool{}}}
	for _, e := range r.Earlier {
		if e.PayloadType == fsm.TypePropose.PayloadType() {
			w.Objects.Proposed[e.Identity()] = true
		}
	}
	for depth := 0; ; depth++ {
		parts := w.Parts(r.list)
		parts[0].Signers = w.Signers(r.Commands[0], r.list[0], r.Keys)
		parts[0].Warn(slices.Concat(words.Each(r.Commands, w.WrongSignatures)...)...)
		if r.Node == nil || depth == referenceDepth {
			return parts
		}
		r.readMissing(ctx, w.Objects)
	}
}

// screenOf adds the findings of a report to the short review.
func (r *reviewer) screenOf(ctx context.Context, report Report) []screen.Review {
	parts := r.brief(ctx)
	first := &parts[0]
	if d := r.deadline; d.Cause != "" {
		deadline := screen.Fact{Label: "Deadline", Value: d.Cause + " " + span.Deadline(d.At, r.Words.Now) + screen.UnprovenMark}
		first.Signers = slices.Insert(first.Signers, len(first.Signers)-1, deadline) // above the expiry, which is later
	}
	var notes []string
	for _, f := range report.Findings {
		if f.Level == Note {
			notes = append(notes, f.Text)
		} else {
			first.Warn(screen.Warning{Text: quoted.Readable(f.at(rowNumber)), Serious: f.Level == Caution})
		}
	}
	for line := range strings.Lines(report.InForce) {
		notes = append(notes, strings.TrimPrefix(line, "  "))
	}
	first.Reported = slices.Concat(first.Reported, r.reported)
	addNotes(first, notes)
	return parts
}

// addNotes adds paragraphs to a node's report. Their cautions, and checks that were not made, become warnings.
func addNotes(to *screen.Review, notes []string) {
	var section screen.Section
	for _, note := range notes {
		warnings, rest := screen.SplitWarnings(quoted.Readable(note))
		to.Warn(warnings...)
		switch rest = strings.TrimRight(rest, "\n"); {
		case strings.Contains(rest, "NOT COMPARED"), rest == unreadDisputes, rest == unreadParameters:
			to.Warn(screen.Warning{Text: rest})
		case rest != "":
			section.Facts = append(section.Facts, screen.Fact{Value: rest})
		}
	}
	if len(section.Facts) > 0 {
		to.Reported = append(to.Reported, section)
	}
}

// noteObjects tells the reader of a pipe what a node reports about objects of which the commands have only IDs.
func (r *reviewer) noteObjects(ctx context.Context) {
	for _, part := range r.brief(ctx) {
		if len(part.Reported) > 0 {
			r.add(Note, "%s", strings.Join(part.Lines(), "\n  "))
		}
	}
}
