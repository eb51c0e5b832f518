package status

import (
	"regexp"
	"slices"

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
		row := conditions.Row{Name: words.Line(c.Condition), Severity: api.Warning, Actor: "the operators"} // of a newer release
		if i := slices.IndexFunc(conditions.Rows(), func(r conditions.Row) bool { return r.Name == c.Condition }); i >= 0 {
			row = conditions.Rows()[i]
		} else if c.Severity == api.Critical {
			row.Severity = api.Critical
		}
		if row.Command == "" || !plainObject.MatchString(c.Object) {
			row.Command = "tallyvault status"
		}
		if row.Runbook == "" {
			row.Runbook = "README.md"
		}
		out = append(out, row.About(words.Line(c.Object), c.Since, words.Line(c.Sentence)))
	}
	return out
}
