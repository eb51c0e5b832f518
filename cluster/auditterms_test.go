package cluster

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// A busyHistory is a state machine with random commands of rules 1 and 2, in short epochs.
type busyHistory struct {
	simActor
	committee *simCommittee
	machine   *fsm.Machine
	journal   *simJournal
	registers [simMeters]uint64
	leaves    [][]byte // of the whole journal
}

// newBusyHistory runs a history. Odd seeds have a market in mode batch, and every fourth one changes the mode.
func newBusyHistory(t *testing.T, seed uint64, steps int, reached simReached) *busyHistory {
	c := newSimCommittee(t, 3, func(g *genesis.Genesis) {
		m := &g.Markets[0]
		g.Profile, g.EpochBlocks, m.DisputeWindowBlocks, m.BatchIntervalBlocks, m.DisputeBond = genesis.ProfileDemo, 30, 120, 60, 1
		m.UnitPrice = 100 // as in the agreement, so that its lines can be removed
		if seed%2 == 0 {
			m.Mode, m.BatchIntervalBlocks = oracle.ModeRealTime, 0
		}
	})
	machine, err := fsm.New(c.genesis)
	if err != nil {
		t.Fatal(err)
	}
	h := &busyHistory{committee: c, machine: machine, journal: newSimJournal(c.genesis)}
	h.simActor = simActor{t: t, people: c.people, random: rand.New(rand.NewPCG(seed, 2)), gapMs: 20_000, view: machine.View(), now: c.genesis.CreatedAt}
	meters := &fsm.RegisterMeters{Market: "energy"}
	for i := range simMeters {
		meters.Meters = append(meters.Meters, fsm.MeterRow{Meter: fmt.Sprint("m-", i), Provider: "sunny", Payer: "city", Capacity: 1_000_000, IntervalMs: 1, Decimals: 3})
	}
	h.apply(reached, h.sign("register_meters", meters), h.sign("set_payee", &fsm.SetPayee{Payee: "acme", Address: simAddresses[0]}))
	for step := range steps {
		var commands []*fsm.Command
		switch {
		case step == steps/8:
			commands = append(commands, h.sign("raise_rules", &fsm.RaiseRules{Rules: 2, Release: "v1.1.0"}))
		case seed%4 == 3 && step%100 == 0:
			commands = h.changeMode()
		default:
			commands = h.draw(h.ownActs())
		}
		h.run(reached, commands)
		if step%97 == 0 {
			h.restartBooks()
		}
	}
	return h
}

// ownActs returns what a history does besides the steps of the actor.
func (h *busyHistory) ownActs() []func() []*fsm.Command {
	return []func() []*fsm.Command{h.read, h.read, h.read, h.deposit, h.dispute, h.resolve, h.disburse, h.payRequest, h.rebase, h.postpone}
}

// draw returns the commands of one of the acts, or of a step of the actor.
func (h *busyHistory) draw(acts []func() []*fsm.Command) []*fsm.Command {
	if h.random.IntN(3) == 0 {
		return []*fsm.Command{simSteps[h.random.IntN(len(simSteps))](&h.simActor)}
	}
	return acts[h.random.IntN(len(acts))]()
}

// run applies each command in an entry of its own, and then lets time pass.
func (h *busyHistory) run(reached simReached, commands []*fsm.Command) {
	for _, cmd := range commands {
		h.apply(reached, cmd)
	}
	h.now += 500 + h.random.Int64N(2_000)
	h.apply(reached)
}

// restartBooks continues with books that were saved and read again.
func (h *busyHistory) restartBooks() {
	var file bytes.Buffer
	path := filepath.Join(h.t.TempDir(), "audited")
	err := errors.Join(audit.SavedBooks{Leaves: h.view.TreeSize(), Books: h.journal.books}.Write(&file), os.WriteFile(path, file.Bytes(), 0o600))
	saved, unread := audit.ReadBooks(path, h.committee.genesis)
	if err != nil || unread != nil || saved.Leaves != h.view.TreeSize() {
		h.t.Fatal(saved.Leaves, err, unread)
	}
	h.journal.books = saved.Books
}

// apply applies commands, or a tick, and checks the result.
func (h *busyHistory) apply(reached simReached, commands ...*fsm.Command) {
	if len(commands) > 0 && (commands[0] == nil || simNeeds(commands[0]) > h.view.Rules()) {
		return // no leader logs it
	}
	h.applyEntry(reached, &fsm.Entry{Commands: commands})
}

// applyEntry gives an entry its number and time, and makes it a tick if it has no commands.
func (h *busyHistory) applyEntry(reached simReached, e *fsm.Entry) {
	v := h.view
	e.Number, e.At = v.Number()+1, h.now
	for i := 0; i < 2 && len(e.Commands) == 0; i++ {
		s := fsm.ClockStatement{Node: uint8(i), At: h.now, Rules: fsm.NewestRules().Number}
		copy(s.Sig[:], ed25519.Sign(h.committee.keys[i].node, fsm.ClockStatementMessage(v.Cluster(), v.Era(), v.Tick()+1, h.now, s.Rules)))
		e.ClockStatements = append(e.ClockStatements, s)
	}
	h.check(reached, h.machine.Apply(e.Encode(), e))
}

// check gives the result of an entry to the second ledger, which must agree with the state.
func (h *busyHistory) check(reached simReached, result *fsm.Result) {
	h.view = h.machine.View()
	if err := h.journal.check(h.machine, result); err != nil || result.Refused || len(h.view.Alarms()) > 0 {
		h.t.Fatalf("entry %d: %v, refused: %t, alarms %v", result.Number, err, result.Refused, h.view.Alarms())
	}
	for _, r := range result.Receipts {
		reached.count(r.Body)
	}
	h.leaves = append(h.leaves, result.Leaves...)
}

// read sends a reading, which two oracles accept. Now and then they exclude some of its units.
func (h *busyHistory) read() []*fsm.Command {
	i := h.random.IntN(simMeters)
	return h.readRegister(i, h.registers[i]+h.random.Uint64N(130), h.random.IntN(6) == 0)
}

func (h *busyHistory) readRegister(i int, register uint64, exclude bool) []*fsm.Command {
	h.registers[i] = register
	meter, _ := h.view.Oracle().Meter(fmt.Sprint("m-", i))
	reading := h.sign("submit_reading", &fsm.SubmitReading{
		Market: "energy", Meter: meter.ID, Register: h.registers[i], MeasuredAt: h.now, Quality: fsm.Quality{ClockSync: "ok", MeterStatus: "ok"},
	}, "sunny")
	number, id := h.view.Oracle().LastNumber("energy")+1, reading.Identity()
	vote := fsm.Attest{Market: "energy", Ranges: []fsm.AttestedRange{{From: number, To: number, Hash: sha256.Sum256(id[:])}}}
	if exclude && meter.HasBase {
		vote.Exclusions = []fsm.Exclusion{{Number: number, Total: meter.Excluded + 30, Reason: "rate"}}
	}
	return []*fsm.Command{reading, h.sign("attest", &vote, "oracle-a"), h.sign("attest", &vote, "oracle-b")}
}

func (h *busyHistory) deposit() []*fsm.Command {
	return []*fsm.Command{h.sign("deposit", &fsm.Deposit{Account: h.oneOf("payer/city", "treasury"), Asset: "BLOCK", Amount: h.amount(150), Reference: h.reference()})}
}

func (h *busyHistory) dispute() (commands []*fsm.Command) {
	h.view.Oracle().Settlements("energy", 0, func(s oracle.Settlement) bool {
		b := &fsm.Dispute{Market: "energy", Reason: h.oneOf(oracle.FalseReading, oracle.NotOwed), Disputes: []fsm.DisputedSettlement{{Settlement: s.Number}}}
		if s.ExcludedAfter > s.ExcludedBefore && s.Reclaimed == 0 {
			b.Reason, b.Disputes[0].Owed = oracle.WronglyExcluded, s.Delta+s.ExcludedAfter-s.ExcludedBefore
			commands = append(commands, h.sign("dispute", b, "sunny"))
		} else if h.random.IntN(20) == 0 {
			commands = append(commands, h.sign("dispute", b, "city"))
		}
		return len(commands) == 0
	})
	return commands
}

func (h *busyHistory) resolve() (commands []*fsm.Command) {
	h.view.Oracle().Disputes("energy", 0, func(d oracle.Dispute) bool {
		verdict := fsm.Resolution{Dispute: d.Number, Upheld: h.random.Uint64N(d.Part.Units + 1)}
		commands = append(commands, h.sign("resolve", &fsm.Resolve{Market: "energy", Resolutions: []fsm.Resolution{verdict}, Note: "checked"}))
		return false
	})
	return commands
}

// disburse proposes a payment and approves it, or rolls one back.
func (h *busyHistory) disburse() (commands []*fsm.Command) {
	h.view.Book().Disbursements(func(d *treasury.Disbursement) bool {
		if d.Status == treasury.Executed && h.random.IntN(4) == 0 {
			commands = append(commands, h.sign("rollback", &fsm.Rollback{Disbursement: d.ID, Reason: "mistake"}))
		}
		return len(commands) == 0
	})
	body := fsm.DisbursementBody{Title: "repair", Destination: "provider/sunny", Amount: h.amount(40)}
	if h.random.IntN(2) == 0 {
		body.Destination, body.Payee = "payee/acme", simAddresses[0]
	}
	return append(commands, h.approve(body)...)
}

func (h *busyHistory) approve(body fsm.DisbursementBody) []*fsm.Command {
	content, _ := body.Content()
	proposal := h.sign("propose", &fsm.Propose{DisbursementBody: body}, "alice")
	vote := fsm.Vote{Disbursement: proposal.Identity(), Content: content, Verdict: fsm.VerdictApprove}
	return []*fsm.Command{proposal, h.sign("open", &fsm.Open{Disbursement: proposal.Identity()}, "alice"), h.sign("vote", &vote, "alice"), h.sign("vote", &vote, "bob")}
}

func (h *busyHistory) payRequest() (commands []*fsm.Command) {
	if list := h.withdrawals(treasury.Requested, treasury.Failed); len(list) > 0 && h.random.IntN(3) == 0 {
		commands = append(commands, h.sign("payout", &fsm.Payout{Withdrawal: list[0].ID, Reference: h.reference()}))
	}
	return commands
}

func (h *busyHistory) rebase() (commands []*fsm.Command) {
	if i := h.random.IntN(4 * simMeters); i < simMeters {
		commands = append(commands, h.sign("rebase_meter", &fsm.RebaseMeter{Meter: fmt.Sprint("m-", i), Register: h.registers[i], MeasuredAt: h.now, Reason: oracle.RebaseSwap}))
	}
	return commands
}

// changeMode schedules another mode and stage.
func (h *busyHistory) changeMode() []*fsm.Command {
	row := h.committee.genesis.Markets[0]
	if h.random.IntN(2) == 0 {
		row.Mode, row.BatchIntervalBlocks = oracle.ModeRealTime, 0
	}
	if h.random.IntN(4) == 0 {
		row.Stage = oracle.StageRehearsal
	}
	return []*fsm.Command{h.sign("set_market", &fsm.SetMarket{Market: row, ActivationEpoch: h.view.Epoch() + 2})}
}

// postpone lets the agreement begin later, now and then. Readings before that are not agreed, but waiting units are.
func (h *busyHistory) postpone() (commands []*fsm.Command) {
	if old, _ := h.view.Oracle().Agreement("city", "sunny"); h.random.IntN(10) == 0 {
		commands = append(commands, h.sign("set_agreement", &fsm.SetAgreement{
			Payer: "city", Provider: "sunny", Version: old.Version + 1, Ceiling: new(old.Used.Add(h.amount(40))),
			Lines: []fsm.AgreementLine{{Market: "energy", From: h.now + 2*h.gapMs}},
		}))
	}
	return commands
}

// The second ledger agrees with the state after every entry of honest histories.
func TestBooksFollowRules2(t *testing.T) {
	t.Parallel()
	reached := simReached{}
	for _, seed := range testrun.Histories(t, *simHistories*testrun.Size(1, 4)) {
		t.Run(fmt.Sprint("seed ", *simSeed+seed), func(t *testing.T) { newBusyHistory(t, *simSeed+seed, testrun.Size(300, 1_200), reached) })
	}
	more := []string{"notice replaced", "recall of treasury", "withdraw of treasury", "beyond a budget", "rollback", "restored", "dispute upheld", "settlement receivable"}
	if missing := reached.missing(slices.Concat(simGoals, more)); len(missing) > 0 && testrun.Full() {
		t.Errorf("no history has %q: %v", missing, reached)
	}
}

// setFact replaces a fact of a receipt.
func setFact(facts []fsm.Field, name, value string) bool {
	i := slices.IndexFunc(facts, func(f fsm.Field) bool { return f.Name == name })
	if i >= 0 {
		facts[i].Value = value
	}
	return i >= 0
}

// A forgery changes a receipt and returns it, or nil to leave it out. It reports whether it applies.
type forgery func(body any) (forged any, applies bool)

// forgeFact changes a fact in the receipts of a command or in the notices of an event. Without a name it removes them.
func forgeFact(what, name, value string) forgery {
	return func(body any) (any, bool) {
		var facts []fsm.Field
		if r, ok := body.(*fsm.ThresholdReceipt); ok && r.Command == what {
			facts = r.Facts
		} else if r, ok := body.(*fsm.NoticeReceipt); ok && r.Event == what {
			facts = r.Facts
		}
		if name == "" {
			return nil, facts != nil
		}
		return body, setFact(facts, name, value)
	}
}

func forgeStep(action string, change func(*fsm.WithdrawalReceipt) bool) forgery {
	return func(body any) (any, bool) {
		r, ok := body.(*fsm.WithdrawalReceipt)
		return body, ok && r.Action == action && change(r)
	}
}

// The books refuse a journal in which receipts of one kind are forged, at a receipt or against the state.
func TestBooksFindForgeriesOfRules2(t *testing.T) {
	t.Parallel()
	h := newBusyHistory(t, 0, 1_200, simReached{})
	for _, c := range []struct {
		name   string
		forge  forgery
		wanted string
	}{
		{"a lower ceiling", forgeFact("set_agreement", "ceiling", "1"), "above its ceiling of 1"},
		{"a ceiling in words", forgeFact("set_agreement", "ceiling", "much"), `its ceiling is "much"`},
		{"a version twice", forgeFact("set_agreement", "version", "1"), `agreement city/sunny has version "1", want 2`},
		{"a line without a time", forgeFact("set_agreement", "line", "energy"), `has the line "energy"`},
		{"no agreement", forgeFact("set_agreement", "", ""), "cuts units, and does not exist"},
		{"less used", forgeFact(fsm.NoticeCut, "used", "0"), "has used 0, but its settlements add up to"},
		{"more used", forgeFact(fsm.NoticeCut, "used", "99999"), "has used 99999, but"},
		{"a smaller budget", forgeFact("set_budget", "amount", "1"), "above its 1"},
		{"a larger budget", forgeFact("set_budget", "amount", "99999"), "the budgets: the state has"},
		{"another account", forgeFact("set_account", "address", "elsewhere"), `but payer/city has the payout account "elsewhere"`},
		{"no account", forgeFact("set_account", "", ""), "has no request, and payer/city has no payout account"},
		{"no command of a payout", forgeFact("payout", "", ""), "has the step payout without a command payout"},
		{"no command of a debit", forgeFact("debit", "", ""), "has the step payout without a command debit"},
		{"no command of a recall", forgeFact("recall", "", ""), "has the step recall without a command recall"},
		{"another amount of a debit", forgeFact("debit", "amount", "99999"), "no such amount has left or is owed"},
		{"nothing owed", forgeFact(fsm.NoticeOwed, "", ""), "no such amount has left or is owed"},
		{"more dropped", forgeFact(fsm.NoticeDropped, "amount", "99999"), "which is not owed"},
		{"nothing dropped", forgeFact(fsm.NoticeDropped, "", ""), "are set aside"},
		{"one reference", forgeStep("payout", func(r *fsm.WithdrawalReceipt) bool {
			requested := r.Withdrawal != fsm.DebitID(r.Reference)
			if requested {
				r.Reference = "bank 1"
			}
			return requested
		}), `the reference "bank 1" is used twice`},
		{"a recall to the payee", forgeStep("recall", func(r *fsm.WithdrawalReceipt) bool {
			ofPayee := r.Account == "treasury"
			if ofPayee {
				r.Account, r.Legs[0].To = "payee/acme", "payee/acme"
			}
			return ofPayee
		}), "recall names the account payee/acme, want treasury"},
		{"a recall of a sent payout", forgeStep("paid", func(r *fsm.WithdrawalReceipt) bool {
			r.Action = "recall"
			if strings.HasPrefix(r.Account, "payee/") {
				r.Account = "treasury"
			}
			return true
		}), `is recalled in the state "sent"`},
	} {
		if err := h.audit(c.forge, h.view); err == nil || !strings.Contains(err.Error(), c.wanted) {
			t.Errorf("%s: %v, want %q", c.name, err, c.wanted)
		}
	}
}

// audit runs new books over the receipts, and compares them with a state.
func (h *busyHistory) audit(forge forgery, view *fsm.View) error {
	books := audit.NewJournalBooks(h.committee.genesis)
	for _, leaf := range h.leaves {
		if leaf[0] != fsm.LeafReceipt {
			continue
		}
		_, body, err := fsm.ParseReceipt(leaf)
		if forged, applies := forge(body); applies {
			body = forged
		}
		if err == nil {
			err = books.Record(body)
		}
		if err != nil {
			return err
		}
	}
	return books.CheckState(view)
}

// The books find rows that faulty memory has changed in the state, without any receipt.
func TestBooksFindChangedRows(t *testing.T) {
	t.Parallel()
	h := newBusyHistory(t, 0, 400, simReached{})
	honest := func(any) (any, bool) { return nil, false }
	owed := treasury.LostPayout{ID: treasury.ID{1}, Account: "payer/city", Amount: fsm.Amount{Lo: 1 << 40}, Payee: "fee", Reference: "unknown"}
	amend := func(v *fsm.View) {
		a, _ := v.Oracle().Agreement("city", "sunny")
		a.Version++
		v.Oracle().SetAgreement(oracle.Clock{Now: v.Now()}, a)
	}
	for wanted, change := range map[string]func(*fsm.View){
		"its version: the state has":                     amend,
		"provider/sunny has a payout account without a":  func(v *fsm.View) { v.Book().SetPayoutAddress("provider/sunny", "elsewhere") },
		"account of payer/city: the state has elsewhere": func(v *fsm.View) { v.Book().SetPayoutAddress("payer/city", "elsewhere") },
		"payer/city:0 of 7 in 3 epochs": func(v *fsm.View) {
			v.Book().SetBudget(treasury.Budget{Destination: "payer/city", Amount: fsm.Amount{Lo: 7}, Epochs: 3})
		},
		`owed payout "unknown": the state has 1099511627776`: func(v *fsm.View) { v.Book().Debit(v.Ledger(), treasury.Clock{}, owed) },
	} {
		h.apply(simReached{}) // for a new copy of the state
		change(h.view)
		if err := h.audit(honest, h.view); err == nil || !strings.Contains(err.Error(), wanted) {
			t.Errorf("%v, want %q", err, wanted)
		}
	}
}
