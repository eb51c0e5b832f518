package keys

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/files/publickey"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func keyRevokeCommand() *cli.Command {
	return &cli.Command{
		Name:      "revoke",
		Usage:     "end a key at once: your own, or as admins that of somebody else",
		ArgsUsage: "KEY",
		Description: `KEY is the id of the key or its first digits, a file with its public or private half, or the
name of its owner if she has only one. Nobody can undo this.

A key of your own takes your signature only, and the command is sent at once. Sign with
another key of yours, or with the lost one itself:

   tallyvault key revoke pv-1.json --key pv-1.key --genesis genesis.json

The key of somebody else takes several admins:

   tallyvault key revoke pv-1 --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags:  signing.ThresholdFlags(),
		Before: shell.Needs("genesis"),
		Action: shell.Connected(keyRevoke),
	}
}

func keyRevoke(ctx context.Context, c *cli.Context, node *client.Client) error {
	key, err := findKey(ctx, c, node, c.Args().First())
	if err != nil {
		return err
	}
	id, err := envelope.ParseKeyID(key.Key)
	if err != nil {
		return fmt.Errorf("the node's answer: %w", err)
	}
	shell.PrintMessage(c, "Key %s belongs to %s %s.\n", id, key.Role, key.Principal)
	if !key.Live {
		return fmt.Errorf("key %s has ended already", id)
	}
	if key.Until != nil {
		shell.PrintMessage(c, "warning: this key was rotated, and its successor stays valid. To find that: tallyvault key list --principal %s\n", phrase.Quote(key.Principal))
	}
	own, err := signsAlone(ctx, c, node, key.Principal)
	if err != nil {
		return err
	}
	if own {
		return signing.RunSingle(c, "revoke_key", func(h fsm.Header) (any, error) { return fsm.RevokeKey{Header: h, Key: id}, nil })
	}
	return signing.RunThreshold(c, "revoke_principal_key", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.RevokePrincipalKey{ThresholdHeader: h, Key: id}, nil
	})
}

// signsAlone reports whether the only --key belongs to the principal.
func signsAlone(ctx context.Context, c *cli.Context, node *client.Client, principal string) (bool, error) {
	paths := c.StringSlice("key")
	if len(paths) != 1 {
		return false, nil
	}
	signer, err := shell.ReadKey(c, paths[0])
	if err != nil {
		return false, err
	}
	own, err := shell.KeyNamed(ctx, node, envelope.KeyID(signer.ID()).String())
	return err == nil && own.Principal == principal, err
}

// findKey finds a key by its id, by a file with one of its halves, or by the name of its owner.
func findKey(ctx context.Context, c *cli.Context, node *client.Client, text string) (api.Key, error) {
	if _, err := envelope.ParseKeyID(text); err == nil {
		return shell.KeyNamed(ctx, node, text)
	}
	if file, err := os.Stat(text); err == nil && file.Mode().IsRegular() {
		k, err := shell.DescribeKey(c, text)
		if err != nil {
			return api.Key{}, err
		}
		return shell.KeyNamed(ctx, node, k.KeyID)
	}
	all, err := shell.FetchKeys(ctx, node, url.Values{"principal": {text}})
	if err != nil {
		return api.Key{}, err
	}
	if len(all) == 0 && shell.IDDigits(api.KindKey, text) != "" { // a name such as "abba" counts first
		id, err := shell.WholeID(c, api.KindKey, text)
		if err != nil {
			return api.Key{}, err
		}
		return shell.KeyNamed(ctx, node, id)
	}
	var live []string
	var found api.Key
	for _, k := range all {
		if k.Live {
			found, live = k, append(live, k.Key+" ("+shell.KeySpan(k)+")")
		}
	}
	switch len(live) {
	case 0:
		return found, shell.WithAdvice(fmt.Errorf("%s is neither the id of a key nor a file, and nobody of this name has a valid key", text), "tallyvault key list shows all keys.")
	case 1:
		return found, nil
	}
	return found, shell.Usage("%s has %d valid keys, so give the id of one: %s", text, len(live), strings.Join(live, ", "))
}

func keyRegisterCommand() *cli.Command {
	return &cli.Command{
		Name:      "register",
		Usage:     "create the command that gives somebody another key: for a gateway, or for a lost one",
		ArgsUsage: "FILE",
		Description: `FILE is the public key file that "tallyvault key new --genesis" wrote on the owner's
machine, under the same name and role as before. Compare the key id with the owner before
you sign. --replaces ends the old key with the same command. A device that only sends
readings should get a key of its own, with --gateway.

   tallyvault key register roof-1.json --gateway --key ann.key --genesis genesis.json --post
   tallyvault key register pv-1-new.json --replaces pv-1 \
      --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags:  signing.ThresholdFlags(GatewayFlag(), &cli.StringFlag{Name: "replaces", Usage: "`KEY` that ends at once: its id, a file with its public half, or its owner's name"}),
		Action: keyRegister,
	}
}

func keyRegister(c *cli.Context) error {
	s, err := publickey.ReadFile(c.Args().First())
	if err != nil {
		return err
	}
	if c.Bool("gateway") && s.Role != genesis.RoleProvider {
		return shell.Usage("--gateway: %s is the key of %s, and only providers submit readings", c.Args().First(), article(s.Role))
	}
	var replaced *[16]byte
	if c.IsSet("replaces") {
		if replaced, err = replacedKey(c, s.Principal); err != nil {
			return err
		}
	}
	return runWithPaperKey(c, s, signing.Step{Command: "register_key", Title: "key", N: 1, Build: func(_ int, h fsm.ThresholdHeader) any {
		return fsm.RegisterKey{ThresholdHeader: h, Principal: s.Principal, Scopes: ScopesOf(c), PublicKey: s.PublicKey, Proof: s.Proof, Replaces: replaced}
	}})
}

// replacedKey returns the id of the key named by --replaces.
func replacedKey(c *cli.Context, principal string) (*[16]byte, error) {
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return nil, err
	}
	defer done()
	key, err := findKey(ctx, c, node, c.String("replaces"))
	if err != nil {
		return nil, err
	}
	if key.Principal != principal {
		return nil, shell.Usage("--replaces %s: this key belongs to %s, not to %s", c.String("replaces"), key.Principal, principal)
	}
	id, err := envelope.ParseKeyID(key.Key)
	return (*[16]byte)(&id), err
}
