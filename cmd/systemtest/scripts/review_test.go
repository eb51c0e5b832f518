//go:build system

package scripts

import (
	"bufio"
	"io"
	"regexp"
	"strings"
	"testing"
)

var (
	postedID      = regexp.MustCompile(`command approve ([0-9a-f]{12})`)
	shownIdentity = regexp.MustCompile(`identity +([0-9a-f]{4}) ([0-9a-f]{4}) ([0-9a-f]{4}) ([0-9a-f]{4}) \(compare`)
	sentIdentity  = regexp.MustCompile(`identity ([0-9a-f]{16})[0-9a-f]{48}`)
)

// answerLate runs a command up to its question, lets something happen, and then answers yes to all questions.
func (f *fund) answerLate(line string, meanwhile func()) (output string, status int) {
	f.Helper()
	run := f.command(f.Context(), line)
	answers, err := run.StdinPipe()
	f.must(err)
	pipe, err := run.StdoutPipe()
	f.must(err)
	run.Stderr = run.Stdout
	f.must(run.Start())
	printed := bufio.NewReader(pipe)
	for !strings.HasSuffix(output, "[yes/no]") {
		part, err := printed.ReadString(']')
		if output += part; err != nil {
			f.Fatalf("%s asks nothing:\n%s", line, output)
		}
	}
	meanwhile()
	_, err = io.WriteString(answers, "yes\nyes\n")
	f.must(err)
	rest, err := io.ReadAll(printed)
	f.must(err)
	_ = run.Wait() // the status tells
	return output + string(rest), run.ProcessState.ExitCode()
}

// A debit begins to wait after a payment was prepared. No later signer and no saved command gets past it.
func TestEverySignerIsGuarded(t *testing.T) {
	t.Parallel()
	f, month := payableFund(t)
	f.run("admin rules --delay 1h" + desk)
	posted := postedID.FindStringSubmatch(f.run("claim pay grant/sola/%s --post --yes --key ann.key", month))[1]
	const pay = "treasury payout --to sola --amount 10.00 --reference sola-1 --yes --key ann.key"
	f.run(pay + " --out half.json")
	f.run("sign half.json --key ben.key --yes --out whole.json")

	out, status := f.answerLate("command approve "+posted+" --key ben.key", func() {
		f.run("treasury debit --account provider/sola --amount 10.00 --reference by-hand --note paid" + desk)
	})
	if status != 1 || !strings.Contains(out, "cannot cover the debit") {
		t.Errorf("a debit during the question gives status %d:\n%s", status, out)
	}
	for _, line := range []string{
		"command approve " + posted + " --key ben.key --yes",
		"command approve " + posted + " --key ben.key --yes --json",
		"sign half.json --key ben.key --yes --submit",
		"command post half.json --key ben.key --yes",
		"command post whole.json --key ben.key --yes",
	} {
		f.expect(1, line, "cannot cover the debit", "command veto")
	}
	f.expect(0, "command show "+posted+" --key ben.key", "CAUTION: provider/sola cannot cover the debit")
	f.expect(0, "sign half.json --key ben.key --yes --out later.json", "CAUTION: provider/sola cannot cover the debit")
	f.expect(1, "submit whole.json --key ben.key", "cannot cover the debit")
	f.expect(1, "submit whole.json --key misspelt.key", "misspelt.key")
	if payments := f.claim("grant/sola/" + month).Payments; len(payments) > 0 {
		t.Fatalf("paid: %+v", payments)
	}

	// A command that took effect gets its outcome again, although its money is gone.
	f.vetoWaiting()
	f.run("deposit --account provider/sola --amount 1.00 --reference bonus" + desk)
	f.run("treasury debit --account provider/sola --amount 1.00 --reference covered --note paid" + desk)
	f.expect(0, "submit whole.json --key ben.key", "the debit [0-9a-f]{12} of provider/sola waits", "accepted: payout")
	f.expect(0, "submit whole.json --key ben.key", "accepted: payout")
	f.expect(0, "sign half.json --key ben.key --yes --submit", "accepted: payout")
}

// No list in the program knows these refusals: they come from the rules.
func TestTheRulesAreAskedBeforeASignature(t *testing.T) {
	t.Parallel()
	f := newFund(t, "", "")
	const unpause = "treasury unpause --scope all --key ann.key"
	f.expect(1, unpause+" --check", "the cluster would refuse unpause")
	f.expect(1, unpause+" --key ben.key --submit --yes", "refused: ", "Nothing was signed")
	f.expect(1, unpause+" --key ben.key --submit --yes --json", `"logged":true`)
	f.expect(0, unpause+" --yes --out unpause.json", "warning: the cluster would refuse this now")
	f.expect(0, "treasury unpause --scope all --key vera.key --check", "NOT COMPARED .* only the key of an admin")

	posted := postedID.FindStringSubmatch(f.expect(0, unpause+" --post --yes", "warning: the cluster would refuse this now"))[1]
	f.expect(1, "command approve "+posted+" --key ben.key", "warning: the cluster would refuse this now. With your signature", "not signed")
	f.run("treasury pause --scope all --reason test --key ben.key --yes")
	f.expect(0, "command approve "+posted+" --key ben.key --yes", "accepted: unpause")
}

// The digits that a signer compares are those of the commands that are sent.
func TestShownIdentitiesAreSent(t *testing.T) {
	t.Parallel()
	f := smallFund(t, "", "", "none")
	digits := func(pattern *regexp.Regexp, out string) (list []string) {
		for _, found := range pattern.FindAllStringSubmatch(out, -1) {
			list = append(list, strings.Join(found[1:], ""))
		}
		return list
	}
	f.write("in.csv", "Meter|kWh", "roof|10")
	for _, line := range []string{
		"claim submit in.csv --key sola.key --yes --month " + monthAgo(1),
		"oracle attest --market mwh --from 1 --to 1 --key vera.key --yes",
		"treasury submit --to sola --amount 1.00 --title Cable --open --key ann.key --yes",
	} {
		out := f.run("%s", line)
		shown := digits(shownIdentity, out)
		if len(shown) == 0 {
			t.Errorf("%s shows no identity:\n%s", line, out)
		}
		for _, id := range shown {
			f.expect(0, "explain command/"+id+" --key ann.key", "(?i)accepted")
		}
	}

	// Another terminal uses the nonce, so the person reads and confirms the new bytes.
	out, status := f.answerLate("treasury pause --scope all --reason first --key ann.key", func() {
		f.run("treasury submit --to sola --amount 2.00 --title Fuse --key ann.key --yes")
	})
	shown, sent := digits(shownIdentity, out), digits(sentIdentity, out)
	if status != 0 || strings.Count(out, "[yes/no]") != 2 || len(shown) != 2 || len(sent) != 1 || sent[0] != shown[1] {
		t.Errorf("status %d, shown %v, sent %v:\n%s", status, shown, sent, out)
	}
}

func TestANewCautionBringsANewQuestion(t *testing.T) {
	t.Parallel()
	f, month := payableFund(t)
	out, status := f.answerLate("claim pay grant/sola/"+month+" --post --key ann.key", func() { f.run("provider suspend sola --reason test" + desk) })
	if status != 0 || !regexp.MustCompile(`(?s)yes/no.*SUSPENDED.*yes/no`).MatchString(out) {
		t.Errorf("status %d:\n%s", status, out)
	}
}

// The money of the first command is gone, so it must not count against the second.
func TestAHalfSentBatchGoesOn(t *testing.T) {
	t.Parallel()
	f, _ := payableFund(t)
	for _, name := range []string{"a", "b"} {
		f.run("treasury payout --to sola --amount 5.00 --reference %s --key ann.key --key ben.key --yes --out %[1]s.json", name)
	}
	f.run("submit a.json --key ben.key")
	f.expect(0, "submit a.json b.json --key ben.key", "(?s)accepted: payout.*accepted: payout")
}
