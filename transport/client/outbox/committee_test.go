package outbox

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const energy = "energy"

// testKeys holds the keys that keyOf has derived. Deriving a key takes as long as signing.
var testKeys sync.Map

// keyOf derives a key from a name, so that every run uses the same keys.
func keyOf(name string) ed25519.PrivateKey {
	key, known := testKeys.Load(name)
	if !known {
		seed := sha256.Sum256([]byte("outbox " + name))
		key, _ = testKeys.LoadOrStore(name, ed25519.NewKeyFromSeed(seed[:]))
	}
	return slices.Clone(key.(ed25519.PrivateKey))
}

func publicOf(k ed25519.PrivateKey) [32]byte { return [32]byte(k.Public().(ed25519.PublicKey)) }

// committee is the real state machine behind a minimal API server, without network and Raft. It
// runs in the process of the test, in simulated time.
type committee struct {
	t testing.TB
	g *genesis.Signed

	mu       sync.Mutex
	m        *fsm.Machine
	log      [][]byte
	cut      *fsm.Cut
	outcomes map[fsm.Identity]*fsm.Outcome
	accepted map[string]int // by meter and time: accepted readings
	refused  int            // readings refused in accepted commands
	credited map[string]int // by meter and time: readings that became a baseline or were settled
	events   []api.Event
	final    uint64
	changed  chan struct{} // closed at the next event
	salt     byte
	attested uint64
	nonce    uint64 // of the oracles
	rules    uint32 // that the nodes state
}

func newCommittee(t testing.TB, meters int, edits ...func(*genesis.Market)) *committee {
	t.Helper()
	g, err := genesis.Preset(genesis.ProfileDemo)
	if err != nil {
		t.Fatal(err)
	}
	g.Name, g.CreatedAt, g.AdminThreshold = "committee", time.Now().UnixMilli(), 1
	g.Markets[0].MaxPendingPerMeter = 3
	g.Markets = g.Markets[:1] // energy
	for _, edit := range edits {
		edit(&g.Markets[0])
	}
	for i := range 3 {
		name := fmt.Sprintf("node-%c", 'a'+i)
		g.Nodes = append(g.Nodes, nodeOf(name, i))
	}
	for _, p := range []struct{ name, role string }{
		{"ann", genesis.RoleAdmin}, {"olga", genesis.RoleOracle}, {"sunny", genesis.RoleProvider}, {"city", genesis.RolePayer},
	} {
		key := keyOf(p.name)
		possession := genesis.Possession{Principal: p.name, Role: p.role, Key: publicOf(key)}
		g.Principals = append(g.Principals, genesis.Principal{Principal: p.name, Role: p.role, PublicKey: publicOf(key), Proof: possession.Prove(key)})
	}
	g.OracleWeights = []genesis.OracleWeight{{Market: energy, Oracle: "olga", Weight: 1}}
	c := &committee{t: t, outcomes: map[fsm.Identity]*fsm.Outcome{}, accepted: map[string]int{}, credited: map[string]int{}, changed: make(chan struct{})}
	if c.g, err = genesis.Assemble(logKeyFirst(), g); err != nil {
		t.Fatal(err)
	}
	if c.m, err = fsm.New(c.g); err != nil {
		t.Fatal(err)
	}
	c.tick()
	ids := make([]string, meters)
	for i := range ids {
		ids[i] = meterOf(i)
	}
	c.register(ids...)
	c.threshold(&fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1 << 40}, Reference: "bank"})
	return c
}

func meterOf(i int) string { return fmt.Sprintf("meter-%d", i) }

func (c *committee) register(meters ...string) {
	c.t.Helper()
	rows := make([]fsm.MeterRow, len(meters))
	for i, id := range meters {
		rows[i] = fsm.MeterRow{Meter: id, Provider: "sunny", Payer: "city", Capacity: 1 << 40, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1}
	}
	c.threshold(&fsm.RegisterMeters{Market: energy, Meters: rows})
}

func (c *committee) signer(who string) command.Signer {
	return command.Signer{Key: keyOf(who), Cluster: c.g.Cluster, Era: c.g.Era()}
}

func (c *committee) threshold(cmd any) {
	c.t.Helper()
	c.salt++
	e, err := c.signer("ann").BuildThreshold(cmd, [16]byte{c.salt}, time.Now(), time.Hour)
	if err != nil {
		c.t.Fatal(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.submit(e); r.Err != nil {
		c.t.Fatal(r.Err)
	}
}

// single submits a person's first command.
func (c *committee) single(who string, cmd any) {
	c.t.Helper()
	e, err := c.signer(who).Build(cmd, "0", 1, time.Now(), time.Hour)
	if err != nil {
		c.t.Fatal(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.submit(e); r.Err != nil {
		c.t.Fatal(r.Err)
	}
}

// apply replaces the log: it applies one entry. The caller holds the lock.
func (c *committee) apply(e *fsm.Entry) *fsm.Result {
	e.Number, e.At = c.m.Number()+1, time.Now().UnixMilli()
	raw := e.Encode()
	c.log = append(c.log, raw)
	return c.applyLogged(raw)
}

func (c *committee) applyLogged(raw []byte) *fsm.Result {
	decoded, err := fsm.DecodeEntry(raw)
	if err != nil {
		c.t.Fatal(err)
	}
	fsm.VerifyCommands(rand.Reader, c.m.Keys(), decoded.Commands)
	r := c.m.Apply(raw, decoded)
	if r.Refused {
		c.t.Fatal("an entry was refused")
	}
	if r.Frozen != nil {
		c.m.SupplyDigest(r.Frozen.Digest())
	}
	if r.Cut != nil {
		c.cut = r.Cut
	}
	c.recordEvents(decoded, r)
	return r
}

// recordEvents adds the events of an entry.
func (c *committee) recordEvents(e *fsm.Entry, r *fsm.Result) {
	for i := range r.Outcomes {
		o := &r.Outcomes[i]
		if o.Unconsumed {
			continue
		}
		c.outcomes[o.ID] = o
		outcome := outcomeOf(o)
		event := api.Event{Kind: api.EventOutcome, Leaf: api.Uint64(o.Leaf), Outcome: &outcome}
		for _, r := range o.RefusedReadings() {
			c.refused += len(r.Positions)
		}
		for _, r := range e.Commands[i].AcceptedReadings(o) {
			event.Kind = api.EventAccepted
			c.accepted[fmt.Sprintf("%s %d", r.Meter, r.MeasuredAt)]++
		}
		c.events = append(c.events, event)
	}
	for _, receipt := range r.Receipts {
		text := r.Leaves[receipt.Leaf-r.FirstLeaf]
		switch b := receipt.Body.(type) {
		case *fsm.SettlementReceipt:
			c.credited[fmt.Sprintf("%s %d", b.Meter, b.ToMeasuredAt)]++
		case *fsm.ReadingReceipt:
			if b.Status == "baseline" {
				c.credited[fmt.Sprintf("%s %d", b.Meter, b.MeasuredAt)]++
			}
		}
		c.events = append(c.events, api.Event{Kind: receipt.Kind, Leaf: api.Uint64(receipt.Leaf), Receipt: json.RawMessage(text)})
	}
	close(c.changed)
	c.changed = make(chan struct{})
}

func outcomeOf(o *fsm.Outcome) api.Outcome {
	out := api.Outcome{ID: o.ID.String(), Command: o.Type.String(), Accepted: o.Refusal == nil, At: o.At, Leaf: api.Uint64(o.Leaf)}
	fields := o.Result
	if o.Refusal != nil {
		out.Code, out.Cause, fields = string(o.Refusal.Code), o.Refusal.Code.Cause(), o.Refusal.Fields
	}
	named := map[string]string{}
	for _, f := range fields {
		named[f.Name] = f.Value
	}
	for _, r := range o.RefusedReadings() {
		out.Refused = append(out.Refused, api.RefusedReadings{Code: string(r.Code), Reason: r.Reason, Cause: r.Code.Cause(), Positions: r.Positions})
	}
	if o.Refusal == nil {
		out.Result = named
	} else {
		out.Fields = named
	}
	return out
}

// tick applies one height: signed clock readings, a cut, and the cosignatures of the last cut.
func (c *committee) tick() {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := &fsm.Entry{Cut: true}
	v := c.m.View()
	for i := range 2 {
		st := fsm.ClockStatement{Node: uint8(i), At: time.Now().UnixMilli(), Rules: c.rules}
		message := fsm.ClockStatementMessage(c.g.Cluster, v.Era(), v.Tick()+1, st.At, st.Rules)
		copy(st.Sig[:], ed25519.Sign(keyOf(c.g.Nodes[i].Name), message))
		e.ClockStatements = append(e.ClockStatements, st)
	}
	var size uint64
	if c.cut != nil {
		size = c.cut.Size
		e.Cosigned = &fsm.Cosigned{Cut: c.cut.Number}
		checkpoint := proof.Checkpoint{Origin: c.g.Origin(), Size: c.cut.Size, Root: c.cut.Root}
		for i := range 2 {
			sig := fsm.Cosignature{Node: uint8(i), Time: uint64(time.Now().Unix())}
			copy(sig.Sig[:], ed25519.Sign(keyOf(c.g.Nodes[i].Name+" cosigner"), proof.CosignedMessage(sig.Time, checkpoint)))
			e.Cosigned.Signatures = append(e.Cosigned.Signatures, sig)
		}
	}
	r := c.apply(e)
	if size > c.final {
		c.final = size
		c.events = append(c.events, api.Event{
			Kind: api.EventCheckpoint, Leaf: api.Uint64(r.FirstLeaf), Checkpoint: &api.Checkpoint{Size: api.Uint64(size)},
		})
	}
}

// attest makes the oracle accept all pending readings.
func (c *committee) attest() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for last := c.m.View().Oracle().LastNumber(energy); last != c.attested; {
		c.attestUpTo(min(last, c.attested+1024))
	}
}

// attestUpTo accepts the next readings with one command. The caller holds the lock.
func (c *committee) attestUpTo(last uint64) {
	cmd := &fsm.Attest{Market: energy}
	hash := sha256.New()
	for n := c.attested + 1; n <= last; n++ {
		id, ok := c.m.View().Oracle().Identity(energy, n)
		if !ok {
			c.t.Fatalf("reading %d has no identity", n)
		}
		hash.Write(id[:])
	}
	cmd.Ranges = []fsm.AttestedRange{{From: c.attested + 1, To: last, Hash: [32]byte(hash.Sum(nil))}}
	c.nonce++
	e, err := c.signer("olga").Build(cmd, "0", c.nonce, time.Now(), time.Hour)
	if err != nil {
		c.t.Fatal(err)
	}
	if r := c.submit(e); r.Err != nil {
		c.t.Fatal(r.Err)
	}
	c.attested = last
}

// submit replaces an API server and its leader. The caller holds the lock.
func (c *committee) submit(e envelope.Envelope) client.Result {
	command, refusal := fsm.FromEnvelope(e)
	if refusal == nil {
		refusal = command.Malformed()
	}
	if refusal != nil {
		return client.Result{Err: refusalOf(refusal)}
	}
	if o, ok := c.outcomes[command.Identity()]; ok {
		return resultOf(o)
	}
	if refusal := c.m.View().Check(command); refusal != nil {
		return client.Result{Err: refusalOf(refusal)}
	}
	return resultOf(&c.apply(&fsm.Entry{Commands: []*fsm.Command{command}}).Outcomes[0])
}

func resultOf(o *fsm.Outcome) client.Result {
	r := client.Result{Outcome: outcomeOf(o)}
	if o.Refusal != nil {
		refused := refusalOf(o.Refusal)
		refused.Logged = true
		r.Err = refused
	}
	return r
}

func refusalOf(r *fsm.Refusal) *client.Refused {
	fields := map[string]string{}
	for _, f := range r.Fields {
		fields[f.Name] = f.Value
	}
	return &client.Refused{Code: string(r.Code), Detail: r.Error(), Cause: r.Code.Cause(), Fields: fields, Status: 409}
}

// link connects one process to the committee. It can lose requests and answers, and it fails with
// its process.
type link struct {
	*committee
	clockAhead time.Duration // error of the local clock, until corrected
	// onStep is called at every step. If it returns an error, the rest of the step is lost.
	onStep func(where string) error

	mu     sync.Mutex
	offset time.Duration
}

// Now implements Cluster.
func (l *link) Now() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Now().Add(l.clockAhead + l.offset)
}

// correct adjusts the clock as a client does.
func (l *link) correct(r client.Result) {
	var refusal *client.Refused
	if !errors.As(r.Err, &refusal) || refusal.Code != "TimestampSkew" && refusal.Code != "Expired" {
		return
	}
	var now int64
	if _, err := fmt.Sscan(refusal.Fields["now"], &now); err != nil {
		l.t.Errorf("%v has no time", refusal)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.offset = time.Until(time.UnixMilli(now)) - l.clockAhead
}

// SubmitBatch implements Cluster.
func (l *link) SubmitBatch(_ context.Context, envelopes []envelope.Envelope) []client.Result {
	results := make([]client.Result, len(envelopes))
	for i, e := range envelopes {
		if l.onStep("request") != nil {
			results[i].Err = client.ErrUnavailable
			continue
		}
		l.committee.mu.Lock()
		results[i] = l.committee.submit(e)
		l.committee.mu.Unlock()
		if l.onStep("answer") != nil {
			results[i] = client.Result{Err: client.ErrUnknown}
			continue
		}
		l.correct(results[i])
	}
	return results
}

// BeginAnywhere implements Cluster.
func (l *link) BeginAnywhere() {}

// LastNonce implements Cluster.
func (l *link) LastNonce(_ context.Context, key envelope.KeyID, lane string) (nonce, entry uint64, err error) {
	if err := l.onStep("lanes"); err != nil {
		return 0, 0, client.ErrUnavailable
	}
	l.committee.mu.Lock()
	defer l.committee.mu.Unlock()
	v := l.m.View()
	return v.Lane(key, lane), v.Number(), nil
}

// OutcomeSince implements Cluster.
func (l *link) OutcomeSince(_ context.Context, id envelope.Identity, _ uint64) (client.Outcome, error) {
	if err := l.onStep("outcome"); err != nil {
		return client.Outcome{}, client.ErrUnavailable
	}
	l.committee.mu.Lock()
	defer l.committee.mu.Unlock()
	o, ok := l.outcomes[id]
	if !ok {
		return client.Outcome{}, &client.Refused{Code: "NotFound", Status: 404}
	}
	r := resultOf(o)
	return r.Outcome, r.Err
}

// Era implements Cluster.
func (l *link) Era(context.Context) (string, error) {
	l.committee.mu.Lock()
	defer l.committee.mu.Unlock()
	return l.m.View().Era(), nil
}

// Recoveries implements Cluster.
func (l *link) Recoveries() (list []client.Recovery) {
	l.committee.mu.Lock()
	defer l.committee.mu.Unlock()
	for _, e := range l.g.Eras() {
		list = append(list, client.Recovery{Era: e.ID(), Kept: e.Start.Size})
	}
	return list
}

// FinalSize implements Cluster.
func (l *link) FinalSize(context.Context) (uint64, error) {
	if err := l.onStep("checkpoint"); err != nil {
		return 0, client.ErrUnavailable
	}
	l.committee.mu.Lock()
	defer l.committee.mu.Unlock()
	return l.final, nil
}

// Follow implements Cluster.
func (l *link) Follow(ctx context.Context, _ client.EventFilter, after uint64) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		for next := 0; ; {
			l.committee.mu.Lock()
			next = min(next, len(l.events)) // the end may be lost
			events, moved := l.events[next:], l.changed
			next += len(events)
			l.committee.mu.Unlock()
			for _, e := range events {
				if uint64(e.Leaf) <= after && e.Checkpoint == nil {
					continue
				}
				if l.onStep("event") != nil {
					<-ctx.Done()
					yield(client.Event{}, ctx.Err())
					return
				}
				if !yield(e, nil) {
					return
				}
			}
			select {
			case <-moved:
			case <-ctx.Done():
				yield(client.Event{}, ctx.Err())
				return
			}
		}
	}
}
