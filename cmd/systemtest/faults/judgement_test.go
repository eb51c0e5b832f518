//go:build system && linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// awaitSilence waits until the disputes that nobody decides have ended.
func (c *court) awaitSilence() {
	c.t.Helper()
	rig.AwaitWithin(c.t, readyWithin, "undecided disputes end", func() error {
		ctx, cancel := context.WithTimeout(c.t.Context(), answerWithin)
		defer cancel()
		var open api.Disputes
		err := c.api.Get(ctx, "/v1/disputes", url.Values{"market": {silent}}, &open)
		if err == nil && len(open.Disputes) > 0 {
			err = fmt.Errorf("%d are open", len(open.Disputes))
		}
		return err
	})
}

// checkBalances waits until the parties have exactly the money that the claim states.
func (c *court) checkBalances(l *lawsuit) {
	c.t.Helper()
	want := map[string]uint64{"payer/" + l.payer.name: l.payerLeft, "provider/" + l.provider.name: l.providerLeft, "provider/" + l.provider.name + "/held": l.heldLeft}
	rig.AwaitWithin(c.t, readyWithin, "balances of "+l.payer.name, func() error {
		var list api.Accounts
		if err := c.api.Get(c.t.Context(), "/v1/accounts", url.Values{"limit": {"1000"}}, &list); err != nil {
			return err
		}
		right := 0
		var wrong error
		for _, a := range list.Accounts {
			switch balance, ours := want[a.Account]; {
			case !ours:
			case a.Balance == fmt.Sprint(balance) && strings.Trim(a.Owed, "0") == "":
				right++
			default:
				wrong = errors.Join(wrong, fmt.Errorf("%s has %s and owes %q, want %d", a.Account, a.Balance, a.Owed, balance))
			}
		}
		if right < len(want) && wrong == nil {
			wrong = errors.New("an account is missing")
		}
		return wrong
	})
}

// checkDisputes checks that every dispute in a journal was opened once and ended once, and that
// all fines were paid once.
func (c *court) checkDisputes(dir string) error {
	j, err := journal.OpenReadOnly(dir)
	if err != nil {
		return err
	}
	defer j.Close()
	type name struct {
		market string
		number uint64
	}
	opened, ended := map[name]int{}, map[name]int{}
	var imposed, paid uint64
	err = j.Leaves(0, j.Size(), func(_ uint64, leaf []byte) error {
		if leaf[0] != fsm.LeafReceipt {
			return nil
		}
		_, body, err := fsm.ParseReceipt(leaf)
		switch b := body.(type) {
		case *fsm.DisputeReceipt:
			if b.Status == fsm.DisputeOpen {
				opened[name{b.Market, b.Dispute}]++
			} else {
				ended[name{b.Market, b.Dispute}]++
			}
		case *fsm.FineReceipt:
			imposed, paid = imposed+b.Imposed.Lo, paid+b.Paid.Lo
		}
		return err
	})
	for d, times := range opened {
		if times != 1 || ended[d] != 1 {
			err = errors.Join(err, fmt.Errorf("dispute %s/%d was opened %d times and ended %d times", d.market, d.number, times, ended[d]))
		}
	}
	if imposed != paid || imposed == 0 || len(opened) != len(ended) {
		err = errors.Join(err, fmt.Errorf("%d disputes opened, %d ended, fines of %d imposed and %d paid", len(opened), len(ended), imposed, paid))
	}
	return err
}
