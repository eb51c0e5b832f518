package words

import (
	"fmt"
	"testing"
)

func TestSimilar(t *testing.T) {
	verbs := []string{"submit", "amend", "vote", "veto", "withdraw", "withdrawals", "record-payout", "set-house", "set-rules", "list"}
	for _, c := range []struct{ typed, want string }{
		{"vot", "[vote]"},
		{"vtoe", "[vote]"},
		{"sumbit", "[submit]"},
		{"Submit", "[submit]"},
		{"record_payout", "[record-payout]"},
		{"withdrawl", "[withdraw]"},
		{"set", "[set-house set-rules]"},
		{"withd", "[withdraw withdrawals]"},
		{"--lsit", "[list]"},
		{"frobnicate", "[]"},
		{"x", "[]"},
		{"", "[]"},
	} {
		if got := fmt.Sprint(Similar(c.typed, verbs)); got != c.want {
			t.Errorf("%q stands for %s, want %s", c.typed, got, c.want)
		}
	}
}
