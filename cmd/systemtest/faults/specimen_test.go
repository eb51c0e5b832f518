//go:build system && linux

package faults

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/doctor"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// A specimen is a stopped committee. Its subject has replaced a founder, and has readings, money, snapshots with later
// entries, and a command in its inbox.
type specimen struct {
	*testbed
	subject *node
	who     trial.Parties
	old     []byte // an earlier version of the subject's Raft log
	newest  string // the directory of its newest snapshot
	leaves  uint64 // that were final when the figures were read
	figures map[string]string
}

func newSpecimen(t *testing.T) *specimen {
	t.Helper()
	s := &specimen{testbed: newTestbed(t)}
	l := newLoad(s.testbed, 200)
	l.awaitWrites(time.Now(), resumeWithin, "the start")
	l.mustEnd(t)
	s.who = l.who
	s.replaceLast()
	line := s.subject.line
	s.subject.line = append(slices.Clone(line), "--snapshot-threshold", "2", "--snapshot-interval", "100ms", "--trailing-logs", "8")
	s.subject.start()
	s.ready()
	s.awaitSnapshots()
	rig.Stop(t, s.subject.Process)
	var err error
	if s.old, err = os.ReadFile(filepath.Join(s.subject.Dir, "raft", "log.db")); err != nil {
		t.Fatal(err)
	}
	s.subject.line = line
	s.subject.start()
	s.ready()
	s.addLastRecords()
	s.stopAll()
	snapshots := s.snapshots()
	s.newest = snapshots[len(snapshots)-1]
	return s
}

// replaceLast decides that a new node, the subject, replaces the last one.
func (s *specimen) replaceLast() {
	shell, last := rig.Shell{TB: s.t, Dir: s.dir}, len(s.nodes)-1
	rig.Stop(s.t, s.nodes[last].Process)
	s.subject = &node{testbed: s.testbed, Seat: trial.Seat{Name: "node-d", Dir: filepath.Join(s.dir, "node-d")}}
	s.subject.NodeAddresses = shell.InitNode("node-d", "node-d", "")
	s.writeKey(filepath.Join(s.dir, "first.key"), s.committee.Admins[0])
	s.writeKey(filepath.Join(s.dir, "second.key"), s.committee.Admins[1])
	shell.Expect(0, "node replace node-d/node.json --old node-c --dir node-a --genesis genesis.json "+
		"--key first.key --key second.key --yes --out join.json")
	shell.Expect(0, "submit join.json --genesis genesis.json --key first.key")
	s.subject.process = newProcess(s.t, filepath.Join(s.dir, "node-d.log"), s.program, "serve", "--dir", s.subject.Dir,
		"--genesis", s.committee.File, "--join", filepath.Join(s.dir, "join.json"), "--ops-addr", s.subject.Ops, "--rate-limit", "off")
	s.watchers[last].Close()
	s.nodes[last], s.watchers[last] = s.subject, s.dial(s.t, s.subject.API)
}

func (s *specimen) dial(t *testing.T, address string) *client.Client {
	t.Helper()
	c, err := s.committee.Client(s.committee.Admins[0], "https://"+address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// snapshots returns the subject's finished snapshots, the oldest first.
func (s *specimen) snapshots() []string {
	names, _ := fs.Glob(os.DirFS(s.subject.Dir), "raft/snapshots/*[0-9]") // the pattern is valid
	slices.SortFunc(names, func(a, b string) int {
		return strings.Compare(a[strings.LastIndex(a, "-"):], b[strings.LastIndex(b, "-"):])
	})
	return names
}

// awaitSnapshots deposits money until the subject is a member and has two snapshots.
func (s *specimen) awaitSnapshots() {
	rig.Await(s.t, "two snapshots", func() error {
		subject := s.watchers[len(s.nodes)-1]
		if err := s.deposit(s.t.Context(), subject, "payer/"+s.who.Payer); err != nil {
			return err
		}
		nodes, err := client.Read(s.t.Context(), subject, api.GetNodes, nil)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(nodes.Nodes, func(n api.Node) bool { return n.This && n.Standing == "active" }) {
			return errors.New("the subject is still joining")
		}
		if have := s.snapshots(); len(have) < 2 {
			return fmt.Errorf("it has %v", have)
		}
		return nil
	})
}

// deposit books money, and waits until that is final.
func (s *specimen) deposit(ctx context.Context, c *client.Client, account string) error {
	e, err := s.committee.SignAsAdmins(trial.Deposit(account, 731, fmt.Sprint("wire ", time.Now().UnixNano())))
	if err != nil {
		return err
	}
	outcome, err := c.Submit(ctx, e)
	if err == nil {
		_, err = c.AwaitCheckpoint(ctx, outcome)
	}
	return err
}

// addLastRecords fills the log after the snapshots and the small files, and reads the figures.
func (s *specimen) addLastRecords() {
	ctx, subject := s.t.Context(), s.watchers[len(s.nodes)-1]
	waiting, err := s.committee.SignAsAdmins(trial.Deposit("treasury", 4_200, "waits for a second admin"))
	if err != nil {
		s.t.Fatal(err)
	}
	waiting.Signatures = waiting.Signatures[:1]
	_, err = subject.Post(ctx, waiting)
	if err := errors.Join(err, s.deposit(ctx, subject, "payer/"+s.who.Payer), subject.ReportBackup(ctx)); err != nil {
		s.t.Fatal(err)
	}
	note, err := subject.Checkpoint(ctx)
	if err != nil {
		s.t.Fatal(err)
	}
	final, err := proof.ReadCheckpoint(note)
	if err != nil {
		s.t.Fatal(err)
	}
	s.leaves = final.Size
	if s.figures, err = s.readFigures(ctx, subject); err != nil {
		s.t.Fatal(err)
	}
	rig.Await(s.t, "the subject's auditor", func() error { return hasAudited(s.subject.Ops) })
}

var audited = regexp.MustCompile(`(?m)^settlement_audit_balance_total\S* [1-9]`)

// hasAudited returns an error until the auditor of the node at an ops address has compared its books.
func hasAudited(ops string) error {
	page, err := readOps(ops, "/metrics")
	if err == nil && !audited.Match(page) {
		err = errors.New("the auditor has not compared its books yet")
	}
	return err
}

func readOps(ops, path string) ([]byte, error) {
	response, err := http.Get("http://" + ops + path)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return body, err
}

// pendingPath lists the inbox. A node may lose its commands, since the other nodes have them too.
const pendingPath = string(api.GetPending)

// readFigures reads balances, statements, the inbox, tiles and proven leaves, by their paths.
func (s *specimen) readFigures(ctx context.Context, c *client.Client) (map[string]string, error) {
	figures := map[string]string{}
	for path, members := range map[string][]string{
		string(api.GetAccounts):            {"accounts"},
		string(api.GetDeposits):            {"deposits"},
		string(api.GetSettlements):         {"settlements"},
		"/v1/statements/" + s.who.Payer:    {"opening", "closing", "sums", "movements"},
		"/v1/statements/" + s.who.Provider: {"opening", "closing", "sums", "movements"},
		pendingPath:                        {"commands"},
	} {
		var page map[string]json.RawMessage
		var query url.Values
		if path == string(api.GetSettlements) {
			query = url.Values{"market": {market}}
		}
		if err := c.Get(ctx, path, query, &page); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		for _, name := range members {
			if page[name] == nil {
				return nil, fmt.Errorf("%s has no %s", path, name)
			}
			figures[path] += string(page[name])
		}
	}
	for first := uint64(0); first < s.leaves; first += 256 {
		for _, level := range []int{0, -1} {
			path := "/" + client.TilePath(tlog.Tile{H: 8, L: level, N: int64(first / 256), W: int(min(256, s.leaves-first))})
			tile, err := c.GetBytes(ctx, path, nil)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", path, err)
			}
			figures[path] = tlog.RecordHash(tile).String()
		}
	}
	for _, leaf := range []uint64{1, s.leaves / 2, s.leaves - 1} {
		proven, err := provenLeaf(ctx, c, leaf)
		if err != nil {
			return nil, fmt.Errorf("leaf %d: %w", leaf, err)
		}
		figures[fmt.Sprint("leaf ", leaf)] = proven
	}
	return figures, nil
}

// provenLeaf returns a leaf whose receipt verifies.
func provenLeaf(ctx context.Context, c *client.Client, leaf uint64) (string, error) {
	file, err := c.Receipt(ctx, leaf)
	if err != nil {
		return "", err
	}
	verifier, err := c.Verifier(ctx)
	if err != nil {
		return "", err
	}
	if _, err := verifier.Verify(file); err != nil {
		return "", err
	}
	parsed, err := proof.ParseProof(file)
	return string(parsed.Leaf), err
}

// A trialCopy is a copy of the subject's directory with addresses of its own, and those for a copy of one peer.
type trialCopy struct {
	*specimen
	t         *testing.T
	dir       string
	own, peer trial.NodeAddresses
}

func (s *specimen) copyFor(t *testing.T) *trialCopy {
	t.Helper()
	free, err := trial.LoopbackAddresses(2)
	if err != nil {
		t.Fatal(err)
	}
	return &trialCopy{specimen: s, t: t, dir: copyDir(t, s.subject.Dir), own: free[0], peer: free[1]}
}

func copyDir(t *testing.T, from string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "node")
	if err := runProgram("cp", "-a", from, dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// run returns a process of the program for a directory, at its addresses.
func (c *trialCopy) run(command, dir string, at trial.NodeAddresses) *rig.Process {
	return rig.Shell{TB: c.t, Dir: filepath.Dir(dir)}.Start(command+" --dir node --raft-timeout 1s",
		"--peer-listen", at.Peer, "--api-listen", at.API, "--ops-addr", at.Ops,
		"--peer", c.subject.Name+"="+c.own.Peer, "--peer", c.nodes[0].Name+"="+c.peer.Peer)
}

// compare runs the doctor and then serve, and checks that they agree. It returns serve's refusal, or "" if it serves.
func (c *trialCopy) compare() (refusal string) {
	c.t.Helper()
	report := c.examine()
	refusal = strings.Join(strings.Fields(c.serve()), " ")
	if report.CanStart != (refusal == "") {
		c.t.Fatalf("serve says %q, and the doctor: %+v", refusal, report)
	}
	if refusal == "" {
		return ""
	}
	first := slices.IndexFunc(report.Findings, func(f doctor.Finding) bool { return f.State == doctor.Fail })
	if first < 0 || !strings.Contains(refusal, strings.Join(strings.Fields(report.Findings[first].Seen), " ")) {
		c.t.Errorf("serve says %q, and the doctor: %+v", refusal, report)
	}
	return refusal
}

// examine runs the doctor, and checks that it changes nothing.
func (c *trialCopy) examine() (report doctor.Report) {
	c.t.Helper()
	before := c.listing()
	p := c.run("node doctor --json", c.dir, c.own)
	err := p.Wait(c.t)
	if failed := json.Unmarshal([]byte(p.Output()), &report); failed != nil || (err == nil) != (report.Worst() != doctor.Fail) {
		c.t.Fatalf("the doctor ends with %v:\n%s", err, p.Output())
	}
	if after := c.listing(); !bytes.Equal(before, after) {
		c.t.Errorf("the doctor has changed the directory from\n%s\nto\n%s", before, after)
	}
	return report
}

// listing returns the name, the times and the hash of everything in the directory.
func (c *trialCopy) listing() (text []byte) {
	c.t.Helper()
	err := filepath.Walk(c.dir, func(path string, info fs.FileInfo, err error) error {
		var content []byte
		if err == nil && !info.IsDir() {
			content, err = os.ReadFile(path)
		}
		if err == nil {
			text = fmt.Appendln(text, path, info.ModTime(), info.Sys().(*syscall.Stat_t).Ctim, tlog.RecordHash(content))
		}
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return text
}

// serve starts the node, and returns its last message if it ends. It counts as started once it has replayed its log,
// audited its books and cosigned something new.
func (c *trialCopy) serve() (refusal string) {
	c.t.Helper()
	p := c.run("serve", c.dir, c.own)
	reaches := func(what string, check func() error) bool {
		rig.Await(c.t, what, func() error {
			if !p.Running() {
				return nil
			}
			return check()
		})
		return p.Running()
	}
	answers := func(path string) func() error {
		return func() error { _, err := readOps(c.own.Ops, path); return err }
	}
	if reaches("the node listens", answers("/livez")) {
		c.run("serve", copyDir(c.t, c.nodes[0].Dir), c.peer)
	}
	if reaches("the node is ready", answers("/readyz")) && reaches("its auditor", func() error { return hasAudited(c.own.Ops) }) {
		c.checkFigures()
	}
	if p.Running() {
		return ""
	}
	_, refusal, found := strings.Cut(p.Output(), "tallyvault serve: ")
	if !found {
		c.t.Fatalf("serve ends without a message:\n%s", p.Output())
	}
	return refusal
}

// checkFigures compares the figures of the running copy with those before the damage, and lets it cosign.
func (c *trialCopy) checkFigures() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), rig.Patience)
	defer cancel()
	node := c.dial(c.t, c.own.API)
	figures, err := c.readFigures(ctx, node)
	if err != nil {
		c.t.Fatal(err)
	}
	for path, want := range c.figures {
		if got := figures[path]; got != want && (path != pendingPath || got != "[]") {
			c.t.Errorf("%s is now\n%.2000s\nand was\n%.2000s", path, got, want)
		}
	}
	if err := c.deposit(ctx, node, "treasury"); err != nil {
		c.t.Fatal(err)
	}
	if status, err := node.Status(ctx); err != nil || len(status.Alarms) > 0 {
		c.t.Errorf("the node has the alarms %v, %v", status.Alarms, err)
	}
}
