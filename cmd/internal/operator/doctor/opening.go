package doctor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// A Step is a part of a node's opening. Its value is the name of its check in the report.
type Step string

// The steps, in their order.
const (
	StepSettings  Step = "settings"
	StepFiles     Step = "files"
	StepKeys      Step = "keys"
	StepGenesis   Step = "genesis"
	StepPorts     Step = "ports"
	StepDirectory Step = "directory"
	// StepCommittee has the questions that a starting node sends to its peers.
	StepCommittee Step = "committee"
)

// An Opening is the result of serve's own opening as a dry run. It has the results of the steps before the failed one.
type Opening struct {
	Dir     *nodedir.Dir
	Genesis *genesis.Signed
	Sockets []Socket
	Data    cluster.DryRunReport
	// Members are the active and joining members. They are nil if the node could not be opened.
	Members []genesis.Node
	// Partial reports that the start has a further step, which can fail and has no dry run. Data.Unchecked names it.
	Partial bool
	// WaitsFor is what the node would wait for because too few peers answer, or "".
	WaitsFor string

	// Failed is the step that returned Err, or "". Next is the advice that serve prints after that error, or "".
	Failed Step
	Err    error
	Next   string
	// unsure reports that Err may come from the changes that the running node makes to its files.
	unsure bool
}

// A Socket is an address at which the node listens, with the name of its check.
type Socket struct{ Check, Address string }

// notChecked is the name of a finding about a part that the doctor has left out.
const notChecked = "not checked"

// Passed reports whether the check was made and found no problem.
func (f Finding) Passed() bool { return f.State == OK && f.Check != notChecked }

// openTries bounds the openings of a directory that changes meanwhile.
const openTries = 4

// open runs the opening, and returns the findings from its log too. A running node replaces files while they are read.
// So an error of its directory counts only if it occurs twice in a row.
func open(ctx context.Context, c Config) (Opening, []Finding) {
	var last string
	for try := 1; ; try++ {
		wasRunning := cluster.InUse(c.Dir)
		var log startLog
		o := c.Open(ctx, slog.New(&log))
		changing := wasRunning || cluster.InUse(c.Dir)
		if o.Failed != StepDirectory || !changing || o.Err.Error() == last {
			return o, log.findings
		}
		if try == openTries {
			o.unsure = true
			return o, nil
		}
		last = o.Err.Error()
	}
}

// failure reports the error of an opening in the words of serve.
func (r *Report) failure(o Opening) {
	if errors.Is(o.Err, nodedir.ErrNoGenesis) {
		r.bad(Warn, string(o.Failed), "add --genesis FILE to run the other checks", "the node was never started, and no genesis is given")
		return
	}
	if o.unsure {
		r.bad(Warn, string(o.Failed), "run the doctor again; if this stays, stop the node and run it then",
			"unknown: the files change while the node runs, and %d openings failed in different ways, the last with: %v", openTries, o.Err)
		return
	}
	do := "fix this first, then run the doctor again: the other checks need it"
	switch {
	case o.Next != "":
		do = o.Next + " Then run the doctor again."
	case o.Failed == StepDirectory, o.Failed == StepCommittee:
		do = "delete nothing, unless this message says so; see runbooks/node-down.md"
	}
	r.bad(Fail, string(o.Failed), do, "%v", o.Err)
}

// directory reports an opening that has ended without an error, with the findings from its log.
func (r *Report) directory(o Opening, logged []Finding) {
	const check = string(StepDirectory)
	r.Damaged = slices.ContainsFunc(logged, func(f Finding) bool { return f.State == Fail })
	switch {
	case r.Damaged:
	case o.Data.Fresh:
		r.ok(check, "the node was never started")
	case r.Running:
		r.ok(check, "no damage in the parts that can be checked while the node runs")
	case o.Data.Leaves > 0:
		r.ok(check, "the node's own opening passes, and its replay reaches entry %d with %d leaves", o.Data.Entry, o.Data.Leaves)
	default:
		r.ok(check, "the node's own opening passes")
	}
	r.Findings = append(r.Findings, logged...)
	for _, part := range o.Data.Unchecked {
		r.ok(notChecked, "%s", part)
	}
	r.WaitsFor = o.WaitsFor
	switch {
	case o.WaitsFor == "":
	case r.Running:
		r.bad(Warn, string(StepCommittee), "see runbooks/replace-node.md", "the node waits for %s", o.WaitsFor)
	default:
		r.bad(Warn, string(StepCommittee), "start the node anyway: it waits for them, and ends if they object", "too few nodes answer, so the node would wait for %s", o.WaitsFor)
	}
}

// A startLog turns the log of an opening into findings. A node logs each repair that it makes by itself, and as an
// error the damage with which it starts.
type startLog struct {
	mu       sync.Mutex
	findings []Finding
}

func (*startLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }
func (l *startLog) WithAttrs([]slog.Attr) slog.Handler             { return l }
func (l *startLog) WithGroup(string) slog.Handler                  { return l }

// Handle implements slog.Handler.
func (l *startLog) Handle(_ context.Context, record slog.Record) error {
	f := Finding{Check: "at the start", State: OK, Seen: record.Message}
	var details []string
	for a := range record.Attrs {
		text := a.Value.String()
		if err, ok := a.Value.Any().(error); ok {
			text, _ = words.Cause(err)
		}
		details = append(details, a.Key+": "+text)
	}
	if len(details) > 0 {
		f.Seen += fmt.Sprintf(" (%s)", strings.Join(details, ", "))
	}
	switch {
	case record.Level >= slog.LevelError:
		f.Check, f.State = string(StepDirectory), Fail
		f.Do = "delete nothing; see runbooks/node-down.md#disk-problems for a journal that cannot be read, and otherwise runbooks/alarms.md"
	case record.Level >= slog.LevelWarn:
		f.State, f.Do = Warn, "the node handles this by itself; if a file is damaged, check the disk and the kernel log"
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.findings = append(l.findings, f)
	return nil
}
