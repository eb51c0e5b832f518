package explain

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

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
