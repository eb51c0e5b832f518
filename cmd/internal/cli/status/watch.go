package status

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/notify"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

func WatchCommand() *cli.Command {
	return &cli.Command{
		Name:  "watch",
		Usage: "alert on conditions, or deliver events to another system",
		Description: `Prints a line when a condition is raised or cleared. A condition stays raised while its state
is unknown, for example because a node is unreachable. If a node responds to some reads and fails
another, that raises not_read. With an admin's key, watch also reports each command that is
waiting for that admin's signature; with an auditor's key, it reports all waiting commands.

With --exec, watch also runs your program, for example to send mail. The program receives the
condition as JSON on standard input, and in these variables: CONDITION, EVENT (raised or
cleared), SEVERITY, OBJECT, SENTENCE, COMMAND (the next step) and RUNBOOK. It times out after a
minute. A failed program is retried while the condition lasts, for up to ten attempts.

   tallyvault watch --key auditor.key --genesis genesis.json
   tallyvault watch --key auditor.key --genesis genesis.json \
      --exec 'mail -s "$CONDITION $EVENT: $OBJECT" ann@example.org'

--events delivers settlements, payments, withdrawals, disputes and claims instead: in order and
at least once, each with an ID and its proven receipt. An event is retried until the program
exits with status 0, or the webhook responds with a 2xx status. After a restart, watch resumes
where it stopped. If the webhook responds with 410, watch exits with status 2.

   tallyvault watch --events --key auditor.key --genesis genesis.json \
      --webhook https://books.example.org/tallyvault \
      --webhook-secret-file webhook.secret

runbooks/monitoring.md sets it up with systemd, and docs/api.md#webhooks describes the events.`,
		Flags: slices.Concat([]cli.Flag{
			shell.ReaderKeyFlag(), shell.JSONFlag(),
			&cli.StringFlag{Name: "exec", Usage: "`COMMAND` for the shell, run for each change or event"},
			&cli.StringFlag{Name: "webhook", Usage: "`URL` to which each change or event is posted, signed as in Standard Webhooks"},
			&cli.StringFlag{Name: "webhook-secret-file", Usage: "`FILE` with the secret of the webhook (whsec_...)"},
			&cli.DurationFlag{Name: "every", Value: 5 * time.Second, Usage: "polling interval for conditions"},
		}, eventFlags(), shell.ClusterFlags()),
		Before: shell.NeedsAnd(checkWatch),
		Action: watch,
	}
}

func checkWatch(c *cli.Context) error {
	switch {
	case c.IsSet("exec") && c.IsSet("webhook"):
		return shell.Usage("pass --exec or --webhook, not both: run a watch for each receiver")
	case c.IsSet("webhook") != c.IsSet("webhook-secret-file"):
		return shell.Usage("--webhook and --webhook-secret-file belong together")
	case c.Bool("events") && c.IsSet("exec") && strings.TrimSpace(c.String("exec")) == "":
		return shell.Usage("--exec is empty, so the events would reach nobody")
	case c.Duration("every") <= 0:
		return shell.Usage("--every must be more than 0")
	}
	return checkEventFlags(c)
}

func watch(c *cli.Context) error {
	var receiver notify.Receiver
	if c.IsSet("exec") {
		receiver = notify.Program(c.String("exec"), c.App.ErrWriter)
	} else if c.IsSet("webhook") {
		secrets, err := notify.ReadSecrets(c.String("webhook-secret-file"))
		if err != nil {
			return shell.Usage("--webhook-secret-file: %v", err)
		}
		if receiver, err = notify.Webhook(c.String("webhook"), secrets); err != nil {
			return shell.Usage("--webhook: %v", err)
		}
	}
	if c.Bool("events") {
		return watchEvents(c, receiver)
	}
	return watchConditions(c, receiver)
}

// conditionEvent is a condition that was raised or cleared.
type conditionEvent struct {
	Event string `json:"event"` // raised or cleared
	At    int64  `json:"at"`    // unix ms by this machine's clock
	api.Condition
}

// webhookGone returns the error for a webhook that answered 410. Its URL is a setting that only a person can correct.
// So the exit status is 2, after which systemd does not start the service again.
func webhookGone(err error, afterwards string) error {
	gone := shell.Usage("%v, so it wants no further messages, and watch has stopped", err)
	return shell.WithAdvice(gone, "Ask the receiver's operator for the right URL, and start watch with it as --webhook. %s", afterwards)
}

// watchConditions prints each change of a condition, and gives it to the receiver if there is one.
func watchConditions(c *cli.Context, receiver notify.Receiver) error {
	ctx, stop := context.WithCancelCause(c.Context)
	c.Context = ctx // ends the poller too
	notifier := notify.NewNotifier(receiver, max(c.Duration("every"), time.Second), func(m notify.Message, err error, again time.Duration) {
		if notify.IsGone(err) {
			stop(fmt.Errorf("%s: %w", m.Title, err))
			return
		}
		text, _ := words.Cause(err)
		next := "It is not repeated."
		if again > 0 {
			next = fmt.Sprintf("Next attempt in %s.", again)
		}
		shell.PrintMessage(c, "%s: %s. %s\n", m.Title, text, next)
	})
	defer notifier.Wait()
	defer stop(nil)
	err := followConditions(c, func(subject string, m notify.Message) {
		if receiver != nil {
			notifier.Send(ctx, subject, m)
		}
	})
	if cause := context.Cause(ctx); notify.IsGone(cause) {
		return webhookGone(cause, "It then reports all conditions that are still raised.")
	}
	return err
}

// followConditions prints and sends each change of a condition. Critical ones come first.
func followConditions(c *cli.Context, send func(subject string, m notify.Message)) error {
	poller, err := newPoller(c)
	if err != nil {
		return err
	}
	seen := conditionSet{}
	return poller.repeat(c.Context, c.Duration("every"), func(out clusterStatus, first bool) error {
		if r := refusalOf(out.Nodes); first && r != nil && out.Answering == 0 {
			return r
		}
		out.Conditions = append(out.Conditions, out.toReport()...)
		events := seen.next(out.committeeStatus)
		slices.SortStableFunc(events, func(a, b conditionEvent) int { return strings.Compare(a.Severity, b.Severity) })
		for _, e := range events {
			line, err := printCondition(c, e)
			if err != nil {
				return err
			}
			send(keyOf(e.Condition), e.message(line))
		}
		return nil
	})
}

// conditionSet has the conditions that were reported as raised, by name and object.
type conditionSet map[string]*seenCondition

type seenCondition struct {
	api.Condition
	index api.Uint64 // the log entry of the committee when it was seen last
	// sources are the URLs of the nodes that have reported it. The others may never see it.
	sources []string
	absent  int            // looks since then that would have shown it
	raised  conditionEvent // the last report
}

// clearedAfter is the number of looks without a condition after which it counts as cleared, since a
// node that restarts sees less for a moment.
const clearedAfter = 2

// next returns what has changed. A condition stays raised while its state is unknown.
func (set conditionSet) next(s committeeStatus) []conditionEvent {
	var events []conditionEvent
	at, index := time.Now().UnixMilli(), api.Uint64(0)
	if s.newest != nil {
		index = s.newest.Index
	}
	for _, known := range set {
		if s.shows(known) {
			known.absent++
		}
	}
	reporting := s.sources()
	for _, c := range s.Conditions {
		key := keyOf(c)
		if c.Since == 0 { // for the conditions of this program
			c.Since = at
		}
		known, seen := set[key]
		if !seen {
			known = &seenCondition{}
			set[key] = known
		}
		if !seen || known.hasNews(c, at) {
			known.raised = conditionEvent{"raised", at, c}
			events = append(events, known.raised)
		}
		known.Condition, known.index, known.absent = c, index, 0
		known.sources = slices.Compact(slices.Sorted(slices.Values(slices.Concat(reporting[key], known.sources))))
	}
	for _, key := range slices.Sorted(maps.Keys(set)) {
		if known := set[key]; known.absent >= clearedAfter {
			known.Sentence = fmt.Sprintf("Over. The last report was: %q", known.Sentence)
			events = append(events, conditionEvent{"cleared", at, known.Condition})
			delete(set, key)
		}
	}
	return events
}

// graver has the condition that replaces a warning about the same object when things get worse.
var graver = map[string]string{"disk_low": "disk_full", "payer_low": "payer_without_money"}

// shows reports whether the answers would show a condition. They show nothing about a silent node, nor
// while all nodes that answer are starting or have yet to catch up. A warning is not over because a graver
// condition has replaced it.
func (s committeeStatus) shows(c *seenCondition) bool {
	if s.newest == nil || s.newest.Role == cluster.RoleStopped || s.newest.Index < c.index {
		return false
	}
	worse := s.has(c.Object, graver[c.Condition.Condition]) || c.Condition.Condition == noSpareNode && !s.Finalises
	// Beyond some objects with the same condition, a node only counts the others.
	counted := c.Object != conditions.Committee && s.has(conditions.Committee, c.Condition.Condition)
	if worse || counted || slices.Contains(s.silent, c.Object) {
		return false
	}
	return s.hasRead(c)
}

// hasRead reports whether the read that would show a condition has succeeded at one of its sources. Nodes that have left
// are no sources any more.
func (s committeeStatus) hasRead(c *seenCondition) bool {
	sources := slices.DeleteFunc(slices.Clone(s.nodes), func(n *nodeStatus) bool {
		return !slices.Contains(c.sources, n.URL) || departure(s.nodes, n) != ""
	})
	if len(sources) == 0 {
		sources = s.nodes
	}
	return len(knowing(sources, readOf(c.Condition))) > 0
}

// readOf returns the read that shows a condition.
func readOf(c api.Condition) string {
	switch c.Condition {
	case conditions.ToApprove.Name:
		return readInbox
	case conditions.NoAnswer.Name, conditions.NotRead.Name:
		return readStatus
	}
	return readConditions
}

// sources returns the URLs of the nodes that report each condition now.
func (s committeeStatus) sources() map[string][]string {
	urls := map[string][]string{}
	for _, n := range s.nodes {
		alone := []*nodeStatus{n}
		posted := clusterStatus{approvals: approvalsIn(alone)}.toReport()
		for _, c := range slices.Concat(n.Conditions, gapsOf(alone), posted) {
			urls[keyOf(c)] = append(urls[keyOf(c)], n.URL)
		}
	}
	return urls
}

// keyOf returns the name and the object of a condition.
func keyOf(c api.Condition) string { return c.Condition + " " + c.Object }

// printCondition prints an event and returns it as JSON.
func printCondition(c *cli.Context, e conditionEvent) ([]byte, error) {
	line, err := json.Marshal(e)
	if err != nil {
		return nil, fmt.Errorf("writing the result: %w", err)
	}
	text := fmt.Sprintf("%s  %-7s  %-8s  %s  %s: %s", words.Time(e.At-e.At%1000), e.Event, e.Severity, e.Condition.Condition, e.Object, e.Sentence)
	if e.Event == "raised" && isLoss(e.Condition) {
		text += " Next: " + e.Command
	}
	if c.Bool("json") {
		text = string(line)
	}
	return line, shell.Printf(c, "%s\n", text)
}

func (e conditionEvent) message(line []byte) notify.Message {
	sum := sha256.Sum256(line)
	return notify.Message{ID: fmt.Sprintf("cond_%x", sum[:8]), Title: fmt.Sprintf("%s %s, %s", e.Condition.Condition, e.Event, e.Object), Body: line, Env: []string{
		"CONDITION=" + e.Condition.Condition, "EVENT=" + e.Event, "SEVERITY=" + e.Severity, "OBJECT=" + e.Object, "SENTENCE=" + e.Sentence,
		"COMMAND=" + e.Command, "RUNBOOK=" + e.Runbook, "SINCE=" + strconv.FormatInt(e.Since, 10),
	}}
}
