//go:build system

package scripts

import (
	"regexp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// signShort signs on a terminal of 80 columns, where all up to the question must fit some rows and 120 words.
func (f *fund) signShort(t *testing.T, line string, rows int, facts ...string) (output string) {
	t.Helper()
	term := rig.StartInTerminal(t, f.command(t.Context(), line))
	awaitScreen(t, term, `\[yes/no\]`)
	shown := rig.Visible(term.Output())
	usedRows, usedWords := strings.Count(shown, "\n")+1, len(strings.Fields(shown))
	t.Logf("%s: %d rows, %d words", line, usedRows, usedWords)
	if usedRows > rows || usedWords > 120 {
		t.Errorf("the review is too long:\n%s", shown)
	}
	for _, fact := range facts {
		if !strings.Contains(shown, fact) {
			t.Errorf("no %q in\n%s", fact, shown)
		}
	}
	term.Type(t, "yes\n")
	f.must(term.Wait(t))
	return rig.Visible(term.Output())
}

func TestUsualReviewsFitATerminal(t *testing.T) {
	t.Parallel()
	f := fundOfHouses(t, 1)
	firstID := regexp.MustCompile(`(?:disbursement|command approve) ([0-9a-f]{12})`)
	approval := func(posted string) string {
		return "command approve --key ben.key " + firstID.FindStringSubmatch(posted)[1]
	}

	id := firstID.FindStringSubmatch(f.run("treasury submit --to sola --amount 731.25 --title Réparation --open --yes --key ann.key"))[1]
	payment := []string{"731.25 USD to provider/sola", `"Réparation"`}
	f.signShort(t, "treasury vote --verdict approve --key ben.key "+id, 14, payment...)
	rollback := f.signShort(t, "treasury rollback --reason twice --post --key ann.key "+id, 20, payment...)
	f.expect(0, "command show --key ben.key "+firstID.FindStringSubmatch(rollback)[1], payment...)

	f.run("treasury withdraw --amount 20.00 --payee Société --yes --key grant.key")
	transfer := []string{"Pay 20.00 USD to payer/grant", `"Société"`, "CAUTION"}
	posted := f.signShort(t, "treasury payouts --by-hand --post --key ann.key", 20, transfer...)
	f.signShort(t, approval(posted), 20, transfer...)

	f.signShort(t, "key rotate --key ben.key", 20, "7 days", "threshold")
}
