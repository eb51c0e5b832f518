package genesis

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// ShortHash returns the first 8 bytes of the genesis hash in groups of four digits.
// Operators compare it by voice before they sign.
func (s *Signed) ShortHash() string {
	h := fmt.Sprintf("%x", s.Hash[:8])
	return h[0:4] + " " + h[4:8] + " " + h[8:12] + " " + h[12:16]
}

// Summary describes a genesis for people: the members, the powers of any one and any
// two of them, and the guarantees that follow from n, f and k.
func (s *Signed) Summary() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Cluster %q (%s), profile %s.\n", s.Name, s.ClusterID(), s.Profile)
	fmt.Fprintf(&b, "Short hash to read aloud: %s\n", s.ShortHash())
	s.describeCommittee(&b)
	s.describePowers(&b)
	s.describePrincipals(&b)
	s.describeMoney(&b)
	for _, m := range s.Markets {
		s.describeMarket(&b, m)
	}
	s.describeTreasury(&b)
	s.describeReaders(&b)
	fmt.Fprintf(&b, "\nTime: a block every %d ms, an epoch every %d blocks (%s).\n", s.BlockMs, s.EpochBlocks, s.Duration(s.EpochBlocks))
	if missing := s.MissingSigners(); len(missing) > 0 {
		fmt.Fprintf(&b, "Not signed yet by: %s.\n", strings.Join(missing, ", "))
	} else {
		fmt.Fprintf(&b, "Signed by all %d nodes.\n", len(s.Nodes))
	}
	return b.String()
}

func (s *Signed) describeCommittee(b *strings.Builder) {
	n, f, k := len(s.Nodes), int(s.Faulty), int(s.Cosigners)
	fmt.Fprintf(b, "\nCommittee of n=%d nodes, f=%d, k=%d must cosign:\n", n, f, k)
	for _, node := range s.Nodes {
		fmt.Fprintf(b, "  %-16s node key %s  peers %s  API %s\n", node.Name, node.KeyID(), node.PeerAddress, node.APIAddress)
		if node.DisplayName != "" {
			fmt.Fprintf(b, "  %-16s is %s\n", "", node.DisplayName)
		}
	}
	fmt.Fprintf(b, "  Commands are accepted, and become final, while %d of %d nodes run. So %d may be down.\n", k, n, n-k)
	fmt.Fprintf(b, "  %s\n", DescribeFaulty(s.Faulty))
	if f == 0 {
		fmt.Fprintf(b, "  The others notice a node that signs two histories, but cannot go on past that.\n")
	} else {
		fmt.Fprintf(b, "  A node that lies can refuse to work, and then counts as one that is down.\n")
		fmt.Fprintf(b, "  Two conflicting checkpoints would require %d lying nodes.\n", f+1)
	}
}

// DescribeFaulty states what Byzantine nodes can do to a committee with this f. The committee's size does not change
// that: only seven nodes can have f = 2, and protecting every accepted command from two would take nine (n >= 5f-1).
func DescribeFaulty(f uint32) string {
	const one = "One node that lies can delay commands and mislead its callers, but cannot replace an accepted command."
	switch f {
	case 0:
		return "No node may lie. One that does can stop the cluster, or replace commands that were accepted."
	case 1:
		return one + " Two together can."
	}
	return one + " Two together can, if one of them leads and no other node has applied it. They cannot replace a cosigned one."
}

func (s *Signed) describePowers(b *strings.Builder) {
	k, a := int(s.Cosigners), int(s.AdminThreshold)
	fmt.Fprintf(b, "\nPowers of the members (node operators order and cosign commands, admins govern):\n")
	fmt.Fprintf(b, "  The leading node can delay or reorder commands, but never forge one.\n")
	for n := 1; n <= 2; n++ {
		fmt.Fprintf(b, "  %s cosign a checkpoint (threshold %d).\n", power(n, k, "node"), k)
		fmt.Fprintf(b, "  %s register keys, set parameters or move deposits (threshold %d).\n", power(n, a, "admin"), a)
	}
}

// power says whether one or two members reach a threshold.
func power(n, threshold int, member string) string {
	switch {
	case n == 1 && n < threshold:
		return "No " + member + " alone can"
	case n == 1:
		return "Any one " + member + " CAN"
	case n < threshold:
		return "No two " + member + "s can"
	}
	return "Any two " + member + "s CAN"
}

func (s *Signed) describePrincipals(b *strings.Builder) {
	fmt.Fprintf(b, "\nPrincipals:\n")
	for _, p := range s.Principals {
		fmt.Fprintf(b, "  %-16s %-8s  key %s", p.Principal, p.Role, envelope.KeyIDOf(p.PublicKey[:]))
		if p.PaperKey != (PaperKey{}) {
			fmt.Fprintf(b, ", on paper %s", envelope.KeyIDOf(p.PaperKey.PublicKey[:]))
		}
		if p.DisplayName != "" {
			fmt.Fprintf(b, ", is %s", p.DisplayName)
		}
		b.WriteString("\n")
	}
}

func (s *Signed) describeMoney(b *strings.Builder) {
	if s.Asset == (Asset{}) {
		fmt.Fprintf(b, "\nMoney: the genesis does not name it. Amounts are whole %s until the admins name it.\n", s.Money().Symbol)
		return
	}
	fmt.Fprintf(b, "\nMoney: %s. An amount of 1250 in files and receipts is %s.\n", s.Asset.Name, s.Asset.Phrase().Amount("1250"))
}

func (s *Signed) describeMarket(b *strings.Builder, m Market) {
	money := s.Money().Phrase()
	fmt.Fprintf(b, "\nMarket %s: %s per %s, fee %s, mode %s, stage %s.\n",
		m.Market, money.Amount(fmt.Sprint(m.UnitPrice)), m.Unit, phrase.Percent(uint64(m.FeeBps)*100), m.Mode, m.Stage)
	fmt.Fprintf(b, "  A reading needs at least %s of the oracle weight within %s; disputes stay open %s.\n",
		phrase.Percent(uint64(m.QuorumThresholdPpm)), s.Duration(m.ExpiryBlocks), s.Duration(m.DisputeWindowBlocks))
	for _, w := range s.OracleWeights {
		if w.Market == m.Market {
			fmt.Fprintf(b, "  oracle %-16s weight %d\n", w.Oracle, w.Weight)
		}
	}
}

func (s *Signed) describeReaders(b *strings.Builder) {
	if s.PublicRecords {
		fmt.Fprintf(b, "\nPUBLIC RECORDS: anybody can read all readings, settlements, balances and payees of everybody, without a key.\n")
		return
	}
	fmt.Fprintf(b, "\nRecords need a key: providers and payers read their own, oracles those of their markets, admins and auditors everything.\n")
}

func (s *Signed) describeTreasury(b *strings.Builder) {
	t, money := s.TreasuryRules(), s.Money().Phrase()
	fmt.Fprintf(b, "\nTreasury: a disbursement that is not opened, or cannot be executed, expires after %s.\n", s.epochs(t.GraceEpochs))
	for _, r := range t.Brackets {
		fmt.Fprintf(b, "  From %s: vote up to %s, timelock %s, rollback %s;", money.Amount(r.FromAmount.String()),
			s.epochs(r.VoteWindowEpochs), s.epochs(r.TimelockEpochs), s.epochs(r.RollbackWindowEpochs))
		for _, f := range r.Quorum {
			fmt.Fprintf(b, " %s of house %s", phrase.Percent(uint64(f.Ppm)), f.House)
		}
		b.WriteString("\n")
	}
	for _, limit := range []struct {
		words string
		v     strict.Amount
	}{
		{"At most %s are executed in one epoch.", t.EpochCap},
		{"At most %s of them to one destination.", t.DestinationCap},
		{"Above %s two admins who did not propose it must confirm.", t.FourEyesAbove},
	} {
		if !limit.v.IsZero() {
			fmt.Fprintf(b, "  "+limit.words+"\n", money.Amount(limit.v.String()))
		}
	}
	for _, h := range s.TreasuryHouses() {
		fmt.Fprintf(b, "  house %s:", h.House)
		for _, m := range h.Members {
			fmt.Fprintf(b, " %s %d", m.Principal, m.Weight)
		}
		b.WriteString("\n")
	}
}

func (s *Signed) epochs(n uint64) string { return s.Duration(n * s.EpochBlocks) }

// Duration formats the time that a number of blocks takes.
func (s *Signed) Duration(blocks uint64) string {
	return phrase.Duration(int64(blocks * uint64(s.BlockMs)))
}
