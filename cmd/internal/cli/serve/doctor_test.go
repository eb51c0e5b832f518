package serve

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/doctor"
)

func TestDoctorSaysHowToStart(t *testing.T) {
	down := &doctor.Report{Node: "node-b", CanStart: true}
	if got := doctorWords(down, "as always.", terminal.None, false); !strings.HasSuffix(got, "Nothing keeps the node from starting. Start it as always.\n") {
		t.Error(got)
	}
	for want, r := range map[string]*doctor.Report{
		"take no part until": {CanStart: true, WaitsFor: "its peers"},
		"is damaged":         {CanStart: true, Damaged: true},
	} {
		if got := doctorWords(r, "as always.", terminal.None, false); !strings.Contains(got, want) || strings.Contains(got, "Nothing keeps") {
			t.Error(got)
		}
	}
	if got := doctorWords(&doctor.Report{Node: "node-b", Running: true}, "as always.", terminal.None, false); strings.Contains(got, "Start") {
		t.Error(got)
	}
}

func TestBriefReportOmitsPassedChecks(t *testing.T) {
	r := &doctor.Report{Findings: []doctor.Finding{
		{State: doctor.OK, Check: "keys", Seen: "they match"},
		{State: doctor.OK, Check: "not checked", Seen: "the replay"},
		{State: doctor.Warn, Check: "room", Seen: "4 % are free", Do: "add a disk"},
	}}
	const want = "ok    not checked  the replay\nwarn  room         4 % are free\n                   -> add a disk\n\n2 ok, 1 warning, 0 failed\n"
	if got := doctorWords(r, "", 80, true); got != want {
		t.Errorf("got\n%s", got)
	}
}
