package fsm

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// This file rebuilds entries from their leaves. Audits use it, and nodes that receive a
// journal or a part of one from a peer.

// StartsEntry reports whether a leaf is the first of an entry or of a new era.
func StartsEntry(leaf []byte) bool {
	return len(leaf) > 0 && (leaf[0] == LeafHeader || leaf[0] == LeafUndecodable || leaf[0] == LeafEra)
}

// RebuildEntry makes an entry from the leaves that it left behind: its header, its
// commands and its receipts, which it ignores. The result is nil without an error if the
// leaves come from a refused entry or from a new era: see [Machine.ReplayLeaf]. An error is
// about the leaf badAt.
func RebuildEntry(leaves [][]byte) (e *Entry, badAt int, err error) {
	head := leaves[0]
	if !StartsEntry(head) {
		return nil, 0, errors.New("an entry must begin here, but the leaf is no entry header")
	}
	if head[0] == LeafUndecodable || head[0] == LeafEra {
		return nil, 0, nil
	}
	e, commands, err := DecodeHeader(head[1:])
	if err != nil {
		return nil, 0, err
	}
	for n := range commands {
		at := 1 + n
		if at >= len(leaves) {
			return nil, len(leaves) - 1, fmt.Errorf("the entry ends here, with %d of %d commands", n, commands)
		}
		leaf := leaves[at]
		if len(leaf) == 0 || leaf[0] != LeafCommand {
			return nil, at, fmt.Errorf("command %d of %d must be here, but the leaf is no command", at, commands)
		}
		c, err := ParseFrame(leaf[1:])
		if err != nil {
			return nil, at, err
		}
		e.Commands = append(e.Commands, c)
	}
	return e, 0, nil
}

// RefusedEntryReason returns, in words, why all nodes refused the entry that left this
// leaf.
func RefusedEntryReason(leaf []byte) string {
	if len(leaf) != refusedLeafLen || leaf[0] != LeafUndecodable {
		return "unknown"
	}
	return cmp.Or(map[byte]string{
		entryUndecodable:     "it does not decode",
		entryTooLarge:        "it is larger than allowed",
		entryWrongNumber:     "it has the wrong number",
		entryBadStatements:   "its clock statements are invalid",
		entryBadCosignatures: "its cosignatures are invalid",
	}[leaf[1]], "unknown")
}

// refusedLeafLen is the length of the leaf that a refused entry leaves behind.
const refusedLeafLen = 1 + 1 + 4 + 32

// ReplayLeaf repeats an event that left this leaf instead of an entry: a new era began, or an
// entry was refused. It returns an error if that cannot have happened in this state.
func (m *Machine) ReplayLeaf(leaf []byte) (*Result, error) {
	if len(leaf) > 0 && leaf[0] == LeafEra {
		e, err := genesis.ParseEraText(leaf[1:])
		if err != nil {
			return nil, err
		}
		return m.BeginEra(e)
	}
	if len(leaf) != refusedLeafLen || leaf[0] != LeafUndecodable {
		return nil, errors.New("the leaf does not come from a refused entry")
	}
	if reason := leaf[1]; reason < entryUndecodable || reason > entryBadCosignatures {
		return nil, errors.New("the leaf of a refused entry has an unknown reason")
	}
	a := &apply{m: m, s: m.state, result: &Result{FirstLeaf: m.state.edge.Size(), FirstOrdinal: m.state.commands}}
	a.recordRefused(slices.Clone(leaf))
	return a.finish(), nil
}

// RefsOf returns the objects that a receipt is about, given its body.
func RefsOf(body any) []Ref {
	switch b := body.(type) {
	case *SettlementReceipt:
		refs := []Ref{{RefSettlement, NumberKey(b.Market, b.Settlement)}}
		for _, r := range b.Readings.List {
			refs = append(refs, Ref{RefReading, NumberKey(b.Market, r.Number)})
		}
		return refs
	case *ReleaseReceipt:
		return []Ref{{RefSettlement, NumberKey(b.Market, b.Settlement)}}
	case *DisputeReceipt:
		return []Ref{{RefDispute, NumberKey(b.Market, b.Dispute)}, {RefSettlement, NumberKey(b.Market, b.Settlement)}}
	case *FineReceipt:
		if b.Dispute != 0 {
			return []Ref{{RefDispute, NumberKey(b.Market, b.Dispute)}}
		}
	case *ReadingReceipt:
		refs := []Ref{{RefReading, NumberKey(b.Market, b.Number)}}
		if b.Status == string(oracle.Rejected) || b.Status == string(oracle.QuorumFailed) {
			refs = append(refs, Ref{RefRejected, b.Meter})
		}
		return refs
	case *EvidenceReceipt:
		return []Ref{{RefReading, NumberKey(b.Market, b.Number)}}
	case *DisbursementReceipt:
		return []Ref{{RefDisbursement, b.Disbursement.String()}}
	case *WithdrawalReceipt:
		return append(referenceIn(b.Reference), Ref{RefWithdrawal, b.Withdrawal.String()})
	case *NoticeReceipt:
		return b.refs()
	case *ThresholdReceipt:
		return append(b.refs(), Ref{RefSubject, Subject("command", b.Command)})
	case *PauseReceipt:
		return []Ref{{RefPause, b.Scope}}
	}
	return nil
}

// refs returns the objects that the facts of a threshold command name.
func (r *ThresholdReceipt) refs() []Ref {
	if _, t, _ := NewPayload(r.Command); rulesOf(t).Number >= rules2 {
		return subjectsIn(r.Facts)
	}
	changesMarket := r.Command == TypeSetMarket.String() || r.Command == TypeRollbackMarket.String()
	for _, f := range r.Facts {
		switch {
		case f.Name == "reference":
			return referenceIn(f.Value)
		case f.Name == "market" && changesMarket:
			return []Ref{{RefMarket, f.Value}}
		case f.Name == "provider" && r.Command == TypeSetProvider.String():
			return []Ref{{RefProvider, f.Value}}
		}
	}
	return nil
}

// referenceIn returns the ref to the reference of a bank transfer, if there is one.
func referenceIn(reference string) []Ref {
	normal, valid := treasury.NormalizeReference(reference)
	if !valid || normal == "" {
		return nil
	}
	return []Ref{{RefReference, normal}}
}
