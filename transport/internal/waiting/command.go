package waiting

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/internal/values"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Date writes unix milliseconds to the minute.
func Date(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04 UTC") }

// BlocksMs returns the time that so many blocks take while the cluster is running.
func BlocksMs(v *fsm.View, blocks uint64) int64 { return int64(blocks) * int64(v.Genesis().BlockMs) }

// TimeOf estimates when a height is reached, in unix ms. For a height of the past it returns the present time.
func TimeOf(v *fsm.View, height uint64) int64 {
	return v.Now() + BlocksMs(v, height-min(height, v.Height()))
}

// TreasuryTimeOf is [TimeOf] for a height of the treasury, which stands still during a pause.
func TreasuryTimeOf(v *fsm.View, height uint64) int64 {
	return v.Now() + BlocksMs(v, height-min(height, v.Book().Height()))
}

// epochs writes a number of epochs as the time that they take.
func epochs(v *fsm.View, n uint64) string {
	if n == 0 {
		return "none"
	}
	return phrase.Duration(BlocksMs(v, n*v.Genesis().EpochBlocks))
}

// AccountOf returns the account that a waiting command concerns, or "".
func AccountOf(v *fsm.View, c *fsm.Command) treasury.AccountID {
	switch b := c.Body().(type) {
	case *fsm.SetAccount:
		p, _ := v.Principal(b.Principal)
		return treasury.AccountID(p.Role + "/" + p.Name)
	case *fsm.Debit:
		return treasury.AccountID(b.Account)
	case *fsm.Correct:
		return treasury.Provider(b.Provider)
	}
	return ""
}

// CommandText says what a waiting command changes and when, without a full stop.
func CommandText(v *fsm.View, d fsm.Delayed) string {
	var parts []string
	for _, c := range Changes(v, d.Command) {
		parts = append(parts, c.Name+" from "+c.Before+" to "+c.After)
	}
	return fmt.Sprintf("On %s, the command %s of %s changes %s", Date(TimeOf(v, d.Due)), d.Command.Name(),
		phrase.List(d.Signers, "and"), cmp.Or(strings.Join(parts, "; "), "nothing"))
}

// Changes lists the values that a command would change now.
func Changes(v *fsm.View, c *fsm.Command) []api.Change {
	switch b := c.Body().(type) {
	case *fsm.Debit:
		return []api.Change{debitChange(v, b)}
	case *fsm.Correct:
		return []api.Change{correctionChange(v, b)}
	}
	money := v.Money().Phrase()
	words := values.Words{
		Amount: func(a fsm.Amount) string { return money.Amount(a.String()) },
		Price: func(minor uint64, market string) string {
			m, _ := v.Oracle().Market(market)
			return unit.Price(money, minor, m.Unit)
		},
		Epochs:  func(n uint64) string { return epochs(v, n) },
		Time:    func(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05.999 UTC") },
		Name:    v.Called,
		Bracket: " (payments of %s or more)",
	}
	list := []api.Change{}
	for _, row := range values.Changes(words.Of(inForce(v, c)), words.Of(c.Body())) {
		list = append(list, api.Change{Name: "the " + row[0], Before: row[1], After: row[2]})
	}
	return list
}

func debitChange(v *fsm.View, b *fsm.Debit) api.Change {
	money := func(a fsm.Amount) string { return v.Money().Phrase().Amount(a.String()) }
	balance := Balance(v, treasury.AccountID(b.Account))
	after := money(balance) + ", with " + money(b.Amount) + " owed"
	if balance.Cmp(b.Amount) >= 0 {
		after = money(balance.Sub(b.Amount))
	}
	name := fmt.Sprintf("the balance of %s (debit %+q of %s: %+q)", b.Account, b.Reference, money(b.Amount), b.Note)
	return api.Change{Name: name, Before: money(balance), After: after}
}

// inForce returns the object that a command replaces as a payload, or nil if there is none.
func inForce(v *fsm.View, c *fsm.Command) (payload any) {
	switch b := c.Body().(type) {
	case *fsm.SetAdminRules:
		return &fsm.SetAdminRules{Threshold: v.AdminRules().Threshold, DelayEpochs: v.AdminRules().DelayEpochs}
	case *fsm.SetAccount:
		return &fsm.SetAccount{Principal: b.Principal, Address: v.Book().PayoutAddress(AccountOf(v, c))}
	case *fsm.SetBudget:
		g := budgetFor(v, treasury.AccountID(b.Destination))
		return &fsm.SetBudget{Destination: b.Destination, Amount: g.Amount, Epochs: g.Epochs}
	case *fsm.SetTreasury:
		return treasuryInForce(v.Book().Params())
	case *fsm.SetPayee:
		old := &fsm.SetPayee{Payee: b.Payee}
		v.Book().Payees("", func(p treasury.Payee) bool {
			if p.Name == b.Payee {
				old.Address = p.Address
			}
			return p.Name < b.Payee
		})
		return old
	case *fsm.SetOracleWeight:
		old := *b
		old.Weight = 0
		for _, m := range v.Oracle().Weights(b.OracleWeight.Market) {
			if m.Oracle == b.Oracle {
				old.Weight = m.Weight
			}
		}
		return &old
	case *fsm.SetHouse:
		return houseInForce(v, b.House.House)
	case *fsm.SetAgreement:
		if a, known := v.Oracle().Agreement(b.Payer, b.Provider); known {
			return agreementInForce(a)
		}
	}
	return nil
}

func treasuryInForce(p treasury.Params) *fsm.SetTreasury {
	t := genesis.Treasury{GraceEpochs: p.GraceEpochs, EpochCap: p.EpochCap, DestinationCap: p.DestinationCap, FourEyesAbove: p.FourEyesAbove}
	for _, b := range p.Brackets {
		r := genesis.Bracket{FromAmount: b.From, VoteWindowEpochs: b.VoteEpochs, TimelockEpochs: b.TimelockEpochs, RollbackWindowEpochs: b.RollbackEpochs}
		for _, q := range b.Quorums {
			r.Quorum = append(r.Quorum, genesis.Quorum{House: q.House, Ppm: q.Ppm})
		}
		t.Brackets = append(t.Brackets, r)
	}
	return &fsm.SetTreasury{Treasury: t}
}

func houseInForce(v *fsm.View, name string) *fsm.SetHouse {
	old := &fsm.SetHouse{House: genesis.House{House: name}}
	for _, h := range v.Book().Houses() {
		if h.Name != name {
			continue
		}
		for _, m := range h.Members {
			old.Members = append(old.Members, genesis.Member(m))
		}
	}
	return old
}

func agreementInForce(a oracle.Agreement) *fsm.SetAgreement {
	old := &fsm.SetAgreement{Document: a.Document}
	if c := a.Ceiling(); c.Limited {
		old.Ceiling = &c.Amount
	}
	for _, l := range a.Lines {
		line := fsm.AgreementLine{Market: l.Market, From: l.From, Until: l.Until}
		if l.Priced {
			line.UnitPrice = &l.UnitPrice
		}
		old.Lines = append(old.Lines, line)
	}
	return old
}
