package twin

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
)

var proofsFolder = flag.String("proofs", "", "write the sealed and altered proofs into this folder, for the test in Chromium")

// A pastSeal is one that the node gave at an earlier step.
type pastSeal struct {
	claim api.Claim
	at    proof.Checkpoint
	seal  api.ClaimSeal
}

func (h *history) sealBy(node string, c api.Claim, at proof.Checkpoint) api.ClaimSeal {
	h.node.Cosigner = keyOf(node + " cosigner")
	return must(nodeless.Read(h.node, nodeless.Seal, parametersOf(c, fmt.Sprintf(`"size":%d,"root":%q`, at.Size, at.Root))))
}

// rememberSeals keeps a seal of each claim.
func (h *history) rememberSeals() {
	at := proof.Checkpoint{Size: h.view().TreeSize(), Root: h.view().Root()}
	for _, c := range h.claims().list.Claims {
		h.seals = append(h.seals, pastSeal{c, at, h.sealBy("any", c, at)})
	}
}

// checkPastSeals asks for the earlier seals again. The indexes of nodes are at different sizes, and must agree all the same.
func (h *history) checkPastSeals() {
	for _, past := range h.seals {
		if now := h.sealBy("any", past.claim, past.at); now.Leaves != past.seal.Leaves {
			h.fail("%s had %d receipts at size %d, and now has %d for that size", past.claim.Name(), past.seal.Count, past.at.Size, now.Count)
		}
	}
}

// A variant is a proof with the result that every verifier must have.
type variant struct {
	Name, File string
	Want       string // "refused", or the words for its completeness
}

const (
	refused  = "refused"
	notShown = "completeness not shown"
)

// checkAltered alters a sealed proof in all ways that need no key, and with the keys of single nodes and strangers.
func (h *history) checkAltered(c api.Claim) {
	whole, verifier := h.sealedProof(c), h.verifier()
	complete := claimproof.Completeness{Complete: true, UpTo: h.view().Now()}.Extent()
	variants := append(h.withOtherSeals(c, whole), variant{"whole", string(jsonOf(whole)), complete})
	variants = append(variants, h.withOtherReceipts(whole)...)
	otherUnit := strings.Replace(string(jsonOf(whole)), `"mwh":"MWh"}`, `"mwh":"GWh"},"Units":{"mwh":"MWh"}`, 1)
	variants = append(variants, variant{"with another unit", otherUnit, refused})
	for _, v := range variants {
		got := refused
		report, err := claimproof.Verify(verifier, []byte(v.File))
		if err == nil {
			got = report.Extent()
		}
		if got != v.Want {
			h.fail("the proof of %s, %s: %s (%v), want %s", c.Name(), v.Name, got, err, v.Want)
		}
	}
	if len(whole.More) > 0 {
		h.count("altered proof with further receipts")
	}
	if *proofsFolder != "" {
		name := fmt.Sprintf("%s-%s-%s.json", filepath.Base(h.t.Name()), c.Payer, c.Month)
		content := map[string]any{"Policy": string(h.view().Genesis().Policy().Format()), "Variants": variants}
		h.check(os.WriteFile(filepath.Join(*proofsFolder, name), jsonOf(content), 0o600))
	}
}

func (h *history) withOtherSeals(c api.Claim, whole claimproof.File) (variants []variant) {
	add := func(name, want string, seals ...api.ClaimSeal) {
		f := whole
		f.Seals = seals
		variants = append(variants, variant{name, string(jsonOf(f)), want})
	}
	at, first, second := must(proof.ReadCheckpoint([]byte(whole.Checkpoint))), whole.Seals[0], whole.Seals[1]
	add("without seals", notShown)
	add("with one seal", notShown, first)
	add("with one seal twice", notShown, first, first)
	add("with a stranger's seal", notShown, first, h.sealBy("stranger", c, at))
	if len(h.view().PastEras()) > 0 {
		add("with the seals of the first era's nodes", notShown, h.sealBy("n0-0", c, at), h.sealBy("n0-1", c, at))
	}

	borrowed := first
	borrowed.Key = second.Key
	add("with one node's signature under another's key", refused, first, borrowed)
	other, node := c, h.view().Genesis().Nodes[0].Name
	other.Month = "2001-01"
	add("with a seal of another claim", refused, first, second, h.sealBy(node, other, at))
	at.Size--
	add("with a seal of another checkpoint", refused, first, second, h.sealBy(node, c, at))
	first.At++
	second.At++
	add("with a later time", refused, first, second)
	return variants
}

// withOtherReceipts removes each receipt. It also moves one of each kind to the member that no walk reads.
func (h *history) withOtherReceipts(whole claimproof.File) (variants []variant) {
	moved := map[string]bool{}
	for _, l := range leavesOf(slices.Concat(whole.Bundles, whole.More)) {
		less, kind := h.without(whole, l), fsm.ReceiptKind([]byte(l.Text))
		variants = append(variants, variant{fmt.Sprint("without leaf ", l.Leaf), string(jsonOf(less)), refused})
		if !moved[kind] && isOwn(whole, l) {
			moved[kind] = true
			h.countNamedGaps(less)
			less.More = h.bundled(append(leavesOf(less.More), l))
			variants = append(variants, variant{"moved " + kind, string(jsonOf(less)), refused})
		}
	}
	return variants
}

func leavesOf(bundles []api.Bundle) (leaves []api.BundleLeaf) {
	for _, b := range bundles {
		leaves = append(leaves, b.Leaves...)
	}
	return leaves
}

// bundled returns valid bundles with some leaves, in any order.
func (h *history) bundled(leaves []api.BundleLeaf) []api.Bundle {
	var numbers []uint64
	for _, l := range leaves {
		numbers = append(numbers, uint64(l.Leaf))
	}
	if len(numbers) == 0 {
		return []api.Bundle{}
	}
	slices.Sort(numbers)
	return []api.Bundle{must(nodeless.BundleOf(h.t.Context(), nodeless.State(h.node), numbers))}
}

func (h *history) without(f claimproof.File, gone api.BundleLeaf) claimproof.File {
	for _, member := range []*[]api.Bundle{&f.Bundles, &f.More} {
		leaves := leavesOf(*member)
		if i := slices.Index(leaves, gone); i >= 0 {
			*member = h.bundled(slices.Delete(leaves, i, i+1))
		}
	}
	return f
}

// isOwn reports whether a receipt of a proof may only be in its first member. Transfers can be in both, and so can the
// notices of other months.
func isOwn(f claimproof.File, l api.BundleLeaf) bool {
	own := leavesOf(f.Bundles)
	switch b := must(receipt.Parse([]byte(l.Text))).Body.(type) {
	case *fsm.WithdrawalReceipt:
		return false
	case *fsm.NoticeReceipt:
		return slices.ContainsFunc(own, func(other api.BundleLeaf) bool {
			s, is := must(receipt.Parse([]byte(other.Text))).Body.(*fsm.SettlementReceipt)
			return is && fsm.NumberKey(s.Market, s.Settlement) == b.Fact("settlement")
		})
	}
	return slices.Contains(own, l)
}

// countNamedGaps also removes the seals from a proof that lacks a receipt.
func (h *history) countNamedGaps(less claimproof.File) {
	less.Seals = nil
	report, _ := claimproof.Verify(h.verifier(), jsonOf(less)) // a refusal has no gaps
	if len(report.Gaps.NoNotice) > 0 {
		h.count("missing notice that is named")
	}
	if report.Gaps.NoAgreement {
		h.count("missing agreement that is named")
	}
}
