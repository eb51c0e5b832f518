package statements

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/fsm"
)

// debitID is the withdrawal that the facts of the tests take for a debit.
var debitID = fsm.Identity{0xde}

func notice(date, event string, pairs ...string) *fsm.NoticeReceipt {
	r := &fsm.NoticeReceipt{ReceiptHead: head(date), Event: event}
	for pair := range slices.Chunk(pairs, 2) {
		r.Facts = append(r.Facts, fsm.Field{Name: pair[0], Value: pair[1]})
	}
	return r
}

func cutNotice(date, meter string, units ...string) *fsm.NoticeReceipt {
	return notice(date, fsm.NoticeCut, append([]string{"payer", "city", "provider", "sunny", "meter", meter}, units...)...)
}

// storyOfRules2 has cuts, a debit that is owed first, a payout without a request, and recalls.
func storyOfRules2() []any {
	settled := func(date, status, meter string, delta uint64) *fsm.SettlementReceipt {
		return &fsm.SettlementReceipt{
			ReceiptHead: head(date), Status: status, Provider: "sunny", Payer: "city", Meter: meter, Delta: delta, Gross: units(10 * delta), Net: units(10 * delta),
			Readings: fsm.CitedReadings{List: []fsm.SettledReading{{Number: 2}}},
		}
	}
	step := func(date string, id fsm.Identity, list ...any) *fsm.WithdrawalReceipt {
		return &fsm.WithdrawalReceipt{ReceiptHead: head(date), Withdrawal: id, Legs: legs(list...)}
	}
	deposit := []fsm.Field{{Name: "account", Value: "payer/city"}, {Name: "asset", Value: "BLOCK"}, {Name: "amount", Value: "1000"}}
	return []any{
		&fsm.ThresholdReceipt{ReceiptHead: head("2026-11-01 00:00:00"), Command: "deposit", Facts: deposit},
		settled("2026-11-02 00:00:00", fsm.StatusHeld, "roof", 5), cutNotice("2026-11-02 00:00:00", "roof", "outside", "3", "waiting", "7"),
		settled("2026-11-03 00:00:00", fsm.StatusHeld, "roof", 0), cutNotice("2026-11-03 00:00:00", "roof", "outside", "1", "waiting", "9"),
		cutNotice("2026-11-03 00:00:01", "roof", "outside", "0", "waiting", "2"), // restored units
		cutNotice("2026-11-03 00:00:02", "roof", "outside", "0", "waiting", "0", "lost", "6"),
		settled("2026-11-04 00:00:00", fsm.StatusHeld, "shed", 1), cutNotice("2026-11-04 00:00:00", "shed", "outside", "0", "waiting", "4"),
		settled("2026-11-05 00:00:00", fsm.StatusReceivable, "shed", 4), settled("2026-11-05 00:00:00", fsm.StatusReceivable, "barn", 4),
		notice("2026-11-06 00:00:00", fsm.NoticeWaiting, "account", "payer/city"),
		notice("2026-11-07 00:00:00", fsm.NoticeOwed, "account", "payer/city", "amount", "300"),
		&fsm.ThresholdReceipt{ReceiptHead: head("2026-11-07 00:00:00"), Command: "debit", Facts: deposit},
		step("2026-11-08 00:00:00", debitID, "payer/city", "leaving", 300), step("2026-11-08 00:00:00", debitID, "leaving", "external/BLOCK", 300),
		step("2026-11-09 00:00:00", fsm.Identity{1}, "payer/city", "leaving", 40), step("2026-11-10 00:00:00", fsm.Identity{1}, "leaving", "payer/city", 40),
		step("2026-11-10 00:00:00", fsm.Identity{2}, "leaving", "treasury", 70),
		notice("2026-12-01 00:00:00", fsm.NoticeDropped, "account", "payer/city"),
	}
}

func november(x *Index, account string) (lines []string, err error) {
	first, last := day("2026-11-01"), day("2026-11-30")
	var notices []uint64
	err = x.Read(func(r *Reader) error {
		return errors.Join(
			r.Movements(account, first, last, Place{}, func(m Movement) bool {
				lines = append(lines, fmt.Sprintf("leaf %d %v %v = %v", m.Leaf, m.Reason, m.Amount, m.Balance))
				return true
			}),
			r.Meters(account, last.Month(), "", func(m MeterSum) bool {
				lines = append(lines, fmt.Sprintf("%s: %v units, %v outside, %v lost, %v waiting", m.Meter, m.Units, m.Outside, m.Lost, m.Waiting))
				return true
			}),
			r.Notices(account, first, last, Place{}, func(p Place) bool {
				notices = append(notices, p.Leaf)
				return true
			}))
	})
	return append(lines, fmt.Sprint("notices ", notices)), err
}

func TestStatementUnderRules2(t *testing.T) {
	const roof, shed = "roof: 5 units, 4 outside, 6 lost, 11 waiting", "shed: 1 units, 0 outside, 0 lost, 0 waiting"
	for _, batch := range []int{1, 3, 100} {
		x := index(t)
		add(t, x, batch, storyOfRules2())
		for account, want := range map[string][]string{
			"provider/sunny": {"leaf 1 settlement 50 = 50", "leaf 7 settlement 10 = 60", roof, shed, "notices [2 4 5 6 8]"},
			"payer/city": {
				"leaf 0 deposit 1000 = 1000", "leaf 1 settlement -50 = 950", "leaf 7 settlement -10 = 940", "leaf 14 debit -300 = 640",
				"leaf 16 withdrawal -40 = 600", "leaf 17 withdrawal 40 = 640", roof, shed, "notices [2 4 5 6 8 12]",
			},
		} {
			if got, err := november(x, account); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s in batches of %d: %v\n%q\nwant\n%q", account, batch, err, got, want)
			}
		}
	}
}

// A meter with a start has no baseline. A reading that credits waiting units and new ones has two settlements.
func TestMeterWithStartAndWaitingUnits(t *testing.T) {
	x, reading := index(t), fsm.SettledReading{Number: 1}
	add(t, x, 1, []any{settlement(11, 2, reading), settlement(11, 2, reading)})
	if err := x.Read(func(r *Reader) error {
		base, _, unread := r.Service("roof", 0, 2)
		if want := (Base{hour0 * hourMs, (hour0 + 2) * hourMs}); base != want {
			t.Errorf("the base is %v, want %v", base, want)
		}
		sums, err := r.Epochs("energy", 1, 1)
		if got, want := sums[0].String(), "4000000 for 400, net 360, fees 40, 400 of 800"; got != want {
			t.Errorf("%s, want %s", got, want)
		}
		return errors.Join(unread, err)
	}); err != nil {
		t.Fatal(err)
	}
}

func TestIndexOfTheReleaseIsMadeAgain(t *testing.T) {
	x := index(t)
	if err := errors.Join(x.db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket(bucketState).Put([]byte("format"), []byte("tallyvault statements 8 of "+owner))
	}), x.Close()); err != nil {
		t.Fatal(err)
	}
	x, replaced, err := Open(x.path, owner)
	if err != nil || replaced == nil || x.Close() != nil {
		t.Fatal(err, replaced)
	}
}
