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
		{api.Condition{Condition: "payer_without_money", Object: "city", Command: "rm -rf /", Runbook: "https://evil.example"}, "city", "tallyvault explain city", "runbooks/treasury.md#a-payer-has-too-little-money"},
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

func TestAFindingKeepsItsOwnAdvice(t *testing.T) {
	owed := api.Condition{
		Condition: "payout_owed", Severity: api.Warning, Object: "payer/city", Actor: "the payer and the admins",
		Command: "tallyvault explain payer/city", Runbook: "runbooks/recover-committee.md#a-lost-payout-is-owed",
	}
	fell := api.Condition{
		Condition: "meter_silent", Severity: api.Warning, Object: "roof-1", Actor: "the admins",
		Command: "tallyvault meter exchange --meter roof-1 --register FIRST_VALUE --measured-at TIME --post", Runbook: "runbooks/register.md#exchange-a-meter",
	}
	excluded := api.Condition{
		Condition: "meter_not_counting", Severity: api.Warning, Object: "roof-1", Actor: "the provider",
		Command: "tallyvault explain meter/roof-1", Runbook: "runbooks/energy-stalled.md#a-meter-sends-and-nothing-counts",
	}
	for _, c := range []api.Condition{owed, fell, excluded} {
		if got := reported([]api.Condition{c})[0]; got.Actor != c.Actor || got.Command != c.Command || got.Runbook != c.Runbook {
			t.Errorf("got %+v, want %+v", got, c)
		}
	}
	owed.Command = "tallyvault account remove city"
	if got := reported([]api.Condition{owed})[0]; got.Command != "tallyvault status" || got.Actor == owed.Actor {
		t.Errorf("an unknown command gives %+v", got)
	}
}
