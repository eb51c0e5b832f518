package review

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// sentWithdrawals returns the withdrawals whose transfers have no result, and pass a test.
func (r *reviewer) sentWithdrawals(ctx context.Context, wanted func(api.Withdrawal) bool) ([]api.Withdrawal, error) {
	list, err := client.ReadAll(ctx, r.Node, api.GetWithdrawals, url.Values{"state": {treasury.Sent.String()}})
	return slices.DeleteFunc(list, func(w api.Withdrawal) bool { return !wanted(w) }), err
}

// withdrawalsToTake returns the withdrawals whose transfers are in the takes under review.
func (r *reviewer) withdrawalsToTake(ctx context.Context) ([]api.Withdrawal, error) {
	named := map[string]bool{}
	for _, b := range bodies[fsm.TakeTransfers](r) {
		for _, reference := range b.References {
			named[payouts.Normal(reference)] = true
		}
	}
	return r.sentWithdrawals(ctx, func(w api.Withdrawal) bool { return named[payouts.Normal(w.Reference)] })
}

// guardTakes holds back the take of a transfer for which a result is posted. If that is paid, the bank has the transfer
// already. If it is failed, its approval would let the admins repeat a transfer that is then on its way. An undecided
// debit in a posted statement holds it back like a recorded one.
func (r *reviewer) guardTakes(ctx context.Context) error {
	posted, err := PostedStatements(ctx, r.Node)
	if err != nil {
		return err
	}
	own, err := r.withdrawalsToTake(ctx)
	if err != nil {
		return err
	}
	level := Caution
	if r.Goal >= ToCheck {
		level = Hold
	}
	for p, other := range r.otherPosted(ctx, fsm.TypeRecordPayout, fsm.TypeRecordStatement) {
		ended := withdrawalsWithResult(other)
		if at := slices.IndexFunc(own, func(w api.Withdrawal) bool { return ended[w.ID] }); at >= 0 && !p.DeclinedBy(r.inbox.Reader) {
			r.add(level, "a posted %s (signed by %s) has a RESULT for the transfer %s. Approve or decline that first: tallyvault command show %s",
				other.Name(), signersOf(p), quoted.Text(own[at].Reference), phrase.Quote(ShortID(p.Command)))
			own = slices.DeleteFunc(own, func(w api.Withdrawal) bool { return ended[w.ID] })
		}
	}
	books := payouts.Books{Money: r.money(), Posted: posted}
	for _, w := range own {
		if f, found := books.PostedDebit(w); found {
			r.add(level, "the transfer %s: %s", quoted.Text(w.Reference), f)
		}
	}
	if isRefusal(r.inboxErr) {
		return nil
	}
	return r.inboxErr
}

// withdrawalsWithResult returns the IDs of the withdrawals for which a command records the bank's result.
func withdrawalsWithResult(c *fsm.Command) map[string]bool {
	ids := map[string]bool{}
	switch b := c.Body().(type) {
	case *fsm.RecordPayout:
		for _, row := range words.ResultRows(b) {
			ids[fsm.Identity(row.Withdrawal).String()] = true
		}
	case *fsm.RecordStatement:
		for _, line := range b.Lines {
			for _, k := range line.Bookings {
				if treasury.BookingKind(k.Kind).IsResult() {
					ids[fsm.Identity(k.Withdrawal).String()] = true
				}
			}
		}
	}
	return ids
}

// takeOvers names the other admins whose transfers the signer takes.
func (r *reviewer) takeOvers(ctx context.Context) error {
	replaced := map[fsm.Take]bool{}
	for _, b := range bodies[fsm.TakeTransfers](r) {
		if b.Replaces != nil {
			replaced[*b.Replaces] = true
		}
	}
	if len(replaced) == 0 {
		return nil
	}
	signer, err := r.signersKey(ctx)
	if err != nil {
		return err
	}
	list, err := r.withdrawalsToTake(ctx)
	for _, group := range words.GroupBy(list, takeOf) {
		if take := takeOf(group[0]); replaced[take] && take.By != signer.Principal {
			r.add(Caution, "this takes over %s. If the bank gets that document too, the money is PAID TWICE. Tell %s to delete it.%s",
				takenWords(group), take.By, r.atStakeIn(group))
		}
	}
	return err
}

// olderPrograms warns at the activation of takes that an older CLI ignores them. A new cluster, which is at the first
// protocol version and has no withdrawal, has no older programs.
func (r *reviewer) olderPrograms(ctx context.Context) error {
	raises := bodies[fsm.RaiseRules](r)
	at := slices.IndexFunc(raises, func(b *fsm.RaiseRules) bool {
		return b.Rules == words.RulesNeeded(&fsm.TakeTransfers{}) && b.Release != ""
	})
	if at < 0 {
		return nil
	}
	status, _, err := r.readCommittee(ctx)
	if err != nil || status.Rules.Active >= raises[at].Rules {
		return err
	}
	if status.Rules.Active == fsm.OldestRules().Number {
		first, err := client.Read(ctx, r.Node, api.GetWithdrawals, url.Values{"limit": {"1"}})
		if err != nil || len(first.Withdrawals) == 0 {
			return err
		}
	}
	r.add(Warning, "every admin needs a CLI of release %s or a newer one. An older CLI does not see who has taken a transfer, "+
		"and writes it into a second file for the bank.", phrase.Escape(raises[at].Release))
	return nil
}

// olderThanTakes names the transfers that got their references before the cluster recorded takes. Another admin can
// have a file with them, although they are not taken.
func (r *reviewer) olderThanTakes(ctx context.Context) error {
	list, err := r.withdrawalsToTake(ctx)
	if list = slices.DeleteFunc(list, func(w api.Withdrawal) bool { return !w.NotTaken }); err != nil || len(list) == 0 {
		return err
	}
	version := words.RulesNeeded(&fsm.TakeTransfers{})
	about := url.Values{"about": {fmt.Sprint("protocol ", version)}}
	activation, _ := client.Read(ctx, r.Node, api.GetReceiptList, about) // a failed read keeps the caution
	if list = slices.DeleteFunc(list, func(w api.Withdrawal) bool { return !w.MayPrecede(activation) }); len(list) > 0 {
		r.add(Caution, "%s may be older than protocol version %d, so another admin can have a file or list without a take. "+
			"Ask the other admins before you give this to the bank, or the money may be PAID TWICE.%s", transferWords(list), version, r.atStakeIn(list))
	}
	return nil
}

// failedResults is [reviewer.failedAfterTake] for record_payout.
func (r *reviewer) failedResults(ctx context.Context) error {
	var failed [][32]byte
	for _, b := range bodies[fsm.RecordPayout](r) {
		for _, row := range words.ResultRows(b) {
			if row.Result == treasury.Failed.String() && !row.IsLost() {
				failed = append(failed, row.Withdrawal)
			}
		}
	}
	return r.failedAfterTake(ctx, failed)
}

// failedAfterTake names the admins who have the transfers of withdrawals that are to be recorded as failed. A take can
// be newer than the posted result, and a failed transfer can be made again.
func (r *reviewer) failedAfterTake(ctx context.Context, failed [][32]byte) error {
	if len(failed) == 0 {
		return nil
	}
	ids := words.Each(failed, func(id [32]byte) string { return fsm.Identity(id).String() })
	list, err := r.sentWithdrawals(ctx, func(w api.Withdrawal) bool { return w.TakenBy != "" && slices.Contains(ids, w.ID) })
	for _, group := range words.GroupBy(list, takeOf) {
		r.add(Caution, "this records as failed %s. Sign only if the bank has rejected or returned that, or %s confirms that it will never get it. "+
			"Otherwise a retry PAYS TWICE.%s", takenWords(group), group[0].TakenBy, r.atStakeIn(group))
	}
	return err
}

func takeOf(w api.Withdrawal) fsm.Take { return fsm.Take{By: w.TakenBy, Document: w.Document} }

// takenWords describes transfers that have one take.
func takenWords(group []api.Withdrawal) string {
	return transferWords(group) + ", " + group[0].TakeClause()
}

func transferWords(list []api.Withdrawal) string {
	if len(list) == 1 {
		return "the transfer " + quoted.Text(list[0].Reference)
	}
	return phrase.Count(uint64(len(list)), "transfer")
}

func (r *reviewer) atStakeIn(list []api.Withdrawal) string {
	amounts := words.Each(list, func(w api.Withdrawal) string { return w.Amount })
	if decimal.Check(amounts...) != nil {
		return ""
	}
	return words.AtStake(r.money(), decimal.MustSum(amounts...))
}
