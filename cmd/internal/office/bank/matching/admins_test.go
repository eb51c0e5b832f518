package matching

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/treasury"
)

// admins run the printed commands on a ledger, and refuse what the cluster refuses.
type admins struct {
	t *testing.T
	Ledger
}

var shellWord = regexp.MustCompile(`'[^']*'|\S+`)

// run runs the command in a line of advice. The treasury gets money that names no account.
func (a *admins) run(line string) {
	a.t.Helper()
	_, command, found := strings.Cut(line, "tallyvault ")
	if !found {
		a.t.Fatalf("no command in %q", line)
	}
	words := shellWord.FindAllString(strings.Replace(command, "ACCOUNT", "treasury", 1), -1)
	after := func(name string) string { return strings.Trim(words[slices.Index(words, name)+1], "'") }
	a.Now = a.Now.Add(time.Second)
	switch {
	case words[1] == "record-payout":
		p := a.find(after("--reference"), debit)
		if !p.underWay() {
			a.t.Fatalf("%s: it is %s", line, p.State)
		}
		p.State, p.At = after("--result"), a.Now
	case words[1] == "reverse":
		d := a.find(after("reverse"), credit)
		back := debited(payouts.Encode(returnOf+d.Reference), "paid", d.Account, 0)
		if slices.Contains(words, "--note") {
			back.Payee = after("--note")
		}
		a.add(back, -d.Amount.Int64())
	case words[1] == "debit":
		a.add(debited(after("--reference"), "paid", after("--account"), 0), -a.cents(after("--amount")))
	case words[0] == "deposit":
		a.add(deposit(after("--reference"), after("--account"), 0), a.cents(after("--amount")))
	default:
		a.t.Fatalf("%q decides nothing", line)
	}
}

func (a *admins) cents(amount string) int64 {
	minor, err := euros.Parse(amount)
	n, valid := new(big.Int).SetString(minor, 10)
	if err != nil || !valid {
		a.t.Fatal(amount, err)
	}
	return n.Int64()
}

func (a *admins) find(reference string, sign int) *Record {
	for _, r := range a.Records {
		if normal(r.Reference) == normal(reference) && r.Amount.Sign() == sign {
			return r
		}
	}
	return nil
}

func (a *admins) add(r *Record, cents int64) {
	a.t.Helper()
	r.Amount, r.At = big.NewInt(cents), a.Now
	_, valid := treasury.NormalizeReference(r.Reference)
	if !valid || len(r.Reference) > treasury.MaxReference || a.find(r.Reference, r.Amount.Sign()) != nil {
		a.t.Fatalf("the cluster refuses the reference %q", r.Reference)
	}
	a.Records = append(a.Records, r)
}

// choose runs the commands of the first choice with all of some words, and reports whether there is one.
func (a *admins) choose(r *Result, words ...string) bool {
	a.t.Helper()
	for choice := range strings.SplitSeq(strings.ReplaceAll(r.Next, "\nand: ", "\t"), "\n") {
		if !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(choice, word) }) {
			for command := range strings.SplitSeq(choice, "\t") {
				a.run(command)
			}
			return true
		}
	}
	return false
}

// give records a statement.
func (a *admins) give(s bankstatement.Statement) []*Result {
	a.Now = a.Now.Add(time.Second)
	results := Match(s, a.Ledger)
	record(&a.Ledger, results)
	return results
}

// bookFees runs the commands that are printed for fees and other debits.
func (a *admins) bookFees(results []*Result) {
	for _, r := range results {
		if r.Outcome != Open && strings.HasPrefix(r.Next, "tallyvault treasury debit ") {
			a.run(r.Next)
		}
	}
}

// money returns the cents that the books have in the bank for an account, or with "" for all.
func (a *admins) money(account string) (cents int64) {
	for _, r := range a.Records {
		if r.Booked() && (account == "" || account == r.Account) {
			cents += r.Amount.Int64()
		}
	}
	return cents
}

// finish records a statement that must need no decision, books its fees, and checks that nothing is left to do.
func (a *admins) finish(s bankstatement.Statement) {
	a.t.Helper()
	a.bookFees(a.give(s))
	results := a.give(s)
	for _, r := range results {
		if r.Outcome == Open || r.Outcome == Now || strings.Contains(r.Next, "--post") {
			a.t.Fatalf("something is left to do:\n%s", listing(a.Ledger, results))
		}
	}
}

// states returns those of the payouts, in their order.
func (a *admins) states() string {
	var list []string
	for _, r := range a.Records {
		if r.State != Deposited && !r.isDebit() {
			list = append(list, r.State)
		}
	}
	return fmt.Sprint(list)
}
