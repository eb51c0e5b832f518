package words

import (
	"reflect"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// A change of any parameter is shown, so that a later one cannot be forgotten.
func TestMarketChangesShowsEveryParameter(t *testing.T) {
	preset, err := genesis.Preset(genesis.ProfileDemo)
	if err != nil {
		t.Fatal(err)
	}
	row := preset.Markets[0]
	if changes := reader().MarketChanges(row, row); len(changes) != 0 {
		t.Errorf("equal rows: %v", changes)
	}
	for i := range reflect.TypeOf(row).NumField() {
		other := row
		switch f := reflect.ValueOf(&other).Elem().Field(i); f.Kind() {
		case reflect.String:
			f.SetString(f.String() + "2")
		case reflect.Int64:
			f.SetInt(f.Int() + 1)
		default:
			f.SetUint(f.Uint() + 1)
		}
		if changes := reader().MarketChanges(row, other); len(changes) != 1 || changes[0][1] == changes[0][2] {
			t.Errorf("a change of %s is shown as %v", reflect.TypeOf(row).Field(i).Name, changes)
		}
	}
}
