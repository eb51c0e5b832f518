package fsm

import (
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// maxReason bounds the line of text that explains a veto, a pause or a rollback.
const maxReason = 256

func treasuryClock(s *state) treasury.Clock {
	return treasury.Clock{Now: s.clock.now, Height: s.clock.height}
}

func checkReason(reason string) *Refusal {
	if !genesis.PlainText(reason, maxReason) {
		return outOfRange("reason")
	}
	return nil
}

// Body converts a payload to the form of package treasury. It accepts only text without
// control characters.
func (b *DisbursementBody) Body() (treasury.Body, *Refusal) {
	for _, text := range []struct {
		name  string
		plain bool
	}{
		{"title", genesis.PlainText(b.Title, treasury.MaxTitle)},
		{"summary", genesis.PlainLines(b.Summary, treasury.MaxSummary)},
		{"memo", genesis.PlainLines(b.Memo, treasury.MaxMemo)},
		{"payee", genesis.PlainLines(b.Payee, treasury.MaxPayee)},
	} {
		if !text.plain {
			return treasury.Body{}, outOfRange(text.name)
		}
	}
	out := treasury.Body{
		Title: b.Title, Summary: b.Summary, Destination: treasury.AccountID(b.Destination), Payee: b.Payee,
		Amount: b.Amount, Memo: b.Memo, Deps: treasuryIDs(b.Deps), ScheduledEpoch: b.ScheduledEpoch,
		Terms: treasury.Terms{
			Quorums: treasuryQuorums(b.Quorum), VoteEpochs: b.VoteWindowEpochs, TimelockEpochs: b.TimelockEpochs, RollbackEpochs: b.RollbackWindowEpochs,
		},
	}
	for _, e := range b.ExpectedReceipts {
		if !genesis.PlainText(e.Account, maxReference) {
			return out, outOfRange("expected_receipts")
		}
		out.Expected = append(out.Expected, treasury.ExpectedReceipt(e))
	}
	return out, nil
}

// Content returns the hash of the body. Votes name it.
func (b *DisbursementBody) Content() ([32]byte, *Refusal) {
	body, refusal := b.Body()
	if refusal != nil {
		return [32]byte{}, refusal
	}
	return body.Content(), nil
}

// treasuryQuorums converts quorums to the form of package treasury.
func treasuryQuorums(in []genesis.Quorum) []treasury.Quorum {
	return mapped(in, func(q genesis.Quorum) treasury.Quorum { return treasury.Quorum(q) })
}

// treasuryParams converts the rules of a payload or genesis to the form of package
// treasury.
func treasuryParams(t genesis.Treasury, epochBlocks uint64) treasury.Params {
	p := treasury.Params{
		EpochBlocks: epochBlocks, GraceEpochs: t.GraceEpochs,
		EpochCap: t.EpochCap, DestinationCap: t.DestinationCap, FourEyesAbove: t.FourEyesAbove,
	}
	for _, b := range t.Brackets {
		p.Brackets = append(p.Brackets, treasury.Bracket{From: b.FromAmount, Terms: treasury.Terms{
			Quorums: treasuryQuorums(b.Quorum), VoteEpochs: b.VoteWindowEpochs, TimelockEpochs: b.TimelockEpochs, RollbackEpochs: b.RollbackWindowEpochs,
		}})
	}
	return p
}

func treasuryHouse(h genesis.House) treasury.House {
	return treasury.House{Name: h.House, Members: mapped(h.Members, func(m genesis.Member) treasury.Member { return treasury.Member(m) })}
}

func (b *Propose) apply(a *apply, c *Command, key *Key) ([]Field, *Refusal) {
	body, refusal := b.Body()
	if refusal != nil {
		return nil, refusal
	}
	return a.finishOperation(a.s.book.Propose(treasuryClock(a.s), key.Principal, treasury.ID(c.id), body, a.source))
}

func (b *Amend) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	body, refusal := b.Body()
	if refusal != nil {
		return nil, refusal
	}
	return a.finishOperation(a.s.book.Amend(treasuryClock(a.s), key.Principal, b.Disbursement, body, a.source))
}

func (b *Open) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	return a.finishOperation(a.s.book.Open(treasuryClock(a.s), key.Principal, b.Disbursement))
}

func (b *Cancel) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	return a.finishOperation(a.s.book.Cancel(treasuryClock(a.s), key.Principal, b.Disbursement))
}

func (b *Vote) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	if b.Verdict != VerdictApprove && b.Verdict != VerdictReject {
		return nil, malformedField("verdict", "unsupported")
	}
	return a.finishOperation(a.s.book.Vote(treasuryClock(a.s), key.Principal, b.Disbursement, b.Content, b.Verdict == VerdictApprove))
}

func (b *Queue) apply(a *apply, _ *Command, _ *Key) ([]Field, *Refusal) {
	effects, refused := a.s.book.Queue(a.s.ledger, treasuryClock(a.s), b.Disbursement)
	return a.finishAttempt(b.Disbursement, effects, refused)
}

func (b *Execute) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	effects, refused := a.s.book.Execute(a.s.ledger, treasuryClock(a.s), key.Principal, b.Disbursement)
	return a.finishAttempt(b.Disbursement, effects, refused)
}

func (b *Veto) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	if refusal := checkReason(b.Reason); refusal != nil {
		return nil, refusal
	}
	if d, waits := a.s.delayedNamed(b.Disbursement); waits {
		a.endDelayed(d, NoticeVetoed, Field{"by", key.Principal}, Field{"reason", b.Reason})
		return []Field{{"identity", d.Command.id.String()}, {"status", NoticeVetoed}}, nil
	}
	return a.finishOperation(a.s.book.Veto(a.s.ledger, treasuryClock(a.s), key.Principal, b.Disbursement, b.Reason))
}

// apply reverses an executed disbursement.
func (b *Rollback) apply(a *apply, signers []string) ([]Field, *Refusal) {
	if refusal := checkReason(b.Reason); refusal != nil {
		return nil, refusal
	}
	return a.finishOperation(a.s.book.Rollback(a.s.ledger, treasuryClock(a.s), joinNames(signers), b.Disbursement, b.Reason))
}

// joinNames joins the names of signers or nodes for a receipt.
func joinNames(names []string) string { return strings.Join(names, ",") }

func (b *Pause) apply(a *apply, c *Command, key *Key) ([]Field, *Refusal) {
	if refusal := checkReason(b.Reason); refusal != nil {
		return nil, refusal
	}
	if refusal := a.s.book.Pause(b.Scope); refusal != nil {
		return nil, fromTreasury(refusal)
	}
	a.receipt(KindPause, &PauseReceipt{
		ReceiptHead: a.head(KindPause), Identity: c.id, Scope: b.Scope, By: key.Principal, Reason: b.Reason, TreasuryHeight: a.s.book.Height(),
	})
	return []Field{{"scope", b.Scope}, number("treasury_height", a.s.book.Height())}, nil
}

func (b *Unpause) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if len(a.s.alarms) > 0 {
		return nil, refuse(Paused, Field{"scope", treasury.ScopeAll}, Field{"alarm", a.s.alarms[0]})
	}
	if refusal := a.s.checkHold(); b.Scope == treasury.ScopeAll && refusal != nil {
		return nil, refusal
	}
	if refusal := a.s.book.Unpause(b.Scope); refusal != nil {
		return nil, fromTreasury(refusal)
	}
	if b.Scope == treasury.ScopeAll {
		a.s.recovered, a.s.heldUntil = oracleClock(a.s).Recovered, 0
	}
	return []Field{{"scope", b.Scope}, number("treasury_height", a.s.book.Height())}, nil
}

func (b *SetHouse) apply(a *apply, _ []string) ([]Field, *Refusal) {
	voter, ok := b.House.CheckVoters(func(principal string) string {
		p, _ := a.s.principals.Get(principal)
		return p.Role
	})
	if !ok {
		return nil, notFound("voter", voter)
	}
	if refusal := a.s.book.SetHouse(treasuryHouse(b.House)); refusal != nil {
		return nil, fromTreasury(refusal)
	}
	return []Field{{"house", b.House.House}, number("members", uint64(len(b.Members)))}, nil
}

// apply registers a payee. The receipt has its payment address as it was written.
func (b *SetPayee) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if refusal := a.s.book.SetPayee(treasuryClock(a.s), b.Payee, b.Address); refusal != nil {
		return nil, fromTreasury(refusal)
	}
	return []Field{{"payee", b.Payee}, {"address", b.Address}}, nil
}

func (b *SetTreasury) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if refusal := b.checkWindow(a.s.genesis); refusal != nil {
		return nil, refusal
	}
	if refusal := a.s.book.SetParams(treasuryParams(b.Treasury, a.s.genesis.EpochBlocks)); refusal != nil {
		return nil, fromTreasury(refusal)
	}
	return []Field{number("brackets", uint64(len(b.Brackets))), number("grace_epochs", b.GraceEpochs)}, nil
}

func (b *SetTreasury) checkWindow(g *genesis.Signed) *Refusal {
	if least := g.MinTreasuryWindow(); b.Treasury.ShortestWindow() < least {
		return refuse(LimitExceeded, Field{"limit", "treasury_windows"}, number("min", least))
	}
	return nil
}
