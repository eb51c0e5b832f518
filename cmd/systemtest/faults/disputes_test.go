//go:build system && linux

package faults

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// claim is a dispute of each settlement of a payer, and the money that must be left at the end.
type claim struct {
	name     string
	funds    uint64 // of the payer
	later    uint64 // more of them, when the disputes are over
	meters   int
	excluded uint64 // by the oracles, of the units that each meter delivers
	reason   string
	owed     uint64
	agrees   bool   // the other party; otherwise the admins decide
	upheld   uint64 // by the admins

	payerLeft, providerLeft, heldLeft uint64 // balances at the end; earnings are held in their dispute window
}

// Each settlement is 10,000 with a fee of 100, the bond is 1 % of the disputed part and at
// least 30, and the provider has 1,000 and later another 20,000. At the end each meter delivers
// units for 1,250 with a fee of 12.
var claims = []claim{
	{ // the refund is 5,000, and the fine half of it
		name: "agreed", funds: 20_000, meters: 1, reason: oracle.FalseReading, owed: 200 * kWh, agrees: true,
		payerLeft: 13_750, providerLeft: 18_500, heldLeft: 6_188,
	},
	{ // 2,500 of 7,500 are refunded, so the payer loses its bond of 75
		name: "decided", funds: 20_000, meters: 1, reason: oracle.NotOwed, owed: 100 * kWh, upheld: 100 * kWh,
		payerLeft: 11_175, providerLeft: 21_075, heldLeft: 8_663,
	},
	{ // the payer can only pay the undisputed 250, and the provider pays the fee in the rest
		name: "unfunded", funds: 900, meters: 1, reason: oracle.FalseReading, owed: 10 * kWh, agrees: true,
		payerLeft: 650, providerLeft: 20_902, heldLeft: 248,
	},
	{ // the payer is wrong and loses its bond of 100; it pays the settlement when it has money
		name: "late", funds: 900, later: 20_000, meters: 1, reason: oracle.FalseReading, owed: 10 * kWh,
		payerLeft: 9_550, providerLeft: 21_100, heldLeft: 11_138,
	},
	{ // 7,500 are held, and 2,500 are paid at once
		name: "excluded", funds: 20_000, meters: 1, excluded: 100 * kWh, reason: oracle.WronglyExcluded, owed: 400 * kWh, agrees: true,
		payerLeft: 8_750, providerLeft: 23_475, heldLeft: 8_663,
	},
	{ // twelve refunds of 2,500, and twelve fines of 1,250
		name: "twelve", funds: 200_000, meters: 12, reason: oracle.FalseReading, owed: 300 * kWh, agrees: true,
		payerLeft: 95_000, providerLeft: 6_000, heldLeft: 103_956,
	},
}

// ignored is a claim that nobody decides, so the provider gets all of its money.
var ignored = claim{name: "ignored", funds: 100_000, meters: 1, payerLeft: 90_000, providerLeft: 10_900}

// Payers and providers dispute settlements in every way, and each party gets exactly its money.
// With -full the leader is killed at each step. Everybody sends the same bytes again, and
// nothing happens twice.
func TestDisputes(t *testing.T) {
	parallelIfShort(t)
	c := newCourt(t)
	c.disputeTillRelease()
	c.hear("normal")
	c.whilePaused(func() { c.hear("paused") })
	c.awaitSilence()
	for _, l := range c.lawsuits {
		c.checkBalances(l)
	}
	c.checkDigests()
	c.audit(c.checkDisputes)
}

// disputeTillRelease opens disputes until their settlement is released. The last one must be
// accepted at the last height of the dispute window. If a slow machine misses this height, the
// next settlement is disputed.
func (c *court) disputeTillRelease() {
	c.t.Helper()
	for try := range 10 {
		l := c.found(silent, fmt.Sprint(try), ignored)[0]
		if c.reachLastHeight(l) {
			return
		}
	}
	c.t.Error("no dispute was opened at the last height of a window")
}

// reachLastHeight disputes one unit after the other. It reports whether one was accepted at the
// last height of the window.
func (c *court) reachLastHeight(l *lawsuit) bool {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), readyWithin)
	defer cancel()
	set := l.settlements[0]
	if set.ReleaseHeight == nil {
		return false // it was released already
	}
	release := uint64(*set.ReleaseHeight)
	last := uint64(0)
	for owed := uint64(delivers - 1); ; owed-- {
		o, err := c.api.Submit(ctx, c.sign(l.payer, 0, &fsm.Dispute{
			Market: silent, Disputes: []fsm.DisputedSettlement{{Settlement: uint64(set.Number), Owed: owed}}, Reason: oracle.FalseReading,
		}))
		if err == nil && uint64(o.Height) < release {
			last = uint64(o.Height)
			continue
		}
		if !client.IsCode(err, string(fsm.SettlementConflict)) || uint64(o.Height) < release {
			c.t.Fatalf("a dispute at height %d of a settlement that is released at %d: %v", o.Height, release, err)
		}
		return last == release-1
	}
}

// hear opens and decides the disputes of all claims. Then every provider receives money, which
// pays the rest of its fines, and so do payers that lack some.
func (c *court) hear(round string) {
	c.t.Helper()
	suits := c.found(market, round, claims...)
	var open, decide, pay []envelope.Envelope
	for _, l := range suits {
		open = append(open, c.open(l)...)
	}
	outcomes := c.submit("open", open)
	for _, l := range suits {
		for range l.settlements {
			var number uint64
			if _, err := fmt.Sscan(outcomes[0].Result["first"], &number); err != nil {
				c.t.Fatal(err)
			}
			l.disputes, outcomes = append(l.disputes, number), outcomes[1:]
		}
		decide = append(decide, c.decide(l))
		pay = append(pay, c.signAsAdmins(trial.Deposit("provider/"+l.provider.name, laterFunds, l.provider.name+" later")))
		if l.later > 0 {
			pay = append(pay, c.signAsAdmins(trial.Deposit("payer/"+l.payer.name, l.later, l.payer.name+" later")))
		}
	}
	c.submit("decide", decide)
	c.submit("pay", pay)
	c.deliverMore(suits)
}

// parties returns the opener of the disputes and the other party.
func (l *lawsuit) parties() (opener, other *party) {
	if l.reason == oracle.WronglyExcluded {
		return l.provider, l.payer
	}
	return l.payer, l.provider
}

// open disputes each settlement with a command of its own.
func (c *court) open(l *lawsuit) (list []envelope.Envelope) {
	c.t.Helper()
	opener, _ := l.parties()
	for i, set := range l.settlements {
		list = append(list, c.sign(opener, i, &fsm.Dispute{
			Market: l.market, Disputes: []fsm.DisputedSettlement{{Settlement: uint64(set.Number), Owed: l.owed}}, Reason: l.reason,
		}))
	}
	return list
}

// decide ends all disputes of a lawsuit with one command.
func (c *court) decide(l *lawsuit) envelope.Envelope {
	c.t.Helper()
	slices.Sort(l.disputes)
	if _, other := l.parties(); l.agrees {
		return c.sign(other, 0, &fsm.Agree{Market: l.market, Disputes: l.disputes})
	}
	return c.signAsAdmins(&fsm.Resolve{Market: l.market, Resolutions: []fsm.Resolution{{Dispute: l.disputes[0], Upheld: l.upheld}}})
}

// submit sends commands side by side. With -full the leader is killed meanwhile. Then the same
// bytes go to each node by itself, and every outcome must be the first one.
func (c *court) submit(step string, commands []envelope.Envelope) []client.Outcome {
	c.t.Helper()
	var leader *node
	if *full {
		leader = c.leader()
	}
	first := c.submitAll(step, commands, leader, c.api)
	if leader != nil {
		leader.start()
		c.ready()
	}
	for i, o := range c.submitAll(step+" again", commands, nil, c.watchers...) {
		if o.Entry != first[i].Entry || o.Leaf != first[i].Leaf {
			c.t.Errorf("%s: a command had the outcome %+v, and then %+v", step, first[i], o)
		}
	}
	return first
}

// submitAll sends commands through some clients, in turn, and kills a node while they are on
// their way, unless it is nil.
func (c *court) submitAll(step string, commands []envelope.Envelope, victim *node, by ...*client.Client) []client.Outcome {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), decideWithin)
	defer cancel()
	outcomes := make([]client.Outcome, len(commands))
	var group errgroup.Group
	for i, e := range commands {
		group.Go(func() (err error) {
			outcomes[i], err = by[i%len(by)].Submit(ctx, e)
			return err
		})
	}
	if victim != nil {
		sleep(time.Duration(c.random.IntN(30)) * time.Millisecond)
		victim.Kill()
	}
	if err := group.Wait(); err != nil {
		c.t.Fatalf("%s: %v", step, err)
	}
	return outcomes
}

// whilePaused pauses all outflows while do runs. Disputes must not depend on that.
func (c *court) whilePaused(do func()) {
	c.t.Helper()
	admin := &party{signer: command.Signer{Key: c.committee.Admins[0], Cluster: c.committee.Genesis.Cluster}}
	c.submit("pause", []envelope.Envelope{c.sign(admin, 0, &fsm.Pause{Scope: "all", Reason: "drill"})})
	do()
	c.submit("resume", []envelope.Envelope{c.signAsAdmins(&fsm.Unpause{Scope: "all"})})
}
