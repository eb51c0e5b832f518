//go:build system

package scripts

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// A quietMonth has three companies, each with 40 energy meters, 3 connected houses and one that is not.
type quietMonth struct {
	*fund
	month string
}

var quietCompanies = []string{"kivu", "mwanga", "sola"}

func newQuietMonth(t *testing.T) quietMonth {
	q := quietMonth{newFund(t, "", "--dispute-window 1s"), monthAgo(1)}
	agreements, meters, from := []string{agreementTitles}, []string{meterTitles}, q.month+"-01"
	for place, name := range quietCompanies {
		q.run("key new --principal %s --role provider --out %[1]s.key", name)
		agreements = append(agreements, fmt.Sprintf("grant|%s|mwh|%s||100.00|5000.00|%[1]s.json|%[1]s Ltd, account 1", name, from),
			fmt.Sprintf("grant|%s|connections|%s||50.00|5000.00||", name, from))
		results, list := []string{"Meter|kWh|Connections"}, []string{"Name|Serial|Reason"}
		for i := range 40 {
			serial := fmt.Sprintf("00%d%03d", place, i)
			meters = append(meters, energyMeter("m-"+serial, name, from))
			results = append(results, serial+"|40|")
			list = append(list, "Amina Okello|"+serial+"|light")
		}
		for i := range 4 {
			id := fmt.Sprint(name, "-house-", i)
			meters = append(meters, house(id, name, from))
			results = append(results, fmt.Sprint(id, "||", min(i, 1)))
			list = append(list, fmt.Sprint("Okello ", (3*place+i)%8, "|", id, "|light")) // the last house repeats the first
		}
		q.write(name+".xlsx", results...)
		q.write(name+",customers.xlsx", list...)
	}
	q.write("agreements.csv", agreements...)
	q.write("meters.csv", meters...)
	q.run("agreement set agreements.csv --meters meters.csv" + desk)
	q.run("deposit --account payer/grant --amount 15000.00 --reference tranche-1" + desk)
	q.typed = 0
	return q
}

// by runs a command with one person's settings and key. The donor has no key.
func (q quietMonth) by(person, line string, patterns ...string) string {
	q.Helper()
	q.env = []string{settings.DirVariable + "=" + q.path(person+"-settings")}
	if person != "donor" {
		line += " --key " + person + ".key"
	}
	return q.expect(0, line, patterns...)
}

func (q quietMonth) byAdmins(line string) {
	q.Helper()
	q.by("ben", "command approve --yes "+firstGroup(`command approve (\w+)`, q.by("ann", line+" --post --yes")))
}

// visit draws the samples, and returns their meters. The first 3 are houses of kivu, and the next 20 its other meters.
func (q quietMonth) visit() []string {
	request := "claim sample --count 20 --out samples --month " + q.month
	for _, name := range quietCompanies {
		request += " --visits " + name + ",customers.xlsx"
	}
	q.by("vera", request, "3 of 3 rows of grant/sola", "20 of 40 rows of grant/sola", "claim sheet .* --sample samples")
	q.by("grant", "claim sample samples", "no earlier answers")
	drawn := q.by("vera", "claim sample samples")

	typed := q.typed // a second run of any step changes nothing
	q.by("vera", request, "already")
	q.by("grant", "claim sample samples", regexp.QuoteMeta(drawn))
	q.typed = typed
	return regexp.MustCompile(`(?m)^[a-z0-9-]+$`).FindAllString(drawn, -1)
}

func TestAQuietMonthTakesFifteenCommands(t *testing.T) {
	t.Parallel()
	q := newQuietMonth(t)
	for _, name := range quietCompanies {
		q.by(name, "claim submit --yes "+name+".xlsx --month "+q.month)
	}
	results := words.Each(q.visit(), func(meter string) string { return meter + " Visit=pass" })
	for i := 3; i < 6; i++ {
		results[i] += " Visit=not_found"
	}
	q.by("vera", "claim sheet --sample samples --out check.xlsx --month "+q.month, "marks 2 houses")
	q.must(rig.Lacks(fmt.Sprint(q.read("check.xlsx")), `kivu-house-1 of grant/kivu/\S+ \(all cells\) Okello 1 light`))
	q.fill("check.xlsx", "checked.xlsx", results...)
	q.by("vera", "claim sign checked.xlsx --deduct --yes", "3 of 20 visits failed", "120 kWh from 20 other rows")

	q.await(`(?s)payable.*payable.*payable`, "claim list --key ann.key --month "+q.month)
	q.byAdmins("claim pay --month " + q.month)
	q.by("ann", "claim pay --out transfers.csv --month "+q.month)
	q.writeBankStatement("transfers.csv")
	q.byAdmins("treasury record-payout --statement bank.csv")
	if paid := q.claim("grant/kivu/" + q.month).Amounts.Paid; paid != "28600" {
		t.Errorf("kivu got %s cents, want those of 3 houses and 85%% of 1,600 kWh", paid)
	}
	q.by("ann", "claim proof --sample samples --out report --from "+q.month+" --until "+q.month)
	q.by("donor", "receipt verify report", "report: verified", `grant/kivu/\S+ +3 of 23 +286\.00 USD +286\.00 USD`, `Struck out by the verifier +-24\.00`)
	if q.typed > 15 {
		t.Errorf("the month took %d commands", q.typed)
	}
	q.hasNoCustomer("fund", "agency", "verifier", "samples", "grant-settings", "report")

	q.by("ann", "claim proof --out report --month "+q.month, `grant/kivu/\S+ lacks a sample`, `grant/sola/\S+ lacks a sample`)
	samples, _ := filepath.Glob(q.path("samples/*"))
	q.by("ann", "claim proof --out other --month "+q.month+" --sample "+samples[0], "no --sample is of grant/sola")
	q.put("samples/.DS_Store", "", 0o600)
	q.env = []string{settings.DirVariable + "=" + q.path("vera-settings")}
	q.expect(1, "claim sheet --key vera.key --out samples/names.csv --month "+q.month+" --sample "+samples[0], "goes to the payer")
	q.expect(1, "claim sheet --key vera.key --out samples/own/names.csv --sample samples --month "+q.month, "goes to the payer")
}

// hasNoCustomer checks that no file in some folders has the name of the tests' customers.
func (f *fund) hasNoCustomer(folders ...string) {
	for _, folder := range folders {
		_, err := os.Stat(f.path(folder))
		f.must(err)
		f.must(filepath.WalkDir(f.path(folder), func(path string, _ fs.DirEntry, _ error) error {
			if file, _ := os.ReadFile(path); bytes.Contains(bytes.ToLower(file), []byte("okello")) {
				f.Errorf("%s has the name of a customer", path)
			}
			return nil // a node may delete a file meanwhile
		}))
	}
}
