package words

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// money returns how to write amounts. People decide by these texts what they sign, so the texts must not
// depend on one node, which could lie about the digits behind the point. The asset in the genesis counts
// more, since nobody can change its digits. Without it, the text of a command also has the minor units,
// because those are signed.
// ClusterMoney returns how amounts are written. The genesis counts more than a node.
func (d Describer) ClusterMoney() phrase.Money {
	if d.Genesis != nil && d.Genesis.Asset != (genesis.Asset{}) {
		return d.Genesis.Money().Phrase()
	}
	return d.Money
}

// Amount writes an amount of a receipt.
func (d Describer) Amount(a fsm.Amount) string { return d.ClusterMoney().Amount(a.String()) }

// AmountOf is for payloads that name an asset. The cluster refuses every other asset than its own.
func (d Describer) AmountOf(asset string, a fsm.Amount) string {
	if asset != treasury.Asset {
		return phrase.Group(a.String()) + " minor units of " + name(asset)
	}
	return d.Amount(a)
}

// thousands matches a number whose point many countries read as a separator of thousands.
var thousands = lazyregexp.New(`^[1-9][0-9]{0,2}\.[0-9]{3}$`)

// MayHaveThousands reports whether a number has the form of 50.000.
func MayHaveThousands(number string) bool { return thousands.MatchString(number) }

// CheckThousands refuses a typed amount such as 50.000, unless the money has that many digits behind the point.
func CheckThousands(number string, money phrase.Money) error {
	if money.Decimals >= 3 || !thousands.MatchString(number) {
		return nil
	}
	return fmt.Errorf("%s may have decimals or thousands: write %s, or %[1]s0", number, strings.Replace(number, ".", "", 1))
}

// ParseAmount returns the minor units of a typed amount. It refuses one that may have thousands.
func ParseAmount(text string, money phrase.Money) (minor string, err error) {
	if minor, err = money.Parse(text); err != nil {
		return "", err
	}
	return minor, CheckThousands(text, money)
}
