package review

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// checkForm makes the checks that need no state, and reports whether all commands pass.
func (r *reviewer) checkForm() bool {
	for i, one := range r.list {
		flaw := fsm.CheckForm(one.Body(), r.Words.Genesis)
		if flaw == nil {
			continue
		}
		reason, _ := flaw.Reason()
		if flaw.Code == fsm.MalformedPayload { // The cluster's advice is for a command that was signed.
			reason.Recovery = cmp.Or(reason.Recovery, "Correct the named value.")
		}
		refusal := &api.Problem{
			Code: string(flaw.Code), Cause: cmp.Or(reason.Cause, flaw.Code.Cause()), Recovery: cmp.Or(reason.Recovery, flaw.Code.Recovery()),
			Fields: map[string]string{},
		}
		for _, f := range flaw.Fields {
			refusal.Fields[f.Name] = f.Value
		}
		r.findings = append(r.findings, Finding{Stop, i, flaw.Row, words.Flaw(flaw), refusal})
	}
	return len(r.findings) == 0
}

// try lets the nodes apply threshold commands to a copy of their state, after the earlier ones of the run.
func (r *reviewer) try(ctx context.Context) {
	if r.list[0].ThresholdHeader() == nil || r.Goal == ToRead || r.RulesInactive {
		return
	}
	if r.untried = r.unasked; r.untried == nil {
		r.tried, r.untried = r.tryAfter(ctx, r.Earlier)
	}
}

func (r *reviewer) tryAfter(ctx context.Context, before []envelope.Envelope) ([]client.Tried, error) {
	own := r.Commands
	if r.row.triesFirstOnly {
		own = own[:1]
	}
	tried, err := r.Node.Try(ctx, slices.Concat(before, own))
	if err != nil {
		return nil, err
	}
	return tried[len(before):], nil
}

// refusalOf returns the trial's refusal of a whole command, or nil. A command that the cluster has decided is not
// refused: sending it again gives its outcome.
func (r *reviewer) refusalOf(command int) *api.Problem {
	if command >= len(r.tried) {
		return nil
	}
	refusal := r.tried[command].Now.Refusal
	if refusal != nil && refusal.Code == string(fsm.NonceReplay) {
		return nil
	}
	return refusal
}

// lenient reports whether the commands are only posted, and v1.0.0 had them. Its scripts may post them in any order,
// and twice. Nothing is lost by that, because the last signature is checked again.
func (r *reviewer) lenient() bool {
	return r.Goal == ToPost && !r.last && words.RulesNeeded(r.list[0].Body()) == 1
}

// judgeTrial turns the refusals of the trial into findings, unless other findings have explained them.
func (r *reviewer) judgeTrial(ctx context.Context) {
	if r.tried == nil {
		r.judgeWithoutTrial(ctx)
	}
	for i, tried := range r.tried {
		refusal := r.refusalOf(i)
		if refusal == nil {
			r.judgeRows(i, tried)
		}
		if refusal == nil || r.misnamed[i] {
			continue
		}
		f := Finding{Level: Stop, Command: i, Refusal: refusal, Text: r.causeOf(ctx, i, refusal)}
		switch {
		case !tried.Confirmed:
			f.Level, f.Text = Warning, "one node would refuse this, and no other confirms that: "+f.Text
		case r.Goal == ToFile || r.lenient():
			f.Level, f.Text = Warning, "the cluster would refuse this now: "+f.Text
		case r.endsWaiting(ctx, i):
			// Only the cluster's refusal takes a command out of the inboxes, and scripts of v1.1.1 rely on that.
			f.Level, f.Text = Warning, "the cluster would refuse this now. With your signature that is final, and the command no longer waits: "+f.Text
		case r.last && r.signsWithDeadKey(ctx):
			continue // The trial checks no signatures, and the cluster's answer about the key comes first.
		case !r.last && r.passesAfterPosted(ctx, i):
			f.Level, f.Text = Warning, "the posted commands must take effect first (tallyvault command pending). Until then: "+f.Text
		}
		r.findings = append(r.findings, f)
	}
}

// judgeWithoutTrial names the causes that ordinary reads prove, and stops an author for them. Older nodes have no trial.
func (r *reviewer) judgeWithoutTrial(ctx context.Context) {
	if r.Node == nil || r.row.cause == nil {
		return
	}
	switch cause := r.row.cause(r, ctx, r.list[0]); {
	case cause == "" || r.isLogged(ctx, 0):
	case r.Author && r.Goal >= ToCheck && !r.lenient():
		r.add(Stop, "%s", cause)
	default:
		r.add(Warning, "the cluster would refuse this now: %s", cause)
	}
}

// judgeRows warns of the rows that an accepted command would lose, and of a refusal once the waiting commands have taken effect.
func (r *reviewer) judgeRows(command int, tried client.Tried) {
	if r.stops(command) {
		return
	}
	lines := words.Each(tried.Now.Rows, func(row api.RefusedRow) string {
		return fmt.Sprintf("the cluster would refuse row %d, and record the others: %s", row.Position+1, words.Problem(r.money(), row.Refusal))
	})
	for _, line := range words.FirstOf(lines, words.ShownProblems) {
		r.add(Warning, "%s", line)
	}
	if later := tried.AfterDelay; later != nil && later.Refusal != nil && tried.Now.Refusal == nil {
		r.add(Caution, "once the commands that wait for the admins' delay have taken effect, the cluster would refuse this: %s", words.Problem(r.money(), later.Refusal))
	}
}

func (r *reviewer) causeOf(ctx context.Context, command int, refusal *api.Problem) string {
	cause := ""
	if r.row.cause != nil {
		cause = r.row.cause(r, ctx, r.list[command])
	}
	return cmp.Or(cause, words.Problem(r.money(), refusal))
}

// endsWaiting reports whether the last signature of a posted command is given although the cluster refuses it. An
// activation that comes before its turn is kept, since it passes once the rules before it are active.
func (r *reviewer) endsWaiting(ctx context.Context, command int) bool {
	if !r.last || r.Goal != ToPost || r.Author {
		return false
	}
	c := r.list[command]
	return c.Type != fsm.TypeRaiseRules || r.skippedRules(ctx, c) == ""
}

// signsWithDeadKey reports whether a key of this run has ended.
func (r *reviewer) signsWithDeadKey(ctx context.Context) bool {
	keys, _ := client.ReadAll(ctx, r.Node, api.GetKeys, nil) // without them, the trial stands
	return slices.ContainsFunc(keys, func(k api.Key) bool {
		return !k.Live && slices.ContainsFunc(r.Keys, func(id envelope.KeyID) bool { return id.String() == k.Key })
	})
}

// passesAfterPosted reports whether the cluster would accept a command after the other posted ones.
func (r *reviewer) passesAfterPosted(ctx context.Context, command int) bool {
	before := slices.Clone(r.Earlier)
	for p := range r.otherPosted(ctx) {
		before = append(before, p.Command)
	}
	if len(before) == len(r.Earlier) {
		return false
	}
	tried, err := r.tryAfter(ctx, before)
	return err == nil && tried[command].Now.Refusal == nil
}

// notTried returns the line for a signer whose commands no node has tried, or "".
func (r *reviewer) notTried() string {
	if r.untried == nil || r.Goal == ToFile && len(r.Keys) == 0 {
		return ""
	}
	if r.Node == nil && r.row.replaces != nil { // the changes say it
		return ""
	}
	return "  NOT COMPARED with the state of the cluster, because " + words.Reason(r.untried) + ". The cluster may refuse it.\n"
}

// adminsAfter returns how many admins could sign after a command, and how many would have to.
func (r *reviewer) adminsAfter(c *fsm.Command) (admins, threshold int) {
	admins, threshold = len(r.admins.Admins), int(r.admins.Threshold)
	if b, is := c.Body().(*fsm.SetAdminRules); is {
		threshold = int(b.Threshold)
	} else if slices.Contains(r.admins.Admins, c.Body().(*fsm.RevokePrincipal).Principal) {
		admins--
	}
	return admins, threshold
}

func (r *reviewer) tooFewAdmins(_ context.Context, c *fsm.Command) string {
	admins, threshold := r.adminsAfter(c)
	if len(r.admins.Admins) == 0 || admins >= threshold { // the first: the node has not named them
		return ""
	}
	return fmt.Sprintf("%s could sign, and the threshold would be %d: first register another admin, or choose a lower threshold with tallyvault admin rules",
		phrase.Count(uint64(admins), "admin"), threshold)
}

func (r *reviewer) allAdminsNeeded(context.Context) error {
	if admins, threshold := r.adminsAfter(r.list[0]); admins > 0 && admins == threshold {
		r.add(Warning, "every admin is then needed for each decision, so nobody can decide while one is away or has lost a key")
	}
	return nil
}
