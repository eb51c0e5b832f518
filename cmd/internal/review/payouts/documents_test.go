package payouts

import (
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/internal/bankname"
)

func transfersTo(providers ...string) []Transfer {
	return words.Each(providers, func(p string) Transfer { return Transfer{Withdrawal: paidAt(p, 1).Withdrawal} })
}

func TestAFileKeepsItsContent(t *testing.T) {
	d := Documents{}.With("first", "AT61", transfersTo("sola", "kivu")).With(bankname.AnyList, "", transfersTo("mwanga"))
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
	d = d.With("second", "DE89", transfersTo("sola"))
	if first, second := d.From("first"), d.From("second"); first != "" || second != "DE89" {
		t.Errorf("the void file is for %q, and the new one for %q", first, second)
	}
	for provider, want := range map[string]string{"sola": "second", "kivu": "", "mwanga": bankname.AnyList} {
		if got := d.Of(claimOf(provider).Reference(1)); got != want {
			t.Errorf("after a replacement, %s is in %q", provider, got)
		}
	}
}
