package status

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// Limits beyond which the screen shows a warning. The committee itself tolerates more.
const (
	clockTolerance = 2 * time.Second
	lagTolerance   = 256
)

// departure returns how the newest node at an address has left the committee, or "" if it is a member.
func departure(nodes []*nodeStatus, n *nodeStatus) string {
	for _, m := range slices.Backward(newestOf(nodes).members) {
		switch {
		case m.APIAddress != n.URL:
		case m.Standing != "retired":
			return ""
		case m.Removed:
			return "removed"
		default:
			return "replaced"
		}
	}
	return ""
}

func (n *nodeStatus) label() string { return cmp.Or(n.Node, n.URL) }

// clockOff returns the minimum difference between the clocks, given the measuring error.
func (n *nodeStatus) clockOff() time.Duration {
	if n.ClockMs == nil {
		return 0
	}
	off := time.Duration(*n.ClockMs) * time.Millisecond
	return max(off.Abs()-time.Duration(n.ClockOffMs)*time.Millisecond, 0)
}

// falseRow matches a folded line whose second word is a role, such as "a leader are needed".
var falseRow = regexp.MustCompile(`\n +(\S+) ((?:leader|follower|candidate|stopped)\s)`)

// warning folds a sentence above the table. Scripts read the second word of any line as a node's role, so in a pipe such a
// line begins one word later.
func warning(sentence string, width terminal.Width) string {
	folded := width.Paragraph("! "+sentence, 110, "  ")
	if width != terminal.None {
		return folded
	}
	return falseRow.ReplaceAllString(folded, " $1\n  $2")
}

// screen formats the status as text.
func (s clusterStatus) screen(now time.Time, width terminal.Width) string {
	var b strings.Builder
	for _, c := range s.Conditions {
		b.WriteString(warning(conditionText(c), width))
	}
	for _, w := range s.Worries {
		b.WriteString(warning(w, width))
	}
	toSign := len(s.own())
	switch toSign {
	case 0:
	case 1:
		b.WriteString("! 1 command waits for your signature: tallyvault command pending\n")
	default:
		fmt.Fprintf(&b, "! %d commands wait for your signature: tallyvault command pending\n", toSign)
	}
	for _, line := range s.ownLines {
		b.WriteString("  " + line + "\n")
	}
	if len(s.Conditions)+len(s.Worries)+toSign > 0 {
		b.WriteString("\n")
	}
	if width != terminal.None {
		b.WriteString(s.safeguardsText())
	}
	if st := s.newest; st != nil {
		gap := " "
		if width != terminal.None {
			gap = "  " // a folded value then continues in its own column
		}
		fmt.Fprintf(&b, "cluster  "+gap+"%s, era %s, height %s, epoch %s, as of %s\n", st.Cluster, eraNumber(st.Era),
			phrase.Number(uint64(st.Height)), phrase.Number(uint64(st.Epoch)), words.Time(st.Now-st.Now%1000))
		fmt.Fprintf(&b, "commits  "+gap+"%s: %d of %d nodes are running, %d are needed%s\n",
			shell.YesNo(s.Commits), s.Alive, s.Committee, s.CosignersNeeded, s.obstacle())
		fmt.Fprintf(&b, "finalises"+gap+"%s: %s\n", s.finalises(), finalityText(s.committeeStatus, now))
		fmt.Fprintf(&b, "reserve  "+gap+"%s\n", s.reserve())
		if width != terminal.None || s.CompleteCopies < s.Voters { // a pipe keeps the lines of a healthy committee
			fmt.Fprintf(&b, "copies   "+gap+"%s\n", s.copies())
		}
		for _, j := range s.Joining {
			fmt.Fprintf(&b, "joining  "+gap+"%s: %s\n", j.Node, j.Progress)
		}
		b.WriteString("\n")
	}
	rows := [][]string{{"node", "role", "ready", "entry", "lag", "leaves", "final", "clock", "disk free", "up", "version"}}
	if s.DigestsEqual != nil {
		rows[0] = append(rows[0], "state digest")
	}
	for _, n := range s.Nodes {
		if !n.joining || n.Node != "" && !s.joins(n.Node) { // a replaced node may have had the same address
			rows = append(rows, s.row(n))
		}
	}
	for _, j := range s.Joining {
		rows = append(rows, []string{j.Node, "joining"})
	}
	b.WriteString(nodeTable(rows, width))
	switch {
	case s.DigestsEqual == nil:
	case *s.DigestsEqual:
		b.WriteString("\nThe states of the nodes are equal.\n")
	default:
		b.WriteString("\nTHE STATES DIFFER.\n")
	}
	return b.String()
}

// joins reports whether a node is among those that join.
func (s committeeStatus) joins(node string) bool {
	return slices.ContainsFunc(s.Joining, func(j joiningNode) bool { return j.Node == node })
}

// nodeTable aligns the rows of the nodes. If they are too wide, the columns from the clock on form a second table.
func nodeTable(rows [][]string, width terminal.Width) string {
	const clock = 7
	whole := words.Table{Header: rows[0], Rows: rows[1:], Right: []int{3, 4, 5, 6, clock}}
	if text := whole.Fit(terminal.None); width.Fits(text) {
		return text
	}
	var first, second [][]string
	for _, row := range rows {
		first = append(first, row[:min(clock, len(row))])
		if len(row) > clock {
			second = append(second, slices.Concat(row[:1], row[clock:]))
		}
	}
	progress := words.Table{Header: first[0], Rows: first[1:], Right: []int{3, 4, 5, 6}, Prose: "node", Optional: []string{"leaves", "entry"}}
	machines := words.Table{Header: second[0], Rows: second[1:], Right: []int{1}, Prose: "state digest", Optional: []string{"up", "version"}}
	return progress.Fit(width) + "\n" + machines.Fit(width)
}

// conditionText states what is wrong, since when, who can act and the next command.
func conditionText(c api.Condition) string {
	text := c.Sentence
	if c.Since > 0 {
		text += " Since " + words.Time(c.Since-c.Since%1000) + "."
	}
	return fmt.Sprintf("%s Who can act: %s. Next: %s (%s)", text, c.Actor, c.Command, c.Runbook)
}

func (s clusterStatus) row(n *nodeStatus) []string {
	st := n.Status
	if st == nil {
		return []string{n.label(), cmp.Or(departure(s.Nodes, n), "no answer")}
	}
	row := []string{
		phrase.Called(st.DisplayName, st.Node), st.Role, shell.YesNo(st.Ready), phrase.Number(uint64(st.Index)), phrase.Number(uint64(max(s.newest.Index-st.Index, st.Lag))),
		phrase.Number(uint64(st.TreeSize)), phrase.Number(uint64(st.FinalSize)), "-", "-", "-", st.Version,
	}
	if s.hasTwoHistories() {
		row[4] = "-"
	}
	if n.ClockMs != nil {
		row[7] = fmt.Sprintf("%+d ±%d ms", *n.ClockMs, n.ClockOffMs)
		if n.clockOff() > clockTolerance {
			row[7] = fmt.Sprintf("%+.1f s", float64(*n.ClockMs)/1000)
		}
	}
	if st.Disk != nil {
		row[8] = fmt.Sprintf("%s (%d %%)", phrase.Bytes(uint64(st.Disk.Free)), uint64(st.Disk.Free)*100/max(uint64(st.Disk.Total), 1))
	}
	if st.StartedAt > 0 {
		row[9] = phrase.Duration(st.Clock - st.StartedAt)
	}
	if n.Digest != "" {
		row = append(row, fmt.Sprintf("%.16s at entry %d", n.Digest, n.DigestIndex))
	}
	return row
}

// finalises says whether outcomes become final.
func (s committeeStatus) finalises() string {
	if s.Commits && s.lacksConditions() {
		return "unknown"
	}
	return shell.YesNo(s.Finalises)
}

// finalityText describes the newest checkpoint: its size, cosigners and age.
func finalityText(s committeeStatus, now time.Time) string {
	st := s.newest
	if st.FinalSize == 0 {
		return fmt.Sprintf("no checkpoint yet; %d of %d nodes must cosign one", s.CosignersNeeded, s.Committee)
	}
	leaves := max(st.TreeSize, st.FinalSize) // after a start, a node has its checkpoint before it applies entries
	text := fmt.Sprintf("%s of %s leaves, cosigned by %d of %d nodes, %d are needed", phrase.Number(uint64(st.FinalSize)), phrase.Number(uint64(leaves)),
		len(st.Cosigners), s.Committee, s.CosignersNeeded)
	if st.CheckpointAt > 0 {
		age := max(now.Sub(time.UnixMilli(st.CheckpointAt)), 0)
		if age < time.Second {
			text += ", just now"
		} else {
			text += ", " + phrase.Duration(age.Truncate(time.Second).Milliseconds()) + " ago"
		}
	}
	if st.Final && st.TreeSize > st.FinalSize {
		text += "; nothing waits, because the newer leaves only record the time"
	}
	return text
}

// hasTwoHistories reports whether the nodes cannot be compared by their entries, and none can stand in for another.
func (s committeeStatus) hasTwoHistories() bool {
	return s.has(conditions.Committee, cluster.AlarmEvidence)
}

// fileLost is the condition of a node that runs, but would not start again.
const fileLost = "file_lost"

// reserve says how many nodes may fail. One that has lost a file is no reserve.
func (s committeeStatus) reserve() string {
	if s.hasTwoHistories() {
		return "none. Keep the directories of all nodes."
	}
	var lost []string
	for _, c := range s.Conditions {
		if c.Condition == fileLost && !slices.Contains(lost, c.Object) {
			lost = append(lost, c.Object)
		}
	}
	if len(lost) > 0 {
		return "uncertain, because " + strings.Join(lost, " and ") + " may not start again."
	}
	if len(knowing(s.nodes, readConditions)) < s.Answering {
		return "uncertain, because the conditions of a node are not known."
	}
	return conditions.Reserve(s.Committee, s.CosignersNeeded+s.health.Spare(), s.CosignersNeeded)
}
