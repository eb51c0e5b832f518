package signing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

func commandPendingCommand() *cli.Command {
	return &cli.Command{
		Name:  "pending",
		Usage: "list the commands that wait for signatures",
		Description: `Merges the pending commands of all nodes, for admins and auditors. Each description is decoded
from the signed bytes, not supplied by a node. A command can have all signatures and still wait,
because two admins approved it at the same time on different nodes. Any admin can then submit it
with approve. The text also lists the commands that wait for the admins' delay.

An unreachable node is reported, and the commands that only it has are missing from the list.
With --complete, the command then exits with status 1.

   tallyvault command pending --key ben.key --genesis genesis.json`,
		Flags: append([]cli.Flag{
			shell.KeyFlag("an admin or an auditor"), shell.JSONFlag(), shell.VerboseFlag(),
			&cli.BoolFlag{Name: "complete", Usage: "exit with status 1 unless all nodes respond"},
		}, shell.ClusterFlags()...),
		Before: shell.Needs("key", "genesis"),
		Action: commandPending,
	}
}

func commandApproveCommand() *cli.Command {
	return &cli.Command{
		Name:      "approve",
		Usage:     "sign commands that wait for signatures",
		ArgsUsage: "ID...",
		Description: `Shows in plain words what each command does, asks for confirmation, and signs it. The admin who
adds the last required signature sees the outcome. Commands that were posted together, such as
those from one spreadsheet, share one batch ID and one confirmation.

   tallyvault command approve 9f3a61c2be04 --key ben.key --genesis genesis.json
   tallyvault command approve --all --key ben.key --genesis genesis.json`,
		Flags: append([]cli.Flag{
			KeysFlag("an admin"), &cli.BoolFlag{Name: "all", Usage: "review, in turn, all commands that wait for your signature"},
			shell.YesFlag(), shell.OutFlag("the command with all signatures so far"), shell.JSONFlag(), WaitFinalFlag(), UsedReferencesFlag(),
		}, shell.ClusterFlags()...),
		Before: checkApprove,
		Action: commandApprove,
	}
}

func commandDeclineCommand() *cli.Command {
	return &cli.Command{
		Name:      "decline",
		Usage:     "refuse to sign a command, or withdraw your signature",
		ArgsUsage: "ID...",
		Description: `The other admins see your reason, and can still approve the command without you. A command
disappears once all its signers have declined it. You cannot change your decision.

Somebody who has copied your signature could still use it until the command expires.

   tallyvault command decline 9f3a61c2be04 --reason "wrong account" --key ben.key --genesis genesis.json`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "reason", Usage: "`TEXT` that the other admins see"}, shell.KeyFlag("an admin"), shell.TypedJSONFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.Needs("key", "genesis", "reason"),
		Action: commandDecline,
	}
}

// pendingRow is the JSON output for a command that waits for signatures.
type pendingRow struct {
	ID        string        `json:"id"`
	Command   string        `json:"command"`
	Does      []string      `json:"does"`
	Signed    []string      `json:"signed"`
	Declined  []declinedRow `json:"declined"`
	Missing   int           `json:"missing"`
	ExpiresAt int64         `json:"expires_at"`
	Envelope  api.Envelope  `json:"envelope"`

	DeadlineAt int64 `json:"deadline_at,omitempty"` // for the last signature; absent if it is unknown or has passed
	deadline   review.Deadline
}

type declinedRow struct {
	Principal string `json:"principal"`
	Reason    string `json:"reason"`
}

func commandPending(c *cli.Context) error {
	ctx, nodes, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	in, err := nodes.Inbox(ctx)
	if err != nil {
		return err
	}
	ReportFailed(c, in.Failed)
	if err := printPending(readonce.Ensure(ctx), c, nodes, in); err != nil {
		return err
	}
	if len(in.Failed) > 0 && c.Bool("complete") {
		return incomplete("not all nodes responded")
	}
	return nil
}

func incomplete(reason string) error {
	return shell.WithAdvice(errors.New("the list may be incomplete, because "+reason), "See what is wrong: tallyvault status")
}

const mayWaitElsewhere = "More commands may wait at the nodes that took no part.\n"

// listEnd returns the sentence after a list of commands, which says if it is empty or may be incomplete.
func listEnd(in client.Inbox) string {
	switch {
	case len(in.Failed) > 0 && len(in.Commands) > 0:
		return mayWaitElsewhere
	case len(in.Failed) > 0:
		return "No command waits at the nodes that answered. Some may wait at the others.\n"
	case len(in.Commands) == 0:
		return "No command waits for signatures.\n"
	}
	return ""
}

func printPending(ctx context.Context, c *cli.Context, nodes *client.Client, in client.Inbox) error {
	describer, err := shell.DescriberFrom(ctx, c, nodes)
	if err != nil {
		return err
	}
	if shell.Brief(c, c.App.Writer) && !c.Bool("json") {
		return printBatches(ctx, c, nodes, in, describer)
	}
	const shownLines = 20 // of a command in a batch
	rows, text, together, batched := []pendingRow{}, "", "", map[envelope.Identity]bool{}
	batches := stepsOf(in.Commands)
	for _, group := range batches {
		for _, p := range group {
			batched[p.Command.Identity()] = len(group) > 1
		}
		if len(group) > 1 && in.MaySign && slices.ContainsFunc(group, func(p client.Pending) bool { return p.WaitsFor(in.Reader) }) {
			together += fmt.Sprintf("%s to %s were posted together. Approve all %d with one question: tallyvault command approve %s\n",
				review.ShortID(group[0].Command), review.ShortID(group[len(group)-1].Command), len(group), phrase.Quote(batchOf(group).id()))
		}
	}
	for _, p := range slices.Concat(batches...) { // in the order in which they can be approved
		row, err := pendingRowOf(p, Lookup(c, nodes).Deadline(ctx, p), describer)
		if err != nil {
			return err
		}
		rows = append(rows, row)
		if len(row.Does) > shownLines && !c.Bool("verbose") && batched[p.Command.Identity()] {
			row.Does = []string{row.Does[0], "(--verbose lists them)"}
		}
		text += row.text([]client.Pending{p}, in, shell.OutputWidth(c))
	}
	if c.Bool("json") {
		return shell.PrintJSON(c, rows)
	}
	if err := shell.Prosef(c, "%s", text+together+listEnd(in)); err != nil {
		return err
	}
	return printDelayed(ctx, c, nodes, describer)
}

// printBatches is the list for a terminal, with one entry for each batch.
func printBatches(ctx context.Context, c *cli.Context, nodes *client.Client, in client.Inbox, describer words.Describer) error {
	var text strings.Builder
	for _, group := range batchesOf(in.Commands) {
		list := batchOf(group)
		row := pendingRow{
			Command: kindsOf(words.Each(list, CommandName)), Does: list.lines(ctx, nodes, describer),
			deadline: Lookup(c, nodes).Deadline(ctx, group...),
		}
		text.WriteString(row.text(group, in, shell.OutputWidth(c)))
	}
	if err := shell.Prosef(c, "%s", text.String()+listEnd(in)); err != nil {
		return err
	}
	return printDelayed(ctx, c, nodes, describer)
}

func kindsOf(names []string) string { return strings.Join(slices.Compact(names), ", ") }

// declinesOf returns a sentence for each decision against commands of a batch.
func declinesOf(group []client.Pending) []string {
	var all []string
	for _, p := range group {
		for _, d := range p.Declined {
			all = append(all, fmt.Sprintf("Declined by %s: %s", d.Principal, quoted.Text(d.Reason)))
		}
	}
	return words.Each(words.GroupBy(all, func(text string) string { return text }), func(same []string) string {
		if len(same) == len(group) {
			return same[0]
		}
		return fmt.Sprintf("%s (%d of %d commands)", same[0], len(same), len(group))
	})
}

// printDelayed lists the commands that wait for the admins' delay.
func printDelayed(ctx context.Context, c *cli.Context, nodes *client.Client, describer words.Describer) error {
	admins, err := review.ReadAdminRules(ctx, nodes)
	if err == nil {
		return shell.Prosef(c, "%s", describer.WaitingList(admins.Waiting))
	}
	shell.PrintMessage(c, "The commands that wait for the admins' delay could not be read: %s\n", words.Reason(err))
	if c.Bool("complete") {
		return incomplete("a read has failed")
	}
	return nil
}

func pendingRowOf(p client.Pending, deadline review.Deadline, describer words.Describer) (pendingRow, error) {
	does, err := describer.Effect(p.Command)
	if err != nil {
		return pendingRow{}, err
	}
	row := pendingRow{
		ID: p.Command.Identity().String(), Command: CommandName(p.Command), Does: does, Signed: p.Signers, Declined: []declinedRow{},
		Missing: p.Missing(), ExpiresAt: p.Expires.UnixMilli(), Envelope: api.EnvelopeOf(p.Command), deadline: deadline,
	}
	if !deadline.Unknown && !deadline.Passed() {
		row.DeadlineAt = deadline.At.UnixMilli()
	}
	for _, d := range p.Declined {
		row.Declined = append(row.Declined, declinedRow{d.Principal, d.Reason})
	}
	return row, nil
}

// text describes a command or a batch for the list.
func (r pendingRow) text(group []client.Pending, in client.Inbox, width terminal.Width) string {
	var b strings.Builder
	id := batchOf(group).id()
	fmt.Fprintf(&b, "%s  %s\n", id, r.Command)
	for _, line := range r.Does {
		b.WriteString("  " + width.Paragraph(line, 110, "    "))
	}
	fmt.Fprintf(&b, "  %s %s\n", review.Signatures(group[0]), r.deadline.Sentence(width > 0))
	for _, line := range declinesOf(group) {
		fmt.Fprintf(&b, "  %s\n", line)
	}
	mayApprove := slices.ContainsFunc(group, func(p client.Pending) bool { return review.MayApprove(p, in.Reader) })
	if in.MaySign && mayApprove && !r.deadline.Passed() {
		fmt.Fprintf(&b, "  Next: tallyvault command approve %s\n", phrase.Quote(id))
	}
	return b.String()
}

// A Group is a command that waits for signatures, or several that were posted together.
type Group struct {
	ID, Command string
	Does        []string // its first lines
	Declines    []string // who has declined, and why
	Waits       bool     // for the reader: for her signature, or to be sent
	MayDecline  bool
	Objects     []string // as [review.ObjectsOf] names them
	Commands    []client.Pending
}

// describedBytes is the size of a batch of meters up to which a list describes it.
const describedBytes = 16 << 10

// ReadGroups reads and describes the commands that wait for signatures. It leaves long lists of meters at the nodes.
// failed has the nodes whose commands may be missing.
func ReadGroups(ctx context.Context, node *client.Client, describer words.Describer) (groups []Group, failed client.NodeErrors, err error) {
	list, err := node.ListInbox(ctx)
	if err != nil {
		return nil, list.Failed, err
	}
	long := map[envelope.Identity]bool{}
	for _, step := range listedSteps(list.Commands) {
		isWhole := !slices.ContainsFunc(step, func(one client.Listed) bool { return !one.Whole })
		isLong := sizeOf(step) > describedBytes && !isWhole && review.ListsMeters(step[0])
		for _, one := range step {
			long[one.ID] = isLong
		}
	}
	list, err = node.FetchListed(ctx, list, func(one client.Listed) bool { return !long[one.ID] })
	list.Commands = slices.DeleteFunc(list.Commands, func(one client.Listed) bool { return !one.Whole && !long[one.ID] })
	for _, group := range listedBatches(list.Commands) {
		g := groupOf(ctx, node, group, long, describer)
		g.setStanding(words.Each(group, func(one client.Listed) client.Pending { return one.Pending }), list.Reader, list.MaySign)
		groups = append(groups, g)
	}
	return groups, list.Failed, err
}

func sizeOf(list []client.Listed) (size int) {
	for _, one := range list {
		size += one.Size
	}
	return size
}

// groupOf describes a batch for a list. It only counts the long commands.
func groupOf(ctx context.Context, node *client.Client, group []client.Listed, long map[envelope.Identity]bool, describer words.Describer) Group {
	g := Group{ID: group[0].ID.String(), Command: kindsOf(words.Each(group, func(one client.Listed) string { return one.Name }))}
	if len(group) > 1 {
		g.ID = idOfListed(group)
	}
	var described batch
	var counted []client.Listed
	for _, one := range group {
		if long[one.ID] {
			counted = append(counted, one)
			continue
		}
		described = append(described, one.Command)
		if parsed, err := command.Parse(one.Command); err == nil {
			g.Objects = append(g.Objects, review.ObjectsOf(parsed)...)
		}
	}
	if len(described) > 0 {
		g.Does = described.lines(ctx, node, describer)
	}
	if len(counted) > 0 {
		g.Does = append(g.Does, fmt.Sprintf("%s with %s kB of meters, which you see before you sign.",
			phrase.Count(uint64(len(counted)), "command"), phrase.Number(uint64(sizeOf(counted)/1000))))
	}
	return g
}

// setStanding describes the decisions, and what the reader can do.
func (g *Group) setStanding(group []client.Pending, reader string, maySign bool) {
	g.Commands, g.Declines = group, declinesOf(group)
	for _, p := range group {
		if maySign && !p.DeclinedBy(reader) {
			g.MayDecline = true
			g.Waits = g.Waits || review.MayApprove(p, reader)
		}
	}
}
