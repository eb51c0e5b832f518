package query

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// Names in the API for leaves that are not receipts.
const (
	KindEntry       = "entry"
	KindCommand     = "command"
	KindUndecodable = "undecodable"
	KindEra         = "era"
)

var leafKinds = map[byte]string{fsm.LeafHeader: KindEntry, fsm.LeafCommand: KindCommand, fsm.LeafUndecodable: KindUndecodable, fsm.LeafEra: KindEra}

// KindOf returns the kind of a leaf, or "" if it is unknown.
func KindOf(leaf []byte) string {
	if len(leaf) > 0 && leafKinds[leaf[0]] != "" {
		return leafKinds[leaf[0]]
	}
	kind, _, err := fsm.ParseReceipt(leaf)
	if err != nil {
		return ""
	}
	return kind
}

// ReceiptTime returns the replicated time of a decoded receipt.
func ReceiptTime(body any) int64 { return body.(interface{ Head() fsm.ReceiptHead }).Head().At }

// BodyOf decodes the body of a receipt that has been decoded before.
func BodyOf(r *api.Receipt) any {
	_, body, err := fsm.ParseReceipt(r.Body)
	if err != nil {
		panic("transport: decoding a receipt that was decoded before: " + err.Error())
	}
	return body
}

// loggedCommand returns a command that is known to be in the log.
func loggedCommand(s State, id fsm.Identity) (*fsm.Command, error) {
	o, _, err := s.Node.Outcome(id)
	if err != nil {
		return nil, err
	}
	if o == nil {
		return nil, fmt.Errorf("reading command %s: %w", id, cluster.ErrIncomplete)
	}
	return rights.CommandAt(s.Node, o.Leaf)
}

// Found is a receipt from the journal.
type Found struct {
	Body  any
	Shown api.Receipt
}

var errOtherKind = errors.New("the index points to a receipt of another kind")

// withoutBody returns the place of the receipt.
func (f Found) withoutBody() *api.Receipt {
	return &api.Receipt{Leaf: f.Shown.Leaf, Kind: f.Shown.Kind, Final: f.Shown.Final}
}

// leavesAbout returns the leaves that the index lists for an object, oldest first, up to the end of the view.
func leavesAbout(s State, kind byte, key string) ([]uint64, error) {
	leaves, err := s.Node.Refs(kind, key)
	return slices.DeleteFunc(leaves, func(leaf uint64) bool { return leaf >= s.TreeSize() }), err
}

// ReceiptsAbout reads the receipts about an object, oldest first, up to the end of the view.
func ReceiptsAbout(s State, kind byte, key string) ([]Found, error) {
	leaves, err := leavesAbout(s, kind, key)
	if err != nil {
		return nil, err
	}
	out := make([]Found, len(leaves))
	for i, leaf := range leaves {
		if out[i], err = receiptAt(s, leaf); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// ReceiptsWithReference reads the receipts with the normalized reference of a bank transfer, as far as the reader
// may read them.
func ReceiptsWithReference(s State, r rights.Reader, reference string) (list []Found, err error) {
	leaves, err := leavesAbout(s, fsm.RefReference, reference)
	if err != nil {
		return nil, err
	}
	for _, leaf := range leaves {
		text, err := r.Leaf(s.Node, leaf)
		if errors.Is(err, cluster.ErrNoLeaf) {
			continue
		}
		if err != nil {
			return nil, err
		}
		shown := api.Receipt{Leaf: api.Uint64(leaf), Body: text}
		list = append(list, Found{BodyOf(&shown), shown})
	}
	return list, nil
}

// NewestReceipt reads only the newest receipt about an object. Its Body is nil if there is none.
func NewestReceipt(s State, kind byte, key string) (Found, error) {
	leaves, err := leavesAbout(s, kind, key)
	if err != nil || len(leaves) == 0 {
		return Found{}, err
	}
	return receiptAt(s, leaves[len(leaves)-1])
}

// receiptAt reads the receipt at a leaf that the index lists.
func receiptAt(s State, leaf uint64) (Found, error) {
	text, err := s.Node.Leaf(leaf)
	if err != nil {
		return Found{}, err
	}
	f := Found{Shown: api.Receipt{Leaf: api.Uint64(leaf), Final: leaf < s.FinalSize, Body: json.RawMessage(text)}}
	if f.Shown.Kind, f.Body, err = fsm.ParseReceipt(text); err != nil {
		return Found{}, errors.Join(errors.New("the index points to a leaf that is not a receipt"), err)
	}
	return f, nil
}

// readStatements reads the index of statements when it covers the state, and returns the state that
// the answer reflects.
func readStatements(ctx context.Context, s State, read func(*statements.Reader) error) (api.Facts, error) {
	facts := s.Facts()
	err := s.Node.Statements(ctx, s.Number(), func(r *statements.Reader) error {
		at, err := r.Position()
		// Only the view of the same entry knows whether the leaves behind the checkpoint merely record the time.
		final := at.Leaves <= s.FinalSize || at.Entry == s.Number() && s.AllFinal()
		facts = api.Facts{Index: api.Uint64(at.Entry), Final: final}
		return errors.Join(err, read(r))
	})
	return facts, err
}
