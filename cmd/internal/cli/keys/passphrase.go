package keys

import (
	"errors"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

func keySetPassphraseCommand() *cli.Command {
	return &cli.Command{
		Name:      "set-passphrase",
		Usage:     "add or change the passphrase of a key file, or of a node's keys",
		ArgsUsage: "[FILE]",
		Description: `Encrypts a private key file with a new passphrase. The key, the file's owner and its
permissions stay the same. Older copies of the file keep the old passphrase, or none.

   tallyvault key set-passphrase ann.key
   tallyvault key set-passphrase ann.key --passphrase-file old \
      --new-passphrase-file new

--dir encrypts the three keys of a node. The node may keep running, and needs the new
passphrase at its next start (runbooks/secrets.md). If the command is interrupted, run it
again with the same passphrases.

   sudo tallyvault key set-passphrase --dir /var/lib/tallyvault`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "dir", Usage: "`DIR` of a node, instead of FILE"},
			shell.PassphraseFlag(),
			&cli.StringFlag{Name: "new-passphrase-file", Usage: "`FILE` whose first line is the new passphrase (default: a prompt)"},
			shell.JSONFlag(),
		},
		Action: keySetPassphrase,
	}
}

// changedPassphrase is the JSON output of key set-passphrase.
type changedPassphrase struct {
	Path string `json:"path"`
}

func keySetPassphrase(c *cli.Context) error {
	path, set := c.Args().First(), keyfile.SetPassphrase
	switch {
	case path != "" && shell.IsTyped(c, "dir"), path == "" && c.String("dir") == "":
		return shell.Usage("pass either a private key file, or --dir with the directory of a node")
	case path == "":
		path, set = c.String("dir"), nodedir.SetPassphrase
	}
	// The environment has the old passphrase, so it is no source of the new one.
	source := keyfile.Passphrases{File: c.String("new-passphrase-file"), Getenv: func(string) string { return "" }}
	next := func() (string, error) {
		passphrase, err := source.AskNew("New passphrase for " + path)
		if errors.Is(err, keyfile.ErrNoTerminal) {
			return "", shell.Usage("there is no terminal to ask for the new passphrase: pass --new-passphrase-file")
		}
		return passphrase, err
	}
	err := set(path, shell.Passphrases(c).Ask, next)
	// A script that is repeated finds the new passphrase already set.
	isLocked := errors.Is(err, keyfile.ErrPassphrase) || errors.Is(err, keyfile.ErrNoTerminal)
	if isLocked && source.File != "" && set(path, source.Ask, next) == nil {
		err = nil
	}
	if err != nil {
		return err
	}
	shell.PrintMessage(c, "Set the passphrase of %s. A service that uses it needs the new one at its next start.\n"+
		"Older copies and backups keep the old passphrase, or none: replace them.\n", path)
	return shell.PrintIfJSON(c, changedPassphrase{path})
}
