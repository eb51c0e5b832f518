package review

import (
	"reflect"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A command without a row would be signed without its author ever having thought about its checks.
func TestEveryCommandHasARow(t *testing.T) {
	named := map[string]bool{}
	for tag := range rows {
		named[tag.String()] = true
	}
	for _, name := range fsm.CommandNames() {
		if !named[name] {
			t.Errorf("%s has no row: add one to rows.go, with the objects that it names and replaces, its guard and its cautions", name)
		}
	}
}

// The functions of a row take the payload of that row's command, and no other.
func TestRowsFitTheirCommands(t *testing.T) {
	for _, name := range fsm.CommandNames() {
		parsed := templateOf(t, name)
		row := rows[parsed.Type]
		mentionsOf(parsed) // it panics for another payload
		if row.replaces != nil {
			row.replaces(parsed.Body())
		}
		if row.inForce != nil && row.replaces == nil {
			t.Errorf("%s has values in force, but replaces nothing", name)
		}
		if row.unread != "" && row.cautions == nil {
			t.Errorf("%s has a note for cautions that it lacks", name)
		}
		if parsed.IsDelayed() && reflect.ValueOf(row).IsZero() {
			t.Errorf("%s waits for the delay, and nothing shows the command that it would replace", name)
		}
	}
}

func templateOf(t *testing.T, name string) *fsm.Command {
	t.Helper()
	text, _, err := command.Template(name, command.Headers{}, "0", 1, new(envelope.KeyID))
	if err != nil {
		t.Fatal(err)
	}
	e, err := command.Read(text)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	parsed, err := command.Parse(e)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return parsed
}
