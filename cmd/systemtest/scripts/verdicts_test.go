//go:build system

package scripts

import (
	"strings"
	"testing"
)

// sendAndFill submits the energy of some meters, and fills in the claim's sheet as v.csv.
func (f *fund) sendAndFill(month string, lines []string, changes ...string) (name string) {
	f.Helper()
	name = "grant/sola/" + month
	f.write("in.csv", append([]string{"Meter|Date|kWh"}, lines...)...)
	f.run("claim submit in.csv --key sola.key --yes --month %s", month)
	f.run("claim sheet %s --out %s.csv --key vera.key", name, month)
	f.fill(month+".csv", "v.csv", changes...)
	return name
}

// No way to uphold a dispute changes a verdict that only one of two oracles has signed.
func TestEveryDecisionWaitsForOpenVotes(t *testing.T) {
	t.Parallel()
	f := smallFund(t, "--with-oracle officer", "--dispute-window 1h", "none")
	deliver := func(ago int) []string { return []string{"roof|" + monthAgo(ago) + "-20|100"} }
	first := f.sendAndFill(monthAgo(3), deliver(3), "roof Eligible=50 Reason=no_evidence")
	f.expect(0, "claim sign v.csv --key vera.key --yes", `You accept 5\.00 USD of the 10\.00 USD`)
	f.run("claim approve --key officer.key --yes %s", first)
	f.run("dispute open mwh/1 --reason excluded --owed 80kWh --key sola.key --yes")
	f.run("claim sheet %s --out open.csv --key ann.key", first)
	f.fill("open.csv", "d.csv", "roof Upheld=all")
	posted := postedID.FindStringSubmatch(f.expect(0, "claim decide d.csv --post --yes --key ann.key",
		"Dispute 1: the opener is right about 30 kWh", "Claim "+first+", dispute mwh/1"))[1]
	f.run("dispute resolve mwh/1 --uphold --key ann.key --key ben.key --yes --out whole.json")

	second := f.sendAndFill(monthAgo(1), deliver(1), "roof Eligible=90 Reason=sample")
	const waits = "waits for the vote of officer"
	out, status := f.answerLate("command approve "+posted+" --key ben.key", func() { f.run("claim sign v.csv --key vera.key --yes") })
	if status != 1 || !strings.Contains(out, waits) {
		t.Errorf("a vote during the question gives status %d:\n%s", status, out)
	}
	for _, line := range []string{
		"claim decide d.csv" + desk,
		"dispute resolve mwh/1 --uphold" + desk,
		"submit whole.json --key ann.key",
		"dispute agree mwh/1 --key grant.key --yes",
		"dispute open mwh/1 --reason excluded --key grant.key --yes",
		"dispute open mwh/1 --owed 10kWh --key sola.key --yes",
	} {
		f.expect(1, line, "is held back", "meter roof: this would change the verdict on "+second, waits)
	}
	f.expect(0, "oracle remove officer --check --key ann.key", "STRANDS 1 claim", second+": tallyvault claim submit FILE --month")
	f.run("claim approve --key officer.key --yes %s", second)
	f.run("command approve %s --key ben.key --yes", posted)
	if one, other := f.claim(first).Amounts, f.claim(second).Amounts; one.Accepted != "800" || other.Accepted != "1800" {
		t.Errorf("the months have %+v and %+v", one, other)
	}
}

// A refund moves the start of an open reading, before the vote is sent.
func TestNoVoteOnAReadingThatDoesNotFit(t *testing.T) {
	t.Parallel()
	f := smallFund(t, "", "--dispute-window 1h", "none")
	f.sendAndFill(monthAgo(3), []string{"roof|" + monthAgo(3) + "-20|300"})
	f.run("claim sign v.csv --key vera.key --yes")
	second := f.sendAndFill(monthAgo(1), []string{"roof|" + monthAgo(1) + "-20|40", "000123|" + monthAgo(1) + "-20|5"})

	const cause = "would now count 200 kWh"
	out, status := f.answerLate("claim sign v.csv --key vera.key", func() {
		f.expect(0, "dispute open mwh/1 --owed 100kWh --key sola.key --yes", "returns its row of "+second)
	})
	if status != 1 || !strings.Contains(out, cause) || !strings.Contains(out, "has changed since the question") {
		t.Errorf("a refund during the question gives status %d:\n%s", status, out)
	}
	f.expect(1, "claim sign v.csv --key vera.key --yes", "no vote is cast on 1 row", "meter roof: it is returned", cause)
	if c := f.claim(second); c.Stage != "returned" || c.Amounts.Accepted != "100" {
		t.Errorf("the claim is %+v", c)
	}
	f.expect(0, "oracle attest --market mwh --from 1 --to 99 --key vera.key --yes", "CAUTION: "+second+", meter roof: reading", cause)
}

// A verifier reads later months only for a row that she returns, since it takes them with it.
func TestAReturnedRowTakesItsLaterMonths(t *testing.T) {
	t.Parallel()
	f := smallFund(t, "", "--dispute-window 1h", "none")
	deliver := func(ago int) []string {
		return []string{"roof|" + monthAgo(ago) + "-20|100", "000123|" + monthAgo(ago) + "-20|5"}
	}
	first := f.sendAndFill(monthAgo(3), deliver(3))
	later := f.sendAndFill(monthAgo(2), deliver(2))
	f.fill(monthAgo(3)+".csv", "v.csv", "roof Reason=resubmit")
	f.expect(0, "claim sign v.csv --key vera.key --yes", "returned to the provider: 1 row")
	for name, open := range map[string]bool{first: false, later: true} {
		if c := f.claim(name); c.Returned != 1 || (c.Amounts.Open != "0") != open {
			t.Errorf("claim %s is %+v", name, c)
		}
	}
	f.expect(0, "claim sheet --out again.csv --key vera.key "+later)
	if sheet := string(f.file("again.csv")); strings.Contains(sheet, "would now count") {
		t.Errorf("the later reading is still open:\n%s", sheet)
	}
}

// The price doubles in a month without units, which is then returned. The next month must not get the old price.
func TestNoVoteOnTheTermsOfAReturnedMonth(t *testing.T) {
	t.Parallel()
	f := smallFund(t, "--with-oracle officer", "--dispute-window 1h", "none")
	nothing := "roof|" + monthAgo(2) + "-20|0"
	earlier := f.sendAndFill(monthAgo(2), []string{nothing})
	later := f.sendAndFill(monthAgo(1), []string{"roof|" + monthAgo(1) + "-20|40"})
	f.run("oracle attest --market mwh --from 1 --to 2 --reject 1 --reject 2 --key vera.key --yes")

	f.expect(1, "claim sign v.csv --key vera.key --yes", "no vote is cast on 1 row", "paid too little, on the terms of "+monthAgo(2))
	f.expect(1, "claim approve --key officer.key --yes "+later, "no vote is cast on 1 row", "paid too little")
	f.write("in.csv", "Meter|Date|kWh", nothing)
	f.run("claim submit in.csv --key sola.key --yes --month %s", monthAgo(2))
	f.run("claim sign %s.csv --key vera.key --yes", monthAgo(2))
	f.run("claim approve --key officer.key --yes %s", earlier)
	f.run("claim sign v.csv --key vera.key --yes")
	f.run("claim approve --key officer.key --yes %s", later)
	if c := f.claim(later); c.Amounts.Accepted != "800" {
		t.Errorf("the claim is %+v", c)
	}
}
