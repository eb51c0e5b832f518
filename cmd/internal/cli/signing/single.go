package signing

import (
	"cmp"
	"context"
	"crypto"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Single is a command with one signature.
type Single struct {
	Name string
	// Build makes the payload. It may read from the node. It runs again if another program has used the nonce.
	Build func(ctx context.Context, node *client.Client, h fsm.Header) (any, error)
	// Built, if set, gets the ID of the command after each Build. That can be the ID of an interrupted run's command.
	Built func(id envelope.Identity)
}

// Singles returns n commands of one kind whose payloads need no node.
func Singles(name string, n int, build func(i int, h fsm.Header) any) []Single {
	list := make([]Single, n)
	for i := range list {
		list[i] = Single{Name: name, Build: func(_ context.Context, _ *client.Client, h fsm.Header) (any, error) { return build(i, h), nil }}
	}
	return list
}

// Run runs the command as a [Sequence] of its own.
func (s Single) Run(c *cli.Context) error { return Sequence{Commands: []Single{s}}.Run(c) }

// RunSingle runs a command with one signature whose payload needs no node.
func RunSingle(c *cli.Context, name string, build func(h fsm.Header) (any, error)) error {
	return Single{Name: name, Build: func(_ context.Context, _ *client.Client, h fsm.Header) (any, error) { return build(h) }}.Run(c)
}

// A Sequence is commands with one signature. They take one question, and are signed and sent in order until one fails.
type Sequence struct {
	Commands []Single
	// Lane is the sequence of nonces if --lane names none. Without both, it is that of commands that people send by hand.
	Lane string
	// Node, if set, is the verb's own client. Its later reads then see the commands.
	Node *client.Client

	// Unasked means that the commands are sent without a description and a question. Their cautions are read through Node.
	Unasked bool
	// Summary means that the verb has shown the commands in its own form, so a pipe gets only the first lines of their description.
	Summary bool
	// Quiet means that the verb reports the result. An accepted command then prints no outcome, and its refused rows are no failure.
	Quiet bool
	// Planned means that the verb has just made the checks of the guard. It then runs only after a question or a new attempt.
	Planned bool
	// Advisory means that the guard only warns.
	Advisory bool
	// Subjects, if set, returns what a command concerns, such as its meters. Neighbours without a common subject go in one
	// request, so one may take effect although the other has failed.
	Subjects func(i int) []string
	// Ignore, if set, clears the fields of a payload that follow from the clock. A stored command may differ in them.
	Ignore func(body any)

	// Confirmed, if set, runs once after the person's confirmation, before the first signature.
	Confirmed func() error
	// Accepted, if set, runs after each accepted command.
	Accepted func(i int, o api.Outcome) error
	// Resume, if set, returns the advice for a run that has ended after so many accepted commands.
	Resume func(done int) string
	// Repeatable means that a second run of the verb sends only what is missing.
	Repeatable bool
}

const (
	// ownLane is the lane of the commands that people send by hand.
	ownLane = "14"
	// maxRenumberings bounds how often a run gives way to other programs with the same key and lane.
	maxRenumberings = 100
)

// Reasons why a signed command can never take effect, although the same content can.
var (
	errNonceUsed = errors.New("another program with this key has used the nonce")
	errAged      = errors.New("the command is older than the market allows, since it was made before the question")
)

// Run builds, explains, signs and sends the commands. If another program uses a nonce first, or a command has grown too
// old, those that are left are built, shown and confirmed anew.
func (s Sequence) Run(c *cli.Context) error {
	if len(s.Commands) == 0 {
		return nil
	}
	if err := shell.RequireFlags(c, "key", "genesis"); err != nil {
		return err
	}
	if len(s.Commands) > 1 && (c.IsSet("out") || ModeOf(c).DryRun) {
		return shell.Usage("this takes several commands, so --out and --dry-run do not work with it")
	}
	key, err := s.openKey(c)
	if err != nil {
		return err
	}
	r := sequenceRun{Sequence: s, key: key, accepted: map[int]bool{}}
	if r.job, err = newJob(c); err != nil {
		return err
	}
	r.summary, r.quiet = s.Summary, s.Quiet
	r.planned, r.advisory = s.Planned, s.Advisory
	if s.Repeatable {
		r.onward, r.replans = repeatRun, true
	}
	err = r.attemptAll()
	r.releaseAll()
	if err != nil && r.confirmed && len(s.Commands) > 1 {
		r.reportProgress(err)
	}
	return err
}

// openKey opens the signer's key. It names a saved key file, unless a review names the signer.
func (s Sequence) openKey(c *cli.Context) (keyfile.Signer, error) {
	if shell.Brief(c, c.App.ErrWriter) && !s.Unasked {
		return shell.ReadKey(c, shell.ReadingKey(c))
	}
	return shell.SigningKey(c)
}

// sequenceRun is the state of one run of a sequence.
type sequenceRun struct {
	Sequence
	*job
	key keyfile.Signer

	confirmed bool
	accepted  map[int]bool // by place in Commands
	places    []int        // in Commands, of the commands that were built last
	unknown   int          // commands that were sent, and have no known outcome
	written   bool         // the file of --out has a command of this run
}

// attemptAll repeats the attempt while its commands must be made anew.
func (r *sequenceRun) attemptAll() error {
	for attempts := 0; ; attempts++ {
		err := r.attempt()
		if !errors.Is(err, errNonceUsed) && !errors.Is(err, errAged) || attempts == maxRenumberings {
			return err
		}
		if errors.Is(err, errNonceUsed) && shell.InPage(r.c) { // what the page showed may have changed too
			return shell.WithAdvice(errors.New("your key has signed something else since this question, so this command was not accepted"), "Go back, and begin again.")
		}
		shell.PrintMessage(r.c, "Not accepted: %v. It is made anew.\n", err)
	}
}

// attempt takes the commands that are left to the cluster.
func (r *sequenceRun) attempt() error {
	ctx, node, done, err := shell.Connect(r.c)
	if err != nil {
		return err
	}
	defer done()
	defer shell.ForgetReads(r.c)
	node = cmp.Or(r.Node, node)
	if err := r.build(ctx, node); err != nil {
		return err
	}
	if r.mode.Previews() {
		return r.preview()
	}
	if err := r.checkRest(r.ask); err != nil {
		return err
	}
	return r.sendAndClose(func() error { return r.sendList(node) })
}

// sendList signs and sends the commands in groups, until one has a failure.
func (r *sequenceRun) sendList(node *client.Client) error {
	bar := &shell.Progress{}
	if r.Quiet {
		bar = shell.NewProgressOf(r.c, "commands")
	}
	defer bar.End()
	for next := 0; next < len(r.list); {
		bar.Show(uint64(len(r.accepted)), uint64(len(r.Commands)))
		group, err := r.signGroup(next)
		if err != nil {
			return err
		}
		if err := r.sendGroup(node, group); err != nil {
			return err
		}
		next += len(group)
	}
	return nil
}

// build makes the commands that are left, with the next nonces of their signer.
func (r *sequenceRun) build(ctx context.Context, node *client.Client) error {
	lane, signer := laneOf(r.c, r.Lane), envelope.KeyID(r.key.ID())
	nonce, err := node.NextNonce(shell.ShareReads(ctx, r.c), signer, lane)
	if err != nil {
		return fmt.Errorf("requesting the next nonce of lane %s: %w", lane, err)
	}
	headers, err := HeadersFor(r.c)
	if err != nil {
		return err
	}
	for i, e := range r.list { // those of the attempt before
		if !r.accepted[r.places[i]] {
			r.release(e)
		}
	}
	return r.buildFrom(ctx, node, distinct(headers.Single(lane, nonce, &signer)))
}

// buildFrom numbers the commands from a header on. Those that an interrupted run has signed keep their own.
func (r *sequenceRun) buildFrom(ctx context.Context, node *client.Client, h fsm.Header) error {
	earlier := r.beginAdoption([]envelope.KeyID{r.key.ID()}, r.Ignore)
	r.list, r.places = nil, nil
	for place, one := range r.Commands {
		if r.accepted[place] {
			continue
		}
		payload, err := one.Build(ctx, node, h)
		if err != nil {
			return err
		}
		e, err := Unsigned(one.Name, payload)
		if err != nil {
			return err
		}
		e = earlier.adopt(e)
		if one.Built != nil {
			one.Built(e.Identity())
		}
		r.list = append(r.list, e)
		r.places = append(r.places, place)
		if used := headerOf(e); used.Lane == h.Lane {
			h.Nonce = max(h.Nonce, used.Nonce+1)
		}
	}
	earlier.end()
	return nil
}

func laneOf(c *cli.Context, usual string) string { return cmp.Or(c.String("lane"), usual, ownLane) }

// NonceAhead returns a step for [readonce.Ahead] that reads the first nonce of a [Sequence] with this lane.
func NonceAhead(c *cli.Context, node *client.Client, key envelope.KeyID, lane string) func(context.Context) {
	return func(ctx context.Context) {
		_, _ = node.NextNonce(ctx, key, laneOf(c, lane)) // the sequence reports a failure
	}
}

// ask shows the commands, and returns an error unless the person confirms them.
func (r *sequenceRun) ask() error {
	if r.Unasked {
		r.advise(r.Node)
	} else {
		said, err := r.explain()
		if err != nil {
			return err
		}
		said.print(r.c)
		if err := r.confirm("Sign and send"); err != nil {
			return err
		}
	}
	first := !r.confirmed
	r.confirmed = true
	if first && r.Confirmed != nil {
		return r.Confirmed()
	}
	return nil
}

// hasAged reports whether the cluster has refused a command for its time of issue, and its age explains that. Otherwise a
// clock is wrong, and a new command would fail too.
func hasAged(answer error, age time.Duration) bool {
	refused, is := errors.AsType[*client.Refused](answer)
	if !is || refused.Unconfirmed || refused.Code != string(fsm.TimestampSkew) || refused.Fields["issued_at"] == "" {
		return false
	}
	skew, err := strconv.ParseInt(refused.Fields["skew_ms"], 10, 64)
	return err == nil && age.Milliseconds() > skew/2
}

// save writes a command to --out. It replaces one of this run, which can never take effect any more.
func (r *sequenceRun) save(e envelope.Envelope) error {
	if r.out == "" {
		return nil
	}
	r.files[textOf(e)] = r.out
	if r.written || r.isWritten(e, r.out) {
		r.written = true
		return smallfile.Replace(r.out, strings.NewReader(textOf(e)), 0o644)
	}
	r.written = true
	return shell.CreateFile(r.out, []byte(textOf(e)))
}

// reportProgress says how far a run has come. While a command may still count, the rest must wait for its outcome.
func (r *sequenceRun) reportProgress(failure error) {
	shell.PrintMessage(r.c, "%d of %d commands took effect.\n", len(r.accepted), len(r.Commands))
	switch {
	case r.Resume == nil, len(r.accepted) == len(r.Commands):
	case errors.Is(failure, shell.ExitStatus(shell.ExitUnknown)) && r.unknown > 1:
		shell.PrintMessage(r.c, "%d more may count too, so find out the outcome of the first before you continue with the others.\n", r.unknown)
	case errors.Is(failure, shell.ExitStatus(shell.ExitUnknown)):
		shell.PrintMessage(r.c, "The next one may count too, so find out its outcome before you continue with the others.\n")
	default:
		shell.PrintMessage(r.c, "%s\n", r.Resume(len(r.accepted)))
	}
}

// shownOnly is a key that makes no further signature. The client would sign the command again with another nonce,
// and nobody has seen those bytes.
type shownOnly struct{ crypto.Signer }

// Sign implements crypto.Signer.
func (shownOnly) Sign(io.Reader, []byte, crypto.SignerOpts) ([]byte, error) { return nil, errNonceUsed }

// distinct shortens the life of a command by a random part of up to 1 %. Otherwise equal payments
// from two terminals with one key would be one command if both begin in the same millisecond, and
// only one would be paid.
func distinct(h fsm.Header) fsm.Header {
	h.ExpiresAt -= rand.Int64N((h.ExpiresAt-h.IssuedAt)/100 + 1)
	return h
}

// Unsigned encodes the payload of a shortcut. It refuses flags with words that the cluster
// does not accept.
func Unsigned(name string, payload any) (envelope.Envelope, error) {
	e := command.Unsigned(name, payload)
	if err := command.Check(e); err != nil {
		return e, shell.Usage("%v", err)
	}
	return e, nil
}
