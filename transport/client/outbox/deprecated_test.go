package outbox

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestDeprecatedNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommittee(t, 1)
		config := configFor(t, c)
		var old, current []Fate
		config.Changed = func(f Fate) { old = append(old, f) }
		config.OnChange = func(s Status) { current = append(current, s) }
		p := startWith(t, c, config)
		m := measurement(0, 1)
		if err := p.box.Store(Measurement{}); !errors.Is(err, ErrMeasurement) {
			t.Errorf("an empty measurement: %v", err)
		}
		if err := p.box.Store(m); err != nil {
			t.Fatal(err)
		}
		if f, ok, err := p.box.Fate(m.Meter, m.MeasuredAt); !ok || err != nil || f.Over() {
			t.Errorf("at first: %+v, %v", f, err)
		}
		c.work(10)
		var fates []Fate
		for f, err := range p.box.Fates("", time.Time{}) {
			fates = append(fates, must(f, err))
		}
		p.end()
		if len(fates) != 1 || !fates[0].Over() || !slices.Equal(old, current) || old[len(old)-1] != fates[0] {
			t.Errorf("%+v after %+v", fates, old)
		}
	})
}
