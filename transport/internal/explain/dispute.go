package explain

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
)

func explainDispute(s state, market string, number uint64) (*api.Explanation, error) {
	name := fsm.NumberKey(market, number)
	found, err := query.Dispute(s.State, s.reader, &query.NumberedInput{Market: market, Number: query.Decimal(number)})
	if err != nil {
		return nil, err
	}
	d := found.Dispute
	if d.Correction {
		return explainCorrection(s, d), nil
	}
	m, _ := s.Oracle().Meter(d.Meter)
	out := &api.Explanation{
		Status: d.Status, Dispute: &d, Runbook: disputesRunbook,
		Related: []string{api.KindSettlement + "/" + fsm.NumberKey(market, uint64(d.Settlement)), api.KindMeter + "/" + d.Meter},
		Sentence: fmt.Sprintf("Dispute %s: %s disputes %s of settlement %s, which cost %s", name, s.Called(d.Opener), unitsOf(s, m, uint64(d.Units)),
			fsm.NumberKey(market, uint64(d.Settlement)), s.Amount(d.Gross)),
	}
	if s.Oracle().Series(market).Exists() {
		set, err := query.Settlement(s.State, s.reader, &query.NumberedInput{Market: market, Number: query.Decimal(uint64(d.Settlement))})
		if err != nil {
			return nil, err
		}
		out.Sentence += meanText(s, market, set.ToMeasuredAt, uint64(*set.UnitPrice))
	}
	if live, open := s.Oracle().Dispute(market, number); open {
		addWait(out, "; it ", decisionWait(s, live))
	} else {
		out.Sentence += fmt.Sprintf("; %s by %s, with %s", d.Status, d.EndedBy, returned(s, m, d))
	}
	if last := d.Receipts[len(d.Receipts)-1]; d.Status != fsm.DisputeOpen { // an open one has no final result
		awaitFinality(s, out, uint64(last.Leaf), query.ReceiptTime(query.BodyOf(&last)))
	}
	return out, addMoney(s, out, market, uint64(d.Settlement))
}

// returned describes what an ended dispute returned to its opener.
func returned(s state, m oracle.Meter, d api.Dispute) string {
	if d.Reason == oracle.WronglyExcluded {
		return unitsOf(s, m, uint64(d.Upheld)) + " settled after all"
	}
	return s.Sum(d.Refund) + " refunded"
}

const disputesRunbook = "runbooks/disputes.md"

// decisionWait returns who can end a dispute, and until when.
func decisionWait(s state, d oracle.Dispute) api.Wait {
	w := s.until(api.Wait{For: api.WaitDispute, Who: adminsOf(s), Do: "decide it: tallyvault dispute resolve --help"}, s.WindowEnd(d.Market, d.Ends), "it is dismissed, and the bond is returned")
	var missing []string
	if !d.ProviderAgrees {
		missing, w.Who = append(missing, s.Called(d.Provider)), append(w.Who, genesis.RoleProvider+"/"+d.Provider)
	}
	if !d.PayerAgrees {
		missing, w.Who = append(missing, s.Called(d.Payer)), append(w.Who, genesis.RolePayer+"/"+d.Payer)
	}
	standing := "open"
	if s.Height() >= d.Overdue {
		standing = "overdue"
	} else {
		w.Then = fmt.Sprintf("a decision is due by height %d (%s); after that, %s", d.Overdue, s.inBlocks(d.Overdue), w.Then)
	}
	w.Sentence = fmt.Sprintf("is %s, and waits for %s to agree or for %s to decide; without that, it is dismissed in %s",
		standing, strings.Join(missing, " and "), s.enoughAdmins(), phrase.About(*w.AboutMs))
	return w
}
