package sandbox

import (
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/child"
	"github.com/tallyvault/tallyvault/internal/wait"
)

const (
	// patience bounds each wait. A healthy committee needs a fraction of it.
	patience = 2 * time.Minute
	// pollEvery is the time between two checks while waiting.
	pollEvery = 200 * time.Millisecond
)

// BothAdmins ends a multisig command: it is signed by enough admins, and sent.
const BothAdmins = " --key ann.key --key ben.key --submit --yes"

// Shell runs commands of this program in a directory. They get none of the person's settings.
// A line is split at its spaces, so it must contain no text of the person, such as a path.
type Shell struct {
	Program string
	Dir     string // an absolute path
	// URLs are the addresses of the nodes' APIs. Without them, those of the genesis count.
	URLs []string
	// Echo, if set, gets each line that is run or started.
	Echo func(line string)
}

func (s Shell) path(names ...string) string {
	return filepath.Join(s.Dir, filepath.Join(names...))
}

func (s Shell) has(name string) bool {
	_, err := os.Lstat(s.path(name))
	return err == nil
}

func (s Shell) command(line string) *exec.Cmd {
	if s.Echo != nil {
		s.Echo(line)
	}
	cmd := child.Command(s.Program, s.path("no-settings"), strings.Fields(line)...)
	cmd.Dir = s.Dir
	if s.has(genesisFile) {
		cmd.Env = append(cmd.Env, "TALLYVAULT_GENESIS="+genesisFile, "TALLYVAULT_API="+strings.Join(s.URLs, ","))
	}
	return cmd
}

// Output runs a command, and returns its standard output.
func (s Shell) Output(ctx context.Context, line string) (string, error) {
	return output(ctx, s.command(line))
}

func output(ctx context.Context, cmd *exec.Cmd) (string, error) {
	var result, messages bytes.Buffer
	cmd.Stdout, cmd.Stderr = &result, &messages
	process, err := child.Start(cmd)
	if err != nil {
		return "", err
	}
	stop := context.AfterFunc(ctx, func() { _ = process.Kill() }) // Wait reports the end
	defer stop()
	if err := process.Wait(); err != nil {
		return "", fmt.Errorf("%s: %w:\n%s%s", strings.Join(cmd.Args, " "), err, &result, &messages)
	}
	return result.String(), nil
}

// Run runs commands in order, up to the first that fails.
func (s Shell) Run(ctx context.Context, lines ...string) error {
	for _, line := range lines {
		if _, err := s.Output(ctx, line); err != nil {
			return err
		}
	}
	return nil
}

// Await repeats a command, without an echo, until its output contains a text.
func (s Shell) Await(ctx context.Context, line, text string) error {
	s.Echo = nil
	return await(ctx, func(ctx context.Context) error {
		result, err := s.Output(ctx, line)
		if err == nil && !strings.Contains(result, text) {
			return fmt.Errorf("%q is missing in the output of %s:\n%s", text, line, result)
		}
		return err
	})
}

// await repeats a check until it passes. If the time ends first, the error has the last failure.
func await(ctx context.Context, check func(context.Context) error) (failure error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for range wait.Ticks(ctx, pollEvery) {
		if failure = check(ctx); failure == nil {
			return nil
		}
	}
	return fmt.Errorf("gave up waiting: %w", failure)
}

func (s Shell) write(name, text string) error {
	return os.WriteFile(s.path(name), []byte(text), 0o600)
}

// WriteSheet writes a CSV file.
func (s Shell) WriteSheet(name string, rows [][]string) error {
	var text strings.Builder
	if err := csv.NewWriter(&text).WriteAll(rows); err != nil {
		return err
	}
	return s.write(name, text.String())
}

// newestKey returns the file of a person's key after all her rotations: ann-2.key follows ann.key.
func (s Shell) newestKey(name string) string {
	newest := name + ".key"
	for number := 2; ; number++ {
		next := fmt.Sprintf("%s-%d.key", name, number)
		if !s.has(next) {
			return newest
		}
		newest = next
	}
}

// unusedName returns the name of a file that does not exist yet, since commands overwrite none.
func (s Shell) unusedName(stem, ending string) string {
	name := stem + ending
	for number := 2; s.has(name); number++ {
		name = fmt.Sprintf("%s-%d%s", stem, number, ending)
	}
	return name
}
