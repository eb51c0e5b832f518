package nodeconn

import (
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/coding"
)

func TestOnlyFrequentAnswersOfNearNodesStayUnpacked(t *testing.T) {
	for _, c := range []struct {
		frequent  bool
		roundTrip time.Duration
		want      string
	}{
		{true, time.Millisecond, ""},
		{true, 30 * time.Millisecond, coding.Zstd},
		{false, time.Millisecond, coding.Zstd},
	} {
		r := Request{Frequent: c.frequent}
		if got := coding.Choose(r.codings(c.roundTrip), coding.Zstd, coding.Gzip); got != c.want {
			t.Errorf("%+v: a node chooses %q", c, got)
		}
	}
}
