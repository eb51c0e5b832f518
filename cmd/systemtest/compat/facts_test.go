//go:build system

package compat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

var (
	// moving members state when the question was asked, or fade with time.
	moving = []string{"index", "final", "score_ppm", "confidence_ppm"}
	// In these members, "at" is an estimate from the clock. The height beside it lasts.
	estimates = []string{"due", "until", "earliest"}
	// entered are texts of people. All other texts with a space are the program's own sentences.
	entered = []string{"title", "note", "payee", "address", "reference", "reason", "display_name", "unit"}
)

// decode keeps each number as it is written.
func decode(t *testing.T, text []byte) (value any) {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	must(t, d.Decode(&value))
	return value
}

func encode(value any) []byte {
	text, _ := json.Marshal(value) // it came from JSON
	return text
}

// changedFacts compares a stored answer with today's. A later release may add members and reword its
// sentences. Every stored member must stay and keep its value, and every list its length and order.
func changedFacts(path string, want, got any) (changed []string) {
	if fmt.Sprintf("%T", want) != fmt.Sprintf("%T", got) {
		return []string{fmt.Sprintf("%s is %s, not %s", path, encode(got), encode(want))}
	}
	switch want := want.(type) {
	case map[string]any:
		for _, name := range sortedKeys(want) {
			if value, has := got.(map[string]any)[name]; has {
				changed = append(changed, changedFacts(path+"."+name, want[name], value)...)
			} else {
				changed = append(changed, path+"."+name+" is gone")
			}
		}
	case []any:
		rows := got.([]any)
		if len(rows) != len(want) {
			return []string{fmt.Sprintf("%s has %d rows, not %d", path, len(rows), len(want))}
		}
		for i := range want {
			changed = append(changed, changedFacts(fmt.Sprintf("%s[%d]", path, i), want[i], rows[i])...)
		}
	default:
		if want != got && lasts(path, want) {
			return []string{fmt.Sprintf("%s is %s, not %s", path, encode(got), encode(want))}
		}
	}
	return changed
}

// lasts reports whether a value is the same in every answer.
func lasts(path string, value any) bool {
	names := append([]string{""}, strings.Split(path, ".")...)
	parent, name := names[len(names)-2], names[len(names)-1]
	text, _ := value.(string)
	isSentence := strings.Contains(text, " ") && !slices.Contains(entered, name)
	isEstimate := name == "at" && slices.Contains(estimates, parent)
	return !isSentence && !isEstimate && !slices.Contains(moving, name)
}

// checkFacts asks the running nodes each question in expected.json.
func (w *world) checkFacts() {
	w.t.Helper()
	answers := decode(w.t, read(w.t, w.path("expected.json"))).(map[string]any)
	if answers["accounts"] == nil {
		w.t.Fatal("expected.json has no accounts")
	}
	for _, question := range sortedKeys(answers) {
		got := decode(w.t, []byte(w.run(w.tv(question, "--json"))))
		for _, change := range changedFacts(question, answers[question], got) {
			w.t.Error("a stored fact has changed:", change)
		}
	}
}

func TestChangedFactsAreNoticed(t *testing.T) {
	const answer = `[{"balance": "500", "big": 9007199254740993, "index": 7, "note": "paid twice", "waits": "for a vote", "due": {"at": 1, "height": "9"}}]`
	for _, c := range []struct{ from, to, want string }{
		{`"500"`, `"501"`, `q[0].balance is "501", not "500"`},
		{`"500"`, `500`, `q[0].balance is 500, not "500"`},
		{`"balance"`, `"amount"`, `q[0].balance is gone`},
		{`993`, `992`, `q[0].big is 9007199254740992, not 9007199254740993`},
		{`paid twice`, `paid once`, `q[0].note is "paid once", not "paid twice"`},
		{`"9"`, `"8"`, `q[0].due.height is "8", not "9"`},
		{`}]`, `}, {}]`, `q has 2 rows, not 1`},
		{`"waits"`, `"next"`, `q[0].waits is gone`},
		{`"index"`, `"entry"`, `q[0].index is gone`},
		{`for a vote`, `for two votes`, ``},
		{`"index": 7`, `"index": 8, "new": true`, ``},
		{`"at": 1`, `"at": 2`, ``},
	} {
		got := changedFacts("q", decode(t, []byte(answer)), decode(t, []byte(strings.Replace(answer, c.from, c.to, 1))))
		if strings.Join(got, "\n") != c.want {
			t.Errorf("%s for %s: got %q, want %q", c.to, c.from, got, c.want)
		}
	}
}
