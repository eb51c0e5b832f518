package bench

import (
	"strings"
	"testing"
	"time"
)

func TestParseLink(t *testing.T) {
	const quarter = 250 * time.Millisecond
	for bandwidth, want := range map[string]int64{"": 0, "10Mbit": 10e6, "1.5 Mbit/s": 1.5e6, "256kbit": 256e3, "1Gbps": 1e9} {
		link, err := ParseLink(quarter, bandwidth)
		if err != nil || link.BitsPerSecond != want || link.RoundTrip != quarter {
			t.Errorf("%q: %+v, %v", bandwidth, link, err)
		}
	}
	for _, c := range []struct {
		roundTrip       time.Duration
		bandwidth, want string
	}{
		{0, "10Mbit", "needs --rtt"},
		{-quarter, "", "needs --rtt"},
		{longestRoundTrip + 1, "", "needs --rtt"},
		{quarter, "10", "kbit, Mbit or Gbit"},
		{quarter, "10MB", "kbit, Mbit or Gbit"},
		{quarter, "10MBps", "kbit, Mbit or Gbit"},
		{quarter, "-1Mbit", "kbit, Mbit or Gbit"},
		{quarter, "1,5Mbit", "kbit, Mbit or Gbit"},
		{quarter, "0Mbit", "64kbit to 100Gbit"},
		{quarter, "101Gbit", "64kbit to 100Gbit"},
	} {
		if _, err := ParseLink(c.roundTrip, c.bandwidth); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v and %q: %v, want %q", c.roundTrip, c.bandwidth, err, c.want)
		}
	}
}
