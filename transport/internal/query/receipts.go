package query

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// maxLeavesSearched bounds the leaves that one page of receipts examines.
const maxLeavesSearched = 4_096

// receiptsInput selects a page of receipts.
type receiptsInput struct {
	Input
	Kind   string `query:"kind" maxLength:"160" doc:"only receipts of this kind, or of several separated by commas; without it, all but cuts"`
	Before uint64 `query:"before" doc:"next from the previous page; absent for the first page"`
	Limit  int    `query:"limit" minimum:"1" maximum:"200" default:"50" doc:"maximum number of receipts in the answer"`
}

// kinds returns the kinds of receipts to list. Cuts come twice a second and concern nobody.
func (in *receiptsInput) kinds() ([]string, error) {
	var all []string
	for _, k := range fsm.ReceiptSpecs() {
		all = append(all, k.Kind)
	}
	if in.Kind == "" {
		return slices.DeleteFunc(all, func(k string) bool { return k == fsm.KindCut }), nil
	}
	wanted := strings.Split(in.Kind, ",")
	for _, k := range wanted {
		if !slices.Contains(all, k) {
			return nil, Missing("receipt kind", k)
		}
	}
	return wanted, nil
}

// ReceiptList answers [api.GetReceiptList].
func ReceiptList(s State, r rights.Reader, in *receiptsInput) (api.Receipts, error) {
	out := api.Receipts{Page: api.Page{Facts: s.Facts()}, Receipts: []api.ListedReceipt{}}
	kinds, err := in.kinds()
	if err != nil {
		return out, err
	}
	leaf := s.TreeSize()
	if in.Before > 0 {
		leaf = min(leaf, in.Before)
	}
	first, last := leaf, leaf-min(leaf, maxLeavesSearched)
	defer func() { s.OweRows(int(first-leaf)/RowsPerText + RowsPerText*len(out.Receipts)) }()
	for ; leaf > last && len(out.Receipts) < in.Limit; leaf-- {
		text, err := s.Node.Leaf(leaf - 1)
		if err != nil {
			return out, err
		}
		if len(text) == 0 || text[0] != fsm.LeafReceipt || !slices.Contains(kinds, fsm.ReceiptKind(text)) {
			continue
		}
		kind, body, err := fsm.ParseReceipt(text)
		if err != nil {
			return out, err
		}
		readable, err := r.ReadsReceipt(s.Node, s.View, body)
		if err != nil {
			return out, err
		}
		if !readable {
			continue
		}
		out.Receipts = append(out.Receipts, api.ListedReceipt{
			Leaf: api.Uint64(leaf - 1), Kind: kind, Final: leaf <= s.FinalSize, At: ReceiptTime(text), Happening: s.Happened(r, body),
		})
	}
	if leaf > 0 {
		out.Next = Decimal(leaf)
	}
	return out, nil
}
