package screen

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Join makes one review of the steps that take one question. Each further step keeps its headline as the title of a section.
func Join(steps []Review) Review {
	if len(steps) == 1 {
		return steps[0]
	}
	first := steps[0]
	all := Review{Headline: first.Headline + " + " + phrase.Count(uint64(len(steps)-1), "more step"), Unproven: first.Unproven}
	if second := steps[1]; len(steps) == 2 {
		all.Headline = first.Headline + " + " + second.Headline
		all.Unproven = first.Unproven || second.Unproven
	}
	if len(steps) > 2 { // a long first step must not push the others off the screen
		all.Lead = "Then:"
		for _, step := range steps[1:] {
			all.Lead += " " + step.markedHeadline() + "."
		}
	}
	for _, step := range steps {
		section := Section{Title: step.markedHeadline()}
		for _, s := range step.Signed {
			section.Facts = append(section.Facts, s.Facts...)
			section.More = append(section.More, s.More...)
		}
		if step.Lead != "" {
			section.Facts = append(section.Facts, Fact{Value: step.Lead})
		}
		all.Signed = append(all.Signed, section)
		all.Reported = append(all.Reported, step.Reported...)
		all.Warn(step.Warnings...)
		for _, f := range step.Signers { // a later step may have a deadline
			if !slices.Contains(all.Signers, f) {
				all.Signers = append(all.Signers, f)
			}
		}
	}
	all.Signed[0].Title = ""
	return all
}

// Lines returns the headline and the facts, for a list of commands. Of further steps, it has only the titles.
func (r Review) Lines() []string {
	lines := []string{r.markedHeadline() + "."}
	for i, s := range slices.Concat(r.Signed, r.Reported) {
		if s.Title != "" {
			lines = append(lines, s.Title+".")
			continue
		}
		for _, f := range s.Facts {
			line := strings.ReplaceAll(f.String(), "\n", "; ")
			if i >= len(r.Signed) {
				line += " (reported)"
			}
			lines = append(lines, line)
		}
	}
	return lines
}
