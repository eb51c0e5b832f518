package keyuse

import (
	"fmt"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

func TestLimits(t *testing.T) {
	var uses Tracker
	key := &fsm.Key{Principal: "sunny", Until: 1}
	for i := range 2 * maxBeforeMeters {
		uses.record(key, Work(fmt.Sprint(meterPrefix, i)), 1)
	}
	uses.Read(key, Backup, 1)
	if uses.count != maxBeforeMeters+1 {
		t.Errorf("%d uses after many meters and a backup", uses.count)
	}
	for i := range 2 * maxOfPrincipal {
		uses.Read(&fsm.Key{ID: fsm.KeyID{byte(i)}, Principal: "sunny", Until: 1}, General, 1)
	}
	if uses.count != maxOfPrincipal {
		t.Errorf("%d uses of one principal", uses.count)
	}
	for i := range maxUses {
		uses.Read(&fsm.Key{Principal: fmt.Sprint(i), Until: 1}, General, 1)
	}
	if uses.count != maxUses {
		t.Errorf("%d uses", uses.count)
	}
}

// A node that starts applies commands again that are older than its restored record.
func TestReplayRevivesNothing(t *testing.T) {
	var uses Tracker
	uses.Restore([]Use{{Principal: "olga", Work: General, Last: 2_000, Replaced: 3_000}})
	uses.record(&fsm.Key{Principal: "olga", Until: 1}, General, 1_000)
	if got := uses.uses["olga"]; len(got) != 1 || got[0].continues(2_000+quietMs) {
		t.Errorf("%+v", got)
	}
}
