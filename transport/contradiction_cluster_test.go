//go:build system

package transport_test

import (
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// An oracle accepts a reading and then rejects it. The admins are asked to review its weight until
// they set it, even to the same value.
func TestSystemContradictionAsksForAReview(t *testing.T) {
	c := start(t, nil)
	c.World()
	if _, err := c.Client("").Submit(c.Context(), c.Reading(1, 5_000, base.Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	var id oracle.Identity
	c.Until("the first node having the reading", func() (known bool) {
		id, known = c.Nodes[0].Cluster.View().Oracle().Identity(energy, 1)
		return known
	})
	for nonce, rejects := range [][]uint64{nil, {1}} {
		e, err := c.Signer("oracle-a").Build(&fsm.Attest{
			Market: energy, Ranges: []fsm.AttestedRange{{From: 1, To: 1, Hash: oracle.RangeHash([]oracle.Identity{id})}}, Rejects: rejects,
		}, "0", uint64(nonce+1), time.Now(), time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Client("").Submit(c.Context(), e); err != nil {
			t.Fatal(err)
		}
	}
	reported := func() bool {
		var found api.Conditions
		if err := c.Client("ada").Get(c.Context(), "/v1/conditions", nil, &found); err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(found.Conditions, func(f api.Condition) bool {
			return f.Condition == "oracle_contradicts_itself" && f.Object == "oracle-a" && f.Since > 0
		})
	}
	c.Until("the report", reported)
	weights := c.Nodes[0].Cluster.View().Oracle().Weights(energy)
	i := slices.IndexFunc(weights, func(m oracle.Member) bool { return m.Oracle == "oracle-a" })
	c.Threshold(&fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: energy, Oracle: "oracle-a", Weight: weights[i].Weight}})
	c.Until("the end of the report", func() bool { return !reported() })
}
