package conditions

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

func TestVerdictIsLateInItsLastQuarter(t *testing.T) {
	if r := (oracle.Reading{AcceptedHeight: 100, ExpiresHeight: 500}); isLate(r, 399) || !isLate(r, 400) {
		t.Error("want late from height 400 on")
	}
}

func principal(name, role string) genesis.Principal {
	seed := sha256.Sum256([]byte(name))
	possession := genesis.Possession{Principal: name, Role: role, Key: publicKey(name)}
	return genesis.Principal{Principal: name, Role: role, PublicKey: publicKey(name), Proof: possession.Prove(ed25519.NewKeyFromSeed(seed[:]))}
}

// The many meters of one provider do not hide the meter of another.
func TestMetersBeyondTheLimitAreCounted(t *testing.T) {
	m := newMachineOf(t, 3, principal("city", genesis.RolePayer), principal("sunny", genesis.RoleProvider), principal("windy", genesis.RoleProvider))
	register := fsm.RegisterMeters{ThresholdHeader: headerFor(m.View()), Market: "energy"}
	for i := range maxFindings + 3 {
		register.Meters = append(register.Meters, fsm.MeterRow{Meter: fmt.Sprintf("m%02d", i), Provider: "sunny", Payer: "city", Capacity: 1, IntervalMs: 900_000})
	}
	register.Meters[maxFindings+2].Provider = "windy"
	decide(t, m, fsm.TypeRegisterMeters, register)

	found := (&Sight{View: m.View()}).eachMeter(func(oracle.Meter) (Finding, bool) { return Finding{}, true })
	if len(found) != maxFindings+2 || found[maxFindings].Object != "m52" {
		t.Fatalf("%+v", found)
	}
	want := Finding{Object: "sunny", Sentence: "The same is true of 2 meters of sunny more.", More: []string{"m50", "m51"}, Records: Records{Market: "energy", Provider: "sunny"}}
	if got := found[maxFindings+1]; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
