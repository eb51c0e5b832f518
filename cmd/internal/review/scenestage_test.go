package review

import (
	"crypto/ecdh"
	"crypto/sha256"
	"crypto/x509"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/transport/inbox"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// keyOf returns the key with a name. A principal's first key has the principal's name.
func keyOf(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

func publicOf(name string) [32]byte { return [32]byte(keyOf(name)[32:]) }

func idOf(name string) envelope.KeyID { return envelope.KeyIDOf(keyOf(name)[32:]) }

func signedBy(e envelope.Envelope, names ...string) envelope.Envelope {
	for _, name := range names {
		e = must(command.SignWith(e, keyOf(name)))
	}
	return e
}

// A theatre is the server on which scripts are played, one after the other.
type theatre struct {
	server    *nodeless.Server
	url       string
	authority *x509.CertPool
}

func newTheatre(t *testing.T) theatre {
	server := nodeless.NewServer()
	server.Unknown = func(r *http.Request) { t.Errorf("a review requests %s, which package nodeless lacks", r.URL) }
	listening := httptest.NewTLSServer(server)
	t.Cleanup(listening.Close)
	authority := x509.NewCertPool()
	authority.AddCert(listening.Certificate())
	return theatre{server, listening.URL, authority}
}

// A stage is the committee of one script.
type stage struct {
	theatre
	t       *testing.T
	line    string // of the script
	genesis *genesis.Signed
	node    *nodeless.Memory
	client  *client.Client

	now      time.Time
	ticks    uint64
	commands uint64            // that were built
	ids      map[string]string // of commands and keys, by the names that the script has for them
	roles    map[string]string // of the principals, also of those whose registration was only built
	named    map[string]envelope.Envelope
	posted   []envelope.Envelope

	run     []envelope.Envelope // the unsigned commands of the present scene
	author  string
	verb    string // of the last of them
	offline bool
}

func (th theatre) begin(t *testing.T) *stage {
	start := time.Date(2027, 3, 10, 9, 0, 0, 0, time.UTC)
	return &stage{theatre: th, t: t, now: start, ids: map[string]string{}, roles: map[string]string{}, named: map[string]envelope.Envelope{}}
}

// found returns a committee of three nodes in the profile trial, whose epochs take a minute. Two of the admins ann, ben and
// cleo must sign, and ann has the key ann-paper too. city pays, sunny provides, and olga is the oracle of all markets.
// The market energy pays 0.12 EUR for a kWh.
func found(now time.Time) *genesis.Signed {
	g := must(genesis.Preset(genesis.ProfileTrial))
	g.Name, g.CreatedAt, g.AdminThreshold = "north", now.UnixMilli(), 2
	g.Asset = genesis.Asset{Name: "Euro", Symbol: "EUR", Decimals: 2}
	g.Markets[0].UnitPrice = 12
	for _, name := range []string{"node-a", "node-b", "node-c"} {
		g.Nodes = append(g.Nodes, nodeNamed(name))
	}
	for _, p := range [][2]string{{"ann", "admin"}, {"ben", "admin"}, {"cleo", "admin"}, {"city", "payer"}, {"sunny", "provider"}, {"olga", "oracle"}} {
		owns := genesis.Possession{Principal: p[0], Role: p[1], Key: publicOf(p[0])}
		principal := genesis.Principal{Principal: p[0], Role: p[1], PublicKey: owns.Key, Proof: owns.Prove(keyOf(p[0]))}
		if p[0] == "ann" {
			principal.PaperKey = genesis.NewPaperKey(owns, keyOf("ann"), keyOf("ann-paper"))
		}
		g.Principals = append(g.Principals, principal)
	}
	for _, m := range g.Markets {
		g.OracleWeights = append(g.OracleWeights, genesis.OracleWeight{Market: m.Market, Oracle: "olga", Weight: 1})
	}
	return must(genesis.Assemble(rand.NewChaCha8([32]byte{}), g))
}

func sealingSecret(node string) [32]byte { return sha256.Sum256([]byte(node + " sealing")) }

func nodeNamed(name string) genesis.Node {
	secret := sealingSecret(name)
	sealing := must(ecdh.X25519().NewPrivateKey(secret[:])).PublicKey().Bytes()
	return genesis.Node{
		Name: name, NodeKey: publicOf(name), CosignerKey: publicOf(name + " cosigner"), RecoveryKey: publicOf(name + " recovery"),
		SealingKey: [32]byte(sealing), PeerAddress: name + ".example:7101", APIAddress: "https://" + name + ".example:7100",
	}
}

// newcomer returns the file of a new node. Nobody opens its log key.
func newcomer(name string) fsm.Newcomer {
	e := must(genesis.SignNode(nodeNamed(name), keyOf(name), keyOf(name+" cosigner")))
	return fsm.Newcomer{
		Node:         genesis.SignedNode{Payload: e.Payload, NodeSignature: e.Signatures[0].Sig, CosignerSignature: e.Signatures[1].Sig},
		SealedLogKey: genesis.SealedKey{Node: name, Enc: make([]byte, 32), Ciphertext: make([]byte, 48)},
	}
}

// found starts the committee with a protocol version.
func (s *stage) found(rules uint32) {
	s.genesis = found(s.now)
	s.node = must(nodeless.Open(s.genesis, testrun.FastDir(s.t)))
	s.node.Checkpoint = s.checkpoint
	s.server.Change(func() { s.server.Node = s.node })
	s.repair()
	s.client = must(client.Dial(client.Config{
		URLs: []string{s.url}, CA: s.authority, Key: keyOf("ann"), Cluster: s.genesis.ClusterID(),
		NoRetry: true, Patience: time.Hour, Timeout: time.Hour, Clock: func() time.Time { return s.now },
	}))
	s.t.Cleanup(func() {
		s.client.Close()
		s.server.Change(func() { s.node.Close() })
	})
	for _, p := range s.genesis.Principals {
		s.keyNamed(p.Principal)
		s.roles[p.Principal] = p.Role
	}
	s.keyNamed("ann-paper")
	s.tick(time.Second)
	for n := s.node.View().Rules() + 1; n <= rules; n++ {
		next, _ := fsm.RulesNumbered(n)
		s.do("admins", s.withHeader("admins", "raise_rules", &fsm.RaiseRules{Rules: n, Release: next.Release}))
		s.tick(time.Second)
	}
}

// repair ends the faults of a scene.
func (s *stage) repair() {
	s.offline = false
	s.server.Change(func() { s.server.Down, s.server.Refusals = nil, map[string]fsm.Code{} })
}

func (s *stage) apply(e *fsm.Entry) (result *fsm.Result) {
	e.At = s.now.UnixMilli()
	s.server.Change(func() { result = must(s.node.Apply(e)) })
	return result
}

// tick moves the clock. However far that is, the height grows by at most 15.
func (s *stage) tick(d time.Duration) {
	s.now, s.ticks = s.now.Add(d), s.ticks+1
	e, rules := &fsm.Entry{}, fsm.NewestRules().Number
	message := fsm.ClockStatementMessage(s.genesis.Cluster, genesis.FirstEra, s.ticks, s.now.UnixMilli(), rules)
	for seat, node := range s.genesis.Nodes {
		sig := [64]byte(ed25519.Sign(keyOf(node.Name), message))
		e.ClockStatements = append(e.ClockStatements, fsm.ClockStatement{Node: uint8(seat), At: s.now.UnixMilli(), Rules: rules, Sig: sig})
	}
	s.apply(e)
}

func (s *stage) passEpochs(n uint64) {
	for last := s.node.View().Epoch() + n; s.node.View().Epoch() < last; {
		s.tick(10 * time.Second)
	}
}

// do applies a command a second after the last one, so that the order of receipts shows in their times.
func (s *stage) do(who string, e envelope.Envelope) {
	s.t.Helper()
	signers := []string{who}
	if who == "admins" {
		signers = []string{"ann", "ben"}
	}
	o := s.apply(&fsm.Entry{Commands: []*fsm.Command{must(command.Parse(signedBy(e, signers...)))}}).Outcomes[0]
	if o.Refusal != nil || len(o.RefusedReadings()) > 0 {
		s.t.Fatalf("%s: refused: %v %v", s.line, o.Refusal, o.RefusedReadings())
	}
	s.tick(time.Second)
}

func (s *stage) post(who string, e envelope.Envelope) {
	e = signedBy(e, who)
	must(s.node.Inbox.Post(s.node.View(), who, e, nil))
	s.posted = append(s.posted, e)
}

// withPosted gives the node an inbox that also has some commands, until undo is called.
func (s *stage) withPosted(list []envelope.Envelope) (undo func()) {
	own := s.node.Inbox
	other := must(inbox.Open(testrun.FastDir(s.t), slog.New(slog.DiscardHandler)))
	for _, e := range slices.Concat(s.posted, list) {
		_, _ = other.Post(s.node.View(), s.author, e, nil) // it refuses those that have ended, or are malformed
	}
	s.server.Change(func() { s.node.Inbox = other })
	return func() { s.server.Change(func() { s.node.Inbox = own }) }
}

// checkpoint returns the cosigned note of the whole journal.
func (s *stage) checkpoint() []byte {
	v, g := s.node.View(), s.genesis
	at := proof.Checkpoint{Origin: g.Origin(), Size: v.TreeSize(), Root: v.Root()}
	logKey := must(g.OpenLogKey(g.Nodes[0].Name, sealingSecret(g.Nodes[0].Name)))
	var cosigned []proof.Cosignature
	for _, node := range g.Nodes {
		cosigned = append(cosigned, proof.Cosign(g.CosignerName(node), keyOf(node.Name+" cosigner"), uint64(s.now.Unix()), at))
	}
	return proof.Assemble(at, must(proof.SignLog(at.Origin, logKey, at)), cosigned)
}

func (s *stage) verifyBundle(b api.Bundle) ([]receipt.Proven, error) {
	verifier := receipt.Verifier{History: must(proof.VerifyChain(s.genesis.Policy(), nil)), Genesis: s.genesis}
	return verifier.VerifyBundle(b)
}

// withNames replaces each ID in a text, or its first digits, by its name in the script.
func (s *stage) withNames(text string) string {
	return regexp.MustCompile(`\b[0-9a-f]{12,64}\b`).ReplaceAllStringFunc(text, func(digits string) string {
		for name, id := range s.ids {
			if strings.HasPrefix(id, digits) {
				return "<" + name + ">"
			}
		}
		if strings.ContainsAny(digits, "abcdef") {
			return "<id>"
		}
		return digits
	})
}
