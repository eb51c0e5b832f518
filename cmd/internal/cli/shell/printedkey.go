package shell

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A text can advise a command for somebody else, such as an admin. This file decides whether the reader's key could sign it.

// signedBy names a signed command for each subcommand that only some roles can run. Its scope decides.
var signedBy = map[string]string{
	"treasury submit":            "propose",
	"treasury amend":             "amend",
	"treasury open":              "open",
	"treasury cancel":            "cancel",
	"treasury vote":              "vote",
	"treasury queue":             "queue",
	"treasury execute":           "execute",
	"treasury veto":              "veto",
	"treasury pause":             "pause",
	"treasury withdraw":          "withdraw",
	"treasury cancel-withdrawal": "cancel_withdrawal",
	"command veto":               "veto",
	"command approve":            anyMultisig,
	"command decline":            anyMultisig,
	"claim submit":               "submit_reading",
	"claim sign":                 "attest",
	"claim approve":              "attest",
	"oracle attest":              "attest",
	"settle":                     "settle",
}

// anyMultisig stands for all multisig commands, which share one scope.
const anyMultisig = "deposit"

// ScopeOf returns the scope that a signed command needs, or "" for an unknown name.
func ScopeOf(name string) string {
	for _, spec := range fsm.CommandSpecs() {
		if spec.Name == name {
			return spec.Scope
		}
	}
	return ""
}

// needsOtherKey reports whether the reader's key cannot sign the command. In doubt it reports false.
func (p Printed) needsOtherKey(c *cli.Context) bool {
	name := signedBy[strings.Join(p.names, " ")]
	if slices.Contains(p.Flags, "post") {
		name = anyMultisig
	}
	lookUp := stateOf(c).scopes
	if name == "" || lookUp == nil {
		return false
	}
	scopes, err := lookUp()
	if _, refused := errors.AsType[*client.Refused](err); refused {
		return client.IsCode(err, string(fsm.UnknownKey)) || client.IsCode(err, string(fsm.KeyRevoked))
	}
	return err == nil && !slices.Contains(scopes, ScopeOf(name))
}

// noteUnknownKey keeps a refusal of the reader's key for the advice. A second request might get no answer in time.
func noteUnknownKey(c *cli.Context, err error) {
	if c.Context.Value(invocationKey{}) != nil && client.IsCode(err, string(fsm.UnknownKey)) {
		stateOf(c).scopes = func() ([]string, error) { return nil, err }
	}
}

// scopesWithin is the silence after which advice goes without the scopes of a key.
const scopesWithin = 2 * time.Second

// lazyScopes returns a function that reads the scopes of a client's key at its first call. It shares that client's token.
func lazyScopes(ctx context.Context, of client.Config, key envelope.KeyID) func() ([]string, error) {
	return sync.OnceValues(func() ([]string, error) {
		node, err := client.Dial(client.Config{
			URLs: of.URLs, Genesis: of.Genesis, ChainFile: of.ChainFile, Signer: of.Signer, Tokens: of.Tokens,
			Connections: of.Connections, NoRetry: true,
		})
		if err != nil {
			return nil, err
		}
		defer node.Close()
		ctx, cancel := transfer.WithSilence(ctx, scopesWithin)
		defer cancel()
		registered, err := KeyNamed(ctx, node, key.String())
		return registered.Scopes, err
	})
}
