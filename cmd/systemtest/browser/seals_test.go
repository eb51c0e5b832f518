//go:build system

package browser

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/tallyvault/tallyvault/transport/explorer"
)

// alteredProofs are the variants of one claim's proof, with the results of the program.
type alteredProofs struct {
	Policy   string
	Variants []struct{ Name, File, Want string }
}

// proofsOfTheTwin plays the seeded histories of a fund.
func proofsOfTheTwin(t *testing.T) map[string]alteredProofs {
	dir := t.TempDir()
	twin := exec.CommandContext(t.Context(), "go", "test", "./cmd/internal/fund/twin", "-run", "TestHistories", "-seeds", "0-7", "-proofs", dir)
	twin.Dir = "../../.."
	if out, err := twin.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	all := map[string]alteredProofs{}
	paths, _ := filepath.Glob(filepath.Join(dir, "*.json"))
	for _, path := range paths {
		var one alteredProofs
		text, err := os.ReadFile(path)
		if err == nil {
			err = json.Unmarshal(text, &one)
		}
		if err != nil {
			t.Fatal(err)
		}
		all[filepath.Base(path)] = one
	}
	if len(all) == 0 {
		t.Fatal("the histories have written no proof")
	}
	return all
}

// The script of a proof's own page has the program's result for each proof that lacks a receipt or has other seals.
func TestSealsOfTheTwin(t *testing.T) {
	all, tab, tried := proofsOfTheTwin(t), shared.tab(t), 0
	for name, proofs := range all {
		file, err := explorer.Paper{Claim: name, Proof: proofs.Variants[0].File, Policy: proofs.Policy}.HTML()
		if err != nil {
			t.Fatal(err)
		}
		openFile(t, tab, string(file))
		for _, v := range proofs.Variants {
			arguments, _ := json.Marshal([]string{v.File, proofs.Policy})
			shown := value[string](t, tab, fmt.Sprintf(`showReceipt(sheet, ...%s, {symbol: "USD", decimals: 2}).then(() => sheet.innerText)`, arguments))
			want := strings.Replace(v.Want, "refused", "Reason: seal:", 1)
			if strings.HasPrefix(v.Name, "moved") {
				want = "Reason: claim:"
			}
			if !strings.Contains(shown, want) || v.Name != "whole" && strings.Contains(shown, "all decisions") {
				t.Fatalf("%s, %s: want %q in\n%s", name, v.Name, want, shown)
			}
			tried++
		}
	}
	t.Logf("%d variants of %d proofs", tried, len(all))
}

// lookAtReport opens the page of totals on screens and in print, and follows it to a proof.
func lookAtReport(t *testing.T, own *site, month string) {
	own.typed(t, "claim proof --month "+month+" --out month-report --key ann.key")
	tab := shared.tab(t)
	do(t, tab, chromedp.Navigate("file://"+filepath.Join(own.dir, "month-report", "index.html")))
	until(t, tab, `document.querySelector(".chart rect") !== null && document.body.innerText.includes("4,500.00 USD")`)
	for _, width := range []int64{390, 1280} {
		look(t, tab, "fund/report", width, "light")
	}
	printed, err := chromedp.Call(tab, page.PrintToPDF, page.PrintToPDFParams{})
	if err != nil {
		t.Fatal(err)
	}
	if sheets := len(regexp.MustCompile(`/Type /Page\b`).FindAll(printed.Data, -1)); sheets < 1 || sheets > 2 {
		t.Errorf("the report takes %d sheets", sheets)
	}
	do(t, tab, chromedp.Navigate(value[string](t, tab, `document.querySelector("a").href`)))
	until(t, tab, `document.body.innerText.includes("genuine, and has all decisions up to")`)
}

// checkChangedUnit gives a proof to the committee's own page, which knows the units of the genesis.
func checkChangedUnit(t *testing.T, pages, file string) {
	tab := shared.tab(t)
	do(t, tab, chromedp.Navigate(pages+"check"))
	changed := strings.Replace(file, `\"MWh\"`, `\"GWh\"`, 1)
	unsealed := strings.Replace(changed, `\"seals\"`, `\"removed\"`, 1)
	for want, content := range map[string]string{"all decisions up to": file, "somebody changed a unit": changed, "counts in MWh": unsealed} {
		text, _ := json.Marshal(content)
		value[bool](t, tab, fmt.Sprintf(`{
			const dataTransfer = new DataTransfer();
			dataTransfer.items.add(new File([%s], "proof.html"));
			document.dispatchEvent(new DragEvent("drop", { dataTransfer }));
		}`, text))
		until(t, tab, `document.body.innerText.includes("`+want+`")`)
	}
}
