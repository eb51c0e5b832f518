package metrics

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

// productionView returns a new state of the profile production, after a change of its market energy.
func productionView(t *testing.T, change func(*genesis.Market)) *fsm.View {
	t.Helper()
	private := func(name string) ed25519.PrivateKey {
		seed := sha256.Sum256([]byte(name))
		return ed25519.NewKeyFromSeed(seed[:])
	}
	public := func(name string) [32]byte { return [32]byte(private(name).Public().(ed25519.PublicKey)) }
	g, err := genesis.Preset(genesis.ProfileProduction)
	if err != nil {
		t.Fatal(err)
	}
	g.Name, g.CreatedAt, g.AdminThreshold = "latency", 1, 1
	for i, name := range []string{"node-a", "node-b", "node-c"} {
		g.Nodes = append(g.Nodes, genesis.Node{
			Name: name, NodeKey: public(name), CosignerKey: public(name + " cosigner"),
			SealingKey: public(name + " sealing"), RecoveryKey: public(name + " recovery"),
			PeerAddress: fmt.Sprintf("127.0.0.1:%d", 7000+i), APIAddress: fmt.Sprintf("https://127.0.0.1:%d", 8000+i),
		})
	}
	proof := genesis.Possession{Principal: "ann", Role: genesis.RoleAdmin, Key: public("ann")}.Prove(private("ann"))
	g.Principals = []genesis.Principal{{Principal: "ann", Role: genesis.RoleAdmin, PublicKey: public("ann"), Proof: proof}}
	for i := range g.Markets {
		if g.Markets[i].Market == "energy" {
			change(&g.Markets[i])
		}
	}
	signed, err := genesis.Assemble(rand.Reader, g)
	if err != nil {
		t.Fatal(err)
	}
	machine, err := fsm.New(signed)
	if err != nil {
		t.Fatal(err)
	}
	return machine.View()
}

// Oracles are only slow beyond the time for which their agents hold votes on purpose.
func TestExcessLatency(t *testing.T) {
	production := func(*genesis.Market) {}
	realTime := func(m *genesis.Market) { m.Mode, m.BatchIntervalBlocks = oracle.ModeRealTime, 0 }
	shortBatches := func(m *genesis.Market) { m.BatchIntervalBlocks = 200 }
	claims := func(m *genesis.Market) { m.ExpiryBlocks = 14 * 24 * 3600 }
	for _, c := range []struct {
		name           string
		market         func(*genesis.Market)
		waited, excess float64
	}{
		{"the longest hold", production, 63, 0},
		{"later than that", production, 103, 40},
		{"no hold", realTime, 12, 12},
		{"a tenth of the batch", shortBatches, 63, 42},
		{"a verifier's week", claims, 7 * 24 * 3600, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			registry := prometheus.NewRegistry()
			m, err := NewMarket(registry, false)
			if err != nil {
				t.Fatal(err)
			}
			now := int64(c.waited * 1_000)
			credited := []oracle.Reading{{Market: "storage", AcceptedAt: now}, {Market: "energy"}}
			m.Count(&fsm.Result{Now: now, Credited: credited}, &fsm.Entry{}, productionView(t, c.market))
			for name, want := range map[string]float64{"oracle_latency_seconds": c.waited, "oracle_excess_latency_seconds": c.excess} {
				if got := sumOfEnergy(t, registry, name); got != want {
					t.Errorf("%s has %v s, want %v s", name, got, want)
				}
			}
		})
	}
}

func sumOfEnergy(t *testing.T, registry *prometheus.Registry, histogram string) float64 {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == histogram && m.GetLabel()[0].GetValue() == "energy" {
				return m.GetHistogram().GetSampleSum()
			}
		}
	}
	t.Fatalf("no %s for the market energy", histogram)
	return 0
}
