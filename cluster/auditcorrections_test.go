package cluster

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/treasury"
)

// newCorrectedHistory continues a busy history under rules 3. Its admins sign corrections that nobody has reviewed.
func newCorrectedHistory(t *testing.T, seed uint64, steps int, reached simReached) *busyHistory {
	h := newBusyHistory(t, seed, 120, reached)
	h.apply(reached, h.sign("raise_rules", &fsm.RaiseRules{Rules: 3, Release: "v1.2.0"}))
	acts := append(h.ownActs(), h.read, h.read, h.correctAnything, h.correctAnything)
	acts = append(acts, h.drainProvider, h.repay, h.dropCorrection, h.imitateCorrection)
	for step := range steps {
		if step%150 == 100 {
			h.beginEra(reached)
		}
		h.run(reached, h.draw(acts))
		if step%13 == 0 {
			h.restartMachine()
		}
		if step%97 == 0 {
			h.restartBooks()
		}
	}
	return h
}

// correctAnything signs rows with any meter, settlement, units and amount. Some take back all that the agreement has used.
func (h *busyHistory) correctAnything() []*fsm.Command {
	a, _ := h.view.Oracle().Agreement("city", "sunny")
	b := &fsm.Correct{Payer: "city", Provider: "sunny", Number: a.Corrections + 1, Note: "unchecked"}
	for range 1 + h.random.IntN(3) {
		b.Rows = append(b.Rows, fsm.CorrectionRow{
			Meter:      fmt.Sprint(h.oneOf("m-", "m-", "m-", "spare-"), h.random.IntN(simMeters)),
			Settlement: 1 + h.random.Uint64N(1+h.view.Oracle().LastSettlement("energy")),
			Units:      math.MaxUint64 >> h.random.IntN(64),
			Amount:     h.amount(30),
		})
	}
	if h.random.IntN(5) == 0 {
		b.Rows = b.Rows[:1]
		b.Rows[0].Amount = a.NetUsed().Add64(h.random.Uint64N(2))
	}
	return []*fsm.Command{h.sign("correct", b)}
}

// drainProvider withdraws all money of the provider, so that the next rows are owed.
func (h *busyHistory) drainProvider() []*fsm.Command {
	account, _ := h.view.Ledger().Account("provider/sunny")
	balance, _ := account.Balance()
	return []*fsm.Command{h.sign("withdraw", &fsm.Withdraw{Amount: balance, Payee: "Sunny"}, "sunny")}
}

func (h *busyHistory) repay() []*fsm.Command {
	return []*fsm.Command{h.sign("deposit", &fsm.Deposit{Account: "provider/sunny", Asset: "BLOCK", Amount: h.amount(10), Reference: h.reference()})}
}

// dropCorrection drops an owed row, which may have made room that is filled by now.
func (h *busyHistory) dropCorrection() []*fsm.Command {
	for p := range h.view.Book().OwedPayouts {
		if p.IsCorrection() && h.random.IntN(2) == 0 {
			terms := fsm.PaymentTerms{Account: string(p.Account), Amount: p.Amount}
			return []*fsm.Command{h.sign("record_payout", &fsm.RecordPayout{Reference: p.Reference, Result: "failed", PaymentTerms: terms})}
		}
	}
	return nil
}

// imitateCorrection uses the reference of a past dispute for a debit or a payout.
func (h *busyHistory) imitateCorrection() []*fsm.Command {
	reference := treasury.Correction{Market: "energy", Dispute: h.random.Uint64N(1 + h.view.Oracle().LastDispute("energy"))}.Reference()
	if list := h.withdrawals(treasury.Requested); len(list) > 0 && h.random.IntN(2) == 0 {
		return []*fsm.Command{h.sign("payout", &fsm.Payout{Withdrawal: list[0].ID, Reference: reference})}
	}
	return []*fsm.Command{h.sign("debit", &fsm.Debit{Account: "provider/sunny", Amount: h.amount(5), Reference: reference, Note: "unchecked"})}
}

// restartMachine continues from a snapshot.
func (h *busyHistory) restartMachine() {
	var file bytes.Buffer
	if err := h.view.WriteSnapshot(&file, h.view.Digest()); err != nil {
		h.t.Fatal(err)
	}
	machine, _, err := fsm.ReadSnapshot(h.committee.genesis, &file)
	if err != nil {
		h.t.Fatalf("the snapshot after entry %d: %v", h.view.Number(), err)
	}
	h.machine = machine
}

// beginEra lets three new nodes continue the history.
func (h *busyHistory) beginEra(reached simReached) {
	h.applyEntry(reached, &fsm.Entry{Cut: true})
	old := h.committee
	plan, err := h.view.PlanEra(h.checkpoint(), nil)
	h.must(err)
	plan.CreatedAt, plan.Reason = h.now, "most disks are lost"
	next := &simCommittee{people: old.people, first: old.first + len(old.keys)}
	for i := range old.keys {
		k := simNodeKeys(next.first + i)
		next.keys = append(next.keys, k)
		plan.Nodes = append(plan.Nodes, k.statement(next.first+i, simAddr(i)))
		plan.RecoverySigners = append(plan.RecoverySigners, old.genesis.Nodes[i].RecoverySigner())
	}
	e, err := genesis.AssembleEra(rand.NewChaCha8([32]byte{byte(next.first)}), plan)
	h.must(err)
	for i, k := range next.keys {
		h.must(e.Sign(simKey(fmt.Sprint("recovery ", old.first+i))))
		h.must(e.Sign(k.node))
	}
	result, err := h.machine.BeginEra(e)
	h.must(err)
	next.genesis = old.genesis.InEra(e)
	h.committee = next
	h.check(reached, result)
	reached["new era"]++
}

// checkpoint returns the note of the newest cut. The log key is the first thing that a founding draws from its source.
func (h *busyHistory) checkpoint() []byte {
	c := h.committee
	_, logKey, err := ed25519.GenerateKey(rand.NewChaCha8([32]byte{byte(c.first)}))
	h.must(err)
	cp := proof.Checkpoint{Origin: c.genesis.Origin(), Size: h.view.Cut().Size, Root: h.view.Cut().Root}
	line, err := proof.SignLog(cp.Origin, logKey, cp)
	h.must(err)
	var cosigned []proof.Cosignature
	for i, k := range c.keys {
		cosigned = append(cosigned, proof.Cosign(c.genesis.CosignerName(c.genesis.Nodes[i]), k.cosigner, uint64(h.now/1000), cp))
	}
	return proof.Assemble(cp, line, cosigned)
}

// readIndex indexes the journal, and reads that index.
func (h *busyHistory) readIndex(read func(*statements.Reader) error) {
	index, _, err := statements.Open(filepath.Join(h.t.TempDir(), "statements.db"), "history")
	h.must(err)
	defer index.Close()
	h.must(index.Write(statements.FactsOf(h.committee.genesis), func(w *statements.Writer, _ statements.Position) (statements.Position, error) {
		for i, leaf := range h.leaves {
			h.must(w.Add(uint64(i), leaf))
		}
		return statements.Position{Leaves: h.view.TreeSize(), Entry: h.view.Number()}, nil
	}))
	h.must(index.Read(read))
}

// contradictedRows counts the rows that contradict their settlements.
func (h *busyHistory) contradictedRows() (n int) {
	h.readIndex(func(r *statements.Reader) error {
		return r.Contradicted(func(uint64) bool {
			n++
			return true
		})
	})
	return n
}

func (h *busyHistory) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// The second ledger agrees with the state after any correction that the rules accept. A disagreement would stop
// all cosigning. The index of statements also accepts each such correction.
func TestBooksFollowUnreviewedCorrections(t *testing.T) {
	t.Parallel()
	reached := simReached{}
	for _, seed := range testrun.Histories(t, *simHistories*testrun.Size(1, 4)) {
		t.Run(fmt.Sprint("seed ", *simSeed+seed), func(t *testing.T) {
			h := newCorrectedHistory(t, *simSeed+seed, testrun.Size(300, 900), reached)
			reached["contradicted row"] += h.contradictedRows()
		})
	}
	goals := []string{"correct", "correction upheld", "correction dismissed", "cut after a correction", "new era", "contradicted row"}
	if missing := reached.missing(goals); len(missing) > 0 && testrun.Full() {
		t.Errorf("no history has %q: %v", missing, reached)
	}
}

// forgeCorrection changes the receipts of corrections' disputes with a status. Without a change it removes them.
func forgeCorrection(status string, change func(*fsm.DisputeReceipt)) forgery {
	return func(body any) (any, bool) {
		r, ok := body.(*fsm.DisputeReceipt)
		if !ok || !r.IsCorrection() || r.Status != status {
			return body, false
		}
		if change == nil {
			return nil, true
		}
		change(r)
		return r, true
	}
}

// forgeTail changes a fact in the notices of corrections' rows. Without a name it removes them.
func forgeTail(event, name, value string) forgery {
	return func(body any) (any, bool) {
		if r, ok := body.(*fsm.NoticeReceipt); ok {
			if _, has := r.Correction(); has {
				return forgeFact(event, name, value)(body)
			}
		}
		return body, false
	}
}

// The books refuse a journal in which one kind of a correction's receipts is forged.
func TestBooksFindForgedCorrections(t *testing.T) {
	t.Parallel()
	h := newCorrectedHistory(t, 0, 500, simReached{})
	type dispute = fsm.DisputeReceipt
	for _, c := range []struct {
		name   string
		forge  forgery
		wanted string
	}{
		{"no notice", forgeTail(fsm.NoticeOwed, "", ""), "is a correction without a notice"},
		{"other units", forgeTail(fsm.NoticeOwed, "units", "2"), "does not follow from the notices"},
		{"another debtor", forgeTail(fsm.NoticeOwed, "account", "payer/city"), "is stated as"},
		{"another payer", forgeTail(fsm.NoticeOwed, "payer", "village"), "has no agreement"},
		{"more dropped", forgeTail(fsm.NoticeDropped, "amount", "99999"), "no such row is owed"},
		{"dismissed without a drop", forgeTail(fsm.NoticeDropped, "", ""), "is dismissed, which does not follow"},
		{"never dismissed", forgeCorrection(fsm.DisputeDismissed, nil), "lacks the receipt dismissed"},
		{"another number", forgeFact("correct", "number", "7"), `has correction "7", want 1`},
		{"another sum", forgeFact("correct", "amount", "99999"), "but the rows add up to"},
		{"no command", forgeFact("correct", "", ""), "without their command"},
		{"more corrected in a cut", forgeFact(fsm.NoticeCut, "corrected", "99999"), "a cut states 99999 as corrected"},
		{"less corrected in a cut", forgeFact(fsm.NoticeCut, "corrected", "0"), "a cut states 0 as corrected"},
		{"an ordinary dispute", forgeCorrection(fsm.DisputeOpen, func(r *dispute) { r.Opener = "city" }), "does not follow from the notices"},
		{"a fee", forgeCorrection(fsm.DisputeOpen, func(r *dispute) { r.Fee = r.Gross }), "with a bond, a fee or a fine"},
		{"paid elsewhere", forgeCorrection(fsm.DisputeUpheld, func(r *dispute) { r.Legs[0].To = "treasury" }), "does not return"},
		{"dropped with a refund", forgeCorrection(fsm.DisputeDismissed, func(r *dispute) { r.Refund = r.Gross }), "without being upheld"},
	} {
		err := h.audit(c.forge, h.view)
		if err == nil || !strings.Contains(err.Error(), c.wanted) {
			t.Errorf("%s: %v, want %q", c.name, err, c.wanted)
		}
	}

	h.view.Oracle().DropCorrection("city", "sunny", fsm.Amount{Lo: 1})
	honest := func(any) (any, bool) { return nil, false }
	if err := h.audit(honest, h.view); err == nil || !strings.Contains(err.Error(), "its corrected amount: the state has") {
		t.Errorf("a changed row of the state: %v", err)
	}
}
