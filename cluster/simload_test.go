package cluster

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/oracle"
)

// simMeters is the number of meters in a simulated cluster, each with a lane of its own.
const simMeters = 4

// simStepsEach is the number of commands of the admins in the time between two readings of a meter.
const simStepsEach = 6

// simSkew is the least age at which the state machine may refuse a reading, minus some
// time by which the committee's clock may be ahead.
const simSkew = 4 * time.Minute

// A simLoad simulates the clients of a cluster: meters that send readings, oracles that
// attest, admins, and readers. They use any node, and try others until they know the outcome of
// each command.
type simLoad struct {
	w   *simWorld
	ctx context.Context // ends with the simulation, even if some commands have no answer
	end context.CancelFunc

	closing context.Context // ends when nothing new may begin
	close   context.CancelFunc
	wait    sync.WaitGroup

	salt uint64 // of threshold commands, which only the bubble's first goroutine creates

	meters []*simMeter
	agents []*simAgent

	mu    sync.Mutex
	acts  []*simReading
	looks []simRead
}

// A simReading is a reading that was sent.
type simReading struct {
	id           fsm.Identity
	cmd          *fsm.Command
	pending      bool // the client has no answer
	lane         string
	nonce        uint64
	began, ended time.Time
	outcome      *fsm.Outcome // nil while unknown
}

// A simRead is a linearizable read of a lane's last nonce.
type simRead struct {
	lane         string
	last         uint64
	began, ended time.Time
}

func newSimLoad(w *simWorld) *simLoad {
	l := &simLoad{w: w}
	for i := range simMeters {
		l.meters = append(l.meters, &simMeter{name: fmt.Sprintf("m-%d", i), register: 1_000})
	}
	for _, who := range []string{"oracle-a", "oracle-b", "oracle-c"} {
		l.agents = append(l.agents, &simAgent{name: who, voted: map[uint64]bool{}})
	}
	l.open()
	return l
}

// open allows commands, also again after abort.
func (l *simLoad) open() {
	l.ctx, l.end = context.WithCancel(context.Background())
	l.closing, l.close = context.WithCancel(l.ctx)
}

// begin registers the meters and starts all clients.
func (l *simLoad) begin() {
	rows := make([]fsm.MeterRow, simMeters)
	for i := range rows {
		rows[i] = fsm.MeterRow{Meter: fmt.Sprintf("m-%d", i), Provider: "sunny", Payer: "city", Capacity: 1_000_000, IntervalMs: 1, Decimals: 3, CountsFrom: 1}
	}
	l.mustAccept("the meters are registered", l.command(fsm.RegisterMeters{ThresholdHeader: l.threshold(), Market: "energy", Meters: rows}, "register_meters", "alice", "bob"))
	l.mustAccept("a deposit is made", l.deposit(1<<50))
	l.startClients()
}

func (l *simLoad) startClients() {
	people := 0
	begin := func(every time.Duration, act func(random *rand.Rand)) {
		people++
		random := rand.New(rand.NewPCG(l.w.rand.Uint64(), uint64(people)))
		l.wait.Add(1)
		go func() {
			defer l.wait.Done()
			for pause(l.closing, every/2+time.Duration(random.Int64N(int64(every)))) {
				act(random)
			}
		}()
	}
	for _, m := range l.meters {
		begin(l.w.pace.each, func(random *rand.Rand) { l.read(random, m) })
	}
	for _, agent := range l.agents {
		begin(l.w.pace.each, func(random *rand.Rand) { l.attest(random, agent) })
	}
	for range 2 {
		begin(l.w.pace.each/2, l.readLane)
	}
	begin(l.w.pace.each/simStepsEach, l.administer())
}

// abort ends all clients at once. The outcomes of their pending commands stay unknown.
func (l *simLoad) abort() {
	l.end()
	l.wait.Wait()
}

// finish waits until all clients know the outcomes of their last commands.
func (l *simLoad) finish(within time.Duration) {
	l.close()
	done := make(chan struct{})
	go func() {
		l.wait.Wait()
		close(done)
	}()
	timer := time.NewTimer(within)
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
		l.w.errorf("%s after the last fault a client still has no answer", within)
	}
	l.end()
	<-done
}

func (l *simLoad) command(body any, name string, signers ...string) *fsm.Command {
	e := envelope.Envelope{PayloadType: fsmPayloadType(l.w.t, name), Payload: strict.Encode(body)}
	for _, who := range signers {
		e.Signatures = append(e.Signatures, envelope.Sign(l.w.people[who], e.PayloadType, e.Payload))
	}
	cmd, refusal := fsm.FromEnvelope(e)
	if refusal != nil {
		l.w.errorf("%s: %v", name, refusal)
	}
	return cmd
}

func (l *simLoad) single(lane string, nonce uint64) fsm.Header {
	now := time.Now()
	return fsm.Header{
		Cluster: l.w.genesis.Cluster, Era: l.w.era, Lane: lane, Nonce: nonce,
		IssuedAt: now.UnixMilli(), ExpiresAt: now.Add(12 * time.Hour).UnixMilli(),
	}
}

// signerOf returns the key that a header names. Without it, equal payloads of two people have one identity.
func (l *simLoad) signerOf(who string) *[16]byte {
	return new([16]byte(envelope.KeyIDOf(l.w.people[who].Public().(ed25519.PublicKey))))
}

func (l *simLoad) threshold() fsm.ThresholdHeader {
	l.salt++
	now := time.Now()
	h := fsm.ThresholdHeader{Cluster: l.w.genesis.Cluster, Era: l.w.era, IssuedAt: now.UnixMilli(), ExpiresAt: now.Add(time.Hour).UnixMilli()}
	copy(h.Salt[:], fmt.Sprintf("%016d", l.salt))
	return h
}

func (l *simLoad) deposit(amount uint64) *fsm.Command {
	h := l.threshold()
	return l.command(fsm.Deposit{
		ThresholdHeader: h, Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: amount}, Reference: fmt.Sprint(l.salt),
	}, "deposit", "alice", "bob")
}

// submitTo submits a command to one node once. It returns nothing if there is no answer
// in time.
func (l *simLoad) submitTo(m *member, cmd *fsm.Command, within time.Duration) (*fsm.Outcome, *fsm.Refusal) {
	ctx, cancel := context.WithTimeout(l.ctx, within)
	defer cancel()
	answers, err := m.Submit(ctx, []*fsm.Command{reparse(l.w.t, cmd)})
	if err != nil || answers[0].Err != nil {
		return nil, nil
	}
	return answers[0].Outcome, answers[0].Refusal
}

// deliver sends a command until its outcome is known. Now and then it sends the command
// once more; the answer must be the same.
func (l *simLoad) deliver(random *rand.Rand, cmd *fsm.Command) (*fsm.Outcome, *fsm.Refusal) {
	outcome, refusal := l.send(random, cmd)
	if outcome == nil || outcome.Refusal != nil || random.IntN(4) > 0 {
		return outcome, refusal
	}
	if again, _ := l.send(random, cmd); again != nil && (again.Entry != outcome.Entry || again.Leaf != outcome.Leaf) {
		l.w.errorf("%s is in entry %d, leaf %d, and sent again in entry %d, leaf %d", cmd.Identity(), outcome.Entry, outcome.Leaf, again.Entry, again.Leaf)
	}
	return outcome, refusal
}

// send tries one node after the other until one returns the outcome of the command.
func (l *simLoad) send(random *rand.Rand, cmd *fsm.Command) (*fsm.Outcome, *fsm.Refusal) {
	for {
		if m := l.w.member(random.IntN(len(l.w.nodes))); m != nil {
			if outcome, refusal := l.submitTo(m, cmd, time.Minute); outcome != nil || refusal != nil {
				return outcome, refusal
			}
		}
		if !pause(l.ctx, time.Second+time.Duration(random.Int64N(int64(l.w.pace.raft)/2))) {
			return nil, nil
		}
	}
}

// mustAccept requires that the connected majority accepts a command in time.
func (l *simLoad) mustAccept(what string, cmd *fsm.Command) {
	began, usurped := time.Now(), l.w.usurped.Load()
	// A hostile member that wins an election leads until the others find it idle.
	bound := func() time.Duration {
		idle := Config{RaftTimeout: l.w.pace.raft, idleTick: l.w.pace.idle}.idleLimit()
		return l.w.resumesWithin() + time.Duration(min(l.w.usurped.Load()-usurped, simUsurpations))*idle
	}
	for time.Since(began) < bound() {
		for _, i := range l.w.majority() {
			m := l.w.member(i)
			if m == nil {
				continue
			}
			// A client does not wait for one node only.
			outcome, refusal := l.submitTo(m, cmd, min(time.Minute, 4*l.w.pace.raft))
			if outcome != nil {
				refusal = outcome.Refusal
			}
			if refusal != nil {
				l.w.errorf("%s: refused: %v", what, refusal)
			}
			if outcome != nil || refusal != nil {
				if took := time.Since(began); took > bound() {
					l.w.errorf("%s: after %s, want %s", what, took, bound())
				}
				l.w.longestOutage = max(l.w.longestOutage, time.Since(began)/l.w.pace.raft)
				return
			}
		}
		l.w.sleep(l.w.pace.raft / 4)
	}
	l.w.errorf("not within %s: %s", time.Since(began), what)
}

type simMeter struct {
	name     string
	nonce    uint64
	register uint64
}

// reading signs a meter's next reading, or two with one signature.
func (l *simLoad) reading(random *rand.Rand, m *simMeter, now time.Time) *fsm.Command {
	header, quality := l.single("m/"+m.name, m.nonce), fsm.Quality{ClockSync: "ok", MeterStatus: "ok"}
	if random.IntN(2) == 0 {
		return l.command(fsm.SubmitReading{
			Header: header, Market: "energy", Meter: m.name, Register: m.register, MeasuredAt: now.UnixMilli(), Quality: quality,
		}, "submit_reading", "sunny")
	}
	header.Signer = l.signerOf("sunny")
	return l.command(fsm.SubmitReadings{Header: header, Market: "energy", Quality: quality, Readings: []fsm.ReadingRow{
		{Meter: m.name, Register: m.register, MeasuredAt: now.UnixMilli() - 1}, {Meter: m.name, Register: m.register, MeasuredAt: now.UnixMilli()},
	}}, "submit_readings", "sunny")
}

// read sends a meter's next reading.
func (l *simLoad) read(random *rand.Rand, m *simMeter) {
	m.nonce++
	// This is about a tenth of the meter's capacity.
	m.register += 1 + random.Uint64N(uint64(l.w.pace.each.Milliseconds()/16))
	lane, now := "m/"+m.name, time.Now()
	cmd := l.reading(random, m, now)
	act := &simReading{id: cmd.Identity(), cmd: cmd, lane: lane, nonce: m.nonce, began: now}
	l.mu.Lock()
	l.acts = append(l.acts, act)
	l.mu.Unlock()
	outcome, refusal := l.deliver(random, cmd)
	if outcome != nil {
		refusal = outcome.Refusal
		for _, kind := range outcome.RefusedReadings() {
			refusal = &fsm.Refusal{Code: kind.Code, Fields: []fsm.Field{{Name: "reason", Value: kind.Reason}}}
		}
	}
	if refusal != nil && (refusal.Code != fsm.TimestampSkew || time.Since(now) < simSkew) {
		l.w.errorf("reading %d of %s, %s old, is refused: %v", m.nonce, m.name, time.Since(now), refusal)
	}
	l.mu.Lock()
	act.outcome, act.ended, act.pending = outcome, time.Now(), outcome == nil && refusal == nil
	l.mu.Unlock()
}

type simAgent struct {
	name  string
	nonce uint64
	voted map[uint64]bool
}

// attest votes for the readings on a node that this oracle has not seen.
func (l *simLoad) attest(random *rand.Rand, a *simAgent) {
	m := l.w.member(random.IntN(len(l.w.nodes)))
	if m == nil {
		return
	}
	var ranges []fsm.AttestedRange
	m.View().Oracle().LiveReadings("energy", 0, func(r oracle.Reading) bool {
		if !a.voted[r.Number] {
			ranges = append(ranges, fsm.AttestedRange{From: r.Number, To: r.Number, Hash: sha256.Sum256(r.Identity[:])})
		}
		return len(ranges) < oracle.MaxRanges
	})
	if len(ranges) == 0 {
		return
	}
	a.nonce++
	header := l.single("0", a.nonce)
	header.Signer = l.signerOf(a.name)
	cmd := l.command(fsm.Attest{Header: header, Market: "energy", Ranges: ranges}, "attest", a.name)
	outcome, refusal := l.deliver(random, cmd)
	if outcome != nil {
		refusal = outcome.Refusal
	}
	if refusal != nil {
		l.w.errorf("%s is refused: %v", a.name, refusal)
	}
	if outcome != nil {
		for _, r := range ranges {
			a.voted[r.From] = true
		}
	}
}

// readLane reads a lane from some node. A read without an answer is ignored.
func (l *simLoad) readLane(random *rand.Rand) {
	m := l.w.member(random.IntN(len(l.w.nodes)))
	if m == nil {
		return
	}
	lane := fmt.Sprintf("m/m-%d", random.IntN(simMeters))
	ctx, cancel := context.WithTimeout(l.closing, l.w.pace.raft)
	defer cancel()
	began := time.Now()
	entry, err := m.ReadIndex(ctx, true)
	if err == nil {
		err = m.WaitApplied(ctx, entry)
	}
	if err != nil {
		return
	}
	seen := simRead{lane: lane, last: m.View().Lane(l.w.provider, lane), began: began, ended: time.Now()}
	l.mu.Lock()
	l.looks = append(l.looks, seen)
	l.mu.Unlock()
}
