package explain

import (
	"fmt"
	"math/big"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

func explainSettlement(s state, r rights.Reader, name string) (api.Explanation, error) {
	market, number, err := numberedName(s, name)
	if err != nil {
		return api.Explanation{}, err
	}
	in := query.NumberedInput{Market: market, Number: query.Decimal(number)}
	found, err := query.Settlement(s.State, r, &in)
	if err != nil {
		return api.Explanation{}, err
	}
	set := found.Settlement
	out := api.Explanation{
		Status: set.Status, Settlement: &set,
		Related: []string{
			api.KindReading + "/" + fsm.NumberKey(market, uint64(set.LastReading)),
			api.KindMeter + "/" + set.Meter, api.KindProvider + "/" + set.Provider,
		},
		Sentence: fmt.Sprintf("Settlement %s of %s, %s%s net to %s and %s fee, ", name, set.Meter, coverText(s, set), s.Amount(set.Net), s.Called(set.Provider), s.Sum(set.Fee)),
	}
	if live, open := s.Oracle().Settlement(market, number); open {
		w, err := settlementWait(s, r, live)
		if err != nil {
			return out, err
		}
		out.Waits, out.Sentence = append(out.Waits, w), out.Sentence+w.Sentence
	} else {
		out.Sentence += "is released: the net amount is available to " + s.Called(set.Provider)
		if set.Rehearsal {
			out.Sentence = fmt.Sprintf("Settlement %s of %s was a rehearsal and has ended: no money moved", name, set.Meter)
		}
	}
	if set.Refunded != "" {
		out.Sentence += fmt.Sprintf("; after disputes, %s of its price went back to %s", s.Sum(set.Refunded), s.Called(set.Payer))
	}
	last := set.Receipts[len(set.Receipts)-1]
	awaitFinality(s, &out, uint64(last.Leaf), query.ReceiptTime(last.Body))
	return out, nil
}

// addMoney adds to an explanation that leads to a settlement what the settlement's money waits for, if
// anything. It comes last, as its own sentence.
func addMoney(s state, r rights.Reader, out *api.Explanation, market string, number uint64) error {
	set, open := s.Oracle().Settlement(market, number)
	if !open {
		return nil
	}
	w, err := settlementWait(s, r, set)
	if err != nil {
		return err
	}
	name := fsm.NumberKey(market, number)
	w.Object = api.KindSettlement + "/" + name
	out.Waits, out.Sentence = append(out.Waits, w), out.Sentence+". Settlement "+name+" "+w.Sentence
	return nil
}

// coverText describes the readings of a settlement, if there are several, and its excluded units.
func coverText(s state, set api.Settlement) string {
	text := ""
	if set.Readings > 1 {
		text = fmt.Sprintf("for %s, ", phrase.Count(uint64(set.Readings), "reading"))
	}
	if set.ExcludedAfter > set.ExcludedBefore {
		m, _ := s.Oracle().Meter(set.Meter)
		text += fmt.Sprintf("without %s that oracles excluded, ", unitsOf(s, m, uint64(set.ExcludedAfter-set.ExcludedBefore)))
	}
	return text
}

// settlementWait returns what an unreleased settlement is waiting for.
func settlementWait(s state, r rights.Reader, set oracle.Settlement) (api.Wait, error) {
	if set.Released || set.Suspended {
		w := api.Wait{For: api.WaitDispute, Who: adminsOf(s), Do: "decide its disputes: tallyvault dispute resolve"}
		w.Sentence = "is released, except for a part that is disputed"
		if set.Suspended {
			w.Sentence = "waits for the end of a dispute before its payer must pay"
		}
		return w, nil
	}
	if set.ReleaseHeight > 0 {
		w := s.until(api.Wait{For: api.WaitWindow, Who: []string{}}, set.ReleaseHeight, "its amounts become available, and a receipt is written")
		w.Sentence = fmt.Sprintf("is held until its dispute window ends at height %d (%s); no action is needed", set.ReleaseHeight, s.inBlocks(set.ReleaseHeight))
		if set.Rehearsal {
			w.Then = "it ends, and a receipt is written; no money moves"
			w.Sentence = fmt.Sprintf("is a rehearsal that ends at height %d (%s): all steps run, but no money moves", set.ReleaseHeight, s.inBlocks(set.ReleaseHeight))
		}
		if set.Disputes > 0 {
			w.Sentence += fmt.Sprintf("; %s of it are disputed", s.Amount(set.Disputed.Gross.String()))
		}
		return w, nil
	}
	// fundsWait walks over the settlements that the same payer owed earlier. There are at
	// most as many as open settlements.
	_, settlements := s.Oracle().CountOpen()
	if err := s.ChargeRows(settlements); err != nil {
		return api.Wait{}, err
	}
	w := fundsWait(s, set)
	if !r.ReadsAccount(treasury.Payer(set.Payer)) && w.Do != "" {
		// The amounts would show the payer's balance and what it owes to others.
		w.Need, w.Have, w.Short, w.Unit = "", "", "", ""
		w.Sentence = fmt.Sprintf("is receivable: payer %s lacks money; %s, resolves this", s.Called(set.Payer), s.deposit(set.Payer))
	}
	return w, nil
}

// fundsWait returns how much money the payer lacks. Receivables are paid in order and in
// full, so the sum includes those before this one.
func fundsWait(s state, set oracle.Settlement) api.Wait {
	need := s.Reserved(set.Payer).Big() // receivables are in no account, so their sum can exceed 128 bits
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
	account := treasury.Payer(set.Payer)
	row, _ := s.Ledger().Account(account)
	have, _ := row.Balance()
	w := depositWait(s, set.Payer, set.Asset, need, have.Big())
	if w.Short == "0" {
		w.Who, w.Do = []string{}, ""
		w.Sentence = fmt.Sprintf("is receivable: %s now has enough money, and the next log entries pay %s", account, phrase.Count(before+1, "settlement"))
		return w
	}
	w.Sentence = fmt.Sprintf("is receivable: payer %s lacks %s", s.Called(set.Payer), s.Amount(w.Short))
	if before > 0 {
		w.Sentence += fmt.Sprintf(", which includes %s before this one", phrase.Count(before, "settlement"))
	}
	w.Sentence += "; " + s.deposit(set.Payer) + ", resolves this"
	return w
}

// depositWait returns the wait for money that a payer lacks, without its sentence.
func depositWait(s state, payer, asset string, need, have *big.Int) api.Wait {
	w := api.Wait{For: api.WaitFunds, Who: adminsOf(s), Do: "record " + s.deposit(payer), Unit: asset, Need: need.String(), Have: have.String(), Short: "0"}
	if need.Cmp(have) > 0 {
		w.Short = new(big.Int).Sub(need, have).String()
	}
	return w
}

// deposit names the command that gives a payer money.
func (s state) deposit(payer string) string {
	return fmt.Sprintf("a deposit to %s, signed by %d admins", treasury.Payer(payer), s.Genesis().AdminThreshold)
}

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

func explainProvider(s state, r rights.Reader, name string) (api.Explanation, error) {
	p, known := s.Oracle().Provider(name)
	if !known || !r.Is(name) {
		return api.Explanation{}, query.Missing(oracle.KindProvider, name)
	}
	position, err := query.PositionOf(s.State, p, query.Cursor{}, 0)
	if err != nil {
		return api.Explanation{}, err
	}
	shown := query.ProviderOf(s.State, p)
	out := api.Explanation{Status: "active", Provider: &shown}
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
			w := s.until(api.Wait{For: api.WaitWindow, Who: []string{}, Unit: position.Asset, Have: m.Held}, uint64(*m.NextRelease), "the first of the provider's held settlements in this market is released")
			w.Sentence = fmt.Sprintf("market %s: %s held, the first part until height %d (%s)", m.Market, s.Sum(m.Held), *m.NextRelease, s.inBlocks(uint64(*m.NextRelease)))
			out.Waits = append(out.Waits, w)
		}
	}
	if !p.Active {
		err = explainSuspension(s, name, &out)
	}
	if s.LiveKeys(name, genesis.RoleProvider) == 0 {
		out.Sentence += "; it has no active key and cannot send readings until the admins register one"
	}
	return out, err
}

// explainSuspension adds to the explanation of a suspended provider who suspended it, why, and the
// way back.
func explainSuspension(s state, provider string, out *api.Explanation) error {
	w := api.Wait{
		For: api.WaitReadmission, Who: adminsOf(s),
		Do: fmt.Sprintf("readmit it, signed by %d admins: tallyvault provider readmit %s", s.Genesis().AdminThreshold, phrase.Quote(provider)),
	}
	w.Sentence = "its new readings are refused until the admins " + w.Do
	change, err := query.LastProviderChange(s.State, provider)
	if change != nil {
		w.Sentence = fmt.Sprintf("%s suspended it on %s (%+q), and %s", strings.Join(change.Signers, " and "), query.TimeText(change.At), change.Reason, w.Sentence)
	}
	out.Waits = append(out.Waits, w)
	out.Sentence += "; " + w.Sentence
	return err
}
