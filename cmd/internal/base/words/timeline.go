package words

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// Timeline returns the history of a disbursement with one row for each receipt, and a title with its latest contents.
func (d Describer) Timeline(events []api.TreasuryEvent) (title string, t Table, err error) {
	t = Table{Header: []string{"TIME", "LEAF", "STATUS", "STEP"}, Right: []int{1}, Prose: "STEP"}
	for _, e := range events {
		r, err := receipt.Parse(e.Body)
		if err != nil {
			return "", t, fmt.Errorf("leaf %d is not a receipt: %w", e.Leaf, err)
		}
		if b, is := r.Body.(*fsm.DisbursementReceipt); is {
			title = fmt.Sprintf("Disbursement %s: %s to %s", quoted.Text(b.Title), d.Amount(b.Amount), b.Destination)
		}
		d.Release = r.Release
		status, step := d.timelineStep(r.Body)
		step = strings.Join(append([]string{step}, NotUnderstood(r.Unknown)...), " ")
		t.Rows = append(t.Rows, []string{Time(r.Head.At - r.Head.At%1000), fmt.Sprint(uint64(e.Leaf)), cmp.Or(status, "-"), step})
	}
	return title, t, nil
}

// timelineStep returns the status after a receipt, if it has one, and what happened.
func (d Describer) timelineStep(body any) (status, step string) {
	by := func(names string) string {
		if names == "" {
			return ""
		}
		return " (" + strings.ReplaceAll(names, ",", " and ") + ")"
	}
	switch b := body.(type) {
	case *fsm.DisbursementReceipt:
		step = b.StepText() + by(b.By)
		if b.Error != "" {
			step += "; error " + b.Error
		}
		return b.Status, step
	case *fsm.WithdrawalReceipt:
		step = b.StepText() + by(b.By)
		if b.Reference != "" {
			step += "; reference " + quoted.Text(b.Reference)
		}
		return b.State, step
	}
	return "", strings.Join(d.states(body), " ")
}
