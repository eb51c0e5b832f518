package audit

import (
	"math/big"
	"testing"

	"github.com/tallyvault/tallyvault/treasury"
)

func TestDeprecatedNames(t *testing.T) {
	b, posted := NewBooks(), 0
	if err := b.Agrees(treasury.NewLedger()); err != nil {
		t.Error(err)
	}
	b.Posted = func(string, string, *big.Int) { posted++ }
	for _, body := range receipts() {
		if err := b.Take(body); err != nil {
			t.Fatal(err)
		}
	}
	if posted == 0 || b.Agrees(treasury.NewLedger()) == nil {
		t.Errorf("%d transfers agree with an empty ledger", posted)
	}
}
