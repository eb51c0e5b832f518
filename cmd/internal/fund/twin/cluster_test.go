package twin

import (
	"crypto"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/founding"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

const (
	day           = 24 * time.Hour
	oldestReading = 90 * day
)

// A tick moves the clock by three days, and counts as 15 heights. The windows are given in ticks.
const (
	tickTime    = 3 * day
	tickHeights = 15
	windowTicks = 10
	expiryTicks = 14
	epochTicks  = 2
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func keyOf(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

func publicOf(name string) [32]byte { return [32]byte(keyOf(name).Public().(ed25519.PublicKey)) }

func idOf(name string) envelope.KeyID {
	public := publicOf(name)
	return envelope.KeyIDOf(public[:])
}

// committee returns the three nodes of an era.
func committee(era int) (nodes []genesis.Node) {
	for i := range 3 {
		name := fmt.Sprintf("n%d-%d", era, i)
		nodes = append(nodes, genesis.Node{
			Name: name, NodeKey: publicOf(name), CosignerKey: publicOf(name + " cosigner"), RecoveryKey: publicOf(name + " recovery"),
			SealingKey:  sealingPublic(name),
			PeerAddress: fmt.Sprint("127.0.0.1:", 7000+i), APIAddress: fmt.Sprint("https://127.0.0.1:", 8000+i),
		})
	}
	return nodes
}

// found returns the signed genesis. Two admins must sign, and all oracles.
func found(now time.Time, oracles []string, feeBps uint32) *genesis.Signed {
	g := must(genesis.Preset(genesis.ProfileTrial))
	g.Name, g.CreatedAt, g.AdminThreshold, g.Nodes = "fund", now.UnixMilli(), 2, committee(0)
	g.EpochBlocks = epochTicks * tickHeights
	energy := founding.FundEnergy(&g)
	energy.MaxReadingAgeMs, energy.QuorumThresholdPpm, energy.FeeBps = oldestReading.Milliseconds(), 1_000_000, feeBps
	energy.DisputeWindowBlocks, energy.ExpiryBlocks = windowTicks*tickHeights, expiryTicks*tickHeights
	energy.DisputeEpochs = windowTicks / epochTicks
	g.Markets = founding.FundMarkets(energy)
	add := func(role string, names ...string) {
		for _, name := range names {
			g.Principals = append(g.Principals, genesis.Principal{Principal: name, Role: role, PublicKey: publicOf(name), Proof: possession(name, role).Prove(keyOf(name))})
		}
	}
	add(genesis.RoleAdmin, "ann", "ben")
	add(genesis.RolePayer, payers...)
	add(genesis.RoleProvider, company)
	add(genesis.RoleOracle, oracles...)
	for _, name := range oracles {
		for _, market := range markets {
			g.OracleWeights = append(g.OracleWeights, genesis.OracleWeight{Market: market, Oracle: name, Weight: 1})
		}
	}
	return must(genesis.Assemble(rand.Reader, g))
}

func possession(name, role string) genesis.Possession {
	return genesis.Possession{Principal: name, Role: role, Key: publicOf(name)}
}

func (h *history) view() *fsm.View { return h.node.View() }

// apply applies an entry, and shows its result to the model.
func (h *history) apply(e *fsm.Entry) *fsm.Result {
	e.At = h.now.UnixMilli()
	result := must(h.node.Apply(e))
	h.now = h.now.Add(time.Millisecond)
	h.observe(result)
	return result
}

// tick moves the clock.
func (h *history) tick(d time.Duration) {
	h.now, h.ticks = h.now.Add(d), h.ticks+1
	h.say("tick")
	g, rules, e := h.view().Genesis(), fsm.NewestRules().Number, &fsm.Entry{}
	message := fsm.ClockStatementMessage(g.Cluster, g.Era(), h.ticks, h.now.UnixMilli(), rules)
	for i, node := range g.Nodes[:2] {
		sig := [64]byte(ed25519.Sign(keyOf(node.Name), message))
		e.ClockStatements = append(e.ClockStatements, fsm.ClockStatement{Node: uint8(i), At: h.now.UnixMilli(), Rules: rules, Sig: sig})
	}
	h.apply(e)
}

// beginEra gives the journal to three new nodes, as a recovery does.
func (h *history) beginEra() {
	v := h.view()
	g := v.Genesis()
	era := genesis.Era{
		Cluster: v.Cluster(), Number: uint64(len(v.PastEras())) + 1, Previous: v.Era(), CreatedAt: h.now.UnixMilli(), Reason: "two disks are lost",
		Start: genesis.Start{Size: v.TreeSize(), Root: v.Root(), Entry: v.Number()}, Checkpoint: string(h.checkpoint()),
		Nodes: committee(len(v.PastEras()) + 1),
	}
	var keys []string
	for seat, node := range g.Nodes[:2] {
		member, _ := v.Member(uint8(seat))
		era.RecoverySigners, keys = append(era.RecoverySigners, member.RecoverySigner()), append(keys, node.Name+" recovery")
	}
	for _, node := range era.Nodes {
		keys = append(keys, node.Name)
	}
	signed := must(genesis.AssembleEra(rand.Reader, era))
	for _, key := range keys {
		h.check(signed.Sign(keyOf(key)))
	}
	result := must(h.node.Machine.BeginEra(signed))
	h.node.Append(result)
	h.observe(result)
}

// checkpoint returns the cosigned note of the whole journal.
func (h *history) checkpoint() []byte {
	v := h.view()
	g := v.Genesis()
	at := proof.Checkpoint{Origin: g.Origin(), Size: v.TreeSize(), Root: v.Root()}
	logKey := must(g.OpenLogKey(g.Nodes[0].Name, sealingSecret(g.Nodes[0].Name)))
	var cosigned []proof.Cosignature
	for _, node := range g.Nodes {
		cosigned = append(cosigned, proof.Cosign(g.CosignerName(node), keyOf(node.Name+" cosigner"), uint64(h.now.Unix()), at))
	}
	return proof.Assemble(at, must(proof.SignLog(at.Origin, logKey, at)), cosigned)
}

// verifier trusts the committee of the present era.
func (h *history) verifier() *receipt.Verifier {
	g := h.view().Genesis()
	return &receipt.Verifier{History: must(proof.VerifyChain(g.Policy(), nil)), Genesis: g}
}

func (h *history) verifyBundle(b api.Bundle) ([]receipt.Proven, error) {
	return h.verifier().VerifyBundle(b)
}

// unsigned gives a payload its header. who is the signer of a command with one signature.
func (h *history) unsigned(who string, payload any) envelope.Envelope {
	return h.unsignedAsOf(h.now, who, payload)
}

func (h *history) unsignedAsOf(issued time.Time, who string, payload any) envelope.Envelope {
	headers, body := command.HeadersFor(h.view().Genesis(), issued), reflect.ValueOf(payload).Elem()
	h.nonce++
	if field := body.FieldByName("ThresholdHeader"); field.IsValid() {
		header := must(headers.Threshold())
		header.Salt = [16]byte{byte(h.nonce), byte(h.nonce >> 8)} // so that a seed always gives the same order of commands
		field.Set(reflect.ValueOf(header))
	} else {
		headers.Life = day
		body.FieldByName("Header").Set(reflect.ValueOf(headers.Single("14", h.nonce, new(idOf(who)))))
	}
	names := fsm.CommandNames()
	at := slices.IndexFunc(names, func(name string) bool {
		other, _, _ := fsm.NewPayload(name)
		return reflect.TypeOf(other) == reflect.TypeOf(payload)
	})
	return command.Unsigned(names[at], payload)
}

func signedBy(e envelope.Envelope, names ...string) envelope.Envelope {
	keys := words.Each(names, func(name string) crypto.Signer { return keyOf(name) })
	return must(command.SignWith(e, keys...))
}

// submit applies a signed command.
func (h *history) submit(e envelope.Envelope) *fsm.Outcome {
	c := must(command.Parse(e))
	h.say("%s %s", c.Name(), withoutHeader(e))
	if c.Type == fsm.TypePayout {
		h.paying, h.before = c, h.claims()
	}
	waiting := h.view().Delayed()
	o := &h.apply(&fsm.Entry{Commands: []*fsm.Command{c}}).Outcomes[0]
	if b, corrects := c.Body().(*fsm.Correct); corrects && o.Refusal == nil {
		h.checkReplacement(b, waiting)
	}
	if o.Refusal != nil {
		h.say("  refused: %v", o.Refusal)
	}
	return o
}

// decree sends a command of both admins without a review. The rules must accept it.
func (h *history) decree(payload any) {
	if o := h.submit(signedBy(h.unsigned("", payload), "ann", "ben")); o.Refusal != nil {
		h.fail("the admins' command is refused: %v", o.Refusal)
	}
}

// passesReview reports whether a signer's review lets her sign.
func (h *history) passesReview(e envelope.Envelope, who string, goal review.Goal, author bool) bool {
	_, err := review.Check(h.t.Context(), review.Request{
		Commands: []envelope.Envelope{e}, Goal: goal, Keys: []envelope.KeyID{idOf(who)}, Author: author,
		Words: words.Describer{Genesis: h.view().Genesis()}, Node: h.client, VerifyBundle: h.verifyBundle,
	})
	if doomed, is := errors.AsType[*review.Doomed](err); is {
		h.say("%s does not sign: %v", who, doomed)
		h.count("stopped " + doomed.Name)
		return false
	}
	h.check(err)
	return true
}

// send reviews a payload with one signature, and sends it.
func (h *history) send(who string, payload any) { h.sendAsOf(h.now, who, payload) }

// sendAsOf is send for a command that was written earlier.
func (h *history) sendAsOf(issued time.Time, who string, payload any) {
	if e := h.unsignedAsOf(issued, who, payload); h.passesReview(e, who, review.ToSubmit, true) {
		h.submit(signedBy(e, who))
	}
}

// post lets the first admin review and sign a payload. The second one approves it at a later step.
func (h *history) post(payload any) {
	if e := h.unsigned("", payload); h.passesReview(e, "ann", review.ToPost, true) {
		h.prepared[e.Identity()] = preparation{true, len(h.transfers)}
		h.postSigned(signedBy(e, "ann"))
	}
}

// postUnchecked posts a payload as an admin does whose program lacks the checks.
func (h *history) postUnchecked(payload any) {
	h.postSigned(signedBy(h.unsigned("", payload), "ann"))
}

func (h *history) postSigned(e envelope.Envelope) {
	if _, err := h.node.Inbox.Post(h.view(), "ann", e, nil); err != nil {
		h.say("the inbox refuses %s: %v", e.PayloadType, err)
		return
	}
	h.say("posted %s %s", must(command.Parse(e)).Name(), withoutHeader(e))
	h.posted = append(h.posted, e)
}

// approve lets the second admin review a posted command, and send it.
func (h *history) approve(e envelope.Envelope) {
	if h.passesReview(e, "ben", review.ToPost, false) {
		h.submit(signedBy(e, "ben"))
	}
}

func sealingSecret(node string) [32]byte { return sha256.Sum256([]byte(node + " sealing")) }

func sealingPublic(node string) [32]byte {
	secret := sealingSecret(node)
	return [32]byte(must(ecdh.X25519().NewPrivateKey(secret[:])).PublicKey().Bytes())
}

var header = regexp.MustCompile(`^.*"expires_at":\d+,("signer":"\w+",)?|"(hash|salt|proof|public_key)":"\w+",?`)

// withoutHeader returns the members of a payload that matter to the reader of a failed history.
func withoutHeader(e envelope.Envelope) string { return header.ReplaceAllString(string(e.Payload), "") }
