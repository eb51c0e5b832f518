package welcome

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sshkey"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/keys"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// forms has the work of each button of each step. After an error, the step stays the same.
var forms = map[step]map[string]func(*Steps, *http.Request) error{
	stepGenesis:  {"genesis": (*Steps).chooseGenesis},
	stepCompare:  {"same": (*Steps).acceptGenesis, "other-genesis": backTo(stepGenesis)},
	stepKey:      {"create": (*Steps).createKey, "choose": (*Steps).chooseKey, "stored": (*Steps).chooseStoredKey, "other-genesis": backTo(stepGenesis)},
	stepUnlock:   {"unlock": (*Steps).unlock, "other-key": backTo(stepKey)},
	stepRegister: {"name": (*Steps).nameKey, "enter": (*Steps).enter, "other-key": backTo(stepKey)},
}

func backTo(earlier step) func(*Steps, *http.Request) error {
	return func(s *Steps, _ *http.Request) error {
		s.step, s.key, s.returning = earlier, keyfile.Signer{}, false
		return nil
	}
}

// upload returns the file of a form, which the guard has read into memory.
func upload(r *http.Request) (name string, content []byte, err error) {
	file, header, err := r.FormFile("file")
	if err != nil {
		return "", nil, errors.New("no file was chosen")
	}
	defer file.Close() //nolint:errcheck // it is in memory
	if header.Size > genesis.MaxFile {
		return "", nil, errors.New("this file is too large for a genesis or a key")
	}
	content, err = limited.Read(file, header.Filename, genesis.MaxFile)
	return header.Filename, content, err
}

// wrongFile returns the mistake of a file that a parser has refused. wanted is the kind that the form takes.
func wrongFile(content []byte, wanted, next string, err error) error {
	cause := fmt.Sprintf("This file cannot be used as a %s.", wanted)
	if kind := smallfile.Kind(content); kind != "" && !strings.Contains(kind, wanted) {
		return mistake(fmt.Sprintf("%s It looks like %s.", cause, kind), next, nil)
	}
	return mistake(cause, next, err)
}

func (s *Steps) chooseGenesis(r *http.Request) error {
	const next = "Choose the file that the admins sent you. Its usual name is genesis.json."
	name, content, err := upload(r)
	if err != nil {
		return shell.WithAdvice(err, next)
	}
	g, err := shell.ParseGenesis(name, content)
	if err != nil {
		return wrongFile(content, "genesis", next, err)
	}
	if err := g.CheckSigned(); err != nil {
		return mistake("This genesis is not signed by all its nodes.", "Ask the admins for the finished file.", err)
	}
	s.step, s.genesis = stepCompare, g
	return nil
}

func (s *Steps) acceptGenesis(*http.Request) error {
	path, err := store(s.genesis, "genesis", jsonEnding, s.genesis.File())
	if err != nil {
		return err
	}
	s.step, s.genesisPath = stepKey, path
	return nil
}

// ownerOf returns the name and the role in a form.
func ownerOf(r *http.Request) publickey.File {
	return publickey.File{
		Principal:   strings.TrimSpace(r.PostFormValue("principal")),
		DisplayName: strings.TrimSpace(r.PostFormValue("display-name")),
		Role:        r.PostFormValue("role"),
	}
}

func (s *Steps) checkedOwner(r *http.Request) (publickey.File, error) {
	owner := ownerOf(r)
	owner.Cluster = s.genesis.Cluster
	if err := owner.CheckOwner(); err != nil {
		return owner, mistake("A name or the role cannot be used.", "Correct it, and send the form again.", err)
	}
	for _, founder := range s.genesis.Principals {
		if founder.Principal == owner.Principal && founder.Role != owner.Role {
			return owner, mistake(fmt.Sprintf("This name belongs to the %s %s.", founder.Role, founder.Principal), "Choose another name, or your own role.", nil)
		}
	}
	return owner, nil
}

func (s *Steps) createKey(r *http.Request) error {
	owner, err := s.checkedOwner(r)
	if err != nil {
		return err
	}
	passphrase := r.PostFormValue("new-passphrase")
	switch {
	case passphrase == "":
		return mistake("The passphrase is empty.", "No key was created. Type a passphrase into both fields.", nil)
	case passphrase != r.PostFormValue("repeated"):
		return mistake("The two passphrases differ.", "No key was created. Type both again.", nil)
	}
	// The role keeps the name apart from that of the genesis, and from those that Windows reserves, such as "con".
	path, _, err := place(s.genesis, owner.Role+"-"+owner.Principal, keyEnding, nil)
	if err != nil {
		return err
	}
	c := shell.As(s.c, shell.Identity{Genesis: s.genesisPath, Key: path, Passphrase: passphrase})
	if err := keys.Create(c, owner, path); err != nil {
		return err
	}
	return s.openKey(path, passphrase)
}

// chooseKey stores a copy of a key file, after it has opened the key in memory.
func (s *Steps) chooseKey(r *http.Request) error {
	const next = "Choose your private key file. Its name usually ends in .key."
	name, content, err := upload(r)
	if err != nil {
		return shell.WithAdvice(err, next)
	}
	content = withPlainLines(content)
	passphrase := r.PostFormValue("passphrase")
	key, err := keyfile.Parse(name, content, func(string) (string, error) { return passphrase, nil })
	switch {
	case isWrongPassphrase(err):
		return mistake(wrongPassphrase, "Choose the file again, and type its passphrase.", nil)
	case err != nil:
		return wrongFile(content, "private key", next, err)
	case key.Kind != keyfile.Ed25519:
		return mistake("This key cannot sign.", next, nil)
	}
	path, err := store(s.genesis, stemOf(keyfile.SignerOf(key)), keyEnding, content)
	if err != nil {
		return err
	}
	return s.openKey(path, passphrase)
}

// withPlainLines restores the line ends of a key's text, which an editor or a password manager may have changed.
func withPlainLines(content []byte) []byte {
	if !utf8.Valid(content) {
		return content
	}
	var plain []byte
	for line := range bytes.Lines(bytes.TrimSpace(bytes.TrimPrefix(content, []byte("\ufeff")))) {
		plain = fmt.Appendf(plain, "%s\n", bytes.TrimSpace(line))
	}
	return plain
}

func (s *Steps) chooseStoredKey(r *http.Request) error {
	path := r.PostFormValue("stored")
	switch {
	case !slices.Contains(storedKeys(s.genesis), path):
		return mistake("This key is no longer on this computer.", "Choose another one, or create a key.", nil)
	case !isEncrypted(path):
		return s.openKey(path, "")
	}
	s.step, s.keyPath = stepUnlock, path
	return nil
}

const wrongPassphrase = "The passphrase does not open this key." //nolint:gosec // a message

func isWrongPassphrase(err error) bool {
	return errors.Is(err, keyfile.ErrPassphrase) || errors.Is(err, sshkey.ErrPassphrase)
}

func (s *Steps) unlock(r *http.Request) error {
	err := s.openKey(s.keyPath, r.PostFormValue("passphrase"))
	if isWrongPassphrase(err) {
		return mistake(wrongPassphrase, "Check Caps Lock and the language of your keyboard, and type it again.", nil)
	}
	return err
}

// openKey opens a key, connects with it, and saves it for later starts.
func (s *Steps) openKey(path, passphrase string) error {
	if !isEncrypted(path) {
		passphrase = "" // nothing has checked it, so a rotation must not encrypt with it
	}
	c := shell.As(s.c, shell.Identity{Genesis: s.genesisPath, Key: path, Passphrase: passphrase})
	key, err := shell.ReadKey(c, path)
	if err != nil {
		return err
	}
	if err := s.config.Connect(c); err != nil {
		return err
	}
	if !s.returning {
		if err := shell.SaveKey(c); err != nil {
			return err
		}
	}
	s.step, s.keyPath, s.key = stepRegister, path, key
	return nil
}

// nameKey writes the public key file of a key that came without one.
func (s *Steps) nameKey(r *http.Request) error {
	owner, err := s.checkedOwner(r)
	if err != nil {
		return err
	}
	public, err := publickey.NewNamed(s.key, owner.Cluster, owner.Principal, owner.Role, owner.DisplayName)
	if err != nil {
		return err
	}
	_, err = store(s.genesis, owner.Role+"-"+owner.Principal, jsonEnding, public.Format())
	return err
}

func (s *Steps) enter(*http.Request) error {
	s.ended.Store(true)
	return nil
}
