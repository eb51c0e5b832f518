package keys

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/transport/client"
)

func keyRegisterCommand() *cli.Command {
	return &cli.Command{
		Name:      "register",
		Usage:     "add a principal's key, for a gateway or to replace a lost key",
		ArgsUsage: "FILE",
		Description: `FILE is the public key file that "tallyvault key new --genesis" wrote on the owner's machine,
under the same name and role as before. Compare the key ID with the owner before you sign. Every
signer sees all keys of the owner and their scopes, before and after.

--replaces revokes the old key in the same command, and the new key inherits its scopes. If all
of the owner's keys are expiring or revoked and had the same scopes, the new key inherits those.
Otherwise, once one of the owner's gateway keys is expiring or revoked, you must pass --gateway
or --all-rights. In all other cases, the key gets all scopes of the role. A device that only
sends readings should get its key with --gateway.

   tallyvault key register roof-1.json --gateway --key ann.key --genesis genesis.json --post
   tallyvault key register pv-1-new.json --replaces pv-1 \
      --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(GatewayFlag(),
			&cli.BoolFlag{Name: "all-rights", Usage: "grant all scopes of the role, even if the previous key had fewer"},
			&cli.StringFlag{Name: "replaces", Usage: "`KEY` to revoke immediately: its ID, its public key file, or its owner's name"}),
		Action: keyRegister,
	}
}

func keyRegister(c *cli.Context) error {
	s, err := publickey.ReadFrom(shell.Files(c), c.Args().First())
	if err != nil {
		return err
	}
	switch {
	case c.Bool("gateway") && c.Bool("all-rights"):
		return shell.Usage("pass --gateway or --all-rights, not both")
	case c.Bool("gateway") && s.Role != genesis.RoleProvider:
		return shell.Usage("--gateway: %s is the key of %s, and only providers submit readings", c.Args().First(), article(s.Role))
	}
	r, err := newRegistration(c, s)
	if err != nil {
		return err
	}
	if err := r.planFurtherKey(c); err != nil {
		return err
	}
	err = r.run(c, signing.Step{Command: "register_key", Title: "key", N: 1, Build: func(_ int, h fsm.ThresholdHeader) any {
		return fsm.RegisterKey{ThresholdHeader: h, Principal: s.Principal, Scopes: r.scopes, PublicKey: s.PublicKey, Proof: s.Proof, Replaces: r.replaces}
	}})
	if err == nil && r.replaces != nil && onlyWrites(c) {
		printStillValid(c, *r.replaces)
	}
	return err
}

// A registration has the terms on which the keys of a public key file are registered.
type registration struct {
	file     publickey.File
	scopes   []string  // nil for all of the role
	replaces *[16]byte // may be nil
	// firstDone means that an earlier run has registered the first key, so only that on paper is left.
	firstDone bool
}

func newRegistration(c *cli.Context, file publickey.File) (*registration, error) {
	headers, err := signing.HeadersFor(c)
	if err != nil {
		return nil, err
	}
	return &registration{file: file, scopes: ScopesOf(c)}, file.For(headers.Cluster)
}

// planFurtherKey finds the key that ends, and the rights of the new one. A command for a file needs no node unless
// it replaces a key. The review then says that nothing was compared.
func (r *registration) planFurtherKey(c *cli.Context) error {
	mode := signing.ModeOf(c)
	if c.IsSet("replaces") || mode.Sends() {
		return shell.Connected(r.readTerms)(c)
	}
	if !c.IsSet("genesis") || shell.ReadingKey(c) == "" {
		return nil
	}
	node, err := shell.DialReader(c, client.Config{URLs: c.StringSlice("api"), NoRetry: true})
	if err != nil {
		return nil //nolint:nilerr // the review reports it
	}
	defer node.Close()
	ctx, cancel := signing.Checking(c)
	defer cancel()
	if err := r.readTerms(ctx, c, node); keysign.Failed(err) || isRefusal(err) {
		return err
	}
	return nil
}

// readTerms is [registration.planFurtherKey] with a node.
func (r *registration) readTerms(ctx context.Context, c *cli.Context, node *client.Client) error {
	if r.file.HasPaperKey() {
		if err := r.checkFirstKey(ctx, c, node); err != nil {
			return err
		}
	}
	ring, err := readKeyring(ctx, c, node, r.file.Principal)
	known := err == nil
	switch {
	case !known && !errors.Is(err, review.ErrNoKeys): // the review explains an unknown name
		return err
	case known && ring.Owner.Role != r.file.Role:
		err := fmt.Errorf("%w: %s is %s, and %s is the key of %s",
			errWrongRole, ring.Owner.Name, article(ring.Owner.Role), c.Args().First(), article(r.file.Role))
		return shell.WithAdvice(err, "Nothing was signed. Ask for a new key, made with --role %s.", ring.Owner.Role)
	case c.IsSet("replaces"):
		return r.replace(ctx, c, node, ring)
	case known:
		return r.continueRights(c, ring)
	}
	return nil
}

// The refusals of a registration.
var (
	errForeignKey = errors.New("the first key of the file cannot vouch for its key on paper")
	errWrongRole  = errors.New("the file has the wrong role")
	errOpenRights = errors.New("the scopes of the new key are ambiguous")
)

// isRefusal reports whether an error is about the registration itself, and not about the connection.
func isRefusal(err error) bool {
	return errors.Is(err, errForeignKey) || errors.Is(err, errWrongRole) || errors.Is(err, errOpenRights)
}

// statesRights reports whether a flag states the rights of the new key.
func statesRights(c *cli.Context) bool { return c.Bool("gateway") || c.Bool("all-rights") }

// continueRights finds the rights of a key that replaces none. It returns an error if the owner's earlier keys leave them open.
func (r *registration) continueRights(c *cli.Context, ring review.Keyring) error {
	_, registered := ring.Key(r.file.KeyID())
	common, same := ring.CommonRights()
	switch {
	case registered, statesRights(c), len(common) == len(fsm.RoleScopes(r.file.Role)):
		return nil
	case same && !ring.HasLastingKey():
		r.inherit(c, common, "the last keys of "+r.file.Principal)
		return nil
	case !slices.ContainsFunc(ring.Keys, isLimitedAndEnds):
		return nil // it follows no limited key, so it is a further one; each signer gets a caution
	}
	err := fmt.Errorf("%w: %s has had a key with only these: %s", errOpenRights, r.file.Principal, review.RightsText(common))
	if r.file.Role != genesis.RoleProvider {
		return shell.WithAdvice(err, "Nothing was signed. Add --all-rights, or pass the key to revoke with --replaces.")
	}
	return shell.WithAdvice(err, "Nothing was signed. Add --gateway for a key that only sends readings, or --all-rights for one that can also withdraw money.")
}

// isLimitedAndEnds reports whether a key lacks rights of its role, and has ended or will end.
func isLimitedAndEnds(k fsm.Key) bool {
	return k.Until != fsm.NoEnd && len(k.Scopes) < len(fsm.RoleScopes(k.Role))
}

// checkFirstKey finds out whether the first key of a file is registered already. It vouches for the key on paper, so it
// must then be a valid key of this very principal.
func (r *registration) checkFirstKey(ctx context.Context, c *cli.Context, node *client.Client) error {
	k, err := shell.KeyNamed(ctx, node, r.file.KeyID().String())
	switch {
	case keysign.Failed(err):
		return err
	case err != nil:
		return nil //nolint:nilerr // the key is new, or else the cluster refuses it
	case k.Principal != r.file.Principal || k.Role != r.file.Role || !k.Live:
		err := fmt.Errorf("%w: key %s is expired or revoked, or does not belong to %s %s: it was registered for %s %s",
			errForeignKey, k.Key, r.file.Role, r.file.Principal, k.Role, k.Principal)
		return shell.WithAdvice(err, "Ask for a file with a new key. Nothing was signed.")
	}
	r.firstDone = true
	shell.PrintMessage(c, "Key %s is registered already, so only the key on paper is left.\n", k.Key)
	r.inherit(c, slices.DeleteFunc(k.Scopes, func(scope string) bool { return scope == fsm.ScopeRead }), "the first key")
	return nil
}

// replace finds the key that --replaces names. It refuses one that need not be the lost key.
func (r *registration) replace(ctx context.Context, c *cli.Context, node *client.Client, ring review.Keyring) error {
	named := c.String("replaces")
	listed, err := findKey(ctx, c, node, named)
	if err != nil {
		return err
	}
	id, err := envelope.ParseKeyID(listed.Key)
	if err != nil {
		return fmt.Errorf("the node's response: %w", err)
	}
	key, known := ring.Key(id)
	added, registered := ring.Key(r.file.KeyID())
	switch {
	case !known:
		return shell.Usage("--replaces %s: this key belongs to %s, not to %s", named, listed.Principal, r.file.Principal)
	case r.firstDone && (!ring.IsValid(key) || id == r.file.KeyID()): // the earlier run has replaced the key
		return nil
	case registered && !r.firstDone:
		return registeredAlready(ring, added, key)
	case !ring.IsValid(key):
		return replacedHasEnded(c, ring, key, ring.Successors(ctx, node, key))
	}
	if isFile(named) {
		if successors := ring.Successors(ctx, node, key); len(successors) > 0 {
			return replacedWasRotated(c, ring, key, successors)
		}
	}
	r.replaces = (*[16]byte)(&id)
	if !r.firstDone {
		r.inherit(c, key.Scopes, "the key that it replaces")
	}
	return nil
}

// inherit limits the new key to the scopes of an earlier one, unless a flag states its rights.
func (r *registration) inherit(c *cli.Context, scopes []string, source string) {
	if statesRights(c) || len(scopes) == len(fsm.RoleScopes(r.file.Role)) {
		return
	}
	r.scopes = scopes
	if len(scopes) == 0 { // an empty list would mean all
		r.scopes = []string{fsm.ScopeRead}
	}
	shell.PrintMessage(c, "The new key gets the scopes of %s: %s. For more, pass --all-rights to \"key register\".\n", source, review.RightsText(scopes))
}

// registeredAlready returns the error for a replacement by a key that the principal has already.
func registeredAlready(ring review.Keyring, added, replaced fsm.Key) error {
	switch {
	case !ring.IsValid(added):
		return shell.WithAdvice(fmt.Errorf("key %s was registered before, and is expired or revoked", added.ID), "Nothing was signed. Ask for a file with a new key.")
	case ring.IsValid(replaced) && replaced.ID != added.ID:
		err := fmt.Errorf("key %s is registered already, but key %s is still valid", added.ID, replaced.ID)
		return shell.WithAdvice(err, "Nothing was signed. To end it: tallyvault key revoke %s --post", phrase.Quote(replaced.ID.String()))
	}
	err := fmt.Errorf("this is done already: key %s is registered and valid", added.ID)
	return shell.WithAdvice(err, "Nothing was signed. To see all keys: tallyvault key list --principal %s", phrase.Quote(added.Principal))
}

// replacedWasRotated returns the error for a file that names a key with valid successors. The file does not show which is lost.
func replacedWasRotated(c *cli.Context, ring review.Keyring, key fsm.Key, successors []fsm.Key) error {
	err := fmt.Errorf("%s names key %s, which was rotated since, so the lost key may be a later one", c.String("replaces"), key.ID)
	return shell.WithAdvice(err, "Nothing was signed. Ask %s which key is lost:%s\n  "+
		"If only the key from before the rotation is lost, no new one is needed:\n    tallyvault key revoke %s --post",
		key.Principal, replacements(c, ring, key, successors), phrase.Quote(key.ID.String()))
}

// replacedHasEnded returns the error for the replacement of a key that has ended.
func replacedHasEnded(c *cli.Context, ring review.Keyring, key fsm.Key, successors []fsm.Key) error {
	err := fmt.Errorf("--replaces %s: key %s is already expired or revoked", c.String("replaces"), key.ID)
	if len(ring.Valid()) > 0 {
		return shell.WithAdvice(err, "Nothing was signed. After a rotation or a replacement, another key may be the lost one. "+
			"Ask %s, and pass its ID. If none of these is lost, omit --replaces:%s",
			key.Principal, replacements(c, ring, key, successors))
	}
	return shell.WithAdvice(err, "Nothing was signed. %s has no valid key, so omit --replaces: tallyvault key register %s --post",
		key.Principal, phrase.Quote(c.Args().First()))
}

// replacements is [keyChoices] with commands that replace a key, and have the rights that this run has asked for.
func replacements(c *cli.Context, ring review.Keyring, named fsm.Key, successors []fsm.Key) string {
	rights := ""
	for _, flag := range []string{"gateway", "all-rights"} {
		if c.Bool(flag) {
			rights = " --" + flag
		}
	}
	return keyChoices(c, ring, named, successors, func(id string) string {
		return fmt.Sprintf("tallyvault key register %s --replaces %s --post", phrase.Quote(c.Args().First()), phrase.Quote(id)) + rights
	})
}

// run signs the registration of the file's first key, and then that of its key on paper, if it has one.
func (r *registration) run(c *cli.Context, first signing.Step) error {
	if !r.file.HasPaperKey() {
		return signing.RunSteps(c, []signing.Step{first})
	}
	paper := fsm.RegisterKey{Principal: r.file.Principal, Scopes: r.scopes, PublicKey: r.file.PaperKey.PublicKey, Proof: r.file.PaperKey.Proof}
	if r.firstDone {
		first.N = 0
		paper.Replaces = r.replaces
	}
	return signing.RunSteps(c, []signing.Step{first, {Command: "register_key", Title: "paper-key", N: 1, Build: func(_ int, h fsm.ThresholdHeader) any {
		paper.ThresholdHeader = h
		return paper
	}}})
}
