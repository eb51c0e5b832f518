package property

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func draws(t *testing.T) (drawn []uint64) {
	CheckCostly(t, 10, func(rt *rapid.T) { drawn = append(drawn, rapid.Uint64().Draw(rt, "number")) })
	return drawn
}

func TestOnlyTheFullRunDrawsNewCases(t *testing.T) {
	t.Setenv("TALLYVAULT_TEST_SEED", "")
	t.Setenv("TALLYVAULT_TEST_FULL", "")
	small := draws(t)
	if again := draws(t); len(small) == 0 || !slices.Equal(small, again) {
		t.Errorf("the default run drew %v, and then %v", small, again)
	}
	t.Setenv("TALLYVAULT_TEST_FULL", "1")
	full := draws(t)
	if len(full) != 10*len(small) {
		t.Errorf("the full run has %d cases, and the default run %d", len(full), len(small))
	}
	if slices.Equal(full, draws(t)) {
		t.Error("the full run drew the same cases twice")
	}
}
