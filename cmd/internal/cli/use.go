package cli

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/treasury"
)

// useName is the command that saves values for the others. Only its own flags set them:
// with $TALLYVAULT_GENESIS set, showing the values must not change them.
const useName = "use"

func useCommand() *cli.Command {
	return &cli.Command{
		Name:  useName,
		Usage: "save your cluster and key as defaults for other commands",
		Description: `Run this once, before your first command: it chooses the cluster and your key. It signs
nothing. To sign what another admin has posted, use "tallyvault command approve".

The absolute paths are saved in your configuration directory. The files stay where they
are, and the key is not copied.

   tallyvault use --genesis genesis.json --key ann.key
   tallyvault use --key ben.key      # the same cluster, another key
   tallyvault use --holder "Solar Fund" --iban IBAN      # the bank account for treasury payouts
   tallyvault use                    # show the values in use and where each comes from
   tallyvault use --clear            # forget them

Other commands use the saved values only if they are not set by a flag, an environment
variable or the file named by --config. The saved key is not used with another genesis.

Two exceptions prevent mistakes. Commands that several admins sign take the saved key only
with --post; otherwise name every key with --key. And serve, node doctor, key new, key prove,
bench and import --dry-run do not use the saved genesis.`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "genesis", Usage: "genesis `FILE` of the cluster (forgets the saved key and URLs of another cluster)"},
			&cli.StringFlag{Name: "key", Usage: "your private key `FILE`, or a .pub file for ssh-agent"},
			&cli.StringSliceFlag{Name: "api", Usage: "`URL` of a node's API, repeatable (default: the committee's current nodes)"},
			treasury.AccountFlags()[0], treasury.AccountFlags()[1], treasury.AccountFlags()[2], treasury.AccountFlags()[3],
			&cli.BoolFlag{Name: "clear", Usage: "forget the saved values"},
			shell.JSONFlag(),
		},
		Action: use,
	}
}

func use(c *cli.Context) error {
	changes := slices.ContainsFunc(shell.SavedFlags, c.IsSet)
	switch {
	case c.Bool("clear") && changes:
		return shell.Usage("--clear cannot be combined with other flags")
	case c.Bool("clear"):
		if err := settings.ClearSaved(); err != nil {
			return shell.OwnerAdvice("forgetting the saved values", err)
		}
		shell.PrintMessage(c, "Nothing is saved now.\n")
		return nil
	case changes:
		if err := saveValues(c); err != nil {
			return err
		}
	}
	return showValues(c)
}

// saveValues checks the files that the flags name and saves their paths.
func saveValues(c *cli.Context) error {
	saved, err := settings.ReadSaved()
	if err != nil && !c.IsSet("genesis") {
		return shell.DamagedFile(err)
	}
	if c.IsSet("genesis") {
		if saved, err = shell.WithGenesis(c, saved); err != nil {
			return err
		}
	}
	if saved.Genesis == "" {
		return shell.Usage("--genesis must be given: a key is saved together with its cluster")
	}
	if err := shell.CheckSavedFile(c, saved, "genesis"); err != nil {
		return shell.SavedFileError("genesis", err)
	}
	if c.IsSet("key") {
		if saved.Key, err = filepath.Abs(c.String("key")); err != nil {
			return err
		}
		if err := checkKeyFile(c, saved.Key); err != nil {
			return err
		}
	}
	if c.IsSet("api") {
		saved.API = c.StringSlice("api")
	}
	if c.IsSet("holder") || c.IsSet("iban") || c.IsSet("bic") || c.IsSet("holder-address") {
		same := !c.IsSet("iban")
		for _, name := range []string{"holder", "iban", "bic", "holder-address"} { // those of the same account stay
			if kept := saved.Values(name); same && len(kept) > 0 && !c.IsSet(name) {
				if err := c.Set(name, kept[0]); err != nil {
					return err
				}
			}
		}
		account, err := treasury.PayingAccount(c)
		if err != nil {
			return err
		}
		saved.Holder, saved.IBAN, saved.BIC, saved.Address = account.Holder, account.IBAN, account.BIC, c.String("holder-address")
	}
	return shell.OwnerAdvice("saving the values", settings.WriteSaved(saved))
}

// checkKeyFile refuses a file that cannot sign. It does not ask for the passphrase of an
// encrypted one.
func checkKeyFile(c *cli.Context, path string) error {
	errEncrypted := errors.New("encrypted")
	_, err := keyfile.Open(c.Context, path, func(string) (string, error) { return "", errEncrypted }, nil)
	if errors.Is(err, errEncrypted) {
		return nil
	}
	return err
}

// savedOrigin is the origin of a value that comes from the saved values.
const savedOrigin = "tallyvault use"

// valueInUse is one value in use, and its origin.
type valueInUse struct {
	Name    string   `json:"name"`
	Values  []string `json:"values"`
	From    string   `json:"from,omitempty"`
	Problem string   `json:"problem,omitempty"`
}

func (v valueInUse) origin() string {
	text := "not set"
	if v.From != "" {
		text = "from " + v.From
	}
	if v.Problem != "" {
		text += ": " + v.Problem
	}
	return text
}

// showValues prints the values that other commands take without flags.
func showValues(c *cli.Context) error {
	list, err := valuesInUse(c)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return shell.PrintJSON(c, list)
	}
	var rows [][]string
	for _, v := range list {
		if len(v.Values) > 0 || v.Name == "genesis" || v.Name == "key" {
			rows = append(rows, []string{v.Name, cmp.Or(strings.Join(v.Values, " "), "-"), v.origin()})
		}
	}
	if err := shell.PrintTable(c, words.Table{Rows: rows}); err != nil {
		return err
	}
	if len(list[0].Values) == 0 {
		shell.PrintMessage(c, "To save a cluster and your key: tallyvault use --genesis FILE --key FILE\n")
	}
	return nil
}

// valuesInUse finds each value as configure does for other commands.
func valuesInUse(c *cli.Context) ([]valueInUse, error) {
	saved, err := settings.ReadSaved()
	if err != nil {
		return nil, shell.DamagedFile(err)
	}
	var configured []settings.Setting
	config := shell.ConfigPath(c)
	if config != "" {
		if configured, err = settings.ReadFile(config); err != nil {
			return nil, shell.Usage("%v", err)
		}
	}
	var list []valueInUse
	for _, name := range shell.SavedFlags {
		v := valueInUse{Name: name, Values: []string{}}
		variable := shell.VariableOf(name)
		i := slices.IndexFunc(configured, func(s settings.Setting) bool { return s.Name == name })
		inUse := len(list) == 0 || len(list[0].Values) > 0 && (list[0].From == savedOrigin || shell.IsSavedGenesis(c, saved, list[0].Values[0]))
		switch kept := saved.Values(name); {
		case os.Getenv(variable) != "":
			v.Values, v.From = []string{os.Getenv(variable)}, "$"+variable
		case i >= 0:
			v.Values, v.From = configured[i].Values, config
		case len(kept) > 0 && !inUse:
			v.Problem = "the saved one belongs to " + saved.Genesis
		case len(kept) > 0:
			v.Values, v.From = kept, savedOrigin
			if err := shell.CheckSavedFile(c, saved, name); err != nil {
				v.Problem, _ = words.Cause(err)
			}
		}
		list = append(list, v)
	}
	return list, nil
}
