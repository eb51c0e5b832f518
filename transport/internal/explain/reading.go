package explain

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
)

func explainReading(s state, market string, number uint64) (*api.Explanation, error) {
	name := fsm.NumberKey(market, number)
	if r, live := s.Oracle().Reading(market, number); live {
		if !s.reader.ReadsMeter(s.View, r.Meter) {
			return nil, query.Missing(oracle.KindReading, name)
		}
		out := explainLive(s, r)
		out.Sentence = sentence.Capital(out.Sentence)
		command, err := query.FindSubmission(s.State, out.Reading)
		if command != nil && s.reader.Signed(s.View, command) {
			out.Related = append(out.Related, api.KindCommand+"/"+out.Reading.Command)
		}
		return out, err
	}
	out, err := explainClosed(s, market, number)
	if err != nil || out.Reading.Receipt == nil {
		return out, err
	}
	if b, settled := query.BodyOf(out.Reading.Receipt).(*fsm.SettlementReceipt); settled {
		err = errors.Join(addMoney(s, out, b.Market, b.Settlement), addCut(s, out, b.Market, b.Settlement, b.Meter))
	}
	return out, err
}

// explainLive explains what an open reading is waiting for. Its sentence is a clause.
func explainLive(s state, r oracle.Reading) *api.Explanation {
	shown := query.LiveReading(s.State, r)
	name := fsm.NumberKey(r.Market, r.Number)
	out := &api.Explanation{
		Status: r.State.String(), Reading: &shown,
		Related: []string{api.KindTally + "/" + name, api.KindMeter + "/" + r.Meter},
	}
	var parts []string
	if r.State == oracle.ReadingPending {
		w := quorumWait(s, r)
		out.Waits, parts = append(out.Waits, w), append(parts, w.Sentence)
	}
	if w, behind := earlierWait(s, r); behind {
		out.Waits, out.Related = append(out.Waits, w), append(out.Related, w.Object)
		parts = append(parts, w.Sentence)
	} else if w, unclear := exclusionWait(s, r); unclear {
		out.Waits, parts = append(out.Waits, w), append(parts, w.Sentence)
	} else if r.State == oracle.ReadingAccepted {
		// The meter's readings are closed in batches, as due items.
		parts = append(parts, "closes with the next log entry")
	}
	if r.State == oracle.ReadingAccepted {
		parts[0] = "has its quorum and " + parts[0]
	}
	out.Sentence = fmt.Sprintf("reading %s of %s %s", name, r.Meter, strings.Join(parts, "; then it "))
	return out
}

// withoutQuorum is what happens to a reading whose time ends.
const withoutQuorum = "it closes with QuorumFailed and credits nothing; the meter's base is unchanged"

// quorumWait returns the wait of a reading for votes.
func quorumWait(s state, r oracle.Reading) api.Wait {
	sheet := sheetOf(s, r)
	who, missing := missingVotes(sheet)
	accept, required := uint64(sheet.Accept), uint64(sheet.Required)
	w := api.Wait{
		For: api.WaitQuorum, Who: who, Do: "attest to it", Unit: "weight",
		Need: query.Decimal(required), Have: query.Decimal(accept), Short: query.Decimal(required - min(required, accept)),
	}
	w = s.until(w, r.ExpiresHeight, withoutQuorum)
	w.Sentence = fmt.Sprintf("is waiting for %s of the oracle weight: accepted by %s", phrase.Percent(uint64(sheet.ThresholdPpm)), phrase.Percent(ppm(accept, uint64(sheet.Total))))
	if sheet.Reject > 0 {
		w.Sentence += ", rejected by " + phrase.Percent(ppm(uint64(sheet.Reject), uint64(sheet.Total)))
	}
	if len(missing) > 0 {
		w.Sentence += ", no vote yet from " + strings.Join(missing, ", ")
	}
	w.Sentence += fmt.Sprintf("; without a quorum it closes with QuorumFailed %s", s.inBlocks(r.ExpiresHeight))
	return w
}

// missingVotes returns the oracles that can still vote on a reading, and the names of all that have
// not voted.
func missingVotes(sheet api.TallySheet) (who, missing []string) {
	for _, m := range sheet.Members {
		if m.Vote != voteMissing {
			continue
		}
		text := m.Oracle
		if m.Silent == "" {
			who = append(who, genesis.RoleOracle+"/"+m.Oracle)
		} else {
			text += " (" + m.Silent + ")"
		}
		missing = append(missing, text)
	}
	return who, missing
}

// exclusionWait returns the wait of an accepted reading for the votes that could still change its
// excluded total.
func exclusionWait(s state, r oracle.Reading) (api.Wait, bool) {
	sheet := sheetOf(s, r)
	if r.State != oracle.ReadingAccepted || len(r.Exclusions) == 0 || sheet.Missing == 0 {
		return api.Wait{}, false
	}
	who, missing := missingVotes(sheet)
	w := s.until(api.Wait{For: api.WaitQuorum, Who: who, Do: "attest to it"}, r.ExpiresHeight, withoutQuorum)
	w.Sentence = fmt.Sprintf("is waiting for more votes, since the oracles exclude different numbers of units: no vote yet from %s; without them it closes with QuorumFailed %s",
		strings.Join(missing, ", "), s.inBlocks(r.ExpiresHeight))
	return w, true
}

// ppm is a share in parts per million, rounded down, or 0 if the total is 0. Weights are
// limited so that the product does not overflow.
func ppm(part, total uint64) uint64 {
	if total == 0 {
		return 0
	}
	return part * 1_000_000 / total
}

// earlierWait returns the wait for readings of the same meter that were measured earlier.
func earlierWait(s state, r oracle.Reading) (w api.Wait, behind bool) {
	var first oracle.Reading
	n := uint64(0)
	s.Oracle().LiveReadingsOfMeter(r.Meter, 0, func(other oracle.Reading) bool {
		if other.Number == r.Number {
			return false
		}
		if n == 0 {
			first = other
		}
		n++
		return true
	})
	if n == 0 {
		return w, false
	}
	key := fsm.NumberKey(first.Market, first.Number)
	w = api.Wait{For: api.WaitEarlier, Object: api.KindReading + "/" + key, Unit: "readings", Need: "0", Have: query.Decimal(n), Short: query.Decimal(n)}
	w.Sentence = fmt.Sprintf("is waiting for %s of its meter, since a meter's readings close in the order of measurement; the first is reading %s, which ", phrase.Count(n, "earlier open reading"), key)
	q, unclear := exclusionWait(s, first)
	switch {
	case unclear:
	case first.State == oracle.ReadingAccepted:
		w.Sentence += "closes with the next log entry"
		return w, true
	default:
		q = quorumWait(s, first)
	}
	w.Who, w.Do = q.Who, "attest to reading "+key
	w = s.until(w, first.ExpiresHeight, "reading "+key+" closes, and this one can follow")
	w.Sentence += q.Sentence
	return w, true
}

func explainTally(s state, market string, number uint64) (*api.Explanation, error) {
	name := fsm.NumberKey(market, number)
	reading := api.KindReading + "/" + name
	r, live := s.Oracle().Reading(market, number)
	if !live || !s.reader.ReadsMeter(s.View, r.Meter) {
		out, err := explainReading(s, market, number)
		if err != nil {
			return out, err
		}
		out.Related = append([]string{reading}, out.Related...)
		out.Sentence = "The tally of reading " + name + " has ended. " + out.Sentence
		return out, nil
	}
	sheet := sheetOf(s, r)
	out := &api.Explanation{Status: "open", Tally: &sheet, Related: []string{reading}}
	if r.State == oracle.ReadingAccepted {
		out.Status = "closed"
		out.Sentence = fmt.Sprintf("The tally of reading %s reached its quorum: oracles with weight %d of %d accepted the reading, and %d were needed", name, sheet.Accept, sheet.Total, sheet.Required)
		return out, nil
	}
	addWait(out, "The tally of reading "+name+" ", quorumWait(s, r))
	return out, nil
}

const voteMissing = "missing"

// sheetOf lists the electorate of an open reading with the vote of each member.
func sheetOf(s state, r oracle.Reading) api.TallySheet {
	accept, reject, total, required := s.Oracle().Tally(r)
	e, _ := s.Oracle().Electorate(r.Market, r.Electorate) // exists as long as the reading is open
	sheet := api.TallySheet{
		Electorate: api.Uint64(e.Number), ThresholdPpm: e.ThresholdPpm, Members: []api.TallyRow{},
		Accept: api.Uint64(accept), Reject: api.Uint64(reject), Missing: api.Uint64(total - accept - reject),
		Total: api.Uint64(total), Required: api.Uint64(required),
	}
	for i, m := range e.Members {
		row := api.TallyRow{Oracle: m.Oracle, Weight: api.Uint64(m.Weight), Vote: voteMissing}
		switch bit := uint64(1) << i; {
		case r.Accept&bit != 0:
			row.Vote = "accept"
		case r.Reject&bit != 0:
			row.Vote = "reject"
		}
		row.Twice = r.Equivocal&(1<<i) != 0
		if row.Vote == voteMissing && s.LiveKeys(m.Oracle, genesis.RoleOracle) == 0 {
			row.Silent = "has no active key"
		}
		for _, v := range r.Values {
			if int(v.Member) == i {
				row.Observed = new(api.Uint64(v.Register))
			}
		}
		for _, x := range r.Exclusions {
			if int(x.Member) == i {
				row.Excluded, row.ExcludedFor = new(api.Uint64(x.Total)), x.Reason
			}
		}
		sheet.Members = append(sheet.Members, row)
	}
	return sheet
}
