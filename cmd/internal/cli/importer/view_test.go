package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestQualityText(t *testing.T) {
	words := map[string]int{}
	for i := range fewQualities {
		words[fmt.Sprintf("w%02d", i)] = i
	}
	if got := qualityText(words); strings.Contains(got, "more") || !strings.HasSuffix(got, "w11 11") {
		t.Errorf("as many as fit: %s", got)
	}
	words["x"], words["y"] = 1, 1
	if got := qualityText(words); !strings.HasSuffix(got, "w11 11, 2 more") {
		t.Errorf("two more: %s", got)
	}
	if got := qualityText(nil); got != "-" {
		t.Errorf("none: %s", got)
	}
}

// The number of accepted readings is stated only where it is certain.
func TestImportCounts(t *testing.T) {
	for _, c := range []struct {
		sent  importResult
		there int
		want  string
	}{
		{importResult{Accepted: 2881, Oracles: &intake.Verdict{Rejected: 38}}, 0, "2881 readings received: 2843 accepted by the oracles, 38 rejected.\n"},
		{importResult{Accepted: 3, Oracles: &intake.Verdict{Rejected: 3}}, 0, "3 readings received: 0 accepted by the oracles, 3 rejected.\n"},
		{importResult{Accepted: 2881, Oracles: &intake.Verdict{Rejected: intake.MaxListed}}, 0, "2881 readings received, 0 already in the cluster, 0 refused.\n"},
		{importResult{Accepted: 9, Oracles: &intake.Verdict{Rejected: 1, Open: 1}}, 0, "9 readings received, 0 already in the cluster, 0 refused.\n"},
		{importResult{Accepted: 9, Oracles: &intake.Verdict{Rejected: 1}}, 2, "9 readings received, 2 already in the cluster, 0 refused.\n"},
		{importResult{Accepted: 9, Refused: 1}, 0, "9 readings received, 0 already in the cluster, 1 refused.\n"},
	} {
		if got := c.sent.counts(c.there); got != c.want {
			t.Errorf("%+v: %s", c.sent, got)
		}
	}
}

func TestSelectedMeters(t *testing.T) {
	file := intervals.File{Series: []intervals.Series{{ID: "a", Name: "A"}, {ID: "b", Name: "B"}}}
	for flags, want := range map[string]string{"": "a b", "B=roof": "roof", "B=roof *": "roof a", "B=a *": "--meter or the mapping gives the id a, which another meter of the file has"} {
		file.Meters = strings.Fields(flags)
		named, err := SelectedMeters(file)
		var got []string
		for _, n := range named {
			got = append(got, n.ID)
		}
		if err != nil {
			got = []string{err.Error()}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q: %q", flags, got)
		}
	}
}

func TestWarningOfTheCapacity(t *testing.T) {
	const hour = 3_600_000
	for name, c := range map[string]struct {
		register, refunded uint64
		hours              int64
		want               string
	}{
		"at the tolerance":      {register: 1200, hours: 1},
		"above it":              {register: 1201, hours: 1, want: "an hour, first at"},
		"within the gap":        {register: 2400, hours: 10},
		"above the longest gap": {register: 2401, hours: 10, want: "longest gap"},
		"refunded units":        {register: 1300, refunded: 100, hours: 1},
	} {
		reading := intake.Reading{Register: c.register, MeasuredAt: c.hours * hour}
		meter := api.Meter{Capacity: 1000, Base: &api.Base{Refunded: api.Uint64(c.refunded)}}
		got := (imported{}).warnings(intake.Plan{Mark: &narrow.Mark{}, Readings: []intake.Reading{reading}}, meter, 2*hour)
		if c.refunded == 0 { // the same holds between two readings of the file
			got = append(got, (imported{}).warnings(intake.Plan{Readings: []intake.Reading{{}, reading}}, api.Meter{Capacity: 1000}, 2*hour)...)
		}
		if c.want == "" && len(got) > 0 || c.want != "" && strings.Count(strings.Join(got, " "), c.want) != 2 {
			t.Errorf("%s: %q", name, got)
		}
	}
}
