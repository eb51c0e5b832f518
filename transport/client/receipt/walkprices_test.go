package receipt

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// pricesNotice has steps of half an hour. The settlement of a payout lasts from the first half hour to the fourth.
func pricesNotice(oracles string, from int64, prices ...uint64) any {
	var until []string
	for i := range prices {
		until = append(until, fmt.Sprint(max(1, (from+int64(i)+1)*hour/2)))
	}
	return fsm.NoticeReceipt{ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindNotice}, Event: fsm.NoticePrices, Facts: []fsm.Field{
		{Name: "market", Value: "energy"},
		{Name: "from", Value: fmt.Sprint(max(1, from*hour/2))},
		{Name: "until", Value: strings.Join(until, " ")},
		{Name: "unit_prices", Value: strings.Trim(fmt.Sprint(prices), "[]")},
		{Name: "oracles", Value: oracles},
	}}
}

func agreedAt(price uint64) any {
	terms := fsm.SetAgreement{Payer: "city", Provider: "sunny", Version: 1, Lines: []fsm.AgreementLine{{Market: "energy", From: 1, UnitPrice: &price}}}
	return fsm.ThresholdReceipt{ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindThreshold}, Command: "set_agreement", Signers: []string{}, Facts: terms.Facts()}
}

// The settlement has 2,000 units in the second half hour, 2,000 in the two after it, and the price 25.
func TestMeanPriceOfAWalk(t *testing.T) {
	c := newCluster(t)
	v, err := TrustGenesis(c.genesis, "")
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		before, after []any // the settlement
		single        bool  // it has only its last reading
		want          string
	}{
		"attested":            {before: []any{pricesNotice("", 0, 99, 10), pricesNotice("olga omar", 2, 30, 51, 99)}, want: "{10 51 [olga omar] true false recomputed}"},
		"replaced":            {before: []any{pricesNotice("olga", 0, 99, 10, 70, 70), pricesNotice("", 2), pricesNotice("omar", 2, 40, 40)}, want: "{10 40 [olga omar] false false recomputed}"},
		"replaced later":      {before: []any{pricesNotice("olga", 1, 10, 40, 40, 40)}, after: []any{pricesNotice("", 3, 1)}, want: "{10 40 [olga] false false recomputed}"},
		"an own price":        {before: []any{agreedAt(50), pricesNotice("olga", 1, 0, 7, 9)}, want: "{0 9 [olga] false true recomputed}"},
		"amended":             {before: []any{agreedAt(60), pricesNotice("olga", 1, 0, 7, 9)}, want: "{0 9 [olga] false true within}"},
		"before the series":   {before: []any{pricesNotice("", 2, 70, 80)}, want: "{70 80 [] true false before_series}"},
		"begun without steps": {before: []any{pricesNotice("", 2), pricesNotice("olga omar", 2, 70, 80)}, want: "{70 80 [olga omar] false false before_series}"},
		"returned":            {before: []any{pricesNotice("olga", 1, 70, 80, 90)}, single: true, want: "{70 90 [olga] false false perhaps_returned}"},
		"too much":            {before: []any{pricesNotice("olga", 1, 0, 7, 9)}, want: "{0 9 [olga] false false outside}"},
		"too little":          {before: []any{pricesNotice("olga", 1, 70, 80, 90)}, want: "{70 90 [olga] false false outside}"},
		"a later series":      {before: []any{pricesNotice("", 4, 70)}, want: "<nil>"},
		"a hole":              {before: []any{pricesNotice("", 0, 9, 10), pricesNotice("olga", 3, 40)}, want: "hole from 1970-01-01 01:00:00 UTC to 1970-01-01 01:30:00 UTC"},
		"no first notice":     {before: []any{pricesNotice("olga", 2, 40, 40)}, want: "hole from 1970-01-01 00:30:00 UTC to 1970-01-01 01:00:00 UTC"},
		"cut off":             {before: []any{pricesNotice("olga", 1, 10, 40, 40), pricesNotice("", 3)}, want: "hole from 1970-01-01 01:30:00 UTC to 1970-01-01 02:00:00 UTC"},
		"only the agreement":  {before: []any{agreedAt(25)}, want: "no notice of prices"},
	} {
		p := newPayout(t, c)
		if p.settlement.FromMeasuredAt = hour / 2; test.single {
			p.settlement.Readings = fsm.CitedReadings{Count: 1, From: 4, To: 4, List: p.settlement.Readings.List[1:]}
		}
		p.leaves = func(p *payout) (leaves [][]byte) {
			for _, body := range append(append(test.before, p.settlement), test.after...) {
				leaves = append(leaves, strict.Encode(body))
			}
			return leaves
		}
		w, err := v.VerifyWalk(p.file(t, c, nil))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(w.Settlements[0].Mean)
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}
