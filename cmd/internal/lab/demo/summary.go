package demo

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// Summary is the result of a demo, as one JSON object. The counts of readings come from
// the outcomes that the providers received and from the receipts in the journal.
type Summary struct {
	Nodes    int      `json:"nodes"`
	Cluster  string   `json:"cluster"`
	Seconds  float64  `json:"seconds"`
	Meters   int      `json:"meters"`
	Readings Readings `json:"readings"`
	// Settlements are counted, and their money is in minor units.
	Settlements int    `json:"settlements"`
	Settled     string `json:"settled_amount"`
	Releases    int    `json:"releases"`
	// Markets has the figures of each market by its noun.
	Markets map[string]*Market `json:"markets"`
	// Series has the market with a price series. The figures above leave it out.
	Series SeriesMarket `json:"series"`
	// Disbursements counts payments out of the treasury by final status.
	Disbursements map[string]uint64 `json:"disbursements"`
	Disputes      Disputes          `json:"disputes"`
	// KeysRotated counts the keys that their owners replaced.
	KeysRotated int `json:"keys_rotated"`
	// Receipts is the number of receipts under the final checkpoint.
	Receipts                int        `json:"receipts"`
	ReceiptsVerifiedOffline int        `json:"receipts_verified_offline"`
	Checkpoint              Checkpoint `json:"checkpoint"`
	Conservation            bool       `json:"conservation"`
	StateDigestsEqual       bool       `json:"state_digests_equal"`
	StateDigest             string     `json:"state_digest"`
	AuditClean              bool       `json:"audit_clean"`
	Mischief                []Mischief `json:"mischief"`
	Dir                     string     `json:"dir"`

	money phrase.Money
}

// Readings counts readings by outcome.
type Readings struct {
	Submitted int            `json:"submitted"`
	Accepted  int            `json:"accepted"`
	Settled   int            `json:"settled"`
	Baselines int            `json:"baselines"`
	Rejected  int            `json:"rejected"`
	Unsettled int            `json:"quorum_failed"`
	Refused   map[string]int `json:"refused"`
}

// Disputes counts the disputes of settlements by their end.
type Disputes struct {
	Upheld    int `json:"upheld"`
	Dismissed int `json:"dismissed"`
}

// Market has the figures of one market.
type Market struct {
	Readings uint64 `json:"readings"` // accepted
	Settled  int    `json:"settled"`
	Units    string `json:"units"` // settled, in Unit
	// Excluded are the units on the registers that oracles excluded, in Unit.
	Excluded string `json:"excluded_units"`
	Unit     string `json:"unit"`
	Gross    string `json:"gross"` // minor units

	steps    uint64 // of the registers
	excluded uint64 // likewise
	decimals uint8
	gross    fsm.Amount
	counted  map[uint64]bool // settlements by number
}

// SeriesMarket has the figures of the market with a price series.
type SeriesMarket struct {
	Market
	Gaps int `json:"gaps"` // readings that got the lowest of their prices
}

// market returns the figures of any market.
func (s *Summary) market(id string) *Market {
	if id == solar {
		return &s.Series.Market
	}
	return s.Markets[id]
}

// add counts a settlement. All meters of a market have the same decimals in the demo.
func (m *Market) add(s *fsm.SettlementReceipt) {
	if m.counted[s.Settlement] { // one that waited for funds has two receipts
		return
	}
	m.counted[s.Settlement] = true
	m.Settled++
	m.steps, m.decimals, m.gross = m.steps+s.Delta, s.Decimals, m.gross.Add(s.Gross)
	m.excluded += s.ExcludedAfter - s.ExcludedBefore // a total can fall, but never below 0
}

// complete writes the sums.
func (m *Market) complete(row genesis.Market, readings uint64) {
	m.Readings, m.Unit = readings, row.Unit
	units := func(steps uint64) string { return strings.ReplaceAll(phrase.Decimal(steps, m.decimals), ",", "") }
	m.Units, m.Excluded, m.Gross = units(m.steps), units(m.excluded), m.gross.String()
}

// Checkpoint is the final checkpoint.
type Checkpoint struct {
	Size       uint64   `json:"size"`
	CosignedBy []string `json:"cosigned_by"`
}

// Mischief is one attempt to cheat and its result.
type Mischief struct {
	Attempt string `json:"attempt"`
	Want    string `json:"want"`
	Got     string `json:"got"`
}

// count counts one receipt.
func (s *Summary) count(body any) {
	s.Receipts++
	switch b := body.(type) {
	case *fsm.SettlementReceipt:
		s.market(b.Market).add(b)
	case *fsm.ReleaseReceipt:
		if b.Market != solar {
			s.Releases++
		}
	case *fsm.NoticeReceipt:
		if b.Event == fsm.NoticeGap {
			s.Series.Gaps++
		}
	case *fsm.DisputeReceipt:
		switch b.Status {
		case fsm.DisputeUpheld:
			s.Disputes.Upheld++
		case fsm.DisputeDismissed:
			s.Disputes.Dismissed++
		}
	case *fsm.ReadingReceipt:
		if b.Market == solar {
			return
		}
		switch b.Status {
		case "baseline":
			s.Readings.Baselines++
		case "rejected":
			s.Readings.Rejected++
		case "quorum_failed":
			s.Readings.Unsettled++
		}
	}
}

// Clean reports whether the demo kept all its promises.
func (s Summary) Clean() bool {
	ok := s.Conservation && s.StateDigestsEqual && s.AuditClean &&
		s.Receipts > 0 && s.Receipts == s.ReceiptsVerifiedOffline && s.Readings.Settled > 0 &&
		s.Disputes.Upheld > 0 && s.Disputes.Dismissed > 0 && s.KeysRotated > 0
	for _, ending := range []string{"finalized", "rolled_back", "rejected", "cancelled"} {
		ok = ok && s.Disbursements[ending] > 0
	}
	for _, m := range s.Markets {
		ok = ok && m.Settled > 0
	}
	ok = ok && s.Series.Settled > 0 && s.Series.Gaps > 0
	for _, m := range s.Mischief {
		ok = ok && m.Got == m.Want
	}
	return ok
}

// WriteText prints the result for people, and commands for a closer look.
func (s Summary) WriteText(screen *Screen) {
	say := func(format string, args ...any) { screen.paragraph(fmt.Sprintf(format, args...)) }
	say("")
	say("Result after %.0f seconds:", s.Seconds)
	r := s.Readings
	say("  %d readings of %d meters were sent: %d accepted, %d refused at once.", r.Submitted, s.Meters, r.Accepted, r.Submitted-r.Accepted)
	say("  %d baselines, %d rejected by the oracles, %d without a quorum.", r.Baselines, r.Rejected, r.Unsettled)
	say("  %d settled for %s:", r.Settled, s.money.Amount(s.Settled))
	for _, noun := range slices.Sorted(maps.Keys(s.Markets)) {
		m := s.Markets[noun]
		say("    %-8s %d settlements: %s %s for %s", noun, m.Settled, m.Units, m.Unit, s.money.Amount(m.Gross))
		if m.excluded > 0 {
			say("    %-8s without %s %s that oracles excluded", "", m.Excluded, m.Unit)
		}
	}
	say("  At day-ahead prices, the market %s paid %s for %s. Gaps in its readings: %d.", solar,
		s.money.Amount(s.Series.Gross), unit.ForPeople(s.Series.Units, s.Series.Unit), s.Series.Gaps)
	d := s.Disbursements
	say("  Disbursements: %d paid, %d rolled back, %d voted down, %d vetoed.", d["finalized"], d["rolled_back"], d["rejected"], d["cancelled"])
	say("  Disputes of settlements: %d upheld, %d dismissed. Keys rotated: %d.", s.Disputes.Upheld, s.Disputes.Dismissed, s.KeysRotated)
	say("  Mischief:")
	for _, m := range s.Mischief {
		say("    %-55s %s", m.Attempt, m.Got)
	}
	say("  Checkpoint %d is cosigned by %s.", s.Checkpoint.Size, strings.Join(s.Checkpoint.CosignedBy, ", "))
	say("  %d of %d receipts verified offline.", s.ReceiptsVerifiedOffline, s.Receipts)
	say("  Money conserved: %s. State digests equal: %s. Audit from genesis clean: %s.",
		yes(s.Conservation), yes(s.StateDigestsEqual), yes(s.AuditClean))
	say("")
	s.writeCommands(screen)
}

func (s Summary) writeCommands(screen *Screen) {
	say := screen.paragraph
	say("For a closer look (no node is running any more; all of this works offline):")
	quote := func(names ...string) string { return phrase.Quote(filepath.Join(s.Dir, filepath.Join(names...))) }
	if receipts, err := fs.Glob(os.DirFS(s.Dir), "settlement-*.tlog-proof"); err == nil && len(receipts) > 0 {
		screen.Command("tallyvault receipt verify --policy " + quote(policyFile) + " " + quote(slices.Min(receipts)))
	}
	screen.Command("tallyvault audit --genesis " + quote("genesis.json") + " --journal " + quote(nodeNames[0], "journal"))
	screen.Command("tallyvault genesis verify " + quote("genesis.json"))
	say("For an oracle's reason for each rejection:")
	screen.Command("less " + quote(oracles[0]+".log"))
	say("For your own readings and disbursements, start the sandbox:")
	screen.Command("tallyvault dev")
}

func yes(ok bool) string {
	if ok {
		return "yes"
	}
	return "NO"
}
