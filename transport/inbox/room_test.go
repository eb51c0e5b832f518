package inbox

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

func keyOf(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

func pub(name string) [32]byte { return [32]byte(keyOf(name).Public().(ed25519.PublicKey)) }

// emptyInbox returns an inbox, the first state of a committee whose admin is ann, and a function that
// signs a new command of hers, issued some time ago and valid for an hour.
func emptyInbox(t *testing.T) (*Inbox, *fsm.View, func(age time.Duration) envelope.Envelope) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	g, err := genesis.Preset(genesis.ProfileDemo)
	check(err)
	g.Name, g.CreatedAt, g.AdminThreshold, g.Markets = "inbox", 1_800_000_000_000, 1, g.Markets[:1]
	for i, n := range []string{"a", "b", "c"} {
		g.Nodes = append(g.Nodes, genesis.Node{
			Name: n, NodeKey: pub(n), CosignerKey: pub(n + " cosigner"), SealingKey: pub(n + " sealing"), RecoveryKey: pub(n + " recovery"),
			PeerAddress: fmt.Sprintf("127.0.0.1:%d", 7000+i), APIAddress: "https://" + n + ".example:8443",
		})
	}
	for _, p := range []genesis.Possession{{Principal: "ann", Role: genesis.RoleAdmin, Key: pub("ann")}, {Principal: "olga", Role: genesis.RoleOracle, Key: pub("olga")}} {
		g.Principals = append(g.Principals, genesis.Principal{Principal: p.Principal, Role: p.Role, PublicKey: p.Key, Proof: p.Prove(keyOf(p.Principal))})
	}
	g.OracleWeights = []genesis.OracleWeight{{Market: "energy", Oracle: "olga", Weight: 1}}
	signed, err := genesis.Assemble(rand.Reader, g)
	check(err)
	for _, n := range g.Nodes {
		check(signed.Sign(keyOf(n.Name)))
	}
	machine, err := fsm.New(signed)
	check(err)
	b, err := Open(t.TempDir(), slog.New(slog.DiscardHandler))
	check(err)
	var salt [16]byte
	return b, machine.View(), func(age time.Duration) envelope.Envelope {
		salt[0]++
		ann := command.Signer{Key: keyOf("ann"), Cluster: signed.Cluster}
		e, err := ann.BuildThreshold(&fsm.Unpause{Scope: "all"}, salt, time.UnixMilli(g.CreatedAt).Add(-age), time.Hour)
		check(err)
		return e
	}
}

// A post that fits does not examine the commands that wait, which may have megabytes.
func TestPostLeavesOtherCommandsAlone(t *testing.T) {
	b, v, sign := emptyInbox(t)
	post := func() {
		if _, err := b.Post(v, "ann", sign(0), nil); err != nil {
			t.Fatal(err)
		}
	}
	first := testing.AllocsPerRun(5, post)
	for range MaxCommands - 12 {
		post()
	}
	if last := testing.AllocsPerRun(5, post); last > first+MaxCommands/2 {
		t.Errorf("a post allocates %.0f times in an empty inbox, and %.0f times in a full one", first, last)
	}
}

func TestExpiredCommandsMakeRoom(t *testing.T) {
	b, v, sign := emptyInbox(t)
	for range MaxCommands {
		expired, refusal := fsm.FromEnvelope(sign(2 * time.Hour))
		if refusal != nil {
			t.Fatal(refusal)
		}
		b.items[expired.Identity()] = &item{poster: "ann", command: expired}
		if err := os.WriteFile(fileOf(b.dir, expired.Identity()), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := b.Post(v, "ann", sign(0), nil); err != nil {
		t.Fatal(err)
	}
	if files, err := os.ReadDir(b.dir); err != nil || len(files) != 1 || len(b.items) != 1 {
		t.Errorf("%d files and %d commands are left, %v", len(files), len(b.items), err)
	}
}
