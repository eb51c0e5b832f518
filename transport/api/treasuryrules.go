package api

import (
	"cmp"
	"errors"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/decimal"
)

// House is a group of voters with a quorum of its own.
type House struct {
	House   string        `json:"house"`
	Members []HouseMember `json:"members"`
}

// HouseMember is a voter with a weight.
type HouseMember struct {
	Principal   string `json:"principal"`
	DisplayName string `json:"display_name,omitempty" doc:"name for people, beside the id"`
	Weight      Uint64 `json:"weight"`
}

// TreasuryBracket sets the minimum terms of disbursements from an amount upwards.
type TreasuryBracket struct {
	FromAmount string `json:"from_amount"`
	Terms
}

// TreasuryRules are the current rules of the treasury.
type TreasuryRules struct {
	Facts
	EpochBlocks    Uint64            `json:"epoch_blocks"`
	GraceEpochs    Uint64            `json:"grace_epochs"`
	EpochCap       string            `json:"epoch_cap,omitempty"`
	DestinationCap string            `json:"destination_cap,omitempty"`
	FourEyesAbove  string            `json:"four_eyes_above,omitempty"`
	Brackets       []TreasuryBracket `json:"brackets"`
	Houses         []House           `json:"houses"`
	Budgets        []Budget          `json:"budgets,omitempty" doc:"first the one for all destinations"`
}

// Budget caps what the treasury executes in any so many consecutive epochs.
type Budget struct {
	Destination string `json:"destination,omitempty" doc:"account; absent if the budget covers all destinations"`
	Amount      string `json:"amount"`
	Epochs      Uint64 `json:"epochs"`
	PeriodMs    int64  `json:"period_ms" doc:"the same as a time, while the cluster runs"`
	Spent       string `json:"spent" doc:"executed in the period that ends with the current epoch"`
	Remaining   string `json:"remaining"`
}

// Parameters returns the rules as the genesis and commands have them, without houses and budgets.
func (rules TreasuryRules) Parameters() (t genesis.Treasury, err error) {
	amount := func(text string) strict.Amount {
		n, failed := decimal.Amount(cmp.Or(text, "0"))
		err = errors.Join(err, failed)
		return n
	}
	t = genesis.Treasury{
		GraceEpochs: uint64(rules.GraceEpochs),
		EpochCap:    amount(rules.EpochCap), DestinationCap: amount(rules.DestinationCap), FourEyesAbove: amount(rules.FourEyesAbove),
	}
	for _, b := range rules.Brackets {
		bracket := genesis.Bracket{
			FromAmount:       amount(b.FromAmount),
			VoteWindowEpochs: uint64(b.VoteWindowEpochs), TimelockEpochs: uint64(b.TimelockEpochs), RollbackWindowEpochs: uint64(b.RollbackWindowEpochs),
		}
		for _, q := range b.Quorum {
			bracket.Quorum = append(bracket.Quorum, genesis.Quorum(q))
		}
		t.Brackets = append(t.Brackets, bracket)
	}
	return t, err
}

// Parameters returns the house as the genesis and commands have it.
func (h House) Parameters() genesis.House {
	house := genesis.House{House: h.House}
	for _, m := range h.Members {
		house.Members = append(house.Members, genesis.Member{Principal: m.Principal, Weight: uint64(m.Weight)})
	}
	return house
}
