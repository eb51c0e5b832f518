package audit

import (
	"errors"
	"fmt"
	"math/big"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// A correctedRow is a row of a correction, from its notice owed to the end of its dispute.
type correctedRow struct {
	Tail             treasury.Correction
	Provider, Amount string
	// Next is the status that the next receipt of its dispute must have.
	Next string
}

// corrections are the corrections of one agreement.
type corrections struct {
	Count uint64 // of commands
	// Corrected is the sum of the rows that were not dropped, and Ever that of all rows.
	Corrected, Ever big.Int
	// Unexplained is the sum of the rows that wait for the receipt of their command.
	Unexplained big.Int
	Rows        map[string]correctedRow // by the key of the dispute
}

// correctionNotice records that a row is owed or dropped. It never looks up the row's settlement, which is only the
// admins' word.
func (b agreementBook) correctionNotice(r *fsm.NoticeReceipt, tail treasury.Correction) error {
	a := b.rows[pair{tail.Payer, r.Fact("provider")}]
	if a == nil {
		return fmt.Errorf("%s has no agreement", tail.Reference())
	}
	amount, err := numberIn(r, "amount")
	if err != nil {
		return err
	}
	if r.Fact("reference") != tail.Reference() || r.Fact("account") != "provider/"+r.Fact("provider") {
		return fmt.Errorf("%s is stated as %q of %s", tail.Reference(), r.Fact("reference"), r.Fact("account"))
	}
	row := correctedRow{Tail: tail, Provider: r.Fact("provider"), Amount: r.Fact("amount")}
	if r.Event == fsm.NoticeOwed {
		return a.Corrections.owe(row, amount)
	}
	return a.Corrections.drop(row, amount)
}

func (r correctedRow) key() string { return fsm.NumberKey(r.Tail.Market, r.Tail.Dispute) }

// before returns the row as it is before a step of its dispute.
func (r correctedRow) before(status string) correctedRow {
	r.Next = status
	return r
}

func (c *corrections) owe(row correctedRow, amount *big.Int) error {
	if _, twice := c.Rows[row.key()]; twice {
		return fmt.Errorf("%s is owed twice", row.Tail.Reference())
	}
	if c.Rows == nil {
		c.Rows = map[string]correctedRow{}
	}
	c.Rows[row.key()] = row.before(fsm.DisputeOpen)
	for _, sum := range []*big.Int{&c.Corrected, &c.Ever, &c.Unexplained} {
		sum.Add(sum, amount)
	}
	return nil
}

func (c *corrections) drop(row correctedRow, amount *big.Int) error {
	if c.Rows[row.key()] != row.before(fsm.DisputeUpheld) {
		return fmt.Errorf("%s is dropped, and no such row is owed", row.Tail.Reference())
	}
	c.Rows[row.key()] = row.before(fsm.DisputeDismissed)
	c.Corrected.Sub(&c.Corrected, amount)
	return nil
}

// rowOf returns the row that a step of a dispute presupposes.
func rowOf(r *fsm.DisputeReceipt) correctedRow {
	tail := treasury.Correction{
		Payer: r.Payer, Market: r.Market, Meter: r.Meter, Settlement: r.Settlement, Dispute: r.Dispute, Units: r.Units,
	}
	return correctedRow{Tail: tail, Provider: r.Provider, Amount: r.Gross.String(), Next: r.Status}
}

// has reports whether a notice has announced a dispute as the row of a correction.
func (c *corrections) has(r *fsm.DisputeReceipt) bool {
	_, known := c.Rows[fsm.NumberKey(r.Market, r.Dispute)]
	return known
}

// dispute compares a step of a correction's dispute with the notices of its row.
func (c *corrections) dispute(r *fsm.DisputeReceipt) error {
	row := rowOf(r)
	if !r.IsCorrection() || c.Rows[row.key()] != row {
		return fmt.Errorf("dispute %s is %s, which does not follow from the notices of a correction", row.key(), r.Status)
	}
	if r.Status == fsm.DisputeOpen {
		c.Rows[row.key()] = row.before(fsm.DisputeUpheld)
	} else {
		delete(c.Rows, row.key())
	}
	return nil
}

// correct records the receipt of a command correct, which follows those of its rows.
func (b agreementBook) correct(r *fsm.ThresholdReceipt) error {
	p := pair{r.Fact("payer"), r.Fact("provider")}
	a := b.rows[p]
	if a == nil {
		return fmt.Errorf("%v is corrected, and does not exist", p)
	}
	c := &a.Corrections
	if want := fmt.Sprint(c.Count + 1); r.Fact("number") != want {
		return fmt.Errorf("%v has correction %q, want %s", p, r.Fact("number"), want)
	}
	if r.Fact("amount") != c.Unexplained.String() {
		return fmt.Errorf("%v is corrected by %s, but the rows add up to %v", p, r.Fact("amount"), &c.Unexplained)
	}
	if most := new(big.Int).Add(&a.Sure, &a.Doubtful); c.Corrected.Cmp(most) > 0 && !b.batched(a) {
		return fmt.Errorf("%v is corrected by %v, and has used at most %v", p, &c.Corrected, most)
	}
	c.Count++
	c.Unexplained.SetInt64(0)
	return nil
}

// usedIn returns the used amount that a notice of a cut stands for, before corrections.
func (c *corrections) usedIn(r *fsm.NoticeReceipt) (*big.Int, error) {
	net, err := numberIn(r, "used")
	if err != nil {
		return nil, err
	}
	less := new(big.Int)
	if r.Fact("corrected") != "" {
		if less, err = numberIn(r, "corrected"); err != nil {
			return nil, err
		}
	}
	// The net amount stops at zero, if refunds have lowered the used amount below the corrected one.
	if order := less.Cmp(&c.Corrected); order > 0 || order < 0 && net.Sign() > 0 {
		return nil, fmt.Errorf("a cut states %v as corrected, but the corrections add up to %v", less, &c.Corrected)
	}
	return net.Add(net, less), nil
}

// compare compares the tail of an agreement with the books, after the last receipt of an entry.
func (c *corrections) compare(has oracle.Agreement) error {
	if c.Unexplained.Sign() != 0 {
		return errors.New("it has rows of a correction without their command")
	}
	for _, row := range c.Rows {
		if row.Next != fsm.DisputeUpheld {
			return fmt.Errorf("the dispute of %s lacks the receipt %s", row.Tail.Reference(), row.Next)
		}
	}
	if err := differ("the number of its corrections", has.Corrections, c.Count); err != nil {
		return err
	}
	return differ("its corrected amount", has.Corrected, &c.Corrected)
}

// checkCorrectionMoney checks the money in a step of a correction's dispute. Only the upheld one moves any: the whole
// amount, from the provider to the payer.
func checkCorrectionMoney(r *fsm.DisputeReceipt) error {
	if r.Reason != oracle.NotOwed || !r.Bond.IsZero() || !r.Fee.IsZero() || !r.Fine.IsZero() {
		return errors.New("it is a correction with another reason than not_owed, or with a bond, a fee or a fine")
	}
	if r.Status != fsm.DisputeUpheld {
		if len(r.Legs) > 0 || !r.Refund.IsZero() {
			return errors.New("it is a correction that moves money without being upheld")
		}
		return nil
	}
	want := fsm.ReceiptLeg{From: "provider/" + r.Provider, To: "payer/" + r.Payer, Amount: r.Gross}
	if len(r.Legs) != 1 || r.Legs[0] != want || r.Refund != r.Gross || r.Upheld != r.Units {
		return fmt.Errorf("it is a correction that does not return %v from %s to %s", want.Amount, want.From, want.To)
	}
	return nil
}
