package readiness

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// gateFormat is the first member of every gate report.
const gateFormat = "tallyvault-gate/1"

const passed = "passed"

// GateReport is the result of the release gate, which "make gate" writes.
type GateReport struct {
	Format   string            `json:"format"`
	Commit   string            `json:"commit"`
	Changes  bool              `json:"changes"` // the clone had changes that no commit contains
	Version  string            `json:"version"`
	Result   string            `json:"result"`      // passed, failed or incomplete
	Data     bool              `json:"public_data"` // tests of published vectors and of files of real meters ran too
	Programs map[string]string `json:"programs"`    // SHA-256 of each program, by file name
	Steps    []GateStep        `json:"steps"`
}

// GateStep is one step of the gate.
type GateStep struct {
	Name   string `json:"name"`
	Result string `json:"result"` // passed, failed, or skipped in whole or in part
	Reason string `json:"reason"` // unless it passed
}

//go:embed steps.txt
var stepList string

// gateSteps are the steps without which a gate report is not green. The gate runs this list.
var gateSteps = strings.Fields(stepList)

// laterSteps are those of gateSteps that the gates of releases before v1.4.0 lack.
var laterSteps = []string{"production"}

// neededSteps returns the steps of the gate that wrote the report. It lists them all, also those that did not run.
func (g *GateReport) neededSteps() []string {
	return slices.DeleteFunc(slices.Clone(gateSteps), func(name string) bool {
		return slices.Contains(laterSteps, name) && g.step(name).Result == ""
	})
}

// ReadGate reads a gate report.
func ReadGate(path string) (*GateReport, error) {
	text, err := limited.ReadFile(path, 1<<20)
	if err != nil {
		return nil, fmt.Errorf("reading the gate report: %w", err)
	}
	var g GateReport
	err = json.Unmarshal(text, &g)
	if newer := format.CheckHeader(path, []byte(g.Format), "tallyvault-gate/", format.First); newer != nil {
		return nil, newer
	}
	if err != nil || g.Format != gateFormat {
		return nil, fmt.Errorf("%s is not a gate report: want JSON with the format %q", path, gateFormat)
	}
	return &g, nil
}

// step returns a step, or one without a result.
func (g *GateReport) step(name string) GateStep {
	for _, s := range g.Steps {
		if s.Name == name {
			return s
		}
	}
	return GateStep{Name: name}
}

// gateFits judges whether the gate report is about exactly the programs that the nodes run. It is red if the
// report must be refused.
func (s *Snapshot) gateFits() Verdict {
	if s.Gate == nil {
		return grey("There is no gate report: give --gate-report FILE.")
	}
	if s.Gate.Changes {
		return red("refused", "The gate report is refused: its clone had changes that no commit contains.")
	}
	tested := slices.Collect(maps.Values(s.Gate.Programs))
	if len(tested) == 0 {
		return red("refused", "The gate report is refused: it names no tested program, because the gate did not complete its step replay.")
	}
	return everywhere(s, reportOf, func(known []*Node) Verdict {
		for _, n := range known {
			program := n.Report.Value.Program
			if program == "" {
				return grey(plain(n.Name) + " does not know the hash of its program yet.")
			}
			if !slices.Contains(tested, program) {
				return red("refused", fmt.Sprintf("The gate report is refused: it is about another build (%s) than %s runs (%s, SHA-256 %.12s…).",
					plain(s.Gate.Version), plain(n.Name), plain(n.Report.Value.Version), plain(program)))
			}
		}
		return green("", "")
	})
}

func gatePassed(s *Snapshot) Verdict {
	if fits := s.gateFits(); fits.State != Green {
		return fits
	}
	var bad []string
	needed := s.Gate.neededSteps()
	for _, name := range needed {
		step := s.Gate.step(name)
		if step.Reason != "" {
			name += " (" + step.Reason + ")"
		}
		if step.Result != passed {
			bad = append(bad, name)
		}
	}
	figure := fmt.Sprintf("%d of %d steps passed", len(needed)-len(bad), len(needed))
	if !s.Gate.Data {
		figure += ", without public data"
	}
	switch {
	case len(bad) > 0:
		return red(figure, "These did not pass: "+firstNames(bad)+".")
	case s.Gate.Result != passed:
		return red(figure, "The result of the gate is "+plain(s.Gate.Result)+".")
	}
	return green(figure, fmt.Sprintf("Commit %.12s.", plain(s.Gate.Commit)))
}

// gateStep judges a row by a step of the gate.
func gateStep(s *Snapshot, name string) Verdict {
	if fits := s.gateFits(); fits.State != Green {
		return grey(fits.Reason)
	}
	switch step := s.Gate.step(name); step.Result {
	case passed:
		return green("passed in the gate", "")
	case "failed":
		return red("failed in the gate", plain(step.Reason))
	default:
		return grey("The gate did not run all of its step " + name + ".").withReason(plain(step.Reason))
	}
}

func drillsPassed(s *Snapshot) Verdict { return gateStep(s, "drills") }
