package fsm

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

const highestPrice = 400_000

// hourly returns steps of an hour each.
func hourly(market string, from int64, prices ...uint64) PriceSteps {
	steps := PriceSteps{Market: market, From: from, UnitPrices: prices}
	for i := range prices {
		steps.Until = append(steps.Until, from+int64(i+1)*hour)
	}
	return steps
}

// beginSeries gives the market energy, which has credited nothing yet, a price of 6,000 and a series.
func (r *rig) beginSeries(from int64, prices ...uint64) {
	row := r.genesis.Markets[0]
	row.UnitPrice = 6_000
	r.activate(rules4)
	r.must(r.threshold(&SetMarket{Market: row}))
	r.must(r.threshold(&SetPrices{PriceSteps: hourly("energy", from, prices...), Highest: highestPrice}))
}

// busyPrices adds the market spot with a series, a vote, and a meter whose next reading spans two steps.
func (r *rig) busyPrices() {
	row := r.genesis.Markets[0]
	row.Market, row.Unit, row.UnitPrice = "spot", "MWh", 6_000
	r.must(r.threshold(&SetMarket{Market: row}))
	for _, name := range []string{"oracle-a", "oracle-b"} {
		r.must(r.threshold(&SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: "spot", Oracle: name, Weight: 1}}))
	}
	r.pass(int(r.genesis.EpochBlocks))
	r.must(r.threshold(&SetPrices{PriceSteps: hourly("spot", r.now-hour, 8_000, 0), Highest: highestPrice}))
	r.must(r.sign("oracle-a", &AttestPrices{PriceSteps: hourly("spot", r.now+hour, 4_050, 12_000)}))
}

// oneOfEachOfPrices returns commands that extend and replace the series of a busy rig.
func (r *rig) oneOfEachOfPrices() []*Command {
	end := r.m.state.oracle.Series("spot").PricedUntil()
	return []*Command{
		r.sign("oracle-b", &AttestPrices{PriceSteps: hourly("spot", end-hour, 0, 4_050, 9_000)}),
		r.threshold(&SetPrices{PriceSteps: hourly("spot", end-hour/2, 1<<44, 1), Highest: 1 << 44}),
	}
}

// anyPrices draws a vote on prices or a change by the admins. Oracles mostly agree.
func (r *rig) anyPrices(t *rapid.T) *Command {
	end := r.m.state.oracle.Series("energy").PricedUntil()
	from := rapid.SampledFrom([]int64{end, end, end, end - hour, end + 1, r.now, r.now + hour}).Draw(t, "from")
	prices := []uint64{7_000, 0, 300, 25_000, 7_000, highestPrice + 1}[:rapid.IntRange(0, 6).Draw(t, "steps")]
	who := rapid.SampledFrom([]string{"oracle-a", "oracle-b", "oracle-c", "admins"}).Draw(t, "who")
	if who == "admins" {
		return r.threshold(&SetPrices{PriceSteps: hourly("energy", from, prices...), Highest: highestPrice})
	}
	return r.sign(who, &AttestPrices{PriceSteps: hourly("energy", from, prices...)})
}

func (r *rig) lastNotices() (notices []*NoticeReceipt) {
	for _, receipt := range r.last.Receipts {
		if n, ok := receipt.Body.(*NoticeReceipt); ok {
			notices = append(notices, n)
		}
	}
	return notices
}

func TestNoticesStatePricesAndGaps(t *testing.T) {
	r := world(t)
	start := r.now - 4*hour
	r.beginSeries(start, 8_000)
	if got, ok := r.lastNotices()[0].Prices(); !ok || len(got.Oracles) > 0 || !reflect.DeepEqual(got.Prices, oracle.Prices(hourly("energy", start, 8_000))) {
		t.Errorf("the admins' notice is %+v", r.lastNotices()[0])
	}
	r.must(r.sign("sunny", r.reading("m-1", 0, start)))
	if got := r.send(r.sign("sunny", r.reading("m-1", 900, start+3*hour)))[0].Refusal; got.Error() != fmt.Sprintf("LimitExceeded (limit priced_until, max %d)", start+hour) {
		t.Errorf("a reading without a price: %v", got)
	}

	vote := hourly("energy", start, 8_000, 2_000, 5_000)
	if r.must(r.sign("oracle-a", &AttestPrices{PriceSteps: vote})); len(r.lastNotices()) > 0 {
		t.Errorf("one vote gives %+v", r.lastNotices()[0])
	}
	outcome := r.must(r.sign("oracle-b", &AttestPrices{PriceSteps: vote}))[0]
	want := oracle.PricesChanged{Prices: oracle.Prices(hourly("energy", start+hour, 2_000, 5_000)), Oracles: []string{"oracle-a", "oracle-b"}}
	if got, ok := r.lastNotices()[0].Prices(); !ok || !reflect.DeepEqual(got, want) || fieldNamed(outcome.Result, "priced_until") != fmt.Sprint(start+3*hour) {
		t.Errorf("the second vote gives %+v and %+v", got, outcome.Result)
	}
	if refs := RefsOf(r.lastNotices()[0]); !slices.Equal(refs, []Ref{{RefSubject, "prices energy"}}) {
		t.Errorf("the index finds it by %v", refs)
	}

	r.must(r.sign("sunny", r.reading("m-1", 900, start+3*hour)))
	r.must(r.sign("oracle-a", r.attestation(1, 2)), r.sign("oracle-b", r.attestation(1, 2)))
	notice := r.lastNotices()[0]
	wantGap := oracle.Gap{
		Market: "energy", Meter: "m-1", Provider: "sunny", Payer: "city", Reading: 2,
		From: start, Until: start + 3*hour, Units: 900, Decimals: 3, UnitPrice: 2_000, Mean: 5_000,
	}
	if got, ok := notice.Gap(); !ok || got != wantGap || r.balance("payer/city") != 1_000_000-1_800 {
		t.Errorf("the gap is %+v, and the payer has %d", got, r.balance("payer/city"))
	}
	if refs := RefsOf(notice); !slices.Equal(refs, []Ref{{RefSubject, "meter m-1"}, {RefSubject, "gap energy"}}) {
		t.Errorf("the index finds the gap by %v", refs)
	}
	r.checkReplicas()
}

func TestMalformedNoticesStateNoPrices(t *testing.T) {
	for _, facts := range []string{
		"from=5,until=9 7,unit_prices=1 2", "from=5,until=7,unit_prices=1 2", "from=5,until=7,unit_prices=-1", "until=7,unit_prices=1",
	} {
		n := NoticeReceipt{Event: NoticePrices}
		for fact := range strings.SplitSeq(facts, ",") {
			name, value, _ := strings.Cut(fact, "=")
			n.Facts = append(n.Facts, Field{name, value})
		}
		if _, ok := n.Prices(); ok {
			t.Errorf("%s are prices", facts)
		}
		n.Event = NoticeGap
		if _, ok := n.Gap(); ok {
			t.Errorf("%s are a gap", facts)
		}
	}
}

func TestTheLongestPricesFitALeaf(t *testing.T) {
	r := world(t)
	r.beginSeries(1 << 52)
	prices := make([]uint64, oracle.MaxStepsPerCommand)
	for i := range prices {
		prices[i] = 1<<44 - uint64(i)
	}
	r.must(r.threshold(&SetPrices{PriceSteps: hourly("energy", 1<<52, prices...), Highest: 1 << 44}))
	checkLeaves(t, r.last)
}

func TestPricesNeedRules4(t *testing.T) {
	r := world(t)
	r.activate(rules3)
	steps := hourly("energy", r.now, 5)
	for _, c := range []*Command{r.sign("oracle-a", &AttestPrices{PriceSteps: steps}), r.threshold(&SetPrices{PriceSteps: steps, Highest: 5})} {
		if got := r.m.View().Check(c); got == nil || got.Code != NotActivated {
			t.Errorf("%s: %v", c.Name(), got)
		}
	}

	r.beginSeries(r.now)
	v := r.twin().View()
	v.state.useRules(activeRules{number: rules3, release: "v1.2.0"})
	var image bytes.Buffer
	if err := v.WriteSnapshot(&image, v.state.digest()); err != nil {
		t.Fatal(err)
	}
	if _, _, err := ReadSnapshot(r.genesis, &image); err == nil || !strings.Contains(err.Error(), "has a price series") {
		t.Errorf("a snapshot with a series under rules 3: %v", err)
	}
}

func TestSignersSeeFlawsOfPrices(t *testing.T) {
	for want, payload := range map[string]any{
		"not_ascending": &AttestPrices{PriceSteps: PriceSteps{Market: "energy", From: 5, Until: []int64{5}, UnitPrices: []uint64{1}}},
		"above_highest": &SetPrices{PriceSteps: hourly("energy", 5, 8), Highest: 7},
	} {
		if flaw := CheckForm(payload, nil); flaw == nil || flaw.Field("reason") != want {
			t.Errorf("got %v, want %s", flaw, want)
		}
	}
}
