package conditions

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	bakersAccount = "Bakery, AT61 1904 3002 3457 3201"
	otherAccount  = "Bakery, DE89 3704 0044 0532 0130 00"
)

// shop is a village whose treasury pays a bakery. An epoch is one tick.
type shop struct {
	*village
	returned *api.Return // of every paid transfer
}

func newShop(t *testing.T, address string) *shop {
	s := &shop{village: &village{t: t, now: time.Date(2026, 6, 1, 8, 0, 0, 0, time.UTC).UnixMilli()}}
	s.Machine = newMachineWith(t, 3, func(g *genesis.Genesis) { g.BlockMs, g.EpochBlocks = 1_000, 15 })
	s.tick(1)
	s.do("ann", fsm.TypeRaiseRules, fsm.RaiseRules{ThresholdHeader: headerFor(s.View()), Rules: 2, Release: "v2"})
	s.tick(3)
	s.deposit("treasury")
	s.setPayee(address)
	return s
}

func (s *shop) setPayee(address string) {
	s.do("ann", fsm.TypeSetPayee, fsm.SetPayee{ThresholdHeader: headerFor(s.View()), Payee: "bakery", Address: address})
}

func (s *shop) propose(amount uint64) *treasury.Disbursement {
	s.tick(1)
	s.do("ann", fsm.TypePropose, fsm.Propose{Header: s.header("0"), DisbursementBody: fsm.DisbursementBody{
		Title: "Bread", Destination: "payee/bakery", Payee: s.View().Book().PayoutAddress("payee/bakery"), Amount: fsm.Amount{Lo: amount}, TimelockEpochs: 10,
	}})
	newest, _ := s.View().Book().List(treasury.Filter{}, 1)
	return newest[0]
}

// approve returns an approved payment of 40 once it has a status.
func (s *shop) approve(status treasury.Status) treasury.ID {
	d := s.propose(40)
	s.do("ann", fsm.TypeOpen, fsm.Open{Header: s.header("0"), Disbursement: d.ID})
	s.do("ann", fsm.TypeVote, fsm.Vote{Header: s.header("0"), Disbursement: d.ID, Content: d.Content, Verdict: fsm.VerdictApprove})
	s.await(d.ID, status)
	return d.ID
}

func (s *shop) await(id treasury.ID, status treasury.Status) {
	s.t.Helper()
	for range 1_000 {
		if d, _ := s.View().Book().Get(id); d.Status == status {
			return
		}
		s.tick(1)
	}
	s.t.Fatalf("the payment is never %s", status)
}

// transfer records a payout, and its result unless that is "".
func (s *shop) transfer(id treasury.ID, reference, result string) {
	s.do("ann", fsm.TypePayout, fsm.Payout{ThresholdHeader: headerFor(s.View()), Withdrawal: id, Reference: reference})
	if result != "" {
		s.do("ann", fsm.TypeRecordPayout, fsm.RecordPayout{ThresholdHeader: headerFor(s.View()), Withdrawal: id, Reference: reference, Result: result})
	}
}

func (s *shop) wait(d time.Duration) {
	s.now += d.Milliseconds()
	s.tick(1)
}

// expectUnpaid checks that there is one finding with some words, or none.
func (s *shop) expectUnpaid(words ...string) {
	s.t.Helper()
	sight := s.sight()
	sight.Returned = func(*treasury.Withdrawal) *api.Return { return s.returned }
	found := sight.unpaidPayees()
	if len(found) != min(1, len(words)) {
		s.t.Fatalf("want %q, found %+v", words, found)
	}
	for _, f := range found {
		s.contains(fmt.Sprint(f.Detail, f.Advice), words)
		s.contains(f.Sentence, []string{"not: bakery", "not: 40"}) // everybody reads it
	}
}

func TestFailedTransferUntilItIsRepeated(t *testing.T) {
	s := newShop(t, bakersAccount)
	id := s.approve(treasury.Timelocked)
	s.expectUnpaid()
	s.await(id, treasury.Finalized)
	s.wait(31 * day)
	s.expectUnpaid()
	s.wait(5 * day)
	s.expectUnpaid("payee/bakery", "has waited for its transfer")
	s.transfer(id, "wire 1", "failed")
	s.expectUnpaid(`"wire 1" failed`)
	s.transfer(id, "wire 2", "")
	s.expectUnpaid()
}

func TestPaymentToALostAccount(t *testing.T) {
	s := newShop(t, bakersAccount)
	id := s.approve(treasury.Timelocked)
	s.setPayee(otherAccount)
	s.expectUnpaid("another account", "not: recall")
	s.setPayee("Baker and Sons, AT61 1904 3002 3457 3201")
	s.expectUnpaid()
	s.await(id, treasury.Finalized)
	s.setPayee("")
	s.expectUnpaid("not registered", "treasury recall "+id.String())
	s.setPayee(otherAccount)
	s.expectUnpaid("another account", "held back")
	s.do("ann", fsm.TypeRecall, fsm.Recall{ThresholdHeader: headerFor(s.View()), Withdrawals: [][32]byte{id}})
	s.expectUnpaid()
}

func TestPaymentToAMistypedAccount(t *testing.T) {
	s := newShop(t, strings.Replace(bakersAccount, "AT61", "AT62", 1))
	s.approve(treasury.Finalized)
	s.expectUnpaid("typing error")
}

func TestReturnedTransfer(t *testing.T) {
	for title, end := range map[string]func(*shop){
		"a repeat":        func(s *shop) { s.returned.PaidAgainBy = "7" },
		"the same amount": func(s *shop) { s.propose(40) },
		"90 days":         func(s *shop) { s.wait(endedShown) },
	} {
		t.Run(title, func(t *testing.T) {
			s := newShop(t, bakersAccount)
			s.transfer(s.approve(treasury.Finalized), "wire 1", "paid")
			s.expectUnpaid()
			s.returned = &api.Return{At: s.now}
			s.propose(41)
			s.expectUnpaid(`"wire 1" came back`)
			end(s)
			s.expectUnpaid()
		})
	}
}

func TestApprovedPaymentExpires(t *testing.T) {
	s := newShop(t, bakersAccount)
	s.await(s.propose(7).ID, treasury.Expired)
	s.expectUnpaid()
	id := s.approve(treasury.Timelocked)
	s.setPayee("")
	s.await(id, treasury.Expired)
	s.expectUnpaid("expired after its approval")
	s.setPayee(otherAccount)
	again := s.propose(40)
	s.expectUnpaid()
	s.do("ann", fsm.TypeCancel, fsm.Cancel{Header: s.header("0"), Disbursement: again.ID})
	s.expectUnpaid("expired after its approval")
}

func TestHalfOfAllWithdrawals(t *testing.T) {
	s := newShop(t, bakersAccount)
	s.approve(treasury.Finalized)
	if stored, found := s.View().Book().CountWithdrawals(), s.sight().manyWithdrawals(); stored != 1 || found != nil {
		t.Errorf("%d withdrawals: %+v", stored, found)
	}
	if found := nearWithdrawalLimit(524_287); found != nil {
		t.Errorf("below half: %+v", found)
	}
	if found := nearWithdrawalLimit(524_288); len(found) != 1 || !strings.Contains(found[0].Sentence, "50 %") {
		t.Errorf("at half: %+v", found)
	}
}
