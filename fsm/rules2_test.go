package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

const cityIBAN = "City, DE02 1203 0000 0000 2020 51"

// world2 returns a world that follows rules 2.
func world2(t testing.TB, change ...func(*genesis.Genesis)) *rig {
	r := world(t, change...)
	r.activate(rules2)
	return r
}

func newMeter(id string) MeterChange {
	return MeterChange{
		Meter: id, Market: new("energy"), Provider: new("sunny"), Payer: new("city"), Decimals: new(uint8(3)), Capacity: new(uint64(10_000)), IntervalMs: new(int64(1_000)),
	}
}

// oneOfEachOfRules2 returns one command for everything that rules 2 add. All are accepted in a busy rig.
func (r *rig) oneOfEachOfRules2() (commands []*Command) {
	meter := newMeter("m-3")
	meter.CountsFrom, meter.Start, meter.Until, meter.Highest = new(r.now-hour), new(uint64(7)), new(r.now+hour), new(uint64(9))
	lines := []AgreementLine{{"energy", r.now - 5*hour, r.now - 90*60_000, new(uint64(12))}, {"energy", r.now, 0, nil}}
	for _, body := range []any{
		&SetAgreement{Payer: "city", Provider: "sunny", Version: 1, Lines: lines, Ceiling: new(amount(15)), Document: [32]byte{1}},
		&SetMeters{Meters: []MeterChange{meter, {Meter: "m-1", Until: new(r.now - 90*60_000)}}},
		&SetAdminRules{Threshold: 1, DelayEpochs: 1},
		&RevokePrincipal{Principal: "carol"},
		&SetAccount{Principal: "sunny", Address: "IBAN"},
		&Debit{Account: "treasury", Amount: amount(5), Reference: "fee 1", Note: "a fee"},
		&Debit{Account: "payer/village", Amount: amount(5), Reference: "fee 2", Note: "owed"},
		&Recall{Withdrawals: [][32]byte{r.findWithdrawal(treasury.Requested)}},
		&SetBudget{Destination: "provider/sunny", Amount: amount(100), Epochs: 12},
		&Payout{Reference: "wire 3", PaymentTerms: PaymentTerms{"payer/city", amount(9), cityIBAN}},
	} {
		commands = append(commands, r.threshold(body))
	}
	return commands
}

// summary returns the code of a refusal with the words that name its cause.
func summary(r *Refusal) string {
	if r == nil {
		return "accepted"
	}
	words := []string{string(r.Code)}
	for _, f := range r.Fields {
		if slices.Contains([]string{"field", "reason", "limit", "kind", "current"}, f.Name) {
			words = append(words, f.Value)
		}
	}
	return strings.Join(words, " ")
}

// rowsOfState returns the image without the tables that every logged command changes.
func rowsOfState(s *state) (rows []string) {
	s.image(func(row []byte) {
		if !slices.Contains([]byte{rowScalars, rowCut, rowSpent, rowLane}, row[0]) {
			rows = append(rows, string(row))
		}
	})
	return rows
}

// Under rules 1 a leader refuses the new commands. If it logs one, every node refuses the entry like an older program.
func TestRules1RefuseNewCommands(t *testing.T) {
	r := world(t)
	seen := map[Type]bool{}
	for _, c := range r.oneOfEachOfRules2() {
		if c.Type == TypePayout {
			continue
		}
		seen[c.Type] = true
		if got := r.m.View().Check(c); got == nil || got.Error() != "NotActivated (rules 2, active 1, release v1.1.0)" {
			t.Errorf("%s at the leader: %v", c.Name(), got)
		}
		e := &Entry{Number: r.m.Number() + 1, At: r.now, Commands: []*Command{c}}
		newer, older := r.twin(), r.twin()
		if result := newer.Apply(e.Encode(), e); !result.Refused || !bytes.Equal(result.Leaves[0], older.Apply(e.Encode(), nil).Leaves[0]) {
			t.Errorf("%s in the log: %+v", c.Name(), result)
		}
		if newer.View().Digest() != older.View().Digest() {
			t.Errorf("%s leads to another state than in an older program", c.Name())
		}
	}
	if len(seen) != len(rulesTable[1].commands) {
		t.Errorf("only %v were sent", seen)
	}
}

// The commands of rules 1 get their new meanings only with the activation.
func TestRules1RefuseNewMeanings(t *testing.T) {
	for _, rules := range []uint32{1, rules2} {
		r := world(t)
		r.activate(rules)
		check := func(c *Command, under1, under2 string) {
			t.Helper()
			want := map[uint32]string{1: under1, rules2: under2}[rules]
			if got := summary(r.m.View().CheckRule(c)); c.Type == TypeAttest && got != want {
				t.Errorf("rules %d, at the leader: %s, want %s", rules, got, want)
			}
			if got := summary(r.send(c)[0].Refusal); got != want {
				t.Errorf("rules %d, %s: %s, want %s", rules, c.Name(), got, want)
			}
		}
		check(r.threshold(&SetMarket{Market: r.genesis.Markets[0]}), "InvalidTransition not_in_the_future 0", "accepted")
		check(r.threshold(&Payout{Reference: "a", PaymentTerms: PaymentTerms{"payer/city", amount(1), "IBAN"}}), "NotFound withdrawal", "InvalidTarget no_address")
		for i, reason := range []string{"not_found", "not_working", "duplicate", "ineligible", "no_evidence", "sample"} {
			n := uint64(i + 1)
			r.must(r.sign("sunny", r.reading("m-1", 100*n, r.now-int64(9-i)*hour)))
			b := r.attestation(n, n)
			b.Exclusions = []Exclusion{{n, 10, reason}}
			check(r.sign("oracle-a", b), "MalformedPayload exclusions unsupported", "accepted")
		}
	}
}

// The activation converts nothing: it changes only the row of the rules, also with owed payouts after a recovery.
func TestActivationKeepsAllRows(t *testing.T) {
	r := world(t)
	r.busyTreasury()
	r.must(r.sign("sunny", r.reading("m-1", 0, r.now-3*hour)), r.sign("sunny", r.reading("m-1", 9_000, r.now-2*hour)), r.sign("sunny", r.reading("m-1", 9_500, r.now-hour)))
	r.must(r.sign("oracle-a", r.attestation(1, 2)), r.sign("oracle-b", r.attestation(1, 2)))
	r.tick()
	r.begin(r.nextEra())
	r.tick()
	r.must(r.threshold(&RecordPayout{Reference: "lost", Result: "paid", PaymentTerms: PaymentTerms{"payee/acme", amount(400), "IBAN"}}))
	if len(r.last.Receipts) != 1 || !r.m.View().Book().SetAside().IsZero() {
		t.Errorf("rules 1 write a notice or set money aside: %+v", r.last.Receipts)
	}
	before := rowsOfState(r.m.state)
	r.activate(rules2)
	after := rowsOfState(r.m.state)
	if before[0][0] != rowRules || before[0] == after[0] || !slices.Equal(before[1:], after[1:]) {
		t.Error("the activation has changed other rows than that of the rules")
	}
	if got := restore(t, r, r.m.View()).View().Book().SetAside(); got != amount(400) {
		t.Errorf("%v are set aside", got)
	}
}

func TestUnknownRulesStopTheProgram(t *testing.T) {
	r := world(t)
	r.activate(NewestRules().Number)
	next := NewestRules().Number + 1
	r.know[0], r.know[1] = next, next
	r.must(r.threshold(&RaiseRules{Rules: next, Release: "v9.0.0"}))
	r.tick()
	want := fmt.Sprintf("the committee follows rules %d, and this program knows only rules 1 to %d: install release v9.0.0 or a newer one, and start it on the same data", next, next-1)
	if err, is := errors.AsType[*UnknownRulesError](r.m.CheckRules()); !is || err.Error() != want {
		t.Errorf("got %v", r.m.CheckRules())
	}
}

type refusalCase struct {
	body any
	want string
}

func agreementRefusals(now int64) []refusalCase {
	agreement := func(change func(*SetAgreement)) *SetAgreement {
		b := &SetAgreement{Payer: "village", Provider: "windy", Version: 1, Lines: []AgreementLine{{Market: "energy", From: now}}}
		change(b)
		return b
	}
	meters := func(rows ...MeterChange) *SetMeters {
		return &SetMeters{Meters: append([]MeterChange{newMeter("good")}, rows...)}
	}
	return []refusalCase{
		{agreement(func(b *SetAgreement) { b.Payer = "sunny" }), "NotFound payer"},
		{agreement(func(b *SetAgreement) { b.Provider = "city" }), "NotFound provider"},
		{agreement(func(b *SetAgreement) { b.Lines[0].Market = "water" }), "NotFound market"},
		{agreement(func(b *SetAgreement) { b.Version = 2 }), "InvalidTransition changed_since 0"},
		{agreement(func(b *SetAgreement) { b.Lines = nil }), "LimitExceeded " + oracle.LimitLines},
		{agreement(func(b *SetAgreement) { b.Lines = slices.Repeat(b.Lines, oracle.MaxLines+1) }), "LimitExceeded " + oracle.LimitLines},
		{agreement(func(b *SetAgreement) { b.Lines = slices.Repeat(b.Lines, 2) }), "MalformedPayload lines overlap"},
		{agreement(func(b *SetAgreement) { b.Lines[0].Until = now }), "MalformedPayload until out_of_range"},
		{agreement(func(b *SetAgreement) { b.Ceiling = &Amount{Lo: 1, Hi: 1 << 16} }), "MalformedPayload ceiling out_of_range"},
		{&SetMeters{}, "LimitExceeded meters_per_command"},
		{meters(make([]MeterChange, MaxMetersPerCommand)...), "LimitExceeded meters_per_command"},
		{meters(newMeter("good")), "MalformedPayload meter twice"},
		{meters(MeterChange{Meter: "new"}), "MalformedPayload market missing"},
		{meters(MeterChange{Meter: "m-1", Payer: new("ada")}), "NotFound payer"},
		{meters(MeterChange{Meter: "m-1", Payer: new("village")}), "InvalidTransition fixed payer"},
		{meters(MeterChange{Meter: "m-1", Until: new(now - 4*hour)}), "SettlementConflict closed"},
		{meters(MeterChange{Meter: "m-1", CountsFrom: new(now + 1)}), "MalformedPayload counts_from out_of_range"},
	}
}

func (r *rig) moneyRefusals() []refusalCase {
	debit := func(account string, units Amount, reference, note string) *Debit {
		return &Debit{Account: account, Amount: units, Reference: reference, Note: note}
	}
	payout := func(account string, units uint64, payee, reference string) *Payout {
		return &Payout{Reference: reference, PaymentTerms: PaymentTerms{account, amount(units), payee}}
	}
	one, requested := amount(1), r.findWithdrawal(treasury.Requested)
	return []refusalCase{
		{&SetAdminRules{}, "MalformedPayload threshold out_of_range"},
		{&SetAdminRules{Threshold: 4}, "LimitExceeded threshold"},
		{&SetAdminRules{Threshold: 2, DelayEpochs: MaxDelayMs/uint64(r.genesis.BlockMs)/r.genesis.EpochBlocks + 1}, "LimitExceeded delay_epochs"},
		{&RevokePrincipal{Principal: "nobody"}, "NotFound principal"},
		{&SetAccount{Principal: "alice", Address: "IBAN"}, "NotFound provider or payer"},
		{&SetAccount{Principal: "sunny"}, "NotFound payout_address"},
		{&SetAccount{Principal: "sunny", Address: "Łódź"}, "MalformedPayload address characters"},
		{&SetAccount{Principal: "sunny", Address: strings.Repeat("a", treasury.MaxAddress+1)}, "MalformedPayload address characters"},
		{debit("payee/acme", one, "a", "n"), "InvalidTarget not_spendable"},
		{debit("provider/sunny/held", one, "a", "n"), "InvalidTarget not_spendable"},
		{debit("payer/No One", one, "a", "n"), "InvalidTarget not_spendable"},
		{debit("payer/nobody", one, "a", "n"), "InvalidTarget unknown_account"},
		{debit("treasury", Amount{}, "a", "n"), "InvalidTarget zero_amount"},
		{debit("treasury", Amount{Hi: 1 << 17}, "a", "n"), "InvalidTarget amount_out_of_range"},
		{debit("treasury", one, "WIRE  1", "n"), "InvalidTransition used"},
		{debit("treasury", one, "Wpłata", "n"), "MalformedPayload reference characters"},
		{debit("treasury", one, "a", ""), "MalformedPayload note out_of_range"},
		{debit("treasury", one, "a", strings.Repeat("n", maxReason+1)), "MalformedPayload note out_of_range"},
		{&Recall{}, "LimitExceeded recalls"},
		{&Recall{Withdrawals: make([][32]byte, treasury.MaxRecalls+1)}, "LimitExceeded recalls"},
		{&Recall{Withdrawals: [][32]byte{requested, requested}}, "MalformedPayload withdrawals twice"},
		{&Recall{Withdrawals: [][32]byte{requested, {1}}}, "NotFound withdrawal"},
		{&Recall{Withdrawals: [][32]byte{requested, r.findWithdrawal(treasury.Sent)}}, "InvalidTransition sent"},
		{&SetBudget{Destination: "treasury", Epochs: 1}, "InvalidTarget malformed_account"},
		{&SetBudget{Destination: "payee/acme"}, "NotFound budget"},
		{&SetBudget{Epochs: treasury.MaxBudgetEpochs + 1}, "LimitExceeded budget_epochs"},
		{&SetBudget{Amount: Amount{Hi: 1 << 17}, Epochs: 1}, "MalformedPayload amount out_of_range"},
		{payout("provider/sunny", 1, "IBAN", "a"), "InvalidTarget no_address"},
		{payout("payee/acme", 1, "IBAN", "a"), "InvalidTarget no_address"},
		{payout("payer/city", 1, "IBAN", "a"), "InvalidTarget other_address"},
		{payout("payer/city", 0, cityIBAN, "a"), "InvalidTarget zero_amount"},
		{payout("payer/city", 1<<30, cityIBAN, "a"), "InsufficientFunds"},
		{payout("payer/city", 1, cityIBAN, "Wire 1"), "InvalidTransition used"},
		{payout("payer/village", 1, "IBAN", "a"), "InsufficientFunds receivables"},
		{payout(strings.Repeat("a", 50_000)+"/village", 1, "IBAN", "a"), "InvalidTarget no_address"},
	}
}

// Each refusal of rules 2 has its reason and changes nothing. A command that would wait for the delay is refused at once.
func TestRefusalsOfRules2(t *testing.T) {
	for delay := range uint64(2) {
		r := busy(t)
		r.must(r.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: delay}))
		before := rowsOfState(r.m.state)
		for i, c := range append(agreementRefusals(r.now), r.moneyRefusals()...) {
			o := r.send(r.threshold(c.body))[0]
			if got := summary(o.Refusal); got != c.want || o.Unconsumed || len(o.Record()) > 1_000 {
				t.Errorf("delay %d, case %d, %s: got %q, want %q", delay, i, o.Type, got, c.want)
			}
			if len(r.last.Receipts) > 0 || !slices.Equal(before, rowsOfState(r.m.state)) {
				t.Fatalf("delay %d, case %d: a refused %s has an effect", delay, i, o.Type)
			}
		}
	}
}

// The longest lists are accepted, and their receipts and outcomes fit a record of the journal.
func TestLongestListsOfRules2(t *testing.T) {
	long := func(i int) string { return fmt.Sprintf("m%063d", i) }
	r := world2(t)
	market := r.genesis.Markets[0]
	market.Market = long(0)
	r.must(r.threshold(&SetMarket{Market: market}), r.threshold(r.registration(long(1), "payer")), r.threshold(r.registration(long(2), "provider")))
	agreement := &SetAgreement{Payer: long(1), Provider: long(2), Version: 1, Ceiling: &Amount{Hi: 1 << 16}, Document: [32]byte{1}}
	for i := range int64(oracle.MaxLines) {
		agreement.Lines = append(agreement.Lines, AgreementLine{long(0), r.now + i, r.now + i + 1, new(uint64(1 << 44))})
	}
	meters, recall, payouts := new(SetMeters), new(Recall), new(Payout)
	for i := range MaxMetersPerCommand {
		meters.Meters = append(meters.Meters, newMeter(long(i)))
	}
	for range treasury.MaxRecalls {
		recall.Withdrawals = append(recall.Withdrawals, r.must(r.sign("city", &Withdraw{Amount: amount(1), Payee: strings.Repeat("a", treasury.MaxPayee)}))[0].ID)
	}
	for i := range treasury.MaxOpenWithdrawals + 1 {
		payouts.Payouts = append(payouts.Payouts, PayoutRow{Reference: long(i), PaymentTerms: PaymentTerms{"payer/city", amount(1), cityIBAN}})
	}
	r.must(r.threshold(&SetAccount{Principal: "city", Address: cityIBAN}))
	for _, c := range []struct {
		body           any
		work, receipts int
	}{{agreement, 256, 1}, {meters, 257, 1}, {recall, 65, 65}, {payouts, 66, 129}} {
		command := r.threshold(c.body)
		o := r.must(command)[0]
		checkLeaves(t, r.last)
		if command.Work() != c.work || len(o.Receipts) != c.receipts || len(o.Record()) > proof.MaxLeaf {
			t.Errorf("%s: %d units of work, %d receipts, an outcome of %d bytes", o.Type, command.Work(), len(o.Receipts), len(o.Record()))
		}
	}
	if refused := r.last.Outcomes[0].RefusedPayments(); len(refused) != 1 {
		t.Errorf("the payment beyond the limit of open withdrawals: %+v", refused)
	}
	restore(t, r, r.m.View())
}

// A frame holds more short rows than an entry has units of work. Such a command must not cost the leader its entry.
func TestOverlongListOfMetersFitsAnEntry(t *testing.T) {
	r := world2(t)
	c := r.threshold(&SetMeters{Meters: slices.Repeat([]MeterChange{{Meter: "a"}}, MaxEntryWork)})
	if outcomes := r.send(c); r.last.Refused || summary(outcomes[0].Refusal) != "LimitExceeded meters_per_command" {
		t.Errorf("%d units of work, outcomes %+v", c.Work(), outcomes)
	}
}

func TestWaitingCommandsAreLimited(t *testing.T) {
	r := world2(t)
	r.must(r.threshold(&SetAdminRules{Threshold: 1, DelayEpochs: MaxDelayMs / uint64(r.genesis.BlockMs) / r.genesis.EpochBlocks}))
	debit := func(i int) *Command {
		return r.thresholdBy(&Debit{Account: "treasury", Amount: amount(1), Reference: fmt.Sprint(i), Note: "a fee"}, "alice")
	}
	for i := range MaxDelayed {
		r.must(debit(i))
	}
	if got := summary(r.send(debit(MaxDelayed))[0].Refusal); got != "LimitExceeded waiting_commands" {
		t.Errorf("one more: %s", got)
	}
	r.must(debit(0)) // it replaces one
	if n := len(restore(t, r, r.m.View()).View().Delayed()); n != MaxDelayed {
		t.Errorf("%d commands wait", n)
	}
	r.m.state.due.PopMin()
	r.m.state.due.PopMin()
	if err := r.m.state.consistent(); err == nil || !strings.Contains(err.Error(), "never due") {
		t.Errorf("without a due item: %v", err)
	}
}

// Notices are found by their subjects, and are in no outcome, because released clients parse all receipts of one.
func TestNoticesAreFoundBySubject(t *testing.T) {
	r := world2(t)
	r.must(r.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: 1}))
	o := r.must(r.threshold(&Debit{Account: "payer/city", Amount: amount(1), Reference: "Fee  1", Note: "a fee"}))[0]
	want := []Ref{{RefSubject, "identity " + o.ID.String()}, {RefSubject, "account payer/city"}, {RefSubject, "reference fee 1"}}
	if len(o.Receipts) > 0 || len(r.last.Receipts) != 1 || !slices.Equal(r.last.Receipts[0].Refs, want) {
		t.Errorf("outcome %+v, receipts %+v", o, r.last.Receipts)
	}
}

func TestWindowEnd(t *testing.T) {
	r := world2(t, func(g *genesis.Genesis) { g.Markets[0].DisputeWindowBlocks = 10 })
	ends := func() [2]uint64 {
		return [2]uint64{r.m.View().WindowEnd("energy", 5), r.m.View().WindowEnd("energy", 50)}
	}
	before := ends()
	r.begin(r.nextEra())
	r.pass(3)
	during := ends()
	r.pass(1)
	r.must(r.threshold(&Unpause{Scope: "all"}))
	r.pass(2)
	if got := [][2]uint64{before, during, ends()}; !slices.Equal(got, [][2]uint64{{5, 50}, {13, 50}, {14, 50}}) {
		t.Errorf("before, during and after the pause: %v", got)
	}
}
