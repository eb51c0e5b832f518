package doubt

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// amount reads the cell 1.250 under an unknown title: it leaves the sign and the decimal mark open.
var amount = Reader[int]{
	Sum: strconv.Itoa,
	Read: func(answers []Flag) (int, error) {
		has := func(name, value string) bool { return slices.Contains(answers, Flag{name, value}) }
		sign := 1
		switch {
		case has("out-column", "DR"):
			sign = -1
		case has("ignore-column", "DR"):
			return 0, errors.New("no column has amounts")
		case !has("in-column", "DR"):
			return 0, fmt.Errorf("bank.csv: %w", Ask("the title DR is unknown",
				With("in-column", "DR").Means("money that came in"), With("out-column", "DR"), With("ignore-column", "DR"), Like("--in-column TITLE")))
		}
		switch {
		case has("decimal", "point"):
			return sign * 1250, nil
		case has("decimal", "comma"):
			return sign * 1250000, nil
		}
		return 0, Ask("1.250 may have decimals or thousands", With("decimal", "point"), With("decimal", "comma"))
	},
}

func nobody(*Question) (Answer, bool) { return Answer{}, false }

func TestAnOpenQuestionShowsTheSumOfEachAnswer(t *testing.T) {
	_, _, err := Resolve(amount, nobody)
	want := `bank.csv: the title DR is unknown: answer with --in-column DR (money that came in) or --out-column DR or --ignore-column DR or --in-column TITLE
  with --in-column DR: a further question follows
  with --out-column DR: a further question follows
  with --ignore-column DR: the file is refused`
	if err == nil || err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
	if !errors.As(err, new(*Question)) {
		t.Error("the error is no question")
	}
}

func TestAnswersLeadToTheSumThatWasShown(t *testing.T) {
	var shown string
	sum, given, err := Resolve(amount, func(q *Question) (Answer, bool) {
		shown = q.Answers[1].Result
		return q.Answers[1], true
	})
	if err != nil || sum != -1250000 || shown != "-1250000" {
		t.Errorf("read %d after showing %q: %v", sum, shown, err)
	}
	if typed := Typed(given); typed != "--out-column DR --decimal comma" {
		t.Errorf("the answers are %q", typed)
	}
}

func TestAnAnswerThatChangesNothingEndsTheQuestions(t *testing.T) {
	stubborn := Reader[int]{Read: func([]Flag) (int, error) { return 0, Ask("still open", With("values", "register")) }}
	_, _, err := Resolve(stubborn, func(q *Question) (Answer, bool) { return q.Answers[0], true })
	if !errors.As(err, new(*Question)) {
		t.Errorf("got %v", err)
	}
}

func TestWithoutSumsAQuestionCostsOneReading(t *testing.T) {
	reads := 0
	counted := Reader[int]{Read: func(answers []Flag) (int, error) {
		reads++
		return amount.Read(answers)
	}}
	if _, _, err := Resolve(counted, nobody); err == nil || reads != 1 {
		t.Errorf("%d reads: %v", reads, err)
	}
}

func TestANewRoleEndsTheFlagsThatContradictIt(t *testing.T) {
	s := Screen{Layout: Layout{
		Columns: []Column{{Names: []string{"gross", "1"}, Role: "amount"}, {Names: []string{"net", "2"}, Role: "not read"}},
		Roles:   []Role{Only("amount", "amount-column"), Several("not read", "ignore-column")},
		Assumed: []Assumption{{Value: "point", Flag: "decimal", Choices: []string{"point", "comma"}}},
		Mapping: []Flag{{"amount-column", "gross"}, {"ignore-column", "net"}, {"dates", "day-first"}},
	}}
	mapping, flags := s.Changed(Reply{Changes: map[int]int{1: 0, 2: 0}}, []Flag{{"ignore-column", "2"}, {"ignore-line", "2"}})
	if got := Typed(mapping) + "; " + Typed(flags); got != "--dates day-first --amount-column net; --ignore-line 2 --decimal comma" {
		t.Error(got)
	}
}

func TestTitlesStayTextInFlags(t *testing.T) {
	if typed := With("value-column", "it's $(x)").And("strict", "").String(); typed != `--value-column 'it'\''s $(x)' --strict` {
		t.Errorf("got %s", typed)
	}
}

func TestSamplesDifferAndKeepTheirOrder(t *testing.T) {
	for column, want := range map[string]string{"a,a,b": "a,a,b", "a,,a,a,b,a,c,d": "a,b,c", "a,a,a,a": "a,a,a", "a,": "a"} {
		cells := strings.Split(column, ",")
		if got := strings.Join(Samples(len(cells), func(row int) string { return cells[row] }), ","); got != want {
			t.Errorf("%s: %s, want %s", column, got, want)
		}
	}
}
