package bench

import (
	"os"
	"testing"
)

func TestUsageOfThisProcess(t *testing.T) {
	u, err := usageOf(os.Getpid())
	if err != nil || u.rss < 1<<20 || u.anonymous > u.rss {
		t.Errorf("%+v, %v", u, err)
	}
}
