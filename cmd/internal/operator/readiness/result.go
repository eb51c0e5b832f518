package readiness

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Result is the answer with its reasons.
type Result struct {
	Ready   bool     `json:"ready"`
	Summary string   `json:"summary"`
	Cluster string   `json:"cluster"` // its name
	At      string   `json:"at"`      // by the clock of this machine
	Nodes   string   `json:"nodes"`   // how many answer
	Red     int      `json:"red"`
	Grey    int      `json:"grey"`
	Rows    []Judged `json:"rows"`             // red ones first, then grey ones
	Advice  []string `json:"advice,omitempty"` // it changes no row
}

// Judged is a row with its result.
type Judged struct {
	ID        string `json:"id"`
	State     State  `json:"state"`
	Question  string `json:"question"`
	Figure    string `json:"figure,omitempty"`
	Threshold string `json:"threshold"`
	Reason    string `json:"reason,omitempty"`
	Command   string `json:"command"`
	Runbook   string `json:"runbook"`
	Unused    bool   `json:"does_not_apply,omitempty"` // it is green, because the cluster has nothing of the kind
}

// Judge judges all rows.
func Judge(s *Snapshot) Result {
	out := Result{
		Cluster: s.Genesis.Name, At: s.At.UTC().Format(time.RFC3339),
		Nodes: fmt.Sprintf("%d of %d nodes answer", s.answering(), s.committee()), Advice: advice(s),
	}
	url, prometheus := "", "http://HOST:PORT"
	if s.Dashboards.URL != "" {
		prometheus = phrase.Quote(s.Dashboards.URL)
	}
	for _, n := range s.Nodes {
		if url == "" || n.Silent == "" {
			url = n.URL
		}
	}
	for _, r := range rows {
		v := r.judge(s)
		switch v.State {
		case Red:
			out.Red++
		case Grey:
			out.Grey++
		case Green:
		}
		out.Rows = append(out.Rows, Judged{
			r.ID, v.State, r.Question, v.Figure, strings.ReplaceAll(r.Threshold, "`", ""), v.Reason,
			strings.NewReplacer("URL", phrase.Quote(url), "PROMETHEUS", prometheus).Replace(r.Command), path.Join("runbooks", r.Runbook), v.Unused,
		})
	}
	slices.SortStableFunc(out.Rows, func(a, b Judged) int { return b.State.rank() - a.State.rank() })
	out.Ready = out.Red+out.Grey == 0
	out.Summary = out.summary()
	return out
}

func (r Result) summary() string {
	if unused := len(slices.DeleteFunc(slices.Clone(r.Rows), func(row Judged) bool { return !row.Unused })); r.Ready && unused > 0 {
		return fmt.Sprintf("Ready: all %d rows are green, but %d of them do not apply, since no market has a meter.", len(r.Rows), unused)
	}
	if r.Ready {
		return fmt.Sprintf("Ready: all %d rows are green.", len(r.Rows))
	}
	rows := fmt.Sprintf("of %d rows", len(r.Rows))
	switch {
	case r.Grey == 0:
		return fmt.Sprintf("Not ready: %d %s %s red.", r.Red, rows, phrase.Verb(uint64(r.Red), "is", "are"))
	case r.Red == 0:
		return fmt.Sprintf("Not ready: %d %s cannot be judged.", r.Grey, rows)
	}
	return fmt.Sprintf("Not ready: %d %s %s red, %d cannot be judged.", r.Red, rows, phrase.Verb(uint64(r.Red), "is", "are"), r.Grey)
}

const width = 110

// Text writes the answer for people.
func (r Result) Text(screen terminal.Width) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n%s, %s; %s.\n", r.Summary, r.Cluster, r.At, r.Nodes)
	calm := words.Table{Header: []string{"", "row", "figure", "threshold"}, Prose: "figure", Optional: []string{"threshold"}}
	for _, row := range r.Rows {
		if row.State == Green {
			mark := "ok"
			if row.Unused {
				mark = "-"
			}
			calm.Rows = append(calm.Rows, []string{mark, row.ID, row.Figure, row.Threshold})
			continue
		}
		mark := "?   "
		if row.State == Red {
			mark = "RED "
		}
		b.WriteString("\n" + screen.Paragraph(mark+row.ID+": "+row.Question, width, "    "))
		figure := "Wanted: " + row.Threshold + "."
		if row.Figure != "" {
			figure = "Found: " + row.Figure + ". " + figure
		}
		b.WriteString("    " + screen.Paragraph(figure, width-4, "    "))
		if row.Reason != "" {
			b.WriteString("    " + screen.Paragraph(row.Reason, width-4, "    "))
		}
		fmt.Fprintf(&b, "    Next: %s (%s)\n", row.Command, row.Runbook)
	}
	if len(calm.Rows) > 0 {
		b.WriteString("\n" + calm.Fit(screen))
	}
	for _, line := range r.Advice {
		b.WriteString("\n" + screen.Paragraph("Advice: "+line, width, "    "))
	}
	b.WriteString("\nrunbooks/MAINNET_READINESS_CHECKLIST.md explains every row.\n")
	return b.String()
}
