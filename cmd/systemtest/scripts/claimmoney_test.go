//go:build system

package scripts

import (
	"regexp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// followNext runs the next command of a claim as it is printed, with the keys of two admins.
func (f *fund) followNext(name, want string) {
	f.Helper()
	next := f.claim(name).Command
	if !strings.Contains(next, want) {
		f.Fatalf("the next command of %s is %q, want %q", name, next, want)
	}
	f.run("%s --yes --key ann.key --key ben.key", strings.TrimPrefix(next, "tallyvault "))
}

func (f *fund) recordResult(name, result string) api.ClaimPayment {
	f.Helper()
	payments := f.claim(name).Payments
	last := payments[len(payments)-1]
	f.run("treasury record-payout %s --reference %s --result %s"+desk, last.Withdrawal, last.Reference, result)
	return last
}

func TestTransfersOfAClaimFailAndComeBack(t *testing.T) {
	t.Parallel()
	f, month := payableFund(t)
	name := "grant/sola/" + month
	show := "claim show --key ann.key " + name
	f.followNext(name, "claim pay")
	first := f.recordResult(name, "failed")
	f.followNext(name, "--retry")
	f.recordResult(name, "failed")
	f.run("account set sola DE02500105170137075030" + desk)
	f.followNext(name, "treasury recall")
	f.followNext(name, "--part 2")
	f.expect(0, show, "failed, and recalled; failed before as "+first.Reference)

	second := f.recordResult(name, "paid")
	f.run("deposit --account provider/sola --amount 9.50 --reference return~of~%s"+desk, second.Reference)
	f.expect(0, show, `Payable +9\.50`, `Set off: shortfall of a returned transfer +0\.50`, `Paid +0\.00`, "came back")
	f.run("claim proof %s --out p --key ann.key", name)
	f.expect(0, "receipt verify p.json", ": verified", "0.00 EUR paid, 1 transfer came back", `Not paid under this claim +10\.00`)

	f.followNext(name, "--part 3")
	f.recordResult(name, "paid")
	f.run("claim proof %s --out p --key ann.key", name)
	f.expect(0, "receipt verify p.html", ": verified", "9.50 EUR paid", `Not paid under this claim +0\.50`)

	// A verifier that does not know the new members sees neither the return nor its transfer.
	f.put("old.json", strings.NewReplacer(`"more":`, `"unknown":`, `"seals":`, `"unread":`).Replace(string(f.file("p.json"))), 0o600)
	if out := f.expect(0, "receipt verify old.json", ": verified", "9.50 EUR paid"); strings.Contains(out, second.Reference) {
		t.Errorf("the old members have the returned transfer:\n%s", out)
	}
}

func TestEachSignerChecksTheMoneyOfAClaim(t *testing.T) {
	t.Parallel()
	f, month := payableFund(t)
	sola, kivu := "grant/sola/"+month, "grant/kivu/"+month
	post := func(name, flags string) string {
		return postedID.FindStringSubmatch(f.run("claim pay %s %s --post --yes --key ann.key", name, flags))[1]
	}
	id := post(sola, "--share 90")
	f.expect(0, "claim pay --share 90 --post --yes --key ann.key "+sola, "Posted before: 1 transfer", "Nothing is to be signed")
	f.expect(1, "claim pay --part 2 --post --yes --key ann.key "+sola, "part 1 is not recorded yet")
	f.expect(0, "command approve --yes --key ben.key "+id, "Claim "+sola+", part 1, gets 9.00 EUR: 10.00 EUR owed, 0.00 EUR paid, 1.00 EUR left payable")
	f.expect(1, "claim pay --key ann.key --out rest.csv "+sola, "a rest of 1.00 EUR takes --part 2", "give the --share")
	f.expect(0, "claim pay --share 90 --key ann.key --out share.csv "+sola, "only with --part 2")
	f.expect(1, "claim pay --post --yes --key ann.key "+sola, "a rest of 1.00 EUR takes --part 2")
	f.expect(0, "statement sola --key sola.key", `available +1\.00 +includes money of claims`)
	f.followNext(sola, "--part 2")

	// The company takes some of the claim's money while its payment is posted. A deposit then covers the payment again.
	id = post(kivu, "")
	f.run("treasury withdraw --amount 4.00 --key kivu.key --yes")
	f.run("deposit --account provider/kivu --amount 4.00 --reference bonus" + desk)
	f.expect(0, "treasury payouts --key ann.key", "TAKES 4.00 EUR of claim "+kivu)
	f.expect(1, "command approve --yes --key ben.key "+id, "which has only 6.00 EUR payable")
	f.expect(0, "claim show --key ann.key "+kivu, `Set off: withdrawal +4\.00`)

	period := "claim list --key ann.key --from " + month + " --until " + month
	f.expect(0, period, "OWED", "Totals of 3 claims", `mwh, net +300 kWh +30\.00`, `Sent +10\.00`, `Set off +4\.00`)
	f.run("%s --out period.csv", period)
	if got := f.file("period.csv"); !regexp.MustCompile(`mwh,Total: Net,300,kWh,30\.00`).Match(got) {
		t.Errorf("the sheet is\n%s", got)
	}
	f.expect(0, "claim list --key ann.key --json --until "+monthAgo(2), `"claims": \[\]`)
	f.expect(2, "claim list --key ann.key --from "+month+" --until "+monthAgo(2), "is after --until")
}
