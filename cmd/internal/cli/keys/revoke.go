package keys

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func keyRevokeCommand() *cli.Command {
	return &cli.Command{
		Name:      "revoke",
		Usage:     "revoke your own key, or as admins any key",
		ArgsUsage: "KEY",
		Description: `KEY is a key ID or its first digits, a public or private key file, or the name of an owner who
has only one key. You see all of the owner's keys before and after. Revocation is immediate and
cannot be undone.

Revoking your own key requires only your signature, and the command is sent immediately. Sign
with another key of yours, or with the lost one itself. A saved key signs only with --post.

   tallyvault key revoke pv-1.json --key pv-1.key --genesis genesis.json

Revoking another principal's key requires several admins:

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
		return fmt.Errorf("the node's response: %w", err)
	}
	if !shell.ShowsReviews(c) || onlyWrites(c) {
		shell.PrintMessage(c, "Key %s belongs to %s %s.\n", id, key.Role, key.Principal)
	}
	if !key.Live {
		return endedAlready(ctx, c, node, key.Principal, id)
	}
	own, err := signsAlone(ctx, c, node, key.Principal)
	if err != nil {
		return err
	}
	if own {
		return signing.RunSingle(c, "revoke_key", func(h fsm.Header) (any, error) { return fsm.RevokeKey{Header: h, Key: id}, nil })
	}
	err = signing.RunThreshold(c, "revoke_principal_key", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.RevokePrincipalKey{ThresholdHeader: h, Key: id}, nil
	})
	if err == nil && onlyWrites(c) {
		printStillValid(c, id)
		printRevocation(c, id)
	}
	return err
}

// printRevocation prints the command that sends a revocation, with the key that this run has used.
func printRevocation(c *cli.Context, id envelope.KeyID) {
	path := shell.ReadingKey(c)
	if path == "" {
		path = "FILE"
	}
	shell.PrintMessage(c, "  To revoke it, as its owner or as an admin: tallyvault key revoke %s --key %s --genesis %s --post\n",
		phrase.Quote(id.String()), phrase.Quote(path), phrase.Quote(c.String("genesis")))
}

// onlyWrites reports whether a run writes its command and sends nothing, although no flag asks for a preview.
func onlyWrites(c *cli.Context) bool {
	mode := signing.ModeOf(c)
	return mode.ToFile() && !mode.Previews()
}

// printStillValid says that a command which was only written has not ended a key.
func printStillValid(c *cli.Context, id envelope.KeyID) {
	undone := "signed or sent"
	if c.IsSet("key") {
		undone = "sent"
	}
	shell.PrintMessage(c, "CAUTION: key %s is STILL VALID. The command was only written: nothing was %s.\n", id, undone)
}

// endedAlready returns the error for the revocation of a key that has ended. It names the keys that are left, since
// the person may have meant one of those.
func endedAlready(ctx context.Context, c *cli.Context, node *client.Client, principal string, id envelope.KeyID) error {
	ended := fmt.Errorf("key %s is already expired or revoked", id)
	ring, err := readKeyring(ctx, c, node, principal)
	if err != nil {
		return errors.Join(ended, err)
	}
	key, _ := ring.Key(id)
	choices := keyChoices(c, ring, key, ring.Successors(ctx, node, key), func(id string) string {
		return fmt.Sprintf("tallyvault key revoke %s --post", phrase.Quote(id))
	})
	if choices == "" {
		return ended
	}
	return shell.WithAdvice(ended, "Nothing was signed. A file names the same key after a rotation. "+
		"These keys of %s are still valid; revoke only one that is lost or stolen:%s", principal, choices)
}

// readKeyring reads all keys of a principal.
func readKeyring(ctx context.Context, c *cli.Context, node *client.Client, principal string) (review.Keyring, error) {
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return review.Keyring{}, err
	}
	return review.ReadKeyring(ctx, node, g, principal)
}

// keyChoices describes the valid keys to somebody who has named an earlier one. Only its successors get a command,
// and never the key that signs: that one, or a key on paper, may be the last that the owner has.
func keyChoices(c *cli.Context, ring review.Keyring, named fsm.Key, successors []fsm.Key, command func(id string) string) (lines string) {
	for _, key := range ring.Valid() {
		if key.ID == named.ID {
			continue
		}
		lines += fmt.Sprintf("\n  %s from height %d, %s; scopes: %s\n    ", key.ID, key.From, ring.Validity(key), review.RightsText(key.Scopes))
		switch {
		case signsWith(c, key.ID):
			lines += "YOU SIGN WITH THIS KEY."
		case slices.ContainsFunc(successors, func(next fsm.Key) bool { return next.ID == key.ID }):
			lines += "It may be a successor: " + command(key.ID.String())
		default:
			lines += "It does not stem from a rotation of the key that you named."
		}
	}
	return lines
}

// signsWith reports whether a key is a --key of the run, or else the saved one.
func signsWith(c *cli.Context, id envelope.KeyID) bool {
	return slices.ContainsFunc(append([]string{shell.ReadingKey(c)}, c.StringSlice("key")...), func(path string) bool {
		key, err := shell.ReadKey(c, path)
		return err == nil && envelope.KeyID(key.ID()) == id
	})
}

// isFile reports whether the name of a key is that of a file.
func isFile(text string) bool {
	file, err := os.Stat(text)
	return err == nil && file.Mode().IsRegular()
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
	if isFile(text) {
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
	return found, shell.Usage("%s has %d valid keys, so pass the ID of one: %s", text, len(live), strings.Join(live, ", "))
}
