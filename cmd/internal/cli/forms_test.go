package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/forms"
)

// A flag that a verb loses or renames must not stay in its form.
func TestFormsHaveTheFlagsOfTheirVerbs(t *testing.T) {
	commands := NewApp(nil, nil, io.Discard, io.Discard).Commands
	ids := map[string]bool{}
	for _, f := range forms.All() {
		if _, known := forms.Named(f.Next); ids[f.ID] || f.Next != "" && !known {
			t.Errorf("%s: its id is used twice, or its next form is unknown", f.ID)
		}
		if _, known := forms.Named(f.Successor); f.Successor != "" && !known {
			t.Errorf("%s: its successor is unknown", f.ID)
		}
		ids[f.ID] = true
		verb := shell.ParsePrinted(commands, " "+strings.Join(f.Verb(nil), " "))
		flags := append(verb.Flags, "genesis")
		if f.Out != "" {
			flags = append(flags, "out")
		}
		for _, field := range f.Fields {
			if field.Use == forms.Flag {
				flags = append(flags, field.Name)
			}
		}
		for _, flag := range flags {
			name, _, _ := strings.Cut(flag, "=")
			if name != "" && !shell.HasFlag(verb.Command, name) {
				t.Errorf("%s: %q has no flag --%s", f.ID, verb.Command.HelpName, name)
			}
			if name == "yes" || name == "submit" || name == "post" && f.OnlyReads {
				t.Errorf("%s must not have --%s", f.ID, name)
			}
		}
	}
}
