package evidence

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// hourly returns a column of one meter with values in Wh.
func hourly(wh ...int64) Column {
	hour := time.Hour.Milliseconds()
	s := Series{Count: len(wh), At: func(i int) (ms, value int64) { return int64(i) * hour, wh[i] * KWh / 1000 }}
	return NewColumn(map[string]Series{"": s}, hour, KWh)
}

func TestRelate(t *testing.T) {
	use := hourly(213, 548, 97, 361, 420)
	for name, c := range map[string]struct {
		derived Column
		want    Relation
	}{
		"a counter at the ends":   {hourly(9213, 9761, 9858, 10219, 10639), Counter},
		"a counter at the starts": {hourly(9000, 9213, 9761, 9858, 10219), Counter},
		"one that begins again":   {hourly(9213, 9761, 97, 458, 878), Counter},
		"a balance with a top-up": {hourly(1000, 452, 5355, 4994, 4574), Balance},
		"a copy":                  {hourly(213, 548, 97, 361, 420), Copy},
		"a price":                 {hourly(639, 1644, 291, 1083, 1260), Multiple},
		"another meter":           {hourly(340, 120, 515, 88, 230), Unrelated},
		"another counter":         {hourly(9000, 9900, 9950, 11000, 11100), Unrelated},
	} {
		found := Relate(c.derived, use, time.UTC)
		if found.Relation != c.want || found.Proven(1) != (c.want != Unrelated) {
			t.Errorf("%s: got %+v, want a proof of relation %d", name, found, c.want)
		}
	}
}

// TestChanceProvesNothing compares independent meters. A proof would leave out the energy of one.
func TestChanceProvesNothing(t *testing.T) {
	random := rand.New(rand.NewPCG(testrun.Seed(t), 0))
	const pairs = 5000
	for range pairs {
		a, b := make([]int64, 2+random.IntN(8)), []int64(nil)
		step := []int64{1, 10, 100}[random.IntN(3)]
		for i := range a {
			a[i] = random.Int64N(1000/step) * step
			b = append(b, random.Int64N(1000/step)*step)
		}
		if found := Relate(hourly(a...), hourly(b...), time.UTC); found.Proven(pairs) {
			t.Errorf("%v follows from %v: %+v", a, b, found)
		}
	}
}
