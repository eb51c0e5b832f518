package status

import (
	"regexp"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// plainObject matches an object that can be part of a command.
var plainObject = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._/-]*$`)

// reported returns the conditions that a node reports, with the actor, command and runbook that this
// program knows for them. A node may lie: its texts get no control characters and no further lines, which
// could become headers of a mail, and only a plain object gets into a command that people copy.
func reported(list []api.Condition) []api.Condition {
	out := make([]api.Condition, 0, len(list))
	for _, c := range list {
		row := rowOf(c)
		if !plainObject.MatchString(c.Object) {
			row.Command = "tallyvault status"
		}
		out = append(out, row.About(words.Line(c.Object), c.Since, words.Line(c.Sentence)))
	}
	return out
}

// rowOf returns this program's row for a condition, or a general one for a condition of a newer release.
func rowOf(c api.Condition) conditions.Row {
	for _, row := range conditions.Rows() {
		if row.Name == c.Condition {
			return row
		}
	}
	row := conditions.Row{Name: words.Line(c.Condition), Severity: api.Warning, Actor: "the operators", Command: "tallyvault status", Runbook: "README.md"}
	if c.Severity == api.Critical {
		row.Severity = api.Critical
	}
	return row
}
