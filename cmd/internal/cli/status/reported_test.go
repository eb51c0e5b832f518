package status

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// A lying node cannot add headers to a mail, lines to the log of a watch, or words to a command.
func TestReportedConditions(t *testing.T) {
	for _, c := range []struct {
		in                       api.Condition
		object, command, runbook string
	}{
		{api.Condition{Condition: "payer_without_money", Object: "city", Command: "rm -rf /", Runbook: "https://evil.example"}, "city", "tallyvault explain city", "runbooks/payer-without-money.md"},
		{api.Condition{Condition: "meter_silent", Object: "roof-1\r\nClick: https://evil.example"}, "roof-1 Click: https://evil.example", "tallyvault status", "runbooks/energy-stalled.md#a-meter-is-silent"},
		{api.Condition{Condition: "oracle_silent", Object: "olga; rm -rf /", Sentence: "\x1b[2J"}, "olga; rm -rf /", "tallyvault status", "runbooks/energy-stalled.md#an-oracle-is-silent"},
		{api.Condition{Condition: "new_kind", Severity: api.Critical, Object: "x", Command: "rm -rf /"}, "x", "tallyvault status", "runbooks/README.md"},
	} {
		got := reported([]api.Condition{c.in})[0]
		if got.Object != c.object || got.Command != c.command || got.Runbook != c.runbook ||
			strings.ContainsAny(got.Sentence+got.Object, "\r\n\x1b") {
			t.Errorf("%+v", got)
		}
		if c.in.Severity == api.Critical && got.Severity != api.Critical {
			t.Errorf("a critical condition of a newer release became a %s", got.Severity)
		}
	}
}
