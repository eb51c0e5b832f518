package status

import (
	"regexp"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// plainObject matches an object that can be part of a command.
var plainObject = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._/-]*$`)

// ownAdvice has the commands with which a finding replaces the advice of its row, by their runbooks.
var ownAdvice = map[string]string{
	"recover-committee.md#compare-the-bank-statement":    "tallyvault treasury withdrawals",
	"recover-committee.md#a-lost-payout-is-owed":         "tallyvault explain OBJECT",
	"energy-stalled.md#a-meter-sends-and-nothing-counts": "tallyvault explain meter/OBJECT",
	"energy-stalled.md#the-first-readings-expired":       "tallyvault meter set --meter OBJECT --start REGISTER --counts-from TIME --post",
	"register.md#exchange-a-meter":                       "tallyvault meter exchange --meter OBJECT --register FIRST_VALUE --measured-at TIME --post",
}

// reported returns the conditions that a node reports, each with a command and a runbook that this
// program knows. A node may lie: its texts get no control characters and no further lines, which
// could become headers of a mail, and only a plain object gets into a command that people copy.
func reported(list []api.Condition) []api.Condition {
	out := make([]api.Condition, 0, len(list))
	for _, c := range list {
		row, runbook := rowOf(c), strings.TrimPrefix(c.Runbook, "runbooks/")
		own := conditions.Row{Name: row.Name, Severity: row.Severity, Actor: words.Line(c.Actor), Command: ownAdvice[runbook], Runbook: runbook}
		if own.Command != "" && own.About(c.Object, 0, "").Command == c.Command {
			row = own
		}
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
