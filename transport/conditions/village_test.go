package conditions

import (
	"crypto/sha256"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/keyuse"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

const (
	quarterMs = 900_000
	// A tick of the village is 15 blocks.
	expiryTicks, windowTicks = 8, 40
)

// village is a state machine with three oracles and the 5 kW meters roof and shed. A kWh costs 25.
type village struct {
	*fsm.Machine
	t       testing.TB
	now     int64
	watcher *Watcher
	keyUses keyuse.Tracker

	uncredited map[string][]*fsm.ReadingReceipt // by meter, the newest first
	settled    map[uint64][]oracle.CreditedReading
	gaps       []*fsm.NoticeReceipt
}

func newVillage(t testing.TB, change func(*genesis.Market)) *village {
	t.Helper()
	v := &village{
		t: t, now: time.Date(2026, 6, 1, 8, 0, 0, 0, time.UTC).UnixMilli(),
		uncredited: map[string][]*fsm.ReadingReceipt{}, settled: map[uint64][]oracle.CreditedReading{},
	}
	v.Machine = newMachineWith(t, 3, func(g *genesis.Genesis) {
		g.BlockMs, g.Markets = 1_000, g.Markets[:1]
		m := &g.Markets[0]
		m.UnitPrice, m.QuorumThresholdPpm, m.MaxGapMs = 25, 660_000, 24*hourMs
		m.ExpiryBlocks, m.DisputeWindowBlocks = 15*expiryTicks, 15*windowTicks
		if change != nil {
			change(m)
		}
		for _, name := range []string{"olga", "omar", "otto"} {
			g.Principals = append(g.Principals, principal(name, genesis.RoleOracle))
			g.OracleWeights = append(g.OracleWeights, genesis.OracleWeight{Market: "energy", Oracle: name, Weight: 1})
		}
	}, principal("city", genesis.RolePayer), principal("sunny", genesis.RoleProvider))
	v.watcher = NewWatcher(v.sight)
	v.tick(1)
	v.do("ann", fsm.TypeRaiseRules, fsm.RaiseRules{ThresholdHeader: headerFor(v.View()), Rules: 2, Release: "v2"})
	v.tick(3)
	v.register("roof", "shed")
	v.deposit("payer/city")
	return v
}

func (v *village) deposit(account string) {
	market, _ := v.View().Oracle().Market("energy")
	v.do("ann", fsm.TypeDeposit, fsm.Deposit{
		ThresholdHeader: headerFor(v.View()), Account: account, Asset: market.Asset, Amount: fsm.Amount{Lo: 1e9}, Reference: account,
	})
}

func (v *village) register(meters ...string) {
	b := fsm.RegisterMeters{ThresholdHeader: headerFor(v.View()), Market: "energy"}
	for _, id := range meters {
		b.Meters = append(b.Meters, fsm.MeterRow{
			Meter: id, Provider: "sunny", Payer: "city", Capacity: 5_000, IntervalMs: quarterMs, Decimals: 3, CountsFrom: 1,
		})
	}
	v.do("ann", fsm.TypeRegisterMeters, b)
}

func (v *village) sight() *Sight {
	return &Sight{
		View: v.View(), Clock: time.UnixMilli(v.now),
		KeyUses:    func() []keyuse.Use { return v.keyUses.Continuing(v.View(), v.now) },
		Exclusions: func(_ string, n uint64) []oracle.CreditedReading { return v.settled[n] },
		Gaps: func(_ string, leaf uint64, since int64) ([]*fsm.NoticeReceipt, uint64) {
			return slices.DeleteFunc(slices.Clone(v.gaps[leaf:]), func(n *fsm.NoticeReceipt) bool { return n.At <= since }), uint64(len(v.gaps))
		},
		Uncredited: func(meter string, most int) (list []api.Reading) {
			for _, r := range v.uncredited[meter] {
				list = append(list, api.Reading{Reason: r.Reason, Register: new(api.Uint64(r.Register)), MeasuredAt: r.MeasuredAt})
			}
			return list[:min(most, len(list))]
		},
	}
}

func (v *village) apply(e *fsm.Entry) *fsm.Result {
	e.Number, e.At = v.View().Number()+1, v.now
	result := v.Apply(e.Encode(), e)
	v.keyUses.Applied(v.View(), e.Commands, result.Outcomes)
	for _, receipt := range result.Receipts {
		switch b := receipt.Body.(type) {
		case *fsm.ReadingReceipt:
			if b.Status != string(oracle.Baseline) {
				v.uncredited[b.Meter] = slices.Insert(v.uncredited[b.Meter], 0, b)
			}
		case *fsm.NoticeReceipt:
			if b.Event == fsm.NoticeGap {
				v.gaps = append(v.gaps, b)
			}
		case *fsm.SettlementReceipt:
			for _, r := range b.Readings.List {
				v.settled[b.Settlement] = append(v.settled[b.Settlement], oracle.CreditedReading{Excluded: r.Excluded, Reason: r.Reason})
			}
		}
	}
	return result
}

func privateKey(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

// tick lets quarters of an hour pass.
func (v *village) tick(quarters int) {
	for range quarters {
		v.now += quarterMs
		e, view, rules := &fsm.Entry{}, v.View(), fsm.NewestRules().Number
		message := fsm.ClockStatementMessage(view.Cluster(), view.Era(), view.Tick()+1, v.now, rules)
		for i, node := range []string{"node-a", "node-b", "node-c"} {
			e.ClockStatements = append(e.ClockStatements, fsm.ClockStatement{
				Node: uint8(i), At: v.now, Rules: rules, Sig: [64]byte(ed25519.Sign(privateKey(node), message)),
			})
		}
		v.apply(e)
	}
}

func (v *village) do(who string, tag fsm.Type, body any) {
	v.t.Helper()
	kind, payload := tag.PayloadType(), strict.Encode(body)
	c, refusal := fsm.FromEnvelope(envelope.Envelope{
		PayloadType: kind, Payload: payload, Signatures: []envelope.Signature{envelope.Sign(privateKey(who), kind, payload)},
	})
	if refusal == nil {
		refusal = v.apply(&fsm.Entry{Commands: []*fsm.Command{c}}).Outcomes[0].Refusal
	}
	if refusal != nil {
		v.t.Fatal(tag, refusal)
	}
}

func (v *village) header(lane string) fsm.Header {
	now := v.View()
	return fsm.Header{Cluster: now.Cluster(), Era: now.Era(), Lane: lane, Nonce: now.Number(), IssuedAt: v.now, ExpiresAt: v.now + 1_000}
}

// send submits a reading after a quarter of an hour, and returns its number.
func (v *village) send(meter string, wh uint64) uint64 {
	v.tick(1)
	v.do("sunny", fsm.TypeSubmitReading, fsm.SubmitReading{
		Header: v.header("m/" + meter), Market: "energy", Meter: meter, Register: wh, MeasuredAt: v.now,
		Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
	})
	return v.View().Oracle().LastNumber("energy")
}

// A verdict changes an attestation that accepts a reading.
type verdict func(a *fsm.Attest, number uint64)

func accept(*fsm.Attest, uint64) {}

func reject(a *fsm.Attest, number uint64) { a.Rejects = []uint64{number} }

func exclude(total uint64, reason string) verdict {
	return func(a *fsm.Attest, number uint64) {
		a.Exclusions = []fsm.Exclusion{{Number: number, Total: total, Reason: reason}}
	}
}

func (v *village) vote(number uint64, how verdict, oracles ...string) {
	id, _ := v.View().Oracle().Identity("energy", number)
	for _, who := range oracles {
		a := fsm.Attest{Header: v.header("0"), Market: "energy"}
		a.Ranges = []fsm.AttestedRange{{From: number, To: number, Hash: oracle.RangeHash([]oracle.Identity{id})}}
		how(&a, number)
		v.do(who, fsm.TypeAttest, a)
	}
}

// decide sends readings of roof, on which two oracles vote alike.
func (v *village) decide(how verdict, registers ...uint64) {
	for _, wh := range registers {
		v.vote(v.send("roof", wh), how, "olga", "omar")
	}
}

func (v *village) dispute(who, reason string, settlement, owed uint64) {
	v.do(who, fsm.TypeDispute, fsm.Dispute{
		Header: v.header("0"), Market: "energy", Reason: reason, Disputes: []fsm.DisputedSettlement{{Settlement: settlement, Owed: owed}},
	})
}

// expect checks the words and the command of a condition. Without words, it must not be raised.
func (v *village) expect(name string, words ...string) {
	v.t.Helper()
	text := ""
	for _, f := range v.watcher.Check().Found {
		if f.Name != name {
			continue
		}
		text += f.Sentence + " " + f.Condition("").Command
		if f.Severity != api.Warning || f.Records != (Records{"energy", "sunny", "city"}) {
			v.t.Errorf("%s is %s for %+v", name, f.Severity, f.Records)
		}
	}
	if len(words) == 0 && text != "" {
		v.t.Errorf("%s is raised: %s", name, text)
	}
	v.contains(text, words)
}

// expectCause checks the cause of the last uncredited reading of roof.
func (v *village) expectCause(words ...string) {
	v.t.Helper()
	v.contains(waiting.Cause(v.View(), v.uncredited["roof"][0]), words)
}

// contains checks a text. Words that begin with "not: " must be absent.
func (v *village) contains(text string, words []string) {
	v.t.Helper()
	for _, want := range words {
		if word, absent := strings.CutPrefix(want, "not: "); strings.Contains(text, word) == absent {
			v.t.Errorf("want %q in %q", want, text)
		}
	}
}
