package verify

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/mirror"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func MirrorCommand() *cli.Command {
	return &cli.Command{
		Name:      "mirror",
		Usage:     "write the journal's hashes as a static site",
		ArgsUsage: "DIR",
		Description: `Writes the newest checkpoint, its policy and the tiles of hashes (c2sp.org/tlog-tiles),
and verifies all of them. With this copy everybody can check that the journal only grows,
without a node. It shows when records were made, and nothing of their content. No key is
needed. Run it again to add what is new. Each run also checks all older tiles on the disk,
and fetches a corrupt or missing one again:

   tallyvault mirror /var/www/journal --genesis genesis.json

--entries adds the records themselves, which programs such as tessera's fsck need. They
contain everybody's readings and payees, so that copy is PRIVATE: never put it on a public
server. It takes the key of an auditor or an admin:

   tallyvault mirror /srv/journal-private --entries \
      --genesis genesis.json --key auditor.key`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "entries", Usage: "add everybody's records, for a private copy"}, shell.ReaderKeyFlag(), shell.JSONFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.Needs("genesis"),
		Action: writeMirror,
	}
}

// writtenMirror is the JSON output of mirror.
type writtenMirror struct {
	Dir        string   `json:"dir"`
	Private    bool     `json:"private"`
	Leaves     uint64   `json:"leaves"`
	Added      uint64   `json:"added"`
	CosignedBy []string `json:"cosigned_by"`
	Repaired   []string `json:"repaired,omitempty"`
}

func writeMirror(c *cli.Context) error {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	journal, err := node.WitnessedJournal(c.Context, c.Duration("timeout")) // --timeout limits each request
	if err != nil {
		return err
	}
	progress := shell.NewProgress(c)
	m := &mirror.Mirror{Dir: c.Args().First(), Entries: c.Bool("entries"), Source: journal, Note: journal.Checkpoint(), Progress: progress.Show}
	chain, err := client.Read(ctx, node, api.GetPolicy, nil)
	if err != nil {
		return fmt.Errorf("fetching the policy chain: %w", err)
	}
	cosigners, err := verifyMirrored(m, g, chain)
	if err != nil {
		return fmt.Errorf("verifying the checkpoint: %w", err)
	}
	m.PolicyFor = func(note, chain []byte) ([]byte, error) { return mirroredPolicy(g, note, chain) }
	written, err := m.Write(c.Context)
	progress.End()
	printRepaired(c, written.Repaired)
	if err != nil {
		return explainMirror(fmt.Errorf("writing the mirror: %w", err))
	}
	return printMirror(c, writtenMirror{m.Dir, m.Entries, m.Checkpoint.Size, m.Checkpoint.Size - written.Before, cosigners, written.Repaired})
}

func printRepaired(c *cli.Context, files []string) {
	if len(files) == 0 {
		return
	}
	shell.WarnOfInput(c, "repaired %s of the mirror that were corrupt or missing. Check its disk, and who can write there.\n  %s",
		phrase.Count(uint64(len(files)), "file"), strings.Join(words.FirstOf(files, words.ShownProblems), "\n  "))
}

// mirroredPolicy verifies the note and the chain that a mirror has stored, and returns their policy.
func mirroredPolicy(g *genesis.Signed, note, stored []byte) ([]byte, error) {
	var chain api.PolicyChain
	if err := json.Unmarshal(stored, &chain); err != nil {
		return nil, err
	}
	m := &mirror.Mirror{Note: note}
	_, err := verifyMirrored(m, g, chain)
	return m.Policy, err
}

// verifyMirrored verifies the note of a mirror, and adds its checkpoint, its policy, and the verified part of the chain.
func verifyMirrored(m *mirror.Mirror, g *genesis.Signed, chain api.PolicyChain) (cosigners []string, err error) {
	if err := g.CheckSigned(); err != nil {
		return nil, err
	}
	history, err := chain.History(g)
	if err != nil {
		return nil, err
	}
	if m.Checkpoint, cosigners, err = history.VerifyCheckpoint(m.Note); err != nil {
		return nil, err
	}
	outside, err := chain.Outside()
	if err != nil {
		return nil, err
	}
	all, err := chain.AllOutside()
	if err != nil {
		return nil, err
	}
	_, witnesses, err := all.VerifyCheckpoint(m.Note)
	if err != nil {
		return nil, err
	}
	m.Chain, err = json.Marshal(api.PolicyChain{Genesis: g.Envelope.JSON(), Hash: hex.EncodeToString(g.Hash[:]), Changes: []api.PolicyChange{}, Chain: chain.Chain})
	m.Policy = history.In(m.Checkpoint.Origin)(m.Checkpoint.Size).FormatWith(outside)
	return append(cosigners, witnesses...), err
}

func explainMirror(err error) error {
	switch {
	case errors.Is(err, mirror.ErrOtherHistory):
		return shell.WithAdvice(err, "Keep the directory: it is unchanged. Unless it is the mirror of another cluster, its file checkpoint is corrupt, "+
			"or records were lost in a recovery, that checkpoint proves that the committee has signed two histories. Begin a new mirror in another directory.")
	case errors.Is(err, mirror.ErrForged):
		return shell.WithAdvice(err, "Use another node with --api URL, and report this one to its operator.")
	}
	return err
}

func printMirror(c *cli.Context, m writtenMirror) error {
	if m.Private {
		shell.PrintMessage(c, "This copy is PRIVATE: it contains everybody's readings and payees. Do not put it on a public web server.\n")
	} else {
		shell.PrintMessage(c, "The copy has hashes, public keys and the genesis with its names, as nodes show them to everybody. Any web server can host it.\n")
	}
	return shell.PrintProse(c, m, fmt.Sprintf("%s mirrors %s, %d of them new, cosigned by %s.\n", m.Dir, phrase.Count(m.Leaves, "record"), m.Added, strings.Join(m.CosignedBy, ", ")))
}
