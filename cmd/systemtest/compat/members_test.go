//go:build system

package compat

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	memberName = regexp.MustCompile(`^[A-Za-z_$]\w*$`)
	hexID      = regexp.MustCompile(`^[0-9a-f]{8,}$`)
)

// members returns a line for each member of the JSON values at the beginning of an output, such as
// "$.nodes[].role string". Keys that are data, such as accounts and ids, become a star.
func members(printed string) []string {
	if !strings.HasPrefix(printed, "{") && !strings.HasPrefix(printed, "[") {
		return nil
	}
	found := map[string]bool{}
	for d := json.NewDecoder(strings.NewReader(printed)); ; {
		var value any
		if d.Decode(&value) != nil {
			return sortedKeys(found)
		}
		addMembers(found, "$", value)
	}
}

func addMembers(found map[string]bool, path string, value any) {
	kind := "null"
	switch value := value.(type) {
	case map[string]any:
		kind = "object"
		for name, member := range value {
			if !memberName.MatchString(name) || hexID.MatchString(name) {
				name = "*"
			}
			addMembers(found, path+"."+name, member)
		}
	case []any:
		kind = "list"
		for _, row := range value {
			addMembers(found, path+"[]", row)
		}
	case string:
		kind = "string"
	case float64:
		kind = "number"
	case bool:
		kind = "boolean"
	}
	found[path+" "+kind] = true
}

// lostMembers returns the paths of the released members that are gone or have another type, without their parts.
// A null may get a value.
func lostMembers(released, today []string) (lost []string) {
	for _, line := range without(released, today) {
		path, kind, _ := strings.Cut(line, " ")
		present := slices.ContainsFunc(today, func(now string) bool { return strings.HasPrefix(now, path+" ") })
		if kind == "null" && present {
			continue
		}
		if !slices.ContainsFunc(lost, func(whole string) bool { return isPartOf(path, whole) }) {
			lost = append(lost, path)
		}
	}
	return lost
}

func isPartOf(path, whole string) bool {
	return path == whole || strings.HasPrefix(path, whole+".") || strings.HasPrefix(path, whole+"[")
}

// momentary has the members that a verb prints only at some moments.
var momentary = map[string][]string{
	"market list":    {"$[].scheduled[]"},        // until the next epoch
	"status":         {"$.nodes[].clock_off_ms"}, // after a slow answer
	"treasury debit": {"$.notices"},              // once the answering node has applied a delayed command
}

// momentaryAt has the members that are momentary only at one line of a script. Other calls of its verb must print them.
var momentaryAt = map[string]string{
	"treasury:63": "$.waits[].do", // until a checkpoint covers the command
}

func isMomentary(place string, c recordedCall, path string) bool {
	if momentaryAt[place] == path {
		return true
	}
	for verb, paths := range momentary {
		if strings.Contains(strings.Join(c.Args, " "), "tallyvault "+verb+" ") {
			return slices.ContainsFunc(paths, func(whole string) bool { return isPartOf(path, whole) })
		}
	}
	return false
}

// memberLines returns the lines of members.txt for a run of the script with the release's own program.
func (s oldScript) memberLines(calls []recordedCall) []string {
	all := []string{s.name} // this line shows that the script was recorded
	for _, c := range calls {
		if c.Released != "0" {
			continue
		}
		for _, member := range members(c.Stdout) {
			all = append(all, s.place(c.Line)+" "+member)
		}
	}
	return all
}

func TestLostMembersAreNoticed(t *testing.T) {
	const answer = `{"rows": [{"id": "1"}, {"id": "2", "due": {"at": 5}}], "next": null, "sums": {"payer/city": "7"}}` + "\n" + `{"done": true}`
	for _, c := range []struct{ from, to, want string }{
		{`"due"`, `"until"`, `$.rows[].due`},
		{`5`, `"5"`, `$.rows[].due.at`},
		{`{"at": 5}`, `null`, `$.rows[].due`},
		{`"next"`, `"after"`, `$.next`},
		{`"7"`, `7`, `$.sums.*`},
		{`"done"`, `"over"`, `$.done`},
		{`{"rows"`, `Warning. {"rows"`, `$`},
		{`null`, `"3"`, ``},
		{`payer/city`, `payer/town`, ``},
		{`5`, `6, "height": "9"`, ``},
	} {
		got := lostMembers(members(answer), members(strings.Replace(answer, c.from, c.to, 1)))
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s for %s: got %q, want %q", c.to, c.from, got, c.want)
		}
	}
}
