package keys

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func keyRotateCommand() *cli.Command {
	return &cli.Command{
		Name:  "rotate",
		Usage: "replace your key, with an overlap in which both are valid",
		Description: `Creates a new key file and its public key file, registers the key with the signature of the old
one, and waits for the outcome. No admin is needed, and the scopes stay the same. Both keys are
valid until the old one expires: switch your gateways and programs to the new key before then. An
expiring key cannot rotate again. If you are an admin, you first see the posted commands that
will lose your signature.

   tallyvault key rotate --key pv-1.key --genesis genesis.json

--ssh rotates to a key in ssh-agent instead, such as one in a hardware token. That key first
signs harmless probes, and is refused if it cannot sign commands of the length that you need. To
return to a key file, rotate again without --ssh.

   tallyvault key rotate --ssh token.pub --key ann.key --genesis genesis.json

If somebody else may have the old key, revoke it immediately with --overlap 0s. If you have lost
it, the admins register another one: tallyvault key register.`,
		Flags: append([]cli.Flag{
			shell.KeyFlag("the owner, which will be replaced"),
			&cli.StringFlag{Name: "new-key", Usage: "write the new private key to `FILE` (default: pv-1-2.key for pv-1.key, and so on)"},
			sshFlag(),
			&cli.DurationFlag{Name: "overlap", Value: 7 * 24 * time.Hour, Usage: "time for which the old key stays valid"},
			&cli.BoolFlag{Name: "encrypt", Usage: "encrypt the new key with a passphrase, even if the old one is not"},
			&cli.BoolFlag{Name: "check", Usage: "show what would be signed, and send nothing"},
			shell.YesFlag(), shell.JSONFlag(), signing.WaitFinalFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.Needs("key", "genesis"),
		Action: keyRotate,
	}
}

// A rotation has the state of one run of "key rotate".
type rotation struct {
	c *cli.Context
	g *genesis.Signed

	next         keyfile.Signer
	path         string       // of the new key
	writePrivate func() error // does nothing for --ssh

	public     publickey.File // of the new key; its proof is zero until the key has signed
	publicPath string         // "" unless the file is there
	written    []string       // the files that this run has created
}

func keyRotate(c *cli.Context) error {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return err
	}
	if err := refuseAgentInPage(c); err != nil {
		return err
	}
	r := &rotation{c: c, g: g}
	if r.next, r.path, r.writePrivate, err = nextKey(c); err != nil {
		return err
	}
	err = signing.Sequence{
		Commands:  []signing.Single{{Name: "rotate_key", Build: r.build}},
		Confirmed: r.writeFiles, // they must exist before the cluster accepts the key
		Accepted:  func(_ int, o api.Outcome) error { return r.printNextStep(o) },
	}.Run(c)
	switch {
	case keysign.Failed(err): // the old key has signed nothing
		for _, path := range r.written {
			err = errors.Join(err, os.Remove(path))
		}
	case err != nil && len(r.written) > 0 && shell.InPage(c):
		shell.PrintMessage(c, "Keep both keys: the new one can still be registered while the signed command is valid. "+
			"If a later start says that your key is no longer valid, press \"Use another key or genesis\" there, and choose %s.\n", r.path)
	case err != nil && len(r.written) > 0:
		shell.PrintMessage(c, "Keep %s until you know the outcome: tallyvault key list --principal %s shows whether key %s is registered. It can still be registered while the signed command is valid.\n",
			strings.Join(r.written, " with "), phrase.Quote(r.public.Principal), envelope.KeyID(r.next.ID()))
	}
	return err
}

// refuseAgentInPage keeps a button from replacing the key in a token by a file without a passphrase.
func refuseAgentInPage(c *cli.Context) error {
	if !shell.InPage(c) {
		return nil
	}
	old, err := shell.ReadKey(c, c.String("key"))
	if err != nil || !old.InAgent {
		return err
	}
	return shell.WithAdvice(errors.New("your key is in ssh-agent, and this form would replace it by a file without a passphrase"),
		"Add the new key to the agent, and rotate on a terminal: tallyvault key rotate --ssh FILE")
}

// build returns the payload. The new key signs only once, also if the command is built again.
func (r *rotation) build(ctx context.Context, node *client.Client, h fsm.Header) (any, error) {
	old, err := shell.KeyNamed(ctx, node, envelope.KeyID(*h.Signer).String())
	if err != nil {
		return nil, err
	}
	if old.Until != nil {
		return nil, shell.WithAdvice(errors.New("the end of this key is set already: it was rotated before"),
			"Use the newest key of %s. tallyvault key list --principal %s shows its id.", old.Principal, phrase.Quote(old.Principal))
	}
	if r.c.IsSet("ssh") && isRegistered(ctx, node, r.next.ID()) {
		return nil, shell.WithAdvice(fmt.Errorf("the cluster knows the key of %s already, and registers no key twice", r.path), "Take a key that was never used here.")
	}
	if shell.NewPassphraseInPage(r.c) != "" {
		shell.PrintMessage(r.c, "The new key gets your new passphrase.\n")
	}
	switch {
	case !signing.ModeOf(r.c).Check && r.public.Principal == "":
		err = r.prove(old)
	case signing.ModeOf(r.c).Check && r.next.InAgent:
		shell.PrintMessage(r.c, "With --check, the new key signs nothing. The real run first tests whether it can sign its work.\n")
	}
	blocks := uint64(r.c.Duration("overlap").Milliseconds()) / uint64(r.g.BlockMs)
	return fsm.RotateKey{Header: h, PublicKey: r.next.Key.Key, Proof: r.public.Proof, OverlapBlocks: blocks}, err
}

// prove tests the new key, and lets it sign the proof of possession.
func (r *rotation) prove(old api.Key) (err error) {
	if err := probe(r.c, r.next, review.WorkAfterRotation(old.Scopes), "Nothing has changed: your key stays valid."); err != nil {
		return err
	}
	r.public, err = publickey.New(r.next, r.g.Cluster, old.Principal, old.Role)
	return err
}

// writeFiles writes the new private key, and its public key file. The rotation works without the second.
func (r *rotation) writeFiles() error {
	if err := r.writePrivate(); err != nil {
		return err
	}
	if !r.c.IsSet("ssh") {
		r.written = append(r.written, r.path)
	}
	path, exists := publicPathFor(r.path, r.public)
	if !exists {
		if err := shell.CreateFile(path, r.public.Format()); err != nil {
			shell.WarnOfInput(r.c, "the new key has no public key file, so name it by its id %s: %s", r.public.KeyID(), words.Reason(err))
			return nil
		}
		r.written = append(r.written, path)
	}
	r.publicPath = path
	return nil
}

// publicPathFor returns the place of a new key's public key file, and whether that file is there already. If another
// file has the usual name, the name gets the first digits of the key's id.
func publicPathFor(keyPath string, public publickey.File) (path string, exists bool) {
	usual := publicBeside(keyPath)
	for _, path = range []string{usual, fmt.Sprintf("%s-%.8s.json", strings.TrimSuffix(usual, ".json"), public.KeyID())} {
		if _, err := os.Lstat(path); err != nil {
			return path, false
		}
		if there, err := publickey.ReadFile(path); err == nil && there.Proof == public.Proof {
			return path, true
		}
	}
	return path, false
}

// nextKey returns the key that replaces the old one, its file, and a function that writes that file if it is new.
func nextKey(c *cli.Context) (next keyfile.Signer, path string, write func() error, err error) {
	if path = c.String("ssh"); c.IsSet("ssh") {
		if c.IsSet("new-key") || c.Bool("encrypt") {
			return next, "", nil, shell.Usage("--new-key and --encrypt are for a new private key file, and --ssh writes none")
		}
		next, err = shell.ReadKey(c, path)
		return next, path, func() error { return nil }, err
	}
	path = newKeyPath(c)
	key, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
	if err := cmp.Or(err, checkAbsent(path, "--new-key, or a key of OpenSSH with --ssh")); err != nil {
		return next, "", nil, err
	}
	return keyfile.SignerOf(key), path, func() error { return writeNextKey(c, path, key) }, nil
}

// isRegistered reports whether a node shows a key. The cluster also refuses those that the reader does not see.
func isRegistered(ctx context.Context, node *client.Client, id envelope.KeyID) bool {
	_, err := shell.KeyNamed(ctx, node, id.String())
	return err == nil
}

// numberedKey matches the name of a key file that a rotation has created.
var numberedKey = regexp.MustCompile(`^(.*)-([0-9]{1,4})$`)

// newKeyPath returns the file for the new key: sunny-2.key replaces sunny.key, and sunny-3.key
// replaces that.
func newKeyPath(c *cli.Context) string {
	if c.IsSet("new-key") {
		return c.String("new-key")
	}
	old := c.String("key")
	ending := filepath.Ext(old)
	stem, number := strings.TrimSuffix(old, ending), 1
	if ending == ".pub" { // a private key must not look like a public one
		ending = ".key"
	}
	if parts := numberedKey.FindStringSubmatch(stem); parts != nil {
		if earlier, err := os.Stat(parts[1] + ending); err == nil && earlier.Mode().IsRegular() {
			stem = parts[1]
			number, _ = strconv.Atoi(parts[2]) // at most four digits
		}
	}
	for {
		number++
		path := fmt.Sprintf("%s-%d%s", stem, number, ending)
		if _, err := os.Lstat(path); err != nil {
			return path
		}
	}
}

// writeNextKey writes the new private key. It is encrypted if the old one is.
func writeNextKey(c *cli.Context, path string, next keyfile.Key) error {
	encrypted, err := keyfile.IsEncrypted(c.String("key"))
	if err != nil {
		return err
	}
	passphrase := shell.NewPassphraseInPage(c)
	switch {
	case passphrase != "":
	case encrypted:
		passphrase, err = shell.Passphrases(c).AskNew("Passphrase for " + path)
		if err == nil && passphrase == "" {
			err = errors.New("the passphrase is empty, but the old key has one")
		}
	default:
		passphrase, err = shell.NewPassphrase(c, "Passphrase for "+path)
	}
	if err != nil {
		return err
	}
	if err := keyfile.Write(path, next, passphrase); err != nil {
		return err
	}
	if !shell.InPage(c) { // a page shows this only with the outcome, which names the file
		shell.PrintMessage(c, "Wrote %s, the new private key. It is valid when the cluster has accepted it.\n", path)
	}
	return nil
}

// printNextStep tells the owner what to do after the cluster has accepted the rotation.
func (r *rotation) printNextStep(o api.Outcome) error {
	until, err := strconv.ParseUint(o.Result["old_key_until"], 10, 64)
	if err != nil {
		return fmt.Errorf("the outcome does not state when the old key ends: %w", err)
	}
	left := int64(until-min(until, uint64(o.Height))) * int64(r.g.BlockMs)
	if left == 0 {
		shell.PrintMessage(r.c, "\n%s %s now signs with %s. The old key has expired.\n", r.public.Role, r.public.Principal, r.path)
	} else {
		shell.PrintMessage(r.c, "\n%s %s now signs with %s. The old key %s stays valid until about %s.\nNext step: before then, install the new file on every gateway and program that uses the old one.\n",
			r.public.Role, r.public.Principal, r.path, r.c.String("key"), words.Time(o.At+left))
	}
	if r.publicPath != "" && !shell.InPage(r.c) {
		shell.PrintMessage(r.c, "%s is the public key file of the new key. Earlier ones still name the old key.\n", r.publicPath)
	}
	if err := shell.UseKeyInPage(r.c, r.path); err != nil {
		return shell.WithAdvice(fmt.Errorf("the key is rotated, but not saved for your next start: %w", err), "Start Tallyvault again, and choose %s.", r.path)
	}
	saved, _ := settings.ReadSaved() // only for the advice
	if old, _ := filepath.Abs(r.c.String("key")); old == saved.Key {
		shell.PrintMessage(r.c, "For your own commands: tallyvault use --key %s\n", phrase.Quote(r.path))
	}
	return nil
}
