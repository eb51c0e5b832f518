package pages

import (
	"strings"
	"testing"
)

func TestMatch(t *testing.T) {
	for _, test := range []struct {
		name, shown string
		equal       string
		others      []string
	}{
		{"amount", "net 0.87 EUR", "net  0.87\nEUR\n", []string{"net 0.88 EUR", "net 10.87 EUR", "net 0x87 EUR", "net -0.87 EUR", "net 0.87 USD", ""}},
		{"long amount", `"amount": "100000000"`, `"amount": "100000000"`, []string{`"amount": "100000001"`}},
		{"amount like a time", `"amount": "1000000000"`, `"amount": "1000000000"`, []string{`"amount": "1800000000"`}},
		{"count", "2 of 3 nodes", "2 of 3 nodes", []string{"3 of 3 nodes"}},
		{"word", "accepted: vote", "\naccepted: vote", []string{"refused: vote", "accepted: veto", "accepted: vote\nwarning", "not accepted: vote"}},
		{"long word", "/v1/schemas/SubmitReadingPayload", "/v1/schemas/SubmitReadingPayload", []string{"/v1/schemas/SubmitReadingPayloads"}},
		{"left-out lines", "...\nfinal\n...", "a\nb\nfinal", []string{"not final", "final soon", "a"}},
		{"order", "a\n...\nb\n...", "a\nx\nb\ny", []string{"b\na"}},
		{"part of a line", "paid 5 ...\nend", "paid 5 to sunny\nend", []string{"paid 50\nend", "paid 5 to\nsunny\nend"}},
		{"id", "key 3f9afd3947af.", "key 123456789012.", []string{"key 3f9afd39.", "key unknownvalue."}},
		{"same id", "3f9afd39 3f9afd39", "aaaa1111 aaaa1111", []string{"aaaa1111 bbbb2222"}},
		{"base64", "root MAxeIvq86yoEpOZFpJD9r4Kl+w==.", "root abcdefghijklmnopqrstuvwx/A==.", []string{"root none."}},
		{"time", "at 2026-12-30 12:21:59.947 UTC", "at 2031-01-02\n03:04:05 UTC", []string{"at never UTC"}},
		{"Unix time", `"time": "1798633319947"`, `"time": "1898633319000"`, []string{`"time": "0"`}},
		{"remaining time", "in 60 min, timelock 5 min", "in 59 min 3 s, timelock 5 min", []string{"in 60 min, timelock 6 min"}},
		{"position", "leaf 3 of 4, height 7, reading 2", "leaf 30 of 41, height 9, reading 2", []string{"leaf 3 of 4, height 7, reading 3"}},
		{"cosigners", "cosigned by node-a, node-b, node-c", "cosigned by node-b, node-c", []string{"cosigned by node-a"}},
	} {
		if err := new(Matcher).Match(test.shown, test.equal); err != nil {
			t.Errorf("%s: %v", test.name, err)
		}
		for _, other := range test.others {
			if new(Matcher).Match(test.shown, other) == nil {
				t.Errorf("%s: %q passes for %q", test.name, other, test.shown)
			}
		}
	}
}

func TestMismatchNamesItsLine(t *testing.T) {
	err := new(Matcher).Match("a\n...\nnet 5\nb", "a\nx\nnet 6\nb")
	if err == nil || !strings.HasSuffix(err.Error(), ": net 5") {
		t.Errorf("got %v", err)
	}
}

func TestExamplesStandForTheValuesOfTheRun(t *testing.T) {
	var m Matcher
	shown := "draft 3f9afd3947af\n...\nnode-b leader, pid 41\n..."
	output := "draft 0123456789ab\nnode-b follower, pid 76\nnode-c leader, pid 77"
	if m.Match(shown, output) == nil {
		t.Error("another leader passes, though the page does not say that it varies")
	}
	if err := m.Match(shown, output, `(node-[abc]) leader`); err != nil {
		t.Fatal(err)
	}
	got := m.Fill("x/3f9afd3947af 3f9afd39 node-b/pid; kill 41; 41.00 141 roof-41")
	if want := "x/0123456789ab 01234567 node-c/pid; kill 77; 41.00 141 roof-41"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
