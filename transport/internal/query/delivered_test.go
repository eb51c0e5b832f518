package query

import (
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// In Kathmandu it is December already. Two markets of one unit deliver on each day but the last.
func TestDeliveredInTheDaysAndMonthsOfAZone(t *testing.T) {
	in := deliveredInput{Zone: "Asia/Kathmandu", Days: 3, Months: 2}
	c, err := in.calendar(time.Date(2026, 11, 30, 18, 15, 0, 0, time.UTC).UnixMilli())
	if err != nil {
		t.Fatal(err)
	}
	if first := time.Date(2026, 10, 31, 18, 15, 0, 0, time.UTC); c.bounds[0] != first.UnixMilli() || len(c.bounds) != 32 {
		t.Fatalf("%d bounds from %d on", len(c.bounds), c.bounds[0])
	}
	var days []statements.Energy
	for range 30 {
		days = append(days, statements.Energy{Units: big.NewInt(1_250_000_000), Gross: big.NewInt(15), Fee: big.NewInt(1)})
	}
	days = append(days, statements.Energy{Units: new(big.Int), Gross: new(big.Int), Fee: new(big.Int)})
	s := c.series(api.DeliveredSeries{}, days, days)
	if got, want := fmt.Sprint(s.Days, s.Months), "[{2026-11-29 2.5 30 28} {2026-11-30 2.5 30 28}] [{2026-11 75 900 840}]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestDeliveredRefusesBadRequests(t *testing.T) {
	machine, err := fsm.New(testGenesis(t, "delivered"))
	if err != nil {
		t.Fatal(err)
	}
	eleven := MeterFilter{Meters: "a,b,c,d,e,f,g,h,i,j,k"}
	for _, c := range []struct {
		in   deliveredInput
		want string
	}{
		{deliveredInput{Zone: "UTC"}, "exactly one of"},
		{deliveredInput{Zone: "UTC", Market: "energy", Payer: "city"}, "exactly one of"},
		{deliveredInput{Zone: "Mars/Olympus", Market: "energy"}, "such as Europe/Berlin"},
		{deliveredInput{Zone: "UTC", MeterFilter: eleven}, "at most 10 meters for 400 days"},
		{deliveredInput{Zone: "UTC", Market: "heat"}, "NotFound"},
		{deliveredInput{Zone: "UTC", Provider: "alice"}, "NotFound"},
	} {
		c.in.Days = statements.EnergyDays
		_, err := Delivered(t.Context(), State{View: machine.View()}, rights.Reader{All: true}, &c.in)
		if got := fmt.Sprintf("%#v", err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s, want %s", c.in, got, c.want)
		}
	}
}
