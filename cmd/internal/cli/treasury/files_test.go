package treasury

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// The replacement of durations changes no other member, also if a text looks like one.
func FuzzCountEpochs(f *testing.F) {
	f.Add(`pay "timelock_epochs": "2d" soon`, "3d")
	f.Add(`\`, "2 days")
	f.Add(`", "grace_epochs": "1h`, "48")
	g := &genesis.Genesis{BlockMs: 1000, EpochBlocks: 3600}
	f.Fuzz(func(t *testing.T, memo, epochs string) {
		text, err := json.Marshal(map[string]string{"memo": memo, "timelock_epochs": epochs, "title": memo})
		if err != nil {
			t.Fatal(err)
		}
		counted, err := countEpochs(text, g)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "timelock_epochs: ") {
				t.Fatalf("%s: %v", text, err)
			}
			return
		}
		var before, after map[string]string
		if json.Unmarshal(text, &before) != nil || json.Unmarshal(counted, &after) != nil {
			t.Fatalf("%s became %s", text, counted)
		}
		if epochs == "3d" && after["timelock_epochs"] != "72" {
			t.Errorf("3d became %s epochs", after["timelock_epochs"])
		}
		before["timelock_epochs"] = after["timelock_epochs"]
		if !reflect.DeepEqual(before, after) {
			t.Errorf("%s became %s", text, counted)
		}
	})
}
