package keyfile

import (
	"crypto/subtle"
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

// PassphraseEnv is the environment variable with the passphrase.
const PassphraseEnv = "TALLYVAULT_PASSPHRASE"

// ErrNoTerminal means that a passphrase needs a prompt, and the process has no terminal.
var ErrNoTerminal = errors.New("there is no terminal to ask for a passphrase")

// Passphrases reads passphrases from a file, else from the environment, else from a person
// at the terminal. The zero value uses the environment of the process and its controlling
// terminal.
type Passphrases struct {
	// File has the passphrase in its first line. The rule for secret files applies to it. It is
	// optional.
	File string

	// NoPrompt forbids the question on the terminal.
	NoPrompt bool

	// Getenv reads the environment. Nil means os.Getenv.
	Getenv func(string) string

	// Terminal opens the terminal for the question. Nil means the controlling terminal, which
	// works even if standard input is a pipe.
	Terminal func() (terminal.Console, error)
}

// Ask returns the passphrase of an existing file. It fits the ask argument of [Read].
func (p Passphrases) Ask(prompt string) (string, error) {
	if passphrase, found, err := p.unattended(); found || err != nil {
		return passphrase, err
	}
	return p.atTerminal(prompt + ": ")
}

// AskNew returns the passphrase for a new file. A person must type it twice. An empty one
// means no encryption, if the caller accepts that.
func (p Passphrases) AskNew(prompt string) (string, error) {
	if passphrase, found, err := p.unattended(); found || err != nil {
		return passphrase, err
	}
	return p.atTerminal(prompt+": ", "Repeat the passphrase: ")
}

// unattended returns the passphrase from the file or the environment, if there is one.
func (p Passphrases) unattended() (passphrase string, found bool, err error) {
	if p.File != "" {
		content, err := keytext.ReadSecret(p.File)
		if err != nil {
			return "", false, fmt.Errorf("reading the passphrase file: %w", err)
		}
		line, _, _ := strings.Cut(string(content), "\n")
		if line = strings.TrimSuffix(line, "\r"); line == "" {
			return "", false, fmt.Errorf("reading the passphrase file: the first line of %s is empty", p.File)
		}
		return line, true, nil
	}
	getenv := p.Getenv
	if getenv == nil {
		getenv = os.Getenv
	}
	passphrase = getenv(PassphraseEnv)
	if passphrase == "" && p.NoPrompt {
		return "", false, errors.New("none was given")
	}
	return passphrase, passphrase != "", nil
}

// atTerminal shows the prompts one after another, without echo. All answers must be equal.
func (p Passphrases) atTerminal(prompts ...string) (answer string, err error) {
	open := p.Terminal
	if open == nil {
		open = terminal.Open
	}
	console, err := open()
	if err != nil {
		return "", fmt.Errorf("%w (set %s or use --passphrase-file): %w", ErrNoTerminal, PassphraseEnv, err)
	}
	defer console.Close()
	for i, prompt := range prompts {
		next, err := askOnce(console, prompt)
		if err != nil {
			return "", err
		}
		if i > 0 && subtle.ConstantTimeCompare([]byte(next), []byte(answer)) == 0 {
			return "", errors.New("the two passphrases differ")
		}
		answer = next
	}
	return answer, nil
}

func askOnce(console terminal.Console, prompt string) (string, error) {
	if _, err := fmt.Fprint(console.Screen, prompt); err != nil {
		return "", fmt.Errorf("asking for a passphrase: %w", err)
	}
	answer, err := term.ReadPassword(int(console.Keyboard.Fd()))
	if err != nil {
		return "", fmt.Errorf("reading a passphrase from the terminal: %w", err)
	}
	// The terminal did not echo the line end.
	if _, err := fmt.Fprintln(console.Screen); err != nil {
		return "", fmt.Errorf("asking for a passphrase: %w", err)
	}
	return string(answer), nil
}
