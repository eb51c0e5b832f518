//go:build system && linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
)

// nextRelease is the release whose rules the tag nextrules adds; see fsm/nextrules.go.
const nextRelease = "v1.99.0"

// A committee gets a release with new rules under load, by the runbook. Two nodes have it first, and one of them
// leads. The third one is behind when the admins activate the rules: it stops, names the release, and catches up
// once it has it.
func TestDrillsUpgrade(t *testing.T) {
	requireFull(t)
	t.Parallel()
	next, err := rig.Build(t.TempDir(), "-tags", "nextrules", "-ldflags", "-X github.com/tallyvault/tallyvault/internal/format.release="+nextRelease)
	if err != nil {
		t.Fatal(err)
	}
	r := newTestbed(t)
	last, first := r.nodes[0], r.nodes[1:]
	l := r.lookout(1)
	load := newLoad(r, 100)
	load.awaitWrites(time.Now(), resumeWithin, "the start")
	names := map[*node]*strings.Replacer{}
	for _, n := range r.nodes {
		names[n] = l.upgradeNames(n, next)
	}

	for _, n := range first {
		l.follow("upgrade.md", "2. Upgrade one node at a time", names[n])
		r.ready()
	}
	last.pause()
	r.leaderAmong(first)
	load.awaitWrites(time.Now(), resumeWithin, "the pause of the old release")
	last.resume()
	r.ready()
	var refused *client.Refused
	if err := r.note(first); !errors.As(err, &refused) || refused.Code != string(fsm.NotActivated) || refused.Fields["release"] != nextRelease {
		t.Fatalf("the new command before the activation: %v", err)
	}
	load.awaitWrites(time.Now(), resumeWithin, "a refused command")
	l.raised("rules_inactive", "committee")
	l.follow("upgrade.md", "3. Check the protocol version", names[last])

	l.follow("upgrade.md", "4. Activate the protocol version", names[last])
	if ended, ok := errors.AsType[*exec.ExitError](last.awaitExit(noticedWithin)); !ok || ended.ExitCode() != 2 {
		t.Errorf("the node with the old release ended with %v; systemd starts it again unless the status is 2", ended)
	}
	activated := time.Now()
	t.Logf("after the activation writes continued within %v", load.awaitWrites(activated, resumeWithin, "the activation").Round(time.Millisecond))
	l.endsWithAdvice(last)
	last.start() // by an operator who has not read the log
	_ = last.awaitExit(noticedWithin)
	l.endsWithAdvice(last)
	l.raised("node_behind", last.Name)
	if err := r.note(first); err != nil {
		t.Errorf("the new command after the activation: %v", err)
	}
	l.follow("upgrade.md", "A node is behind", names[last])
	r.ready()
	l.cleared("node_behind")
	l.cleared("rules_inactive")
	old := r.program
	r.program = next // audits need the new rules
	r.verify(load)
	out, err := l.shell(fmt.Sprintf("%s audit --genesis %s --journal %s/journal", old, r.committee.File, last.Dir))
	if err == nil || !strings.Contains(out, "install release "+nextRelease) {
		t.Errorf("an audit with the old release: %v, %s", err, out)
	}
}

// upgradeNames are the names in the runbook, for a node with a program file of its own.
func (l *lookout) upgradeNames(n *node, next string) *strings.Replacer {
	l.t.Helper()
	own := filepath.Join(l.dir, n.Name+"-program")
	program, err := os.ReadFile(l.program)
	if err == nil {
		err = os.WriteFile(own, program, 0o700)
	}
	if err != nil {
		l.t.Fatal(err)
	}
	return l.namesOf(n, "", pageProgram, own, "dist/tallyvault-linux-amd64", next, "--in 24h", "--in 3s")
}

// endsWithAdvice checks that a node's log names the release that it needs.
func (l *lookout) endsWithAdvice(n *node) {
	l.t.Helper()
	if said := n.Tail(3); !strings.Contains(said, "install release "+nextRelease) {
		l.t.Errorf("%s does not name the release that it needs:\n%s", n.Name, said)
	}
}

// note sends a command that only the next rules have to the leader, which is one of the upgraded nodes. Two admins
// sign it. This test does not know its type.
func (r *testbed) note(upgraded []*node) error {
	r.t.Helper()
	leader := r.leaderAmong(upgraded)
	status, err := r.status(slices.Index(r.nodes, leader))
	if err != nil {
		r.t.Fatal(err)
	}
	now := time.Now().UnixMilli()
	g := r.committee.Genesis
	e := envelope.Envelope{PayloadType: "application/vnd.tallyvault.note.v1+json", Payload: fmt.Appendf(nil,
		`{"cluster":"%x","era":"%s","salt":"%032x","issued_at":%d,"expires_at":%d,"text":"hello"}`,
		g.Cluster, status.Era, r.random.Uint64(), now, now+time.Minute.Milliseconds())}
	for _, key := range r.committee.Admins[:2] {
		e.Signatures = append(e.Signatures, envelope.Sign(key, e.PayloadType, e.Payload))
	}
	api, err := r.committee.Client(r.committee.Admins[0], "https://"+leader.API)
	if err != nil {
		r.t.Fatal(err)
	}
	defer api.Close()
	ctx, cancel := context.WithTimeout(context.Background(), readyWithin)
	defer cancel()
	_, err = api.Submit(ctx, e)
	return err
}
