package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/row"
)

// Limits of the admins' delay.
const (
	MaxDelayMs = 30 * 24 * 3_600_000
	MaxDelayed = 1_024
)

// SetAdminRules replaces the threshold and the delay.
type SetAdminRules struct {
	ThresholdHeader `doc:"Replaces the threshold of the admins, and the delay for which set_treasury, set_admin_rules, set_account, debit, set_budget and correct wait. Any admin can veto a waiting command."`
	Threshold       uint32 `json:"threshold" doc:"from 1 to the number of admins who can sign"`
	DelayEpochs     uint64 `json:"delay_epochs" doc:"at most 30 days; 0 for none"`
}

// AdminRules are the threshold of the admins and their delay. They also hold in later eras.
type AdminRules struct {
	Threshold   uint32
	DelayEpochs uint64
	// LoweredAt is the time at which the threshold last fell. Commands that were issued before are refused,
	// or a draft with too few signatures would come alive.
	LoweredAt int64
}

func (c *coder) adminRules(r *AdminRules) {
	c.U32(&r.Threshold)
	c.U64(&r.DelayEpochs)
	c.I64(&r.LoweredAt)
}

// check checks the limits that hold in every state.
func (r AdminRules) check(g *genesis.Signed) *Refusal {
	if r.Threshold < 1 || r.Threshold > envelope.MaxSignatures {
		return outOfRange("threshold")
	}
	if most := MaxDelayMs / uint64(g.BlockMs) / g.EpochBlocks; r.DelayEpochs > most {
		return limitExceeded("delay_epochs", most)
	}
	return nil
}

func (s *state) threshold() int { return int(cmp.Or(s.admin.Threshold, s.genesis.AdminThreshold)) }

// AdminRules returns the threshold and the delay that are in force.
func (v *View) AdminRules() AdminRules {
	r := v.state.admin
	r.Threshold = uint32(v.state.threshold())
	return r
}

// Admins returns the admins who can sign threshold commands with a key whose end is not set, in order.
func (v *View) Admins() []string { return v.state.adminsWithout(KeyID{}) }

// checkSigners checks that so many admins reach the threshold.
func (s *state) checkSigners(n int) *Refusal {
	if n < s.threshold() {
		return refuse(Unauthorized, number("required", uint64(s.threshold())), number("actual", uint64(n)))
	}
	return nil
}

func (b *SetAdminRules) apply(a *apply, _ []string) ([]Field, *Refusal) {
	next := AdminRules{b.Threshold, b.DelayEpochs, a.s.admin.LoweredAt}
	if refusal := next.check(a.s.genesis); refusal != nil {
		return nil, refusal
	}
	if admins := len(a.s.adminsWithout(KeyID{})); int(b.Threshold) > admins {
		return nil, limitExceeded("threshold", uint64(admins))
	}
	if int(b.Threshold) < a.s.threshold() {
		next.LoweredAt = a.s.clock.now
	}
	a.s.admin = next
	return []Field{number("threshold", uint64(b.Threshold)), number("delay_epochs", b.DelayEpochs)}, nil
}

// Delayed is a threshold command that was accepted and waits for the admins' delay. It never changes.
type Delayed struct {
	Command *Command // without signatures
	Signers []string
	Due     uint64 // the height at which it takes effect
}

// delayedObject names the object of a command that waits for the delay, and returns "" for all others.
func (c *Command) delayedObject() string {
	switch b := c.body.(type) {
	case *SetTreasury, *SetAdminRules:
		return c.Name()
	case *SetAccount:
		return Subject("principal", b.Principal)
	case *Debit:
		return Subject("reference", b.Reference)
	case *SetBudget:
		return Subject("budget", b.Destination)
	case *Correct:
		return Subject("agreement", b.Payer+"/"+b.Provider)
	}
	return ""
}

// delayedObjects names the objects of a command and of its bookings that wait for the delay.
func (c *Command) delayedObjects() []string {
	if c.Type == TypeRecordStatement {
		return mapped(c.DebitReferences(), func(reference string) string { return Subject("reference", reference) })
	}
	return []string{c.delayedObject()}
}

// IsDelayed reports whether the command waits for the admins' delay, if they have one.
func (c *Command) IsDelayed() bool { return c.delayedObject() != "" }

// onCopy returns an apply that changes only a copy of the state.
func (a *apply) onCopy() *apply { return &apply{m: a.m, s: a.s.copy(), result: new(Result)} }

// delay checks a command on a copy of the state, and lets it wait. Its outcome has the terms from that trial.
func (a *apply) delay(c *Command, signers []string, object string) ([]Field, *Refusal) {
	facts, refusal := c.body.(thresholdRule).apply(a.onCopy(), signers)
	if refusal != nil {
		return nil, refusal
	}
	if _, replaces := a.s.delayed.Get(object); !replaces && a.s.delayed.Len() >= MaxDelayed {
		return nil, limitExceeded("waiting_commands", MaxDelayed)
	}
	a.replaceDelayed(object, c)
	// The payload is copied, because it is a part of the whole entry.
	d := &Delayed{unsigned(c.Type, slices.Clone(c.Payload)), signers, a.s.clock.height + a.s.admin.DelayEpochs*a.s.genesis.EpochBlocks}
	d.Command.origin = c.origin
	a.s.delayed.Set(object, d)
	a.s.schedule(d.Due, dueItem{kind: dueDelayed, id: object})
	facts = append(slices.DeleteFunc(facts, func(f Field) bool { return f.Name == "state" }), number("waits_until", d.Due))
	a.notice(NoticeWaiting, slices.Concat([]Field{{"identity", c.id.String()}, {"command", c.Name()}, {"signers", joinNames(signers)}}, facts)...)
	return facts, nil
}

// unsigned parses a threshold command without its signatures.
func unsigned(t Type, payload []byte) *Command {
	c := &Command{Type: t, Payload: payload}
	if row := commandOf(t); row != nil && row.threshold {
		c.parse(row, new(strict.Parser))
	}
	return c
}

// replaceDelayed ends the waiting command about an object, if there is one, in favour of a newer one.
func (a *apply) replaceDelayed(object string, newer *Command) {
	old, waits := a.s.delayed.Get(object)
	if !waits {
		return
	}
	a.endDelayed(old, NoticeReplaced, Field{"by", newer.id.String()})
	// A statement stores its line itself. The command debit would leave the line with a booking that is never made.
	if b, is := newer.body.(*Debit); is && newer.origin == (Identity{}) {
		if was := old.Command.body.(*Debit); was.Account != b.Account || was.Amount != b.Amount {
			a.dropDebit(b.Reference)
		}
	}
}

// endDelayed deletes a waiting command and writes the notice. Its due item stays, and then finds nothing to do.
func (a *apply) endDelayed(d *Delayed, event string, facts ...Field) {
	a.s.delayed.Delete(d.Command.delayedObject())
	named := []Field{{"identity", d.Command.id.String()}, {"command", d.Command.Name()}}
	switch b := d.Command.body.(type) { // its owner may read the notice
	case *SetAccount:
		named = append(named, Field{"account", string(a.s.accountOf(b.Principal))})
	case *Debit:
		named = append(named, Field{"account", b.Account}, Field{"reference", b.Reference})
	case *Correct:
		named = append(named, pairFacts(b.Payer, b.Provider)...)
	}
	a.notice(event, append(named, facts...)...)
	if b, is := d.Command.body.(*Debit); is && (event == NoticeVetoed || event == NoticeLapsed) {
		a.dropDebit(b.Reference)
	}
}

// executeDelayed ends the delay of the command about an object if it is due.
func (a *apply) executeDelayed(object string) {
	if d, waits := a.s.delayed.Get(object); waits && d.Due <= a.s.clock.height {
		a.carryOut(d)
	}
}

// carryOut applies a waiting command if enough of its signers can still sign, and its rule still accepts it.
func (a *apply) carryOut(d *Delayed) {
	admins := a.s.adminsWithout(KeyID{})
	signers := slices.DeleteFunc(slices.Clone(d.Signers), func(name string) bool { return !slices.Contains(admins, name) })
	refusal := a.s.checkSigners(len(signers))
	if refusal == nil {
		_, refusal = a.executeThreshold(d.Command, signers)
	}
	if refusal != nil {
		a.endDelayed(d, NoticeLapsed, Field{"cause", refusal.Error()})
		return
	}
	a.endDelayed(d, NoticeExecuted)
}

// dropDelayed ends all waiting commands in a new era, since a veto may be lost.
func (a *apply) dropDelayed() {
	for _, d, ok := a.s.delayed.Min(); ok; _, d, ok = a.s.delayed.Min() {
		a.endDelayed(d, NoticeLapsed, Field{"cause", recoveryName})
	}
}

func (s *state) delayedNamed(id Identity) (found *Delayed, ok bool) {
	s.delayed.Scan(func(_ string, d *Delayed) bool {
		found, ok = d, d.Command.id == id
		return !ok
	})
	return found, ok
}

// Delayed returns the commands that wait for the admins' delay, in order of their due heights.
func (v *View) Delayed() (list []Delayed) {
	for _, d := range v.state.delayed.Scan {
		list = append(list, *d)
	}
	slices.SortStableFunc(list, func(a, b Delayed) int { return cmp.Compare(a.Due, b.Due) })
	return list
}

func (c *coder) delayed(d *Delayed) {
	tag := c.Len(row.Long, int(d.Command.Type))
	c.Blob(&d.Command.Payload)
	row.Each(&c.Coder, row.Short, &d.Signers, envelope.MaxSignatures, func(name *string) { c.Text(name) })
	if c.U64(&d.Due); c.Reading() {
		d.Command = unsigned(Type(tag), d.Command.Payload)
	}
	c.Tail(func() { c.Bytes(d.Command.origin[:]) })
}

func (s *state) loadDelayed(c *coder) bool {
	d := &Delayed{Command: new(Command)}
	c.delayed(d)
	s.delayed.Set(d.Command.delayedObject(), d)
	return d.Command.IsDelayed() && s.delayed.Len() <= MaxDelayed
}

// consistentDelayed checks that each waiting command has its due item.
func (s *state) consistentDelayed() (err error) {
	s.delayed.Scan(func(object string, d *Delayed) bool {
		err = fmt.Errorf("command %s waits and is never due", d.Command.id)
		s.due.Ascend(dueKey(d.Due, dueDelayed, 0, ""), func(key string, item dueItem) bool {
			here := dueHeight(key) == d.Due && item.kind == dueDelayed
			if here && item.id == object {
				err = nil
			}
			return here && err != nil
		})
		return err == nil
	})
	return err
}
