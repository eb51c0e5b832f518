//go:build system

package transport_test

import (
	"net/url"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// refund disputes whole settlements, and the provider agrees at once. The given number is that of the
// first dispute, and also the nonce.
func (c *threeNodes) refund(first uint64, settlements ...uint64) {
	c.t.Helper()
	disputes, agree := &fsm.Dispute{Market: energy, Reason: oracle.FalseReading}, &fsm.Agree{Market: energy}
	for _, n := range settlements {
		disputes.Disputes = append(disputes.Disputes, fsm.DisputedSettlement{Settlement: n})
		agree.Disputes = append(agree.Disputes, uint64(len(agree.Disputes))+first)
	}
	for _, command := range []struct {
		who  string
		body any
	}{{"city", disputes}, {"sunny", agree}} {
		e, err := c.Signer(command.who).Build(command.body, "0", first, time.Now(), time.Hour)
		if err != nil {
			c.t.Fatal(err)
		}
		if _, err := c.Client("").Submit(c.Context(), e); err != nil {
			c.t.Fatal(err)
		}
	}
}

// After a dispute the agents accept the next correct reading, whether its register has the refunded
// units or not, and it is credited.
func TestSystemAgentsAcceptReadingsAfterDisputes(t *testing.T) {
	c := startWith(t, nil, func(g *genesis.Genesis) { g.Markets[0].DisputeWindowBlocks = 3_600 })
	c.World()
	r := runner{t, c}
	r.start("oracle-a", 0)
	r.start("oracle-b", 1)
	number := 0
	submit := func(register uint64, status string) {
		t.Helper()
		number++
		if _, err := c.Client("").Submit(c.Context(), c.Reading(uint64(number), register, base.Add(time.Duration(number)*time.Minute))); err != nil {
			t.Fatal(err)
		}
		r.until(number, status)
	}
	submit(5_000, "baseline")
	submit(5_900, "settled")
	submit(6_800, "settled")
	submit(7_700, "settled")
	c.refund(1, 3)
	submit(6_850, "settled") // the register was never above 6,850
	// The agents' limit is 1,000 for a reading. The next one has 50 new and 1,800 refunded units.
	c.refund(2, 1, 2)
	submit(6_900, "settled")
	var meters api.Meters
	if err := c.Client("ada").Get(c.Context(), "/v1/meters", url.Values{"meter": {meterA}}, &meters); err != nil {
		t.Fatal(err)
	}
	if b := meters.Meters[0].Base; b.Register != 6_900 || b.Excluded != 0 || b.Refunded != 0 {
		t.Errorf("base %+v", b)
	}
}
