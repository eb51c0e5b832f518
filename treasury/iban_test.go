package treasury

import (
	"errors"
	"slices"
	"testing"
)

func TestFaultsOfIBANsHaveATypeAndCompareAsEqual(t *testing.T) {
	for address, isMistyped := range map[string]bool{"DE89 3704 0044 0532 0130 01": true, "SA03 8000 0000 6080 1016 7519": false} {
		found := IBANs(address)
		if len(found) != 1 || found[0].Err == nil || errors.Is(found[0].Err, ErrMistypedIBAN) != isMistyped || !slices.Equal(found, IBANs(address)) {
			t.Errorf("%s: %+v", address, found)
		}
	}
}
