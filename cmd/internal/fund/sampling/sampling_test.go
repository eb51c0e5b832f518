package sampling

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/customers"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func keyOf(name string) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%32s", name))
}

var november = must(claim.ParseName("grant/sola/2026-11"))

// claimed returns three rows in each of the markets e and h. The first has zero, and each has a reading of December too.
func claimed() Rows {
	var rows []api.ClaimRow
	open := map[string][]api.Reading{}
	for i, meter := range []string{"e-0", "e-1", "e-2", "h-0", "h-1", "h-2"} {
		results := api.ClaimResults{Market: meter[:1], Unit: "connection", Stated: api.ClaimPart{Units: meter[2:]}}
		rows = append(rows, api.ClaimRow{Meter: meter, ClaimResults: results, Stage: api.ClaimVerifying, Highest: api.Uint64(i / 3)})
		open[meter] = []api.Reading{{Identity: fmt.Sprintf("%064d", i), MeasuredAt: november.Month.End()}, {MeasuredAt: november.Month.End() + 1}}
	}
	return OpenRows(november.Month, rows, open)
}

func requestOf(rows Rows, count int) *claim.Sample {
	return must(claim.NewSample(keyOf("vera"), november, rows.Readings(), count))
}

func newStore(t *testing.T) Store {
	return Store{Dir: filepath.Join(t.TempDir(), "cluster"), Key: filepath.Join(t.TempDir(), "grant-2.key")}
}

func TestThePayerAllowsOnlyWholeSelections(t *testing.T) {
	all := claimed()
	var allowed []string
	for mask := 1; mask < 1<<len(all); mask++ {
		var some Rows
		for i, w := range all {
			if mask>>i&1 == 1 {
				some = append(some, w)
			}
		}
		if all.Allow(requestOf(some, 1)) {
			allowed = append(allowed, strings.Join(slices.Sorted(maps.Keys(some.Readings())), " "))
		}
	}
	want := []string{"e-1 e-2", "e-0 e-1 e-2", "h-1 h-2", "e-1 e-2 h-1 h-2", "h-0 h-1 h-2", "e-0 e-1 e-2 h-0 h-1 h-2"}
	if !slices.Equal(allowed, want) {
		t.Errorf("allowed are %q", allowed)
	}
	all[1].Readings = all[0].Readings
	if all.Allow(requestOf(claimed(), 1)) {
		t.Error("a replaced reading is allowed")
	}
}

func TestAnswersOutliveAKey(t *testing.T) {
	for _, isOfOlderRelease := range []bool{false, true} {
		st, energy, key := newStore(t), claimed().In("e"), keyOf("rotated")
		hadAnswers := st.HasAnswers("grant")
		first := must(st.Answer(requestOf(energy, 1), keyOf("grant"), false))
		if isOfOlderRelease {
			check(t, os.Rename(st.folder("answers", ""), filepath.Join(filepath.Dir(st.Key), "grant.key.samples")))
		}
		if hadAnswers || !st.HasAnswers("grant") || st.HasAnswers("other") {
			t.Error("HasAnswers is wrong")
		}
		if again := must(st.Answer(requestOf(energy, 1), key, true)); again.Number != first.Number {
			t.Error("one request has two numbers")
		}
		if _, err := st.Answer(requestOf(energy, 2), key, true); !errors.As(err, new(AnsweredError)) {
			t.Errorf("another count: %v", err)
		}
		if _, err := st.Answer(requestOf(energy.AboveZero(), 1), key, false); !errors.Is(err, ErrRedraw) {
			t.Errorf("other rows: %v", err)
		}
		redraw := must(st.Answer(requestOf(energy.AboveZero(), 1), key, true))
		houses := must(st.Answer(requestOf(claimed().In("h"), 1), key, false))
		if redraw.Earlier != 1 || houses.Earlier != 0 {
			t.Errorf("the redraw has %d earlier answers, and the other market %d", redraw.Earlier, houses.Earlier)
		}
	}
}

func TestTheDrawFixesTheList(t *testing.T) {
	st, rows := newStore(t), claimed().AboveZero()
	list := func(name string) customers.List { return customers.List{"h-1": {{Title: "Name", Text: name}}} }
	s := requestOf(rows, 2)
	must(st.KeepRequest(s, rows, list("Amin")))
	if changed := must(st.KeepRequest(s, rows, list("Amina"))); len(changed) != 1 {
		t.Errorf("before the draw, changed are %q", changed)
	}
	check(t, s.Answer(keyOf("grant"), [32]byte{}, 0))
	check(t, s.Reveal(keyOf("vera")))
	check(t, st.KeepDrawn(s))
	must(st.KeepRequest(s, rows, list("Amina")))
	must(st.KeepRequest(s, rows, nil))
	if _, err := st.KeepRequest(requestOf(rows, 1), rows, list("Ben")); !errors.Is(err, ErrDrawn) {
		t.Errorf("after the draw: %v", err)
	}
	if changed := must(st.KeepRequest(requestOf(rows.In("h"), 1), rows.In("h"), list("Ben"))); len(changed) != 1 {
		t.Errorf("in a redraw, changed are %q", changed)
	}
	if d := must(st.Drawn(s.Claim))[0]; d.Customers["h-1"][0].Text != "Amina" || d.Units["e-2"] != 2 {
		t.Errorf("the draw has %+v", d)
	}
	if st.LacksList(s) || !st.LacksList(requestOf(rows.In("e"), 1)) {
		t.Error("LacksList is wrong")
	}
	if houses := must(st.Houses()); len(houses) != 4 {
		t.Errorf("both lists have the houses %v", houses)
	}
}

func TestAFolderFromAMail(t *testing.T) {
	folder, s := t.TempDir(), requestOf(claimed(), 1)
	check(t, File{s, userfiles.Disk{}, filepath.Join(folder, "a.json")}.Save())
	check(t, s.Answer(keyOf("grant"), [32]byte{}, 0))
	check(t, File{s, userfiles.Disk{}, filepath.Join(folder, "b.json")}.Save())
	for name, text := range map[string]string{"._a.json": "\x00", "note.txt": "hello", "proof.json": `{"format":"tallyvault claim v1","readings":[]}`} {
		check(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600))
	}
	if files := must(ReadFolder(userfiles.Disk{}, folder)); len(files) != 1 || files[0].Number == "" {
		t.Errorf("want only the answer: %v", files)
	}
	check(t, os.Truncate(filepath.Join(folder, "b.json"), 100))
	if _, err := ReadFolder(userfiles.Disk{}, folder); err == nil {
		t.Error("a damaged sample is skipped")
	}
}
