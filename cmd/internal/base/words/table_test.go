package words

import "testing"

func TestColumns(t *testing.T) {
	rows := [][]string{{"account", "held", "note"}, {"züri", "1,200", ""}, {"a", "5"}}
	for _, c := range []struct {
		right []int
		want  string
	}{
		{nil, "account  held   note\nzüri     1,200\na        5\n"},
		{[]int{1}, "account   held  note\nzüri     1,200\na            5\n"},
	} {
		if got := Columns(rows, c.right...); got != c.want {
			t.Errorf("right %v:\n%swant\n%s", c.right, got, c.want)
		}
	}
}
