package cluster

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/tallyvault/tallyvault/cluster/governor"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
)

const (
	// economyEvery is the time between two looks at the number of the epoch.
	economyEvery = 5 * time.Second
	// economyMs is the time whose epochs are compared, in ms.
	economyMs = 28 * 24 * 60 * 60 * 1_000
	// economyEpochs bounds their number. Four weeks of epochs of a minute are fewer.
	economyEpochs = 50_000
)

var (
	descUtilization = describe("economics_prev_market_metrics_utilization_ppm", "Units settled in the last whole epoch with a settlement, as a share of the most that their meters could register, in parts per million.", "market")
	descMargin      = describe("economics_prev_market_metrics_provider_margin_ppm", "Part of the price that the providers kept in the last whole epoch with a settlement, after fees, refunds and fines, in parts per million.", "market")
)

// An Economy has figures that change once in each epoch: the judgements of the newest whole epochs, the oldest
// first, and the service of the providers.
type Economy struct {
	Epoch   uint64 // the current one; the figures are from before it
	Rules   governor.Rules
	Whole   []governor.Judgement // of all markets that are not monthly
	Metered map[string]bool      // the markets that have a meter
	markets map[string][]governor.Judgement
	unused  []governor.Judgement // of a market without a settlement

	ServedFrom, ServedUntil int64              // unix ms
	Services                map[string]Service // by provider
}

// economy keeps the newest Economy.
type economy struct {
	node    *Node
	newest  atomic.Pointer[Economy] // nil until the index of statements was read
	reading singleflight.Group      // of the index
}

func (e *economy) run(ctx context.Context) {
	ctx = context.WithValue(ctx, leisurely{}, true)
	for pause(ctx, economyEvery*e.node.config.timeScale()) {
		if _, err := e.node.Economy(ctx, e.node.View()); err != nil && ctx.Err() == nil {
			e.node.config.Logger.Debug("the figures of the last epoch are not known yet", "error", err)
		}
	}
}

// Economy returns the figures of the epochs before that of a state. It reads the index of statements only
// in a new epoch, and then can return an [Unavailable].
func (n *Node) Economy(ctx context.Context, view *fsm.View) (*Economy, error) {
	for {
		if known := n.economy.of(view.Epoch()); known != nil {
			return known, nil
		}
		_, err, _ := n.economy.reading.Do("", func() (any, error) { return nil, n.economy.read(ctx, view) })
		othersEnd := ctx.Err() == nil && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded))
		if err != nil && !othersEnd {
			return nil, err
		}
	}
}

// of returns the newest figures if they are those of an epoch, or of a later one.
func (e *economy) of(epoch uint64) *Economy {
	if newest := e.newest.Load(); newest != nil && newest.Epoch >= epoch {
		return newest
	}
	return nil
}

// read computes the figures for the epoch of a state, unless another call has just done so.
func (e *economy) read(ctx context.Context, view *fsm.View) error {
	if e.of(view.Epoch()) != nil {
		return nil
	}
	var out *Economy
	err := e.node.Statements(ctx, view.Number(), func(index *statements.Reader) (err error) {
		out, err = readEconomy(index, view)
		return err
	})
	if err == nil {
		e.newest.Store(out)
	}
	return err
}

// readEconomy computes all figures from the settlements before the epoch of a state. The index covers at least the
// beginning of the epoch. So all nodes get the same figures, at any time in the epoch.
func readEconomy(index *statements.Reader, view *fsm.View) (*Economy, error) {
	g := view.Genesis()
	e := &Economy{Epoch: view.Epoch(), Rules: governor.Preset(), markets: map[string][]governor.Judgement{}}
	most := uint64(economyMs/(int64(g.EpochBlocks)*int64(g.BlockMs))) + 1
	began, err := index.Began(e.Epoch-min(e.Epoch, most, economyEpochs), e.Epoch)
	if err != nil {
		return nil, err
	}
	until := began[len(began)-1]
	began = began[epochAt(began, until-economyMs):] // after an outage, fewer epochs began in this time
	first, end := e.Epoch+1-uint64(len(began)), statements.HourOf(until)
	start := end - min(end, statements.HourOf(economyMs+e.Rules.Needs()))
	served := epochAt(began, until-serviceFor)
	if err := e.serve(index, view, first+uint64(served), began[served], until); err != nil {
		return nil, err
	}
	markets, all, err := figuresOf(index, view, [2]uint64{first, e.Epoch}, [2]statements.Hour{start, end})
	if err != nil {
		return nil, err
	}
	for id, figures := range markets {
		e.markets[id] = governor.Evaluate(figures, began, start, e.Rules)
	}
	e.Whole = governor.Evaluate(all, began, start, e.Rules)
	e.unused = governor.Evaluate(governor.NewFigures(first, len(all.Epochs), len(all.Hours)), began, start, e.Rules)
	return e, nil
}

// epochAt returns the place of the epoch that contains a time, or else of the first one.
func epochAt(began []int64, at int64) int {
	i, exact := slices.BinarySearch(began, at)
	if !exact && i > 0 {
		i--
	}
	return i
}

// Market returns the judgements of a market, also of one that is newer than these figures.
func (e *Economy) Market(id string) []governor.Judgement {
	if known := e.markets[id]; known != nil {
		return known
	}
	return e.unused
}

// figuresOf reads the figures of each market from one epoch and hour up to, but not including, others, and adds
// those up that are not monthly.
func figuresOf(index *statements.Reader, view *fsm.View, epochs [2]uint64, hours [2]statements.Hour) (markets map[string]governor.Figures, all governor.Figures, err error) {
	all = governor.NewFigures(epochs[0], int(epochs[1]-epochs[0]), int(hours[1]-hours[0]))
	markets = map[string]governor.Figures{}
	if len(all.Epochs) == 0 || len(all.Hours) == 0 {
		return markets, governor.Figures{}, nil
	}
	monthly := claim.Markets(view)
	for m := range view.Oracle().Markets {
		f := governor.Figures{SeriesStart: view.Oracle().Series(m.ID).Start}
		if f.Epochs, err = index.Epochs(m.ID, epochs[0], epochs[1]-1); err != nil {
			return nil, all, err
		}
		if f.Hours, err = index.Hours(m.ID, hours[0], hours[1]-1, epochs[1]); err != nil {
			return nil, all, err
		}
		if markets[m.ID] = f; !monthly[m.ID] {
			all = all.With(f)
		}
	}
	return markets, all, nil
}

// collect exports the figures of the last whole epoch with a settlement. A market that settles once a day has none
// in most epochs.
func (e *economy) collect(out gaugeSink) {
	newest := e.newest.Load()
	if newest == nil {
		return
	}
	for market, judgements := range newest.markets {
		if last, known := governor.LastSettled(judgements); known {
			out.gauge(descUtilization, float64(last.Utilization.Int64()), market)
			out.gauge(descMargin, float64(last.Margin.Int64()), market)
		}
	}
}
