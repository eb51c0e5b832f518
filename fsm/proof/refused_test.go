package proof

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// refusal is a case that other verifiers must refuse too, because of the same part. The pages' verifier does.
type refusal struct {
	Name   string `json:"name"`
	Policy string `json:"policy"`
	File   string `json:"file"`
	Part   Part   `json:"part"`
}

// maxShared bounds the cases that are shared with other verifiers. The longer ones only test limits.
const maxShared = 10_000

// TestRefusals writes the cases of this package's tests for other verifiers.
func TestRefusals(t *testing.T) {
	f := newFixture(3, 2, 9)
	good := string(f.receipt(t, 4, 0, 1))
	beforeNote, _, _ := strings.Cut(good, "\n\n")
	var list []refusal
	for name, c := range badReceipts(t) {
		list = append(list, refusal{"receipt: " + name, string(newFixture(3, 2, 13).policy.Format()), c.text, c.part})
	}
	for name, c := range badNotes(t) {
		list = append(list, refusal{"note: " + name, string(c.policy.Format()), beforeNote + "\n\n" + string(c.note), c.part})
	}
	for name, c := range badPolicies() {
		list = append(list, refusal{"policy: " + name, c.text, good, PartPolicy})
	}
	list = slices.DeleteFunc(list, func(r refusal) bool { return len(r.Policy)+len(r.File) > maxShared })
	slices.SortFunc(list, func(a, b refusal) int { return strings.Compare(a.Name, b.Name) })
	for _, r := range list {
		p, err := ParsePolicy([]byte(r.Policy))
		if err == nil {
			_, err = p.VerifyProof([]byte(r.File))
		} else {
			err = &Error{PartPolicy, err}
		}
		if part(err) != r.Part {
			t.Errorf("%s: %v, want %s", r.Name, err, r.Part)
		}
	}
	var text bytes.Buffer
	lines := json.NewEncoder(&text)
	lines.SetEscapeHTML(false)
	lines.SetIndent("", " ")
	if err := lines.Encode(list); err != nil {
		t.Fatal(err)
	}
	golden(t, filepath.Join("testdata", "refused.json"), text.Bytes())
}
