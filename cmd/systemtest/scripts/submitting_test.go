//go:build system

package scripts

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// A company is late, has new houses and exchanges a device. Each signer is told before anything is closed.
func TestALateCompany(t *testing.T) {
	t.Parallel()
	f := smallFund(t, "", "--dispute-window 1h --max-reading-age 200d", "none")
	oldest, newest := monthAgo(3), monthAgo(1)
	submit := "claim submit in.csv --key sola.key --yes --month "
	f.await("has sent no claim to grant for "+oldest, "status --key sola.key --json")
	f.expect(0, "explain agreement/grant/sola --key sola.key", `--month\s+`+oldest)
	f.expect(0, "explain meter/roof --key sola.key", `--month\s+`+oldest)
	f.expect(0, "meter exchange --meter roof --register 0 --measured-at "+newest+"-03T10:00:00Z --key ann.key --check",
		"CAUTION: sola has not claimed "+oldest+", "+monthAgo(2)+" for meter roof")

	f.write("in.csv", "Meter|kWh", "roof|80")
	f.expect(0, submit+newest, oldest+" is not claimed for 1 meter", monthAgo(2)+" is not claimed")
	f.run("claim sheet --month %s --out late.csv --key vera.key", newest)
	f.expect(0, "claim sign late.csv --key vera.key --check", oldest+" is not claimed for 1 meter, such as roof, and this verdict closes it")

	f.write("in-new-houses.csv", "somebody's|file")
	kept := string(f.file("in-new-houses.csv"))
	f.write("in.csv", "Meter|Customer|Register (kWh)|Connections", "roof|Amina Okello|100|", "House 7|Amina Okello||1")
	for range 2 {
		f.expect(1, submit+oldest, "is no meter of grant/sola", "meter set --file in-new-houses-2.csv --post")
	}
	if string(f.file("in-new-houses.csv")) != kept || strings.Contains(string(f.file("in-new-houses-2.csv")), "Okello") {
		t.Errorf("a file was overwritten, or has the name of a customer")
	}
	f.run("meter set --file in-new-houses-2.csv" + desk)
	f.expect(0, submit+oldest, "60.00 USD claimed", "Send that month's file again")
	f.run("claim sheet --month %s --out first.csv --key vera.key", oldest)
	f.run("claim sign first.csv --key vera.key --yes")
	f.write("in.csv", "Meter|kWh", "roof|80")
	f.expect(0, submit+newest, "Returned, and sent again: 1 meter", "16.00 USD claimed")

	f.run("dispute open settlement/mwh/1 --owed 90kWh --note photo --key sola.key --yes")
	f.write("in.csv", "Meter|Date|Register (kWh)", "roof|"+monthAgo(2)+"-15|140")
	f.expect(1, submit+monthAgo(2), "had 10 kWh clawed back as a false reading")
	f.expect(0, "mwh submit-reading --meter m-000123 --register 900kWh --measured-at "+oldest+"-28T10:00:00Z --key sola.key", "claims the device's history")
}

func TestAClaimInAMarketWithoutOracles(t *testing.T) {
	t.Parallel()
	f, month := newFund(t, "", ""), monthAgo(1)
	f.run("market set --market heat --noun meter --unit MWh --unit-price 0 --fee-bps 0 --mode real_time --max-reading-age 2160h --max-gap 2160h" + desk)
	f.run("key new --principal sola --role provider --out sola.key")
	f.write("agreements.csv", agreementTitles, "grant|sola|heat|"+month+"-01||100.00|none|sola.json|")
	f.write("meters.csv", meterTitles, strings.Replace(energyMeter("roof", "sola", month+"-01"), "mwh", "heat", 1))
	f.run("agreement set agreements.csv --meters meters.csv" + desk)
	f.write("in.csv", "Meter|kWh", "roof|80")
	f.expect(1, "claim submit in.csv --key sola.key --yes --month "+month, "refused 1 of 1 reading:", "roof: The market has no oracles", "submit the file again")
	f.expect(1, "claim sheet --out sheet.csv --key vera.key --month "+month, "a weight in all markets")
}

// The first sheets are given again after an account, a ceiling and a capacity have changed.
func TestOldSheetsPutNothingBackUnnoticed(t *testing.T) {
	t.Parallel()
	f := smallFund(t, "", "", "500.00")
	changes := f.run("account set sola Sola-new-bank"+desk) + f.run("agreement set --payer grant --provider sola --ceiling 900.00"+desk) +
		f.run("meter set --meter roof --capacity 5kW"+desk)
	if strings.Contains(changes, "BACK") {
		t.Errorf("a first change gets a caution: %s", changes)
	}
	cautions := []string{"PUTS BACK an earlier account of sola", "PUTS BACK an earlier ceiling of grant/sola", "may PUT BACK earlier terms of 1 meter"}
	posted := f.expect(0, "agreement set agreements.csv --meters meters.csv --key ann.key --post --yes", cautions...)
	approved, seen := "", map[string]bool{}
	for _, id := range regexp.MustCompile(`command approve ([0-9a-f]{8,})`).FindAllStringSubmatch(posted, -1) {
		if !seen[id[1]] {
			seen[id[1]] = true
			approved += f.run("command approve %s --key ben.key --yes", id[1])
		}
	}
	for _, caution := range cautions {
		if !strings.Contains(approved, caution) {
			t.Errorf("the approver is not told %q: %s", caution, approved)
		}
	}
}

// The hourly counters of two months are two claims. The hour between the files is paid once, and each day at its price.
func TestAPlatformsExportIsAClaim(t *testing.T) {
	t.Parallel()
	f := smallFund(t, "", "--dispute-window 1h --max-reading-age 200d", "none")
	first, second := monthAgo(3), monthAgo(2)
	begins, err := time.Parse("2006-01", first)
	f.must(err)
	files := map[string][]string{}
	for at := begins; at.Before(begins.AddDate(0, 2, 0)); at = at.Add(time.Hour) {
		status := "actual"
		if at.Day() == 10 && at.Hour() == 12 {
			status = "estimated"
		}
		month := at.Format("2006-01")
		files[month] = append(files[month], fmt.Sprintf("Amina Okello|000123|%s+03:00|%.0f|%s", at.Format("2006-01-02T15:04:05"), at.Sub(begins).Hours(), status))
	}
	for month, lines := range files {
		f.write(month+".csv", append([]string{"customer|serial|timestamp|counter_kwh|quality"}, lines...)...)
	}
	submit := func(file, month string) string {
		return "claim submit " + file + ".csv --key sola.key --yes --month " + month
	}

	claimed := fmt.Sprintf(`mwh: %d kWh on 1 meter`, len(files[first])-1)
	f.expect(1, submit(first, first), "1 estimated", "answer with --count-status estimated", "Nothing was signed")
	f.expect(0, submit(first, first)+" --count-status estimated --save-format sola", claimed, "Next time: --format sola")
	f.run("claim sheet --month %s --out check.csv --key vera.key", first)
	f.run("claim sign check.csv --key vera.key --yes")
	f.expect(0, submit(first, first)+" --format sola", "unchanged: 1 meter")
	f.expect(1, submit(first, second)+" --format sola", "it has values from "+first, "submit the file of that month")

	// The price doubles after 15 days. The first reading adds the last hour of the month before.
	hours, cheap := len(files[second]), 15*24+1
	cents := 10*cheap + 20*(hours-cheap)
	f.expect(0, submit(second, second)+" --format sola", fmt.Sprintf(`mwh: %d kWh on 1 meter`, hours), fmt.Sprintf(`%d\.%02d USD claimed`, cents/100, cents%100))
}
