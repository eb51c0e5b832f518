package explorer

import (
	"regexp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

const day = 24 * 60 * 60 * 1000

func chartOf(levels ...level) areas {
	return areas{classes: []string{"s1", "s2"}, levels: levels, until: 10 * day, height: 106, width: 500, value: func(float64) string { return "" }}
}

// Equal widths are equal times, and heights begin at zero.
func TestAreasAreHonest(t *testing.T) {
	a := chartOf(level{at: 0, parts: []float64{100, 0}}, level{at: 5 * day, parts: []float64{50, 50}, mark: "−50 roof", size: 50}, level{at: 9 * day, parts: []float64{50, 0}})
	text := string(a.draw())
	for name, want := range map[string]string{
		"free money":            `<path d="M0 6.0H500.0V56.0H1000"/>`,
		"all of it":             `<path class="area s2" d="M0 6.0H900.0V56.0H1000V106H0Z"/>`,
		"the words of a change": `x="50.0%" y="71.0" text-anchor="middle">−50 roof</text>`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%s: no %s in\n%s", name, want, text)
		}
	}
}

func TestAreasLeaveOutAPlainBlock(t *testing.T) {
	for name, a := range map[string]areas{
		"nothing": chartOf(), "one level": chartOf(level{parts: []float64{5, 0}}),
		"less than one percent": chartOf(level{parts: []float64{1000, 0}}, level{at: day, parts: []float64{1005, 0}}),
	} {
		if text := a.draw(); text != "" {
			t.Errorf("%s: %s", name, text)
		}
	}
}

// The words of changes cover neither each other nor the line: the larger change keeps its place.
func TestMarksHaveRoom(t *testing.T) {
	a := chartOf(
		level{parts: []float64{1000, 0}}, level{at: 5 * day, parts: []float64{510, 0}, mark: "small", size: 100}, level{at: 5*day + 1, parts: []float64{500, 0}, mark: "large", size: 400},
		level{at: 9 * day, parts: []float64{490, 0}, mark: "tiny", size: 10}, level{at: 9*day + 1, parts: []float64{300, 0}, mark: "late", size: 190},
	)
	found := regexp.MustCompile(`y="([0-9.]+)" text-anchor="[a-z]+">(small|large|tiny|late)<`).FindAllStringSubmatch(string(a.draw()), -1)
	if len(found) != 2 || found[0][2] != "large" || found[1][2] != "late" || found[1][1] != "91.0" {
		t.Errorf("%v", found)
	}
}

func TestConcernsJoinWhatIsAlike(t *testing.T) {
	disk := func(node, sentence string) api.Condition {
		return api.Condition{Condition: "disk", Object: node, Sentence: sentence, Command: "df -h DIR"}
	}
	got := frame{}.Concerns([]api.Condition{
		disk("node-a", "The disk of node-a has 13 % left."),
		{Condition: "silent", Object: "roof", Sentence: "Meter roof is silent."},
		disk("node-b", "The disk of node-b has 13 % left."), disk("node-c", "The disk of node-c has 2 % left."),
	})
	if len(got) != 2 || got[0].Sentence != "The disk of node-a has 13 % left. The same is true of node-b." || len(got[0].Others) != 1 || got[1].Object != "roof" {
		t.Errorf("%+v", got)
	}
}

func TestWordsForFigures(t *testing.T) {
	f := frame{}
	f.money.Symbol, f.money.Decimals = "EUR", 2
	for got, want := range map[string]string{
		f.short("1480000"): "14,800 EUR", f.short("1480050"): "14,800.50 EUR", f.axis(500000): "5,000",
		f.Measured("1204.61", "kWh"): "1,204.6 kWh", f.Measured("0.0665600", "PBh"): "66.6 TBh", f.Measured("0", "kWh"): "0 kWh", f.Measured("3.5", "kWh"): "3.5 kWh",
		f.WaitLines(&api.DisbursementWait{For: "opening"}).Rest:                                           "Its proposer must open the vote.",
		f.WaitLines(&api.DisbursementWait{For: "moon", Sentence: "It is night; the sun ends this."}).Rest: "The sun ends this.",
		phrase.List([]string{"a", "b", "c"}, "and"):                                                       "a, b and c",
	} {
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
