package portalcsv

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// TestKindOfValues has one column for each decision between energy of intervals and readings of a
// register, in hours unless the case has days.
func TestKindOfValues(t *testing.T) {
	const ask = "--values interval or --values register"
	const balance = "--values interval"
	const afternoon = "3.1 2.9 2.6 2.2 1.8 1.4 0.9 0.4"
	rising := func(first, step float64, n int) string {
		var values []string
		for i := range n {
			values = append(values, fmt.Sprintf("%.2f", first+step*float64(i)))
		}
		return strings.Join(values, " ")
	}
	for _, c := range []struct{ name, header, values, want string }{
		{"a value below zero", "x", "5 6 -1 7", "18, x-export 1"},
		{"always the same", "x", "0.5 0.5 0.5", ask},
		{"a small flat use", "Usage", "0.5 0.5 0.5", "1.5"},
		{"a large one", "Usage", "118 118 118", ask},
		{"a register with a mark of an error", "Meter reading", "100.6 101.2 -1 102.4 103", "2.4, 1 not used"},
		{"one that begins with it", "Meter reading", "-1 101.2 101.8 102.4", "1.2, 1 not used"},
		{"one below an unknown title", "x", "100.6 101.2 -1 102.4 103", ask},
		{"a register with two dips", "Meter reading", "41.5 42.1 42.9 42.8 43.6 44.4 44.3 45.9", "4.4, 2 not used"},
		{"a dip below an unknown title", "x", "741.5 742.1 742.9 742.8 743.6", ask},
		{"a dip of a new register", "x", "3.1 3.9 3.8 4.6 5.5", ask},
		{"a still register that jitters", "x", "741.5 741.6 741.5 741.6 741.5", ask},
		{"neither, below the title of a register", "Meter reading", "0.5 0.3 0.6", ask},
		{"intervals below that title", "Meter reading", "0.5 0.3 0.6 0.2 0.7 0.4", "2.7"},
		{"a steady load", "x", "20.4 21.3 19.9 20.8 20.1", "102.5"},
		{"a short balance", "x", "30 28.7 27.1", "--values interval"},
		{"one with a top-up", "x", "30 28.7 77.1 75.2", "--values interval"},
		{"a counter below the title of use", "Usage", "1.22 2.06 3.19 4.05 5.31", ask},
		{"a register that stands still", "Meterstand", "500 500 500", "0"},
		{"always the same, as much as a town", "x", "33000 33000 33000", "0"},
		{"a register by its name", "Zählerstand", "3 5 7 8", "5"},
		{"a reading by its name", "Meter reading", "3 5 7 8", "5"},
		{"a register with one wrong reading", "Zählerstand", "900 901 902 0 903 904 905", "5, 1 not used"},
		{"a large register with one wrong reading", "x", rising(33000, 1, 15) + " 0 " + rising(33015, 1, 15), "29, 1 not used"},
		{"a small register with one wrong reading", "x", rising(500, 1, 15) + " 0 " + rising(515, 1, 15), ask},
		{"energy that falls", "x", "0.5 0.4 0.6 0.7", "2.2"},
		{"values far above their steps", "x", "4711.1 4711.2 4711.3 4711.4", "0.3"},
		{"energy that hardly changes", "x", rising(20, 0.01, 12), ask},
		{"two readings as much as a town", "x", "33000 33001", "1"},
		{"a plant with a steady load", "x", "60 60.1", ask},
		{"some readings of a new meter", "x", rising(80, 0.5, 5), "2"},
		{"many readings of a new meter", "x", rising(12, 0.1, 20), "1.9"},
		{"a home whose use hardly rises", "x", rising(0.1, 0.002, 8), ask},
		{"a few values that rise by chance", "x", "0.5 0.7 1.1", ask},
		{"a lone register that stands still", "Import", "41.207 41.207", ask},
		{"a small one", "Export", "0.31 0.31 0.31", ask},
		{"one below the title of use", "Consumption", "41.207 41.207 41.207", ask},
		{"nothing at all", "x", "0 0 0", "0"},
		{"a short register with an exchanged meter", "x", "41.2 41.5 41.7 0.1 0.4", ask},
		{"a short register by its name, with a wrong reading", "Meterstand", "41.2 0 41.7", "0.5, 1 not used"},
		{"a balance alone", "x", rising(50, -0.3, 8), "--values interval"},
		{"the afternoon of a roof", "Energy", afternoon, "15.3"},
		{"that of a large one", "PV production", "41 39.5 37 34 31.5 28.5", "211.5"},
		{"one in German", "Einspeisung", afternoon, "15.3"},
		{"one below a unit alone", "", afternoon, "15.3"},
		{"one below the name of a roof", "Barn energy", afternoon, "15.3"},
		{"a long one in small steps", "Export", rising(2.4, -0.1, 12), "22.2"},
		{"use that sinks all evening", "Usage", rising(2.4, -0.1, 12), "22.2"},
		{"energy with an unknown word that sinks", "Wallet energy", rising(50, -1.5, 8), balance},
		{"energy that is left", "Remaining energy", afternoon, balance},
		{"energy that is available", "Available energy", afternoon, balance},
		{"a compound for it", "Restenergie", afternoon, balance},
		{"usage that rises", "Usage", rising(0.5, 0.5, 9), "22.5"},
		{"usage that only rises, or a new register", "Usage", rising(0.5, 0.5, 12), ask},
		{"the production of a morning, or a new register", "x", rising(0, 0.5, 12), ask},
	} {
		text := "time;" + c.header + " (kWh)\n"
		for i, value := range strings.Fields(c.values) {
			text += time.Date(2026, 9, 14, i, 0, 0, 0, time.UTC).Format("2006-01-02 15:04;") + value + "\n"
		}
		got := strings.Replace(outcomeOf(text, intervals.Options{TZ: time.UTC}), "; ", ", ", 1)
		if !strings.HasSuffix(got, c.want) || !strings.HasPrefix(c.want, "--") && !strings.HasSuffix(got, " "+c.want) {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
