package explorer

import (
	"net/http"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

type disputeView struct {
	Frame   frame
	Dispute api.Dispute
	Wait    *api.Wait // for a decision; nil once there is one
	Unit    string
	Posted  bool // a decision waits for signatures
	height  api.Uint64
	at      int64 // the time of that height
}

func disputePage(v *visit) any {
	market, number := v.request.PathValue("market"), v.request.PathValue("number")
	f := v.frame("Markets", "Dispute "+market+"/"+number)
	why := read(v, (explainName+"/{number}").Of(api.KindDispute, market, number), stale())
	if why.Dispute == nil {
		v.fail(&api.Problem{Status: http.StatusNotFound, Cause: "There is no such dispute.", Recovery: "The page of the market lists its disputes."})
		return nil
	}
	out := disputeView{Frame: f, Dispute: *why.Dispute, height: why.Height, at: why.Now}
	if i := slices.IndexFunc(why.Waits, func(w api.Wait) bool { return w.For == api.WaitDispute }); i >= 0 {
		out.Wait = &why.Waits[i]
	}
	v.meterWithParties(out.Dispute.Meter)
	out.Unit = v.unit(market)
	out.Posted = f.isProposed(f.Pending, api.KindDispute, market+"/"+number)
	return out
}

// Headline says who disputes, or who was right.
func (d disputeView) Headline() string {
	if d.Dispute.Correction {
		return d.correctionHeadline()
	}
	opener, amount := d.Frame.Person(d.Dispute.Opener), d.Frame.Amount(d.Dispute.Gross)
	switch d.Dispute.Status {
	case fsm.DisputeOpen:
		return opener + " disputes " + amount + "."
	case fsm.DisputeUpheld:
		if d.Dispute.Upheld < d.Dispute.Units {
			return opener + " was right about " + d.Frame.Units(d.Dispute.Upheld, d.Dispute.Decimals, d.Unit) + ", a part of the disputed " + amount + "."
		}
		return opener + " was right about " + amount + "."
	}
	return opener + " was not right about " + amount + "."
}

func (d disputeView) correctionHeadline() string {
	provider, payer := d.Frame.Person(d.Dispute.Provider), d.Frame.Person(d.Dispute.Payer)
	switch amount := d.Frame.Amount(d.Dispute.Gross); d.Dispute.Status {
	case fsm.DisputeOpen:
		return provider + " owes " + amount + " to " + payer + " for a correction."
	case fsm.DisputeUpheld:
		return provider + " paid " + amount + " back to " + payer + " for a correction."
	default:
		return "The admins dropped a correction of " + amount + "."
	}
}

// Reference is the reference under which a correction is owed.
func (d disputeView) Reference() string {
	return treasury.Correction{Market: d.Dispute.Market, Dispute: uint64(d.Dispute.Number)}.Reference()
}

// PlainGross is the amount as a command line takes it.
func (d disputeView) PlainGross() string { return d.Frame.money.Plain(d.Dispute.Gross) }

// Claim is the opener's reason.
func (d disputeView) Claim() string { return sentence.Capital(fsm.DisputeClaim(d.Dispute.Reason)) }

// Receipts lists the receipts of the dispute itself, which both parties may read. Others state a fine.
func (d disputeView) Receipts() []api.Receipt {
	return slices.DeleteFunc(slices.Clone(d.Dispute.Receipts), func(r api.Receipt) bool { return r.Kind != fsm.KindDispute })
}

// Missing lists the parties that can still agree with the opener.
func (d disputeView) Missing() []string {
	return slices.DeleteFunc([]string{d.Dispute.Provider, d.Dispute.Payer}, func(party string) bool { return slices.Contains(d.Dispute.Agreed, party) })
}

// MayAgree reports whether the page has the form with which a party agrees.
func (d disputeView) MayAgree() bool {
	return d.Frame.Token != "" && slices.Contains(d.Missing(), d.Frame.Reader.Principal)
}

// At estimates when a later height is reached, from the wait for a decision. It returns 0 for the past.
func (d disputeView) At(height api.Uint64) int64 {
	w := d.Wait
	if w == nil || w.Blocks == nil || w.AboutMs == nil || *w.Blocks == 0 || height <= d.height {
		return 0
	}
	return d.at + int64(float64(height-d.height)*float64(*w.AboutMs)/float64(*w.Blocks))
}

// Ending says who ended the dispute.
func (d disputeView) Ending() string {
	return map[string]string{"agreement": "Provider and payer agreed", "decision": "The admins decided", "silence": "Nobody decided in time"}[d.Dispute.EndedBy]
}
