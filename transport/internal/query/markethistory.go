package query

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

type marketHistoryInput struct {
	Input
	Market string `path:"market" maxLength:"64"`
	After  uint64 `query:"after" doc:"next from the previous page; absent for the first page"`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
}

// MarketHistory lists the changes of a market. A receipt states who decided a change, and its
// command has the parameters. Each change is compared with the result of those before, so every
// page reads them all; the admins decide few.
func MarketHistory(s State, _ rights.Reader, in *marketHistoryInput) (api.MarketHistory, error) {
	var out api.MarketHistory
	p := listOf(s, &out.Page, &out.Changes, in.Limit)
	if _, known := s.Oracle().Market(in.Market); !known {
		return out, Missing(oracle.KindMarket, in.Market)
	}
	receipts, err := ReceiptsAbout(s, fsm.RefMarket, in.Market)
	if err != nil {
		return out, err
	}
	s.OweRows(RowsPerText * len(receipts))
	plan := genesisPlan(s.Genesis(), in.Market)
	for _, r := range receipts {
		change, err := marketChange(s, &plan, r)
		if err != nil {
			return out, err
		}
		if leaf := uint64(r.Shown.Leaf); (in.After == 0 || leaf > in.After) && !p.add(Decimal(leaf), change) {
			break
		}
	}
	return out, nil
}

// marketChange describes the change that a receipt states, and applies it to the plan.
func marketChange(s State, plan *marketPlan, r Found) (api.MarketChange, error) {
	b, ok := r.Body.(*fsm.ThresholdReceipt)
	if !ok {
		return api.MarketChange{}, errOtherKind
	}
	command, err := loggedCommand(s, b.Identity)
	if err != nil {
		return api.MarketChange{}, err
	}
	epoch := ParseNumber(b.Fact("activation_epoch"))
	out := api.MarketChange{Command: b.Command, Identity: b.Identity.String(), At: b.At, Signers: b.Signers, Receipt: r.Shown}
	switch c := command.Body().(type) {
	case *fsm.SetMarket:
		replaced := epoch
		if epoch == 0 { // A change from the start replaces all that have applied so far.
			replaced = b.Height / s.Genesis().EpochBlocks
		}
		out.Before, out.After = plan.at(replaced), rowOf(fsm.OracleMarket(c.Market))
		*plan = slices.Delete(*plan, plan.behind(epoch), plan.behind(replaced))
		plan.set(epoch, out.After)
	case *fsm.RollbackMarket:
		out.UndoneEpoch = new(api.Uint64(c.ActivationEpoch))
		epoch = max(epoch, c.ActivationEpoch) // a change that was only planned is cancelled
		out.Before = plan.at(epoch)
		out.After = plan.undo(c.ActivationEpoch, epoch)
	}
	out.ActivationEpoch = api.Uint64(epoch)
	return out, nil
}

// marketPlan has the parameters of a market with the epochs from which they apply, in order of
// epoch.
type marketPlan []api.ScheduledMarket

// genesisPlan returns the plan before the first change. It is empty if the genesis does not have
// the market.
func genesisPlan(g *genesis.Signed, market string) marketPlan {
	for _, m := range g.Markets {
		if m.Market == market {
			return marketPlan{{MarketRow: rowOf(fsm.OracleMarket(m))}}
		}
	}
	return nil
}

// behind returns the position after the parameters for an epoch.
func (p marketPlan) behind(epoch uint64) int {
	i := slices.IndexFunc(p, func(next api.ScheduledMarket) bool { return uint64(next.ActivationEpoch) > epoch })
	if i < 0 {
		return len(p)
	}
	return i
}

// at returns the parameters for an epoch, or nil if the market does not exist then.
func (p marketPlan) at(epoch uint64) *api.MarketRow {
	i := p.behind(epoch)
	if i == 0 {
		return nil
	}
	row := p[i-1].MarketRow
	return &row
}

// set replaces the parameters from an epoch on, until the next change that is planned.
func (p *marketPlan) set(epoch uint64, row api.MarketRow) {
	next := api.ScheduledMarket{ActivationEpoch: api.Uint64(epoch), MarketRow: row}
	i := p.behind(epoch)
	if i > 0 && (*p)[i-1].ActivationEpoch == next.ActivationEpoch {
		(*p)[i-1] = next
		return
	}
	*p = slices.Insert(*p, i, next)
}

// undo brings back, from an epoch on, the parameters from before the change of an earlier or the
// same epoch.
func (p *marketPlan) undo(change, epoch uint64) api.MarketRow {
	before := p.at(change - 1) // exists, since only a market that exists is changed
	if change == epoch {
		*p = slices.Delete(*p, p.behind(change)-1, p.behind(change))
	} else {
		p.set(epoch, *before)
	}
	return *before
}
