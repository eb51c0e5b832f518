package shell

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/format"
)

// SavedFlags are the flags that "tallyvault use" saves. The genesis comes first:
// the others belong to its cluster.
var SavedFlags = []string{"genesis", "key", "api", "holder", "iban", "bic", "holder-address"}

// explicitOnly lists commands that do not take some of these flags from the saved
// values. A saved value would do harm there.
var explicitOnly = map[string][]string{
	"tallyvault serve":         {"genesis"},        // a node belongs to the genesis in its directory
	"tallyvault node doctor":   {"genesis"},        // the same
	"tallyvault genesis sign":  {"key"},            // a node signs there, no person
	"tallyvault key new":       {"genesis"},        // without a genesis, the key is for a cluster to be founded
	"tallyvault key prove":     {"genesis", "key"}, // the same
	"tallyvault migrate read":  {"key", "api"},     // the saved values are for neither cluster of a migration
	"tallyvault migrate prove": {"key"},
	"tallyvault migrate apply": {"api"},
	"tallyvault migrate check": {"key", "api"},
	"tallyvault bench":         {"genesis"}, // it pays invented money into its target
}

// IsSaved reports whether a flag has its value from the saved values.
func IsSaved(c *cli.Context, flag string) bool {
	return slices.Contains(stateOf(c).saved, flag)
}

// applySaved fills in flags from the saved values that nothing else has set.
func applySaved(c *cli.Context) error {
	open := slices.DeleteFunc(slices.Clone(SavedFlags), func(name string) bool { return !TakesSaved(c, name) || c.IsSet(name) })
	if len(open) == 0 {
		return nil
	}
	saved, err := settings.ReadSaved()
	if err != nil {
		return DamagedFile(err)
	}
	if saved.Genesis == "" || c.IsSet("cluster") || c.IsSet("genesis") && !IsSavedGenesis(c, saved, c.String("genesis")) {
		return nil // nothing is saved, or it is for another cluster
	}
	for _, name := range open {
		values := saved.Values(name)
		if err := CheckSavedFile(c, saved, name); err != nil {
			isOpen := c.Command.HelpName == "tallyvault open"
			if !isOpen || !errors.Is(err, fs.ErrNotExist) {
				return SavedFileError(name, err)
			}
			stateOf(c).missing = SavedFileError(name, err)
			if name == "genesis" {
				return nil // the other values belong to it
			}
			continue
		}
		for _, value := range values {
			if err := c.Set(name, value); err != nil {
				return DamagedFile(err)
			}
		}
		if len(values) > 0 {
			stateOf(c).saved = append(stateOf(c).saved, name)
		}
	}
	return nil
}

// MissingSaved returns the error for a saved file that is gone. Only open begins without it, since a browser can give it again.
func MissingSaved(c *cli.Context) error { return stateOf(c).missing }

// addsOwnSignature lists the commands with which one person adds her signature to those of others.
var addsOwnSignature = []string{"tallyvault sign", "tallyvault command approve", "tallyvault command post"}

// TakesSaved reports whether a command takes a flag from the saved values. A multisig command takes
// the saved key only to add one person's signature, as with --post. Otherwise no --key means an unsigned file.
func TakesSaved(c *cli.Context, name string) bool {
	command := c.Command
	i := slices.IndexFunc(command.Flags, func(f cli.Flag) bool { return f.Names()[0] == name })
	if i < 0 || !slices.Contains(SavedFlags, name) || slices.Contains(explicitOnly[command.HelpName], name) {
		return false
	}
	if command.Name == "import" && c.Bool("dry-run") {
		return false // without --genesis it asks no node
	}
	_, several := command.Flags[i].(*cli.StringSliceFlag)
	return name != "key" || !several || signsAlone(c)
}

// signsAlone reports whether one person signs now, and leaves the rest to others.
func signsAlone(c *cli.Context) bool {
	return c.Bool("post") || slices.Contains(addsOwnSignature, c.Command.HelpName)
}

// ReadingKey returns the file of the key that signs requests to read, or "". Commands that
// several admins sign read with the saved key even if they do not sign with it.
func ReadingKey(c *cli.Context) string {
	if path := firstKey(c); path != "" || !HasFlag(c.Command, "key") || TakesSaved(c, "key") {
		return path
	}
	saved, err := settings.ReadSaved()
	if err != nil || saved.Genesis == "" || !IsSavedGenesis(c, saved, c.String("genesis")) {
		return ""
	}
	return saved.Key
}

// CheckSavedFile returns an error if a saved file cannot be opened, or if the genesis is no
// longer the one that was saved. Otherwise an attacker who replaces that file would choose the
// nodes that the person talks to.
func CheckSavedFile(c *cli.Context, saved settings.Saved, name string) error {
	if name != "genesis" && name != "key" || len(saved.Values(name)) == 0 {
		return nil
	}
	path := saved.Values(name)[0]
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	_ = file.Close() // it was only read
	if name != "genesis" {
		return nil
	}
	g, err := ReadGenesisOnce(c, path)
	if err != nil {
		return err
	}
	if hash := hex.EncodeToString(g.Hash[:]); hash != saved.GenesisHash {
		return fmt.Errorf("%s now has the genesis %s, not the saved %s", path, hash, saved.GenesisHash)
	}
	return nil
}

// IsSavedGenesis reports whether a file has the genesis of the saved cluster.
func IsSavedGenesis(c *cli.Context, saved settings.Saved, path string) bool {
	g, err := ReadGenesisOnce(c, path)
	return err == nil && hex.EncodeToString(g.Hash[:]) == saved.GenesisHash
}

// savedWords lists what a command took from the saved values, for its errors.
func savedWords(c *cli.Context) string {
	return strings.Join(words.Each(stateOf(c).saved, func(name string) string {
		all := strings.Join(c.StringSlice(name), " ")
		if name == "api" {
			return "nodes " + all
		}
		return name + " " + cmp.Or(c.String(name), all)
	}), ", ")
}

func DamagedFile(err error) error {
	if format.IsNewer(err) {
		return err
	}
	return WithAdvice(Usage("reading the saved values: %v", err), "Remove it with tallyvault use --clear.")
}

func SavedFileError(name string, err error) error {
	return WithAdvice(Usage("the %s saved by \"tallyvault use\": %v", name, err),
		"Save another one with tallyvault use --genesis FILE --key FILE, or forget it with tallyvault use --clear.")
}

// OwnerAdvice explains an error of writing the saved values. Most have to do with sudo.
func OwnerAdvice(operation string, err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%s: %w", operation, err)
	switch path, _ := settings.SavedFile(); {
	case errors.Is(err, settings.ErrOthersHome):
		return WithAdvice(err, "Run tallyvault use without sudo. For values of root itself, run it with sudo -H.")
	case errors.Is(err, fs.ErrPermission):
		return WithAdvice(err, "If an earlier command with sudo left this directory to root, reclaim it: sudo chown -R $(id -u) %s", phrase.Quote(filepath.Dir(path)))
	}
	return err
}

// WithGenesis replaces the saved genesis by the one that --genesis names. It drops the key and
// the URLs if they belong to another cluster.
func WithGenesis(c *cli.Context, saved settings.Saved) (settings.Saved, error) {
	path, err := filepath.Abs(c.String("genesis"))
	if err != nil {
		return saved, err
	}
	g, err := ReadGenesisOnce(c, path)
	if err != nil {
		return saved, err
	}
	if err := g.CheckSigned(); err != nil {
		return saved, err
	}
	if hash := hex.EncodeToString(g.Hash[:]); hash != saved.GenesisHash {
		saved = settings.Saved{GenesisHash: hash}
	}
	saved.Genesis = path
	return saved, nil
}

// SaveKey saves --genesis and --key for later commands. The caller has opened the key.
func SaveKey(c *cli.Context) error {
	saved, err := settings.ReadSaved()
	if err != nil {
		return DamagedFile(err)
	}
	if saved, err = WithGenesis(c, saved); err != nil {
		return err
	}
	if saved.Key, err = filepath.Abs(c.String("key")); err != nil {
		return err
	}
	return OwnerAdvice("saving the values", settings.WriteSaved(saved))
}
