package screen

import (
	"slices"
	"strings"
	"testing"
)

func TestWarningsLeaveTheMessages(t *testing.T) {
	warnings, rest := SplitWarnings("3 rows\nwarning: late\n  CAUTION: 5.00 EUR\n    row 2\n  \"CAUTION: a title\"\n")
	var r Review
	r.Warn(slices.Concat(warnings, warnings)...)
	r.Warn(Warning{Text: "5.00 EUR\nrow 2"})
	want := []Warning{{Text: "5.00 EUR\nrow 2", Serious: true}, {Text: "late"}}
	if !slices.Equal(r.Warnings, want) || rest != "3 rows\n  \"CAUTION: a title\"\n" {
		t.Errorf("got %v and %q", r.Warnings, rest)
	}
}

func TestJoinLosesNothing(t *testing.T) {
	step := func(n string) Review {
		return Review{
			Headline: "Step " + n, Lead: "lead " + n, Warnings: []Warning{{Text: "risk " + n}},
			Signed:   []Section{{Facts: []Fact{{Value: "signed " + n}}, More: []Fact{{Value: "folded " + n}}}},
			Signers:  []Fact{{Label: "Deadline", Value: "due " + n}},
			Reported: []Section{{Facts: []Fact{{Value: "said " + n}}}},
		}
	}
	all := Join([]Review{step("a"), step("b"), step("c")})
	if all.Lead != "Then: Step b. Step c." {
		t.Errorf("the lead is %q", all.Lead)
	}
	signed, reported, _ := strings.Cut(all.Terminal(false), "Reported by a node")
	for _, n := range []string{"a", "b", "c"} {
		for _, part := range []string{"Step ", "lead ", "risk ", "signed ", "due "} {
			if !strings.Contains(signed, part+n) {
				t.Errorf("no %s%s in\n%s", part, n, signed)
			}
		}
		if !strings.Contains(reported, "said "+n) || strings.Contains(signed, "folded") || !strings.Contains(all.Terminal(true), "folded "+n) {
			t.Errorf("step %s is misplaced in\n%s", n, all.Terminal(true))
		}
	}
}
