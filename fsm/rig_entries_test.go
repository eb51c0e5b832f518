package fsm

import (
	"bytes"
	"crypto/rand"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// apply applies an entry after encoding and decoding it, as a log does.
func (r *rig) apply(e *Entry) *Result {
	r.t.Helper()
	if e.Number == 0 {
		e.Number = r.m.Number() + 1
	}
	if e.At == 0 {
		e.At = r.now
	}
	raw := e.Encode()
	r.log = append(r.log, raw)
	decoded, err := DecodeEntry(raw)
	if err != nil {
		r.t.Fatal(err)
	}
	if again := decoded.Encode(); !bytes.Equal(raw, again) {
		r.t.Fatal("an entry does not encode as it was decoded")
	}
	VerifyCommands(rand.Reader, r.m.Keys(), decoded.Commands)
	r.last = r.m.Apply(raw, decoded)
	if r.last.Cut != nil {
		r.cut = r.last.Cut
	}
	r.addMemberKeys()
	return r.last
}

// send applies commands in one entry and returns their outcomes.
func (r *rig) send(commands ...*Command) []Outcome {
	r.t.Helper()
	return r.apply(&Entry{Commands: commands}).Outcomes
}

// must sends commands in one entry and fails the test if one is refused.
func (r *rig) must(commands ...*Command) []Outcome {
	r.t.Helper()
	outcomes := r.send(commands...)
	for i, o := range outcomes {
		if o.Refusal != nil {
			r.t.Fatalf("%s %d: %v", o.Type, i, o.Refusal)
		}
	}
	return outcomes
}

func (r *rig) clockStatements() []ClockStatement {
	var out []ClockStatement
	for _, i := range r.clockSeats {
		st, key := ClockStatement{Node: uint8(i), At: r.now, Rules: r.known(i)}, r.node[i]
		message := ClockStatementMessage(r.genesis.Cluster, r.m.View().Era(), r.m.state.clock.tick+1, st.At, st.Rules)
		copy(st.Sig[:], ed25519.Sign(key, message))
		out = append(out, st)
	}
	return out
}

// cosigned returns the cosignatures of the newest cut, or nil if it was called for this
// cut before.
func (r *rig) cosigned() *Cosigned {
	if r.cut == nil {
		return nil
	}
	c := &Cosigned{Cut: r.cut.Number}
	checkpoint := proof.Checkpoint{Origin: r.genesis.Origin(), Size: r.cut.Size, Root: r.cut.Root}
	for _, i := range r.cosignerSeats {
		sig := Cosignature{Node: uint8(i), Time: uint64(r.now / 1000)}
		copy(sig.Sig[:], ed25519.Sign(r.cosigner[i], proof.CosignedMessage(sig.Time, checkpoint)))
		c.Signatures = append(c.Signatures, sig)
	}
	r.cut = nil
	return c
}

// tick applies a tick that marks a cut.
func (r *rig) tick() *Result {
	r.t.Helper()
	return r.apply(&Entry{ClockStatements: r.clockStatements(), Cut: true, Cosigned: r.cosigned()})
}

// pass advances time block by block, with a tick for each.
func (r *rig) pass(blocks int) {
	r.t.Helper()
	for range blocks {
		r.now += int64(r.genesis.BlockMs)
		r.tick()
	}
}

// activate raises the rules step by step, until a number is active.
func (r *rig) activate(number uint32) {
	r.t.Helper()
	for r.m.View().Rules() < number {
		next, _ := RulesNumbered(r.m.View().Rules() + 1)
		r.must(r.threshold(&RaiseRules{Rules: next.Number, Release: next.Release}))
		r.tick()
	}
}

func (r *rig) balance(id string) uint64 {
	r.t.Helper()
	account, ok := r.m.state.ledger.Account(accountID(id))
	if !ok {
		r.t.Fatalf("no account %s", id)
	}
	balance, _ := account.Balance()
	return balance.Lo
}

// twin returns an independent machine in the same state.
func (r *rig) twin() *Machine {
	return &Machine{state: r.m.state.copy(), frozen: r.m.frozen, digest: r.m.digest}
}

func (r *rig) replay() *Machine {
	r.t.Helper()
	m := r.fresh()
	for _, logged := range r.log {
		r.repeat(m, logged)
	}
	return m
}

func keyIDFor(k ed25519.PrivateKey) KeyID {
	public := publicOf(k)
	return envelope.KeyIDOf(public[:])
}
