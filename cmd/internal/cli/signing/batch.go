package signing

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/inbox"
)

// A batch is threshold commands of one kind that were made in the same millisecond, such as the deposits of
// one file. Admins read and sign them with one question. Each takes effect by itself.
type batch []envelope.Envelope

// hash covers all commands, so that nobody can add one to a batch that an admin has read.
func (b batch) hash() []byte {
	ids := make([][]byte, len(b))
	for i, e := range b {
		id := e.Identity()
		ids[i] = id[:]
	}
	slices.SortFunc(ids, bytes.Compare)
	sum := sha256.Sum256(slices.Concat(append([][]byte{[]byte("tallyvault batch\n")}, ids...)...))
	return sum[:]
}

// id names the batch as [ShortID] names a command.
func (b batch) id() string { return fmt.Sprintf("%x", b.hash()[:6]) }

// batchesOf groups waiting commands, in the order of the first of each group. Activations of rules are in the
// order in which the cluster accepts them.
func batchesOf(list []client.Pending) [][]client.Pending {
	groups := words.GroupBy(list, func(p client.Pending) string {
		parsed, err := command.Parse(p.Command)
		if err != nil || parsed.ThresholdHeader() == nil {
			return p.Command.Identity().String()
		}
		h := *parsed.ThresholdHeader()
		h.Salt = [16]byte{}
		return fmt.Sprint(parsed.Name(), h, slices.Sorted(slices.Values(p.Signers)))
	})
	for _, group := range groups {
		if raisedBy(group[0].Command) > 0 {
			slices.SortStableFunc(group, func(a, b client.Pending) int { return cmp.Compare(raisedBy(a.Command), raisedBy(b.Command)) })
		}
	}
	return groups
}

func batchOf(group []client.Pending) batch {
	return words.Each(group, func(p client.Pending) envelope.Envelope { return p.Command })
}

// RunBatch builds n threshold commands, and with --post or --submit signs and sends them after one question. With
// --check it only explains them. A command that is refused does not stop the others: left has the reason for each
// one that was neither accepted nor posted.
func RunBatch(c *cli.Context, name string, n int, build func(i int, h fsm.ThresholdHeader) any) (left map[int]string, err error) {
	b, g, err := buildBatch(c, name, n, func(i int, h fsm.ThresholdHeader) (any, error) { return build(i, h), nil })
	if err != nil || n == 0 {
		return nil, err
	}
	if c.Bool("check") {
		return nil, b.preview(c, g)
	}
	keys, err := b.review(c, g)
	if err != nil {
		return nil, err
	}
	return b.send(c, keys, c.Bool("post"))
}

// buildBatch builds n unsigned threshold commands with the same time.
func buildBatch(c *cli.Context, name string, n int, build func(i int, h fsm.ThresholdHeader) (any, error)) (batch, *genesis.Signed, error) {
	headers, err := HeadersFor(c)
	if err != nil {
		return nil, nil, err
	}
	b := make(batch, n)
	for i := range b {
		h, err := headers.Threshold()
		if err != nil {
			return nil, nil, err
		}
		payload, err := build(i, h)
		if err != nil {
			return nil, nil, err
		}
		if b[i], err = Unsigned(name, payload); err != nil {
			return nil, nil, err
		}
	}
	g, err := shell.ReadGenesis(c)
	return b, g, err
}

// RunSeveral is like [RunThreshold] for work that may need several commands. Those take one question, and --out names
// a file for each: meters-1.json, meters-2.json and so on for meters.json.
func RunSeveral(c *cli.Context, name string, n int, build func(i int, h fsm.ThresholdHeader) any) error {
	if n == 1 {
		return RunThreshold(c, name, func(h fsm.ThresholdHeader) (any, error) { return build(0, h), nil })
	}
	if !c.Bool("check") && !sends(c) && !c.IsSet("out") {
		return shell.Usage("this takes %d commands: add --post and your --key, or name their files with --out", n)
	}
	b, g, err := buildBatch(c, name, n, func(i int, h fsm.ThresholdHeader) (any, error) { return build(i, h), nil })
	if err != nil {
		return err
	}
	var keys []crypto.Signer
	if c.Bool("check") || c.Bool("dry-run") || !c.IsSet("key") {
		err = b.preview(c, g)
	} else {
		keys, err = b.review(c, g)
	}
	if err == nil && c.IsSet("out") && !c.Bool("check") {
		err = b.write(c, keys)
	}
	if err != nil || !sends(c) {
		return err
	}
	return b.sendAll(c, keys, c.Bool("post"), "NOT done")
}

// A Step is the commands of one kind in a work that needs several kinds.
type Step struct {
	Command, Title string
	N              int
	Build          func(i int, h fsm.ThresholdHeader) any
}

// RunSteps calls [RunSeveral] for each step that has commands, until one fails. With several steps, --out names files
// for each: set-1-accounts.json and set-2-meters.json for set.json.
func RunSteps(c *cli.Context, steps []Step) error {
	steps = slices.DeleteFunc(steps, func(s Step) bool { return s.N == 0 })
	out, several := c.String("out"), len(steps) > 1
	if several && out == "" && toFile(c) {
		return shell.Usage("this takes several commands: add --post and your --key, or name their files with --out")
	}
	for n, s := range steps {
		if several {
			shell.PrintMessage(c, "\nStep %d of %d: the %s\n", n+1, len(steps), s.Title)
		}
		if ending := filepath.Ext(out); several && out != "" && out != "-" {
			_ = c.Set("out", fmt.Sprintf("%s-%d-%s%s", strings.TrimSuffix(out, ending), n+1, s.Title, ending)) // it takes any text
		}
		if err := RunSeveral(c, s.Command, s.N, s.Build); err != nil {
			return err
		}
	}
	if several && !c.Bool("submit") && !c.Bool("check") {
		shell.PrintMessage(c, "\nThe steps must take effect in this order.\n")
	}
	return nil
}

// write signs the commands with the keys, if there are any, and writes each to a file.
func (b batch) write(c *cli.Context, keys []crypto.Signer) (err error) {
	ending := filepath.Ext(c.String("out"))
	path := func(i int) string {
		return fmt.Sprintf("%s-%0*d%s", strings.TrimSuffix(c.String("out"), ending), len(strconv.Itoa(len(b))), i+1, ending)
	}
	for i, e := range b {
		if len(keys) > 0 {
			if e, err = command.SignWith(e, keys...); err != nil {
				return err
			}
		}
		if err := shell.CreateFile(path(i), append(e.JSON(), '\n')); err != nil {
			return err
		}
	}
	shell.PrintMessage(c, "Wrote %d commands: %s to %s.\n", len(b), path(0), path(len(b)-1))
	return nil
}

// sendAll sends the commands, and names those that failed.
func (b batch) sendAll(c *cli.Context, keys []crypto.Signer, post bool, failed string) error {
	left, err := b.send(c, keys, post)
	for i, e := range b {
		if reason := left[i]; reason != "" {
			shell.PrintMessage(c, "%s: %s %s: %s\n", failed, CommandName(e), ShortID(e), reason)
		}
	}
	if err == nil && len(left) > 0 {
		return shell.ExitStatus(shell.ExitRefused)
	}
	return err
}

func (b batch) preview(c *cli.Context, g *genesis.Signed) error {
	said, err := b.explain(c, g)
	said.print(c)
	return err
}

// review explains the commands, asks for confirmation, and returns the keys that sign.
func (b batch) review(c *cli.Context, g *genesis.Signed) ([]crypto.Signer, error) {
	if err := cmp.Or(checkCluster(b[0], g), checkReferencesIn(c, b...)); err != nil {
		return nil, err
	}
	said, err := b.explain(c, g)
	if err != nil {
		return nil, err
	}
	keys, who, err := signers(c, g)
	if err != nil {
		return nil, err
	}
	if err := command.CheckSigners(b[0], keys...); err != nil {
		return nil, err
	}
	said.print(c)
	shell.Describe(c, who)
	if len(b) == 1 {
		return keys, shell.Confirm(c, "Sign this?")
	}
	return keys, shell.Confirm(c, fmt.Sprintf("Sign these %s?", phrase.Count(uint64(len(b)), "command")))
}

// send signs the commands, and posts or submits one after the other. Each has the whole --timeout, in which the
// client waits for a rate limit to pass.
func (b batch) send(c *cli.Context, keys []crypto.Signer, post bool) (left map[int]string, err error) {
	_, nodes, done, err := ConnectToInboxes(c)
	if err != nil {
		return nil, err
	}
	defer done()
	left = map[int]string{}
	var waiting batch
	for i, e := range b {
		waits, err := nodes.signAndSend(c, e, keys, post)
		refused, isRefused := errors.AsType[*client.Refused](err)
		status, _ := errors.AsType[shell.ExitStatus](err)
		if isRefused && refused.Fields["reason"] == fsm.ReasonInboxFull {
			shell.PrintMessage(c, "A node keeps %d posted commands of an admin, so %d are not posted. Run this again after the approvals.\n", inbox.MaxCommands, len(b)-i)
			for ; i < len(b); i++ {
				left[i] = ""
			}
			break
		}
		switch {
		case isRefused: // by the nodes that keep posted commands
			left[i] = refused.Cause + " " + refused.Recovery
		case status == shell.ExitRefused:
			left[i] = "the cluster has refused it"
		case err != nil:
			return nil, err
		case waits:
			waiting = append(waiting, e)
		case i+1 < len(b):
			if err := awaitTurn(c, nodes.Client, e, b[i+1]); err != nil {
				return nil, err
			}
		}
	}
	if len(waiting) > 1 {
		shell.PrintMessage(c, "Another admin approves all %d with one question: tallyvault command approve %s\n", len(waiting), phrase.Quote(waiting.id()))
	}
	return left, nil
}

// signAndSend prints the outcome of one command, and reports whether it waits for more admins.
func (n Inboxes) signAndSend(c *cli.Context, e envelope.Envelope, keys []crypto.Signer, post bool) (waits bool, err error) {
	if len(keys) > 0 {
		if e, err = command.SignWith(e, keys...); err != nil {
			return false, err
		}
	}
	ctx, cancel := context.WithTimeout(c.Context, c.Duration("timeout"))
	defer cancel()
	if post {
		return n.post(ctx, c, e)
	}
	outcome, err := n.Submit(ctx, e)
	return false, reportAndSave(ctx, c, n.Client, e, outcome, err)
}
