package serve

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/doctor"
)

func TestDoctorSaysHowToStart(t *testing.T) {
	down := &doctor.Report{Node: "node-b", CanStart: true}
	if got := doctorWords(down, "as always.", terminal.None); !strings.HasSuffix(got, "Nothing keeps the node from starting. Start it as always.\n") {
		t.Error(got)
	}
	for want, r := range map[string]*doctor.Report{
		"take no part until": {CanStart: true, WaitsFor: "its peers"},
		"is damaged":         {CanStart: true, Damaged: true},
	} {
		if got := doctorWords(r, "as always.", terminal.None); !strings.Contains(got, want) || strings.Contains(got, "Nothing keeps") {
			t.Error(got)
		}
	}
	if got := doctorWords(&doctor.Report{Node: "node-b", Running: true}, "as always.", terminal.None); strings.Contains(got, "Start") {
		t.Error(got)
	}
}
