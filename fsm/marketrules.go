package fsm

import (
	"cmp"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// MaxMetersPerCommand bounds register_meters and set_meters, so that their work units fit an entry.
const MaxMetersPerCommand = 256

// apply registers either all of the meters or none.
func (b *RegisterMeters) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if refusal := checkMeterCount(len(b.Meters)); refusal != nil {
		return nil, refusal
	}
	// Package oracle checks and adds one meter at a time, so they are added to a copy first.
	trial := a.s.oracle.Copy()
	for _, row := range b.Meters {
		if row.CountsFrom > a.s.clock.now {
			return nil, outOfRange("counts_from")
		}
		if refusal := a.s.checkRole(row.Payer, genesis.RolePayer); refusal != nil {
			return nil, refusal
		}
		if refusal := trial.AddMeter(row.meter(b.Market, a.s.clock.now)); refusal != nil {
			return nil, fromOracle(refusal)
		}
	}

	a.s.oracle = trial
	return []Field{{"market", b.Market}, number("meters", uint64(len(b.Meters)))}, nil
}

func checkMeterCount(n int) *Refusal {
	if n == 0 || n > MaxMetersPerCommand {
		return limitExceeded("meters_per_command", MaxMetersPerCommand)
	}
	return nil
}

// meter returns the meter that a row registers at a time.
func (row MeterRow) meter(market string, now int64) oracle.Meter {
	return oracle.Meter{
		ID: row.Meter, Market: market, Provider: row.Provider, Payer: row.Payer,
		Capacity: row.Capacity, IntervalMs: row.IntervalMs, Decimals: row.Decimals, CountsFrom: cmp.Or(row.CountsFrom, now),
	}
}

// apply sets a new base for a meter's register. A base in the future would make
// the meter refuse every reading until then.
func (b *RebaseMeter) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if b.MeasuredAt > a.s.clock.now+maxAheadMs {
		return nil, refuse(TimestampSkew, millis("now", a.s.clock.now), millis("measured_at", b.MeasuredAt))
	}
	effects, refusal := a.s.oracle.RebaseMeter(oracleClock(a.s), b.Meter, b.Register, b.MeasuredAt, b.Reason)
	if refusal != nil {
		return nil, fromOracle(refusal)
	}
	a.applyEffects(effects)
	return []Field{{"meter", b.Meter}, number("register", b.Register), {"reason", b.Reason}}, nil
}

func (b *SetOracleWeight) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if refusal := a.s.checkRole(b.Oracle, genesis.RoleOracle); refusal != nil {
		return nil, refusal
	}
	if refusal := a.s.oracle.SetOracleWeight(b.OracleWeight.Market, b.Oracle, b.Weight); refusal != nil {
		return nil, fromOracle(refusal)
	}
	return []Field{{"market", b.OracleWeight.Market}, {"oracle", b.Oracle}, number("weight", b.Weight)}, nil
}

// apply adds a new market at once. For an existing market it replaces the row from
// the activation epoch on.
func (b *SetMarket) apply(a *apply, _ []string) ([]Field, *Refusal) {
	row := b.Market
	facts := []Field{{"market", row.Market}, number("activation_epoch", b.ActivationEpoch)}
	if refusal := b.checkWindow(a.s.genesis); refusal != nil {
		return nil, refusal
	}
	if old, known := a.s.oracle.Market(row.Market); known {
		if old.Asset != row.Asset {
			return nil, refuse(InvalidTarget, Field{"reason", "asset"}, Field{"asset", old.Asset})
		}
		refusal := a.s.oracle.ScheduleMarket(OracleMarket(row), b.ActivationEpoch, a.s.epoch())
		return facts, fromOracle(refusal)
	}
	if row.Asset != treasury.Asset {
		return nil, refuse(InvalidTarget, Field{"reason", "asset"}, Field{"asset", treasury.Asset})
	}
	if refusal := a.s.oracle.AddMarket(OracleMarket(row)); refusal != nil {
		return nil, fromOracle(refusal)
	}
	return []Field{{"market", row.Market}, number("activation_epoch", a.s.epoch())}, nil
}

func (b *SetMarket) checkWindow(g *genesis.Signed) *Refusal {
	if least := g.MinDisputeWindow(); b.DisputeWindowBlocks < least {
		return refuse(LimitExceeded, Field{"limit", "dispute_window_blocks"}, number("min", least))
	}
	return nil
}

// apply undoes the newest change of a market, or one that is not valid yet.
func (b *RollbackMarket) apply(a *apply, _ []string) ([]Field, *Refusal) {
	epoch, refusal := a.s.oracle.RollBackMarket(b.Market, b.ActivationEpoch, a.s.epoch())
	if refusal != nil {
		return nil, fromOracle(refusal)
	}
	return []Field{{"market", b.Market}, number("undone_epoch", b.ActivationEpoch), number("activation_epoch", epoch)}, nil
}

// isHeld reports whether only the rules can move money into and out of the account.
func isHeld(id treasury.AccountID) bool { return strings.HasSuffix(string(id), "/held") }

// maxReference bounds the reference of a deposit, in bytes.
const maxReference = 128

// Deposited is the state of a reference that a deposit has used, in the refusal of a second one.
const Deposited = "deposited"

// apply records money received from outside the cluster. A reference counts once for
// ever, in whatever spelling, so a bank statement that is entered twice is credited once.
func (b *Deposit) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if refusal := checkReference(b.Reference); refusal != nil {
		return nil, refusal
	}
	reference, _ := treasury.NormalizeReference(b.Reference)
	if _, used := a.s.references.Get(reference); used {
		return nil, refuse(InvalidTransition, Field{"reference", b.Reference}, Field{"current", Deposited}, Field{"allowed", "none"})
	}
	target := treasury.AccountID(b.Account)
	if refusal := b.checkOwnAccount(); refusal != nil {
		return nil, refusal
	}
	if _, open := a.s.ledger.Account(target); open && !target.Spendable() {
		return nil, refuse(InvalidTarget, Field{"reason", "not_spendable"}, Field{"account", clip(b.Account)})
	}
	legs := []treasury.Leg{{From: treasury.External(b.Asset), To: target, Amount: b.Amount}}
	if refusal := a.s.ledger.Check(legs); refusal != nil {
		return nil, fromTreasury(refusal)
	}

	a.post(legs)
	a.s.references.Set(reference, struct{}{})
	return []Field{{"account", b.Account}, {"asset", b.Asset}, {"amount", b.Amount.String()}, {"reference", b.Reference}}, nil
}

func checkReference(reference string) *Refusal {
	if !genesis.PlainText(reference, maxReference) {
		return outOfRange("reference")
	}
	if _, valid := treasury.NormalizeReference(reference); !valid {
		return malformedField("reference", treasury.ReasonCharacters)
	}
	return nil
}

// checkOwnAccount refuses the accounts that only the rules use.
func (b *Deposit) checkOwnAccount() *Refusal {
	switch target := treasury.AccountID(b.Account); {
	case target.IsExternal():
		return refuse(InvalidTarget, Field{"reason", "external"}, Field{"account", clip(b.Account)})
	case isHeld(target):
		return refuse(InvalidTarget, Field{"reason", "held"}, Field{"account", clip(b.Account)})
	}
	return nil
}

// post moves money, tracks the transfers, and reports income to the treasury.
func (a *apply) post(legs []treasury.Leg) {
	a.s.ledger.Post(legs)
	a.trackTransfers(legs)
	for _, l := range legs {
		if l.To == treasury.Treasury {
			a.s.book.Accrue(treasuryClock(a.s), l.Amount)
		}
	}
}
