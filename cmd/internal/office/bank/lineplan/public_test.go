package lineplan

import (
	"errors"
	"fmt"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/treasury"
)

// A sample is a public statement with its true sum.
type sample struct {
	path, currency string
	sum            string // "IN/OUT", or the change of the balance
	flags          string // that its reader needs
}

func publicData(t *testing.T) string {
	folder := os.Getenv("TALLYVAULT_TESTDATA")
	if folder == "" {
		t.Skip("SKIPPED: TALLYVAULT_TESTDATA does not name the folder of public bank statements")
	}
	return folder
}

func TestPublicCamtStatements(t *testing.T) {
	folder := filepath.Join(publicData(t), "iso20022")
	for _, s := range []sample{
		{path: "camt-parser/053-valid_example.xml", currency: "EUR", sum: "-10.00"},
		{path: "camt-parser/053-valid_example_v4.xml", currency: "CHF", sum: "537.61"},
		{path: "camt-parser/053-valid_example_v8.xml", currency: "CHF", sum: "563.25"},
		{path: "camt-parser/053-valid_example_v8.xml", currency: "EUR", sum: "-20.97"},
		{path: "camt-parser/053-valid_example_with_batch.xml", currency: "EUR", sum: "2934.26"},
		{path: "camt-parser/053-valid_example_with_datetime.xml", currency: "USD", sum: "195.86"},
		{path: "camt-parser/053-valid_example_with_instdamt.xml", currency: "CHF", sum: "4500.00"},
		{path: "camt-parser/054-valid_example.xml", currency: "CHF", sum: "59.03"},
		{path: "genkgo-camt/camt053.v2.five.decimals.xml", currency: "EUR", sum: "8.85"},
		{path: "genkgo-camt/camt053.v2.multi.statement.xml", currency: "EUR", sum: "1.85"},
		{path: "genkgo-camt/camt053.v3.xml", currency: "EUR", sum: "8.85"},
		{path: "okane/iso_camt.xml", currency: "CHF", sum: "13544.45"},
		{path: "iso20022-js/example_camt.xml", currency: "EUR", sum: "8600.00"},
	} {
		t.Run(s.path, func(t *testing.T) {
			statement, isRight := s.read(folder, nil)
			if !isRight {
				t.Fatal("the reader does not find its sum")
			}
			s.record(t, statement)
		})
	}
}

// TestPublicCorpus records each statement whose true sums the reader finds, also if its author has edited the balances.
func TestPublicCorpus(t *testing.T) {
	corpus, folder := filepath.Join(publicData(t), "corpus"), t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "tar", "-xJf", filepath.Join(corpus, "files.tar.xz"), "-C", folder).CombinedOutput(); err != nil {
		t.Fatalf("unpacking the corpus: %v: %s", err, out)
	}
	flags, recorded := map[string]string{}, 0
	for _, row := range rowsOf(filepath.Join(corpus, "results-v1.2.0.tsv")) {
		if row[0] == "flag" {
			flags[row[1]] = row[2]
		}
	}
	for _, row := range rowsOf(filepath.Join(corpus, "truth.tsv"))[1:] {
		if !strings.Contains(row[2], "/") { // meter data, or a file without a sum
			continue
		}
		s := sample{path: row[0], currency: row[1], sum: row[2], flags: flags[row[0]]}
		if statement, isRight := s.read(folder, nil); isRight {
			recorded++
			t.Run(s.path, func(t *testing.T) { s.record(t, statement) })
		}
	}
	if want := 164; recorded < want {
		t.Errorf("the reader finds the sums of %d statements, want %d", recorded, want)
	}
}

func rowsOf(path string) [][]string {
	lines := strings.Split(strings.TrimSuffix(string(must(os.ReadFile(path))), "\n"), "\n")
	return words.Each(lines, func(line string) []string { return strings.Split(line, "\t") })
}

func (s sample) money() phrase.Money { return phrase.Money{Symbol: s.currency, Decimals: 2} }

// read reports whether the reader finds the true sum. It tries each answer to a question.
func (s sample) read(folder string, answers []doubt.Flag) (statement bankstatement.Statement, isRight bool) {
	o := bankstatement.Options{Money: s.money()}
	for flag := range slices.Chunk(advice.Parse(s.flags), 2) {
		if flag[0] == "--bank-account" {
			o.Account = flag[1]
		} else {
			o = must(o.With([]doubt.Flag{{Name: strings.TrimPrefix(flag[0], "--"), Value: flag[1]}}))
		}
	}
	statement, err := bankstatement.Parse(must(os.ReadFile(filepath.Join(folder, s.path))), must(o.With(answers)))
	if question, asks := errors.AsType[*doubt.Question](err); asks && len(answers) < 8 {
		for _, answer := range question.Choices() {
			if statement, isRight = s.read(folder, slices.Concat(answers, answer.Flags)); isRight {
				return statement, true
			}
		}
	}
	return statement, err == nil && s.isSumOf(words.Each(statement.Movements, func(m bankstatement.Movement) *big.Int { return m.Amount }))
}

func (s sample) isSumOf(amounts []*big.Int) bool {
	in, out := new(big.Int), new(big.Int)
	for _, amount := range amounts {
		if amount.Sign() > 0 {
			in.Add(in, amount)
		} else {
			out.Sub(out, amount)
		}
	}
	if strings.Contains(s.sum, "/") {
		return s.sum == euros.Plain(in.String())+"/"+euros.Plain(out.String())
	}
	return in.Sub(in, out).Cmp(signedCents(s.sum)) == 0
}

// record records a statement, and then books its undecided lines for the treasury. After each step, the file has nothing new.
func (s sample) record(t *testing.T, statement bankstatement.Statement) {
	c, addsUp := newCommittee(t), statement.Check() == nil && statement.Missing().Sign() == 0
	for _, decides := range []bool{false, true} {
		var decisions []string
		for _, n := range c.book().Lines {
			if decides && n.State == treasury.LineUndecided {
				decisions = append(decisions, fmt.Sprintf("decide %s=treasury", words.LineName(euros, n)))
			}
		}
		plan := c.record(statement, decisions...)
		if lines := slices.Concat(c.book().Lines, plan.Notified); !s.isSumOf(words.Each(lines, banklines.Signed)) {
			t.Fatalf("want the sum %s, but the lines are%s", s.sum, c.lines())
		}
		if (len(plan.Notified) > 0) != strings.Contains(filepath.Base(s.path), "054") {
			t.Fatalf("%d entries are only notified", len(plan.Notified))
		}
		again := must(Make(c.request(statement)))
		if len(again.Commands)+len(again.Surplus) > 0 || (decides && len(again.Undecided()) > 0) || (addsUp && len(again.Gaps) > 0) {
			t.Fatalf("a second run has the commands %+v, the surplus %v and the gaps %v. The lines are%s", again.Commands, again.Surplus, again.Gaps, c.lines())
		}
	}
}
