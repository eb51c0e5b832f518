package matching_test

import (
	"crypto"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/accounting"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
	"github.com/tallyvault/tallyvault/treasury"
)

var euros = phrase.Money{Symbol: "EUR", Decimals: 2}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// A committee is a real state machine with the real reads and reviews, and the admins ann and ben.
type committee struct {
	t            *testing.T
	node         *nodeless.Memory
	client       *client.Client
	now          time.Time
	ticks, nonce uint64
	receipts     []uint64          // their leaves
	last         envelope.Envelope // that was sent
	log          []string
}

func keyOf(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

func publicOf(name string) [32]byte { return [32]byte(keyOf(name).Public().(ed25519.PublicKey)) }

// found returns a genesis whose epoch is one tick.
func found(now time.Time) *genesis.Signed {
	g := must(genesis.Preset(genesis.ProfileTrial))
	g.Name, g.CreatedAt, g.AdminThreshold, g.EpochBlocks, g.Markets = "trust", now.UnixMilli(), 2, 15, g.Markets[:1]
	g.Treasury = &genesis.Treasury{GraceEpochs: 8, Brackets: []genesis.Bracket{{
		Quorum: []genesis.Quorum{{House: genesis.Operators, Ppm: 600_000}}, VoteWindowEpochs: 8, TimelockEpochs: 1, RollbackWindowEpochs: 1,
	}}}
	for i, name := range []string{"n1", "n2", "n3"} {
		sealing := must(ecdh.X25519().NewPrivateKey(keyOf(name + " sealing").Seed())).PublicKey()
		g.Nodes = append(g.Nodes, genesis.Node{
			Name: name, NodeKey: publicOf(name), CosignerKey: publicOf(name + " cosigner"), RecoveryKey: publicOf(name + " recovery"),
			SealingKey: [32]byte(sealing.Bytes()), PeerAddress: fmt.Sprint("127.0.0.1:", 7000+i), APIAddress: fmt.Sprint("https://127.0.0.1:", 8000+i),
		})
	}
	for _, p := range [][2]string{{"ann", genesis.RoleAdmin}, {"ben", genesis.RoleAdmin}, {"city", genesis.RolePayer}, {"olga", genesis.RoleOracle}} {
		owns := genesis.Possession{Principal: p[0], Role: p[1], Key: publicOf(p[0])}
		g.Principals = append(g.Principals, genesis.Principal{Principal: p[0], Role: p[1], PublicKey: owns.Key, Proof: owns.Prove(keyOf(p[0]))})
	}
	g.OracleWeights = []genesis.OracleWeight{{Market: g.Markets[0].Market, Oracle: "olga", Weight: 1}}
	return must(genesis.Assemble(rand.Reader, g))
}

func newCommittee(t *testing.T, server *nodeless.Server) *committee {
	c := &committee{t: t, now: time.Date(2026, 12, 1, 8, 0, 0, 0, time.UTC)}
	g := found(c.now)
	c.node = must(nodeless.Open(g, testrun.FastDir(t)))
	t.Cleanup(func() { c.check(c.node.Close()) })
	server.Node = c.node
	listening, authority := httptest.NewTLSServer(server), x509.NewCertPool()
	t.Cleanup(listening.Close)
	authority.AddCert(listening.Certificate())
	c.client = must(client.Dial(client.Config{
		URLs: []string{listening.URL}, CA: authority, Key: keyOf("ann"), Cluster: g.ClusterID(), NoRetry: true, Patience: time.Hour, Timeout: time.Hour,
		Clock: func() time.Time { return c.now },
	}))
	for c.tick(time.Minute); c.node.View().Rules() < fsm.NewestRules().Number; c.tick(time.Minute) {
		next, _ := fsm.RulesNumbered(c.node.View().Rules() + 1)
		c.submit(c.signed("ann", "raise_rules", &fsm.RaiseRules{Rules: next.Number, Release: next.Release}))
	}
	return c
}

func (c *committee) say(format string, args ...any) {
	c.log = append(c.log, fmt.Sprintf(format, args...))
}

func (c *committee) fail(format string, args ...any) {
	c.t.Helper()
	c.t.Fatalf("%s\n%s", strings.Join(c.log, "\n"), fmt.Sprintf(format, args...))
}

func (c *committee) check(err error) {
	c.t.Helper()
	if err != nil {
		c.fail("%v", err)
	}
}

func (c *committee) apply(e *fsm.Entry) *fsm.Result {
	c.now = c.now.Add(time.Millisecond)
	e.At = c.now.UnixMilli()
	result := must(c.node.Apply(e))
	for _, r := range result.Receipts {
		c.receipts = append(c.receipts, r.Leaf)
	}
	return result
}

func (c *committee) tick(d time.Duration) {
	c.now, c.ticks = c.now.Add(d), c.ticks+1
	g, rules, e := c.node.View().Genesis(), fsm.NewestRules().Number, &fsm.Entry{}
	message := fsm.ClockStatementMessage(g.Cluster, g.Era(), c.ticks, c.now.UnixMilli(), rules)
	for i, node := range g.Nodes[:2] {
		sig := [64]byte(ed25519.Sign(keyOf(node.Name), message))
		e.ClockStatements = append(e.ClockStatements, fsm.ClockStatement{Node: uint8(i), At: c.now.UnixMilli(), Rules: rules, Sig: sig})
	}
	c.apply(e)
}

// signed gives a payload its header, and the signature of one admin or of both.
func (c *committee) signed(who, name string, payload any) envelope.Envelope {
	headers, body := command.HeadersFor(c.node.View().Genesis(), c.now), reflect.ValueOf(payload).Elem()
	c.nonce++
	keys := []crypto.Signer{keyOf(who)}
	if field := body.FieldByName("ThresholdHeader"); field.IsValid() {
		header := must(headers.Threshold())
		header.Salt = [16]byte{byte(c.nonce), byte(c.nonce >> 8)}
		field.Set(reflect.ValueOf(header))
		keys = []crypto.Signer{keyOf("ann"), keyOf("ben")}
	} else {
		public := publicOf(who)
		body.FieldByName("Header").Set(reflect.ValueOf(headers.Single("14", c.nonce, new(envelope.KeyIDOf(public[:])))))
	}
	return must(command.SignWith(command.Unsigned(name, payload), keys...))
}

func (c *committee) submit(e envelope.Envelope) (accepted bool) {
	c.last = e
	one := must(command.Parse(e))
	refusal := c.apply(&fsm.Entry{Commands: []*fsm.Command{one}}).Outcomes[0].Refusal
	_, members, _ := strings.Cut(string(e.Payload), `"expires_at":`)
	c.say("%.12s %s %s: %v", e.Identity(), one.Name(), members, refusal)
	return refusal == nil
}

func (c *committee) review(e envelope.Envelope) (review.Report, error) {
	return review.Check(c.t.Context(), review.Request{
		Commands: []envelope.Envelope{e}, Goal: review.ToSubmit, Author: true, Words: words.Describer{Genesis: c.node.View().Genesis()}, Node: c.client,
	})
}

// send sends a command unless its review refuses it. The admins ignore every caution.
func (c *committee) send(who, name string, payload any) (accepted bool) {
	e := c.signed(who, name, payload)
	_, err := c.review(e)
	if _, doomed := errors.AsType[*review.Doomed](err); doomed {
		c.say("nobody signs: %v", err)
		return false
	}
	c.check(err)
	return c.submit(e)
}

// decree sends a command that must pass.
func (c *committee) decree(name string, payload any) {
	c.t.Helper()
	if !c.send("ann", name, payload) {
		c.fail("%s did not pass", name)
	}
}

// run runs the command in a line of advice.
func (c *committee) run(line string) {
	_, text, _ := strings.Cut(line, "tallyvault ")
	list := matching.ShellWord.FindAllString(text, -1)
	after := func(name string) string { return strings.Trim(list[slices.Index(list, name)+1], "'") }
	amount := func() fsm.Amount { return must(decimal.Amount(must(euros.Parse(after("--amount"))))) }
	switch {
	case strings.HasPrefix(text, "treasury payout "):
		id := must(envelope.ParseIdentity(list[2]))
		c.decree("payout", &fsm.Payout{Payouts: []fsm.PayoutRow{{Withdrawal: id, Reference: after("--reference"), PaymentTerms: c.termsOf(id)}}})
	case strings.HasPrefix(text, "treasury record-payout "):
		c.recordResult(list[2], after("--reference"), after("--result"))
	case strings.HasPrefix(text, "treasury debit "):
		c.decree("debit", &fsm.Debit{Account: after("--account"), Amount: amount(), Reference: after("--reference"), Note: after("--note")})
	case strings.HasPrefix(text, "deposit --account "):
		c.decree("deposit", &fsm.Deposit{Account: after("--account"), Asset: treasury.Asset, Amount: amount(), Reference: after("--reference")})
	default:
		c.fail("%q decides nothing", line)
	}
}

func (c *committee) termsOf(id envelope.Identity) fsm.PaymentTerms {
	w, _ := c.node.View().Book().Withdrawal(treasury.ID(id))
	return fsm.PaymentTerms{Account: string(w.Account), Amount: w.Amount, Payee: w.Payee}
}

func (c *committee) recordResult(withdrawal, reference, result string) {
	id := must(envelope.ParseIdentity(withdrawal))
	c.decree("record_payout", &fsm.RecordPayout{Results: []fsm.PayoutResult{{Withdrawal: id, Reference: reference, Result: result, PaymentTerms: c.termsOf(id)}}})
}

// books returns the accountant's books, which agree with the ledger account by account.
func (c *committee) books() *accounting.Books {
	ctx := c.t.Context()
	e := api.TreasuryExport{
		Now: c.now.UnixMilli(), Leaves: api.Uint64(c.node.FinalSize()),
		Accounts: must(client.ReadAll(ctx, c.client, api.GetAccounts, nil)), Owed: must(client.ReadAll(ctx, c.client, api.GetOwedPayouts, nil)),
	}
	b := must(accounting.New(e, euros, accounting.Period{}))
	for _, leaf := range c.receipts {
		c.check(b.Add(leaf, c.node.Leaves[leaf]))
	}
	c.check(b.Finish())
	return b
}

func (c *committee) ledger() matching.Ledger {
	l := matching.Ledger{Money: euros, Now: c.now, Accounts: []string{"payer/city"}, Records: c.books().Records()}
	c.check(l.AddOpen(must(payouts.ReadOpenPayments(c.t.Context(), c.client))))
	return l
}
