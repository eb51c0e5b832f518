package fsm

import "fmt"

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
		result, refusal = a.singleRule(c, key)
		return result, refusal, true
	}
	signers, refusal := a.s.admitThreshold(c)
	if refusal != nil {
		return nil, refusal, false
	}
	a.s.rememberSpent(c)
	result, refusal = a.applyThreshold(c, signers)
	return result, refusal, true
}

// applyThreshold applies the rule of a threshold command and writes its receipt, unless the command must wait for
// the admins' delay.
func (a *apply) applyThreshold(c *Command, signers []string) ([]Field, *Refusal) {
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
	facts, refusal := a.thresholdRule(c, signers)
	if refusal != nil {
		return nil, refusal
	}
	a.receipt(KindThreshold, &ThresholdReceipt{
		ReceiptHead: a.head(KindThreshold), Command: c.Name(), Identity: c.id, Signers: signers, Facts: facts,
	})
	return facts, nil
}

// singleRule calls the rule of a single-signature command. This is the only switch over
// these commands, together with treasuryRule.
func (a *apply) singleRule(c *Command, key *Key) ([]Field, *Refusal) {
	switch body := c.body.(type) {
	case *SubmitReading:
		return a.submitReading(c, key, body)
	case *SubmitReadings:
		return a.submitReadings(c, key, body)
	case *Attest:
		return a.attest(key, body)
	case *Settle:
		return a.settle(key, body)
	case *Dispute:
		return a.dispute(key, body)
	case *Agree:
		return a.agree(key, body)
	case *RotateKey:
		return a.rotateKey(key, body)
	case *RevokeKey:
		return a.revokeKey(key, body)
	}
	return a.treasuryRule(c, key)
}

// treasuryRule is the part of singleRule for treasury commands.
func (a *apply) treasuryRule(c *Command, key *Key) ([]Field, *Refusal) {
	switch body := c.body.(type) {
	case *Propose:
		return a.propose(c, key, body)
	case *Amend:
		return a.amend(key, body)
	case *Open:
		return a.open(key, body)
	case *Cancel:
		return a.cancel(key, body)
	case *Vote:
		return a.vote(key, body)
	case *Queue:
		return a.queue(body)
	case *Execute:
		return a.executeNow(key, body)
	case *Veto:
		return a.veto(key, body)
	case *Pause:
		return a.pause(c, key, body)
	case *Withdraw:
		return a.withdraw(c, key, body)
	case *CancelWithdrawal:
		return a.cancelWithdrawal(key, body)
	}
	panic(fmt.Sprintf("fsm: no rule for %T", c.body))
}

// thresholdRule calls the rule of a threshold command. This is the only switch over
// these commands. Each rule makes all checks first and then changes state without an
// early return.
func (a *apply) thresholdRule(c *Command, signers []string) ([]Field, *Refusal) {
	switch body := c.body.(type) {
	case *RegisterPrincipal:
		return a.registerPrincipal(body)
	case *RegisterKey:
		return a.registerKey(body)
	case *RevokePrincipalKey:
		return a.revokePrincipalKey(body)
	case *RegisterMeters:
		return a.registerMeters(body)
	case *RebaseMeter:
		return a.rebaseMeter(body)
	case *SetOracleWeight:
		return a.setOracleWeight(body)
	case *SetMarket:
		return a.setMarket(body)
	case *RollbackMarket:
		return a.rollBackMarket(body)
	case *SetProvider:
		return a.setProvider(body)
	case *Resolve:
		return a.resolve(body)
	case *Deposit:
		return a.deposit(body)
	case *ReplaceNode:
		return a.replaceNode(body)
	case *AddNodes:
		return a.addNodes(body)
	case *RemoveNodes:
		return a.removeNodes(body)
	case *SetWitnesses:
		return a.setWitnesses(body)
	case *CancelReplacement:
		return a.cancelReplacement(body)
	case *Rollback:
		return a.rollback(signers, body)
	case *Unpause:
		return a.unpause(body)
	case *SetHouse:
		return a.setHouse(body)
	case *SetTreasury:
		return a.setTreasury(body)
	case *Payout:
		return a.payout(signers, body)
	case *RecordPayout:
		return a.recordPayout(signers, body)
	case *SetPayee:
		return a.setPayee(body)
	case *SetAsset:
		return a.setAsset(body)
	case *SetDisplayName:
		return a.setDisplayName(body)
	case *RaiseRules:
		return a.raiseRules(body)
	}
	return a.laterRule(c, signers)
}

// laterRule is the part of thresholdRule for the commands that came after rules 1.
func (a *apply) laterRule(c *Command, signers []string) ([]Field, *Refusal) {
	switch body := c.body.(type) {
	case *SetAgreement:
		return a.setAgreement(body)
	case *SetMeters:
		return a.setMeters(body)
	case *SetAdminRules:
		return a.setAdminRules(body)
	case *RevokePrincipal:
		return a.revokePrincipal(body)
	case *SetAccount:
		return a.setAccount(body)
	case *Debit:
		return a.debit(signers, body)
	case *Recall:
		return a.recall(signers, body)
	case *SetBudget:
		return a.setBudget(body)
	}
	if facts, refusal, known := a.nextRule(c.body); known {
		return facts, refusal
	}
	panic(fmt.Sprintf("fsm: no rule for %T", c.body))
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
