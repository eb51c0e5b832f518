package shell

import "testing"

func TestAdvisedSubcommandsSignKnownCommands(t *testing.T) {
	for subcommand, name := range signedBy {
		if scopeOf(name) == "" {
			t.Errorf("%s: there is no signed command %q", subcommand, name)
		}
	}
}
