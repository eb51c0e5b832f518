package founding

import (
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Advice explains the choices in a genesis that decide which accidents the committee
// survives: the number of nodes that may lie, the admin threshold, second keys on paper, and
// the weights of the oracles. It ends with the markets and prices that go live.
func Advice(s *genesis.Signed) string {
	return adviceOnFaulty(s) + adviceOnAdmins(s) + adviceOnOracles(s) + adviceOnMarkets(s)
}

// LastSteps names the decisions that a genesis cannot hold, because released programs must be able to read it.
func LastSteps(s *genesis.Signed) string {
	// The proposed delay is the timelock of the smallest payments, so that nobody can shorten that unseen.
	epochs := max(1, s.TreasuryRules().Brackets[0].TimelockEpochs)
	epoch := max(words.Length(&s.Genesis, 1, "epoch"), time.Millisecond)
	delay := time.Duration(min(epochs, uint64(fsm.MaxDelayMs*time.Millisecond/epoch))) * epoch
	return fmt.Sprintf(`When all nodes run (tallyvault serve), the admins complete the bootstrap. One posts each command, the others approve it:
  tallyvault rules raise --newest --genesis FILE --key FILE --post
    activates the latest protocol version, with one approval. Until then, tallyvault status lists the safeguards that are off.
  tallyvault admin rules --delay %s --genesis FILE --key FILE --post
    is optional: changes of rules, accounts and budgets, debits and corrections then wait so long, and any admin can veto them.
`, phrase.Quote(words.Duration(delay)))
}

// adviceOnOracles shows how many oracles of each market may be silent. The genesis has passed
// [CheckRules], so no market is refused.
func adviceOnOracles(s *genesis.Signed) string {
	var b strings.Builder
	b.WriteString("\nOracles, by market:\n")
	enough := true
	for _, m := range s.Markets {
		silent, all, _ := fsm.SilentOracles(m, s.OracleWeights)
		enough = enough && (silent > 0 || all == 0)
		fmt.Fprintf(&b, "  %-16s %s\n", m.Market, words.Silence(silent, all))
	}
	if !enough {
		b.WriteString("Better: three oracles of equal weight, of whom one may be silent.\n")
	}
	return b.String()
}

// adviceOnFaulty compares the possible values of f. A committee of three has only one.
func adviceOnFaulty(s *genesis.Signed) string {
	n := len(s.Nodes)
	most := genesis.DefaultFaulty(n)
	if most == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("\nThe choice of f (genesis create --faulty); > marks the one in this genesis:\n")
	for f := int(most); f >= 0; f-- {
		k := int(genesis.CosignersFor(n, uint32(f)))
		chosen := f == int(s.Faulty)
		if f < int(most) && k == int(genesis.CosignersFor(n, uint32(f+1))) && !chosen {
			continue // as many must cosign as with a larger f
		}
		mark := " "
		if chosen {
			mark = ">"
		}
		fmt.Fprintf(&b, "%s f=%d, k=%d  %s may be down. %s lost disks can never be replaced.\n",
			mark, f, k, []string{"One node", "Two nodes", "Three nodes"}[n-k-1], []string{"Two", "Three", "Four"}[n-k-1])
		fmt.Fprintf(&b, "    %s\n", genesis.DescribeFaulty(uint32(f)))
	}
	b.WriteString("A node that lies can refuse to work, and then counts as one that is down.\n")
	return b.String()
}

// adviceOnAdmins warns if every admin is needed, and names the admins without a second key.
func adviceOnAdmins(s *genesis.Signed) string {
	var b strings.Builder
	admins := 0
	var oneKey []string
	for _, p := range s.Principals {
		if p.Role != genesis.RoleAdmin {
			continue
		}
		admins++
		if len(p.Keys()) == 1 {
			oneKey = append(oneKey, p.Principal)
		}
	}
	if int(s.AdminThreshold) == admins {
		b.WriteString("\nWARNING: every admin is needed for each decision. While one is away, nobody can decide anything.\n")
		if len(oneKey) > 0 {
			b.WriteString("If one of them loses her only key, nobody ever can again.\n")
		}
		b.WriteString("Better: three admins, and --admin-threshold 2.\n")
	}
	if len(oneKey) > 0 {
		fmt.Fprintf(&b, "\nAdmins without a second key on paper: %s.\nIt replaces a lost key at once: tallyvault key new --paper --principal NAME --role admin --out FILE.\n", strings.Join(oneKey, ", "))
	}
	return b.String()
}
