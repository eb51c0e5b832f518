package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/treasury"
)

// history is what the receipts of the old cluster add up to.
type history struct {
	leaves    uint64 // up to the last command or decision
	epoch     uint64 // the present one
	balances  map[string]*big.Int
	registers map[string]uint64
	settled   map[string]uint64 // number of the newest settlement, by market
	weights   []genesis.OracleWeight
	transfers []Transfer
	planned   []string // notes on changes of markets that are not in force yet
}

func readHistory(a *Archive, epoch uint64) (*history, error) {
	h := &history{epoch: epoch, balances: map[string]*big.Int{}, registers: map[string]uint64{}, settled: map[string]uint64{}}
	for _, w := range a.Genesis.OracleWeights {
		h.weights = append(h.weights, genesis.OracleWeight(w))
	}
	err := eachChange(a.journal, 0, a.size, func(leaf uint64, receipt any) error {
		h.leaves = leaf + 1
		return h.add(leaf, receipt)
	})
	return h, err
}

func (h *history) add(leaf uint64, receipt any) error {
	switch r := receipt.(type) {
	case *e62c18a4.ReadingReceipt:
		if r.Status == "baseline" {
			h.registers[r.Meter] = r.Register
		}
	case *e62c18a4.SettlementReceipt:
		if r.Settlement > h.settled[r.Market] { // one that is funded late has a second receipt
			h.settled[r.Market], h.registers[r.Meter] = r.Settlement, r.ToRegister
		}
		if r.Status == fsm.StatusHeld {
			h.move(treasury.Payer(r.Payer), treasury.ProviderHeld(r.Provider), r.Net)
			h.move(treasury.Payer(r.Payer), treasury.TreasuryHeld, r.Fee)
		}
	case *e62c18a4.ReleaseReceipt:
		if !r.Rehearsal {
			h.move(treasury.ProviderHeld(r.Provider), treasury.Provider(r.Provider), r.Net)
			h.move(treasury.TreasuryHeld, treasury.Treasury, r.Fee)
		}
	case *e62c18a4.DisbursementReceipt:
		h.post(r.Legs)
	case *e62c18a4.WithdrawalReceipt:
		h.post(r.Legs)
		if r.State == treasury.Paid.String() {
			h.transfers = append(h.transfers, Transfer{r.Reference, r.Account, r.Amount, true, r.At, leaf})
		}
	case *e62c18a4.ThresholdReceipt:
		return h.addDecision(leaf, r)
	}
	return nil
}

func (h *history) addDecision(leaf uint64, r *e62c18a4.ThresholdReceipt) (err error) {
	facts := map[string]string{}
	for _, f := range r.Facts {
		facts[f.Name] = f.Value
	}
	number := func(name string) (n uint64) {
		n, err = strconv.ParseUint(facts[name], 10, 64)
		return n
	}
	switch r.Command {
	case "deposit":
		var amount fsm.Amount
		amount, err = decimal.Amount(facts["amount"])
		h.move(treasury.External(facts["asset"]), treasury.AccountID(facts["account"]), amount)
		h.transfers = append(h.transfers, Transfer{facts["reference"], facts["account"], amount, false, r.At, leaf})
	case "rebase_meter":
		h.registers[facts["meter"]] = number("register")
	case "set_oracle_weight":
		w := genesis.OracleWeight{Market: facts["market"], Oracle: facts["oracle"], Weight: number("weight")}
		h.weights = slices.DeleteFunc(h.weights, func(old genesis.OracleWeight) bool { return old.Market == w.Market && old.Oracle == w.Oracle })
		if w.Weight > 0 {
			h.weights = append(h.weights, w)
		}
	case "set_market":
		if epoch := number("activation_epoch"); epoch > h.epoch {
			h.planned = append(h.planned, fmt.Sprintf("The change of market %s that is planned for epoch %d (leaf %d) is not carried. Decide it again with tallyvault market set.", facts["market"], epoch, leaf))
		}
	}
	return err
}

func (h *history) post(legs []e62c18a4.ReceiptLeg) {
	for _, l := range legs {
		h.move(treasury.AccountID(l.From), treasury.AccountID(l.To), l.Amount)
	}
}

func (h *history) move(from, to treasury.AccountID, amount fsm.Amount) {
	h.balances[string(from)] = new(big.Int).Sub(h.signed(string(from)), amount.Big())
	h.balances[string(to)] = new(big.Int).Add(h.signed(string(to)), amount.Big())
}

func (h *history) signed(account string) *big.Int { return cmp.Or(h.balances[account], new(big.Int)) }

// balance returns the money in an account, and zero for the world outside.
func (h *history) balance(account string) fsm.Amount {
	if n := h.signed(account); n.Sign() > 0 {
		return uint128.FromBig(new(big.Int).Set(n))
	}
	return fsm.Amount{}
}

// compare checks that the answers have every balance and every register that the receipts lead to.
func (h *history) compare(a answers) error {
	balances, registers := map[string]string{}, map[string]uint64{}
	for _, account := range a.export.Accounts {
		balances[account.Account] = account.Balance
	}
	for _, account := range slices.Concat(slices.Sorted(maps.Keys(balances)), slices.Sorted(maps.Keys(h.balances))) {
		if stated, sum := cmp.Or(balances[account], "0"), h.signed(account).String(); stated != sum {
			return fmt.Errorf("account %s has %s, and its receipts add up to %s", account, stated, sum)
		}
	}
	for _, m := range a.meters {
		if m.Base != nil {
			registers[m.Meter] = uint64(m.Base.Register)
		}
	}
	for _, meter := range slices.Concat(slices.Sorted(maps.Keys(registers)), slices.Sorted(maps.Keys(h.registers))) {
		stated, isStated := registers[meter]
		if last, isPaid := h.registers[meter]; stated != last || isStated != isPaid {
			return fmt.Errorf("meter %s has the register %d, and its receipts end with %d", meter, stated, last)
		}
	}
	return nil
}
