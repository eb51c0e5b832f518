package doctor

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
)

// State is the severity of a finding.
type State string

// The states, from good to bad.
const (
	OK   State = "ok"
	Warn State = "warn"
	Fail State = "fail"
)

// Finding is the result of one check.
type Finding struct {
	Check string `json:"check"`
	State State  `json:"state"`
	Seen  string `json:"seen"`
	Do    string `json:"do,omitempty"`
}

// Report contains all findings, in the order of the checks.
type Report struct {
	Node     string    `json:"node,omitempty"`
	Running  bool      `json:"running"` // a process runs the node in this directory
	Findings []Finding `json:"findings"`
	// RunsElsewhere says that the node answers at its API address, but from another directory.
	RunsElsewhere bool `json:"runs_elsewhere,omitempty"`
	// CanStart says that the node is down, that its own opening has passed, and that nothing of its machine failed.
	CanStart bool `json:"can_start"`
	// WaitsFor is what the node waits for after its start, because too few peers answer.
	WaitsFor string `json:"waits_for,omitempty"`
	// Damaged says that the directory has damage with which the node starts, but cannot work properly.
	Damaged bool `json:"damaged,omitempty"`
}

// Worst returns the worst state in the report.
func (r *Report) Worst() State {
	for _, s := range []State{Fail, Warn} {
		if r.Count(s) > 0 {
			return s
		}
	}
	return OK
}

// Count returns the number of findings with a state.
func (r *Report) Count(s State) (n int) {
	for _, f := range r.Findings {
		if f.State == s {
			n++
		}
	}
	return n
}

func (r *Report) ok(check, format string, args ...any) {
	r.Findings = append(r.Findings, Finding{Check: check, State: OK, Seen: fmt.Sprintf(format, args...)})
}

// bad adds a problem. Errors among the arguments are written without the words of libraries.
func (r *Report) bad(s State, check, do, format string, args ...any) {
	for i, a := range args {
		if err, ok := a.(error); ok {
			args[i], _ = words.Cause(err)
		}
	}
	r.Findings = append(r.Findings, Finding{Check: check, State: s, Seen: fmt.Sprintf(format, args...), Do: do})
}
