package query

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/claimleaves"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// evidenceLeaves bounds the receipts on one page of evidence.
const evidenceLeaves = 1_000

type claimEvidenceInput struct {
	ClaimInput
	After uint64 `query:"after" doc:"next from the previous page; absent for the first page"`
	More  bool   `query:"more" doc:"also the receipts that verifiers of v1.1.1 would refuse or misread"`
	// A seal is for the receipts at a checkpoint. The first page chooses one, and the others name its size.
	Checkpoint bool   `query:"checkpoint" doc:"without size: the receipts as of the latest checkpoint, which the response then includes"`
	Size       uint64 `query:"size" doc:"the receipts as of this size of the journal"`
}

// ClaimEvidence returns a page of the receipts of a claim.
func ClaimEvidence(ctx context.Context, s State, r rights.Reader, in *claimEvidenceInput) (out api.ClaimEvidence, err error) {
	n, err := in.name(s, r)
	if err != nil {
		return out, err
	}
	size := cmp.Or(in.Size, s.TreeSize())
	if in.Checkpoint && in.Size == 0 {
		newest, err := checkpointFor(ctx, s, n)
		if err != nil {
			return out, err
		}
		size, out.Checkpoint = newest.Size, string(newest.Note)
		s.View = s.Node.View() // the checkpoint can be newer than the request
	}
	found, err := readClaimLeaves(ctx, s, n, size, in.After+1, evidenceLeaves+1)
	if err != nil {
		return out, err
	}
	page := found.decisions
	if r.Is(n.Provider) {
		page.Add(found.transfers)
	}
	if !in.More {
		page.More = nil
	}
	out.Facts = found.facts
	if last, continues := page.KeepPage(in.After, evidenceLeaves); continues {
		out.Next = Decimal(last)
	}
	if page.IsEmpty() {
		return out, Missing(api.KindClaim, n.String())
	}
	if err := addBundles(ctx, s, page, &out); err != nil {
		return out, err
	}
	return out, addReadings(s, n, &out)
}

// checkpointFor returns the newest checkpoint, once that covers all that has happened to a claim.
func checkpointFor(ctx context.Context, s State, n claim.Name) (cluster.Published, error) {
	var last uint64
	var rows int
	_, err := readStatements(ctx, s, func(index *statements.Reader) (err error) {
		last, rows, err = claimleaves.LastChange(index, n)
		return err
	})
	s.OweRows(rows)
	if err != nil {
		return cluster.Published{}, err
	}
	return s.Node.SoonWitnessed(ctx, last+1)
}

// claimLeaves are those of a claim at one size of the journal.
type claimLeaves struct {
	facts                api.Facts
	decisions, transfers claimleaves.Lists
}

// readClaimLeaves waits for an index that covers the size. The last two arguments bound only the decisions.
func readClaimLeaves(ctx context.Context, s State, n claim.Name, size, from uint64, most int) (out claimLeaves, err error) {
	if size > s.TreeSize() {
		return out, Problem(fsm.Unavailable, fsm.Field{Name: "reason", Value: "the journal of this node has not reached that size"})
	}
	var money *claim.Money
	out.facts, err = readStatements(ctx, s, func(index *statements.Reader) (err error) {
		if out.decisions, err = claimleaves.Decisions(index, n, size, from, most); err != nil {
			return err
		}
		money, err = index.ClaimMoney(n)
		return err
	})
	if err != nil {
		return out, err
	}
	out.transfers, err = claimleaves.Transfers(money.Payments, size, s.Node.Refs)
	return out, err
}

func addBundles(ctx context.Context, s State, page claimleaves.Lists, out *api.ClaimEvidence) (err error) {
	if len(page.More) > 0 {
		more, err := BundleOf(ctx, s, page.More)
		if err != nil {
			return err
		}
		out.More = &more
	}
	out.Bundle, err = BundleOf(ctx, s, page.Leaves)
	return err
}

type claimSealInput struct {
	ClaimInput
	Size uint64 `query:"size" required:"true" minimum:"1" doc:"of a checkpoint: its second line"`
	Root string `query:"root" required:"true" maxLength:"44" doc:"of that checkpoint: its third line"`
}

// ClaimSeal returns this node's seal of all leaves of a claim. A reader who may not read each of them gets none.
func ClaimSeal(ctx context.Context, s State, r rights.Reader, in *claimSealInput) (out api.ClaimSeal, err error) {
	n, err := in.name(s, r)
	if err != nil {
		return out, err
	}
	root, err := tlog.ParseHash(strings.ReplaceAll(in.Root, " ", "+")) // a plus that was not escaped arrives as a space
	if err != nil {
		return out, Malformed("root", err)
	}
	found, err := readClaimLeaves(ctx, s, n, in.Size, 0, math.MaxInt)
	if err != nil {
		return out, err
	}
	whole := found.decisions
	whole.Add(found.transfers)
	leaves := whole.All()
	s.OweRows(len(leaves))
	if !found.transfers.IsEmpty() && !r.Is(n.Provider) {
		return out, Missing("seal", n.String())
	}
	seal := claim.Seal{Checkpoint: proof.Checkpoint{Size: in.Size, Root: root}, Claim: n, Leaves: claim.SumOfLeaves(leaves)}
	if seal.Units, err = unitLines(ctx, s, n); err != nil {
		return out, err
	}
	by, err := s.Node.SealClaim(&seal)
	if errors.Is(err, cluster.ErrOtherCheckpoint) {
		return out, Problem(fsm.NotFound, fsm.Field{Name: "kind", Value: "checkpoint"}, fsm.Field{Name: "reason", Value: err.Error()})
	}
	return api.ClaimSeal{
		At: seal.At, Count: api.Uint64(seal.Leaves.Count), Leaves: seal.Leaves.Hash, Units: seal.Units, Key: by.Key, Signature: by.Signature,
	}, err
}

// unitLines returns the present units of a claim's markets. Those of its agreement count too, so that the nodes agree
// while the first row of a further market closes.
func unitLines(ctx context.Context, s State, n claim.Name) (string, error) {
	units := map[string]string{}
	add := func(market string) {
		m, _ := s.Oracle().Market(market)
		units[market] = m.Unit
	}
	agreement, _ := s.Oracle().Agreement(n.Payer, n.Provider)
	for _, line := range agreement.Lines {
		add(line.Market)
	}
	_, err := readStatements(ctx, s, func(index *statements.Reader) error {
		return index.Claims(n.Pair(), func(month claim.Month, market string, _ *claim.Sums) {
			if month == n.Month {
				add(market)
			}
		})
	})
	return claim.UnitLines(units), err
}

// BundleOf returns the receipts at some leaves with their proof.
func BundleOf(ctx context.Context, s State, leaves []uint64) (api.Bundle, error) {
	out := api.Bundle{Leaves: []api.BundleLeaf{}, Hashes: []string{}}
	if len(leaves) == 0 {
		return out, nil
	}
	proven, err := s.Node.Bundle(ctx, leaves)
	if err != nil {
		return out, err
	}
	out.Anchor = string(proven.Anchor)
	for _, hash := range proven.Hashes {
		out.Hashes = append(out.Hashes, hash.String())
	}
	for i, text := range proven.Leaves {
		out.Leaves = append(out.Leaves, api.BundleLeaf{Leaf: api.Uint64(leaves[i]), Text: string(text)})
	}
	return out, nil
}

// addReadings adds the readings that the settlements of a page cite. A command is added only if all its readings are
// between the two parties.
func addReadings(s State, n claim.Name, out *api.ClaimEvidence) error {
	out.Commands, out.Readings = []api.SignedCommand{}, []api.Reading{}
	all, whole := newSubmissions(s), map[*fsm.Command]bool{}
	defer func() { s.OweParsed(all.bytes) }()
	for _, leaf := range out.Bundle.Leaves {
		if fsm.ReceiptKind([]byte(leaf.Text)) != fsm.KindSettlement {
			continue
		}
		b := BodyOf(&api.Receipt{Body: []byte(leaf.Text)}).(*fsm.SettlementReceipt)
		for _, cited := range b.Readings.List {
			sent, err := all.of(b.Market, cited.Number)
			if err != nil {
				return err
			}
			if _, seen := whole[sent.Command]; !seen {
				whole[sent.Command] = isOfPair(s, n, sent.Command)
				if whole[sent.Command] {
					out.Commands = append(out.Commands, signedCommand(s, sent.Command))
				}
			}
			if !whole[sent.Command] {
				reading := api.Reading{Market: b.Market, Number: api.Uint64(cited.Number), Status: "settled"}
				sent.Describe(&reading)
				out.Readings = append(out.Readings, reading)
			}
		}
	}
	return nil
}

// isOfPair reports whether all readings of a command are between the parties of a claim.
func isOfPair(s State, n claim.Name, c *fsm.Command) bool {
	return !slices.ContainsFunc(c.Readings(), func(r fsm.SignedReading) bool {
		m, _ := s.Oracle().Meter(r.Meter)
		return m.Payer != n.Payer || m.Provider != n.Provider
	})
}
