package screen

import (
	"slices"
	"strings"
)

// The marks with which a message of the CLI begins a warning.
const (
	warningMark = "warning: "
	cautionMark = "CAUTION: "
)

// String returns the warning as a message.
func (w Warning) String() string {
	if w.Serious {
		return cautionMark + w.Text
	}
	return warningMark + w.Text
}

// Warn adds warnings that the review does not have yet. Serious ones come first.
func (r *Review) Warn(list ...Warning) {
	for _, w := range list {
		if slices.Contains(r.Warnings, w) || slices.Contains(r.Warnings, Warning{Text: w.Text, Serious: true}) {
			continue
		}
		at := slices.IndexFunc(r.Warnings, func(other Warning) bool { return w.Serious && !other.Serious })
		if at < 0 {
			at = len(r.Warnings)
		}
		r.Warnings = slices.Insert(slices.Clip(r.Warnings), at, w)
	}
}

// SplitWarnings separates the warnings in printed messages from the other lines. A warning includes the lines below
// it that are indented further.
func SplitWarnings(messages string) (warnings []Warning, rest string) {
	open := -1 // the indent of the warning that the next line may continue
	for line := range strings.Lines(messages) {
		text := strings.TrimSpace(line)
		indent := len(line) - len(strings.TrimLeft(line, " "))
		switch {
		case strings.HasPrefix(text, warningMark):
			warnings = append(warnings, Warning{Text: text[len(warningMark):]})
			open = indent
		case strings.HasPrefix(text, cautionMark):
			warnings = append(warnings, Warning{Text: text[len(cautionMark):], Serious: true})
			open = indent
		case open >= 0 && indent > open:
			warnings[len(warnings)-1].Text += "\n" + text
		default:
			rest += line
			open = -1
		}
	}
	return warnings, rest
}
