//go:build system

package compat

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

// These tables adapt lines of released scripts, by commit, script and line. Neither can take away a successful call.
var (
	// replacedLines has refusals whose success would disturb the rest of their script, and lines that wait for
	// a sentence or copy from one that was reworded.
	replacedLines = map[string]string{
		// Today's nodes know rules 2, and the script goes on under rules 1.
		"dbe36273 three_nodes:47": "",
		// Today's nodes know rules 3, and the script goes on under rules 2.
		"65fe5e51 three_nodes:52": "",
		// Today's nodes know rules 4, and the script goes on under rules 3.
		"237af0df three_nodes:57": "",
		"ff9df6f8 three_nodes:57": "",
		// The newest rules are later ones today.
		"237af0df rules_newest:32": awaitNewestRules,
		"ff9df6f8 rules_newest:32": awaitNewestRules,
		// These meters can be posted today, but the script posts them later and needs that id.
		"65fe5e51 lists:50": "",
		// Today's nodes repair a corrupt hash, so their journal is unreadable only for a moment.
		"237af0df storage_faults:29": awaitRepair,
		"237af0df storage_faults:32": "",
		"ff9df6f8 storage_faults:29": awaitRepair,
		"ff9df6f8 storage_faults:32": "",
		// These words begin a sentence on today's first page.
		"ff9df6f8 pages:92": `fetch $PAGES/ late.html 'This node reaches 1 of 3 nodes'`,
	}

	// addedWaits run before a line that would otherwise race with the nodes.
	addedWaits = map[string]string{
		// Each node answers from its own state.
		"dbe36273 witnesses:47": awaitWitnesses("other.json", "X", "Y", "Z"),
		"dbe36273 witnesses:52": awaitWitnesses("genesis.json", "A", "B", "C"),
		// Without the vote of node-d, the crash of a second old node leaves no quorum.
		"dbe36273 replace_node:58": awaitMovedVote,
		"65fe5e51 replace_node:66": awaitMovedVote,
	}
)

const awaitNewestRules = `await 'follows rules \d+, the newest' tallyvault rules raise --newest --check`

const awaitRepair = `await '"node-c has repaired' tallyvault status --json --api https://$API_A`

// awaitMovedVote waits until Raft has moved the vote of node-c to node-d. The deposit shows that both changes are committed.
const awaitMovedVote = `await 'command=AddVoter \S*server-id=node-d' cat node-a.log node-b.log
await 'command=RemoveServer \S*server-id=node-c' cat node-a.log node-b.log node-d.log
exec tallyvault deposit --account payer/city --amount 1 --reference 'behind the changes' --key ann.key --key ben.key --submit --yes
`

// checkAdaptedLines fails for a row whose script does not run, as when a newer release has the same one.
func checkAdaptedLines(t *testing.T, scripts map[string][]oldScript) {
	t.Helper()
	for _, key := range slices.Concat(sortedKeys(replacedLines), sortedKeys(addedWaits)) {
		commit, place, _ := strings.Cut(key, " ")
		if !slices.ContainsFunc(scripts[commit], func(s oldScript) bool { return strings.HasPrefix(place, s.name+":") }) {
			t.Errorf("rewrite_test.go adapts %s, which does not run: name the newest release that has this script", key)
		}
	}
}

// awaitWitnesses waits until these nodes require a witness.
func awaitWitnesses(genesis string, nodes ...string) (text string) {
	for _, node := range nodes {
		text += "await 'a receipt needs' tallyvault policy get --only-witnesses --genesis " + genesis + " --api https://$API_" + node + "\n"
	}
	return text
}

var (
	scriptLine     = regexp.MustCompile(`^((?:\[\S+\] +)*)(! +)?(\S*) *(.*)$`) // conditions, negation, command, arguments
	inBackground   = regexp.MustCompile(` &(\w+&)?( +#.*)?$`)
	successfulCall = regexp.MustCompile(`^(\[\S+\] +)*(exec|exits 0|follow|serve) `)
)

// rewritten returns the script as the guard runs it.
func (s oldScript) rewritten(t *testing.T) string {
	t.Helper()
	archive := txtar.Parse([]byte(s.slowed()))
	var text strings.Builder
	for i, line := range strings.Split(string(archive.Comment), "\n") {
		place := s.commit + " " + s.place(i+1)
		if other, replaced := replacedLines[place]; replaced {
			if successfulCall.MatchString(line) {
				t.Fatalf("%s is a successful call, and must not be replaced", place)
			}
			line = other
		}
		text.WriteString(addedWaits[place] + rewriteLine(i+1, line) + "\n")
	}
	archive.Comment = []byte(text.String())
	return string(txtar.Format(archive))
}

// slowed returns the script with longer times where a busy machine cannot keep its own.
func (s oldScript) slowed() string {
	switch s.name {
	case "treasury_failover": // elections are its subject, and two of them must fit into this window
		return strings.ReplaceAll(s.text, `"rollback_window_epochs": "8"`, `"rollback_window_epochs": "30"`)
	case "outcome": // a command must reach the server in this time
		return strings.ReplaceAll(s.text, "--timeout 500ms", "--timeout 5s")
	}
	return strings.ReplaceAll(s.text, "--raft-timeout 500ms", "--raft-timeout 3s")
}

// rewriteLine passes a call to the recorder, and drops a check of wording, of values, or of the effects of a refusal.
func rewriteLine(number int, line string) string {
	parts := scriptLine.FindStringSubmatch(line)
	conditions, negated, name, args := parts[1], parts[2] != "", parts[3], parts[4]
	call := fmt.Sprintf("%scall %d ", conditions, number)
	status := "0 "
	if negated {
		status = "! "
	}
	switch name {
	case "stdout", "stderr", "ttyout", "grep", "cmp", "logs", "findlines", "summaries":
		return ""
	case "exists":
		if negated {
			return ""
		}
	case "ends":
		return conditions + "ends " + strings.Fields(args)[0] + " ."
	case "exits":
		return call + args
	case "follow":
		return call + status + "follow " + args
	case "exec":
		if !inBackground.MatchString(args) { // otherwise "wait" checks the status
			return call + status + args
		}
	}
	return line
}
