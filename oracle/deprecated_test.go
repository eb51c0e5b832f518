package oracle

import (
	"slices"
	"testing"
)

func TestDeprecatedNames(t *testing.T) {
	s, fx := settled(t, energy())
	if r := fx[1].(Settled).Reading; r.Number != 2 || r.Register != 8_100 {
		t.Errorf("the settlement names the reading %+v", r)
	}
	expect(t, s.Funded("energy", 1, Clock{Now: morning + 2*hourMs, Height: 7_000}), "due-release 1 at 7100")
	take(t, s, at(2*hourMs), "roof", 9_000)
	take(t, s, at(3*hourMs), "roof", 9_500)

	var numbers []uint64
	collect := func(r Reading) bool { numbers = append(numbers, r.Number); return true }
	s.Pending("energy", 3, collect)
	s.PendingOfMeter("roof", collect)
	if !slices.Equal(numbers, []uint64{4, 3, 4}) {
		t.Errorf("pending are %v", numbers)
	}
	if r, ok := s.NewestOfMeter("roof"); !ok || r.Number != 4 {
		t.Errorf("the newest is %+v", r)
	}
	if readings, settlements := s.Open(); readings != 2 || settlements != 1 {
		t.Errorf("%d readings and %d settlements are open", readings, settlements)
	}
	if err := s.Consistent(); err != nil {
		t.Error(err)
	}
}
