package api

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

// drawAddition draws one of few additions, so that many have the same admin or key.
func drawAddition(t *rapid.T, adminOf func(key byte) string) Addition {
	key := rapid.ByteRange(0, 5).Draw(t, "key")
	a := Addition{Admin: adminOf(key), Signature: envelope.Signature{KeyID: envelope.KeyID{key}}}
	if reason := rapid.StringMatching("[ab]?").Draw(t, "reason"); reason != "" {
		a.Decision = &envelope.Envelope{Payload: []byte(reason)}
	}
	return a
}

// Nodes merge what they get, in any order and several times, and end with the same.
func TestMergeOnNodes(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		all := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Addition {
			return drawAddition(t, func(key byte) string { return fmt.Sprint("admin ", key/2) })
		}), 1, 12).Draw(t, "additions")
		var step Merged
		for _, a := range slices.Concat(rapid.Permutation(all).Draw(t, "order"), all[:len(all)/2]) {
			step = Merge(append(slices.Concat(step.Withdrawn, step.Declined, step.Signed), a))
		}
		want := Merge(all)
		if !reflect.DeepEqual(step, want) {
			t.Fatalf("one after the other:\n%+v\nwant\n%+v", step, want)
		}
		admins := map[string]bool{}
		for _, a := range slices.Concat(want.Signed, want.Declined) {
			if admins[a.Admin] {
				t.Fatalf("%s counts twice: %+v", a.Admin, want)
			}
			admins[a.Admin] = true
		}
	})
}

// The order does not matter for unproven claims of nodes either, and the claim of one node removes nothing that
// two nodes claim.
func TestMergeOfClaims(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		all := rapid.SliceOf(rapid.Custom(func(t *rapid.T) Addition {
			a := drawAddition(t, func(byte) string { return rapid.SampledFrom([]string{"ann", "ben"}).Draw(t, "admin") })
			a.Nodes = 1
			return a
		})).Draw(t, "claims")
		honest := Addition{Admin: "ann", Signature: envelope.Signature{KeyID: envelope.KeyID{9}}, Nodes: 2}
		all = append(all, honest)
		got := Merge(rapid.Permutation(all).Draw(t, "order"))
		if want := Merge(all); !reflect.DeepEqual(got, want) {
			t.Fatalf("%+v\nwant\n%+v", got, want)
		}
		if !slices.Contains(got.Signed, honest) {
			t.Fatalf("the signature is lost: %+v", got)
		}
	})
}
