// Package nodeless gives tests outside package transport the real reads of the API, without a running node.
// It lies below testdata, so no program contains it, and it is no part of the module's API.
package nodeless

import (
	"context"
	"encoding/json"
	"math"

	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// Node is the state, the journal and the index that a test keeps.
type Node = query.Node

// The functions of some routes, for [Read].
var (
	Markets     = waits(query.Markets)
	Agreements  = waits(query.Agreements)
	Accounts    = waits(query.Accounts)
	Settlements = waits(query.Settlements)
	Disputes    = waits(query.Disputes)
	Reading     = query.LiveReading
	Meters      = query.Meters
	Claims      = query.Claims
	ClaimRows   = query.ClaimRows
	Evidence    = query.ClaimEvidence
	Seal        = query.ClaimSeal
)

// BundleOf returns the receipts at some leaves with their proof.
var BundleOf = query.BundleOf

func waits[I, B any](f func(query.State, rights.Reader, *I) (B, error)) func(context.Context, query.State, rights.Reader, *I) (B, error) {
	return func(_ context.Context, s query.State, r rights.Reader, in *I) (B, error) { return f(s, r, in) }
}

// State returns the source of a read.
func State(n Node) query.State {
	return query.State{View: n.View(), Node: n, Budget: unlimited{}, FinalSize: n.View().TreeSize(), SignedBytes: math.MaxInt}
}

// Read answers a request of an admin. Its parameters are a JSON object.
func Read[I, B any](n Node, f func(context.Context, query.State, rights.Reader, *I) (B, error), parameters string) (body B, err error) {
	var in I
	if err := json.Unmarshal([]byte(parameters), &in); err != nil {
		return body, err
	}
	return f(context.Background(), State(n), rights.Reader{All: true}, &in)
}

type unlimited struct{}

func (unlimited) ChargeRows(int) error { return nil }
func (unlimited) OweRows(int)          {}
func (unlimited) OweParsed(int)        {}
