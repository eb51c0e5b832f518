package twin

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// awaits returns the condition that a row lacks the vote of an oracle.
func awaits(oracle string) func(api.ClaimRow) bool {
	return func(w api.ClaimRow) bool { return w.Stage == api.ClaimVerifying && !slices.Contains(w.Voted, oracle) }
}

// chooseClaim returns the oldest of some claims, or now and then another one.
func (h *history) chooseClaim(names []claim.Name) (claim.Name, bool) {
	if len(names) == 0 || h.oneIn(3) {
		return pick(h, names)
	}
	return names[0], true
}

// signClaim lets the verifier fill in a sheet, unless she is away. Then months expire.
func (h *history) signClaim() {
	if h.now.Before(h.awayUntil) {
		return
	}
	if h.oneIn(50) {
		h.awayUntil = h.now.Add(time.Duration(expiryTicks+h.random.IntN(4)) * tickTime)
		h.say("the verifier is away")
		return
	}
	if n, found := h.chooseClaim(h.claimsWith(awaits(h.oracles[0]))); found {
		h.sign(n)
		h.catchUp(n)
	}
}

func (h *history) sign(n claim.Name) {
	verifier, a := h.oracles[0], h.read(n.Payer)
	verdicts := map[*statement]int64{}
	sheet := h.fill(a, n, fund.VerdictColumns, func(w api.ClaimRow) cells {
		if !awaits(verifier)(w) {
			return nil
		}
		stated := h.row(rowName{w.Meter, n.Month})
		eligible, reason := stated.mostEligible(), ""
		switch {
		case h.oneIn(15), stated.statements[n.Month.End()] == nil: // the cluster has refused a part, and the company says so
			return cells{"Reason": api.Resubmit}
		case isHouse(w.Meter) && h.oneIn(2):
			eligible = 0 // so that it comes again
		case h.oneIn(2):
			eligible = h.someUnits(eligible)
		}
		if eligible < stated.stated() {
			reason = "not_working"
		}
		maps.Copy(verdicts, stated.share(eligible))
		return cells{"Eligible": cell(w.Meter, eligible), "Reason": reason}
	})
	plan := fund.Sign(a, sheet, fund.Sampled{}, verifier, math.MaxInt)
	if !h.isRefused("the verdict", plan.Findings) {
		h.soonOrLater(func() { h.sendVotes(time.UnixMilli(a.Now), verifier, plan.Payloads, verdicts) })
	}
}

// approveClaim lets the officer repeat the verifier's verdicts.
func (h *history) approveClaim() {
	if len(h.oracles) == 1 {
		return
	}
	isSigned := func(w api.ClaimRow) bool { return len(w.Voted) > 0 && awaits(h.oracles[1])(w) }
	if n, found := h.chooseClaim(h.claimsWith(isSigned)); found {
		h.repeatVerdicts(n)
	}
}

func (h *history) repeatVerdicts(n claim.Name) {
	officer, a := h.oracles[1], h.read(n.Payer)
	plan := fund.Approve(a, []claim.Name{n}, officer, math.MaxInt)
	if !h.isRefused("the approval", plan.Findings) {
		h.soonOrLater(func() { h.sendVotes(time.UnixMilli(a.Now), officer, plan.Payloads, nil) })
	}
}

func (h *history) sendVotes(planned time.Time, who string, payloads []*fsm.Attest, verdicts map[*statement]int64) {
	defer func() { h.onAccepted = nil }()
	for _, payload := range payloads {
		h.onAccepted = func(*fsm.Outcome) { h.noteVerdicts(payload, verdicts) }
		h.sendAsOf(planned, who, payload)
	}
}

// noteVerdicts keeps the first verdict on each statement, since a vote cannot be changed.
func (h *history) noteVerdicts(payload *fsm.Attest, verdicts map[*statement]int64) {
	for _, r := range payload.Ranges {
		for number := r.From; number <= r.To; number++ {
			s := h.readings[fsm.NumberKey(payload.Market, number)]
			if eligible, signed := verdicts[s]; signed && s.eligible == nil {
				s.eligible = &eligible
			}
		}
	}
}

// replaceVerifier registers a successor, and removes the verifier at once. Open readings keep their old oracles.
func (h *history) replaceVerifier() {
	old, successor := h.oracles[0], fmt.Sprint("vera-", h.nonce)
	proof := possession(successor, genesis.RoleOracle)
	proof.Cluster = h.view().Cluster()
	h.decree(&fsm.RegisterPrincipal{Principal: successor, Role: genesis.RoleOracle, PublicKey: publicOf(successor), Proof: proof.Prove(keyOf(successor))})
	for _, market := range markets {
		h.decree(&fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: market, Oracle: successor, Weight: 1}})
		h.decree(&fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: market, Oracle: old}})
	}
	h.decree(&fsm.RevokePrincipal{Principal: old})
	h.oracles[0], h.replacedAt = successor, h.ticks
	h.count("replaced verifier")
}
