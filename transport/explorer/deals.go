package explorer

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// deals is the part that the pages of a provider and a payer share: agreements, and everything about the bank.
type deals struct {
	Agreements     []api.Agreement
	MoreAgreements string // address of the list of all, if there are more
	Address        string // the registered payout account
	Owes           string // the sum of Owed
	Owed           []api.Withdrawal
	Transfers      []api.Withdrawal     // the newest first
	Delayed        []api.WaitingCommand // about the account
}

func (v *visit) deals(f frame, kind, name string) deals {
	id, account := kind+"/"+name, v.account(kind, name)
	agreed := newer(v, api.GetAgreements, stale(kind, name, "limit", "20"))
	out := deals{Agreements: agreed.Agreements, Address: account.PayoutAddress, Owes: account.OwedPayouts}
	if agreed.Next != "" {
		out.MoreAgreements = f.Link("/agreements?" + url.Values{kind: {name}}.Encode())
	}
	if f.Some(out.Owes) {
		all := read(v, api.GetOwedPayouts, stale("limit", "1000")).Withdrawals
		out.Owed = slices.DeleteFunc(all, func(w api.Withdrawal) bool { return w.Account != id })
	}
	out.Transfers = newer(v, api.GetWithdrawals, stale("account", id, "limit", "5")).Withdrawals
	out.Delayed = slices.DeleteFunc(newer(v, api.GetAdminRules, stale()).Waiting, func(w api.WaitingCommand) bool { return w.Account != id })
	return out
}

// account reads the account of a provider or a payer.
func (v *visit) account(kind, name string) api.Account {
	found := newer(v, (explainName+"/{owner}").Of(api.KindAccount, kind, name), stale())
	return *cmp.Or(found.Account, new(api.Account))
}

// Corrections returns the rows of corrections among owed payouts.
func (frame) Corrections(owed []api.Withdrawal) []api.Withdrawal {
	return slices.DeleteFunc(slices.Clone(owed), func(w api.Withdrawal) bool { return w.Correction == nil })
}

// GoneFromBank returns the lost payouts and debits among owed payouts.
func (frame) GoneFromBank(owed []api.Withdrawal) []api.Withdrawal {
	return slices.DeleteFunc(slices.Clone(owed), func(w api.Withdrawal) bool { return w.Correction != nil })
}

// Owner names the owner of the money of a withdrawal.
func (f frame) Owner(w api.Withdrawal) string {
	_, id, _ := strings.Cut(w.Account, "/")
	return cmp.Or(w.DisplayName, id, "the "+w.Account)
}

// Doubt is a sentence about an address or an invoice that an admin must check before a transfer, or "". Only those who read
// everything get it.
func (f frame) Doubt(w api.Withdrawal) string {
	if !f.Reader.Everything {
		return ""
	}
	return sentence.Of(strings.Join(waiting.TransferWarnings(w), "; "))
}
