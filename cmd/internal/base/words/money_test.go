package words

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// One node that lies about the digits behind the point cannot make an admin sign another amount than
// she reads.
func TestAmountsBeforeSigningDoNotDependOnOneNode(t *testing.T) {
	signed := draft(t, "deposit", examples["deposit"].payload) // 1,500,000 minor units
	euro := genesis.Asset{Name: "Euro", Symbol: "EUR", Decimals: 2}
	for _, test := range []struct {
		name    string
		genesis genesis.Asset
		node    phrase.Money
		want    string
	}{
		{"the genesis counts", euro, phrase.Money{Symbol: "EUR", Decimals: 4}, "Credits 15,000.00 EUR to account"},
		{"no node", euro, phrase.Money{}, "Credits 15,000.00 EUR to account"},
		{"only a node", genesis.Asset{}, phrase.Money{Symbol: "EUR", Decimals: 4}, "Credits 150.0000 EUR (1,500,000 minor units) to account"},
		{"only a node, without digits", genesis.Asset{}, phrase.Money{Symbol: "EUR"}, "Credits 1,500,000 EUR (minor units) to account"},
		{"neither", genesis.Asset{}, phrase.Money{}, "Credits 1,500,000 minor units to account"},
	} {
		d := reader()
		d.Money, d.Genesis = test.node, &genesis.Signed{Cluster: threshold.Cluster, Genesis: genesis.Genesis{Asset: test.genesis}}
		text, err := d.Command(signed)
		if err != nil || !strings.Contains(text, test.want) {
			t.Errorf("%s: %v; no %q in\n%s", test.name, err, test.want, text)
		}
	}
}

func TestParseAmount(t *testing.T) {
	for _, test := range []struct {
		text     string
		decimals uint8
		want     string
	}{
		{"50.000", 2, "50.000 may have decimals or thousands: write 50000, or 50.0000"},
		{"50.000", 0, "50.000 may have"},
		{"1.205", 2, "1.205 has more than 2 decimal places"},
		{"50.0000", 2, "5000;"},
		{"50.00", 2, "5000;"},
		{"50.000", 3, "50000;"},
		{"0.500", 2, "50;"},
		{"1250.000", 2, "125000;"},
	} {
		got, err := ParseAmount(test.text, phrase.Money{Symbol: "EUR", Decimals: test.decimals})
		if got += ";"; err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, test.want) {
			t.Errorf("%+v: %s", test, got)
		}
	}
}
