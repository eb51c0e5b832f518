//go:build system

package browser

import (
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// lookAtFund opens the pages of each role, after the demo has paid its month.
func lookAtFund(t *testing.T, s *site, month string) {
	noise := regexp.MustCompile(`free to spend|7 days|Payers hold|earns? nothing|needs? attention|present rate|could not read`)
	hash := regexp.MustCompile(`read aloud: (.+)`).FindStringSubmatch(s.shell(t).Expect(0, "genesis verify genesis.json"))[1]
	kivu := "claims/grant/kivu/" + month
	for name, pages := range map[string]map[string]string{
		"ann":   {"/": "Left for further claims", "nodes": hash, "providers/kivu": "Results by month", "agreements/grant/mwanga": "Decisions of the admins"},
		"grant": {"/": "and owes nothing", "payers/grant": "Left below the ceilings"},
		"kivu":  {"/": "Money from the fund", kivu: "Part 1"},
		"vera":  {"/": "Every claim has its verdict."},
	} {
		p := arrive(t, s, name, "--no-browser")
		for page, want := range pages {
			if found := noise.FindString(p.sees(page, want)); found != "" {
				t.Errorf("%s as %s has %q", page, name, found)
			}
			p.look("fund-" + name + "-" + page)
		}
		if menu := value[string](t, p.tab, `document.querySelector("nav").textContent`); !strings.Contains(menu, "ClaimsAgreements") || strings.Contains(menu, "Treasury") {
			t.Errorf("the menu of %s is %s", name, menu)
		}
		if name == "kivu" {
			readStruckRows(p, kivu)
		}
	}
}

// readStruckRows follows all pages of the demo's struck rows: three failed visits, and a deduction from 280 others.
func readStruckRows(p *person, claim string) {
	p.sees(claim, "Upheld", "Dismissed", "All struck rows")
	if n := value[int](p.t, p.tab, `document.querySelectorAll("#struck tbody tr").length`); n != 3 {
		p.t.Errorf("the claim begins with %d rows, and not with the failed visits", n)
	}
	var rows strings.Builder
	for next := p.pages + claim + "?struck=all"; next != ""; next = value[string](p.t, p.tab, `document.querySelector("#struck [rel=next]")?.href ?? ""`) {
		do(p.t, p.tab, chromedp.Navigate(next))
		rows.WriteString(value[string](p.t, p.tab, `document.querySelector("#struck tbody").innerText`))
	}
	for word, want := range map[string]int{"USD": 283, "Sample": 280, "Upheld": 1, "Dismissed": 1} {
		if got := strings.Count(rows.String(), word); got != want {
			p.t.Errorf("%d rows have %q, want %d", got, word, want)
		}
	}
}
