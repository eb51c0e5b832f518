package archtest

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

const planningPage = "docs/planning.md"

// profileRow is a row in the table of profiles.
type profileRow struct {
	label string
	cell  func(profile) string
}

type profile struct{ genesis.Genesis }

// marketRows are the labels of the fields of genesis.Market in the table.
var marketRows = [][2]string{
	{"Mode", "settlement mode"},
	{"BatchIntervalBlocks", "one settlement covers"},
	{"ExpiryBlocks", "undecided readings expire after"},
	{"DisputeWindowBlocks", "dispute window"},
	{"DisputeEpochs", "time to decide a dispute"},
	{"MaxReadingAgeMs", "maximum age of a reading"},
	{"MaxGapMs", "maximum gap that counts towards capacity"},
	{"SkewMs", "maximum clock skew of a signer"},
	{"QuorumThresholdPpm", "oracle quorum"},
	{"MaxPendingPerMeter", "open readings per meter"},
	{"MaxLiveReadings", "open readings per market"},
}

func profileRows() []profileRow {
	rows := []profileRow{
		{"block", func(p profile) string { return p.blocks(1) }},
		{"epoch", func(p profile) string { return p.epochs(1) }},
		{"clock allowance", func(p profile) string { return spoken(uint64(p.AllowanceMs)) }},
	}
	for _, row := range marketRows {
		rows = append(rows, profileRow{row[1], func(p profile) string { return p.markets(row[0]) }})
	}
	window := func(label string, epochs func(genesis.Bracket) uint64) profileRow {
		return profileRow{label, func(p profile) string {
			return p.brackets(func(b genesis.Bracket) string { return p.epochs(epochs(b)) })
		}}
	}
	return append(rows,
		profileRow{"minimum dispute window", func(p profile) string { return p.blocks(p.MinDisputeWindow()) }},
		profileRow{"treasury: quorum of admins", func(p profile) string {
			return p.brackets(func(b genesis.Bracket) string { return percent(uint64(b.Quorum[0].Ppm)) })
		}},
		window("treasury: voting window", func(b genesis.Bracket) uint64 { return b.VoteWindowEpochs }),
		window("treasury: timelock", func(b genesis.Bracket) uint64 { return b.TimelockEpochs }),
		window("treasury: rollback window", func(b genesis.Bracket) uint64 { return b.RollbackWindowEpochs }),
		profileRow{"treasury: grace period", func(p profile) string { return p.epochs(p.TreasuryRules().GraceEpochs) }},
		profileRow{"treasury: minimum window", func(p profile) string { return p.epochs(p.MinTreasuryWindow()) }},
		profileRow{"pause after a recovery with new admin keys", func(p profile) string { return p.blocks(p.RecoveryPause()) }})
}

func (p profile) blocks(n uint64) string { return spoken(n * uint64(p.BlockMs)) }
func (p profile) epochs(n uint64) string { return p.blocks(n * p.EpochBlocks) }

// markets returns a field of the first market, and then those of the others that differ from it.
func (p profile) markets(field string) string {
	var first string
	var others []string
	for i, m := range p.Markets {
		if text := p.field(m, field); i == 0 {
			first = text
		} else if text != first {
			others = append(others, m.Market+": "+text)
		}
	}
	if len(others) == 0 {
		return first
	}
	return first + " (" + strings.Join(others, "; ") + ")"
}

// field writes a field of a market in the unit that ends its name.
func (p profile) field(m genesis.Market, name string) string {
	value := reflect.ValueOf(m).FieldByName(name)
	if value.Kind() == reflect.String {
		return "`" + value.String() + "`"
	}
	n := value.Convert(reflect.TypeFor[uint64]()).Uint()
	switch {
	case name == "BatchIntervalBlocks" && n == 0:
		return "one reading"
	case strings.HasSuffix(name, "Blocks"):
		return p.blocks(n)
	case strings.HasSuffix(name, "Epochs"):
		return p.epochs(n)
	case strings.HasSuffix(name, "Ms"):
		return spoken(n)
	case strings.HasSuffix(name, "Ppm"):
		return percent(n)
	}
	return grouped(n)
}

// brackets returns a term of the first bracket, and of each later one that changes it.
func (p profile) brackets(term func(genesis.Bracket) string) string {
	all := p.TreasuryRules().Brackets
	text := term(all[0])
	for i, b := range all[1:] {
		if term(b) != term(all[i]) {
			text += fmt.Sprintf("; %s from %s minor units", term(b), grouped(b.FromAmount.Lo))
		}
	}
	return text
}

// spoken writes milliseconds in the largest unit that divides them.
func spoken(ms uint64) string {
	d := time.Duration(ms) * time.Millisecond
	if d == 0 {
		return "none"
	}
	if d == day {
		return "1 day"
	}
	units := []string{"days", "h", "min", "s", "ms"}
	unit := units[slices.IndexFunc(units, func(unit string) bool { return d%timeUnits[unit] == 0 })]
	return fmt.Sprintf("%d %s", d/timeUnits[unit], unit)
}

func percent(ppm uint64) string { return fmt.Sprintf("%g %%", float64(ppm)/10_000) }

func grouped(n uint64) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%s,%03d", grouped(n/1000), n%1000)
}

func TestPlanningPageStatesTheProfiles(t *testing.T) {
	var profiles []profile
	for _, name := range []string{genesis.ProfileDemo, genesis.ProfileTrial, genesis.ProfileProduction} {
		g, err := genesis.Preset(name)
		if err != nil {
			t.Fatal(err)
		}
		profiles = append(profiles, profile{g})
	}
	table := "| | demo | trial | production |\n|---|---|---|---|\n"
	for _, row := range profileRows() {
		demo, trial, production := row.cell(profiles[0]), row.cell(profiles[1]), row.cell(profiles[2])
		if len(demo) > 40 && demo == trial && demo == production {
			trial, production = "the same", "the same"
		}
		table += fmt.Sprintf("| %s | %s | %s | %s |\n", row.label, demo, trial, production)
	}
	if !strings.Contains(readFile(t, planningPage), "\n\n"+table+"\n") {
		t.Errorf("%s differs from the profiles: replace the table under \"Profiles\" by this one:\n%s", planningPage, table)
	}

	for field := range reflect.TypeFor[genesis.Market]().Fields() {
		differs := slices.ContainsFunc(profiles, func(p profile) bool { return p.markets(field.Name) != profiles[0].markets(field.Name) })
		if differs && !slices.ContainsFunc(marketRows, func(row [2]string) bool { return row[0] == field.Name }) {
			t.Errorf("the profiles differ in %s of their markets: add it to marketRows, and its row to %s", field.Name, planningPage)
		}
	}
}
