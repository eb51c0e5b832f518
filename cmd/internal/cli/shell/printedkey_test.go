package shell

import (
	"flag"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/transport/client"
)

func TestAdvisedSubcommandsSignKnownCommands(t *testing.T) {
	for subcommand, name := range signedBy {
		if ScopeOf(name) == "" {
			t.Errorf("%s: there is no signed command %q", subcommand, name)
		}
	}
}

// The advice for an unregistered key is for an admin, so it must not name that key.
func TestARefusedKeyNeedsNoSecondRequest(t *testing.T) {
	c := cli.NewContext(cli.NewApp(), flag.NewFlagSet("verb", flag.ContinueOnError), nil)
	Begin(c)
	stateOf(c).scopes = func() ([]string, error) { return nil, client.ErrUnavailable }
	_ = ExplainError(c, &client.Refused{Code: "UnknownKey"})
	if register := (Printed{Flags: []string{"post"}}); !register.needsOtherKey(c) {
		t.Error("the advice names the refused key")
	}
}
