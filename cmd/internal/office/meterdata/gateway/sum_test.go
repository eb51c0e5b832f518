package gateway

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestARegisterOfOneFieldIsNotContinuedWithASum(t *testing.T) {
	for _, c := range []struct {
		name, numbers string
		earlier       *summed
		stops         bool
	}{
		{"the last field alone", "70 0 5010", nil, true},
		{"the first field alone", "5000 0 1", nil, true},
		{"two of three fields", "3000 2010 70", &summed{Fields: []string{"a", "b"}}, true},
		{"an exchange that is still to come", "70 0 5010", &summed{Fields: []string{"a", "b", "c"}, From: 15 * minute}, true},
		{"the sum", "3000 2000 70", nil, false},
		{"other fields at zero", "0 0 5010", nil, false},
		{"a known sum with a small part", "70 0 5010", &summed{Fields: []string{"a", "b", "c"}, From: 10 * minute}, false},
	} {
		m := &served{Meter: Meter{Fields: []string{"a", "b", "c"}, Unit: "Wh"}, track: *newRoof()}
		m.sum = c.earlier
		parts := exact(strings.Fields(c.numbers))
		register, _ := m.register(sumOf(parts), m.terms)
		if err := m.checkSum(parts, sample{Register: register, MeasuredAt: 20 * minute}); (err != nil) != c.stops || m.isKnownSum() == c.stops {
			t.Errorf("%s: %v, and %+v", c.name, err, m.sum)
		}
	}
}

func TestAStoppedGatewayNamesTheExchange(t *testing.T) {
	config := withSavedRoof(t)
	var advice string
	config.Meters[0].Fields, config.Advise = []string{"t1", "t2"}, func(text string) { advice += text }
	for range 2 { // another start changes nothing
		g, err := Open(t.Context(), config)
		must(t, err)
		g.take(event{source: g.feeds[0].source, isState: true})
		g.take(event{meter: "roof", at: time.UnixMilli(20 * minute), numbers: []string{"300", "5010"}})
		g.tick()
		_, stored, err := g.box.Newest("roof")
		if !strings.Contains(advice, "meter exchange --meter roof --register 5.31 ") || g.Ready() == nil || stored {
			t.Errorf("advice %q, ready: %v, stored: %t", advice, g.Ready(), stored)
		}
		if _, is := errors.AsType[SettingsError](g.result(0)); !is {
			t.Error("the gateway does not fail")
		}
		must(t, errors.Join(err, g.Close()))
	}
}
