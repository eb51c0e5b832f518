package explain

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

// explainCommand explains the outcome of a command. If the command created an object, the
// explanation continues with that object.
func explainCommand(s state, name string) (*api.Explanation, error) {
	id, err := envelope.ParseIdentity(name)
	if err != nil {
		return nil, query.Malformed("id", err)
	}
	o, err := s.reader.Outcome(s.Node, id)
	if err != nil {
		return nil, err
	}
	if o == nil || o.Leaf >= s.TreeSize() {
		return explainUnsigned(s, name)
	}
	shown := query.WholeOutcome(s.State, o)
	out := &api.Explanation{Status: "accepted", Outcome: &shown}
	about := fmt.Sprintf("Command %s, logged at height %d,", shown.Command, o.Height)
	if !shown.Accepted {
		out.Status = "refused"
		out.Sentence = fmt.Sprintf("%s was refused with %s: %s %s", about, shown.Code, query.WithValues(s.Money().Phrase(), shown.Cause, o.Refusal.Fields), sentence.Unfinished(shown.Recovery))
		awaitFinality(s, out, query.OutcomeEnd(o)-1, o.At)
		out.Runbook = query.RunbookOf(o.Refusal.Code)
		return out, nil
	}
	out.Sentence = about + " was accepted"
	if o.Type == fsm.TypeSubmitReadings {
		return explainReadings(s, out, o)
	}
	if o.Type == fsm.TypeRecordStatement {
		err := addStatement(s, out, o)
		awaitFinality(s, out, query.OutcomeEnd(o)-1, o.At)
		return out, err
	}
	if shown.Result["waits_until"] != "" {
		awaitFinality(s, out, query.OutcomeEnd(o)-1, o.At)
		return out, addDelay(s, out, name)
	}
	created, inner, err := explainCreated(s, o, shown.Result)
	if err != nil {
		return out, err
	}
	if created != "" {
		out.Waits, out.Reading, out.Disbursement, out.Runbook = inner.Waits, inner.Reading, inner.Disbursement, inner.Runbook
		out.Withdrawal = inner.Withdrawal
		out.Related = append([]string{created}, inner.Related...)
		out.Sentence += ". " + inner.Sentence
		return out, nil
	}
	if o.Type == fsm.TypeAttest {
		out.Sentence += fmt.Sprintf(": %s of its votes counted, %s came too late, %s repeated an earlier vote, %s contradicted an earlier vote, %s were from an oracle outside the electorate",
			shown.Result["counted"], shown.Result["late"], shown.Result["repeated"], shown.Result["equivocations"], shown.Result["not_in_electorate"])
	}
	awaitFinality(s, out, query.OutcomeEnd(o)-1, o.At)
	return out, nil
}

// maxRelatedReadings limits how many of its readings the explanation of a command names.
const maxRelatedReadings = 16

// explainReadings completes the explanation of a command with many readings. Each of them can be
// explained by itself.
func explainReadings(s state, out *api.Explanation, o *fsm.Outcome) (*api.Explanation, error) {
	command, err := rights.CommandAt(s.Node, o.Leaf)
	if err != nil {
		return out, err
	}
	accepted := command.AcceptedReadings(o)
	open := uint64(0)
	for i, r := range accepted {
		name := fsm.NumberKey(r.Market, r.Number)
		if i < maxRelatedReadings {
			out.Related = append(out.Related, api.KindReading+"/"+name)
		}
		if _, live := s.Oracle().Reading(r.Market, r.Number); live {
			open++
		}
	}
	if n := uint64(len(accepted)); n > 0 {
		first, last := accepted[0], accepted[n-1]
		out.Sentence += fmt.Sprintf(" with %s, %s to %s, of which %s %s still open", phrase.Count(n, "reading"), fsm.NumberKey(first.Market, first.Number), fsm.NumberKey(last.Market, last.Number), phrase.Number(open), phrase.Verb(open, "is", "are"))
	} else {
		out.Status, out.Sentence = "refused", out.Sentence+", but none of its readings was"
	}
	addRefused(out, "reading")
	awaitFinality(s, out, query.OutcomeEnd(o)-1, o.At)
	return out, nil
}

// addRefused counts the refused elements of an accepted command.
func addRefused(out *api.Explanation, noun string) {
	for _, r := range out.Outcome.Refused {
		n := uint64(len(r.Positions))
		out.Sentence += fmt.Sprintf("; %s %s refused with %s", phrase.Count(n, noun), phrase.Verb(n, "was", "were"), strings.TrimSpace(r.Code+" "+r.Reason))
		out.Runbook = query.RunbookOf(fsm.Code(r.Code))
	}
}

// explainCreated explains the reading, disbursement, withdrawal or debit that a command created. It
// returns an empty name if the command created none of them.
func explainCreated(s state, o *fsm.Outcome, result map[string]string) (name string, inner *api.Explanation, err error) {
	if o.Type == fsm.TypeSubmitReading {
		inner, err = explainReading(s, result["market"], query.ParseNumber(result["number"]))
		return api.KindReading + "/" + result["market"] + "/" + result["number"], inner, err
	}
	if id := result["disbursement"]; id != "" {
		inner, err = explainDisbursement(s, id)
		return api.KindDisbursement + "/" + id, inner, err
	}
	if o.Type == fsm.TypeWithdraw {
		inner, err = explainWithdrawal(s, o.ID.String())
		return api.KindWithdrawal + "/" + o.ID.String(), inner, err
	}
	if o.Type == fsm.TypeDebit {
		inner, err = explainWithdrawal(s, result["withdrawal"])
		if no, dropped := errors.AsType[*api.Problem](err); dropped && no.Code == string(fsm.NotFound) {
			return "", inner, nil // it was owed, and the admins have deleted it
		}
		return api.KindWithdrawal + "/" + result["withdrawal"], inner, err
	}
	return "", inner, nil
}

// explainUnsigned explains a delayed command to a reader who did not sign it. The owner of the affected account can
// always read the command. Voters can read it only while it waits. All other readers get NotFound.
func explainUnsigned(s state, name string) (*api.Explanation, error) {
	n, _, err := lastNotice(s, "identity", name)
	if err != nil {
		return nil, err
	}
	d, waits := delayedNamed(s, name)
	if n == nil || !s.reader.ReadsAccount(treasury.AccountID(n.Fact("account"))) && !(waits && s.reader.ReadsDelayed(s.View, d.Command)) {
		return nil, query.Problem(fsm.NotFound, fsm.Field{Name: "kind", Value: api.KindCommand}, fsm.Field{Name: "id", Value: name},
			fsm.Field{Name: "reason", Value: "no command with this identity has been logged so far; if it was refused before it was logged, or if its outcome is unknown, sending the same bytes again is safe"})
	}
	out := &api.Explanation{Sentence: "Command " + n.Fact("command") + " was accepted"}
	return out, addDelay(s, out, name)
}

// addDelay adds to the explanation of a delayed command until when it waits, or how its wait has ended.
func addDelay(s state, out *api.Explanation, name string) error {
	n, _, err := lastNotice(s, "identity", name)
	if n == nil {
		return err
	}
	out.Status = n.Event
	when := query.TimeText(n.At)
	switch n.Event {
	case fsm.NoticeExecuted:
		out.Sentence += ". It waited for the admins' delay, and took effect on " + when
	case fsm.NoticeVetoed:
		out.Sentence += fmt.Sprintf(". It has no effect: %s vetoed it on %s (%+q)", s.Called(n.Fact("by")), when, n.Fact("reason"))
	case fsm.NoticeReplaced:
		out.Related = append(out.Related, api.KindCommand+"/"+n.Fact("by"))
		out.Sentence += fmt.Sprintf(". It has no effect: the newer command %s replaced it on %s", n.Fact("by"), when)
	case fsm.NoticeLapsed:
		out.Sentence += fmt.Sprintf(". It has no effect: it lapsed on %s (%s); the admins can sign it anew", when, n.Fact("cause"))
	}
	if d, waits := delayedNamed(s, name); waits {
		w := s.until(api.Wait{For: api.WaitDelay, Who: adminsOf(s)}, d.Due, "it is checked again, and takes effect")
		w.Sentence = fmt.Sprintf("waits for the admins' delay until height %d (%s); any admin can veto it", d.Due, s.inBlocks(d.Due))
		w.Do = "tallyvault command veto " + name + " --reason REASON"
		out.Waits = append(out.Waits, w)
		out.Sentence += ". " + waiting.CommandText(s.View, d) + ". It " + w.Sentence + ": " + w.Do
	}
	return nil
}

// delayedNamed returns the waiting command with an identity.
func delayedNamed(s state, name string) (fsm.Delayed, bool) {
	all := s.Delayed()
	if i := slices.IndexFunc(all, func(d fsm.Delayed) bool { return d.Command.Identity().String() == name }); i >= 0 {
		return all[i], true
	}
	return fsm.Delayed{}, false
}
