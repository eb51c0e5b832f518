package conditions

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

// newFleet returns a village with many more meters. Each has a start, and a settlement that is not released.
func newFleet(t testing.TB, meters int) *village {
	v := newVillage(t, func(m *genesis.Market) { m.UnitPrice = 1 })
	var ids []string
	for i := range meters {
		ids = append(ids, fmt.Sprintf("meter-%07d", i))
	}
	for part := range slices.Chunk(ids, fsm.MaxMetersPerCommand) {
		set := fsm.SetMeters{ThresholdHeader: headerFor(v.View())}
		send := fsm.SubmitReadings{Header: v.header("0"), Market: "energy", Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"}}
		send.Signer = (*[16]byte)(new(envelope.KeyIDOf(new(publicKey("sunny"))[:])))
		for _, id := range part {
			set.Meters = append(set.Meters, fsm.MeterChange{
				Meter: id, Market: new("energy"), Provider: new("sunny"), Payer: new("city"), Decimals: new(uint8(3)),
				Capacity: new(uint64(5_000)), IntervalMs: new(int64(quarterMs)), CountsFrom: new(v.now - quarterMs), Start: new(uint64(0)),
			})
			send.Readings = append(send.Readings, fsm.ReadingRow{Meter: id, Register: 1_000, MeasuredAt: v.now})
		}
		v.do("ann", fsm.TypeSetMeters, set)
		first := v.View().Oracle().LastNumber("energy") + 1
		v.do("sunny", fsm.TypeSubmitReadings, send)
		v.acceptFrom(first)
	}
	if _, settlements := v.View().Oracle().CountOpen(); settlements != meters {
		t.Fatalf("%d of %d readings are settled", settlements, meters)
	}
	return v
}

// acceptFrom lets two oracles accept the newest readings.
func (v *village) acceptFrom(first uint64) {
	last := v.View().Oracle().LastNumber("energy")
	var ids []oracle.Identity
	for number := first; number <= last; number++ {
		id, _ := v.View().Oracle().Identity("energy", number)
		ids = append(ids, id)
	}
	for _, who := range []string{"olga", "omar"} {
		ranges := []fsm.AttestedRange{{From: first, To: last, Hash: oracle.RangeHash(ids)}}
		v.do(who, fsm.TypeAttest, fsm.Attest{Header: v.header("0"), Market: "energy", Ranges: ranges})
	}
}

// BenchmarkCheck measures each round with 200,000 meters and their settlements.
func BenchmarkCheck(b *testing.B) {
	v := newFleet(b, 200_000)
	for i, name := range []string{"quick", "walk", "survey"} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				v.watcher.rounds[i].check(*v.sight(), v.sight().Clock)
			}
		})
	}
}
