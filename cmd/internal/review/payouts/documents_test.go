package payouts

import (
	"slices"
	"strconv"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
)

func transfersTo(providers ...string) []Transfer {
	return words.Each(providers, func(p string) Transfer { return Transfer{Withdrawal: paidAt(p, 1).Withdrawal} })
}

func TestAFileKeepsItsContent(t *testing.T) {
	d := Documents{}.With("first", transfersTo("sola", "kivu")).With(AnyList, transfersTo("mwanga"))
	if id, list := d.SameFile(transfersTo("kivu", "sola")); id != "first" || list[0].Withdrawal.Account != "provider/sola" {
		t.Errorf("in another order: %q, %v", id, list)
	}
	recovered := transfersTo("sola", "kivu")
	recovered[1].Withdrawal.Amount = "501"
	for _, other := range [][]Transfer{transfersTo("sola"), transfersTo("sola", "kivu", "tana"), transfersTo("mwanga"), transfersTo("tana"), recovered} {
		if id, _ := d.SameFile(other); id != "" {
			t.Errorf("%v has the ID %s", other, id)
		}
	}
	d = d.With("second", transfersTo("sola"))
	for provider, want := range map[string]string{"sola": "second", "kivu": "", "mwanga": AnyList} {
		if got := d.Of(claimOf(provider).Reference(1)); got != want {
			t.Errorf("after a replacement, %s is in %q", provider, got)
		}
	}
}

func TestFindFile(t *testing.T) {
	var all []string
	for i := range 100 {
		all = append(all, claimOf(strconv.Itoa(i)).Reference(1))
	}
	for _, file := range [][]string{all, all[99:], all[:98], {all[99], all[98]}} {
		if got := FindFile(FileID(file), all); !slices.Equal(got, file) {
			t.Errorf("found %v, want %v", got, file)
		}
	}
	if got := FindFile(FileID(all[5:10])[:ShortField], all[:10]); !slices.Equal(got, all[5:10]) {
		t.Errorf("by a cut ID: %v", got)
	}
	if got := FindFile(FileID(all[:50]), all); got != nil {
		t.Errorf("beyond the limit: %v", got)
	}
}
