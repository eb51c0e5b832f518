package query

import (
	"context"
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// evidenceLeaves bounds the receipts on one page of evidence.
const evidenceLeaves = 1_000

type claimEvidenceInput struct {
	ClaimInput
	After uint64 `query:"after" doc:"next from the previous page; absent for the first page"`
	More  bool   `query:"more" doc:"also the receipts that verifiers of v1.1.1 would refuse or misread"`
}

// evidence has the leaves that the proof of a claim needs, from one on.
type evidence struct {
	leaves []uint64 // for all verifiers
	more   []uint64
}

func ClaimEvidence(ctx context.Context, s State, r rights.Reader, in *claimEvidenceInput) (out api.ClaimEvidence, err error) {
	n, err := in.name(s, r)
	if err != nil {
		return out, err
	}
	var e evidence
	var money *claim.Money
	out.Facts, err = readStatements(ctx, s, func(index *statements.Reader) (err error) {
		if e, err = citedLeaves(index, n, in.After+1); err != nil {
			return err
		}
		money, err = index.ClaimMoney(n)
		return err
	})
	if err != nil {
		return out, err
	}
	if r.Is(n.Provider) { // the steps show her bank account
		if err := e.addPayments(s, money.Payments); err != nil {
			return out, err
		}
	}
	if !in.More {
		e.more = nil
	}
	out.Next = e.keepPage(in.After)
	if len(e.leaves)+len(e.more) == 0 {
		return out, Missing(api.KindClaim, n.String())
	}
	if len(e.more) > 0 {
		more, err := BundleOf(ctx, s, e.more)
		if err != nil {
			return out, err
		}
		out.More = &more
	}
	if out.Bundle, err = BundleOf(ctx, s, e.leaves); err != nil {
		return out, err
	}
	return out, addReadings(s, n, &out)
}

// citedLeaves returns enough leaves for a page that the index has for a claim and its agreement.
func citedLeaves(index *statements.Reader, n claim.Name, from uint64) (e evidence, err error) {
	for _, name := range []claim.Name{n, {Payer: n.Payer, Provider: n.Provider}} {
		leaves, err := index.ClaimLeaves(name, from, evidenceLeaves+1)
		if err != nil {
			return e, err
		}
		e.leaves = append(e.leaves, leaves...)
	}
	e.more, err = index.ClaimMoreLeaves(n, from, evidenceLeaves+1)
	return e, err
}

// addPayments adds the steps of payments. A released verifier would count one that came back as paid.
func (e *evidence) addPayments(s State, payments claim.Payments) error {
	for _, p := range payments {
		steps, err := leavesAbout(s, fsm.RefWithdrawal, p.Withdrawal.String())
		if err != nil {
			return err
		}
		if p.IsReturned() {
			e.more = append(e.more, steps...)
			for _, d := range p.Deposits {
				e.more = append(e.more, d.Leaf)
			}
		} else {
			e.leaves = append(e.leaves, steps...)
		}
	}
	return nil
}

// keepPage keeps the leaves of the page after a leaf, in order and each once. It returns where the next page begins, or "".
func (e *evidence) keepPage(after uint64) (next string) {
	within := func(leaves []uint64, last uint64) []uint64 {
		leaves = slices.DeleteFunc(leaves, func(leaf uint64) bool { return leaf <= after || leaf > last })
		slices.Sort(leaves)
		return slices.Compact(leaves)
	}
	last := uint64(math.MaxUint64)
	if all := within(slices.Concat(e.leaves, e.more), last); len(all) > evidenceLeaves {
		last = all[evidenceLeaves-1]
		next = Decimal(last)
	}
	e.leaves = within(e.leaves, last)
	e.more = slices.DeleteFunc(within(e.more, last), func(leaf uint64) bool { return slices.Contains(e.leaves, leaf) })
	return next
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
