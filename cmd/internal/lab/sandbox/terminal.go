package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/child"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// The files of a second terminal.
const (
	envFile     = "env"
	settingsDir = "settings"
	programDir  = "bin"
)

// envScript is the text of envFile. Variables count before saved values, so those of a real cluster must go.
const envScript = `# Connects this shell to the sandbox. Read it with a dot: . ./env
cd %[1]s || return
unset $(env | sed -n 's/^\(TALLYVAULT_[A-Z_]*\)=.*/\1/p' | grep -v '^TALLYVAULT_TEST_') %[2]s
export %[2]s=%[3]s
export PATH=%[4]s:"$PATH"
echo 'This terminal now uses the sandbox, and is in its directory.'
`

// connectCommand returns the command with which a terminal reaches the sandbox, from any directory.
func connectCommand(dir string) string {
	return ". " + phrase.Quote(filepath.Join(dir, envFile))
}

// prepareTerminal writes the files of a second terminal. The person's own saved values are not touched.
func prepareTerminal(ctx context.Context, sh Shell) error {
	if err := saveCluster(ctx, sh); err != nil {
		return err
	}
	// After "go run", the program is on no PATH.
	if err := os.MkdirAll(sh.path(programDir), 0o700); err != nil {
		return err
	}
	if err := link(sh.Program, sh.path(programDir, "tallyvault")); err != nil {
		return err
	}
	return sh.write(envFile, fmt.Sprintf(envScript,
		phrase.Quote(sh.Dir), settings.DirVariable, phrase.Quote(sh.path(settingsDir)), phrase.Quote(sh.path(programDir))))
}

// saveCluster saves the sandbox for its terminals. A key that the person has saved there stays.
func saveCluster(ctx context.Context, sh Shell) error {
	args := []string{"use", "--genesis", sh.path(genesisFile)}
	for _, url := range sh.URLs {
		args = append(args, "--api", url)
	}
	if !hasSavedKey(sh) {
		args = append(args, "--key", sh.path(sh.newestKey(firstAdmin)))
	}
	_, err := output(ctx, child.Command(sh.Program, sh.path(settingsDir), args...))
	return err
}

func hasSavedKey(sh Shell) bool {
	saved, err := settings.ReadSavedIn(sh.path(settingsDir))
	if err != nil || saved.Genesis != sh.path(genesisFile) {
		return false
	}
	_, err = os.Stat(saved.Key)
	return err == nil
}

// link makes a symbolic link, or replaces it in one step.
func link(target, path string) error {
	if filepath.Clean(target) == path {
		return nil
	}
	next := path + ".new"
	if err := os.Remove(next); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Symlink(target, next); err != nil {
		return err
	}
	return os.Rename(next, path)
}
