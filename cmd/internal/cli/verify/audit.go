package verify

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/agebackup"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/transport/client"
)

func AuditCommand() *cli.Command {
	return &cli.Command{
		Name:  "audit",
		Usage: "replay the whole journal and compare every result",
		Description: `Replays all commands of a journal, compares receipts, Merkle roots and balances, and reports the
first leaf that differs. --journal is the directory of a node that was shut down cleanly, a copy
of it, or the URL of a running node. A URL needs the key of an admin or an auditor. The audit
does not change the journal.

   tallyvault audit --genesis genesis.json \
      --journal /var/lib/tallyvault/journal
   tallyvault audit --genesis genesis.json --key auditor.key \
      --journal https://a.example:8443

The audit needs a checkpoint: the file "checkpoint" beside the journal or, better, one from
another node (--checkpoint). Without one it cannot detect that leaves were truncated or
reordered. --no-checkpoint accepts that risk, and the result reports it.

With --state, the audit saves its result in a file, and the next audit checks only new leaves.
An interrupted audit of a URL then resumes too. Protect that file like the journal: it contains
everybody's data, and the audit trusts it.

   tallyvault audit --genesis genesis.json --key auditor.key \
      --journal https://a.example:8443 --state audit.state

It exits with status 0 if everything matches, and 1 if anything differs or was not compared.`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "journal", Usage: "journal to audit: a directory `DIR` or the URL of a node"},
			&cli.StringFlag{Name: "checkpoint", Usage: "checkpoint `FILE` to compare with (default: the one beside the journal)"},
			&cli.BoolFlag{Name: "no-checkpoint", Usage: "audit a directory without a checkpoint"},
			&cli.StringFlag{Name: "state", Usage: "continue from the result in `FILE` if it exists, and save a clean result there"},
			shell.ReaderKeyFlag(), shell.JSONFlag(),
			&cli.IntFlag{Name: "workers", Usage: "number of processor cores that verify signatures (default: all)"},
		}, shell.ClusterFlags()...),
		Before: shell.Needs("genesis", "journal"),
		Action: func(c *cli.Context) error { return withReceiptAdvice(runAudit(c)) },
	}
}

// withReceiptAdvice names the check that remains for a cluster that this program cannot audit.
func withReceiptAdvice(err error) error {
	if _, old := errors.AsType[*e62c18a4.DataError](err); old {
		return shell.WithAdvice(err, "Its receipts still verify: tallyvault receipt verify --genesis FILE RECEIPT. For a whole audit, use release %s.", e62c18a4.Number)
	}
	return err
}

func runAudit(c *cli.Context) error {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return err
	}
	if shell.IsSaved(c, "genesis") {
		shell.PrintMessage(c, "Auditing against genesis %s of cluster %+q (saved by \"tallyvault use\").\n", g.ShortHash(), g.Name)
	}
	config := audit.Config{Genesis: g, Workers: c.Int("workers"), Resume: c.String("state")}
	var result bytes.Buffer
	if c.IsSet("state") {
		if config.Resume == "" {
			return shell.Usage("--state is empty: name a file")
		}
		if c.Bool("no-checkpoint") {
			return shell.Usage("--state needs a checkpoint: omit --no-checkpoint")
		}
		if dir := filepath.Dir(config.Resume); !isDir(dir) {
			return shell.Usage("--state: there is no directory %s", dir)
		}
		config.Save = &result
	}
	if c.IsSet("checkpoint") {
		if config.Checkpoint, err = ReadEvidence(c.String("checkpoint")); err != nil {
			return err
		}
	}
	done, err := openJournal(c, &config)
	if err != nil {
		return err
	}
	defer done()
	progress := shell.NewProgress(c)
	config.Progress = progress.Show
	report, err := audit.Run(c.Context, config)
	progress.End()
	if err != nil {
		return err
	}
	// Without a checkpoint no signature covers the leaves: they could be anyone's.
	unbound := report.Checkpoint.Size == 0 && !c.Bool("no-checkpoint")
	err = shell.PrintProse(c, AuditSummaryOf(report, unbound), AuditWords(words.Describer{Genesis: g}, report, unbound, shell.OutputWidth(c)))
	if err == nil && (!report.Clean() || unbound) {
		if endsBeforeCheckpoint(config, report) {
			shell.PrintMessage(c, "The journal is shorter than the checkpoint that its node has published. A node that was killed\nleaves such a journal. Start it and audit its URL, or shut it down normally and audit the directory again.\n")
		}
		return shell.ExitStatus(shell.ExitRefused)
	}
	if err == nil && result.Len() > 0 {
		err = smallfile.Replace(config.Resume, &result, 0o600)
	}
	return err
}

// endsBeforeCheckpoint reports whether a directory's journal ends before the checkpoint
// beside it. Leaves written since the last sync exist in Raft's log only.
func endsBeforeCheckpoint(config audit.Config, r audit.Report) bool {
	m := r.FirstMismatch
	return config.Dir != "" && m != nil && m.Recorded == nil && m.Leaf == r.Leaves && r.Leaves < r.Checkpoint.Size
}

// openJournal sets the source of the leaves. The caller must call done.
func openJournal(c *cli.Context, config *audit.Config) (done func(), err error) {
	where := c.String("journal")
	if !strings.HasPrefix(where, "https://") {
		if agebackup.Is(where) {
			return nil, shell.WithAdvice(fmt.Errorf("%s is an encrypted backup", where), "This audits it: tallyvault backup verify %s --full --identity FILE", phrase.Quote(where))
		}
		// People also name the node's directory, which contains the journal.
		if inner := filepath.Join(where, "journal"); isDir(inner) {
			where = inner
		}
		if !isDir(where) {
			return nil, fmt.Errorf("%s is neither a journal directory nor an https URL", where)
		}
		config.Dir = where
		node := filepath.Dir(filepath.Clean(where))
		// A node that was never started has no journal, so where may be its directory.
		return func() {}, cmp.Or(nodedir.CheckVersions(node), nodedir.CheckJournal(where), nodedir.CheckRelease(where), CheckStopped(node))
	}
	_, node, done, err := shell.ConnectTo(c, []string{where})
	if err != nil {
		return nil, err
	}
	source, err := node.Journal(c.Context, c.Duration("timeout"))
	if err != nil {
		done()
		return nil, err
	}
	config.Source = source
	if config.Checkpoint == nil {
		config.Checkpoint = source.Checkpoint()
		if config.Resume != "" {
			config.OnCut = (&interim{c: c, node: node, journal: source, due: time.Now().Add(interimEvery)}).keep
		}
	}
	return done, nil
}

const (
	// interimEvery is the least time between two saves of an audit that still runs.
	interimEvery = 3 * time.Second
	// interimShare is how many times longer than a save the audit runs before the next one.
	interimShare = 10
)

// An interim saves the state of a long audit from time to time, so that the next one continues after an interruption.
type interim struct {
	c       *cli.Context
	node    *client.Client
	journal *client.Journal
	signed  bool // the committee's signatures on the journal's checkpoint are verified
	due     time.Time
}

// keep is [audit.Config].OnCut. It saves only leaves that the committee has signed, so no node can spoil the file.
func (i *interim) keep(size uint64, root tlog.Hash, save func(io.Writer) error) error {
	began := time.Now()
	if began.Before(i.due) {
		return nil
	}
	defer func() { i.due = time.Now().Add(max(interimEvery, interimShare*time.Since(began))) }()
	if !i.isProven(size, root) { // the audit itself finds the cause
		return nil
	}
	var state bytes.Buffer
	if err := save(&state); err != nil {
		return err
	}
	return smallfile.Replace(i.c.String("state"), &state, 0o600)
}

func (i *interim) isProven(size uint64, root tlog.Hash) bool {
	if !i.signed {
		ctx, cancel := shell.TimeLimit(i.c.Context, i.c)
		defer cancel()
		verifier, err := i.node.Verifier(ctx)
		if err != nil {
			return false
		}
		if _, _, err := verifier.History.VerifyCheckpoint(i.journal.Checkpoint()); err != nil {
			return false
		}
		i.signed = true
	}
	proven, err := i.journal.Root(size)
	return err == nil && proven == root
}

// CheckStopped refuses the directory of a running node: its newest leaves are not in the journal yet.
func CheckStopped(dir string) error {
	if !cluster.InUse(dir) {
		return nil
	}
	url := "https://HOST:PORT"
	if node, err := nodedir.ReadNodeFile(filepath.Join(dir, "node.json")); err == nil {
		url = node.APIAddress
	}
	return shell.WithAdvice(fmt.Errorf("%s: the node is running, and its directory cannot be audited", dir),
		"Audit its URL, with the key of an admin or an auditor: tallyvault audit --journal %s --key FILE", phrase.Quote(url))
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// AuditSummary is the JSON output.
type AuditSummary struct {
	Clean      bool              `json:"clean"`
	Leaves     uint64            `json:"leaves"`
	Resumed    uint64            `json:"resumed,omitempty"` // leaves that an earlier audit has checked
	Entries    uint64            `json:"entries"`
	Commands   uint64            `json:"commands"`
	Receipts   uint64            `json:"receipts"`
	Cuts       uint64            `json:"cuts"`
	Root       string            `json:"root"`
	Digest     string            `json:"digest"`
	Height     uint64            `json:"height"`
	Conserved  bool              `json:"conserved"`
	Checkpoint uint64            `json:"checkpoint"`
	CosignedBy []string          `json:"cosigned_by"`
	Alarms     []string          `json:"alarms"`
	Balances   map[string]string `json:"balances"`
	Books      booksSummary      `json:"books"`
	MeanPrices meanPrices        `json:"mean_prices,omitzero"`
	Mismatch   *auditMismatch    `json:"mismatch,omitempty"`
}

// booksSummary counts the receipts from which the audit computes balances of its own.
type booksSummary struct {
	Settlements   uint64 `json:"settlements"`
	Releases      uint64 `json:"releases"`
	Deposits      uint64 `json:"deposits"`
	Disbursements uint64 `json:"disbursements"`
	Withdrawals   uint64 `json:"withdrawals"`
}

// meanPrices counts the settlements in price series.
type meanPrices struct {
	Recomputed    uint64 `json:"recomputed"`
	NotRecomputed uint64 `json:"not_recomputed"`
}

type auditMismatch struct {
	Leaf uint64 `json:"leaf"`
	What string `json:"what"`
}

func AuditSummaryOf(r audit.Report, unbound bool) AuditSummary {
	s := AuditSummary{
		Clean: r.Clean() && !unbound, Leaves: r.Leaves, Resumed: r.Resumed, Entries: r.Entries, Commands: r.Commands, Receipts: r.Receipts, Cuts: r.Cuts,
		Root: r.Root.String(), Digest: hex.EncodeToString(r.Digest[:]), Height: r.Height, Conserved: r.Conserved,
		Checkpoint: r.Checkpoint.Size, CosignedBy: append([]string{}, r.Cosigners...), Alarms: append([]string{}, r.Alarms...),
		Balances: map[string]string{}, MeanPrices: meanPrices{r.Recomputed, r.NotRecomputed},
		Books: booksSummary{
			r.Books.Settlements, r.Books.Releases, r.Books.Deposits, r.Books.Disbursements, r.Books.Withdrawals,
		},
	}
	for _, b := range r.Balances {
		s.Balances[string(b.Account)] = balance(b)
	}
	if m := r.FirstMismatch; m != nil {
		s.Mismatch = &auditMismatch{Leaf: m.Leaf, What: m.Reason}
	}
	return s
}

func balance(b audit.Balance) string {
	if b.Negative {
		return "-" + b.Amount.String()
	}
	return b.Amount.String()
}

func AuditWords(reader words.Describer, r audit.Report, unbound bool, width terminal.Width) string {
	var b strings.Builder
	if m := r.FirstMismatch; m != nil {
		fmt.Fprintf(&b, "NOT CLEAN: %s\n", m)
		if r.Leaves > 0 { // a damaged journal is not compared
			fmt.Fprintf(&b, "The %d leaves before it match.\n", r.Leaves)
		}
		return b.String()
	}
	switch {
	case !r.Conserved:
		b.WriteString("NOT CLEAN: the sums of debits and credits differ\n")
	case unbound:
		b.WriteString("NOT PROVEN: re-running from the genesis gives the same leaves, but there is no checkpoint to compare with.\n" +
			"Leaves could have been removed or reordered. Give --checkpoint FILE, preferably from another node\n" +
			"(its API serves /checkpoint), or copy the node's file \"checkpoint\" beside the journal.\n")
	default:
		b.WriteString("clean: every leaf matches the result of re-running from the genesis\n")
	}
	fmt.Fprintf(&b, "%d leaves of %d entries: %d commands, %d receipts, %d cuts, up to height %d\n",
		r.Leaves, r.Entries, r.Commands, r.Receipts, r.Cuts, r.Height)
	if r.Resumed > 0 {
		fmt.Fprintf(&b, "the first %d leaves are those of the saved state, and were not read again\n", r.Resumed)
	}
	if r.Checkpoint.Size > 0 {
		fmt.Fprintf(&b, "matches the checkpoint of %d leaves, cosigned by %s\n", r.Checkpoint.Size, strings.Join(r.Cosigners, ", "))
		if behind := r.Leaves - r.Checkpoint.Size; behind > 0 {
			fmt.Fprintf(&b, "the last %d leaves are newer than this checkpoint: no cosignature covers them yet\n", behind)
		}
	} else {
		b.WriteString("no checkpoint was compared: nothing proves that this is the committee's journal\n")
	}
	fmt.Fprintf(&b, "balances computed from receipts alone match: %d settlements held, %d released, %d deposits, %d disbursements, %d withdrawals\n",
		r.Books.Settlements, r.Books.Releases, r.Books.Deposits, r.Books.Disbursements, r.Books.Withdrawals)
	if r.Recomputed+r.NotRecomputed > 0 {
		fmt.Fprintf(&b, "mean prices recomputed from readings and attested prices match: %s\n", phrase.Count(r.Recomputed, "settlement"))
	}
	if r.NotRecomputed > 0 {
		fmt.Fprintf(&b, "checked by the replay, but not recomputed: %s of returned or restored units, or across a change of terms\n", phrase.Count(r.NotRecomputed, "settlement"))
	}
	fmt.Fprintf(&b, "state digest %x\n", r.Digest)
	balances := words.Table{Header: []string{"account", "balance"}, Right: []int{1}}
	for _, a := range r.Balances {
		amount := reader.Amount(a.Amount)
		if a.Negative {
			amount = "-" + amount
		}
		balances.Rows = append(balances.Rows, []string{string(a.Account), amount})
	}
	b.WriteString(balances.Fit(width))
	for _, alarm := range r.Alarms {
		fmt.Fprintf(&b, "ALARM in the cluster's state: %s\n", alarm)
	}
	return b.String()
}
