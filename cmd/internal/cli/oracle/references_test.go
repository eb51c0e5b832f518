package oracle

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/agent"
)

func TestReferencesAreReadOrExplained(t *testing.T) {
	const noon = "2026-06-01T12:00:00Z"
	const read = "has 1 meter from 2026-06-01 12:00:00 UTC to 2026-06-01 13:00:00 UTC: roof."
	rows := func(first, second string) string {
		return first + "\n" + strings.Replace(second, "T12", "T13", 1) + "\n"
	}
	for _, c := range []struct{ unit, text, want string }{
		{"", "meter,measured_at,register\n" + rows("roof,"+noon+",5", " roof ,"+noon+",6"), read},
		{"", "\ufeffmeter,measured_at,register\r\n" + rows("roof,"+noon+",5", "roof,"+noon+",6"), read},
		{"kWh", "Feeder 7\nMeter;Measured at;Register (kWh)\n" + rows("roof;"+noon+";5,5", "roof;"+noon+";6"), read},
		{"", "meter,measured_at,register\nroof," + noon + ",5.5\n", "set the unit of the reference"},
		{"Wh", "meter,measured_at,register (kWh)\nroof," + noon + ",5\n", `states registers in "kWh"`},
		{"kWh", "meter;measured_at;register;note\n" + rows("roof;"+noon+";5,25;a", "roof;"+noon+";6,2"), "may be cut off"},
		{"", "meter,time,kwh\n", "has the columns meter, measured_at and register"},
		{"", "meter,measured_at,register\n", "has no registers"},
	} {
		path := filepath.Join(t.TempDir(), "grid.csv")
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := summarizeReference(t.Context(), "grid", agent.Source{File: path, Unit: c.unit}).words(); !strings.Contains(got, c.want) {
			t.Errorf("%q: %swant %s", c.text, got, c.want)
		}
	}
}
