package migrate

import (
	"context"
	"crypto/sha256"
	"net/url"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// lane is the sequence of nonces for votes on baselines. Agents and the command line use others by default.
const lane = "15"

// signBaselines does the part of a provider or an oracle for meters without a base. Under rules 1, only a
// reading that the oracles accept can give a meter its first register.
func (s *survey) signBaselines(ctx context.Context, by *signer, meters []Meter) (progress bool, err error) {
	for _, market := range s.dir.State.Markets {
		due := map[string]Meter{}
		for _, m := range meters {
			if m.Market == market.Market {
				due[m.Meter] = m
			}
		}
		if len(due) == 0 {
			continue
		}
		sign := s.submit
		if by.who.Role == genesis.RoleOracle {
			sign = s.attest
		}
		signed, err := sign(ctx, by, market, due)
		if err != nil {
			return false, err
		}
		progress = progress || signed
	}
	return progress, nil
}

// isBaseline reports whether an open reading has the old register of one of the meters, and no earlier time.
func isBaseline(r api.Reading, due map[string]Meter) bool {
	m, ok := due[r.Meter]
	return ok && r.Register != nil && uint64(*r.Register) == m.Register && r.MeasuredAt >= m.CountsFrom
}

// baselineTime returns the time of a register, or the earliest one that the market still accepts for a while.
func baselineTime(m Meter, market genesis.Market, now time.Time) time.Time {
	margin := min(market.SkewMs, market.MaxReadingAgeMs/2)
	return time.UnixMilli(max(m.CountsFrom, now.UnixMilli()-market.MaxReadingAgeMs+margin))
}

// submit signs the old registers of a provider's meters, unless they wait for the oracles already.
func (s *survey) submit(ctx context.Context, by *signer, market genesis.Market, due map[string]Meter) (progress bool, err error) {
	open, err := by.node.openReadings(ctx, url.Values{"market": {market.Market}})
	if err != nil {
		return false, err
	}
	for _, r := range open {
		if isBaseline(r, due) {
			delete(due, r.Meter)
		}
	}
	var readings []command.Reading
	var lines []string
	for _, m := range s.dir.State.Meters { // in order of their ids
		if _, ok := due[m.Meter]; ok && !s.sent[m.Meter] {
			s.sent[m.Meter] = true
			readings = append(readings, command.Reading{Market: m.Market, Meter: m.Meter, Register: m.Register, MeasuredAt: baselineTime(m, market, by.node.Now())})
			lines = append(lines, "submit_reading: "+describe(m))
		}
	}
	if len(readings) == 0 {
		return false, nil
	}
	if err := s.Confirm(lines); err != nil {
		return false, err
	}
	for len(readings) > 0 {
		batch := readings[:command.Fit(readings)]
		readings = readings[len(batch):]
		meterLane := command.MeterLane(batch[0].Meter)
		outcome, err := by.send(ctx, meterLane, func(nonce uint64) (envelope.Envelope, error) {
			return by.Readings(batch, meterLane, nonce, by.node.Now(), 0)
		})
		if err != nil {
			return progress, s.noteRefusal("the registers of provider "+by.who.Principal, err)
		}
		results, err := client.ReadingResults(outcome, len(batch))
		if err != nil {
			return false, err
		}
		for i, result := range results {
			progress = progress || result.Refused == nil
			if result.Refused != nil && result.Refused.Code != string(fsm.LimitExceeded) { // votes make room
				_ = s.noteRefusal(describe(due[batch[i].Meter]), result.Refused) // it returns no refusal
			}
		}
	}
	return progress, nil
}

// attest accepts the open readings that have the old registers, and no others.
func (s *survey) attest(ctx context.Context, by *signer, market genesis.Market, due map[string]Meter) (progress bool, err error) {
	readings, err := s.unvoted(ctx, by, market.Market, due)
	if err != nil || len(readings) == 0 {
		return false, err
	}
	var lines []string
	for _, r := range readings {
		lines = append(lines, "attest: "+describe(due[r.Meter]))
	}
	if err := s.Confirm(lines); err != nil {
		return false, err
	}
	for batch := range slices.Chunk(readings, oracle.MaxRanges) {
		votes := &fsm.Attest{Market: market.Market}
		for _, r := range batch {
			id, err := envelope.ParseIdentity(r.Identity)
			if err != nil {
				return false, err
			}
			votes.Ranges = append(votes.Ranges, fsm.AttestedRange{From: uint64(r.Number), To: uint64(r.Number), Hash: sha256.Sum256(id[:])})
			s.voted[by.who.Principal+r.Identity] = true
		}
		_, err := by.send(ctx, lane, func(nonce uint64) (envelope.Envelope, error) { return by.Build(votes, lane, nonce, by.node.Now(), 0) })
		if err != nil {
			return progress, s.noteRefusal("the votes of oracle "+by.who.Principal+" on "+phrase.Count(uint64(len(batch)), "register"), err)
		}
		progress = true
	}
	return progress, nil
}

// unvoted returns the open baselines on which an oracle has not voted.
func (s *survey) unvoted(ctx context.Context, by *signer, market string, due map[string]Meter) (readings []api.Reading, err error) {
	for after := uint64(0); ; {
		limited, cancel := context.WithTimeout(ctx, by.node.timeout)
		page, err := by.node.OpenReadings(limited, market, after, nil)
		cancel()
		if err != nil || len(page.Readings.Readings) == 0 {
			return readings, err
		}
		for _, r := range page.Readings.Readings {
			after = uint64(r.Number)
			voted := s.voted[by.who.Principal+r.Identity] || slices.ContainsFunc(r.Votes, func(v api.Vote) bool { return v.Oracle == by.who.Principal })
			if isBaseline(r, due) && !voted {
				readings = append(readings, r)
			}
		}
	}
}

// send submits a command with the next nonce of a lane.
func (s *signer) send(ctx context.Context, lane string, build func(nonce uint64) (envelope.Envelope, error)) (client.Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, s.node.timeout)
	defer cancel()
	nonce, err := s.node.NextNonce(ctx, s.KeyID(), lane)
	if err != nil {
		return client.Outcome{}, err
	}
	e, err := build(nonce)
	if err != nil {
		return client.Outcome{}, err
	}
	e.Signatures = nil // SubmitNumbered signs, again if it needs another nonce
	_, outcome, err := s.node.SubmitNumbered(ctx, e, s.Key, nil)
	return outcome, err
}
