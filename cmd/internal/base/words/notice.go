package words

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/quoted"
)

// notice describes an event that moves no money. It lists all facts, since later rules may add some.
func (d Describer) notice(b *fsm.NoticeReceipt) []string {
	command := fmt.Sprintf("The command %s, %s,", name(b.Fact("command")), name(fmt.Sprintf("%.12s", b.Fact("identity"))))
	debt := fmt.Sprintf("%s under the reference %s", d.factAmount(b.Fact("amount")), quoted.Text(b.Fact("reference")))
	text, known := map[string]string{
		fsm.NoticeCut:      d.cutUnits(b),
		fsm.NoticeWaiting:  fmt.Sprintf("%s has its signatures and waits until height %s. Any admin can veto it.", command, phrase.Number(numberIn(b, "waits_until"))),
		fsm.NoticeVetoed:   command + " was vetoed and never takes effect.",
		fsm.NoticeReplaced: command + " was replaced by a newer one and never takes effect.",
		fsm.NoticeLapsed:   command + " has lapsed and never takes effect.",
		fsm.NoticeExecuted: command + " has waited for the delay and taken effect.",
		fsm.NoticeOwed:     fmt.Sprintf("Account %s owes %s. It is debited as soon as it has the money.", name(b.Fact("account")), debt),
		fsm.NoticeDropped:  fmt.Sprintf("Account %s no longer owes %s.", name(b.Fact("account")), debt),
		fsm.NoticeTaken:    takenTransfer(b),
		fsm.NoticeLine:     d.revisedLine(b),
		fsm.NoticePrices:   d.noticedPrices(b),
		fsm.NoticeGap:      d.noticedGap(b),
	}[b.Event]
	if _, is := b.Correction(); is {
		text = d.owedCorrection(b)
	}
	if !known {
		text = fmt.Sprintf("The event %s is NOT UNDERSTOOD by this program: install a newer release to have it explained.", name(b.Event))
	}
	return []string{text, "Facts: " + d.quotedFacts(b.Facts) + "."}
}

func takenTransfer(b *fsm.NoticeReceipt) string {
	text := fmt.Sprintf("Admin %s takes the transfer %s to the bank, in the document %s.", name(b.Fact("by")), quoted.Text(b.Fact("reference")), quoted.Text(b.Fact("document")))
	if before := b.Fact("replaces_by"); before != "" {
		text += fmt.Sprintf(" It is taken over from %s and the document %s.", name(before), quoted.Text(b.Fact("replaces")))
	}
	return text
}

func (d Describer) revisedLine(b *fsm.NoticeReceipt) string {
	direction := "debit"
	if b.Fact("credit") == "true" {
		direction = "credit"
	}
	return fmt.Sprintf("The bank's %s of %s on %s, in the account %s, is %s.",
		direction, d.factAmount(b.Fact("amount")), name(b.Fact("day")), quoted.Text(b.Fact("bank_account")), name(b.Fact("state")))
}

// cutUnits describes the units that an agreement keeps out of a settlement.
func (d Describer) cutUnits(b *fsm.NoticeReceipt) string {
	var parts []string
	market, _, _ := strings.Cut(b.Fact("settlement"), "/")
	for _, part := range [][2]string{{"outside", "lie outside its dates and are never paid"}, {"waiting", "wait above its ceiling"}, {"lost", "are lost above its ceiling"}} {
		if n := numberIn(b, part[0]); n > 0 {
			parts = append(parts, d.quantity(n, uint8(numberIn(b, "decimals")), market)+" "+part[1])
		}
	}
	text := fmt.Sprintf("Agreement %s cuts settlement %s: %s. It has used %s", name(b.Fact("agreement")), name(b.Fact("settlement")), phrase.List(parts, "and"), d.factAmount(b.Fact("used")))
	if b.Fact("ceiling") != "" {
		text += " of " + d.factAmount(b.Fact("ceiling"))
	}
	return text + "." + d.unitSource(market)
}

// numberIn returns a fact that is a number, or 0.
func numberIn(b *fsm.NoticeReceipt, fact string) uint64 {
	n, _ := strconv.ParseUint(b.Fact(fact), 10, 64) // the list of facts shows any other text
	return n
}

func (d Describer) factAmount(minor string) string {
	a, err := decimal.Amount(minor)
	if err != nil {
		return name(minor)
	}
	return d.Amount(a)
}

// quotedFacts lists the facts of a receipt, with quotes around free text.
func (d Describer) quotedFacts(facts []fsm.Field) string {
	facts = slices.Clone(facts)
	for i, f := range facts {
		if facts[i].Value = quoted.Name(f.Value); f.Name == "line" {
			facts[i].Value = cmp.Or(d.agreedLine(f.Value), facts[i].Value)
		}
	}
	return fsm.Facts(d.ClusterMoney(), facts)
}

// agreedLine describes a line of an agreement as a receipt states it, or returns "" for other text.
func (d Describer) agreedLine(fact string) string {
	var l fsm.AgreementLine
	var price string
	if _, err := fmt.Sscan(fact, &l.Market, &l.From, &l.Until, &price); err != nil {
		return ""
	}
	if n, err := strconv.ParseUint(price, 10, 64); err == nil {
		l.UnitPrice = &n
	} else if price != "market" {
		return ""
	}
	v := d.valueWords().Of(&fsm.SetAgreement{Lines: []fsm.AgreementLine{l}})[0]
	return v.Name + " (" + v.Text + ")"
}
