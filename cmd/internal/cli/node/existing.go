package node

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/recoverysheet"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// confirmNode is "node init --if-missing" for a directory that holds a node. It succeeds if the
// same flags would have created this node, and writes nothing.
func confirmNode(c *cli.Context, want nodedir.NodeAddresses, people []genesis.Principal) error {
	dir := c.String("dir")
	n, err := nodedir.ReadNodeFile(filepath.Join(dir, "node.json"))
	if err != nil {
		return fmt.Errorf("reading the existing node: %w", err)
	}
	if found := differences(n, want); len(found) > 0 {
		return shell.WithAdvice(fmt.Errorf("%s holds a different node: %s", dir, strings.Join(found, "; ")),
			"Pass the flags that describe this node, or choose another directory.")
	}
	if err := checkKeys(c, dir); err != nil {
		return err
	}
	result := createdNodeOf(n, dir)
	result.Changed = new(false)
	for _, p := range people {
		if err := result.addPrincipal(p); err != nil {
			return shell.WithAdvice(fmt.Errorf("node %s exists, but not the key for --with-%s %s: %w", n.Name, p.Role, p.Principal, err),
				`Omit that flag. "tallyvault key new" creates further keys.`)
		}
	}
	if result.RecoverySheetFile, err = remainingSheet(c.String("recovery-sheet"), n); err != nil {
		return err
	}

	shell.PrintMessage(c, "Node %s already exists in %s. Nothing was changed.\n", n.Name, dir)
	if result.RecoverySheetFile != "" {
		shell.PrintMessage(c, "Its recovery sheet is still in %s: print it, and delete the file.\n", result.RecoverySheetFile)
	} else {
		shell.PrintMessage(c, "Its recovery sheet was issued once, when the node was created, and cannot be issued again.\n")
	}
	return shell.Print(c, result, aboutNode(n, shell.OutputWidth(c)))
}

// differences lists the flags whose values are not those of the node.
func differences(n genesis.Node, want nodedir.NodeAddresses) (found []string) {
	for _, field := range []struct{ flag, has, want string }{
		{"name", n.Name, want.Name},
		{"display-name", n.DisplayName, want.DisplayName},
		{"peer-address", n.PeerAddress, want.PeerAddress},
		{"api-address", n.APIAddress, want.APIAddress},
	} {
		if field.has != field.want {
			found = append(found, fmt.Sprintf("its --%s is %q, not %q", field.flag, field.has, field.want))
		}
	}
	return found
}

// checkKeys opens the keys as serve does. Without a passphrase, encrypted keys pass unopened: their operator may have
// set it after the first run, and may pass it only to the service.
func checkKeys(c *cli.Context, dir string) error {
	encrypted, wanted := false, shell.WantsEncryption(c)
	err := nodedir.Check(dir, func(prompt string) (string, error) {
		encrypted = true
		if !wanted {
			return "", errors.New("no passphrase")
		}
		return shell.Passphrases(c).Ask(prompt)
	})
	change := "To change that, run: tallyvault key set-passphrase --dir " + phrase.Quote(dir)
	switch {
	case encrypted && !wanted:
		return nil
	case errors.Is(err, keyfile.ErrPassphrase):
		return shell.WithAdvice(fmt.Errorf("the node in %s exists, but its keys have another passphrase", dir), "%s", change)
	case err == nil && wanted && !encrypted:
		return shell.WithAdvice(fmt.Errorf("the node in %s exists, but its keys are not encrypted", dir), "%s", change)
	}
	return err
}

// remainingSheet returns path if that file still has the node's recovery sheet, and "" if there is no file.
func remainingSheet(path string, n genesis.Node) (string, error) {
	if path == "" {
		return "", nil
	}
	key, err := readSheet(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	if err := recoverysheet.Check(key, n); err != nil {
		return "", shell.WithAdvice(fmt.Errorf("%s belongs to another node: %w", path, err), "Move that file away, or omit --recovery-sheet.")
	}
	return path, nil
}
