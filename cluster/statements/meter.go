package statements

import (
	"cmp"
	"fmt"
	"math/big"

	"github.com/tallyvault/tallyvault/fsm"
)

// addToMeter adds a settlement, a refund or a cut to the sums of its meter. A settlement can be of units that
// cost less than a minor unit, and then changes no account.
func (w *Writer) addToMeter(day Day, body any, changes []*change) error {
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		if len(r.Readings.List) > 0 { // it credits the waiting units, or a notice states them again
			if err := w.clearWaiting(day, r); err != nil {
				return err
			}
		}
		if r.Status != fsm.StatusHeld {
			return nil
		}
		return w.changeMeter(parties(r.Provider, r.Payer), day, r.Meter, func(account string, sum *MeterSum) {
			sum.Settlements++
			sum.Units.Add(sum.Units, new(big.Int).SetUint64(r.Delta))
			for _, c := range changes {
				if c.account == account {
					sum.Amount.Add(sum.Amount, &c.total)
				}
			}
		})
	case *fsm.DisputeReceipt:
		for _, c := range changes {
			if c.reason != Refund {
				continue
			}
			if err := w.changeMeter([]string{c.account}, day, r.Meter, func(_ string, sum *MeterSum) { sum.Refunds.Add(sum.Refunds, &c.total) }); err != nil {
				return err
			}
		}
	case *fsm.NoticeReceipt:
		if r.Event == fsm.NoticeCut {
			return w.addCut(day, r)
		}
	}
	return nil
}

// addCut adds the units that a notice states.
func (w *Writer) addCut(day Day, r *fsm.NoticeReceipt) error {
	var cut [3]big.Int
	for i, name := range []string{"outside", "lost", "waiting"} {
		if _, ok := cut[i].SetString(cmp.Or(r.Fact(name), "0"), 10); !ok {
			return fmt.Errorf("its %s units are %q", name, r.Fact(name))
		}
	}
	return w.changeMeter(concerned(r), day, r.Fact("meter"), func(_ string, sum *MeterSum) {
		for i, n := range []*big.Int{sum.Outside, sum.Lost, sum.Waiting} {
			n.Add(n, &cut[i])
		}
	})
}

// clearWaiting removes the waiting units from the rows of a settlement's meter. It makes no row for a meter without one.
func (w *Writer) clearWaiting(day Day, r *fsm.SettlementReceipt) error {
	for _, name := range parties(r.Provider, r.Payer) {
		key, err := w.meterKey(name, day, r.Meter)
		if err != nil {
			return err
		}
		has, err := w.has(bucketMeters, key)
		if has {
			err = w.changeMeter([]string{name}, day, r.Meter, func(_ string, sum *MeterSum) { sum.Waiting.SetInt64(0) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// changeMeter changes the sums of a meter for some accounts in the month of a day.
func (w *Writer) changeMeter(accounts []string, day Day, meter string, change func(account string, sum *MeterSum)) error {
	for _, name := range accounts {
		key, err := w.meterKey(name, day, meter)
		if err != nil {
			return err
		}
		sum, err := kept(w, bucketMeters, key, func() MeterSum { return newMeterSum(meter) }, decodeMeter)
		if err != nil {
			return err
		}
		change(name, sum)
	}
	return nil
}

func (w *Writer) meterKey(account string, day Day, meter string) ([]byte, error) {
	a, err := w.account(account)
	if err != nil {
		return nil, err
	}
	return rowKey(a.id, uint32(day.Month()), []byte(meter)...), nil
}
