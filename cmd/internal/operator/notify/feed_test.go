package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func settlement(entry, number uint64) []byte {
	return strict.Encode(fsm.SettlementReceipt{
		ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindSettlement, Entry: entry}, Market: "mwh", Settlement: number, Status: fsm.StatusHeld,
		Payer: "grant", Provider: "sola", ToMeasuredAt: time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC).UnixMilli(),
	})
}

// A node serves the journal of a committee. lie may change each answer.
type node struct {
	*committee
	server *httptest.Server
	path   string // of the position
	// handover is the file of that name in a feed. goneAt is the number of events after which the receiver answers 410.
	handover string
	goneAt   int
	older    bool // it proves only single leaves
	lie      func(path string, answer []byte) []byte
}

func newNode(t *testing.T) *node {
	n := &node{committee: newCommittee(t), path: filepath.Join(t.TempDir(), "position"), lie: func(_ string, answer []byte) []byte { return answer }}
	n.goneAt = -1
	n.grow(t, []byte{fsm.LeafHeader}, settlement(1, 1), settlement(1, 2), settlement(2, 3))
	n.server = httptest.NewTLSServer(n)
	t.Cleanup(n.server.Close)
	return n
}

func (n *node) proofOf(leaf int) []byte {
	path, _ := tlog.ProveRecord(int64(len(n.leaves)), int64(leaf), n)
	return proof.FormatProof(n.leaves[leaf], uint64(leaf), path, n.note)
}

// bundleOf proves the first fifty of some leaves, as if the others were not final yet.
func (n *node) bundleOf(numbers []string) []byte {
	var b api.Bundle
	var indexes []uint64
	for _, number := range numbers[:min(len(numbers), 50)] {
		leaf, _ := strconv.Atoi(number)
		indexes = append(indexes, uint64(leaf))
		b.Leaves = append(b.Leaves, api.BundleLeaf{Leaf: api.Uint64(leaf), Text: string(n.leaves[leaf])})
	}
	b.Anchor = string(n.proofOf(int(indexes[len(indexes)-1])))
	proof.RootAround(uint64(len(n.leaves)), indexes, func(int) tlog.Hash { return tlog.Hash{} }, func(from, to uint64) tlog.Hash {
		var hashes []tlog.Hash
		for _, leaf := range n.leaves[from:to] {
			hashes = append(hashes, tlog.RecordHash(leaf))
		}
		b.Hashes = append(b.Hashes, proof.RootOf(hashes).String())
		return tlog.Hash{}
	})
	text, _ := json.Marshal(b)
	return text
}

func (n *node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var answer []byte
	switch path := r.URL.Path; {
	case path == string(api.GetNodes):
		pins := api.NewPins(n.Genesis.Cluster, n.Seats[0].Name, []api.Pin{api.PinOf(n.server.Certificate())}, time.Now())
		answer = fmt.Appendf(nil, `{"nodes": [{"pins": %s}]}`, pins.Sign(n.nodes[0].Node.Ed25519()).JSON())
	case path == string(api.GetFinalCheckpoint):
		answer = n.note
	case path == string(api.GetEvents):
		after, _ := strconv.Atoi(r.FormValue("after"))
		for leaf := after + 1; leaf < len(n.leaves); leaf++ {
			if n.leaves[leaf][0] == fsm.LeafHeader {
				continue
			}
			answer = fmt.Appendf(answer, "id: %d\ndata: {\"kind\": \"settlement\", \"leaf\": \"%[1]d\", \"receipt\": %s}\n\n", leaf, n.leaves[leaf])
		}
	case path == string(api.GetProofs) && n.older:
		w.WriteHeader(http.StatusNotFound)
		answer = []byte(`{"code": "NotFound", "fields": {"kind": "route"}}`)
	case path == string(api.GetProofs):
		answer = n.bundleOf(strings.Split(r.FormValue("leaves"), ","))
	case strings.HasSuffix(path, ".tlog-proof"):
		leaf, _ := strconv.Atoi(strings.TrimSuffix(filepath.Base(path), ".tlog-proof"))
		answer = n.proofOf(leaf)
	default:
		answer = fmt.Appendf(nil, `{"era": %q, "chain": %q}`, n.Genesis.Era(), proof.FormatChain(nil))
	}
	_, _ = w.Write(n.lie(r.URL.Path, answer))
}

var errEnough = errors.New("enough")

// run runs a feed until it has delivered so many events, or something has failed. The last one is not saved, as in a crash.
func (n *node) run(t *testing.T, most int, only ...string) (events []string, err error) {
	c, err := client.Dial(client.Config{URLs: []string{n.server.URL}, Genesis: n.Genesis})
	must(t, err)
	defer c.Close()
	ctx, stop := context.WithCancelCause(t.Context())
	defer stop(nil)
	err = Feed{
		Client: c, Cluster: n.Genesis.ClusterID(), Path: n.path, Handover: n.handover, Only: only, Timeout: time.Minute,
		Receiver: func(_ context.Context, m Message) error {
			if len(events) == n.goneAt {
				return &statusError{status: http.StatusGone}
			}
			var e Event
			must(t, json.Unmarshal(m.Body, &e))
			if !bytes.Equal(e.Data.Receipt, n.leaves[e.Data.Leaf]) {
				t.Errorf("%s has a receipt that is not in the journal", e.ID)
			}
			if e.Data.Proof != string(n.proofOf(int(e.Data.Leaf))) {
				t.Errorf("%s has another proof than a node serves", e.ID)
			}
			events = append(events, e.Type+" "+e.Data.Object)
			return nil
		},
		TakenOver: func() {},
		Started:   func(uint64, bool) {},
		Delivered: func(Event) error { return map[bool]error{true: errEnough}[len(events) == most] },
		Failed:    func(err error, _ time.Duration) { stop(err) },
	}.Run(ctx)
	return events, errors.Join(err, context.Cause(ctx))
}

var all = []string{
	"settlement.held settlement/mwh/1", "claim.settled grant/sola/2026-11", "settlement.held settlement/mwh/2",
	"settlement.held settlement/mwh/3", "claim.settled grant/sola/2026-11",
}

func TestAReturnedTransferKeepsItsEvents(t *testing.T) {
	name, err := claim.ParseName("grant/sola/2026-11")
	must(t, err)
	reference := name.Reference(1)
	deposit := func(entry uint64, at int64, reference string) []byte {
		facts := []fsm.Field{{Name: "account", Value: "provider/sola"}, {Name: "amount", Value: "255"}, {Name: "reference", Value: reference}}
		return strict.Encode(fsm.ThresholdReceipt{ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindThreshold, Entry: entry, At: at}, Command: "deposit", Facts: facts})
	}
	paid := strict.Encode(fsm.WithdrawalReceipt{
		ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindWithdrawal, Entry: 4, At: 20},
		Withdrawal:  fsm.PayoutID(reference), Account: "provider/sola", State: "paid", Reference: reference,
	})
	n := newNode(t)
	n.grow(t, deposit(3, 10, claim.ReturnOf+reference), paid, deposit(5, 30, "tranche 2"), deposit(6, 40, claim.CorrectionOf+claim.ReturnOf+reference))
	n.lie = func(path string, answer []byte) []byte {
		switch {
		case path == string(api.GetClaims):
			const list = `{"claims": [{"payer": "grant", "provider": "sola", "month": "2026-11", "returns": [{"part": 1, "withdrawal": "w", "state": "paid", "reference": %q}]}]}`
			return fmt.Appendf(nil, list, reference)
		case path == string(api.GetPayouts):
			return []byte(`{"payouts": [{"withdrawal": {"id": "w", "changed": {"at": 20}}}]}`)
		}
		return answer
	}
	got, err := n.run(t, 2, "claim.paid", "claim.returned")
	if want := []string{"claim.paid " + name.String(), "claim.returned " + name.String()}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q: %v", got, want, err)
	}
}

// After a crash at any event, only that one comes again.
func TestFeedContinues(t *testing.T) {
	for crash := 1; crash <= len(all); crash++ {
		n := newNode(t)
		before, _ := n.run(t, crash)
		after, err := n.run(t, len(all)-crash+1)
		if !errors.Is(err, errEnough) || !slices.Equal(before, all[:crash]) || !slices.Equal(after, all[crash-1:]) {
			t.Errorf("crash at %d: %q, then %q: %v", crash, before, after, err)
		}
	}
	if got, _ := newNode(t).run(t, 2, "claim"); !slices.Equal(got, []string{all[1], all[4]}) {
		t.Errorf("only claims: %q", got)
	}
}

// After a 410 at any event, the next webhook begins with that one: from the same file, or from the handover.
func TestFeedStopsAtGone(t *testing.T) {
	n := newNode(t)
	for at := range len(all) {
		for _, next := range []string{"old", "new"} {
			dir := t.TempDir()
			n.path = filepath.Join(dir, "old")
			n.handover = filepath.Join(dir, "handover")
			n.goneAt = at
			if before, err := n.run(t, len(all)); !IsGone(err) || !slices.Equal(before, all[:at]) {
				t.Fatalf("410 at %d: %q, %v", at, before, err)
			}
			n.path = filepath.Join(dir, next)
			n.goneAt = -1
			if after, err := n.run(t, len(all)-at); !slices.Equal(after, all[at:]) {
				t.Errorf("410 at %d, then the %s position: %q, %v", at, next, after, err)
			}
			n.path = filepath.Join(dir, "unrelated")
			if got, err := n.run(t, 1); !slices.Equal(got, all[:1]) {
				t.Errorf("410 at %d: a later receiver begins with %q: %v", at, got, err)
			}
		}
	}
}

func TestHandoverKeepsTheEarlierPosition(t *testing.T) {
	n, dir := newNode(t), t.TempDir()
	n.handover = filepath.Join(dir, "handover")
	for name, delivered := range map[string]int{"slow": 3, "fast": 4} {
		n.path = filepath.Join(dir, name)
		_, _ = n.run(t, delivered) // the last one is not saved
	}
	n.goneAt = 0
	for _, name := range []string{"fast", "slow", "fast"} {
		n.path = filepath.Join(dir, name)
		if _, err := n.run(t, 1); !IsGone(err) {
			t.Fatal(err)
		}
	}
	n.path = filepath.Join(dir, "new")
	n.goneAt = -1
	if got, err := n.run(t, 1); !slices.Equal(got, all[2:3]) {
		t.Errorf("the new webhook begins with %q: %v", got, err)
	}
}

func TestNodeInventsNoEvent(t *testing.T) {
	n := newNode(t)
	n.lie = func(_ string, answer []byte) []byte { return bytes.ReplaceAll(answer, []byte("mwh"), []byte("gold")) }
	if got, _ := n.run(t, len(all)); !slices.Equal(got, all) {
		t.Errorf("with another text in the stream: %q", got)
	}
	for name, forge := range map[string]func(n *node) []byte{
		"another leaf": func(n *node) []byte { return n.proofOf(2) },
		"another text": func(n *node) []byte {
			p, _ := proof.ParseProof(n.proofOf(1))
			return proof.FormatProof(settlement(1, 9), 1, p.Path, n.note)
		},
	} {
		n := newNode(t)
		n.lie = func(path string, answer []byte) []byte {
			if path == string(api.GetProofs) { // a bundle of that proof
				p, _ := proof.ParseProof(forge(n))
				var b api.Bundle
				_ = json.Unmarshal(n.bundleOf([]string{fmt.Sprint(p.Index)}), &b)
				b.Leaves[0].Text = string(p.Leaf)
				answer, _ = json.Marshal(b)
			}
			return map[bool][]byte{true: forge(n), false: answer}[strings.HasSuffix(path, "/1.tlog-proof")]
		}
		if got, err := n.run(t, 1); len(got) > 0 || !strings.Contains(fmt.Sprint(err), "verifying receipt 1") {
			t.Errorf("the proof of %s: %q, %v", name, got, err)
		}
	}
}

func TestWrongPositions(t *testing.T) {
	n := newNode(t)
	for text, want := range map[string]string{
		"": "corrupt", `{"genesis": "x"}`: "corrupt", `{"cluster": "00", "next": 5}`: "another cluster", `{"version": 2}`: "newer release",
	} {
		must(t, os.WriteFile(n.path, []byte(text), 0o600))
		got, err := n.run(t, 1)
		if left, _ := os.ReadFile(n.path); len(got) > 0 || !strings.Contains(fmt.Sprint(err), want) || string(left) != text {
			t.Errorf("%s: %q, %v", text, got, err)
		}
	}
}

// --only must accept each word that a receipt can have, and the manual must name it.
func TestTypesAreComplete(t *testing.T) {
	manual, err := os.ReadFile("../../../../docs/api.md")
	must(t, err)
	for group, field := range map[string]struct {
		receipt any
		name    string
	}{
		"settlement": {fsm.SettlementReceipt{}, "Status"}, "payment": {fsm.DisbursementReceipt{}, "Status"},
		"withdrawal": {fsm.WithdrawalReceipt{}, "State"}, "dispute": {fsm.DisputeReceipt{}, "Status"},
	} {
		member, _ := reflect.TypeOf(field.receipt).FieldByName(field.name)
		for word := range strings.SplitSeq(member.Tag.Get("enum"), ",") {
			if !slices.Contains(Types, group+"."+word) || !bytes.Contains(manual, []byte("."+word+"`")) {
				t.Errorf("Types or docs/api.md lacks %s.%s", group, word)
			}
		}
	}
}

func TestProofsComeInBatches(t *testing.T) {
	const settlements = 120
	for _, older := range []bool{false, true} {
		n := newNode(t)
		n.older = older
		var leaves [][]byte
		var want []string
		for number := uint64(1); number <= settlements; number++ {
			want = append(want, fmt.Sprint("settlement.held settlement/mwh/", number))
			if number > 3 { // the node has the first ones
				leaves = append(leaves, []byte{fsm.LeafHeader}, settlement(number, number))
			}
		}
		n.grow(t, leaves...)
		var single atomic.Int64
		n.lie = func(path string, answer []byte) []byte {
			if strings.HasSuffix(path, ".tlog-proof") {
				single.Add(1)
			}
			return answer
		}
		if got, err := n.run(t, settlements, "settlement"); !slices.Equal(got, want) || older != (single.Load() > 0) {
			t.Errorf("older node %v: %d events with %d single proofs: %v", older, len(got), single.Load(), err)
		}
	}
}

func TestEventsThatArriveMeanwhileGoTogether(t *testing.T) {
	l := &lookahead{arrived: make(chan client.Event, maxAhead), waiting: make([]client.Event, 10), failure: errEnough}
	for range maxAhead {
		l.arrived <- client.Event{}
	}
	close(l.arrived)
	for _, want := range []int{maxAhead, 10} {
		if err := l.fill(); err != nil || len(l.waiting) != want {
			t.Errorf("%d events wait, want %d: %v", len(l.waiting), want, err)
		}
		l.waiting = nil
	}
	if err := l.fill(); !errors.Is(err, errEnough) {
		t.Errorf("the end of the stream gives %v", err)
	}
}
