package node

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/backup"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

const discardFlag = "discard-second-history"

const startFromOriginal = "make the start only from nodes with the original history (runbooks/recover-committee.md#two-histories)."

var errSecondHistory = errors.New("this node has a second history, and the new era discards what it accepted")

// checkOriginal reports whether an old node has the proof of a fork. It then refuses a start without the original history.
func checkOriginal(old string, view *fsm.View, start *journal.Journal) (forked bool, err error) {
	fork, err := cluster.ReadFork(old, view.Genesis().Origin(), view.PolicyAt)
	if fork == nil || includes(start, view, fork.Original.Checkpoint) {
		return fork != nil, err
	}
	return true, shell.WithAdvice(fmt.Errorf("the committee has two histories, and the start lacks final records of the original one, which is on %s",
		cmp.Or(phrase.List(fork.Keepers, "and"), "a node that was not restored")), "Sign nothing, and %s", startFromOriginal)
}

// checkNewStart applies checkOriginal to a start and all nodes from which it was chosen.
func checkNewStart(start string, view *fsm.View, nodes []string) error {
	j, err := journal.OpenReadOnly(backup.Journal(start))
	if err != nil {
		return err
	}
	defer func() { _ = j.Close() }()
	for _, node := range nodes {
		if _, err := checkOriginal(node, view, j); err != nil {
			return err
		}
	}
	return nil
}

// discardSecondHistory lists what an old node has accepted apart from the start, and requires the signer's consent.
// It replays a copy of the node, because a crash may have cut its journal short.
func (s *startDir) discardSecondHistory(c *cli.Context, old string, view *fsm.View, start *journal.Journal) error {
	copied := filepath.Join(old, "second-history.tmp")
	if err := errors.Join(os.RemoveAll(copied), os.Mkdir(copied, 0o700)); err != nil { // an interrupted run leaves it
		return err
	}
	defer func() { _ = os.RemoveAll(copied) }()
	node, _, done, err := bestSurvivor([]string{old}, copied)
	defer func() { _ = done() }()
	if err != nil {
		return err
	}
	progress := shell.NewProgress(c)
	list := &discardedRecords{start: start, describer: words.Describer{Genesis: view.Genesis(), Money: view.Money().Phrase(), Now: time.Now()}}
	err = node.Rerun(c.Context, old, view.Genesis(), progress.Show, list.add)
	progress.End()
	if err != nil {
		return fmt.Errorf("reading the second history in %s: %w", old, err)
	}
	s.secondHistory = list.String()
	if !c.Bool("json") {
		err = shell.Prosef(c, "%s", s.secondHistory)
	} else if shell.OnTerminal(c.App.ErrWriter) { // the JSON comes after the question
		shell.PrintMessage(c, "%s", s.secondHistory)
	}
	if err != nil || c.Bool(discardFlag) {
		return err
	}
	return shell.WithAdvice(errSecondHistory,
		"Send the list to the admins, then add --%s (runbooks/recover-committee.md#two-histories).", discardFlag)
}

// discardedRecords describes the entries of a second history that the start lacks.
type discardedRecords struct {
	start     *journal.Journal
	describer words.Describer

	parted            bool // a leaf has differed from that of the start
	payouts, commands strings.Builder
	readings          uint64 // commands with readings or votes on them, which are too many to list
}

func (d *discardedRecords) add(r *fsm.Result) error {
	for i := 0; i < len(r.Leaves) && !d.parted; i++ {
		original, err := d.start.Leaf(r.FirstLeaf + uint64(i))
		if err != nil {
			return fmt.Errorf("this node continues the start, so make the start from it: %w", err)
		}
		d.parted = !bytes.Equal(original, r.Leaves[i])
	}
	if !d.parted {
		return nil
	}
	for _, receipt := range r.Receipts {
		if _, ok := receipt.Body.(*fsm.WithdrawalReceipt); ok {
			d.describe(&d.payouts, r, receipt.Leaf)
		}
	}
	for _, o := range r.Outcomes {
		switch {
		case o.Refusal != nil:
		case o.Type == fsm.TypeSubmitReading, o.Type == fsm.TypeSubmitReadings, o.Type == fsm.TypeAttest:
			d.readings++
		default:
			d.describe(&d.commands, r, o.Leaf)
		}
	}
	return nil
}

func (d *discardedRecords) describe(to *strings.Builder, r *fsm.Result, leaf uint64) {
	text, err := d.describer.Leaf(r.Leaves[leaf-r.FirstLeaf])
	if err != nil {
		text = fmt.Sprintln(err)
	}
	fmt.Fprintf(to, "Leaf %d: %s\n", leaf, text)
}

func (d *discardedRecords) String() string {
	const none = "None.\n\n"
	return fmt.Sprintf("Payouts and withdrawals of the second history, which the bank may have paid:\n\n%s"+
		"Commands that the second history accepted:\n\n%sNot listed: %s with readings or votes of oracles.\n",
		cmp.Or(d.payouts.String(), none), cmp.Or(d.commands.String(), none), phrase.Count(d.readings, "command"))
}
