package migrate

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/transfer"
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

// isBaseline reports whether an open reading has the old register and time of one of the meters. With a later
// time, the growth until the next reading could exceed the meter's capacity.
func isBaseline(r api.Reading, due map[string]Meter) bool {
	m, ok := due[r.Meter]
	return ok && r.Register != nil && uint64(*r.Register) == m.Register && r.MeasuredAt == m.CountsFrom
}

// ageFor returns a maximum age of readings, in whole days, that accepts a register for another month.
func ageFor(measuredAt int64, now time.Time) int64 {
	const dayMs = 24 * 3_600_000
	return ((now.UnixMilli()-measuredAt)/dayMs + 31) * dayMs
}

// withRoomForBaselines returns the rows for the genesis. A market accepts older readings than before if one of its
// registers has used up half of the maximum age.
func (s *State) withRoomForBaselines(now time.Time) []genesis.Market {
	rows := slices.Clone(s.Markets)
	for i, row := range s.Markets {
		for _, m := range s.Meters {
			if m.Market == row.Market && m.hasRegister() && now.UnixMilli()-m.CountsFrom > row.MaxReadingAgeMs/2 {
				rows[i].MaxReadingAgeMs = max(rows[i].MaxReadingAgeMs, ageFor(m.CountsFrom, now))
			}
		}
	}
	return rows
}

// setAge returns the command that changes the maximum age of readings.
func setAge(market string, ms int64) string {
	return fmt.Sprintf("tallyvault market set --market %s --max-reading-age %s --post", phrase.Quote(market), phrase.Quote((time.Duration(ms) * time.Millisecond).String()))
}

// submit signs the old registers of a provider's meters, unless they wait for the oracles already.
func (s *survey) submit(ctx context.Context, by *signer, market genesis.Market, due map[string]Meter) (progress bool, err error) {
	open, err := list(ctx, by.node, api.GetReadings, url.Values{"market": {market.Market}})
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
			readings = append(readings, command.Reading{Market: m.Market, Meter: m.Meter, Register: m.Register, MeasuredAt: time.UnixMilli(m.CountsFrom)})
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
			switch m, r := due[batch[i].Meter], result.Refused; {
			case r == nil:
				s.sent[m.Meter], progress = true, true
			case r.Fields["reason"] == oracle.ReasonTooClose: // to an open reading, which the report names
			case r.Fields["reason"] == oracle.ReasonTooOld:
				s.Problems = append(s.Problems, fmt.Sprintf("the %s is older than market %s accepts. The admins raise that limit, and you run this again when it applies: %s",
					describe(m), m.Market, setAge(m.Market, ageFor(m.CountsFrom, by.node.Now()))))
			case r.Code != string(fsm.LimitExceeded): // votes make room
				_ = s.noteRefusal(describe(m), r) // it returns no refusal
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
		limited, cancel := transfer.WithTimeout(ctx, by.node.timeout)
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
	ctx, cancel := transfer.WithTimeout(ctx, s.node.timeout)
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
	_, outcome, err := s.node.SubmitNumberedWith(ctx, e, s.External, nil)
	return outcome, err
}
