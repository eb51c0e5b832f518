package matching

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/treasury"
)

// naming has the payouts that the texts of a movement name.
type naming struct {
	own        string      // a name of this program in its texts, or ""
	cut        bool        // only the beginning of a name is there
	named      []*Record   // by their own references
	candidates [][]*Record // single payouts, and those of a file that the bank may book as one sum
	fitting    [][]*Record // the candidates with its amount
}

// linkByReference adds the movements that name payouts to their stories, and returns the other pending ones.
func (m *matcher) linkByReference() (unlinked []*Result) {
	var list []*Result
	var namings []naming
	exact := exactMovements{credit: {}, debit: {}}
	for _, r := range m.results {
		if r.Outcome == 0 && r.Amount.Sign() != 0 {
			n := m.namingOf(r)
			list, namings = append(list, r), append(namings, n)
			exact.add(r, n)
		}
	}
	debited := map[string][]*Record{}
	for i, r := range list {
		if m.setAsideFee(r, namings[i], exact) {
			continue
		}
		linked := m.payoutsOf(r, namings[i])
		if len(m.stories)+len(linked) > 0 {
			linked = byBanksReference(r, linked, debited)
		}
		for _, p := range linked {
			m.storyOf(p).add(r)
		}
		if linked == nil && r.Outcome == 0 && r.lessThan == nil {
			unlinked = append(unlinked, r)
		}
	}
	return unlinked
}

// byBanksReference links a credit that has nothing but the bank's reference of a payout's debit. debited collects those.
func byBanksReference(r *Result, linked []*Record, debited map[string][]*Record) []*Record {
	for _, reference := range r.References {
		key := reference + " " + new(big.Int).Abs(r.Amount).String()
		if r.Amount.Sign() == debit {
			debited[key] = linked
		} else if linked == nil && r.Outcome == 0 && r.account == "" {
			linked = debited[key]
			r.isReturn = linked != nil && (r.Reversal || len(reference) > shortReference)
		}
	}
	return linked
}

func (m *matcher) namingOf(r *Result) (n naming) {
	var files [][]*Record
	n.named, files = m.payoutIndex.find(r.Texts)
	if exact := m.payoutIndex.records[bare(r.Order)]; exact != nil {
		n.named = exact
	}
	if r.made != nil {
		n.named, n.candidates = r.made, [][]*Record{r.made}
	}
	n.own = payouts.Mentioned(narrow(r.Order + " " + strings.Join(r.Texts, " ")))
	single := payouts.IsReference(n.own)
	if len(n.named) == 0 && !single {
		var cutFiles [][]*Record
		n.named, cutFiles = m.payoutIndex.findCut(r, n.own)
		files = append(files, cutFiles...)
		n.cut = len(n.named)+len(cutFiles) > 0
	}
	if n.own != "" && !single && len(n.named)+len(files) == 0 {
		if file := m.payoutsOfFile(n.own); file != nil {
			files = append(files, file)
		}
	}
	for _, p := range n.named {
		n.candidates = append(n.candidates, []*Record{p})
	}
	if r.Batch || n.cut || len(n.named) == 0 && !single { // a lost transfer is not the sum of the others in its file
		for _, command := range files {
			file := withoutManual(command)
			n.candidates = append(n.candidates, file, slices.DeleteFunc(slices.Clone(file), m.isUnpaid))
		}
	}
	for _, list := range n.candidates {
		if sumOf(list).CmpAbs(r.Amount) == 0 {
			n.fitting = append(n.fitting, list)
		}
	}
	return n
}

// isUnpaid reports whether a payout has failed, or is rejected in the file.
func (m *matcher) isUnpaid(p *Record) bool {
	if s := m.stories[p]; s != nil && s.rejection != nil {
		return true
	}
	return !p.Booked() && !p.underWay()
}

// isTelling reports whether a movement has the reference of a payout that it cannot have by chance.
func (n naming) isTelling() bool {
	return len(n.candidates) > 0 && (n.own != "" || len(n.candidates[0][0].Reference) > shortReference)
}

// exactMovements has, for each sign, the payouts that a movement names with their exact amount.
type exactMovements map[int]map[*Record]bool

func (e exactMovements) add(r *Result, n naming) {
	if len(n.fitting) == 0 {
		return
	}
	for _, p := range n.fitting[0] {
		e[r.Amount.Sign()][p] = true
	}
}

// setAsideFee reports whether a movement is a fee of a payout, or takes one back. It is smaller than the payout, has its
// text, and stands beside the exact movement. It says nothing of the result then.
func (m *matcher) setAsideFee(r *Result, n naming, exact exactMovements) bool {
	if len(n.fitting) > 0 || !n.isTelling() {
		return false
	}
	for _, list := range n.candidates {
		at := slices.IndexFunc(list, func(p *Record) bool { return exact[debit][p] || exact[credit][p] })
		if at < 0 || r.Amount.CmpAbs(sumOf(list)) > 0 {
			continue
		}
		s := m.storyOf(list[at])
		if r.Amount.Sign() == debit {
			r.feeOf = s.payout
			s.fees = append(s.fees, r)
			return true
		}
		isItsAmount := func(fee *Result) bool { return fee.Amount.CmpAbs(r.Amount) == 0 }
		if i := slices.IndexFunc(s.fees, isItsAmount); i >= 0 {
			r.refunds = s.fees[i]
		}
		return exact[credit][s.payout] || r.refunds != nil
	}
	return false
}

// payoutsOf returns the payouts that a movement names: one, or those of a file that the bank books as one sum. If
// the amounts differ, the movement needs a decision.
func (m *matcher) payoutsOf(r *Result, n naming) []*Record {
	isCredit := r.Amount.Sign() == credit
	if n.cut && slices.ContainsFunc(n.fitting, func(list []*Record) bool { return !slices.Equal(list, n.fitting[0]) }) {
		return r.ambiguous(slices.Concat(n.fitting...))
	}
	if len(n.fitting) > 0 {
		r.isReturn = isCredit && (r.Reversal || n.isTelling() && (n.own != "" || r.account == ""))
		return n.fitting[0]
	}
	switch {
	case n.cut && len(n.named) > 1:
		return r.ambiguous(n.named)
	case len(n.candidates) > 0 && isCredit && (n.own != "" || r.Reversal):
		return m.otherReturn(r, n.candidates[0])
	case !isCredit && n.isTelling():
		return m.otherDebit(r, n.candidates[0])
	case n.own != "" && isCredit:
		r.lost = n.own
		r.settle(Open, "it may be the transfer "+n.own+" that came back, and the cluster has no record of that", "ask the bank; it is no deposit")
	case n.own != "":
		r.lost = n.own
		r.settle(Open, noRecord, "")
	}
	return nil
}

// ambiguous asks for a decision on a movement whose cut reference fits several payouts.
func (r *Result) ambiguous(list []*Record) []*Record {
	r.settle(Open, fmt.Sprintf("its reference is cut, and fits several payouts, such as %q and %q", list[0].Reference, list[len(list)-1].Reference),
		"download a statement with the whole references, such as camt.053, or record each result: tallyvault treasury record-payout --help")
	return list
}

// hasOtherAmount returns the reason for a movement that names payouts with another amount.
func (m *matcher) hasOtherAmount(list []*Record) string {
	name := list[0].Reference
	if len(list) > 1 {
		name = m.fileOf(list[0])
	}
	return fmt.Sprintf("the books have another amount for %q, %s", name, m.amount(sumOf(list)))
}

// otherDebit asks for a decision on a debit with the reference of payouts and another amount, unless the admins
// have recorded its result. The rest is then a fee.
func (m *matcher) otherDebit(r *Result, list []*Record) []*Record {
	p := list[0]
	rest := new(big.Int).Sub(r.Amount, sumOf(list))
	switch {
	case rest.Sign() > 0:
		r.lessThan = list
		return nil
	case len(list) == 1 && (p.is(treasury.Paid) || p.is(treasury.Failed)):
		r.rest, r.withRest = rest, p
	case len(list) == 1 && p.underWay():
		r.settle(Open, m.hasOtherAmount(list), "if the bank took the difference as a fee: "+resultCommand(p, treasury.Paid))
	default:
		r.settle(Open, m.hasOtherAmount(list), p.Lookup())
	}
	return list
}

// otherReturn does the same for a credit. One that has the amount of one payout of the file is left to [matcher.findReturns].
func (m *matcher) otherReturn(r *Result, list []*Record) []*Record {
	p := list[0]
	switch {
	case len(list) > 1 && slices.ContainsFunc(list, func(part *Record) bool { return part.Amount.CmpAbs(r.Amount) == 0 }):
		return nil
	case len(list) == 1 && (p.is(treasury.Paid) || p.is(treasury.Failed)):
		r.takeRest(list)
	case len(list) == 1 && p.underWay():
		r.settle(Open, m.hasOtherAmount(list), "if it came back, and the difference is a fee: "+m.returnCommands(r, list)+"\n"+m.ifOther(r))
	default:
		r.settle(Open, m.hasOtherAmount(list), p.Lookup()+"\n"+m.ifOther(r))
	}
	return list
}

// takeRest notes by how much a return differs from its payouts. The deposit for a paid one has the smaller amount.
func (r *Result) takeRest(list []*Record) {
	rest := new(big.Int).Add(r.Amount, sumOf(list))
	if rest.Sign() > 0 || rest.Sign() < 0 && !list[0].Booked() {
		r.rest, r.withRest = rest, list[0]
	}
}
