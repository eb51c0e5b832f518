package query

import (
	"math/big"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/governor"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
)

// Each state has a reason and a next step that fit it.
func TestGovernorAdvice(t *testing.T) {
	fell := []governor.Change{{Figure: governor.Price, Before: big.NewInt(150_000 * governor.Million), Now: big.NewInt(120_050 * governor.Million), Ppm: -199_667}}
	more := append([]governor.Change{
		{Figure: governor.Margin, Before: big.NewInt(100_000), Now: big.NewInt(-20_000), Ppm: -1_200_000},
		{Figure: governor.Accepted, Before: new(big.Int), Now: big.NewInt(51_234), Ppm: governor.MostPpm},
	}, fell...)
	from := time.Date(2026, 12, 26, 10, 0, 0, 0, time.UTC).UnixMilli()
	rehearsal := adviser{rules: governor.Preset(), money: phrase.Money{Symbol: "EUR", Decimals: 2}, market: "energy", stage: oracle.StageRehearsal}
	live, economy := rehearsal, rehearsal
	live.stage, economy.market, economy.stage = oracle.StageLive, "", ""
	for _, c := range []struct {
		adviser
		governor.Judgement
		advice, command string
	}{
		{live, governor.Judgement{From: from}, "There are no two whole weeks to compare yet. Look again on 26 December 2026.", ""},
		{live, governor.Judgement{}, "Until the last epoch ended, one of the two weeks had no decided reading. Wait for the next one, or look at the meters.", "tallyvault meter list --market energy"},
		{economy, governor.Judgement{}, "Until the last epoch ended, one of the two weeks had no decided reading. Wait for the next one, or look at the meters.", "tallyvault meter list"},
		{live, governor.Judgement{Known: true, Streak: 2}, "Price, margin and accepted readings changed by no more than 5 % from one week to the next. After 1 epoch more like that it is steady. Wait.", ""},
		{live, governor.Judgement{Known: true, Steady: true, Streak: 9}, "Price, margin and accepted readings changed by no more than 5 % from one week to the next. There is nothing to do.", ""},
		{live, governor.Judgement{Known: true, Steady: true, Streak: 9, PriceVaries: true}, "Prices that a series sets are not judged. The other figures changed by no more than 5 % from one week to the next. There is nothing to do.", ""},
		{economy, governor.Judgement{Known: true, Steady: true, Streak: 9}, "Price, margin and accepted readings changed by no more than 5 % from one week to the next. There is nothing to do.", ""},
		{rehearsal, governor.Judgement{Known: true, Steady: true, Streak: 9}, "Price, margin and accepted readings changed by no more than 5 % from one week to the next. The market can go live.", "tallyvault market set --market energy --stage live --post"},
		{live, governor.Judgement{Known: true, Steady: true, Streak: 1, Changes: fell}, "From one week to the next, the price of a unit fell from 1,500.00 EUR to 1,200.50 EUR (20 %). After 2 epochs more like that it is no longer steady. Find the reason.", "tallyvault governor history energy"},
		{live, governor.Judgement{Known: true, Streak: 5, Changes: fell}, "From one week to the next, the price of a unit fell from 1,500.00 EUR to 1,200.50 EUR (20 %). Find the reason. The market stays live.", "tallyvault governor history energy"},
		{rehearsal, governor.Judgement{Known: true, Streak: 5, Changes: fell}, "From one week to the next, the price of a unit fell from 1,500.00 EUR to 1,200.50 EUR (20 %). Find the reason before the market goes live.", "tallyvault governor history energy"},
		{economy, governor.Judgement{Known: true, Streak: 5, Changes: more}, "From one week to the next, the providers' part of the price fell from 10 % to -2 % (120 %), the share of accepted readings rose from 0 % to 5.1 % and the price of a unit fell from 1,500.00 EUR to 1,200.50 EUR (20 %). Find the reason.", "tallyvault governor history"},
	} {
		if advice, command := c.advise(c.Judgement); advice != c.advice || command != c.command {
			t.Errorf("%+v\ngot  %s %q\nwant %s %q", c.Judgement, advice, command, c.advice, c.command)
		}
	}
}
