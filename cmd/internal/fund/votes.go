package fund

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// RejectedInPart returns the meters of which some votes reject a reading, and of which the answers lack open readings.
// Those of later months must be rejected too.
func RejectedInPart(a Answers, votes []*fsm.Attest) (meters []api.Meter) {
	rejected := map[string]bool{} // by fsm.NumberKey
	for _, b := range votes {
		for _, number := range b.Rejects {
			rejected[fsm.NumberKey(b.Market, number)] = true
		}
	}
	isRejected := func(r api.Reading) bool { return rejected[fsm.NumberKey(r.Market, uint64(r.Number))] }
	for id, open := range a.openByMeter() {
		if m := a.Meters[id]; int(m.Pending) > len(open) && slices.ContainsFunc(open, isRejected) {
			meters = append(meters, m)
		}
	}
	return meters
}

// VotedMeters returns the meters of the open readings that a command votes on.
func (a Answers) VotedMeters(b *fsm.Attest) (meters []string) {
	for _, r := range a.Open {
		covers := func(one fsm.AttestedRange) bool { return one.From <= uint64(r.Number) && uint64(r.Number) <= one.To }
		if r.Market == b.Market && slices.ContainsFunc(b.Ranges, covers) {
			meters = append(meters, r.Meter)
		}
	}
	return meters
}
