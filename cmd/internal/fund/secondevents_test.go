package fund

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/review/claimcheck"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

func wantMatch(t *testing.T, got any, pattern string) {
	t.Helper()
	if text := fmt.Sprint(got); !regexp.MustCompile(pattern).MatchString(text) {
		t.Errorf("got %s, want %q", text, pattern)
	}
}

func (w *world) rowOfMeter(n claim.Name, meter string) api.ClaimRow {
	rows := w.answers().Rows[n]
	return rows[slices.IndexFunc(rows, func(r api.ClaimRow) bool { return r.Meter == meter })]
}

// lineOf returns the cells of a meter in a sheet, separated by bars.
func lineOf(a Answers, n claim.Name, meter string) string {
	rows := SheetOf(a, []claim.Name{n}, nil, a.Money).Rows
	return strings.Join(rows[slices.IndexFunc(rows, func(cells []string) bool { return cells[1] == meter })], "|")
}

func (w *world) settlementOf(n claim.Name, meter string) api.Settlement {
	all := w.answers().Settlements
	return all[slices.IndexFunc(all, func(s api.Settlement) bool { return s.Meter == meter && claim.MonthOf(s.ToMeasuredAt) == n.Month })]
}

// dispute opens one about a row. That of sola about too many units is upheld at once.
func (w *world) dispute(who string, n claim.Name, meter, reason string, owed uint64) {
	s := w.settlementOf(n, meter)
	w.send(who, &fsm.Dispute{Market: s.Market, Reason: reason, Disputes: []fsm.DisputedSettlement{{Settlement: uint64(s.Number), Owed: owed}}})
}

// sendMonth ends a month and submits its lines of meter, kWh and connections.
func (w *world) sendMonth(n claim.Name, lines ...string) {
	w.t.Helper()
	w.passUntil(n)
	carryOut(w, "sola", w.submit(n, append([]string{"Meter,kWh,Connections"}, lines...)...))
}

// sendHouses ends a month and claims houses without the checks of Submit.
func (w *world) sendHouses(n claim.Name, houses ...string) {
	w.passUntil(n)
	b := &fsm.SubmitReadings{Market: "connections"}
	for _, id := range houses {
		b.Readings = append(b.Readings, fsm.ReadingRow{Meter: id, Register: 1, MeasuredAt: n.Month.End(), Quality: new(claim.Stating(1))})
	}
	w.send("sola", b)
}

func (w *world) approve(n claim.Name) Plan[*fsm.Attest] {
	return Approve(w.answers(), []claim.Name{n}, "officer", unlimited)
}

// asOlderNode returns the answers of a node that reads no stated units. grown has the growth of each open register.
func asOlderNode(a Answers, n claim.Name, grown map[string]string) Answers {
	for i, r := range a.Rows[n] {
		part := api.ClaimPart{Units: grown[r.Meter], Amount: "0"}
		a.Rows[n][i] = api.ClaimRow{
			Meter: r.Meter, Decimals: r.Decimals, Stage: api.ClaimVerifying,
			ClaimResults: api.ClaimResults{Market: r.Market, Unit: r.Unit, Claimed: part, Open: part},
		}
	}
	return a
}

// checked returns the state and the decisions that the guard of a plan's commands would check.
func (w *world) checked(p Plan[*fsm.Resolve]) (claimcheck.State, []claimcheck.Decision) {
	a := w.answers()
	var decisions []claimcheck.Decision
	for _, b := range p.Payloads {
		for _, r := range b.Resolutions {
			d := a.Disputes[slices.IndexFunc(a.Disputes, func(d api.Dispute) bool { return d.Market == b.Market && uint64(d.Number) == r.Dispute })]
			decisions = append(decisions, claimcheck.Decision{Dispute: d, Upheld: r.Upheld, Reason: d.Reason})
		}
	}
	return claimcheck.State{Meters: a.Meters, Open: a.openByMeter()}, decisions
}

func TestARefundReturnsTheOpenMonth(t *testing.T) {
	w := submitted(t, "vera")
	carryOut(w, "vera", w.sign(december))
	w.sendMonth(january, "e-1,40,", "e-2,10,")
	sheet, early := w.filled(january, VerdictColumns), w.sign(january)
	wantMatch(t, early.Notes, `You accept 500 BLOCK of the 500 `)
	w.dispute("sola", december, "e-1", oracle.FalseReading, 30*kWh)

	const cause = "it states 40 kWh, but its register would now count 110 kWh"
	if r := w.rowOfMeter(january, "e-1"); r.Stage != api.ClaimReturned || r.Cause != cause || r.Stated.Units != "0.04" || r.Claimed.Units != "0" {
		t.Errorf("the row is %+v", r)
	}
	if c := w.claim(january); c.Returned != 1 || c.Amounts.Claimed != "100" {
		t.Errorf("the claim is %+v", c)
	}
	wantMatch(t, lineOf(w.answers(), january, "e-1"), `returned \(`+cause+`\)\|refunded in 2027-12: 70 kWh\|0\|0$`)
	state, _ := w.checked(Plan[*fsm.Resolve]{})
	wantMatch(t, claimcheck.Misfits(state, early.Payloads[0]), `^\[\{\d+ grant/sola/2028-01, meter e-1: [^{]*`+cause+`[^{]*$`)

	older := asOlderNode(w.answers(), january, map[string]string{"e-1": "0.11", "e-2": "0.01"})
	for _, a := range []Answers{w.answers(), older} {
		plan := Sign(a, sheet, Sampled{}, "vera", unlimited)
		wantMatch(t, plan.Left, `^\[grant/sola/2028-01, meter e-1: it is returned \(`+cause+`\). sola must send it again\]$`)
		wantMatch(t, plan.Notes, "1 of its 2 rows to sign")
		wantMatch(t, claimcheck.Misfits(state, plan.Payloads[0]), `^\[\]$`)
	}
	carryOut(w, "vera", w.sign(january))
	if c := w.claim(january); c.Stage != api.ClaimReturned || c.Amounts.Accepted != "100" {
		t.Errorf("the claim is %+v", c)
	}
}

func TestTheVerbNamesTheDisputeThatMendsASettlement(t *testing.T) {
	for name, c := range map[string]struct {
		between func(w *world)
		want    string
		reason  string
		owed    uint64
	}{
		"a refund": {
			func(w *world) { w.dispute("sola", december, "e-1", oracle.FalseReading, 20*kWh) },
			`60 kWh count, and your verdict accepts 30 kWh.\s+tallyvault dispute open mwh/\d --owed 0kWh --reason not_owed$`, oracle.NotOwed, 0,
		},
		"a contest": {
			func(w *world) { w.dispute("grant", december, "e-1", oracle.WronglyExcluded, 70*kWh) },
			`10 kWh count, and your verdict accepts 30 kWh.\s+tallyvault dispute open mwh/\d --owed 30kWh --reason excluded$`, oracle.WronglyExcluded, 30 * kWh,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := submitted(t, "vera")
			carryOut(w, "vera", w.sign(december, "e-1 Eligible=50 Reason=sample"))
			w.sendMonth(january, "e-1,40,", "e-2,10,")
			before, plan := w.answers(), w.sign(january, "e-1 Eligible=30 Reason=sample")
			signed := SignedBy(before, plan.Payloads)
			if !signed.AddsUp(january, w.claim(january)) {
				t.Error("the totals of the open claim differ")
			}
			plan.Payloads[0].IssuedAt = w.now.UnixMilli()
			w.pass(time.Second)
			c.between(w)
			state, _ := w.checked(Plan[*fsm.Resolve]{})
			if found := slices.Concat(claimcheck.Misfits(state, plan.Payloads[0]), claimcheck.StaleTotals(state, plan.Payloads[0], w.answers().Disputes)); len(found) != 1 {
				t.Errorf("the guard objects with %v", found)
			}

			carryOut(w, "vera", plan)
			differences := signed.Differences(w.answers())
			if signed.AddsUp(january, w.claim(january)) || len(differences) != 1 {
				t.Fatalf("the differences are %+v", differences)
			}
			wantMatch(t, differences[0].Describe(w.answers().Settlements), c.want)
			w.dispute("vera", january, "e-1", c.reason, c.owed)
			carryOut(w, "ann", w.decide(january, "e-1 Upheld=all"))
			if owed := w.rowOfMeter(january, "e-1").Owed; owed.Units != "0.03" {
				t.Errorf("after the dispute, %+v are owed", owed)
			}
		})
	}
}

func TestAReplacedVerifier(t *testing.T) {
	w := submitted(t, "vera")
	proof := genesis.Possession{Cluster: w.genesis.Cluster, Principal: "vic", Role: genesis.RoleOracle, Key: publicOf("vic")}.Prove(keyOf("vic"))
	w.asAdmin(&fsm.RegisterPrincipal{Principal: "vic", Role: genesis.RoleOracle, PublicKey: publicOf("vic"), Proof: proof})
	sheet := w.filled(december, VerdictColumns)
	successors := func() Plan[*fsm.Attest] { return Sign(w.answers(), sheet, Sampled{}, "vic", unlimited) }
	wantMatch(t, successors().Left, "meter e-1: it was sent before you had a vote, and waits for vera")
	wantMatch(t, w.claim(december).Needs, `^\[vera\]$`)

	w.asAdmin(&fsm.RevokePrincipal{Principal: "vera"})
	if c, r := w.claim(december), w.rowOfMeter(december, "h-0"); c.Stage != api.ClaimReturned || c.Returned != 3 || r.Why != api.ClaimNoQuorum {
		t.Errorf("the claim is %+v, with the row %+v", c, r)
	}
	plan := successors()
	wantMatch(t, plan.Left, `meter h-0: it is returned \(it needs the vote of vera, who has no valid key\)`)
	wantNothing(t, plan)
}

func TestARepairedHouseCountsOnce(t *testing.T) {
	w := submitted(t, "vera", "officer")
	signBoth := func(n claim.Name, changes ...string) {
		t.Helper()
		sheet := w.filled(n, VerdictColumns, changes...)
		carryOut(w, "vera", Sign(w.answers(), sheet, Sampled{}, "vera", unlimited))
		before, plan := w.answers(), w.approve(n)
		carryOut(w, "officer", plan)
		if signed := SignedBy(before, plan.Payloads); !signed.AddsUp(n, w.claim(n)) || len(signed.Differences(w.answers())) > 0 {
			t.Errorf("%s differs from its verdict: %+v", n, w.claim(n))
		}
		wantNothing(t, Sign(w.answers(), sheet, Sampled{}, "vera", unlimited))
	}
	signBoth(december, "h-0 Eligible=0 Reason=not_working")
	carryOut(w, "sola", w.contest(december, "h-0 Contest=x"))
	posted := w.decide(december, "h-0 Upheld=all")

	w.sendHouses(january, "h-0")
	if r := w.rowOfMeter(january, "h-0"); r.Claimed.Units != "1" || r.Stated.Amount != "5000" || r.Open.Units != "" || w.claim(january).Amounts.Open != "5000" {
		t.Errorf("the repaired house is %+v", r)
	}
	wantMatch(t, lineOf(w.answers(), january, "h-0"), `\|1\|1\|\|.*\|struck as not_working in 2027-12: 1 connection\|0\|0$`)
	older := asOlderNode(w.answers(), january, map[string]string{"h-0": "0"})
	wantMatch(t, lineOf(older, january, "h-0"), `\|1\|1\|\|.*\|struck\|0\|0$`)
	wantMatch(t, Sign(older, w.filled(january, VerdictColumns), Sampled{}, "vera", unlimited).Payloads[0].Exclusions, `^\[\{\d+ 0 not_working\}\]$`)
	signBoth(january, "h-0 Eligible=0 Reason=not_working")
	wantProblem(t, w.contest(january, "h-0 Contest=x").Findings, "no struck units to contest")
	if excluded := w.answers().Meters["h-0"].Base.Excluded; excluded != 1 {
		t.Errorf("after a second failure, the excluded total is %d", excluded)
	}

	w.sendHouses(february, "h-0")
	wantMatch(t, w.sign(february).Notes, `You accept 5,000 BLOCK of the 5,000 `)
	signBoth(february)
	if a := w.claim(february).Amounts; a.Claimed != "5000" || a.Accepted != "5000" || a.Struck != "0" {
		t.Errorf("the repaired house has %+v", a)
	}
	wantMatch(t, claimcheck.Excesses(w.checked(posted)), "2027-12, meter h-0: this upholds 1 connection, but only 0 connections are still excluded")
	again := w.decide(december, "h-0 Upheld=all")
	wantMatch(t, again.Notes, "a later verdict has accepted 1 connection already")
	wantMatch(t, claimcheck.Excesses(w.checked(again)), `^\[\]$`)
	carryOut(w, "ann", again)
	if r := w.rowOfMeter(december, "h-0"); r.Restored.Units != "" || r.Struck.Units != "1" {
		t.Errorf("the first month has %+v", r)
	}
}

func TestTheSheetKnowsThePastOfAHouse(t *testing.T) {
	w := newWorld(t, "vera")
	w.sendMonth(december, "h-0,,1", "h-1,,1", "e-1,5,")
	w.sendMonth(december, "e-1,6,")
	wantMatch(t, lineOf(w.answers(), december, "e-1"), `\|verifying\|sent again\|0\|0$`)
	carryOut(w, "vera", w.sign(december, "h-0 Eligible=0 Reason=duplicate"))
	w.dispute("sola", december, "h-1", oracle.FalseReading, 0)
	w.sendHouses(february, "h-0", "h-1", "h-2")
	for meter, want := range map[string]string{
		"h-0": `\|1\|0\|duplicate\|.*\|struck as duplicate in 2027-12: 1 connection\|0\|0$`,
		"h-1": `\|1\|0\|ineligible\|.*\|refunded in 2027-12: 1 connection\|0\|0$`,
		"h-2": `\|1\|1\|\|.*\|verifying\|\|0\|0$`,
	} {
		wantMatch(t, lineOf(w.answers(), february, meter), want)
	}
	carryOut(w, "vera", w.sign(february))
	if accepted := w.claim(february).Amounts.Accepted; accepted != "5000" {
		t.Errorf("an unchanged sheet accepts %s cents", accepted)
	}
}

func TestARowWithoutTheWordsIsSignedWithAWarning(t *testing.T) {
	w := submitted(t, "vera")
	carryOut(w, "vera", w.sign(december, "e-2 Reason=resubmit"))
	w.dispute("sola", december, "e-1", oracle.FalseReading, 30*kWh)
	w.passUntil(january)
	w.send("sola", &fsm.SubmitReadings{Market: "mwh", Readings: []fsm.ReadingRow{
		{Meter: "e-1", Register: 140 * kWh, MeasuredAt: january.Month.End()},
		{Meter: "e-2", Register: 140 * kWh, MeasuredAt: january.Month.End()},
		{Meter: "e-3", Register: 40 * kWh, MeasuredAt: january.Month.End()},
	}})
	wantMatch(t, Doubts(w.answers(), []claim.Name{january}),
		`^\[\S+ meter e-1: it states no units, and may include 70 kWh that were refunded \S+ meter e-2: [^:]* those of 2027-12, which was returned\]$`)
	wantMatch(t, lineOf(w.answers(), january, "e-2"), `\|warning: it states no units`)
	carryOut(w, "vera", w.sign(january))
	if accepted := w.claim(january).Amounts.Accepted; accepted != "2900" {
		t.Errorf("%s cents are accepted", accepted)
	}
}

func TestADecisionWaitsForOpenVotes(t *testing.T) {
	w := submitted(t, "vera", "officer")
	carryOut(w, "vera", w.sign(december, "e-1 Eligible=50 Reason=sample"))
	carryOut(w, "officer", w.approve(december))
	carryOut(w, "sola", w.contest(december, "e-1 Contest=x"))
	w.dispute("vera", december, "e-2", oracle.FalseReading, 0)
	w.dispute("vera", december, "h-0", oracle.NotOwed, 0)
	w.sendMonth(january, "e-1,100,", "e-2,100,")
	posted := w.decide(december, "e-1 Upheld=all", "e-2 Upheld=all", "h-0 Upheld=all")
	wantMatch(t, claimcheck.OpenVotes(w.checked(posted)), `^\[\]$`)

	carryOut(w, "vera", w.sign(january, "e-1 Eligible=90 Reason=sample"))
	wantMatch(t, claimcheck.OpenVotes(w.checked(posted)),
		`^\[\{1 grant/sola/2027-12, meter e-1: [^{]*verdict on grant/sola/2028-01, which waits for the vote of officer[^{]*\{2 [^{]*meter e-2[^{]*$`)
	wantMatch(t, claimcheck.OpenVotes(w.checked(w.decide(december, "e-1 Upheld=none", "e-2 Upheld=none"))), `^\[\]$`)

	carryOut(w, "officer", w.approve(january))
	wantMatch(t, claimcheck.OpenVotes(w.checked(posted)), `^\[\]$`)
	carryOut(w, "ann", posted)
	if first, second := w.claim(december).Amounts, w.claim(january).Amounts; first.Owed != "1000" || second.Owed != "1900" {
		t.Errorf("the months have %+v and %+v", first, second)
	}
}

// A gateway under an agreement nearly always has a reading with some of its votes. That must not block its disputes.
func TestAFalseReadingOfAGatewayDoesNotWait(t *testing.T) {
	w := submitted(t, "vera", "officer")
	carryOut(w, "vera", w.sign(december))
	carryOut(w, "officer", w.approve(december))
	w.dispute("vera", december, "e-2", oracle.FalseReading, 0)
	w.passUntil(january)
	carryOut(w, "sola", withoutWords(w.submit(january, "Meter,kWh", "e-2,100")))
	carryOut(w, "vera", w.sign(january))
	state, decisions := w.checked(w.decide(december, "e-2 Upheld=all"))
	wantMatch(t, claimcheck.OpenVotes(state, decisions), `waits for the vote of officer`)
	state.IsSteady = true
	wantMatch(t, claimcheck.OpenVotes(state, decisions), `^\[\]$`)
}

func TestAFalseReadingForfeitsWaitingUnits(t *testing.T) {
	w := newWorld(t, "vera")
	w.agree(&fsm.Amount{Lo: 600})
	w.sendMonth(december, "e-1,100,")
	carryOut(w, "vera", w.sign(december))
	w.dispute("vera", december, "e-1", oracle.FalseReading, 50*kWh)
	state, decisions := w.checked(w.decide(december, "e-1 Upheld=all"))
	wantMatch(t, claimcheck.Consequences(state, decisions, nil, w.answers().Money), `FORFEITS its 39.901 kWh \(400 BLOCK\) .* --reason not_owed`)
	decisions[0].Reason = oracle.NotOwed
	wantMatch(t, claimcheck.Consequences(state, decisions, nil, w.answers().Money), `^\[\]$`)
}

func TestDecideCoversAllDisputesOfARow(t *testing.T) {
	w := submitted(t, "vera")
	carryOut(w, "vera", w.sign(december, "e-1 Eligible=50 Reason=sample"))
	carryOut(w, "sola", w.contest(december, "e-1 Contest=20"))
	w.dispute("vera", december, "e-1", oracle.NotOwed, 45*kWh)
	w.dispute("vera", december, "h-0", oracle.NotOwed, 0)
	wantMatch(t, lineOf(w.answers(), december, "h-0"), `contested \(a dispute would take back 1 connection\)`)
	wantProblem(t, w.decide(december, "e-1 Upheld=10").Findings, "2 different disputes, so a number is unclear")
	wantProblem(t, w.decide(december, "e-1 Upheld=all", "e-2 Upheld=all").Findings, `^\[line 3: meter e-2 has no open contest or other dispute`)
	wantMatch(t, w.decide(december, "e-1 Upheld=all").Notes, "warning: grant/sola/2027-12, meter h-0: its dispute connections/1 has no decision")

	sheet := w.filled(december, DecisionColumns, "e-1 Upheld=all", "e-2 Upheld=none", "h-0 Upheld=1")
	older := w.answers()
	for i := range older.Disputes {
		older.Disputes[i].Claim, older.Disputes[i].StillExcluded = "", nil
	}
	carryOut(w, "ann", Decide(older, sheet, "", unlimited))
	wantNothing(t, Decide(w.answers(), sheet, "", unlimited))
	if a := w.claim(december).Amounts; a.Contested != "0" || a.Owed != "1650" {
		t.Errorf("the claim has %+v", a)
	}
	wantProblem(t, w.decide(december, "h-0 Upheld=none").Findings, "1 connection of it were upheld")
}

func TestEachSignerSeesTheWaitingUnitsThatARowCredits(t *testing.T) {
	w := newWorld(t, "vera", "officer")
	decide := func(n claim.Name) {
		carryOut(w, "vera", w.sign(n))
		carryOut(w, "officer", w.approve(n))
	}
	w.agree(&fsm.Amount{Lo: 5_000})
	w.sendMonth(december, "h-0,,1", "h-1,,1", "h-2,,1")
	decide(december)
	w.agree(nil)

	const credits = `also credits 2 connections \(10,000 BLOCK\) that waited on 2 meters, as far as the ceiling has room`
	w.passUntil(january)
	submission := w.submit(january, "Meter,kWh", "e-1,10")
	wantMatch(t, submission.Notes, credits)
	carryOut(w, "sola", submission)
	rowsOnly := w.answers()
	rowsOnly.Meters, rowsOnly.Open = nil, nil
	wantMatch(t, lineOf(rowsOnly, january, "h-2"), `\|waiting above the ceiling, and credited with this row: 1 connection\|0\|0$`)
	wantMatch(t, w.sign(january, "h-2 Reason=resubmit").Notes, `also credits 1 connection \(5,000 BLOCK\)`)
	verdict := w.sign(january)
	wantMatch(t, verdict.Notes, credits)
	carryOut(w, "vera", verdict)
	approval := w.approve(january)
	wantMatch(t, approval.Notes, credits)
	carryOut(w, "officer", approval)
	wantMatch(t, w.claim(january).Amounts.Accepted, "^10100$")
}

func TestAnExpiredMonthSaysSo(t *testing.T) {
	w := newWorld(t, "vera")
	energy := w.genesis.Markets[1]
	energy.ExpiryBlocks = 100
	w.asAdmin(&fsm.SetMarket{Market: energy})
	w.passUntil(january)
	carryOut(w, "sola", w.submit(december, "Meter,kWh", "e-1,100"))
	w.release()
	carryOut(w, "sola", w.submit(january, "Meter,kWh", "e-1,30"))
	w.pass(time.Minute)
	w.pass(time.Minute)
	expired := w.claim(december)
	wantMatch(t, expired.Sentence, "^sola must send 1 row again. Readings have expired")
	wantMatch(t, expired.Days(), "^$")
	wantMatch(t, w.claim(january).Sentence, "If 2027-12 has expired or was returned, sola must send that month again first")
}

func TestAClaimWithNothingAcceptedHoldsNoMoney(t *testing.T) {
	w := newWorld(t, "vera")
	w.sendMonth(december, "e-1,100,")
	carryOut(w, "vera", w.sign(december, "e-1 Eligible=0 Reason=not_found"))
	wantMatch(t, w.claim(december).Sentence, "^No money is held. Until .*, sola can contest struck rows.$")
}
