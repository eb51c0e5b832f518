//go:build nextrules

package fsm

import (
	"bytes"
	"testing"
)

// A program that knows the next rules refuses their command until they are active, also
// if a leader logs it, and computes the same as an older program does.
func TestNextRules(t *testing.T) {
	r := world(t)
	r.activate(rules4)
	note := func() *Command { return r.threshold(&Note{Text: "hello"}) }
	if refusal := r.m.View().Check(note()); refusal == nil || refusal.Code != NotActivated || refusal.Field("rules") != "5" || refusal.Field("active") != "4" {
		t.Fatalf("before the activation: %v", refusal)
	}
	e := &Entry{Number: r.m.Number() + 1, At: r.now, Commands: []*Command{note()}}
	twin := r.twin()
	raw := e.Encode()
	newer, older := r.m.Apply(raw, e), twin.Apply(raw, nil) // an older program cannot decode it
	if !newer.Refused || !bytes.Equal(newer.Leaves[0], older.Leaves[0]) || r.m.View().Digest() != twin.View().Digest() {
		t.Fatalf("programs disagree on an entry with a newer command: %x, %x", newer.Leaves, older.Leaves)
	}

	r = world(t)
	r.activate(5)
	if v := r.m.View(); v.Rules() != 5 || v.CheckRules() != nil {
		t.Fatalf("rules %d are active", v.Rules())
	}
	if o := r.must(note())[0]; o.Result[0].Value != "hello" {
		t.Errorf("outcome %+v", o)
	}
	r.pass(3)
	if got := restore(t, r, r.m.View()).View(); got.Digest() != r.m.View().Digest() || got.Rules() != 5 {
		t.Errorf("a snapshot restores rules %d", got.Rules())
	}
	if r.replay().View().Digest() != r.m.View().Digest() {
		t.Error("replaying the log leads to another state")
	}
}
