package demo

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

func TestFilesBecomeMeters(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, err := intervals.NewBuilder(intervals.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"a": "0.5", "b": "1.25"} {
		meter, err := c.Meter(name, "")
		if err != nil {
			t.Fatal(err)
		}
		for i := range 8 {
			v := intervals.Value{Line: i + 1, Start: time.Date(2024, 1, 1, i, 0, 0, 0, time.UTC).UnixMilli(), Text: value}
			if err := c.Add(meter, v); err != nil {
				t.Fatal(err)
			}
		}
	}
	file, err := c.Build()
	if err != nil {
		t.Fatal(err)
	}
	meters, err := Config{For: time.Minute, Input: &file}.meters(now)
	if err != nil {
		t.Fatal(err)
	}
	if len(meters) != 2 || len(meters[0].points) != 9 {
		t.Fatalf("%d meters", len(meters))
	}
	if newest := meters[0].points[8].MeasuredAt; newest != now.UnixMilli() {
		t.Errorf("newest reading at %d, want now", newest)
	}
	lie := meters[0].implausible
	if lie == nil || lie.Point.Register-meters[0].points[meters[0].implausibleAt-1].Register != 40*meters[0].capacity {
		t.Errorf("the implausible reading: %+v", lie)
	}
}

func TestConfigIsChecked(t *testing.T) {
	for name, c := range map[string]Config{
		"too short":      {For: time.Second, PV: 1},
		"too long":       {For: 2 * time.Hour, PV: 1},
		"no meters":      {For: time.Minute},
		"too many":       {For: time.Minute, PV: MaxMeters + 1},
		"fewer than":     {For: time.Minute, PV: -1},
		"many in a file": {For: time.Minute, Input: &intervals.File{Series: make([]intervals.Series, MaxMeters+1)}},
	} {
		if _, err := Run(context.Background(), c); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestNightsAreFound(t *testing.T) {
	// At any hour the demo starts, a day of readings includes a night.
	for hour := range 24 {
		now := time.Date(2026, 6, 21, hour, 10, 0, 0, time.UTC)
		meters, err := Config{For: 20 * time.Second, PV: 1, Seed: 1}.meters(now)
		if err != nil {
			t.Fatal(err)
		}
		if meters[0].implausible == nil || !strings.Contains(meters[0].implausible.Reason, "sun is down") {
			t.Errorf("starting at %d:10, no plant has an implausible reading at night", hour)
		}
	}
}
