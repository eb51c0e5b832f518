package cluster

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm"
)

// fakeCommand returns a command whose frame has about size bytes. Its signatures belong
// to no key.
func fakeCommand(t testing.TB, n int, size int) *fsm.Command {
	t.Helper()
	payload := bytes.Repeat([]byte{'x'}, size)
	copy(payload, fmt.Sprintf("%08d", n))
	frame := append([]byte{0, byte(fsm.TypeSubmitReading), 1}, make([]byte, 80)...)
	c, err := fsm.ParseFrame(append(frame, payload...))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Packing keeps the order and all limits of an entry, and loses nothing.
func TestQueuePacks(t *testing.T) {
	for _, tc := range []struct{ commands, size, entries int }{
		{1, 100, 1}, {fsm.MaxEntryCommands, 100, 1}, {fsm.MaxEntryCommands + 1, 100, 2}, {12, 59_000, 3},
	} {
		q := newQueue()
		for i := range tc.commands {
			if err := q.put(queuedCommand{command: fakeCommand(t, i, tc.size)}); err != nil {
				t.Fatalf("command %d of %d bytes: %v", i, tc.size, err)
			}
		}
		next, entries := 0, 0
		for q.len() > 0 {
			e := &fsm.Entry{Number: 1}
			for _, item := range q.take() {
				if want := fmt.Sprintf("%08d", next); !bytes.HasPrefix(item.command.Payload, []byte(want)) {
					t.Fatalf("command %s comes in place of %s", item.command.Payload[:8], want)
				}
				next++
				e.Commands = append(e.Commands, item.command)
			}
			if n := len(e.Encode()); n+headerReserve > fsm.MaxEntryBytes || len(e.Commands) > fsm.MaxEntryCommands {
				t.Errorf("an entry of %d commands and %d bytes", len(e.Commands), n)
			}
			entries++
		}
		if next != tc.commands || entries != tc.entries || q.bytes != 0 {
			t.Errorf("%d commands of %d bytes: %d came in %d entries, want %d; %d bytes left", tc.commands, tc.size, next, entries, tc.entries, q.bytes)
		}
	}
}

// The work that commands trigger is limited too.
func TestQueueLimitsWork(t *testing.T) {
	c := newCommittee(t)
	heavy := c.command(fsm.Attest{
		Header: fsm.Header{Cluster: c.genesis.Cluster, Era: c.era, Lane: "0", Nonce: 1, IssuedAt: 1, ExpiresAt: 2},
		Market: "energy", Ranges: []fsm.AttestedRange{{From: 1, To: 1_500}},
	}, "attest", "oracle-a")
	q := newQueue()
	for range 5 {
		if err := q.put(queuedCommand{command: heavy}); err != nil {
			t.Fatal(err)
		}
	}
	for q.len() > 0 {
		work := 0
		for _, item := range q.take() {
			work += item.command.Work()
		}
		if work == 0 || work > fsm.MaxEntryWork {
			t.Errorf("an entry of %d work units", work)
		}
	}
}

// A caller with thousands of heavy commands delays the others by one entry. The
// commands of each principal keep their order.
func TestQueueIsFair(t *testing.T) {
	q := newQueue()
	put := func(principal string, number, size int) {
		t.Helper()
		if err := q.put(queuedCommand{command: fakeCommand(t, number, size), principal: principal}); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 250 {
		put("greedy", i, 59_000)
	}
	q.take()
	for i := range 30 {
		put(fmt.Sprintf("honest-%d", i), 1, 500)
		put(fmt.Sprintf("honest-%d", i), 2, 500)
	}
	put("greedy", 250, 59_000)
	last, honest := map[string]string{}, 0
	for entries := 1; q.len() > 0; entries++ {
		greedy := 0
		for _, item := range q.take() {
			number := string(item.command.Payload[:8])
			if number <= last[item.principal] {
				t.Fatalf("%s: command %s comes after %s", item.principal, number, last[item.principal])
			}
			last[item.principal] = number
			if item.principal == "greedy" {
				greedy++
			} else {
				honest++
			}
		}
		if entries == 2 && honest != 60 {
			t.Errorf("after %d entries %d of 60 honest commands were taken", entries, honest)
		}
		if greedy == 0 {
			t.Error("an entry has no command of the greedy principal although there was room")
		}
	}
}

// However much one principal sends, others can still put commands into the queue.
func TestQueueKeepsReserve(t *testing.T) {
	q, small, big := newQueue(), fakeCommand(t, 1, 20), fakeCommand(t, 2, 59_000)
	for _, c := range []*fsm.Command{big, small} {
		for _, principal := range []string{"first", "second", "third"} {
			for q.put(queuedCommand{command: c, principal: principal}) == nil {
				continue
			}
		}
	}
	for i := range 100 {
		if err := q.put(queuedCommand{command: small, principal: fmt.Sprintf("honest-%d", i)}); err != nil {
			t.Fatalf("honest principal %d: %v", i, err)
		}
	}
}

// A full queue refuses commands, by count and by bytes. One principal can fill half of it. A
// closed queue returns the commands that it held.
func TestQueueLimits(t *testing.T) {
	small, big := fakeCommand(t, 1, 20), fakeCommand(t, 2, 59_000)
	for _, tc := range []struct {
		cmd  *fsm.Command
		want int
	}{{small, maxQueued / 2}, {big, (maxQueuedBytes/frameBytes(big) + 1) / 2}} {
		q, n := newQueue(), 0
		var err error
		for err == nil {
			if err = q.put(queuedCommand{command: tc.cmd}); err == nil {
				n++
			}
		}
		if !isOverloaded(err) {
			t.Errorf("a full queue returned %v", err)
		}
		if n != tc.want {
			t.Errorf("commands of %d bytes: %d fit, want %d", frameBytes(tc.cmd), n, tc.want)
		}
		if got := q.take(); len(got) == 0 || q.put(queuedCommand{command: small}) != nil {
			t.Error("taking makes no room")
		}
		left := q.close()
		if err := q.put(queuedCommand{command: small}); len(left) == 0 || err == nil || isOverloaded(err) {
			t.Errorf("a closed queue returned %v", err)
		}
	}
	for _, c := range []*fsm.Command{small, big} {
		e := &fsm.Entry{Commands: []*fsm.Command{c}}
		empty := len((&fsm.Entry{}).Encode())
		if got := len(e.Encode()) - empty; got != frameBytes(c) {
			t.Errorf("a frame takes %d bytes in an entry, frameBytes returned %d", got, frameBytes(c))
		}
	}
}

func TestPendingCommands(t *testing.T) {
	f := newPendingCommands()
	id := fsm.Identity{1}
	first, begun := f.add(id)
	second, alone := f.add(id)
	if !begun || alone || first != second || f.len() != 1 || !f.contains(id) {
		t.Fatal("two callers of one command have two pending commands")
	}
	none := f.empty.next()
	f.resolve(id, Answer{ID: id, Outcome: &fsm.Outcome{ID: id}})
	<-first.done
	<-none
	if first.answer.Outcome == nil || f.len() != 0 {
		t.Error("the pending command was not resolved")
	}
	// Failing a resolved command does not affect the next pending command with the same
	// identity.
	again, _ := f.add(id)
	f.fail(first, errors.New("late"))
	select {
	case <-again.done:
		t.Error("the wrong pending command failed")
	default:
	}
	f.fail(again, unavailable("gone"))
	<-again.done
	if again.answer.Err == nil {
		t.Error("a failed command has no error")
	}
	f.resolve(id, Answer{})
}

// Every answer survives encoding and decoding.
func TestAnswersOnTheWire(t *testing.T) {
	var commands []*fsm.Command
	for i := range 5 {
		commands = append(commands, fakeCommand(t, i, 20))
	}
	id := func(i int) fsm.Identity { return commands[i].Identity() }
	answers := []Answer{
		{ID: id(0), Outcome: &fsm.Outcome{ID: id(0), Type: fsm.TypeDeposit, Ordinal: 7, Entry: 3, Leaf: 9, Receipts: []uint64{11}}},
		{ID: id(1), Refusal: &fsm.Refusal{Code: fsm.Unauthorized, Fields: []fsm.Field{{Name: "required", Value: "2"}}}},
		{ID: id(2), Err: &Unavailable{Reason: reasonOverloaded, RetryAfter: overloadedRetry}},
		{ID: id(3), Err: &UnknownOutcome{ID: id(3)}},
		{ID: id(4), Err: &ratelimit.Exceeded{Method: "attest", Subject: "olga", PerMinute: 600, Burst: 100, Wait: time.Second}},
	}
	var wire bytes.Buffer
	if err := writeAnswers(&wire, answers); err != nil {
		t.Fatal(err)
	}
	encoded := wire.Bytes()
	got, err := readAnswers(bytes.NewReader(encoded), commands)
	if err != nil {
		t.Fatal(err)
	}
	for i := range answers {
		if fmt.Sprintf("%+v %+v", got[i], got[i].Refusal) != fmt.Sprintf("%+v %+v", answers[i], answers[i].Refusal) && got[i].Outcome == nil {
			t.Errorf("answer %d: %+v, want %+v", i, got[i], answers[i])
		}
	}
	if !bytes.Equal(got[0].Outcome.Record(), answers[0].Outcome.Record()) || !isOverloaded(got[2].Err) {
		t.Errorf("outcome %+v, error %v", got[0].Outcome, got[2].Err)
	}
	for cut := range encoded {
		if _, err := readAnswers(bytes.NewReader(encoded[:cut]), commands); err == nil {
			t.Fatalf("answers cut at byte %d are read", cut)
		}
	}
	// The outcome of another command than the submitted one is refused.
	if _, err := readAnswers(bytes.NewReader(encoded), []*fsm.Command{commands[1]}); err == nil {
		t.Error("another command's outcome is taken")
	}
}

func FuzzAnswers(f *testing.F) {
	cmd := fakeCommand(f, 1, 20)
	var wire bytes.Buffer
	_ = writeAnswers(&wire, []Answer{{ID: cmd.Identity(), Outcome: &fsm.Outcome{ID: cmd.Identity()}}})
	f.Add(wire.Bytes())
	f.Add([]byte{answerUnavailable, 0, 0, 0, 4, 0, 0, 0, 1})
	f.Add([]byte{answerRefusal, 0, 0, 0, 2, '{', '}'})
	f.Fuzz(func(t *testing.T, data []byte) {
		answers, err := readAnswers(bytes.NewReader(data), []*fsm.Command{cmd})
		if err != nil {
			return
		}
		a := answers[0]
		set := 0
		for _, is := range []bool{a.Outcome != nil, a.Refusal != nil, a.Err != nil} {
			if is {
				set++
			}
		}
		if set != 1 || a.ID != cmd.Identity() {
			t.Errorf("answer %+v", a)
		}
	})
}

func FuzzCommands(f *testing.F) {
	var wire bytes.Buffer
	_ = writeRecord(&wire, fakeCommand(f, 1, 20).Frame())
	f.Add(wire.Bytes())
	f.Add([]byte{0, 0, 255, 255})
	f.Fuzz(func(t *testing.T, data []byte) {
		commands, err := readCommands(bufio.NewReader(bytes.NewReader(data)))
		if err != nil {
			return
		}
		var back bytes.Buffer
		for _, c := range commands {
			_ = writeRecord(&back, c.Frame())
		}
		if !bytes.Equal(back.Bytes(), data) {
			t.Error("commands do not lead back to their bytes")
		}
	})
}

func TestReadCommandsLimit(t *testing.T) {
	var wire bytes.Buffer
	frame := fakeCommand(t, 1, 20).Frame()
	for range maxSubmit + 1 {
		_ = writeRecord(&wire, frame)
	}
	data := wire.Bytes()
	if _, err := readCommands(bytes.NewReader(data)); err == nil {
		t.Error("too many commands are read")
	}
	if got, err := readCommands(bytes.NewReader(data[:len(data)-len(frame)-4])); err != nil || len(got) != maxSubmit {
		t.Errorf("%d commands, %v", len(got), err)
	}
	if _, err := readRecord(bytes.NewReader([]byte{0, 1, 0, 0})); errors.Is(err, io.EOF) || err == nil {
		t.Errorf("a record beyond the limit: %v", err)
	}
}

// Forwarded requests are split into calls that the leader accepts.
func TestSplitCalls(t *testing.T) {
	for _, tc := range []struct{ commands, size int }{{1, 20}, {maxSubmit, 20}, {2*maxSubmit + 1, 20}, {400, 59_000}} {
		var commands []*fsm.Command
		for i := range tc.commands {
			commands = append(commands, fakeCommand(t, i, tc.size))
		}
		n := 0
		for _, part := range splitCalls(commands) {
			bytes := 0
			for _, c := range part {
				if c != commands[n] {
					t.Fatal("the order changes")
				}
				bytes += frameBytes(c)
				n++
			}
			if len(part) == 0 || len(part) > maxSubmit || bytes > maxSubmitBytes {
				t.Errorf("a call of %d commands and %d bytes", len(part), bytes)
			}
		}
		if n != tc.commands {
			t.Errorf("%d of %d commands are sent", n, tc.commands)
		}
	}
}

// A live follower that lags slows the leader. A dead or stuck one does not.
func TestPeerMonitor(t *testing.T) {
	now := time.Now()
	const proposed = 100_000
	for _, tc := range []struct {
		name          string
		entry         uint64
		heard, before time.Duration
		want          bool
	}{
		{"up to date", proposed, 0, 0, false},
		{"at the bound", proposed - maxTrailing, 0, 0, false},
		{"behind and moving", proposed - maxTrailing - 1, 0, time.Second, true},
		{"behind and silent", 5, 2 * FreshStatus, 2 * FreshStatus, false},
		{"behind and stuck", 5, 0, 2 * stuckAfter, false},
		{"further than there are numbers", math.MaxUint64, 0, 0, false},
	} {
		f := newPeerMonitor(defaultRaftTimeout, func() int { return 0 }, func(peer string) bool { return peer != "joiner" })
		f.record("peer", Status{Entry: tc.entry}, now.Add(-tc.before))
		f.record("peer", Status{Entry: tc.entry}, now.Add(-tc.heard))
		if got := f.shouldWait(proposed, now); got != tc.want {
			t.Errorf("%s: %v", tc.name, got)
		}
	}
	f := newPeerMonitor(defaultRaftTimeout, func() int { return 0 }, func(peer string) bool { return peer != "joiner" })
	if f.shouldWait(proposed, now) {
		t.Error("a leader without any status waits")
	}
	for _, tc := range []struct {
		raftTimeout, heard time.Duration
		alive, silent      bool
	}{
		{defaultRaftTimeout, 0, true, false},
		{defaultRaftTimeout, FreshStatus, false, false},
		{defaultRaftTimeout, silentAfter + time.Second, false, true},
		{10 * defaultRaftTimeout, silentAfter + time.Second, true, false},
		{10 * defaultRaftTimeout, 11 * silentAfter, false, true},
	} {
		f := newPeerMonitor(tc.raftTimeout, func() int { return 0 }, func(string) bool { return true })
		if f.unresponsive("peer") || f.alive("peer") {
			t.Error("a peer that never answered is unresponsive, or alive")
		}
		f.record("peer", Status{}, now.Add(-tc.heard))
		if f.unresponsive("peer") != tc.silent || f.alive("peer") != tc.alive {
			t.Errorf("%s after its answer, at a timeout of %s: unresponsive %v, alive %v", tc.heard, tc.raftTimeout, f.unresponsive("peer"), f.alive("peer"))
		}
	}
	f.record("joiner", Status{Entry: 1}, now)
	if f.shouldWait(proposed, now) {
		t.Error("a leader waits for a node that joins")
	}
	f.record("a", Status{Entry: 4}, now)
	list := f.list([]string{"a", "b"})
	if len(list) != 2 || !list[0].Seen || list[0].Status.Entry != 4 || list[1].Seen {
		t.Errorf("list %+v", list)
	}
}

// A peer that always lags, or claims to, uses up the leader's patience. A peer that is
// only slow does not, and neither does one for which others are waiting.
func TestPatienceWithFollowers(t *testing.T) {
	const proposed = 100_000
	for _, tc := range []struct {
		name string
		near int // it has caught up at one of so many checks
		held bool
	}{
		{"it always trails", math.MaxInt, false},
		{"it is near now and then", 40, false},
		{"it trails half of the time", 2, true},
	} {
		f := newPeerMonitor(defaultRaftTimeout, func() int { return 0 }, func(string) bool { return true })
		now, held := time.Now(), 0
		const looks = 4_000
		for i := range looks {
			entry := uint64(5 + i)
			if i%tc.near == tc.near-1 {
				entry = proposed
			}
			f.record("peer", Status{Entry: entry}, now)
			if f.shouldWait(proposed, now) && i > looks/2 {
				held++
			}
			now = now.Add(statusEvery)
		}
		if (held > looks/10) != tc.held {
			t.Errorf("%s: after a long time it holds the leader up at %d of %d looks", tc.name, held, looks/2)
		}
	}
}

// Commands that a leader withholds are detected. Commands of a former term do not count
// against the next one, even if the same node leads again.
func TestForwards(t *testing.T) {
	var f forwardedCommands
	former, next := leaderTerm{"node-a", 1}, leaderTerm{"node-a", 2}
	now := time.Now()
	a, b, c := fakeCommand(t, 1, 20), fakeCommand(t, 2, 20), fakeCommand(t, 3, 20)
	f.add([]*fsm.Command{a, b, c}, former, now)
	f.add([]*fsm.Command{c}, next, now)
	f.remove(a.Identity())
	if got := f.overdue(former, now.Add(forwardTimeout)); len(got) != 0 {
		t.Errorf("%v overdue in time", got)
	}
	late := now.Add(forwardTimeout + 1)
	f.add([]*fsm.Command{b}, former, late) // a retry does not start anew
	if got := f.overdue(next, late); !slices.Equal(got, []overdueCommand{{c.Identity(), c.Name()}}) {
		t.Errorf("%v overdue, want that of the new leader", got)
	}
	if len(f.sent) != 0 {
		t.Errorf("%d are still watched", len(f.sent))
	}
	for i := range maxForwarded + 10 {
		f.add([]*fsm.Command{fakeCommand(t, i, 8)}, former, now)
	}
	if len(f.sent) > maxForwarded {
		t.Errorf("%d are watched, more than %d", len(f.sent), maxForwarded)
	}
}
