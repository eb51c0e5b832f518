package fsm

import (
	"cmp"
	"fmt"
	"runtime"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
	"github.com/tallyvault/tallyvault/treasury"
)

// A random history of valid and invalid commands keeps every law: the accounts of each
// asset sum to zero, nonces rise, and a replay gives the same state. The units credited
// to a meter are its last register minus its first, no matter which readings were
// rejected, expired or sent twice.
func TestRandomHistories(t *testing.T) {
	property.CheckCostly(t, 15, func(rt *rapid.T) {
		r := world(t)
		switch rapid.SampledFrom([]string{"nothing", "released settlements", "takes and lines", "a series"}).Draw(rt, "begins with") {
		case "released settlements":
			r = correctable(t, 2)
		case "takes and lines":
			r.activate(rules4)
			r.busyTreasury()
			r.busyBank()
		case "a series":
			r.beginSeries(r.now-18*hour, 8_000, 0, 4_050, 12_000, 9_000, 1, 30_000, 8_000, 0, 4_050, 12_000, 9_000)
		}
		r.must(r.threshold(&SetPayee{Payee: "acme", Address: "IBAN"}))
		var sent []*Command
		for range rapid.IntRange(5, 40).Draw(rt, "steps") {
			c := r.anyCommand(rt, sent)
			switch {
			case c == nil:
				r.now += int64(rapid.IntRange(0, 4_000).Draw(rt, "ms"))
				r.tick()
			default:
				sent = append(sent, c)
				r.send(c)
			}
			if err := r.m.View().Conserved(); err != nil {
				rt.Fatal(err)
			}
		}
		r.pass(20)
		view := r.m.View()
		for _, procs := range []int{1, 8} {
			old := runtime.GOMAXPROCS(procs)
			again := r.replay().View()
			runtime.GOMAXPROCS(old)
			if again.Digest() != view.Digest() || again.Root() != view.Root() || again.OutcomeChain() != view.OutcomeChain() {
				rt.Fatalf("replay on %d processors is another state", procs)
			}
		}
		if rows := restore(t, r, view).state.rows(); rows != r.m.state.rows() {
			rt.Fatalf("the state has %d rows, and %d after a snapshot", r.m.state.rows(), rows)
		}
		r.checkCredits(rt)
		if err := r.m.state.consistent(); err != nil {
			rt.Fatal(err)
		}
		if len(view.Alarms()) > 0 {
			rt.Fatalf("alarms %v", view.Alarms())
		}
	})
}

// anyCommand draws one command, or nil for a tick.
func (r *rig) anyCommand(t *rapid.T, sent []*Command) *Command {
	last := r.m.state.oracle.LastNumber("energy")
	kinds := []string{"tick", "reading", "reading", "reading", "attest", "attest", "resend", "deposit", "weight", "treasury", "treasury", "treasury", "rules 2", "rules 2"}
	if r.m.View().Rules() >= rules2 {
		kinds = append(kinds, "rules 3", "rules 3", "rules 3")
	}
	if r.m.View().Rules() >= rules3 {
		kinds = append(kinds, "rules 4", "rules 4", "rules 4", "rules 4", "rules 4")
	}
	if r.m.state.oracle.Series("energy").Exists() {
		kinds = append(kinds, "prices", "prices", "prices", "prices", "reading", "reading", "attest", "attest", "attest")
	}
	switch rapid.SampledFrom(kinds).Draw(t, "kind") {
	case "prices":
		return r.anyPrices(t)
	case "reading":
		meter := rapid.SampledFrom([]string{"m-1", "m-2"}).Draw(t, "meter")
		who := map[string]string{"m-1": "sunny", "m-2": "windy"}[meter]
		register := rapid.Uint64Range(0, 30_000).Draw(t, "register")
		ago := int64(rapid.IntRange(0, 20).Draw(t, "hours ago")) * 3_600_000
		b := r.reading(meter, register, r.now-ago)
		b.Lane = rapid.SampledFrom([]string{"", "0", "7"}).Draw(t, "lane")
		return r.sign(who, b)
	case "attest":
		if last == 0 {
			return nil
		}
		from := rapid.Uint64Range(1, last).Draw(t, "from")
		to := rapid.Uint64Range(from, last).Draw(t, "to")
		b := r.attestation(from, to)
		if rapid.IntRange(0, 3).Draw(t, "reject") == 0 {
			b.Rejects = []uint64{to}
		}
		return r.sign(rapid.SampledFrom([]string{"oracle-a", "oracle-b", "oracle-c"}).Draw(t, "oracle"), b)
	case "resend":
		if len(sent) == 0 {
			return nil
		}
		return rapid.SampledFrom(sent).Draw(t, "again")
	case "deposit":
		return r.threshold(&Deposit{
			Account: rapid.SampledFrom([]string{"payer/city", "payer/village", "treasury", "external/BLOCK", "nobody"}).Draw(t, "account"),
			Asset:   "BLOCK", Amount: amount(rapid.Uint64Range(0, 500).Draw(t, "amount")),
			Reference: fmt.Sprint("ref ", rapid.IntRange(0, 5).Draw(t, "reference")),
		})
	case "treasury":
		return r.anyTreasury(t)
	case "rules 2":
		return r.anyOfRules2(t)
	case "rules 3":
		return r.anyOfRules3(t)
	case "rules 4":
		return r.anyOfRules4(t)
	case "weight":
		weight := rapid.Uint64Range(1, 20).Draw(t, "weight")
		return r.threshold(&SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: "energy", Oracle: "oracle-b", Weight: weight}})
	}
	return nil
}

// anyOfRules2 draws a command of rules 2, or asks for their activation. Agreements have no end and no ceiling here, so all
// units count; TestRules2AgreeWithTwins has the others.
func (r *rig) anyOfRules2(t *rapid.T) *Command {
	if r.m.View().Rules() < rules2 {
		return r.threshold(&RaiseRules{Rules: rules2, Release: "v1.1.0"})
	}
	n := rapid.Uint64Range(0, 3).Draw(t, "number")
	return r.threshold(rapid.SampledFrom([]any{
		&SetAgreement{Payer: "city", Provider: "sunny", Version: n, Lines: []AgreementLine{{Market: "energy", From: 1, UnitPrice: new(10 + n)}}},
		&SetMeters{Meters: []MeterChange{{Meter: "m-1", Highest: new(10_000 * n)}, {Meter: "m-2", Until: new(r.now - int64(n)*hour)}}},
		&SetAdminRules{Threshold: uint32(n), DelayEpochs: 1},
		&RevokePrincipal{Principal: []string{"carol", "bob", "windy", "oracle-c"}[n]},
		&SetAccount{Principal: "sunny", Address: []string{"", "IBAN", "iban", "AT61"}[n]},
		&Debit{Account: []string{"treasury", "payer/city", "payer/village", "provider/sunny"}[n], Amount: amount(100), Reference: fmt.Sprint("wire ", r.salt), Note: "a fee"},
		&Recall{Withdrawals: [][32]byte{r.findWithdrawal(treasury.Requested)}},
		&SetBudget{Amount: amount(500), Epochs: n},
	}).Draw(t, "command"))
}

// anyOfRules3 draws a correction or the drop of an owed row, or asks for the activation of rules 3.
func (r *rig) anyOfRules3(t *rapid.T) *Command {
	if r.m.View().Rules() < rules3 {
		return r.threshold(&RaiseRules{Rules: rules3, Release: "v1.2.0"})
	}
	for p := range r.m.View().Book().OwedPayouts {
		if rapid.Bool().Draw(t, "drop") {
			terms := PaymentTerms{Account: string(p.Account), Amount: p.Amount}
			return r.threshold(&RecordPayout{Reference: p.Reference, Result: "failed", PaymentTerms: terms})
		}
	}
	b := r.correction(rapid.IntRange(1, 3).Draw(t, "rows"))
	b.Rows[0].Amount = amount(rapid.SampledFrom([]uint64{1, 99, 199, 200}).Draw(t, "amount"))
	return r.threshold(b)
}

// anyOfRules4 draws a take, a statement or the veto of a waiting command, or asks for the activation of rules 4.
func (r *rig) anyOfRules4(t *rapid.T) *Command {
	if r.m.View().Rules() < rules4 {
		return r.threshold(&RaiseRules{Rules: rules4, Release: "v1.4.0"})
	}
	switch who := rapid.SampledFrom([]string{"alice", "bob"}).Draw(t, "admin"); rapid.IntRange(0, 3).Draw(t, "command") {
	case 0:
		b := &TakeTransfers{Document: "file 1", Replaces: rapid.SampledFrom([]*Take{nil, {"bob", "file 1"}}).Draw(t, "replaces")}
		if w, known := r.m.state.book.Withdrawal(r.findWithdrawal(treasury.Sent)); known {
			b.References = []string{w.Reference}
		}
		return r.sign(who, b)
	case 1:
		for _, d := range r.m.View().Delayed() {
			return r.sign(who, &Veto{Disbursement: d.Command.Identity(), Reason: "no"})
		}
	}
	return r.statement(r.anyLine(t), r.anyLine(t))
}

// anyLine draws a line with up to three bookings. It has one of few amounts, so that lines are stated again.
func (r *rig) anyLine(t *rapid.T) StatementLine {
	l := debitLine(rapid.SampledFrom([]uint64{33, 44, 100, 200}).Draw(t, "amount"))
	l.Credit, l.Void = rapid.Bool().Draw(t, "credit"), rapid.IntRange(0, 7).Draw(t, "void") == 7
	l.Seen = r.storedLine(l).Revision
	for range rapid.IntRange(0, 2).Draw(t, "bookings") {
		kind := rapid.SampledFrom([]string{"deposit", "debit", "paid", "failed"}).Draw(t, "booking")
		k := booking(kind, l.Amount.Lo, fmt.Sprint("ref ", rapid.IntRange(0, 9).Draw(t, "reference")))
		k.Account = rapid.SampledFrom([]string{"treasury", "payer/village", "provider/sunny"}).Draw(t, "account")
		if treasury.BookingKind(kind).IsResult() {
			state := rapid.SampledFrom([]treasury.WithdrawalState{treasury.Sent, treasury.Requested, treasury.Paid}).Draw(t, "state")
			w, known := r.m.state.book.Withdrawal(r.findWithdrawal(state))
			if !known {
				continue
			}
			k = r.resultOf(kind, w.ID, cmp.Or(w.Reference, k.Reference))
		}
		l.Bookings = append(l.Bookings, k)
	}
	return withRest(l, !l.Void && len(l.Bookings) > 0)
}

// checkCredits adds up the settlements of every meter from the journal.
func (r *rig) checkCredits(t *rapid.T) {
	m, credited, base, seen := r.fresh(), map[string]uint64{}, map[string]uint64{}, map[uint64]bool{}
	for _, raw := range r.log {
		e, err := DecodeEntry(raw)
		if err != nil {
			t.Fatal(err)
		}
		for _, receipt := range m.Apply(raw, e).Receipts {
			switch b := receipt.Body.(type) {
			case *SettlementReceipt:
				if !seen[b.Settlement] { // a receivable gets a second receipt once it is funded
					seen[b.Settlement] = true
					credited[b.Meter] += b.Delta
				}
			case *ReadingReceipt:
				if b.Status == "baseline" {
					base[b.Meter] = b.Register
				}
			}
		}
	}
	for meter, sum := range credited {
		now, _ := r.m.state.oracle.Meter(meter)
		if now.BaseRegister-base[meter] != sum {
			t.Fatalf("meter %s was credited %d, its register went from %d to %d", meter, sum, base[meter], now.BaseRegister)
		}
	}
}
