package keys

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/internal/limited"
)

func keyNewCommand() *cli.Command {
	return &cli.Command{
		Name:  "new",
		Usage: "create a key pair, or enroll a key from ssh-agent",
		Description: `Writes the private key to FILE, readable only by you, and the public key to the same name with
the extension .json. Existing files are not overwritten. Send the public key file to the person
who creates the genesis or registers you, and keep the private one.

For a cluster that has no genesis yet:

   tallyvault key new --principal alice --role admin --out alice.key

For an existing cluster, pass its genesis:

   tallyvault key new --principal pv-1 --role provider --genesis genesis.json --out pv-1.key

--ssh uses an Ed25519 key from ssh-agent, for example in a hardware token, and writes only
alice.json. From then on, pass the .pub file as --key. An OpenSSH private key file works too. The
agent first signs harmless probes: a token that cannot sign the role's commands is refused.

   tallyvault key new --principal alice --role admin --ssh id_ed25519.pub

With --paper it also prints a second key, which is saved nowhere. Write it down or print it, and
store it separately. With --json, it is in the field paper_key. The public key file contains the
public half of both, so both are registered. The second key can replace a lost one without the
admins' approval. If you already have a key, omit --out and --ssh to create only the paper key.`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "principal", Usage: "`NAME` of the person or device that owns the key"},
			shell.DisplayNameFlag("the principal"),
			shell.ChoiceFlag(cli.StringFlag{Name: "role", Usage: "`ROLE` of the principal"},
				genesis.RoleAdmin, genesis.RoleOracle, genesis.RoleProvider, genesis.RolePayer, genesis.RoleAuditor),
			shell.OutFlag("the private key"), sshFlag(),
			&cli.BoolFlag{Name: "paper", Usage: "print a second key to keep on paper"},
			&cli.BoolFlag{Name: "encrypt", Aliases: []string{"passphrase"}, Usage: "encrypt the private key with a passphrase"},
			shell.PassphraseFlag(), shell.TypedJSONFlag(),
		}, clusterIDFlags()...),
		Before: shell.NeedsAnd(checkKeyNew),
		Action: keyNew,
	}
}

func sshFlag() cli.Flag {
	return &cli.StringFlag{Name: "ssh", Usage: "use the ssh-agent key in this .pub `FILE` instead of a new key"}
}

func checkKeyNew(c *cli.Context) error {
	switch {
	case c.IsSet("ssh") && c.Bool("encrypt"):
		return shell.Usage("--encrypt is for a new private key file, and --ssh writes none")
	case c.IsSet("ssh"), c.Bool("paper") && (c.IsSet("genesis") || c.IsSet("cluster")):
		return shell.RequireFlags(c, "principal", "role")
	}
	return shell.RequireFlags(c, "principal", "role", "out")
}

func keyNew(c *cli.Context) error {
	cluster, err := clusterOf(c)
	if err != nil {
		return err
	}
	owner := publickey.File{Cluster: cluster, Principal: c.String("principal"), Role: c.String("role"), DisplayName: c.String("display-name")}
	var key newKey
	switch {
	case c.IsSet("ssh"):
		key, err = adoptSSHKey(c, owner)
	case !c.IsSet("out"):
		key, err = createOnPaper(c, owner)
	default:
		key, err = createFiles(c, owner, c.String("out"))
	}
	if err != nil {
		return err
	}
	return key.print(c, c.Bool("json"))
}

// newKey is the JSON output for a key whose public key file was written.
type newKey struct {
	KeyID      string `json:"key_id"`
	Principal  string `json:"principal"`
	Role       string `json:"role"`
	PublicFile string `json:"public_file"`
	KeyFile    string `json:"key_file,omitempty"`  // the value for --key; absent if the only key is on paper
	PaperKey   string `json:"paper_key,omitempty"` // secret, and saved nowhere else

	primary string   // describes the key for which the paper key is the backup
	written []string // the new files
}

func newKeyOf(s publickey.File, public string) newKey {
	return newKey{KeyID: s.KeyID().String(), Principal: s.Principal, Role: s.Role, PublicFile: public, written: []string{public}}
}

// Create writes a new private key to a file, and its public key file beside it. owner lacks only the key.
// It prints no JSON, because the calling command has its own result.
func Create(c *cli.Context, owner publickey.File, private string) error {
	key, err := createFiles(c, owner, private)
	if err != nil {
		return err
	}
	return key.print(c, false)
}

func createFiles(c *cli.Context, owner publickey.File, private string) (newKey, error) {
	public := publicBeside(private)
	if public == private {
		return newKey{}, shell.Usage("--out %s is the name of the public key file: choose another one for the private key, such as %s", private, strings.TrimSuffix(private, ".json")+".key")
	}
	key, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
	if err != nil {
		return newKey{}, err
	}
	s, paper, err := prove(owner, keyfile.SignerOf(key), c.Bool("paper"))
	if err != nil {
		return newKey{}, err
	}
	passphrase, err := shell.NewPassphrase(c, "Passphrase for "+private)
	if err := cmp.Or(err, checkAbsent(public, "--out")); err != nil {
		return newKey{}, err
	}
	if err := keyfile.Write(private, key, passphrase); err != nil {
		return newKey{}, err
	}
	if err := shell.CreateFile(public, s.Format()); err != nil {
		return newKey{}, err
	}
	shell.PrintMessage(c, "Created key %s of %s %s.\n  private  %s  keep it secret: anyone who has it can act as %s\n  public   %s  send it to the admins\n",
		s.KeyID(), s.Role, s.Principal, private, s.Principal, public)
	created := newKeyOf(s, public)
	created.KeyFile, created.PaperKey = private, paper
	created.primary, created.written = private, []string{private, public}
	return created, nil
}

// adoptSSHKey writes the public key file for the key in --ssh. If --out names a key file, that gets a copy
// of the .pub file, so that it works as --key.
func adoptSSHKey(c *cli.Context, owner publickey.File) (newKey, error) {
	source, out := c.String("ssh"), cmp.Or(c.String("out"), owner.Principal+".json")
	public, use := publicBeside(out), source
	written := []string{public}
	key, err := shell.ReadKey(c, source)
	if err := cmp.Or(err, checkAbsent(public, "--out")); err != nil {
		return newKey{}, err
	}
	if err := probeForRole(c, key, owner); err != nil {
		return newKey{}, err
	}
	s, paper, err := prove(owner, key, c.Bool("paper"))
	if err != nil {
		return newKey{}, err
	}
	if out != public && out != source && key.InAgent {
		line, err := limited.ReadSmall(source)
		if use, written = out, append(written, out); err == nil {
			err = shell.CreateFile(out, line)
		}
		if err != nil {
			return newKey{}, err
		}
	}
	if err := shell.CreateFile(public, s.Format()); err != nil {
		return newKey{}, err
	}
	shell.PrintMessage(c, "Proved key %s for %s %s. No secret was written.\n  public   %s  send it to the admins\n  to sign  --key %s\n",
		s.KeyID(), s.Role, s.Principal, public, phrase.Quote(use))
	adopted := newKeyOf(s, public)
	adopted.KeyFile, adopted.PaperKey = use, paper
	adopted.primary, adopted.written = "the key of "+source, written
	return adopted, nil
}

// createOnPaper prints a key for somebody who has another one, and writes only its public key file.
func createOnPaper(c *cli.Context, owner publickey.File) (newKey, error) {
	key, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
	if err != nil {
		return newKey{}, err
	}
	s, _, err := prove(owner, keyfile.SignerOf(key), false)
	public := owner.Principal + "-paper.json"
	if err == nil {
		err = shell.CreateFile(public, s.Format())
	}
	if err != nil {
		return newKey{}, err
	}
	shell.PrintMessage(c, "Created key %s of %s %s. It works once the admins have run: tallyvault key register %s --post\n", s.KeyID(), s.Role, s.Principal, phrase.Quote(public))
	created := newKeyOf(s, public)
	created.PaperKey, created.primary = key.Text(s.Principal+", on paper"), "your key"
	return created, nil
}

// prove returns the public key file of a key. With paper, it also returns the text of a second key.
func prove(owner publickey.File, key keyfile.Signer, paper bool) (s publickey.File, second string, err error) {
	s, err = publickey.NewNamed(key, owner.Cluster, owner.Principal, owner.Role, owner.DisplayName)
	if err != nil && !keysign.Failed(err) {
		err = shell.Usage("%v", err)
	}
	if err != nil || !paper {
		return s, "", err
	}
	spare, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
	if err == nil {
		err = s.AddPaperKey(key, spare.Ed25519())
	}
	return s, spare.Text(s.Principal + ", on paper"), err
}

// print writes the result. If that loses a paper key, it removes the new files, so that the admins cannot register the lost key.
func (k newKey) print(c *cli.Context, asJSON bool) (err error) {
	defer shell.CatchClosedPipe()()
	switch {
	case asJSON && k.PaperKey != "":
		shell.PrintMessage(c, "\nThe second key of %s is saved nowhere: it is only in the field paper_key. Print it, and keep the paper away from this machine.\n", k.Principal)
		err = shell.PrintJSON(c, k)
	case asJSON:
		return shell.PrintJSON(c, k)
	case k.PaperKey != "":
		shell.PrintMessage(c, "\nThe second key of %s is saved nowhere. Copy or print these five lines now, and keep the paper away from this machine. If you lose %s, type them into a file and use that as your key.\n\n", k.Principal, k.primary)
		err = shell.Printf(c, "%s", k.PaperKey)
	}
	if err != nil {
		for _, path := range k.written {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}

// PublicFileOf reads the public key file that [Create] has written beside a private key.
func PublicFileOf(private string) (publickey.File, error) {
	return publickey.ReadFile(publicBeside(private))
}

func publicBeside(private string) string {
	return strings.TrimSuffix(private, filepath.Ext(private)) + ".json"
}

func checkAbsent(path, flag string) error {
	if _, err := os.Lstat(path); err == nil {
		return shell.WithAdvice(fmt.Errorf("%s exists already and is not overwritten", path), "Name another file with %s.", flag)
	}
	return nil
}
