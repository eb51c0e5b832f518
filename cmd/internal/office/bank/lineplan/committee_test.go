package lineplan

import (
	"crypto"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/treasury"
)

var euros = phrase.Money{Symbol: "EUR", Decimals: 2}

const giro = "AT611904300234573201"

// addresses are those of the payees, and of the payer city.
var addresses = map[string]string{
	"payee/acme": "Acme Ltd, AT049999900000000001", "payee/roofer": "Roofer Ltd, AT749999900000000002", "payer/city": "City, AT369999900000000007",
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// A committee is a real state machine under the newest rules. It is the 20th of January 2027.
type committee struct {
	t            testing.TB
	machine      *fsm.Machine
	now          time.Time
	ticks, nonce uint64
	deposits     []*matching.Record
	statements   []*fsm.RecordStatement // only their balances
}

func keyOf(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

func publicOf(name string) [32]byte { return [32]byte(keyOf(name).Public().(ed25519.PublicKey)) }

func newCommittee(t testing.TB) *committee {
	c := &committee{t: t, now: time.Date(2027, 1, 20, 8, 0, 0, 0, time.UTC)}
	g := must(genesis.Preset(genesis.ProfileTrial))
	g.Name, g.CreatedAt, g.AdminThreshold, g.EpochBlocks, g.Markets = "coop", c.now.UnixMilli(), 2, 15, g.Markets[:1]
	g.Treasury = &genesis.Treasury{GraceEpochs: 80, Brackets: []genesis.Bracket{{
		Quorum: []genesis.Quorum{{House: genesis.Operators, Ppm: 600_000}}, VoteWindowEpochs: 80, TimelockEpochs: 1, RollbackWindowEpochs: 1,
	}}}
	for i, name := range []string{"n1", "n2", "n3"} {
		sealing := must(ecdh.X25519().NewPrivateKey(keyOf(name + " sealing").Seed())).PublicKey()
		g.Nodes = append(g.Nodes, genesis.Node{
			Name: name, NodeKey: publicOf(name), CosignerKey: publicOf(name + " cosigner"), RecoveryKey: publicOf(name + " recovery"),
			SealingKey: [32]byte(sealing.Bytes()), PeerAddress: fmt.Sprint("127.0.0.1:", 7000+i), APIAddress: fmt.Sprint("https://127.0.0.1:", 8000+i),
		})
	}
	for _, p := range [][2]string{{"ann", genesis.RoleAdmin}, {"ben", genesis.RoleAdmin}, {"city", genesis.RolePayer}, {"town", genesis.RolePayer}, {"olga", genesis.RoleOracle}} {
		owns := genesis.Possession{Principal: p[0], Role: p[1], Key: publicOf(p[0])}
		g.Principals = append(g.Principals, genesis.Principal{Principal: p[0], Role: p[1], PublicKey: owns.Key, Proof: owns.Prove(keyOf(p[0]))})
	}
	g.OracleWeights = []genesis.OracleWeight{{Market: g.Markets[0].Market, Oracle: "olga", Weight: 1}}
	c.machine = must(fsm.New(must(genesis.Assemble(rand.Reader, g))))
	for c.epochs(1); c.machine.View().Rules() < fsm.NewestRules().Number; c.epochs(1) {
		next, _ := fsm.RulesNumbered(c.machine.View().Rules() + 1)
		c.send("ann", "raise_rules", &fsm.RaiseRules{Rules: next.Number, Release: next.Release})
	}
	for _, payee := range []string{"acme", "roofer"} {
		c.send("ann", "set_payee", &fsm.SetPayee{Payee: payee, Address: addresses["payee/"+payee]})
	}
	return c
}

func (c *committee) apply(e *fsm.Entry) *fsm.Result {
	c.now = c.now.Add(time.Millisecond)
	e.At, e.Number = c.now.UnixMilli(), c.machine.Number()+1
	fsm.VerifyCommands(rand.Reader, c.machine.Keys(), e.Commands)
	result := c.machine.Apply(e.Encode(), e)
	for _, receipt := range result.Receipts {
		if r, is := receipt.Body.(*fsm.ThresholdReceipt); is && r.Command == "deposit" {
			amount, _ := new(big.Int).SetString(r.Fact("amount"), 10)
			c.deposits = append(c.deposits, &matching.Record{
				Reference: r.Fact("reference"), Account: r.Fact("account"), Party: r.Fact("account"), Amount: amount, State: matching.Deposited, At: c.now,
			})
		}
	}
	return result
}

// epochs lets so many epochs begin.
func (c *committee) epochs(n int) {
	for range n {
		c.now, c.ticks = c.now.Add(time.Minute), c.ticks+1
		g, rules, e := c.machine.View().Genesis(), fsm.NewestRules().Number, &fsm.Entry{}
		message := fsm.ClockStatementMessage(g.Cluster, g.Era(), c.ticks, c.now.UnixMilli(), rules)
		for i, node := range g.Nodes[:2] {
			sig := [64]byte(ed25519.Sign(keyOf(node.Name), message))
			e.ClockStatements = append(e.ClockStatements, fsm.ClockStatement{Node: uint8(i), At: c.now.UnixMilli(), Rules: rules, Sig: sig})
		}
		c.apply(e)
	}
}

// send signs a command for one admin or for both, and requires that the rules accept all of it.
func (c *committee) send(who, name string, payload any) fsm.Identity {
	c.t.Helper()
	headers, body := command.HeadersFor(c.machine.View().Genesis(), c.now), reflect.ValueOf(payload).Elem()
	keys := []crypto.Signer{keyOf(who)}
	if field := body.FieldByName("ThresholdHeader"); field.IsValid() {
		field.Set(reflect.ValueOf(must(headers.Threshold())))
		keys = []crypto.Signer{keyOf("ann"), keyOf("ben")}
	} else {
		public := publicOf(who)
		c.nonce++
		body.FieldByName("Header").Set(reflect.ValueOf(headers.Single("14", c.nonce, new(envelope.KeyIDOf(public[:])))))
	}
	one := must(command.Parse(must(command.SignWith(command.Unsigned(name, payload), keys...))))
	if o := c.apply(&fsm.Entry{Commands: []*fsm.Command{one}}).Outcomes[0]; o.Refusal != nil || o.RefusedLines() != nil {
		c.t.Fatalf("%s is refused (%v, %v): %s", name, o.Refusal, o.RefusedLines(), one.Payload)
	}
	return one.Identity()
}

func cents(amount string) fsm.Amount { return matching.Noted(signedCents(amount), "").Amount }

func signedCents(amount string) *big.Int {
	minor, _ := new(big.Int).SetString(must(euros.Parse(strings.TrimLeft(amount, "+-"))), 10)
	if strings.HasPrefix(amount, "-") {
		minor.Neg(minor)
	}
	return minor
}

// approve returns the ID of a disbursement in its timelock.
func (c *committee) approve(payee, amount string) string {
	id := c.send("ann", "propose", &fsm.Propose{DisbursementBody: fsm.DisbursementBody{
		Title: "Invoice", Destination: "payee/" + payee, Payee: addresses["payee/"+payee], Amount: cents(amount),
	}})
	c.send("ann", "open", &fsm.Open{Disbursement: id})
	d, _ := c.machine.View().Book().Get(treasury.ID(id))
	for _, who := range []string{"ann", "ben"} {
		c.send(who, "vote", &fsm.Vote{Disbursement: id, Content: d.Content, Verdict: fsm.VerdictApprove})
	}
	return id.String()
}

// final returns the ID of a payment that waits for its transfer.
func (c *committee) final(payee, amount string) string {
	id := c.approve(payee, amount)
	c.epochs(4)
	return id
}

// sent returns the ID of a payment whose transfer has a reference.
func (c *committee) sent(payee, amount, reference string) string {
	id := c.final(payee, amount)
	c.send("ann", "payout", &fsm.Payout{Withdrawal: must(envelope.ParseIdentity(id)), Reference: reference})
	return id
}

func (c *committee) withdrawal(id string) *treasury.Withdrawal {
	w, _ := c.machine.View().Book().Withdrawal(treasury.ID(must(envelope.ParseIdentity(id))))
	return w
}

func (c *committee) balance(account string) string {
	a, _ := c.machine.View().Ledger().Account(treasury.AccountID(account))
	balance, _ := a.Balance()
	return euros.Plain(balance.String())
}

func (c *committee) book() banklines.Book {
	b := banklines.Book{}.After(c.statements...)
	c.machine.View().Book().Lines("", func(n treasury.Line) bool {
		b.Lines = append(b.Lines, n)
		return true
	})
	return b
}

func recordOf(w *treasury.Withdrawal) *matching.Record {
	return &matching.Record{
		Reference: w.Reference, Account: string(w.Account), Party: string(w.Account), Amount: new(big.Int).Neg(w.Amount.Big()),
		State: w.State.String(), At: time.UnixMilli(w.Changed.At), Withdrawal: w.ID.String(), Payee: w.Payee,
	}
}

// ledger has what the CLI reads from a node. unfinished are the IDs of the disbursements that are not final.
func (c *committee) ledger(unfinished ...string) matching.Ledger {
	book := c.machine.View().Book()
	l := matching.Ledger{
		Money: euros, Now: c.now, Accounts: []string{"payer/city", "payer/town"}, Records: c.deposits[:len(c.deposits):len(c.deposits)], Addresses: addresses,
		Balances: map[string]*big.Int{"treasury": book.Balance().Free.Big()},
	}
	book.ReferencesAfter("", func(reference string, w *treasury.Withdrawal) bool {
		r := recordOf(w)
		if !strings.EqualFold(reference, w.Reference) {
			r.Reference, r.State, r.Repeated = strings.ToUpper(reference), treasury.Failed.String(), w.Reference
		}
		l.Records = append(l.Records, r)
		return true
	})
	book.Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool {
		if w.State == treasury.Requested || w.State == treasury.Failed {
			l.Unsent = append(l.Unsent, recordOf(w))
		}
		return true
	})
	for _, id := range unfinished {
		d, _ := book.Get(treasury.ID(must(envelope.ParseIdentity(id))))
		r := recordOf(&treasury.Withdrawal{ID: d.ID, Account: d.Body.Destination, Amount: d.Body.Amount, Payee: d.Body.Payee})
		r.State, r.At = d.Status.String(), c.now
		l.Unsent = append(l.Unsent, r)
	}
	return l
}
