//go:build system

package browser

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

const (
	cooperativeIBAN = "DE02120300000000202051"
	installerIBAN   = "DE89370400440532013000"

	bakeryDeposit cents = 200_00
	grantDeposit  cents = 100_00
	invoiceAmount cents = 48_50
	payoutAmount  cents = 30_00
)

// A cooperative has the people of an energy cooperative, and the test's own books.
type cooperative struct {
	t                       *testing.T
	site                    *site
	ann, ben, sunny, bakery newcomer
	books                   energyBooks
	references              []string // of the transfers in the file for the bank
}

// TestCooperativeWithoutATerminal plays a month in the browser. Only the nodes, the oracle's agent and the readings
// come from the command line.
func TestCooperativeWithoutATerminal(t *testing.T) {
	name, zone := zoneAtNoon(time.Now())
	t.Setenv("TZ", name)
	year, month, day := time.Now().In(zone).Date()

	s := foundCooperative(t)
	c := &cooperative{
		t: t, site: s, ann: founderStarts(t, s, "ann"), ben: founderStarts(t, s, "ben"),
		books: energyBooks{today: time.Date(year, month, day, 0, 0, 0, 0, zone)},
	}
	// The script of an earlier test may have told all ports of this host the browser's zone.
	_, err := chromedp.Call(c.ann.tab, network.DeleteCookies, network.DeleteCookiesParams{Name: "tallyvault-zone", URL: c.ann.pages})
	must(t, err)
	for _, step := range []func(){
		c.setPrice, c.admitMembers, c.addMeters, c.recordDeposits,
		c.deliver, c.checkEnergy, c.exchangeDevice, c.checkEnergy, c.dispute, c.checkEnergy,
		c.approveInvoice, c.askForPayout, c.takeToBank, c.recordStatement, c.checkMoney, c.checkEnergy,
	} {
		step()
	}
}

// foundCooperative starts three nodes with the admins ann, ben and cleo, and the agent of the oracle olga.
func foundCooperative(t *testing.T) *site {
	s := &site{dir: t.TempDir()}
	in, nodes := s.shell(t), []string{"hall", "school", "mill"}
	for i, with := range []string{"--with-admin ann", "--with-admin ben", "--with-admin cleo --with-oracle olga"} {
		in.InitNode(nodes[i], nodes[i], with+" --recovery-sheet "+nodes[i]+".sheet")
	}
	keys, _ := filepath.Glob(filepath.Join(s.dir, "*.json"))
	in.Expect(0, "genesis create --name valley --profile demo --oracle-weight olga=1 --out genesis.json"+
		" --mode real_time --dispute-time 1h --dispute-window "+contestTime.String()+" --treasury "+fileOfLines(t, "rules.json", treasuryRules)+
		" hall/node.json school/node.json mill/node.json "+strings.Join(keys, " "))
	for _, name := range nodes {
		in.Expect(0, "genesis sign genesis.json --yes --dir "+name)
	}
	joined := s.shell(t, "TALLYVAULT_GENESIS=genesis.json")
	for _, name := range nodes {
		s.programs = append(s.programs, joined.Serve(name, ""))
	}
	in.Await("rules show --key ann.key --genesis genesis.json", "rules 1")
	s.raise(t, "--newest", 4)
	in.Expect(0, "oracle policy example --out policy.json")
	joined.Start("oracle agent --policy policy.json --key olga.key --decision-log olga.decisions --vote-at-once")
	return s
}

// decide lets ann fill in a form of a page and sign, and ben approve. Both reviews must have the words.
func (c *cooperative) decide(page, form, words string, fields ...string) {
	c.t.Helper()
	c.ann.sees(page)
	c.ann.begin(form, fields...)
	c.ann.agrees(form, words, postedForAll)
	c.ben.approves(words)
}

func (c *cooperative) setPrice() {
	c.decide("markets/energy", "price", "0.30 EUR", "unit-price", cents(centsPerKWh).plain(), "from-start", " ")
	c.ann.sees("markets", "0.30 EUR per kWh")
}

func (c *cooperative) admitMembers() {
	var public string
	c.sunny, public = firstStart(c.t, c.site, "sunny", "Sunny Roofs", "provider")
	c.decide("members", "register", "Sunny Roofs", "role", "Provider", "public", public)
	c.sunny.comeIn()

	c.bakery, public = firstStart(c.t, c.site, "bakery", "Old Bridge Bakery", "payer")
	c.decide("members", "register", "Old Bridge Bakery", "role", "Payer", "public", public)
	c.bakery.comeIn()
	c.ann.sees("members", "Sunny Roofs", "Old Bridge Bakery")
}

func (c *cooperative) addMeters() {
	for _, meter := range []string{"roof", "barn"} {
		c.decide("providers/sunny", "add-meter", meter, "meter", meter, "payer", "bakery", "market", "energy", "capacity", "8 kW")
	}
}

func (c *cooperative) recordDeposits() {
	c.decide("payers/bakery", "deposit", bakeryDeposit.String(), "amount", bakeryDeposit.plain(), "reference", "bakery-1")
	c.decide("treasury", "deposit", grantDeposit.String(), "account", "treasury", "amount", grantDeposit.plain(), "reference", "grant-1")
}

// read does the work of the provider's gateway.
func (c *cooperative) read(meter string, daysAgo, hour, register int) {
	c.t.Helper()
	gateway := c.site.shell(c.t, "TALLYVAULT_SETTINGS_DIR="+c.sunny.settings, "TALLYVAULT_PASSPHRASE="+passphrase)
	at := c.books.at(daysAgo, hour).Format(time.RFC3339)
	out, _ := gateway.Try(fmt.Sprintf("energy submit-reading --meter %s --register %d --measured-at %s --wait-closed", meter, register, at))
	must(c.t, rig.Lacks(out, "baseline|settled|rejected"))
}

// deliver sends three days of readings at once. The roof has counted 900 kWh before it joined.
func (c *cooperative) deliver() {
	c.read("roof", 4, 6, 900)
	c.read("roof", 4, 18, 920)
	c.books.add("roof", 4, 20)
	c.read("roof", 3, 18, 940) // a quarter of this step is before midnight
	c.books.add("roof", 4, 5)
	c.books.add("roof", 3, 15)

	c.read("barn", 2, 6, 100)
	c.read("barn", 2, 18, 110)
	c.books.add("barn", 2, 10)
}

func (c *cooperative) exchangeDevice() {
	c.read("roof", 1, 6, 0)
	c.read("roof", 1, 9, 10)
	c.read("roof", 1, 12, 20)
	c.ann.sees("/", "roof", "Exchange the device")
	c.ann.begin("exchange") // the cluster knows the first value of the new device
	if first := value[string](c.t, c.ann.tab, `document.querySelector("[name=register]").value`); first != "0" {
		c.t.Errorf("the form proposes %q as the first value", first)
	}
	c.ann.agrees("exchange", postedForAll)
	c.ben.approves("roof")
	c.read("roof", 1, 18, 50)
	c.books.add("roof", 1, 50)
}

func (c *cooperative) dispute() {
	c.read("barn", 1, 6, 110)
	c.read("barn", 1, 18, 150)
	c.books.add("barn", 1, 40)
	c.bakery.goesTo("meters/barn", energy(40).gross().String())
	c.bakery.begin("dispute", "owed", "30 kWh", "note", "closed that afternoon")
	c.bakery.agrees("dispute", accepted)

	c.sunny.sees("/", "Old Bridge Bakery", energy(10).gross().String())
	c.sunny.shows("providers/sunny", "is in dispute")
	c.ann.sees("/", "Decide the dispute of Old Bridge Bakery", energy(10).gross().String())
	c.ann.follow(`main a[href*="/disputes/"]`, "closed that afternoon")
	c.ann.agrees("uphold", postedForAll)
	c.ben.approves()
	c.books.add("barn", 1, -10)
}

func (c *cooperative) approveInvoice() {
	c.decide("treasury", "payee", "Blue Cloud", "object", "blue", "address", "Blue Cloud, "+installerIBAN)
	c.ann.sees("treasury")
	c.ann.begin("propose", "to", "blue", "amount", invoiceAmount.plain(), "title", "Hosting", "invoice", "RE-7", "open", " ")
	c.ann.agrees("propose", invoiceAmount.String())
	for _, admin := range []newcomer{c.ann, c.ben} {
		admin.sees("/", "Vote on “Hosting”", invoiceAmount.String())
		admin.follow(`main a[href*="/payments/"]`)
		admin.agrees("vote-for", accepted)
	}
}

func (c *cooperative) askForPayout() {
	c.decide("providers/sunny", "account", "Sunny Roofs", "address", "Sunny Roofs, "+companyIBAN)
	c.sunny.sees("providers/sunny", c.books.sum().net().String()+" can be paid out")
	c.sunny.sees("/")
	c.sunny.begin("withdraw", "amount", payoutAmount.plain())
	c.sunny.agrees("withdraw", payoutAmount.String(), accepted)
}

// takeToBank lets ben take the file, although ann has ordered the transfers.
func (c *cooperative) takeToBank() {
	c.ann.sees("transfers", invoiceAmount.String(), payoutAmount.String())
	c.decide("transfers", "payouts", (invoiceAmount + payoutAmount).String())

	c.ben.sees("/", "to the bank", "Not taken")
	c.ben.begin("payouts-sepa", "holder", "Green Valley", "iban", cooperativeIBAN)
	file := textOfFile(c.t, c.ben.fetches("payouts-sepa"))
	includes(c.t, file, "<CtrlSum>"+(invoiceAmount+payoutAmount).plain()+"<", installerIBAN, companyIBAN)
	c.references = transfersIn(file)
	c.ann.sees("transfers", "Taken to the bank by ben")
}

func (c *cooperative) recordStatement() {
	lines := []string{"Date,Reference,Amount"}
	for _, transfer := range c.references {
		lines = append(lines, today()+","+transfer)
	}
	c.decide("transfers", "record-lines", payoutAmount.String(), "statement", fileOfLines(c.t, "statement.csv", lines...), "iban", cooperativeIBAN)
}
