package sentence

import "testing"

func TestOf(t *testing.T) {
	for clause, want := range map[string]string{
		"": "", "it is due": "It is due.", "typed by somebody.": "Typed by somebody.", "3 are left": "3 are left.",
		"Ann votes": "Ann votes.", "élise votes": "élise votes.", "“Roof” is paid": "“Roof” is paid.",
	} {
		if got := Of(clause); got != want {
			t.Errorf("Of(%q) = %q, want %q", clause, got, want)
		}
	}
}

func TestParse(t *testing.T) {
	for text, want := range map[string]Clauses{
		"": {}, "It is due.": {First: "It is due"}, "It is due:": {First: "It is due:"},
		"The vote is open; Ann: the chair can vote.": {"The vote is open", "; ", "Ann: the chair can vote"},
		"It cannot be paid: Wait. Then ask.":         {"It cannot be paid", ": ", "Wait. Then ask"},
	} {
		if got := Parse(text); got != want {
			t.Errorf("Parse(%q) = %q, want %q", text, got, want)
		}
	}
}

// A page shows the same two lines whether it has the clauses of a step or only its sentence.
func TestStepsSurviveParsing(t *testing.T) {
	for action, want := range Steps {
		want.First = Capital(want.First)
		if got := Parse(Of(Steps[action].String())); got != want {
			t.Errorf("%s: %q, want %q", action, got, want)
		}
	}
}
