//go:build system

package transport_test

import (
	"cmp"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// views reads conditions, explanations and pages as people with different rights.
type views struct {
	*story
	t        *testing.T
	browsers map[string]browser
	checked  *uint64 // the number of commands that the conditions reflect
}

func viewsOf(t *testing.T) views {
	v := views{twoHouseholds(t), t, map[string]browser{}, new(uint64)}
	v.raiseRules()
	return v
}

func (v views) has(what, text string, wanted []string) {
	v.t.Helper()
	for _, want := range wanted {
		absent, not := strings.CutPrefix(want, "not: ")
		if strings.Contains(text, absent) == not {
			v.t.Errorf("%s: want %q in\n%s", what, want, text)
		}
	}
}

var markup = regexp.MustCompile(`(?s)<svg.*?</svg>|<[^>]*>`)

// page checks the words of a page. A text that begins with "not: " must be absent.
func (v views) page(who, path string, wanted ...string) {
	v.t.Helper()
	if _, known := v.browsers[who]; !known {
		v.browsers[who] = v.browserOf(v.t, who)
	}
	v.catchUp()
	status, text := v.browsers[who].open(v.t, path)
	if _, text, _ = strings.Cut(text, "<main"); status != http.StatusOK || strings.Contains(text, "<i>") {
		v.t.Errorf("%s as %s: status %d, or a user's text became an element", path, who, status)
	}
	v.has(path+" as "+who, strings.Join(strings.Fields(html.UnescapeString(markup.ReplaceAllString(text, " "))), " "), wanted)
}

// explain checks the status and the words of an explanation.
func (v views) explain(who, id, status string, wanted ...string) api.Explanation {
	v.t.Helper()
	e := readAs[api.Explanation](v.t, v.story, who, "/v1/explain/"+(&url.URL{Path: id}).EscapedPath())
	expectText(v.t, "status of "+id, e.Status, status)
	v.has(id+" as "+who, e.Sentence, wanted)
	return e
}

func (v views) hidden(who, id string) {
	v.t.Helper()
	if response, body := v.as(v.t, who, "/v1/explain/"+url.PathEscape(id)); response.StatusCode == http.StatusOK {
		v.t.Errorf("%s reads %s", who, body)
	}
}

// catchUp waits until the conditions of the first node reflect all commands so far.
func (v views) catchUp() {
	v.t.Helper()
	commands := uint64(0)
	for _, n := range v.Nodes {
		commands = max(commands, n.Cluster.View().Commands())
	}
	if *v.checked == commands {
		return
	}
	v.Until("all commands on the first node", func() bool { return v.Nodes[0].Cluster.View().Commands() >= commands })
	entry := v.Nodes[0].Cluster.View().Number()
	v.Until("a check of the conditions", func() bool {
		var now api.Conditions
		return v.Client("ada", 0).Get(v.Context(), "/v1/conditions", nil, &now) == nil && uint64(now.Index) >= entry
	})
	*v.checked = commands
}

// condition checks who reads a condition, and the words that the first of them gets.
func (v views) condition(name, readers string, wanted ...string) {
	v.t.Helper()
	v.catchUp()
	var got []string
	for _, who := range []string{"carol", "ada", "city", "sunny", "town", "windy", "oracle-a", nobody} {
		text := ""
		for _, c := range readAs[api.Conditions](v.t, v.story, who, "/v1/conditions").Conditions {
			if c.Condition == name {
				text += c.Sentence + " " + c.Command + "\n"
			}
		}
		if who == "carol" {
			v.has(name, text, wanted)
		}
		if text != "" {
			got = append(got, cmp.Or(who, "nobody"))
		}
	}
	expectText(v.t, "readers of "+name, strings.Join(got, " "), readers)
}

func waitsOf(e api.Explanation) (list []string) {
	for _, w := range e.Waits {
		if w.For != api.WaitFinality {
			list = append(list, w.For+" "+strings.Join(w.Who, ","))
		}
	}
	return list
}

const (
	allAdmins = "admin/alice,admin/bob,admin/carol"
	parties   = "carol ada city sunny"
	everybody = "carol ada city sunny town windy oracle-a nobody"
)

func TestSystemViewsOfAnAgreement(t *testing.T) {
	v := viewsOf(t)
	v.attest(t)
	terms := agreementOf("city", "sunny", 1_000)
	terms.Lines[0].From = base.UnixMilli()
	v.Threshold(terms)
	v.deliver(t, "sunny", meterA, 0, base)
	v.deliver(t, "sunny", meterA, 8_000, base.Add(time.Hour))
	v.condition("agreement_near_ceiling", parties, "Agreement city/sunny: Only 200 BLOCK of the ceiling of 1,000 BLOCK remain. tallyvault explain agreement/city/sunny")
	v.condition("units_waiting", "")
	v.explain("city", "city/sunny", api.CeilingNear, "city pays sunny for energy at 100 BLOCK per kWh from", "800 BLOCK of the ceiling of 1,000 are used, and 200 remain")
	v.explain("sunny", "sunny", "active", "Agreement city/sunny: Only 200 BLOCK")
	v.hidden("town", "city/sunny")
	_, none := v.as(t, "sunny", "/v1/explain/town/sunny")
	expectText(t, "a pair without an agreement", decode[api.Problem](t, none).Fields["kind"], api.KindAgreement)
	v.page("sunny", "/", "for others. Agreement city/sunny Only 200 BLOCK")

	v.deliver(t, "sunny", meterA, 12_500, base.Add(2*time.Hour))
	v.condition("agreement_near_ceiling", "")
	v.condition("units_waiting", parties, "Units for 250 BLOCK wait on 1 meter until it is raised", "2.491 kWh of meter")
	const raise = "tallyvault agreement set --payer city --provider sunny --ceiling AMOUNT --post"
	expectText(t, "the agreement's waits", waitsOf(v.explain("ada", "agreement/city/sunny", api.CeilingReached, raise)), "[ceiling "+allAdmins+"]")
	cut := []string{"Agreement city/sunny cut the settlement: 2.491 kWh were above its ceiling of 1,000 BLOCK", "now has 2.491 kWh for 250 BLOCK", raise}
	expectText(t, "the settlement's waits", waitsOf(v.explain("sunny", "settlement/energy/2", "held", cut...)), "[dispute_window  ceiling "+allAdmins+"]")
	receipt := v.explain("city", "energy/3", "settled", cut...).Reading.Receipt.Leaf
	v.explain("city", "settlement/energy/1", "held", "not: cut")
	for who, path := range map[string]string{"sunny": "/providers/sunny", "city": "/payers/city", "ada": "/agreements"} {
		v.page(who, path, "city pays sunny energy: 100 BLOCK per kWh", "The ceiling of 1,000 BLOCK is reached", "1,000 BLOCK of 1,000 BLOCK 0 BLOCK 250 BLOCK wait")
	}
	v.page("town", "/agreements", "There is no agreement that you may see")
	v.page("city", "/find?q=city/sunny", "Used 1,000 BLOCK Ceiling 1,000 BLOCK Remaining 0 BLOCK Waiting 250 BLOCK", "Units wait on 1 meter", "An agreement cut settlement energy/2", "Version 1")
	v.page("sunny", "/meters/"+meterA, "Units wait", "Agreed price 100 BLOCK per kWh", "Waiting 2.491 kWh for 250 BLOCK", "12.500 kWh Cut by the agreement 2.01 kWh; 2.491 kWh above the ceiling")
	v.page("sunny", "/journal/"+fmt.Sprint(receipt), "up to 10.009 kWh", "Cut by the agreement 2.491 kWh above the ceiling")
	notice := readAs[api.OneSettlement](t, v.story, "city", "/v1/settlements/energy/2").Notices[0].Leaf
	v.page("city", "/journal/"+fmt.Sprint(notice), "Outside 0 kWh Waiting 2.491 kWh Used 1,000 BLOCK Ceiling 1,000 BLOCK", "Settlement energy/2")
	v.page("city", "/journal?kind=notice", "An agreement cut settlement energy/2")

	terms.Version, terms.Ceiling, terms.Lines[0].Until = 2, &fsm.Amount{Lo: 9_000}, time.Now().Add(time.Hour).UnixMilli()
	amended := v.Threshold(terms)
	v.condition("units_waiting", parties, "The ceiling has room again. Units for 250 BLOCK wait until sunny sends a reading")
	v.condition("agreement_ending", parties, "Agreement city/sunny: It ends in about")
	expectText(t, "with room", waitsOf(v.explain("city", "city/sunny", api.EndNear)), "[reading provider/sunny]")
	v.page("city", "/journal/"+fmt.Sprint(amended.Receipts[0]), "Ceiling 9,000 BLOCK Line energy at 100 BLOCK per unit, from "+base.UTC().Format("2006-01-02 15:04"))

	v.condition(api.MeterSilent, parties+" oracle-a", meterA)
	v.Threshold(&fsm.SetMeters{Meters: []fsm.MeterChange{{Meter: meterA, Until: new(base.Add(3 * time.Hour).UnixMilli())}}})
	v.condition(api.MeterSilent, "")
	v.condition("units_waiting", "")
	v.explain("sunny", meterA, "retired", "is retired", "cannot be credited while the meter is retired", "not: is waiting for a reading")
	v.page("city", "/meters/"+meterA, "Retired", "Counts until", "2.491 kWh for 250 BLOCK above the ceiling cannot be credited")
}

func TestSystemViewsOfDatesAndConnections(t *testing.T) {
	v := viewsOf(t)
	v.attest(t)
	terms := agreementOf("city", "sunny", 0)
	terms.Ceiling, terms.Lines[0].Until = nil, base.Add(15*time.Minute).UnixMilli()
	v.Threshold(terms)
	v.Threshold(&fsm.SetMeters{Meters: []fsm.MeterChange{{Meter: meterA, Highest: new(uint64(4_000))}}})
	v.deliver(t, "sunny", meterA, 0, base)
	v.deliver(t, "sunny", meterA, 4_000, base.Add(time.Hour))
	v.explain("sunny", "settlement/energy/1", "held", "3.000 kWh lie outside its dates and are never paid", "not: ceiling")
	v.explain("sunny", "city/sunny", api.Ended, "100 BLOCK are used, and there is no ceiling. It ended at")
	expectText(t, "waits", waitsOf(v.explain("city", meterA, "complete", "It accepts no readings with a register above 4.000 kWh")), "[]")
	for _, name := range []string{api.MeterSilent, "agreement_ending"} {
		v.condition(name, "")
	}
	v.page("sunny", "/meters/"+meterA, "Complete", "Highest 4 kWh", "3 kWh outside the dates, never paid")
}

func TestSystemViewsOfWaitingCommands(t *testing.T) {
	v := viewsOf(t)
	v.Threshold(&fsm.SetAccount{Principal: "sunny", Address: "Sunny, AT61"})
	v.page("ada", "/treasury", "2 admins must sign a decision, out of alice, bob and carol", "There is no delay")
	v.Threshold(&fsm.SetAdminRules{Threshold: 2, DelayEpochs: 10_000})
	first := v.Threshold(&fsm.SetAccount{Principal: "sunny", Address: "First"})
	second := v.Threshold(&fsm.SetAccount{Principal: "sunny", Address: "<i>Stranger</i>, GB29"})
	const change = `the command set_account of alice and bob changes the account of sunny from "Sunny, AT61" to "<i>Stranger</i>, GB29"`
	v.condition("command_waiting", "carol ada sunny", change, "tallyvault explain "+second.ID)
	v.explain("carol", first.ID, fsm.NoticeReplaced, "the newer command "+second.ID+" replaced it")
	for _, who := range []string{"carol", "sunny"} {
		e := v.explain(who, second.ID[:12], fsm.NoticeWaiting, change, "until height "+second.Result["waits_until"], "tallyvault command veto "+second.ID)
		expectText(t, "who can veto", waitsOf(e), "[delay "+allAdmins+"]")
		v.page(who, "/", change)
	}
	v.hidden("windy", second.ID)
	v.explain("sunny", "sunny", "active", `It is paid only to "Sunny, AT61"`, change)
	const row = `The account of sunny "Sunny, AT61" "<i>Stranger</i>, GB29" tallyvault command veto `
	v.page("sunny", "/providers/sunny", row+second.ID, "Payout account Sunny, AT61")
	v.page("ada", "/providers/windy", "not: Stranger")

	rules := v.Genesis.TreasuryRules()
	rules.Brackets = slices.Clone(rules.Brackets)
	rules.EpochCap, rules.Brackets[1].TimelockEpochs = fsm.Amount{Lo: 77}, 0
	v.Threshold(&fsm.SetTreasury{Treasury: rules})
	v.Threshold(&fsm.SetAdminRules{Threshold: 1})
	v.Threshold(&fsm.SetBudget{Destination: "provider/windy", Amount: fsm.Amount{Lo: 300}, Epochs: 24})
	debit := v.Threshold(&fsm.Debit{Account: "provider/windy", Amount: fsm.Amount{Lo: 40}, Reference: "fee 1", Note: "bank fee"})
	v.page("carol", "/", "5 things wait for you", change, "the threshold from 2 admins to 1 admin", "not: more like it")
	v.page("carol", "/treasury", row, "The threshold 2 admins 1 admin", "The limit per epoch none 77 BLOCK", "The timelock (payments of 1,000 BLOCK or more)", "not: The grace period",
		"The budget for provider/windy none 300 BLOCK in", `The balance of provider/windy (debit "fee 1" of 40 BLOCK: "bank fee") 1,000 BLOCK 960 BLOCK`)
	expectText(t, "a debit by its reference", v.explain("windy", "FEE 1", fsm.NoticeWaiting).Object, "command/"+debit.ID)

	id, _ := decodeID(t, second.ID)
	v.accepted(t, "carol", "1", &fsm.Veto{Disbursement: id, Reason: "not hers"})
	v.explain("sunny", second.ID, fsm.NoticeVetoed, "It has no effect: carol vetoed it", `"not hers"`)
	v.condition("command_waiting", "carol ada windy", "not: set_account")
}

func TestSystemViewsOfTheThreshold(t *testing.T) {
	v := viewsOf(t)
	v.Threshold(&fsm.SetProvider{Provider: "windy", Active: false, Reason: "test"})
	v.Threshold(&fsm.SetAdminRules{Threshold: 1, DelayEpochs: 1})
	v.explain("windy", "windy", fsm.ProviderSuspended, "readmit it, signed by 1 admin:")
	ended := func(o api.Outcome) {
		v.Until("the end of the delay", func() bool {
			return readAs[api.Explanation](t, v.story, "ada", "/v1/explain/"+o.ID).Status != fsm.NoticeWaiting
		})
	}
	budget := v.Threshold(&fsm.SetBudget{Amount: fsm.Amount{Lo: 300}, Epochs: 24})
	ended(budget)
	v.explain("ada", budget.ID, fsm.NoticeExecuted, "It waited for the admins' delay, and took effect on")
}

// A disputed settlement leaves its payer's queue, but the rules still need the money for its undisputed part.
func TestSystemShortfallCountsDisputedSettlements(t *testing.T) {
	v := viewsOf(t)
	v.attest(t)
	const bond = 500 // of the dispute below
	v.Threshold(&fsm.Debit{Account: "payer/city", Amount: fsm.Amount{Lo: 5_100_200 - bond}, Reference: "all", Note: "but the bond"})
	v.Threshold(&fsm.SetAgreement{Payer: "city", Provider: "sunny", Version: 1, Lines: agreementOf("", "", 0).Lines})
	v.deliver(t, "sunny", meterA, 0, base)
	v.deliver(t, "sunny", meterA, 500_000, base.Add(time.Hour))
	v.accepted(t, "city", "3", &fsm.Dispute{Market: energy, Reason: oracle.FalseReading, Disputes: []fsm.DisputedSettlement{{Settlement: 1, Owed: 499_000}}})
	deposit := func(amount uint64) {
		v.Threshold(&fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: amount}, Reference: fmt.Sprint("more ", amount)})
	}
	deposit(900)
	v.Until("the settlement leaving the queue", func() bool { return v.Nodes[0].Cluster.View().CountSuspended("city", 1) == 1 })
	v.explain("city", "city", "short", "lacks 49,000 for 1 settlement")
	v.condition("payer_without_money", "carol ada city", "lacks 49,000 BLOCK for 1 settlement")
	deposit(49_000)
	v.explain("city", "city", "solvent")
}

func TestSystemViewsOfOwedMoney(t *testing.T) {
	v := viewsOf(t)
	v.attest(t)
	v.Threshold(&fsm.Debit{Account: "payer/city", Amount: fsm.Amount{Lo: 5_099_950}, Reference: "wrong 1", Note: "<i>wrong</i> deposit"})
	v.Threshold(&fsm.Debit{Account: "payer/city", Amount: fsm.Amount{Lo: 270}, Reference: "wrong 2", Note: "another one"})
	v.Threshold(&fsm.SetAgreement{Payer: "city", Provider: "sunny", Version: 1, Lines: agreementOf("", "", 0).Lines})
	v.deliver(t, "sunny", meterA, 0, base)
	v.deliver(t, "sunny", meterA, 250, base.Add(time.Hour))

	// The payer has 250 and owes 270, so a settlement of 25 needs 45 more.
	const deposit = "[funds " + allAdmins + ",payer/city]"
	expectText(t, "for the provider", waitsOf(v.explain("sunny", "energy/2", "settled", "payer city lacks money", "not: enough money", "not: 270", "not: 45 BLOCK")), deposit)
	v.explain("city", "settlement/energy/1", "receivable", "payer city lacks 45 BLOCK, since it also owes 270 BLOCK")
	v.explain("city", "city", "short", "has 250 BLOCK and lacks 45 for 1 settlement", "It owes 270 BLOCK", `"wrong 2"`)
	owed := v.explain("city", "Wrong 2", api.StateOwed, `Debit "wrong 2" of 270 BLOCK from payer/city, "another one", is owed`)
	expectText(t, "the owed debit", []any{waitsOf(owed), owed.Waits[0].Short}, "["+deposit+" 20]")
	v.hidden("sunny", "wrong 2")
	whole := fsm.DebitID("wrong 2").String()
	for _, id := range []string{whole[:12], "withdrawal/" + whole[:12], whole} {
		expectText(t, "the debit with id "+id, v.explain("city", id, api.StateOwed, `Debit "wrong 2"`).Object, "withdrawal/"+whole)
		v.explain("ada", id, api.StateOwed)
		v.hidden("sunny", id)
	}
	v.explain("city", "wrong 1", "paid", `of 5,099,950 BLOCK from payer/city, "<i>wrong</i> deposit", is booked`)
	v.condition("payer_without_money", "carol ada city", "lacks 45 BLOCK for 1 settlement")
	v.condition("payout_owed", everybody, "1 lost payout or debit is owed.", `payer/city owes 270 BLOCK (reference "wrong 2")`)
	v.page("sunny", "/", "not: 270")
	v.page("city", "/", "The account payer/city owes 270 BLOCK", "Who can act: the payer, and the admins, who record deposits. What to do tallyvault explain payer/city")
	v.page("city", "/payers/city", "The account owes 270 BLOCK for payouts or debits, and providers wait for 25 BLOCK",
		"Debit of city another one Reference wrong 2 270 BLOCK Owed", "Debit of city <i>wrong</i> deposit Reference wrong 1 5,099,950 BLOCK Debited", "Cost Paid in Debited Booked")

	v.Threshold(&fsm.Debit{Account: "provider/windy", Amount: fsm.Amount{Lo: 1_001}, Reference: "fee 1", Note: "fee"})
	v.page("windy", "/", "Nothing can be paid out while 1,001 BLOCK are owed.", "not: Get paid")
}

// approved proposes a payment to windy and lets two admins vote for it.
func (v views) approved(amount uint64) string {
	v.t.Helper()
	name := v.accepted(v.t, "alice", "1", &fsm.Propose{DisbursementBody: fsm.DisbursementBody{Title: "Roof", Destination: "provider/windy", Amount: fsm.Amount{Lo: amount}}}).ID
	id, _ := decodeID(v.t, name)
	content, _ := decodeID(v.t, readAs[api.OneDisbursement](v.t, v.story, "ada", "/v1/treasury/disbursements/"+name).Content)
	v.accepted(v.t, "alice", "1", &fsm.Open{Disbursement: id})
	for _, who := range []string{"alice", "bob"} {
		v.accepted(v.t, who, "1", &fsm.Vote{Disbursement: id, Content: content, Verdict: fsm.VerdictApprove})
	}
	return name
}

func TestSystemViewsOfTheTreasury(t *testing.T) {
	v := viewsOf(t)
	v.Threshold(&fsm.SetTreasury{Treasury: genesis.Treasury{GraceEpochs: 2_000, Brackets: []genesis.Bracket{
		{Quorum: []genesis.Quorum{{House: genesis.Operators, Ppm: 600_000}}, VoteWindowEpochs: 1_000, RollbackWindowEpochs: 1_000},
	}}})
	v.Threshold(&fsm.Deposit{Account: "treasury", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1_020}, Reference: "bank 1"})
	v.Threshold(&fsm.Debit{Account: "treasury", Amount: fsm.Amount{Lo: 20}, Reference: "fee 1", Note: "bank fee"})
	v.Threshold(&fsm.SetBudget{Amount: fsm.Amount{Lo: 300}, Epochs: 1_000})
	var ids []string
	for _, amount := range []uint64{200, 150, 301} {
		ids = append(ids, v.approved(amount))
		v.Until("an attempt to pay", func() bool {
			d := readAs[api.OneDisbursement](t, v.story, "ada", "/v1/treasury/disbursements/"+ids[len(ids)-1])
			return d.Executed != nil || d.Failure != nil
		})
	}
	v.explain("ada", "disbursement/"+ids[1], "timelocked", "the budget for all recipients is 300 BLOCK in", "and 200 BLOCK of it are spent; the payment fits on")
	v.explain("ada", "disbursement/"+ids[2], "timelocked", "the payment expires on", "unless the admins raise the budget")
	for i, fits := range map[int]bool{1: true, 2: false} {
		if d := readAs[api.OneDisbursement](t, v.story, "ada", "/v1/treasury/disbursements/"+ids[i]); (d.Earliest != nil) != fits {
			t.Errorf("the earliest dates of a payment of %s: %+v", d.Amount, d.Earliest)
		}
	}
	v.condition("budget_exhausted", everybody, `The payment "Roof" of 150 BLOCK waits: the budget for all recipients`)
	v.condition("disbursement_overdue", "")
	v.page("sunny", "/", "not: Roof")
	v.page("carol", "/payments/"+ids[1], "and 200 BLOCK of it are spent")

	v.Threshold(&fsm.Debit{Account: "treasury", Amount: fsm.Amount{Lo: 5_000}, Reference: "fee 2", Note: "large fee"})
	short := v.explain("ada", "disbursement/"+v.approved(10), "queued", "5,000 BLOCK are set aside for owed payouts and debits").Waits[0]
	expectText(t, "the missing money", []string{short.Need, short.Have, short.Short}, "[5010 349 4661]")
	v.condition("treasury_without_money", everybody, "The first 5,000 BLOCK are set aside")
	v.page("carol", "/treasury", "0 BLOCK can be spent. 5,000 BLOCK are set aside", "Debit of the treasury large fee Reference fee 2 5,000 BLOCK Owed",
		"Debit of the treasury bank fee Reference fee 1 20 BLOCK Debited", "All recipients 200 BLOCK of 300 BLOCK were paid in the last", "100 BLOCK remain")
}

// A gateway's key withdraws money to a stranger. The admins read the account that the bank would get.
func TestSystemViewsOfATransfer(t *testing.T) {
	v := viewsOf(t)
	w := v.accepted(t, "sunny", "1", &fsm.Withdraw{Amount: fsm.Amount{Lo: 600}, Payee: "<i>Stranger</i>, GB29"}).ID
	const isNew = "account is new: its owner has never been paid there"
	v.page("carol", "/", "Order the transfer to sunny", "To “<i>Stranger</i>, GB29”.", "600 BLOCK", "The "+isNew)
	v.page("carol", "/transfers", "To be ordered sunny <i>Stranger</i>, GB29", "The "+isNew)
	v.page("sunny", "/transfers/"+w, "Transfer to sunny", "600 BLOCK", "sunny asked for a payout", "not: "+isNew)
	v.explain("carol", "withdrawal/"+w, "requested", isNew)
	v.Threshold(&fsm.SetAccount{Principal: "sunny", Address: "Sunny, AT61"})
	v.page("carol", "/", `The registered account is another one: "Sunny, AT61"`)
	id, _ := decodeID(t, w)
	v.Threshold(&fsm.Recall{Withdrawals: [][32]byte{id}})
	v.explain("sunny", "withdrawal/"+w, "recalled", "was recalled by alice and bob, and the money is back in the account provider/sunny")
	v.page("carol", "/", "not: the transfer to sunny")
}
