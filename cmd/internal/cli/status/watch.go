package status

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/transport/api"
)

func WatchCommand() *cli.Command {
	return &cli.Command{
		Name:  "watch",
		Usage: "report when something needs somebody, and run a program then",
		Description: `Prints a line when a condition is raised or cleared. A condition stays raised while its state
is unknown, for example because a node is silent. With --exec, it also runs a program of
yours, for example to send a mail. The program gets the condition as JSON on standard input,
and in these variables: CONDITION, EVENT (raised or cleared), SEVERITY, OBJECT, SENTENCE,
COMMAND (the next step) and RUNBOOK. It may take a minute. With the key of an admin, it also
reports each command that waits for her signature; with that of an auditor, all of them.

   tallyvault watch --key auditor.key --genesis genesis.json
   tallyvault watch --exec 'mail -s "$CONDITION $EVENT: $OBJECT" ann@example.org' \
      --key auditor.key --genesis genesis.json

runbooks/monitoring.md sets it up with systemd, and with programs for mail, ntfy and webhooks.`,
		Flags: append([]cli.Flag{
			shell.ReaderKeyFlag(), shell.JSONFlag(),
			&cli.StringFlag{Name: "exec", Usage: "`COMMAND` for the shell, run for each change"},
			&cli.DurationFlag{Name: "every", Value: 5 * time.Second, Usage: "interval between two looks"},
		}, shell.ClusterFlags()...),
		Action: watchConditions,
	}
}

// conditionEvent is a condition that was raised or cleared.
type conditionEvent struct {
	Event string `json:"event"` // raised or cleared
	At    int64  `json:"at"`    // unix ms by this machine's clock
	api.Condition
}

func watchConditions(c *cli.Context) error {
	poller, err := newPoller(c)
	if err != nil {
		return err
	}
	seen := conditionSet{}
	return poller.repeat(func(out clusterStatus, first bool) error {
		if r := refusalOf(out.Nodes); first && r != nil && out.Answering == 0 {
			return r
		}
		out.Conditions = append(out.Conditions, out.toReport()...)
		return reportConditions(c, seen.next(out.committeeStatus))
	})
}

// conditionSet has the conditions that were reported as raised, by name and object.
type conditionSet map[string]*seenCondition

type seenCondition struct {
	api.Condition
	index  api.Uint64 // the log entry of the committee when it was seen last
	absent int        // looks since then that would have shown it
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
	for _, c := range s.Conditions {
		key := c.Condition + " " + c.Object
		if c.Since == 0 { // only for the condition that no node answers
			c.Since = at
		}
		if set[key] == nil {
			events = append(events, conditionEvent{"raised", at, c})
		}
		set[key] = &seenCondition{Condition: c, index: index}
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
	worse := s.has(c.Object, graver[c.Condition.Condition]) || c.Condition.Condition == noSpareNode && !s.Finalises
	return !worse && s.newest != nil && s.newest.Role != cluster.RoleStopped && s.newest.Index >= c.index && !slices.Contains(s.silent, c.Object)
}

// execTimeout bounds a program of --exec.
const execTimeout = time.Minute

// execAtOnce is the number of programs that run at the same time.
const execAtOnce = 8

// reportConditions prints events and runs the person's program for each, beginning with the critical ones.
func reportConditions(c *cli.Context, events []conditionEvent) error {
	slices.SortStableFunc(events, func(a, b conditionEvent) int { return strings.Compare(a.Severity, b.Severity) })
	var programs errgroup.Group
	programs.SetLimit(execAtOnce)
	defer programs.Wait() //nolint:errcheck // a program that fails does not end the watch
	for _, e := range events {
		line, err := printCondition(c, e)
		if err != nil {
			return err
		}
		if c.IsSet("exec") {
			programs.Go(func() error { runProgramFor(c, e, line); return nil })
		}
	}
	return nil
}

// printCondition prints an event and returns it as JSON.
func printCondition(c *cli.Context, e conditionEvent) ([]byte, error) {
	line, err := json.Marshal(e)
	if err != nil {
		return nil, fmt.Errorf("writing the result: %w", err)
	}
	text := fmt.Sprintf("%s  %-7s  %-8s  %s  %s: %s", words.Time(e.At-e.At%1000), e.Event, e.Severity, e.Condition.Condition, e.Object, e.Sentence)
	if c.Bool("json") {
		text = string(line)
	}
	return line, shell.Printf(c, "%s\n", text)
}

func runProgramFor(c *cli.Context, e conditionEvent, line []byte) {
	ctx, cancel := context.WithTimeout(c.Context, execTimeout)
	defer cancel()
	program := exec.CommandContext(ctx, "/bin/sh", "-c", c.String("exec"))
	program.Stdin, program.Stdout, program.Stderr = bytes.NewReader(line), c.App.ErrWriter, c.App.ErrWriter
	program.Env = append(os.Environ(),
		"CONDITION="+e.Condition.Condition, "EVENT="+e.Event, "SEVERITY="+e.Severity, "OBJECT="+e.Object, "SENTENCE="+e.Sentence,
		"COMMAND="+e.Command, "RUNBOOK="+e.Runbook, "SINCE="+strconv.FormatInt(e.Since, 10))
	if err := program.Run(); err != nil && c.Context.Err() == nil {
		shell.PrintMessage(c, "The program of --exec failed: %v\n", err)
	}
}
