package fsm

import "cmp"

// The rule of a command is the method apply of its payload. Each rule makes all checks first and
// then changes state without an early return. It returns the facts of the outcome.
type (
	singleRule interface {
		apply(a *apply, c *Command, key *Key) ([]Field, *Refusal)
	}
	thresholdRule interface {
		apply(a *apply, signers []string) ([]Field, *Refusal)
	}
)

// execute applies one command and reports whether anything was consumed. A refusal up
// to and including the nonce check consumes nothing. After that check the nonce, or the
// identity of the threshold command, is spent even if the command is refused. So nobody
// can later execute a command that was reported as refused.
func (a *apply) execute(c *Command) (result []Field, refusal *Refusal, consumed bool) {
	if c.refused != nil {
		return nil, c.refused, false
	}
	if h := c.Header(); h != nil {
		key, refusal := a.s.admitSingle(c)
		if refusal != nil {
			return nil, refusal, false
		}
		a.s.lanes.Set(laneKey(key.ID, h.Lane), h.Nonce)
		result, refusal = c.body.(singleRule).apply(a, c, key)
		return result, refusal, true
	}
	signers, refusal := a.s.admitThreshold(c)
	if refusal != nil {
		return nil, refusal, false
	}
	result, refusal = a.applyThreshold(c, signers)
	return result, refusal, true
}

// applyThreshold spends the identity of a threshold command, and applies it.
func (a *apply) applyThreshold(c *Command, signers []string) ([]Field, *Refusal) {
	a.s.rememberSpent(c)
	a.signed = c.id
	return a.executeOrDelay(c, signers)
}

// executeOrDelay applies the rule of a threshold command and writes the receipt, unless the command must wait for the
// admins' delay.
func (a *apply) executeOrDelay(c *Command, signers []string) ([]Field, *Refusal) {
	object := c.delayedObject()
	if object != "" && a.s.admin.DelayEpochs > 0 {
		return a.delay(c, signers, object)
	}
	facts, refusal := a.executeThreshold(c, signers)
	if refusal == nil && object != "" {
		a.replaceDelayed(object, c)
	}
	return facts, refusal
}

// executeThreshold applies the rule of a threshold command now, and writes its receipt.
func (a *apply) executeThreshold(c *Command, signers []string) ([]Field, *Refusal) {
	facts, refusal := c.body.(thresholdRule).apply(a, signers)
	if refusal != nil {
		return nil, refusal
	}
	a.receipt(KindThreshold, &ThresholdReceipt{
		ReceiptHead: a.head(KindThreshold), Command: c.Name(), Identity: cmp.Or(c.origin, c.id), Signers: signers, Facts: facts,
	})
	return facts, nil
}

// rememberSpent keeps the identity of a threshold command until the command expires.
func (s *state) rememberSpent(c *Command) {
	expires := c.ThresholdHeader().ExpiresAt
	s.spent.Set(string(c.id[:]), expires)
	s.expiring.Set(ordered(uint64(expires), string(c.id[:])), struct{}{})
}

// maxDropped bounds how many expired identities one Apply deletes.
const maxDropped = 64

// dropSpent deletes the identities of threshold commands that have expired. Such
// commands are refused anyway.
func (a *apply) dropSpent() {
	for range maxDropped {
		key, _, ok := a.s.expiring.Min()
		if !ok || key >= ordered(uint64(a.s.clock.now), "") {
			return
		}
		a.s.expiring.Delete(key)
		a.s.spent.Delete(key[8:])
	}
}
