//go:build system

package scripts

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
)

// computerOf returns the fund as a person sees it on a computer of her own.
func (f *fund) computerOf(person string) *fund {
	return &fund{TB: f.TB, dir: f.dir, env: []string{"STATE_DIRECTORY=" + f.path("computer-"+person)}}
}

func (f *fund) lacksFile(name string) {
	f.Helper()
	if _, err := os.Stat(f.path(name)); err == nil {
		f.Errorf("%s exists", name)
	}
}

func TestATransferIsWithOneAdmin(t *testing.T) {
	t.Parallel()
	f, month := payableFund(t)
	f.activateCorrections()
	f.run("claim pay grant/sola/%s grant/kivu/%[1]s --post --yes --key ann.key --key ben.key", month)
	filesChangeHands(f, month)
	theRestOfAFileStaysPayable(f)
	listsChangeHands(f)
	aDebitHoldsBack(f, month)
}

// One transfer after another is paid by hand: before any file, after its file was taken, and after the next one.
func theRestOfAFileStaysPayable(f *fund) {
	ann, ben := f.computerOf("ann"), f.computerOf("ben")
	for _, amount := range []string{"0.11", "0.12", "0.13", "0.14"} {
		f.run("treasury withdraw --amount %s --key mwanga.key --yes", amount)
	}
	id := regexp.MustCompile(`--again (\S+)`).FindStringSubmatch(f.run("treasury payouts --post --yes --key ann.key --key ben.key"))[1]
	payByHand := func(reference string) {
		var transfer struct{ Withdrawal struct{ ID string } }
		f.ask("explain --key ann.key "+reference, &transfer)
		f.run("treasury record-payout %s --reference %s --result paid"+desk, transfer.Withdrawal.ID, reference)
	}
	write := "treasury payouts" + asFile + " --again "

	ann.expect(0, write+id+" --key ann.key --check --out checked.xml", "4 transfers, 0.50 EUR", "nothing is taken")
	f.lacksFile("checked.xml")
	ben.expect(0, "treasury payouts --key ben.key", id+"-0001.* not taken")

	payByHand(id + "-0001")
	ann.expect(1, write+id+" --key ann.key --out rest.xml", "-0001 is recorded as paid", "add --not-at-bank")
	if out := ann.expect(0, write+id+" --key ann.key --out rest.xml --not-at-bank", "3 transfers, 0.39 EUR"); strings.Contains(out, "only once, and") {
		f.Errorf("a first file counts as a repeated one:\n%s", out)
	}
	rest := sepa.ID(f.file("rest.xml"))

	ann.expect(0, write+rest+" --key ann.key --check", "3 transfers", "was taken before")
	ben.expect(1, write+rest+" --key ben.key --check", "ann has taken")

	elsewhere := "treasury payouts --format sepa --holder Fund --iban NL91ABNA0417164300 --key ann.key --again " + rest
	ann.expect(1, elsewhere+" --out elsewhere.xml", "has written the SEPA file "+rest+" for the account", "add --not-at-bank")
	f.lacksFile("elsewhere.xml")
	ann.expect(0, elsewhere+" --not-at-bank", "Delete the earlier file", "was taken before")
	ann.expect(0, elsewhere, "was taken before")

	payByHand(id + "-0002")
	ann.expect(1, write+rest+" --key ann.key --out last.xml", "-0002 is recorded as paid")
	ben.expect(1, write+rest+" --key ben.key --out last.xml --not-at-bank", "ann has taken")
	ben.expect(0, write+rest+" --key ben.key --out last.xml --not-at-bank --take-from ann", "paid twice", "2 transfers, 0.27 EUR")
	ann.expect(1, write+id+" --key ann.key --not-at-bank", "ben has taken")

	payByHand(id + "-0003")
	list := "treasury payouts --key ben.key --format csv --again " + sepa.ID(f.file("last.xml"))
	ben.expect(0, list, "0 transfers")
	ben.expect(0, list+" --not-at-bank", "1 transfer, 0.14 EUR")
	payByHand(id + "-0004")
}

func filesChangeHands(f *fund, month string) {
	ann, ben := f.computerOf("ann"), f.computerOf("ben")
	sola, kivu := " grant/sola/"+month, " grant/kivu/"+month
	file := "claim pay" + asFile + " --out "
	const fromAnn = " --not-at-bank --take-from ann"

	ben.expect(0, "claim show --key ben.key"+sola, "-01: not taken")
	ann.expect(1, file+"genesis.json --key ann.key"+sola+kivu, "exists already")
	ben.expect(0, "treasury payouts --key ben.key", "-01: not taken")
	ann.expect(0, file+"ann.xml --key ann.key --rows-per-command 1"+sola+kivu, "ann has taken")
	id := sepa.ID(f.file("ann.xml"))
	for _, screen := range []string{"treasury withdrawals", "treasury payouts", "claim show" + sola, "explain " + f.claim(sola).Payments[0].Withdrawal} {
		ben.expect(0, screen+" --key ben.key", `taken by ann in "`+id)
		if piped, err := ben.command(f.Context(), screen+" --key ben.key").Output(); err != nil || bytes.Contains(piped, []byte("taken")) {
			f.Errorf("a pipe gets from %s: %v\n%s", screen, err, piped)
		}
	}

	// Ann has lost her computer, and her second key comes first in a script.
	f.computerOf("new").expect(0, file+"same.xml --key ben.key --key ann.key"+sola+kivu, id+": 2 transfers", "ann has taken", "was taken before, by ann")
	ben.expect(1, file+"ben.xml --key ben.key"+sola+kivu, "ann has taken .* "+id, "--not-at-bank --take-from ann")
	ben.expect(1, file+"ben.xml --key ben.key --not-at-bank"+sola, "ann has taken")
	ben.expect(2, file+"ben.xml --key ben.key --take-from ann"+sola, "needs --not-at-bank")
	ben.expect(0, "claim pay --key ben.key --out ben.csv"+sola+kivu, "0 transfers", "in the SEPA file "+id)
	f.lacksFile("ben.xml")

	// Of two who take over at once, one gets the file. It keeps its ID.
	var both sync.WaitGroup
	for _, admin := range []string{"ben", "cleo"} {
		both.Go(func() {
			f.computerOf(admin).shell().Try(file + admin + ".xml --key " + admin + ".key" + fromAnn + sola + kivu)
		})
	}
	both.Wait()
	winner, loser := "ben", "cleo"
	if _, err := os.Stat(f.path("cleo.xml")); err == nil {
		winner, loser = loser, winner
	}
	if f.lacksFile(loser + ".xml"); sepa.ID(f.file(winner+".xml")) != id {
		f.Errorf("the file of %s has another ID than %s", winner, id)
	}
	ann.expect(1, file+"again.xml --key ann.key"+sola+kivu, winner+" has taken")

	// A part gets its own ID, which every computer then knows.
	ann.expect(0, file+"part.xml --key ann.key --not-at-bank --take-from "+winner+sola, "CAUTION: this takes over", "1 transfer")
	part := sepa.ID(f.file("part.xml"))
	f.computerOf("new").expect(0, "treasury payouts --key ann.key --again "+part+asFile, part+": 1 transfer")
	f.put("bank.csv", "Date,Description,Amount\n"+time.Now().UTC().Format(time.DateOnly)+","+part+",-10.00\n", 0o600)
	f.computerOf(winner).expect(0, "treasury record-payout --statement bank.csv"+desk, "paid: 10.00 EUR from provider/sola", "recorded 1")
}

func listsChangeHands(f *fund) {
	ann, ben := f.computerOf("ann"), f.computerOf("ben")
	f.run("treasury withdraw --amount 4.00 --key mwanga.key --yes")
	id := regexp.MustCompile(`--again (\S+)`).FindStringSubmatch(f.run("treasury payouts --by-hand --post --yes --key ann.key --key ben.key"))[1]
	list := "treasury payouts --format csv --again " + id
	f.run("key new --principal audrey --role auditor --out audrey.key")
	f.run("auditor register audrey.json" + desk)
	f.computerOf("audrey").expect(0, list+" --key audrey.key", id+"-0001", "stay not taken")

	var transfer struct{ Withdrawal struct{ ID string } }
	f.ask("explain --key ann.key "+id+"-0001", &transfer)
	failed := "treasury record-payout " + transfer.Withdrawal.ID + " --reference " + id + "-0001 --result failed --key ben.key"
	posted := regexp.MustCompile(`command approve (\w+)`).FindStringSubmatch(ben.run("%s --post --yes", failed))[1]
	ann.expect(1, list+" --key ann.key --out ann.csv", "has a RESULT", "Nothing is written")
	f.lacksFile("ann.csv")
	ann.run("command decline %s --reason mistake --key ann.key", posted)

	ann.expect(0, list+" --key ann.key --out ann.csv", "ann has taken")
	ann.expect(0, list+" --key ann.key", "an earlier list has")
	f.expect(0, "command show --key cleo.key "+posted, "records as failed .* taken by ann")
	f.computerOf("audrey").expect(1, list+" --key audrey.key --not-at-bank --take-from ann", "ann has taken", "scope queue")
	ben.expect(1, list+" --key ben.key --out list.csv", "ann has taken")
	f.lacksFile("list.csv")
}

// aDebitHoldsBack records a debit that names the account of a payable claim and of a sent withdrawal.
func aDebitHoldsBack(f *fund, month string) {
	draft, err := f.command(f.Context(), "command template unpause").Output()
	f.must(err)
	members := `"bank_account":"Giro 7","lines":[{"day":"2024-03-01","amount":"490","accounts":["provider/mwanga"]}]`
	statement := regexp.MustCompile(`"scope": *""`).ReplaceAllString(string(draft), members)
	f.put("statement.json", strings.Replace(statement, `"unpause"`, `"record_statement"`, 1), 0o600)
	f.run("sign statement.json" + desk)

	const verb = "tallyvault treasury record-statement"
	mwanga := " grant/mwanga/" + month
	f.expect(1, "claim pay --part 1 --out held.csv"+mwanga+desk, "debit of 4.90 EUR on 2024-03-01 is undecided", verb)
	f.expect(0, "claim show --key ann.key"+mwanga, "An undecided debit", verb)
	reference := regexp.MustCompile(`(TV\w+)-0001 is held back`).FindStringSubmatch(f.expect(0, "treasury payouts --key ann.key", verb))
	f.expect(0, "explain --key ann.key "+reference[1]+"-0001", "held back, since an undecided debit", "next: "+verb)
	f.expect(1, "treasury payouts --key ann.key --format csv --out held.csv --again "+reference[1], "may have been paid already", "nothing was written")
	f.lacksFile("held.csv")
}
