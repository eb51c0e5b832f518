//go:build system

package accounting

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// installed returns the path of a program, and skips the test without it.
func installed(t *testing.T, name string) string {
	t.Helper()
	program, err := exec.LookPath(name)
	if err != nil {
		t.Skipf("SKIPPED: %s is not installed", name)
	}
	return program
}

// run runs a program on a file with this text.
func run(t *testing.T, text, program string, args ...string) (string, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "books")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	output, err := exec.Command(program, append(args, path)...).CombinedOutput()
	return string(output), err
}

func TestSystemHledgerReadsJournal(t *testing.T) {
	program := installed(t, "hledger")
	for _, month := range []string{"", "2026-08", "2026-09", "2026-10", "2026-11", "2026-12"} {
		if output, err := run(t, journalOf(t, booksOf(t, month)), program, "check", "--strict", "-f"); err != nil {
			t.Errorf("month %q: %v\n%s", month, err, output)
		}
	}
	text := journalOf(t, booksOf(t, "2026-10"))
	if _, err := run(t, strings.Replace(text, "= 1500.00", "= 1500.01", 1), program, "check", "--strict", "-f"); err == nil {
		t.Error("hledger accepts a wrong balance")
	}
	for report, wants := range map[string][]string{
		"balancesheet":    {"assets:bank", "1500.00 EUR", "liabilities:payers:city", "970.00 EUR", "Net:", "497.30 EUR"},
		"incomestatement": {"income:fees", "0.30 EUR", "expenses:payees:acme", "3.00 EUR", "Net:", "-2.70 EUR"},
	} {
		output, err := run(t, text, program, report, "-f")
		for _, want := range wants {
			if err != nil || !strings.Contains(output, want) {
				t.Errorf("%s lacks %s: %v\n%s", report, want, err, output)
			}
		}
	}
}

func TestSystemBeancountReadsLedger(t *testing.T) {
	program := installed(t, "bean-check")
	for _, month := range []string{"", "2026-10", "2026-11"} {
		var text strings.Builder
		if err := booksOf(t, month).WriteBeancount(&text); err != nil {
			t.Fatal(err)
		}
		if output, err := run(t, text.String(), program); err != nil {
			t.Errorf("month %q: %v\n%s\n%s", month, err, output, text.String())
		}
	}
}

func TestSystemReadersAcceptBooksThatFollowTheBank(t *testing.T) {
	hledger, beancheck := installed(t, "hledger"), installed(t, "bean-check")
	h := troubled()
	for _, month := range []string{"", "2026-10", "2026-12"} {
		b := h.books(t, month)
		if output, err := run(t, journalOf(t, b), hledger, "check", "--strict", "ordereddates", "-f"); err != nil {
			t.Errorf("month %q: %v\n%s", month, err, output)
		}
		var text strings.Builder
		if err := b.WriteBeancount(&text); err != nil {
			t.Fatal(err)
		}
		if output, err := run(t, text.String(), beancheck); err != nil {
			t.Errorf("month %q: %v\n%s\n%s", month, err, output, text.String())
		}
	}
}

func TestSystemHledgerReadsHostileTexts(t *testing.T) {
	b := hostileBooks(t)
	want := len(b.entries()) + 1 // and the closing balances
	output, err := run(t, journalOf(t, b), installed(t, "hledger"), "print", "-f")
	if got := strings.Count("\n"+output, "\n2026-"); err != nil || got != want {
		t.Errorf("hledger reads %d transactions, want %d: %v\n%.2000s", got, want, err, output)
	}
}

func TestSystemBeancountReadsHostileTexts(t *testing.T) {
	var text strings.Builder
	if err := hostileBooks(t).WriteBeancount(&text); err != nil {
		t.Fatal(err)
	}
	if output, err := run(t, text.String(), installed(t, "bean-check")); err != nil {
		t.Errorf("%v\n%.2000s", err, output)
	}
}
