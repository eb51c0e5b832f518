package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// While a node lacks leaves that only its peers have, it is not ready and serves no
// receipts, although it applies further entries. It becomes ready once it has the leaves.
func TestReceiptsWaitForBackfill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		first := c.must(0, c.deposit("first"))[0].Outcome.Receipts[0]
		i := c.other(c.leader())
		m := c.members[i]
		c.awaitFinal(i, first+1)
		// This is the situation after a snapshot from another node, before the backfill
		// starts.
		r := m.replica
		r.mu.Lock()
		r.setGap(&journalGap{target: r.view.Load()})
		r.mu.Unlock()
		before := m.journal.Size()
		last := c.must(c.leader(), c.deposits("meanwhile", 5)...)[4].Outcome
		c.eventually("it applies on", func() error {
			if m.View().Number() < last.Entry {
				return errors.New("not yet")
			}
			return nil
		})
		var not *NotReady
		if err := m.Ready(); !errors.As(err, &not) || !strings.Contains(not.Error(), "journal is not complete") {
			t.Errorf("ready: %v", err)
		}
		if m.Status().ReceiptsReady || m.journal.Size() != before {
			t.Errorf("receipts ready %v, %d leaves, %d before", m.Status().ReceiptsReady, m.journal.Size(), before)
		}
		if _, err := m.Receipt(last.Receipts[0]); !errors.Is(err, ErrIncomplete) && !errors.Is(err, ErrNotFinal) {
			t.Errorf("a receipt that is not there: %v", err)
		}
		if err := m.ReadingFrames("energy", []uint64{1}, nil); !errors.Is(err, ErrIncomplete) {
			t.Errorf("the command of a reading: %v", err)
		}
		r.gapChanged.fire()
		c.awaitReady(i)
		if !m.Status().ReceiptsReady {
			t.Error("ready without receipts")
		}
		c.checkProof(i, last.Receipts[0])
	})
}

// chainOf returns the number of steps in the policy chain of a node's newest snapshot.
func (c *committee) chainOf(i int) int {
	c.t.Helper()
	kept := c.snapshots(i)
	if len(kept) == 0 {
		return 0
	}
	f, err := os.Open(filepath.Join(filepath.Dir(kept[len(kept)-1]), "state.bin"))
	if errors.Is(err, os.ErrNotExist) {
		return 0 // a newer snapshot has replaced it
	}
	if err != nil {
		c.t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Seek(int64(len("tallyvault-snapshot v2\n")), 0); err != nil {
		c.t.Fatal(err)
	}
	if _, err := fsm.ReadBlock(f, 1<<20); err != nil {
		c.t.Fatal(err)
	}
	block, err := fsm.ReadBlock(f, 1<<24)
	if err != nil {
		c.t.Fatal(err)
	}
	chain, err := proof.ParseChain(block)
	if err != nil {
		c.t.Fatal(err)
	}
	return len(chain)
}

// A roundTrip answers calls without a network.
type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// A node fetches missing records from the next peer if one accepts calls but never
// answers, or sends one record at a time.
func TestBackfillPassesOverSlowPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		c.must(0, c.deposits("before", 20)...)
		c.awaitAgreement()
		whole := c.members[0]
		target := whole.View()
		var mu sync.Mutex
		asked := map[string]int{}
		answer := func(r *http.Request) (*http.Response, error) {
			peer := r.URL.Host
			mu.Lock()
			asked[peer]++
			mu.Unlock()
			switch peer {
			case "mute":
				<-r.Context().Done()
				return nil, r.Context().Err()
			case "dripping":
				query := r.URL.Query()
				from, err := strconv.ParseUint(query.Get("from"), 10, 64)
				if err != nil {
					return nil, err
				}
				query.Set("to", number(from+1))
				r.URL.RawQuery = query.Encode()
			}
			out := httptest.NewRecorder()
			serve := whole.serveLeaves
			if r.URL.Path == pathOutcomes {
				serve = whole.serveOutcomes
			} else if r.URL.Path == pathContinues {
				serve = whole.serveContinues
			}
			if err := serve(out, r); err != nil {
				return nil, err
			}
			return out.Result(), nil
		}
		dir := t.TempDir()
		j, err := journal.Open(filepath.Join(dir, "journal"))
		if err != nil {
			t.Fatal(err)
		}
		defer j.Close()
		var failed error
		b := &backfill{
			replica:  &replica{journal: j, gap: &journalGap{target: target}},
			missing:  missingRecords{journal: j},
			peers:    func() []string { return []string{"mute", "dripping", "good"} },
			calls:    &peerClient{&http.Client{Transport: roundTrip(answer)}},
			patience: 50 * time.Millisecond,
			fail:     func(err error) { failed = errors.Join(failed, err) },
			log:      slog.New(slog.DiscardHandler),
		}
		filled := make(chan bool, 1)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() { filled <- b.fill(ctx, target) }()
		select {
		case ok := <-filled:
			if !ok || failed != nil || j.Size() != target.TreeSize() || !b.replica.journalComplete() {
				t.Errorf("filled %v: %d leaves of %d: %v", ok, j.Size(), target.TreeSize(), failed)
			}
		case <-time.After(20 * time.Second):
			cancel()
			t.Fatal("it waits for a peer that does not answer", <-filled)
		}
		if got := fmt.Sprint(asked["mute"], asked["dripping"], asked["good"] >= 2); got != "1 1 true" {
			t.Errorf("calls %v, want one each to mute and dripping", asked)
		}
	})
}

// All parts of an outcome record from a peer are verified against the state. A record
// that differs anywhere from the result of Apply is refused.
func TestAlteredOutcomesAreNotTaken(t *testing.T) {
	h := newHistory(t, newCommittee(t))
	h.commands(h.c.deposits("some", 3)...)
	for name, alter := range map[string]func(o *fsm.Outcome){
		"nothing":    func(*fsm.Outcome) {},
		"type":       func(o *fsm.Outcome) { o.Type++ },
		"entry":      func(o *fsm.Outcome) { o.Entry++ },
		"height":     func(o *fsm.Outcome) { o.Height++ },
		"time":       func(o *fsm.Outcome) { o.At-- },
		"receipts":   func(o *fsm.Outcome) { o.Receipts = append(o.Receipts, 1) },
		"no receipt": func(o *fsm.Outcome) { o.Receipts = nil },
		"result":     func(o *fsm.Outcome) { o.Result = append(o.Result, fsm.Field{Name: "more"}) },
		"refusal":    func(o *fsm.Outcome) { o.Refusal = &fsm.Refusal{Code: fsm.SignatureInvalid} },
		"consumed":   func(o *fsm.Outcome) { o.Unconsumed = true },
	} {
		m := missingRecords{journal: newTestReplica(t, h.c).journal}
		err := m.fetch(&piecewise{whole: h.r.journal, calls: 1000, change: func(path string, i uint64, record []byte) []byte {
			if path == pathLeaves || i+1 < h.r.journal.OutcomeCount() {
				return record
			}
			o, err := fsm.ParseOutcome(record)
			if err != nil || len(o.Receipts) == 0 {
				t.Fatal("the last command caused no receipt", err)
			}
			alter(o)
			return o.Record()
		}}, h.view())
		if taken := m.journal.OutcomeCount() > 0; (err == nil) != (name == "nothing") || taken != (err == nil) {
			t.Errorf("%s: %d outcomes are written: %v", name, m.journal.OutcomeCount(), err)
		}
	}
}

// piecewise is a peer that answers with two records at a time, until it has had some calls.
type piecewise struct {
	whole  *journal.Journal
	calls  int
	sent   map[string]int
	change func(path string, i uint64, record []byte) []byte
}

func (p *piecewise) records(path string, from, to uint64) (records [][]byte, err error) {
	if p.calls--; p.calls < 0 {
		return nil, errors.New("the connection broke")
	}
	each := map[string]func(uint64, uint64, func(uint64, []byte) error) error{pathLeaves: p.whole.Leaves, pathOutcomes: p.whole.Outcomes}[path]
	err = each(from, min(to, from+2), func(i uint64, record []byte) error {
		if record = slices.Clone(record); p.change != nil {
			record = p.change(path, i, record)
		} else {
			p.sent[path]++
		}
		records = append(records, record)
		return nil
	})
	return records, err
}

func (p *piecewise) continues(size, old uint64) (tlog.TreeProof, error) {
	return p.whole.ProveTree(size, old)
}

// historyWithCuts has 24 commands, and a cut after each four.
func historyWithCuts(t *testing.T) *history {
	h := newHistory(t, newCommittee(t))
	for i := range 6 {
		h.commands(h.c.deposits(fmt.Sprint("round ", i), 4)...)
		h.cut()
	}
	return h
}

func TestBackfillContinuesAfterEachBreak(t *testing.T) {
	h := historyWithCuts(t)
	j, peer := newTestReplica(t, h.c).journal, &piecewise{whole: h.r.journal, sent: map[string]int{}}
	attempts := 0
	for err := errors.New("not begun"); err != nil; attempts++ {
		if peer.calls = 2; attempts > 100 {
			t.Fatalf("no progress at %d leaves and %d outcomes: %v", j.Size(), j.OutcomeCount(), err)
		}
		err = (&missingRecords{journal: j}).fetch(peer, h.view()) // as after a restart
	}
	if root, err := j.Root(j.Size()); err != nil || root != h.view().Root() || j.OutcomeCount() != 24 || attempts < 10 {
		t.Errorf("%d leaves and %d outcomes after %d attempts: %v", j.Size(), j.OutcomeCount(), attempts, err)
	}
	if uint64(peer.sent[pathLeaves]) != j.Size() || peer.sent[pathOutcomes] > 24+2 {
		t.Errorf("fetched %v for %d leaves and 24 outcomes", peer.sent, j.Size())
	}
	if shown := fmt.Sprintf("%#v", h.view().OutcomeCheck()); shown != fmt.Sprint(j.Size(), " leaves with 24 commands") {
		t.Errorf("a check prints as %s", shown)
	}
	first, _ := readOutcome(h.r.journal, 0)
	if found, err := j.Get(commandKey(first.ID)); err != nil || len(found) != 1 {
		t.Errorf("the index has %v for the first command: %v", found, err)
	}
}

func TestBackfillKeepsOnlyWhatIsProven(t *testing.T) {
	h := historyWithCuts(t)
	for lie, want := range map[string][2]uint64{pathLeaves: {10, 0}, pathOutcomes: {h.view().TreeSize(), 8}} {
		m := missingRecords{journal: newTestReplica(t, h.c).journal}
		err := m.fetch(&piecewise{whole: h.r.journal, calls: 1000, change: func(path string, i uint64, record []byte) []byte {
			if path == lie && i == 11 {
				record[len(record)/2] ^= 1
			}
			return record
		}}, h.view())
		if _, own := errors.AsType[ownError](err); err == nil || own || want != [2]uint64{m.journal.Size(), m.journal.OutcomeCount()} {
			t.Errorf("%s: kept %d leaves and %d outcomes, want %v: %v", lie, m.journal.Size(), m.journal.OutcomeCount(), want, err)
		}
		if err := m.fetch(&piecewise{whole: h.r.journal, calls: 1000, sent: map[string]int{}}, h.view()); err != nil {
			t.Errorf("an honest peer after a lie about %s: %v", lie, err)
		}
	}
}

// Release dbe36273 staged the whole journal in two files, which stayed if it was killed.
func TestStartRemovesAStagedJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitteeInMemory(t, 3).startAll()
		c.stop(0)
		staged := filepath.Join(c.nodeDir(0), "backfill.tmp.")
		for _, part := range []string{"leaves", "outcomes"} {
			if err := os.WriteFile(staged+part, []byte("fetched"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		c.start(0)
		c.awaitReady(0)
		if left, err := filepath.Glob(staged + "*"); err != nil || len(left) > 0 {
			t.Errorf("%v is left: %v", left, err)
		}
	})
}

// A trickle is the body of an answer that takes a time for each byte.
type trickle struct {
	ctx     context.Context
	source  io.Reader
	perByte time.Duration
}

func (b trickle) Read(p []byte) (int, error) {
	n, err := b.source.Read(p[:min(len(p), 500)])
	if !pause(b.ctx, time.Duration(n)*b.perByte) {
		return 0, b.ctx.Err()
	}
	return n, err
}

// No peer completes an answer: one breaks its connection, and one drips.
func TestBackfillKeepsTheRecordsOfBrokenAnswers(t *testing.T) {
	synctest.Test(t, backfillBrokenAnswers)
}

func backfillBrokenAnswers(t *testing.T) {
	h := historyWithCuts(t)
	j := newTestReplica(t, h.c).journal
	broken := 0
	answer := func(r *http.Request) (*http.Response, error) {
		out, err := h.serveRecords(r)
		response := out.Result()
		switch {
		case r.URL.Host == "dripping":
			response.Body = io.NopCloser(trickle{r.Context(), out.Body, time.Hour})
		case r.URL.Path != pathContinues && out.Body.Len() > 2_000:
			broken++
			response.Body = io.NopCloser(io.MultiReader(io.LimitReader(out.Body, 2_000), iotest.ErrReader(io.ErrClosedPipe)))
		}
		return response, err
	}
	b := &backfill{
		replica: &replica{journal: j, gap: &journalGap{target: h.view()}}, missing: missingRecords{journal: j},
		peers: func() []string { return []string{"dripping", "breaking"} }, calls: &peerClient{&http.Client{Transport: roundTrip(answer)}},
		patience: time.Minute, fail: func(err error) { t.Error(err) }, log: slog.New(slog.DiscardHandler),
	}
	for rounds := 0; !b.fill(t.Context(), h.view()); rounds++ {
		if rounds > 50 {
			t.Fatalf("no progress at %d leaves and %d outcomes", j.Size(), j.OutcomeCount())
		}
	}
	if broken < 5 || j.OutcomeCount() != 24 {
		t.Errorf("%d outcomes after %d broken answers", j.OutcomeCount(), broken)
	}
}

// A leader could keep a gap open with slow answers and new snapshots, and a node with a gap does not judge it.
func TestBackfillLeavesAPeerThatASnapshotOvertakes(t *testing.T) {
	h := historyWithCuts(t)
	overtaken := h.view()
	h.commands(h.c.deposit("meanwhile"))
	j := newTestReplica(t, h.c).journal
	var asked []string
	answer := func(r *http.Request) (*http.Response, error) {
		asked = append(asked, r.URL.Host)
		out, err := h.serveRecords(r)
		return out.Result(), err
	}
	b := &backfill{
		replica: &replica{journal: j, gap: &journalGap{target: h.view()}}, missing: missingRecords{journal: j},
		peers: func() []string { return []string{"leader", "other"} }, calls: &peerClient{&http.Client{Transport: roundTrip(answer)}},
		patience: time.Minute, fail: func(err error) { t.Error(err) }, log: slog.New(slog.DiscardHandler),
	}
	b.fill(t.Context(), overtaken)
	b.fill(t.Context(), h.view())
	if asked = slices.Compact(asked); !slices.Equal(asked, b.peers()) || !b.replica.journalComplete() {
		t.Errorf("after calls to %v, the journal is complete: %t", asked, b.replica.journalComplete())
	}
}

// serveRecords answers a call of a backfill from the history's journal.
func (h *history) serveRecords(r *http.Request) (*httptest.ResponseRecorder, error) {
	whole := &Node{journal: h.r.journal}
	serve := map[string]func(http.ResponseWriter, *http.Request) error{
		pathLeaves: whole.serveLeaves, pathOutcomes: whole.serveOutcomes, pathContinues: whole.serveContinues,
	}
	out := httptest.NewRecorder()
	return out, serve[r.URL.Path](out, r)
}
