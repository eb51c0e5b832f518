package agent

import (
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/oracle"
)

// ballot is the agent's vote on one reading.
type ballot struct {
	number     uint64
	identity   oracle.Identity
	meter      string
	acceptedAt int64
	vote       Vote
	observed   *uint64    // the register that the oracle reports itself
	excluded   *exclusion // the meter's excluded total, if the vote states it
}

// exclusion is a meter's excluded total with the reason code of its newest part.
type exclusion struct {
	total  uint64
	reason string
}

// maxPayload is the size of an attestation without its header and signature.
const maxPayload = fsm.MaxCommandBytes - 1<<10

// pack packs votes in order of number into one attestation, as many as its limits allow, and returns
// the others. Exclusions and observed registers can make 1,024 votes too long for one command.
func pack(market string, ballots []ballot) (fsm.Attest, []ballot) {
	for most := oracle.MaxAttested; ; most /= 2 {
		if out, rest := packUpTo(market, ballots, most); most == 1 || len(strict.Encode(&out)) <= maxPayload {
			return out, rest
		}
	}
}

// packUpTo packs at most room votes. A gap in the numbers ends a range.
func packUpTo(market string, ballots []ballot, room int) (fsm.Attest, []ballot) {
	out := fsm.Attest{Market: market}
	for len(ballots) > 0 && room > 0 && len(out.Ranges) < oracle.MaxRanges {
		run := runOf(ballots, room)
		identities := make([]oracle.Identity, 0, len(run))
		for _, b := range run {
			identities = append(identities, b.identity)
			if b.vote == Reject {
				out.Rejects = append(out.Rejects, b.number)
			}
			if b.observed != nil {
				out.Values = append(out.Values, fsm.ObservedValue{Number: b.number, Register: *b.observed})
			}
			if b.excluded != nil {
				out.Exclusions = append(out.Exclusions, fsm.Exclusion{Number: b.number, Total: b.excluded.total, Reason: b.excluded.reason})
			}
		}
		out.Ranges = append(out.Ranges, fsm.AttestedRange{
			From: run[0].number, To: run[len(run)-1].number, Hash: oracle.RangeHash(identities),
		})
		room -= len(run)
		ballots = ballots[len(run):]
	}
	return out, ballots
}

// runOf returns the longest prefix of ballots without a gap, up to a limit.
func runOf(ballots []ballot, limit int) []ballot {
	n := 1
	for n < len(ballots) && n < limit && ballots[n].number == ballots[n-1].number+1 {
		n++
	}
	return ballots[:n]
}
