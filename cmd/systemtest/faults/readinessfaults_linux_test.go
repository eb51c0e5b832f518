//go:build system && linux

package faults

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/operator/readiness"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// field is a meter of which one reading a day is enough.
const field = "field-1"

// silenceOracles stops the agents of all oracles, so that no reading is decided.
func (w *town) silenceOracles(l *lookout) {
	l.t.Helper()
	l.asAdmins("tallyvault meter register --meter " + field + " --provider sunny --payer city --capacity 5 --interval 14h --counts-from '40h ago'")
	for _, a := range w.agents {
		a.Kill()
	}
	l.must("tallyvault energy submit-reading --meter " + field + " --register 1000 --measured-at '25h ago' --key sunny.key")
	l.must("tallyvault energy submit-reading --meter " + field + " --register 1002 --key sunny.key")
	l.repair(l.turns("markets", readiness.Red), asWritten)
	l.units = map[string]func(){"systemctl status tallyvault-agent": func() {}, "sudo systemctl restart tallyvault-agent": func() {
		for _, a := range w.agents {
			a.start()
		}
	}}
	l.follow("energy-stalled.md", "An oracle is silent", strings.NewReplacer("127.0.0.1:9501", w.ops[0]))
	l.turns("markets", readiness.Green)
	l.awaitDecisions()
}

// waitForVerdict opens a dispute, and nobody decides it for three epochs.
func waitForVerdict(l *lookout) {
	l.t.Helper()
	l.turns("disputes", readiness.Green)
	l.asAdmins("tallyvault deposit --account payer/city --amount 2000.00 --reference 'bank 2'") // for the bond
	l.must("tallyvault dispute open energy/1 --owed 1 --reason not_owed --key city.key")
	l.repair(l.turns("disputes", readiness.Red), strings.NewReplacer("energy/5", "energy/1"))
	l.turns("disputes", readiness.Green)
}

// payUnregistered approves 50 payments to a recipient that is not registered.
func payUnregistered(l *lookout) {
	l.t.Helper()
	l.asAdmins("tallyvault deposit --account treasury --amount 100.00 --reference 'bank 50'")
	l.turns("backlog", readiness.Green)
	ids := l.approve(50, fsm.DisbursementBody{Destination: "payee/acme", Payee: "Acme GmbH, AT61 1904 3002 3457 3201", Amount: fsm.Amount{Lo: 100}})
	l.repair(l.turns("backlog", readiness.Red), strings.NewReplacer("ID", ids[0]))
	l.turns("backlog", readiness.Green)
}

// sendAs signs a command by the committee's time, sends it, and returns its id.
func (l *lookout) sendAs(key ed25519.PrivateKey, lane string, payload any) (id [32]byte, err error) {
	signer, node := command.Signer{Key: key, Cluster: l.committee.Genesis.Cluster}, l.watchers[l.node]
	nonce, err := node.NextNonce(l.t.Context(), signer.KeyID(), lane)
	if err != nil {
		return id, err
	}
	e, err := signer.Build(payload, lane, nonce, node.Now(), time.Hour)
	if err == nil {
		_, err = node.Submit(l.t.Context(), e)
	}
	return e.Identity(), err
}

// approve proposes equal payments, and lets two admins approve them. It returns their ids.
func (l *lookout) approve(count int, body fsm.DisbursementBody) []string {
	l.t.Helper()
	const lanes = 10 // the commands of a lane wait for each other
	ids := make([]string, count)
	var running errgroup.Group
	for lane := range lanes {
		running.Go(func() (err error) {
			for i := lane; i < count && err == nil; i += lanes {
				ids[i], err = l.approveOne(strconv.Itoa(lane), body)
			}
			return err
		})
	}
	if err := running.Wait(); err != nil {
		l.t.Fatal(err)
	}
	return ids
}

func (l *lookout) approveOne(lane string, body fsm.DisbursementBody) (string, error) {
	ann, ben := l.committee.Admins[0], l.committee.Admins[1]
	body.Title = "Post " + rand.Text()
	id, err := l.sendAs(ann, lane, &fsm.Propose{DisbursementBody: body})
	if err != nil {
		return "", err
	}
	if _, err := l.sendAs(ann, lane, &fsm.Open{Disbursement: id}); err != nil {
		return "", err
	}
	var d api.OneDisbursement
	var content [32]byte
	name := hex.EncodeToString(id[:])
	err = l.watchers[l.node].Get(l.t.Context(), "/v1/treasury/disbursements/"+name, nil, &d)
	if err = errors.Join(err, envelope.ParseHex(content[:], d.Content)); err != nil {
		return "", err
	}
	for _, admin := range []ed25519.PrivateKey{ann, ben} {
		if _, err := l.sendAs(admin, lane, &fsm.Vote{Disbursement: id, Content: content, Verdict: fsm.VerdictApprove}); err != nil {
			return "", err
		}
	}
	return name, nil
}

// loseMajority kills two of three nodes.
func loseMajority(l *lookout) {
	l.t.Helper()
	lost := []*node{l.nodes[0], l.nodes[2]}
	for _, n := range lost {
		n.Kill()
	}
	l.turns("conditions", readiness.Red)
	for _, n := range lost {
		l.follow("node-down.md", "A node is down", l.namesOf(n, ""))
	}
	l.ready()
	l.turns("conditions", readiness.Green)
}

// otherBuild returns a copy of the program in which a text is another one of equal length, as in another release.
func (l *lookout) otherBuild(old, text string) string {
	l.t.Helper()
	program, err := os.ReadFile(l.program)
	if err != nil {
		l.t.Fatal(err)
	}
	changed := 0
	for at := 0; ; at += len(old) {
		next := bytes.Index(program[at:], []byte(old))
		if next < 0 {
			break
		}
		if at += next; program[at-1] != '\n' { // the list of declared metrics stays
			copy(program[at:], text)
			changed++
		}
	}
	path := filepath.Join(l.t.TempDir(), "tallyvault")
	if err := os.WriteFile(path, program, 0o700); err != nil || changed == 0 {
		l.t.Fatalf("%q is %d times in the program: %v", old, changed, err)
	}
	return path
}

// installOther installs another release on a node. It has another name for a metric, and nobody has tested it.
func (l *lookout) installOther(n *node, tested string) {
	l.t.Helper()
	l.turns("metrics", readiness.Green)
	names := l.namesOf(n, "", pageProgram, l.otherBuild("tallyvault_raft_term", "tallyvault_raft_gone"), "dist/tallyvault-linux-amd64", l.program)
	l.control("systemctl restart tallyvault", names)
	l.ready()
	l.turns("metrics", readiness.Red)
	l.repair(l.turns("gate", readiness.Red, tested), names)
	l.ready()
	l.turns("metrics", readiness.Green)
	l.turns("gate", readiness.Green, tested)
}

// cheat lets the operator of a node change amounts in its journal, and run a program that exports something else.
// The committee replaces the node.
func (l *lookout) cheat(i int) {
	l.t.Helper()
	old := l.nodes[i]
	only := "--api " + l.committee.URLs[i]
	leaf := l.depositMuch()
	l.turns("exports", readiness.Green)
	l.control("systemctl stop tallyvault", l.namesOf(old, ""))
	l.control("systemctl start tallyvault", l.namesOf(old, "", pageProgram, l.otherBuild("tallyvault treasury export v1", "tallyvault treasury export v9")))
	l.ready()
	l.repair(l.turns("exports", readiness.Red), asWritten)

	l.turns("settlement_audit", readiness.Green)
	l.turns("replay", readiness.Green, withReplay, only)
	l.restartFalsified(old)
	unbalanced := l.turns("settlement_audit", readiness.Red)
	l.turns("replay", readiness.Red, withReplay, only)
	if out, err := l.shell("tallyvault receipt get " + leaf + " --out false.tlog-proof " + only); err == nil {
		l.t.Errorf("a falsified receipt is proved: %s", out)
	}
	l.repair(l.turns("validation", readiness.Red), asWritten)

	l.repair(unbalanced, l.namesOf(old, ""))
	l.replace(i)
	l.must("tallyvault receipt get " + leaf + " --out true.tlog-proof --api " + l.committee.URLs[i])
	for _, row := range []string{"exports", "settlement_audit", "validation"} {
		l.turns(row, readiness.Green)
	}
	l.turns("replay", readiness.Green, withReplay, "--api "+l.committee.URLs[i])
}
