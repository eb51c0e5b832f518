package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// rig is a machine for tests with all private keys. It also does the work of a leader:
// it numbers entries and collects clock statements and cosignatures.
type rig struct {
	t             testing.TB
	genesis       *genesis.Signed
	m             *Machine
	node          []ed25519.PrivateKey
	cosigner      []ed25519.PrivateKey
	people        map[string]ed25519.PrivateKey
	roles         map[string]string
	nonces        map[string]uint64
	salt          uint16
	now           int64
	log           [][]byte // every entry as replicated
	last          *Result
	cut           *Cut           // the newest cut without cosignatures
	clockSeats    []int          // seats whose clock statements the leader collects
	know          map[int]uint32 // seats that state other rules than this program's newest
	cosignerSeats []int          // seats whose cosignatures the leader collects
}

const rigStart = 1_764_000_000_000

// testKeys holds the keys that testKey has derived. Deriving a key takes as long as signing.
var testKeys sync.Map

// testKey derives a key from a name, so that every run uses the same keys.
func testKey(name string) ed25519.PrivateKey {
	key, known := testKeys.Load(name)
	if !known {
		seed := sha256.Sum256([]byte(name))
		key, _ = testKeys.LoadOrStore(name, ed25519.NewKeyFromSeed(seed[:]))
	}
	return slices.Clone(key.(ed25519.PrivateKey))
}

func publicOf(k ed25519.PrivateKey) [32]byte { return [32]byte(k.Public().(ed25519.PublicKey)) }

// noise is a fixed stream in the place of a random source.
type noise struct{ n byte }

func (r *noise) Read(p []byte) (int, error) {
	for i := range p {
		r.n = r.n*167 + 13
		p[i] = r.n
	}
	return len(p), nil
}

func newRig(t testing.TB, change ...func(*genesis.Genesis)) *rig {
	r := &rig{t: t, people: map[string]ed25519.PrivateKey{}, roles: map[string]string{}, nonces: map[string]uint64{}, now: rigStart, know: map[int]uint32{}}
	r.clockSeats, r.cosignerSeats = []int{0, 1}, []int{0, 1}
	g, err := genesis.Preset(genesis.ProfileDemo)
	if err != nil {
		t.Fatal(err)
	}
	g.Name, g.CreatedAt, g.AdminThreshold = "rig", rigStart, 2
	g.Markets = g.Markets[:1] // energy
	for i := range 3 {
		name := fmt.Sprintf("node-%c", 'a'+i)
		node, cosigner := testKey(name), testKey(name+" cosigner")
		r.node, r.cosigner = append(r.node, node), append(r.cosigner, cosigner)
		g.Nodes = append(g.Nodes, genesis.Node{
			Name: name, NodeKey: publicOf(node), CosignerKey: publicOf(cosigner), SealingKey: publicOf(testKey(name + " sealing")),
			RecoveryKey: publicOf(testKey(name + " recovery")),
			PeerAddress: fmt.Sprintf("127.0.0.1:%d", 7000+i), APIAddress: fmt.Sprintf("https://127.0.0.1:%d", 8000+i),
		})
	}
	for _, p := range []struct{ name, role string }{
		{"alice", "admin"},
		{"bob", "admin"},
		{"carol", "admin"},
		{"oracle-a", "oracle"},
		{"oracle-b", "oracle"},
		{"oracle-c", "oracle"},
		{"sunny", "provider"},
		{"windy", "provider"},
		{"city", "payer"},
		{"village", "payer"},
		{"ada", "auditor"},
	} {
		key := testKey(p.name)
		r.people[p.name], r.roles[p.name] = key, p.role
		possession := genesis.Possession{Principal: p.name, Role: p.role, Key: publicOf(key)}
		g.Principals = append(g.Principals, genesis.Principal{
			Principal: p.name, Role: p.role, PublicKey: publicOf(key), Proof: possession.Prove(key),
		})
		if p.role == "oracle" {
			g.OracleWeights = append(g.OracleWeights, genesis.OracleWeight{Market: "energy", Oracle: p.name, Weight: 10})
		}
	}
	for _, f := range change {
		f(&g)
	}
	r.genesis, err = genesis.Assemble(new(noise), g)
	if err != nil {
		t.Fatal(err)
	}
	r.m = r.fresh()
	return r
}

// known returns the newest rules that a node states.
func (r *rig) known(seat int) uint32 {
	if n, set := r.know[seat]; set {
		return n
	}
	return NewestRules().Number
}

func (r *rig) fresh() *Machine {
	m, err := New(r.genesis)
	if err != nil {
		r.t.Fatal(err)
	}
	return m
}

// world returns a rig after its first tick, with a funded payer and two meters.
func world(t testing.TB, change ...func(*genesis.Genesis)) *rig {
	r := newRig(t, change...)
	r.tick()
	r.must(
		r.threshold(&RegisterMeters{Market: "energy", Meters: []MeterRow{
			{Meter: "m-1", Provider: "sunny", Payer: "city", Capacity: 10_000, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1},
			{Meter: "m-2", Provider: "windy", Payer: "village", Capacity: 10_000, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1},
		}}),
		r.threshold(&Deposit{Account: "payer/city", Asset: "BLOCK", Amount: amount(1_000_000), Reference: "bank 1"}),
	)
	return r
}

func amount(v uint64) Amount { return Amount{Lo: v} }
