package query

import (
	"context"
	"errors"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// evidenceLeaves bounds the receipts on one page of evidence.
const evidenceLeaves = 1_000

type claimEvidenceInput struct {
	ClaimInput
	After uint64 `query:"after" doc:"next from the previous page; absent for the first page"`
}

func ClaimEvidence(ctx context.Context, s State, r rights.Reader, in *claimEvidenceInput) (out api.ClaimEvidence, err error) {
	n, err := in.name(s, r)
	if err != nil {
		return out, err
	}
	var leaves []uint64
	out.Facts, err = readStatements(ctx, s, func(index *statements.Reader) error {
		own, err := index.ClaimLeaves(n, in.After+1, evidenceLeaves+1)
		versions, failed := index.ClaimLeaves(claim.Name{Payer: n.Payer, Provider: n.Provider}, in.After+1, evidenceLeaves+1)
		leaves = slices.Concat(own, versions)
		return errors.Join(err, failed)
	})
	for _, p := range waiting.ClaimPayments(s.View, n) {
		if r.Is(n.Provider) { // the steps show her bank account
			steps, failed := leavesAbout(s, fsm.RefWithdrawal, p.Withdrawal)
			leaves, err = append(leaves, slices.DeleteFunc(steps, func(leaf uint64) bool { return leaf <= in.After })...), errors.Join(err, failed)
		}
	}
	if err != nil {
		return out, err
	}
	if len(leaves) == 0 {
		return out, Missing(api.KindClaim, n.String())
	}
	if slices.Sort(leaves); len(leaves) > evidenceLeaves {
		leaves, out.Next = leaves[:evidenceLeaves], Decimal(leaves[evidenceLeaves-1])
	}
	return out, addEvidence(ctx, s, n, slices.Compact(leaves), &out)
}

// addEvidence adds the receipts at some leaves with their proof, and the readings that they cite. A command is added
// only if all its readings are between the two parties.
func addEvidence(ctx context.Context, s State, n claim.Name, leaves []uint64, out *api.ClaimEvidence) error {
	proven, err := s.Node.Bundle(ctx, leaves)
	if err != nil {
		return err
	}
	out.Bundle, out.Commands, out.Readings = api.Bundle{Anchor: string(proven.Anchor), Hashes: []string{}}, []api.SignedCommand{}, []api.Reading{}
	for _, hash := range proven.Hashes {
		out.Bundle.Hashes = append(out.Bundle.Hashes, hash.String())
	}
	all, whole := newSubmissions(s), map[*fsm.Command]bool{}
	defer func() { s.OweParsed(all.bytes) }()
	for i, text := range proven.Leaves {
		out.Bundle.Leaves = append(out.Bundle.Leaves, api.BundleLeaf{Leaf: api.Uint64(leaves[i]), Text: string(text)})
		if fsm.ReceiptKind(text) != fsm.KindSettlement {
			continue
		}
		b := BodyOf(&api.Receipt{Body: text}).(*fsm.SettlementReceipt)
		for _, cited := range b.Readings.List {
			sent, err := all.of(b.Market, cited.Number)
			if err != nil {
				return err
			}
			if _, seen := whole[sent.Command]; !seen {
				if whole[sent.Command] = !slices.ContainsFunc(sent.Command.Readings(), func(r fsm.SignedReading) bool {
					m, _ := s.Oracle().Meter(r.Meter)
					return m.Payer != n.Payer || m.Provider != n.Provider
				}); whole[sent.Command] {
					out.Commands = append(out.Commands, signedCommand(s, sent.Command))
				}
			}
			if reading := (api.Reading{Market: b.Market, Number: api.Uint64(cited.Number), Status: "settled"}); !whole[sent.Command] {
				sent.Describe(&reading)
				out.Readings = append(out.Readings, reading)
			}
		}
	}
	return nil
}
