//go:build system

package browser

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

var sepaTransfer = regexp.MustCompile(`(?s)<EndToEndId>([^<]+)<.*?<InstdAmt[^>]*>([^<]+)<`)

// transfersIn returns the reference and the amount of each transfer of a SEPA file, as a statement has them.
func transfersIn(file string) (cells []string) {
	for _, found := range sepaTransfer.FindAllStringSubmatch(file, -1) {
		cells = append(cells, found[1]+",-"+found[2])
	}
	return cells
}

// shows waits until a page contains all texts, ignoring white space. It also fails if the page uses command-line terms.
func (n newcomer) shows(path string, texts ...string) {
	n.t.Helper()
	rig.AwaitWithin(n.t, patience, "the figures of "+path, func() error {
		shown := strings.Join(strings.Fields(n.sees(path)), " ")
		for _, text := range texts {
			if !strings.Contains(shown, text) {
				return fmt.Errorf("%q is not in:\n%s", text, shown)
			}
		}
		return nil
	})
	n.reads()
}

// checkDelivered compares the section Delivered of a page with the books: its total, and the bar of each day.
func (c *cooperative) checkDelivered(reader newcomer, path string, worth func(energy) cents, filters ...func(energyRow) bool) {
	c.t.Helper()
	total := c.books.sum(filters...)
	reader.shows(path, "In 30 days "+total.String(), worth(total).String())
	bars := value[string](c.t, reader.tab, `[...document.querySelectorAll("#delivered title")].map(e => e.textContent).join("; ") + ";"`)
	for daysAgo := range 6 {
		day := c.books.sum(append(filters, onDay(daysAgo))...)
		want := c.books.at(daysAgo, 0).Format("2 January") + ": "
		if day == 0 {
			includes(c.t, bars, want+"nothing;")
		} else {
			includes(c.t, bars, want+day.String()+", ")
		}
	}
}

// checkEnergy compares the pages of the meters, the members and the market with the books.
func (c *cooperative) checkEnergy() {
	c.t.Helper()
	for _, meter := range []string{"roof", "barn"} {
		c.checkDelivered(c.sunny, "meters/"+meter, energy.net, ofMeter(meter))
		c.checkDelivered(c.bakery, "meters/"+meter, energy.gross, ofMeter(meter))
	}
	c.checkDelivered(c.ann, "providers/sunny", energy.net)
	c.checkDelivered(c.ann, "payers/bakery", energy.gross)
	c.checkDelivered(c.ann, "markets/energy", energy.gross)

	all := c.books.sum()
	c.ann.shows("/", all.String(), all.gross().String())
	if month := c.books.sum(c.books.inThisMonth); month > 0 {
		c.sunny.shows("/", month.String(), month.net().String())
		c.bakery.shows("/", month.String(), month.gross().String())
	}
}

// checkMoney compares the balances and the transfers with the books.
func (c *cooperative) checkMoney() {
	all := c.books.sum()
	available, left, free := all.net()-payoutAmount, bakeryDeposit-all.gross(), grantDeposit+all.fee()-invoiceAmount
	c.ann.shows("transfers", "Paid", invoiceAmount.String(), payoutAmount.String())
	c.ann.shows("treasury", free.String()+" are free")
	c.ann.shows("/", "Nothing is urgent", free.String(), left.String())
	c.ann.shows("members", available.String(), left.String())
	c.sunny.shows("providers/sunny", "Available "+available.String(), "Paid out "+payoutAmount.String())
	c.bakery.shows("payers/bakery", "Balance "+left.String())

	for path, reader := range map[string]newcomer{"members": c.ann, "transfers": c.ann, "/": c.sunny, "meters/roof": c.sunny, "settlements/energy/1": c.bakery} {
		reader.sees(path)
		reader.look("cooperative-" + strings.ReplaceAll(path, "/", "-"))
	}
}
