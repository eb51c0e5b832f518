package genesis

import (
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Limits of an asset.
const (
	maxSymbol   = 12
	MaxDecimals = 18
)

// Asset says how people write the money of the cluster. Ledger, receipts and payloads have whole minor
// units, which never change their meaning.
type Asset struct {
	Name     string `json:"name" doc:"such as Euro"`
	Symbol   string `json:"symbol" doc:"written behind amounts, such as EUR: at most 12 letters and digits, beginning with a letter"`
	Decimals uint8  `json:"decimals" doc:"decimal places, at most 18: with 2, an amount of 1250 minor units is 12.50"`
}

// defaultAsset is the one of a genesis without an asset.
var defaultAsset = Asset{Name: "BLOCK", Symbol: "BLOCK"}

// Money returns how the genesis writes amounts.
func (g *Genesis) Money() Asset {
	if g.Asset == (Asset{}) {
		return defaultAsset
	}
	return g.Asset
}

// Phrase returns the asset for texts.
func (a Asset) Phrase() phrase.Money { return phrase.Money{Symbol: a.Symbol, Decimals: a.Decimals} }

// Validate checks names and decimals.
func (a Asset) Validate() error {
	if !PlainText(a.Name, maxDisplayName) {
		return fmt.Errorf("name: want 1 to %d bytes of text without control characters", maxDisplayName)
	}
	if !validSymbol(a.Symbol) {
		return fmt.Errorf("symbol %q: want at most %d letters and digits, beginning with a letter", a.Symbol, maxSymbol)
	}
	if a.Decimals > MaxDecimals {
		return errors.New("decimals: want at most 18")
	}
	return nil
}

func validSymbol(s string) bool {
	for i, r := range s {
		letter := r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z'
		if !letter && (i == 0 || r < '0' || r > '9') {
			return false
		}
	}
	return s != "" && len(s) <= maxSymbol
}
