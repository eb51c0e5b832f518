package oracle

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestAttestationChecksItsRejects(t *testing.T) {
	list := []api.Reading{{Number: 3}, {Number: 5}}
	if b, err := attestation("energy", list, []uint64{5, 3, 5}); err != nil || !slices.Equal(b.Rejects, []uint64{3, 5}) {
		t.Errorf("%+v, %v", b, err)
	}
	if _, err := attestation("energy", nil, nil); err == nil || !strings.Contains(err.Error(), "is open") {
		t.Error(err)
	}
	if _, err := attestation("energy", list, []uint64{4}); err == nil || !strings.Contains(err.Error(), "not in the range") {
		t.Error(err)
	}
}

func TestSummaryShowsTheOddMeterFirst(t *testing.T) {
	reading := func(meter string, hour int64, register api.Uint64) api.Reading {
		return api.Reading{Meter: meter, MeasuredAt: hour * 3_600_000, Register: &register}
	}
	list := []api.Reading{reading("a", 1, 0), reading("a", 2, 5), reading("b", 1, 0), reading("b", 2, 9), reading("b", 3, 10), reading("c", 1, 5), reading("c", 2, 4)}
	got := meterTable(list, map[string]api.Meter{"a": {Capacity: 10}, "b": {Capacity: 10}, "c": {Capacity: 10}}, terminal.None)
	if !regexp.MustCompile(`\nc +2 .* -1 +its register falls or jumps\nb +3 .* 10 +90 %\na +2 .* 5 +50 %\n`).MatchString(got) {
		t.Error(got)
	}
	if narrow := meterTable(list, nil, 80); !strings.Contains(narrow, "Widen it") || strings.Contains(narrow, "| cat") {
		t.Errorf("a pipe does not redirect the review:\n%s", narrow)
	}
}
