package query

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// maxLeavesSearched bounds the leaves that one page of receipts examines.
const maxLeavesSearched = 4_096

type receiptsInput struct {
	Input
	Kind   string `query:"kind" maxLength:"160" doc:"only receipts of this kind, or of several separated by commas; without it, all but cuts"`
	About  string `query:"about" maxLength:"200" doc:"only notices and receipts of commands from protocol version 2 on with this fact: its name, a space and its value. The names are agreement (PAYER/PROVIDER), settlement (MARKET/NUMBER), meter, principal, account, reference and identity. With command and the name of a threshold command, all receipts of that command; with withdrawal and an id, its steps; with prices or gap and a market, these notices of its price series; with protocol and a version, the receipt of its activation"`
	Before uint64 `query:"before" doc:"next from the previous page; absent for the first page"`
	Limit  int    `query:"limit" minimum:"1" maximum:"200" default:"50" doc:"maximum number of receipts in the response"`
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

func ReceiptList(ctx context.Context, s State, r rights.Reader, in *receiptsInput) (api.Receipts, error) {
	out := api.Receipts{Page: api.Page{Facts: s.Facts()}, Receipts: []api.ListedReceipt{}}
	kinds, err := in.kinds()
	if err != nil {
		return out, err
	}
	leaves, err := in.leaves(ctx, s)
	if err != nil {
		return out, err
	}
	examined := 0
	defer func() { s.OweRows(examined/RowsPerText + RowsPerText*len(out.All())) }()
	for leaf := range leaves {
		if examined == maxLeavesSearched || len(out.Receipts)+len(out.Notices) == in.Limit {
			out.Next = Decimal(leaf + 1)
			break
		}
		examined++
		if err := listReceipt(s, r, kinds, leaf, &out); err != nil {
			return out, err
		}
	}
	return out, nil
}

// leaves returns the leaves to examine, the newest first.
func (in *receiptsInput) leaves(ctx context.Context, s State) (iter.Seq[uint64], error) {
	end := min(s.TreeSize(), cmp.Or(in.Before, s.TreeSize()))
	name, value, _ := strings.Cut(in.About, " ")
	if name == "protocol" {
		leaves, err := activation(ctx, s, value, end)
		return slices.Values(leaves), err
	}
	if in.About != "" {
		ref := fsm.Ref{Kind: fsm.RefSubject, Key: fsm.Subject(name, value)}
		if name == "withdrawal" {
			ref = fsm.Ref{Kind: fsm.RefWithdrawal, Key: value}
		}
		leaves, err := leavesAbout(s, ref.Kind, ref.Key)
		slices.Reverse(leaves)
		return slices.Values(slices.DeleteFunc(slices.Compact(leaves), func(leaf uint64) bool { return leaf >= end })), err
	}
	return func(yield func(uint64) bool) {
		for end > 0 && yield(end-1) {
			end--
		}
	}, nil
}

// activation returns the leaf that has activated a protocol version, if it is before end.
func activation(ctx context.Context, s State, version string, end uint64) (leaves []uint64, err error) {
	rules, err := strconv.ParseUint(version, 10, 32)
	if err != nil {
		return nil, Malformed("about", errors.New("a protocol version is a number"))
	}
	_, err = readStatements(ctx, s, func(index *statements.Reader) error {
		leaf, found, err := index.Activation(uint32(rules))
		if found && leaf < end {
			leaves = []uint64{leaf}
		}
		return err
	})
	return leaves, err
}

// listReceipt adds a leaf to a page if it is a receipt of one of the kinds, and the reader may read it.
func listReceipt(s State, r rights.Reader, kinds []string, leaf uint64, out *api.Receipts) error {
	text, err := s.Node.Leaf(leaf)
	if err != nil || len(text) == 0 || text[0] != fsm.LeafReceipt || !slices.Contains(kinds, fsm.ReceiptKind(text)) {
		return err
	}
	kind, body, err := fsm.ParseReceipt(text)
	if err != nil {
		return err
	}
	if readable, err := r.ReadsReceipt(s.Node, s.View, body); err != nil || !readable {
		return err
	}
	list := &out.Receipts
	if kind == fsm.KindNotice {
		list = &out.Notices
	}
	*list = append(*list, api.ListedReceipt{Leaf: api.Uint64(leaf), Kind: kind, Final: leaf < s.FinalSize, At: ReceiptTime(body), Happening: s.Happened(r, body)})
	return nil
}
