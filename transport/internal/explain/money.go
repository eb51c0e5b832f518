package explain

import (
	"errors"
	"fmt"
	"math/big"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

func explainSettlement(s state, market string, number uint64) (*api.Explanation, error) {
	name := fsm.NumberKey(market, number)
	found, err := query.Settlement(s.State, s.reader, &query.NumberedInput{Market: market, Number: query.Decimal(number)})
	if err != nil {
		return nil, err
	}
	set := found.Settlement
	out := &api.Explanation{
		Status: set.Status, Settlement: &set,
		Related: []string{
			api.KindReading + "/" + fsm.NumberKey(market, uint64(set.LastReading)),
			api.KindMeter + "/" + set.Meter, api.KindProvider + "/" + set.Provider,
		},
		Sentence: fmt.Sprintf("Settlement %s of %s, %s%s net to %s and %s fee, ", name, set.Meter, coverText(s, set), s.Amount(set.Net), s.Called(set.Provider), s.Sum(set.Fee)),
	}
	if live, open := s.Oracle().Settlement(market, number); open {
		w, err := settlementWait(s, live)
		if err != nil {
			return out, err
		}
		addWait(out, "", w)
	} else {
		out.Sentence += "is released: the net amount is available to " + s.Called(set.Provider)
		if set.Rehearsal {
			out.Sentence = fmt.Sprintf("Settlement %s of %s was a rehearsal and has ended: no money moved", name, set.Meter)
		}
	}
	if set.Refunded != "" {
		out.Sentence += fmt.Sprintf("; after disputes, %s of its price went back to %s", s.Sum(set.Refunded), s.Called(set.Payer))
	}
	if set.Corrected != "" {
		out.Sentence += fmt.Sprintf("; corrections have taken back %s of its price since", s.Amount(set.Corrected))
	}
	last := set.Receipts[len(set.Receipts)-1]
	awaitFinality(s, out, uint64(last.Leaf), query.ReceiptTime(query.BodyOf(&last)))
	if set.Restores == 0 {
		m, _ := s.Oracle().Meter(set.Meter)
		err = addGaps(s, out, m, set.FromMeasuredAt, set.ToMeasuredAt, uint64(set.Receipts[0].Leaf))
	}
	return out, errors.Join(err, addCut(s, out, market, number, set.Meter))
}

// addMoney adds to an explanation that leads to a settlement what the settlement's money waits for, if
// anything. It comes last, as its own sentence.
func addMoney(s state, out *api.Explanation, market string, number uint64) error {
	set, open := s.Oracle().Settlement(market, number)
	if !open {
		return nil
	}
	w, err := settlementWait(s, set)
	if err != nil {
		return err
	}
	name := fsm.NumberKey(market, number)
	w.Object = api.KindSettlement + "/" + name
	addWait(out, ". Settlement "+name+" ", w)
	return nil
}

// coverText describes the readings of a settlement, if there are several, its mean price and its excluded units.
func coverText(s state, set api.Settlement) string {
	text := ""
	if set.Readings > 1 {
		text = fmt.Sprintf("for %s, ", phrase.Count(uint64(set.Readings), "reading"))
	}
	m, _ := s.Oracle().Meter(set.Meter)
	if set.MeanPrice {
		text += unitsOf(s, m, uint64(*set.Delta)) + meanText(s, set.Market, set.ToMeasuredAt, uint64(*set.UnitPrice)) + ", "
	}
	if set.ExcludedAfter > set.ExcludedBefore {
		text += fmt.Sprintf("without %s that oracles excluded, ", unitsOf(s, m, uint64(set.ExcludedAfter-set.ExcludedBefore)))
	}
	return text
}

// settlementWait returns what an unreleased settlement is waiting for.
func settlementWait(s state, set oracle.Settlement) (api.Wait, error) {
	if set.Released || set.Suspended {
		w := api.Wait{For: api.WaitDispute, Who: adminsOf(s), Do: "decide its disputes: tallyvault dispute resolve --help"}
		w.Sentence = "is released, except for a part that is disputed"
		if set.Suspended {
			w.Sentence = "waits for the end of a dispute before its payer must pay"
		}
		return w, nil
	}
	if set.ReleaseHeight > 0 {
		return windowWait(s, set), nil
	}
	// fundsWait walks over the settlements that the same payer owed earlier. There are at
	// most as many as open settlements.
	_, settlements := s.Oracle().CountOpen()
	if err := s.ChargeRows(settlements); err != nil {
		return api.Wait{}, err
	}
	w := fundsWait(s, set)
	if !s.reader.ReadsAccount(treasury.Payer(set.Payer)) && w.Do != "" {
		// The amounts would show the payer's balance and what it owes to others.
		w.Need, w.Have, w.Short, w.Unit = "", "", "", ""
		w.Sentence = fmt.Sprintf("is receivable: payer %s lacks money; %s, resolves this", s.Called(set.Payer), s.deposit(treasury.Payer(set.Payer)))
	}
	return w, nil
}

// windowWait returns the wait of a held settlement. After a recovery it ends later than the receipt states.
func windowWait(s state, set oracle.Settlement) api.Wait {
	release := s.ReleaseHeight(set)
	w := s.until(api.Wait{For: api.WaitWindow, Who: []string{}}, release, "its amounts become available, and a receipt is written")
	ends := fmt.Sprintf("ends at height %d (%s)", release, s.inBlocks(release))
	switch {
	case set.Rehearsal:
		w.Then = "it ends, and a receipt is written; no money moves"
		w.Sentence = "is a rehearsal that " + ends + ": all steps run, but no money moves"
	case set.Restores == 0 && s.RecoveryPaused() && s.WindowEnd(set.Market, 0) > 0:
		w.Who, w.Do = adminsOf(s), "end the pause of the recovery: "+query.RecoveryRunbook
		w.Sentence = "is held until one dispute window after the pause of the recovery; if the admins end the pause now, that window " + ends
	case release > set.ReleaseHeight:
		w.Sentence = "is held for one more dispute window because of a recovery; that window " + ends + ", and no action is needed"
	case s.Oracle().Reclaimable(set, 0) > 0:
		w.Sentence = "is held until its dispute window " + ends + "; until then the provider can dispute its excluded units"
	default:
		w.Sentence = "is held until its dispute window " + ends + "; no action is needed"
	}
	if set.Disputes > 0 {
		w.Sentence += fmt.Sprintf("; %s of it are disputed", s.Amount(set.Disputed.Gross.String()))
	}
	return w
}

// fundsWait returns how much money the payer lacks. Receivables are paid in order and in
// full, so the sum includes those before this one, and the payouts and debits that the payer owes.
func fundsWait(s state, set oracle.Settlement) api.Wait {
	account := treasury.Payer(set.Payer)
	owed := s.Book().Owed(account)
	need := s.Reserved(set.Payer).Add(owed).Big() // receivables are in no account, so their sum can exceed 128 bits
	before := uint64(0)
	s.Receivables(set.Payer, func(market string, number uint64) bool {
		other, _ := s.Oracle().Settlement(market, number)
		need.Add(need, other.Rest().Gross.Big())
		if market == set.Market && number == set.Number {
			return false
		}
		before++
		return true
	})
	w := depositWait(s, account, need)
	if w.Short == "0" {
		w.Who, w.Do = []string{}, ""
		w.Sentence = fmt.Sprintf("is receivable: %s now has enough money, and the next log entries pay %s", account, phrase.Count(before+1, "settlement"))
		return w
	}
	w.Sentence = fmt.Sprintf("is receivable: payer %s lacks %s", s.Called(set.Payer), s.Amount(w.Short))
	if before > 0 {
		w.Sentence += fmt.Sprintf(", which includes %s before this one", phrase.Count(before, "settlement"))
	}
	if !owed.IsZero() {
		w.Sentence += ", since it also owes " + s.Amount(owed.String()) + " for payouts or debits"
	}
	w.Sentence += "; " + s.deposit(account) + ", resolves this"
	return w
}

// depositWait returns the wait for money that an account lacks, without its sentence.
func depositWait(s state, id treasury.AccountID, need *big.Int) api.Wait {
	have := waiting.Balance(s.View, id).Big()
	w := api.Wait{For: api.WaitFunds, Who: adminsOf(s), Do: "record " + s.deposit(id), Unit: treasury.Asset, Need: need.String(), Have: have.String(), Short: "0"}
	if id != treasury.Treasury {
		w.Who = append(w.Who, string(id)) // the owner transfers the money, and the admins record it
	}
	if need.Cmp(have) > 0 {
		w.Short = new(big.Int).Sub(need, have).String()
	}
	return w
}

// deposit names the command that gives an account money.
func (s state) deposit(id treasury.AccountID) string {
	return fmt.Sprintf("a deposit to %s, signed by %s", id, s.enoughAdmins())
}

// enoughAdmins writes the threshold that is in force: "2 admins".
func (s state) enoughAdmins() string { return phrase.Count(uint64(s.AdminRules().Threshold), "admin") }

// maxNamed limits how many principals an explanation lists.
const maxNamed = 64

// adminsOf lists the admins who can sign now, as role/name.
func adminsOf(s state) []string { return s.withRoles(s.admins()) }

func (s state) admins() (names []string) {
	s.Principals("", func(p fsm.Principal) bool {
		if p.Role == genesis.RoleAdmin && s.LiveKeys(p.Name, p.Role) > 0 {
			names = append(names, p.Name)
		}
		return len(names) < maxNamed
	})
	return names
}

// withRoles writes principals as role/name.
func (s state) withRoles(names []string) []string {
	out := []string{}
	for _, name := range names {
		p, _ := s.Principal(name)
		out = append(out, p.Role+"/"+name)
	}
	return out
}

func explainProvider(s state, name string) (*api.Explanation, error) {
	p, known := s.Oracle().Provider(name)
	if !known || !s.reader.Is(name) {
		return nil, query.Missing(oracle.KindProvider, name)
	}
	position, err := query.PositionOf(s.State, p, query.Cursor{}, 0)
	if err != nil {
		return nil, err
	}
	shown := query.ProviderOf(s.State, p)
	out := &api.Explanation{Status: "active", Provider: &shown}
	if !p.Active {
		out.Status = fsm.ProviderSuspended
	}
	t := position.Totals
	out.Sentence = fmt.Sprintf("Provider %s is %s; %s available, %s held until dispute windows end, %s receivable from payers who lack money, %s for readings that are not settled yet (details: GET %s)",
		s.Called(name), out.Status, s.Amount(t.Available), s.Sum(t.Held), s.Sum(t.Receivable), s.Sum(t.Unsettled), api.GetProviderPosition.Of(name))
	for _, part := range [][2]string{{t.Disputed, "disputed"}, {t.Refunded, "refunded after disputes"}, {t.Fined, "fined"}, {t.FinesOwed, "owed for fines"}} {
		if part[0] != "0" {
			out.Sentence += fmt.Sprintf("; %s %s", s.Sum(part[0]), part[1])
		}
	}
	for _, m := range position.Markets {
		if m.NextRelease != nil {
			release := s.WindowEnd(m.Market, uint64(*m.NextRelease))
			w := s.until(api.Wait{For: api.WaitWindow, Who: []string{}, Unit: position.Asset, Have: m.Held}, release, "the first of the provider's held settlements in this market is released")
			w.Sentence = fmt.Sprintf("market %s: %s held, the first part until height %d (%s)", m.Market, s.Sum(m.Held), release, s.inBlocks(release))
			out.Waits = append(out.Waits, w)
		}
	}
	if !p.Active {
		err = explainSuspension(s, name, out)
	}
	if s.LiveKeys(name, genesis.RoleProvider) == 0 {
		out.Sentence += "; it has no active key and cannot send readings until the admins register one"
	}
	addAccount(s, out, treasury.Provider(name))
	addAgreements(s, out, func(a oracle.Agreement) bool { return a.Provider == name })
	return out, err
}

// explainSuspension adds to the explanation of a suspended provider who suspended it, why, and the
// way back.
func explainSuspension(s state, provider string, out *api.Explanation) error {
	w := api.Wait{
		For: api.WaitReadmission, Who: adminsOf(s),
		Do: fmt.Sprintf("readmit it, signed by %s: tallyvault provider readmit %s --reason TEXT --post", s.enoughAdmins(), phrase.Quote(provider)),
	}
	w.Sentence = "its new readings are refused until the admins " + w.Do
	change, err := query.LastProviderChange(s.State, provider)
	if change != nil {
		w.Sentence = fmt.Sprintf("%s suspended it on %s (%+q), and %s", strings.Join(change.Signers, " and "), query.TimeText(change.At), change.Reason, w.Sentence)
	}
	addWait(out, "; ", w)
	return err
}
