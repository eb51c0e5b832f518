package agent

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
)

func TestDeprecatedJudge(t *testing.T) {
	p := Policy{Rules: []Rule{{Market: "energy", Meter: "*", MaxRegisterStep: limitOf(100)}}}
	claim := func(hour int64, register uint64) Claim {
		return Claim{Market: "energy", Meter: "roof", Register: Register{Value: register, MeasuredAt: 1_760_000_000_000 + hour*3_600_000}}
	}
	whole, stepwise, dry := NewJudge(p, nil), NewJudge(p, nil), NewDryRun(p, map[string]*Book{})
	var last Verdict
	for hour, register := range []uint64{10, 60, 5_000} {
		c := claim(int64(hour), register)
		last = whole.Verdict(c)
		looked := stepwise.Look(c)
		stepwise.Remember(c, looked.Vote, looked.Reason)
		if taken := dry.Take(c, Taken); last.Words == "" || looked.Words != last.Words || taken.Words != last.Explanation {
			t.Errorf("register %d: %+v, %+v and %+v differ", register, last, looked, taken)
		}
	}
	if count := dry.Counts()[0]; last.Reason != AboveStep || count.WouldReject != 1 || count.FirstWords != last.Words {
		t.Errorf("%+v is counted as %+v", last, count)
	}

	// A vote that differs from the policy's counts too.
	overruled := NewJudge(p, nil)
	overruled.Remember(claim(0, 10), Accept, Plausible)
	overruled.Remember(claim(1, 60), Reject, OffReference)
	if v := overruled.Look(claim(2, 70)); v.Earlier == nil || v.Earlier.Value != 10 {
		t.Errorf("after a rejected reading: %+v", v)
	}
}

func TestDeprecatedBooks(t *testing.T) {
	book, err := ReadBook(strings.NewReader("meter,measured_at,register\nroof,2026-01-01T00:00:00Z,5\n"), "csv")
	if err != nil {
		t.Fatal(err)
	}
	if registers, meters := book.Registers(); registers != 1 || meters != 1 {
		t.Errorf("%d registers of %d meters", registers, meters)
	}
	if books := NewLibrary(Policy{}, slog.New(slog.DiscardHandler)).Books(); books == nil || len(books) > 0 {
		t.Errorf("a policy without references has %v", books)
	}
}

func TestDeprecatedWordsOfDecisions(t *testing.T) {
	path, written := filepath.Join(t.TempDir(), "decisions.jsonl"), someDecision(1)
	d, _ := open(t, path, LogOptions{})
	if err := d.append([]Decision{written}); err != nil {
		t.Fatal(err)
	}
	var read Decision
	if err := ReadDecisions(path, func(d Decision) error { read = d; return nil }); err != nil || read.Words != written.Explanation {
		t.Errorf("read %+v, %v", read, err)
	}
}
