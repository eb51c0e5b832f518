package claim

import (
	"fmt"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/oracle"
)

func TestUnclaimed(t *testing.T) {
	at := func(text string) int64 {
		parsed, err := time.Parse("2006-01-02 15", text)
		if err != nil {
			t.Fatal(err)
		}
		return parsed.UnixMilli()
	}
	nairobi := []oracle.Line{{Market: "mwh", From: at("2026-10-31 21"), Until: at("2026-12-31 21")}, {Market: "connections"}}
	lima := []oracle.Line{{Market: "mwh", From: at("2026-11-01 05"), Until: at("2026-12-01 05")}}
	for _, c := range []struct {
		lines              []oracle.Line
		since, until, want string
	}{
		{nil, "2026-11-01 00", "2026-11-30 23", "[]"},
		{nil, "2026-11-01 00", "2026-12-01 00", "[2026-11]"},
		{nil, "2026-10-15 10", "2026-12-03 10", "[2026-10 2026-11]"},
		{nil, "2026-10-31 21", "2026-11-03 10", "[]"},
		{nairobi, "2026-09-01 00", "2027-03-01 00", "[2026-11 2026-12]"},
		{lima, "2026-09-01 00", "2027-03-01 00", "[2026-11]"},
	} {
		if got := fmt.Sprint(Unclaimed(c.lines, "mwh", at(c.since), at(c.until))); got != c.want {
			t.Errorf("from %s to %s: %s, want %s", c.since, c.until, got, c.want)
		}
	}
}
