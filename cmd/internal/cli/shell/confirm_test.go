package shell

import (
	"strings"
	"testing"
)

func TestEachQuestionReadsOneLine(t *testing.T) {
	in := strings.NewReader("Yes\r\nno\n\ny")
	for _, want := range []string{"yes", "no", "", "y", "nothing"} {
		if got := readAnswer(in); got != want {
			t.Errorf("read %q, want %q", got, want)
		}
	}
}
