package desk

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/office/forms"
	"github.com/tallyvault/tallyvault/transport/api"
)

// newCooperative has a reader with a role, and the meter roof of 8 kW, which is counted up to 900 kWh.
func newCooperative(t *testing.T, role string, claims bool) *rig {
	r := newRig(t)
	r.role, r.answers = role, map[string]string{
		string(api.GetReader):    fmt.Sprintf(`{"role":%q,"principal":"sunny","everything":true,"uses":{"claims":%t}}`, role, claims),
		string(api.GetAsset):     `{"symbol":"EUR","decimals":2}`,
		string(api.GetPayers):    `{"payers":[{"payer":"city"}]}`,
		string(api.GetProviders): `{"providers":[{"provider":"sunny"},{"provider":"windy"}]}`,
		string(api.GetMarkets):   `{"markets":[{"market":"energy","unit":"kWh","unit_price":"12"},{"market":"mwh","unit":"MWh","unit_price":"8120"}]}`,
		string(api.GetMeters): `{"meters":[{"meter":"roof","market":"energy","unit":"kWh","decimals":3,"capacity":"8000","interval_ms":3600000,` +
			`"fresh":true,"base":{"register":"900000","measured_at":3600000}}]}`,
		string(api.GetTreasurySummary): `{"pauses":[{"scope":"all","ends":"when 2 admins sign: tallyvault treasury unpause --scope all --post"}]}`,
	}
	return r
}

var (
	linkedForm     = regexp.MustCompile(formPath + `([a-z-]+)`)
	inlineForm     = regexp.MustCompile(`name="verb" value="([a-z-]+)"`)
	printedCommand = regexp.MustCompile(`"(tallyvault [^"]*)"`)
)

// offeredByState returns the forms that the sources of the pages have, or whose commands they suggest.
func offeredByState(t *testing.T) map[string]bool {
	found := map[string]bool{}
	for _, pattern := range []string{"*.go", "pages/*.html", "pages/parts/*.html", "../internal/waiting/*.go"} {
		paths, _ := filepath.Glob("../../../../transport/explorer/" + pattern)
		for _, path := range paths {
			source, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			for _, match := range inlineForm.FindAllStringSubmatch(string(source), -1) {
				found[match[1]] = true
			}
			for _, match := range printedCommand.FindAllStringSubmatch(string(source), -1) {
				for _, f := range forms.Match(strings.NewReplacer("tallyvault %s", "tallyvault payer", "%s", "NAME").Replace(match[1])) {
					found[f.ID] = true
				}
			}
		}
	}
	return found
}

func TestEachFormHasAButtonOnThePageOfItsObject(t *testing.T) {
	offered := offeredByState(t)
	for _, id := range []string{"payouts-list", "payouts-sepa", "repeat"} { // a transfer's page composes their commands
		offered[id] = true
	}
	for _, role := range []string{"admin", "auditor", "oracle", "payer", "provider"} {
		r := newCooperative(t, role, true)
		for _, page := range strings.Fields("/meters/roof /meters /markets/energy /providers/sunny /payers/city /treasury /transfers /agreements /claims") {
			for _, r.rules = range []uint32{3, 4} {
				for _, match := range linkedForm.FindAllStringSubmatch(r.page(prefix+page), -1) {
					offered[match[1]+" for "+role] = true
				}
			}
		}
	}
	for _, f := range forms.All() {
		for _, role := range f.Roles {
			if !offered[f.ID] && !offered[f.ID+" for "+role] {
				t.Errorf("no page offers the form %s to the role %s: add it to forms.places", f.ID, role)
			}
		}
	}
}

func TestButtonsCarryTheObjectsOfTheirPage(t *testing.T) {
	r := newCooperative(t, "admin", false)
	r.has(r.page(prefix+"/meters/roof"), "new/exchange?meter=roof", "new/start-meter?meter=roof", "new/retire-meter?meter=roof", "!tallyvault ")
	r.has(r.page(prefix+"/markets/mwh"), "new/price?market=mwh", "new/add-meter?market=mwh", "new/weight?market=mwh", "!tallyvault ")
	r.has(r.page(prefix+"/providers/sunny"), "new/add-meter?provider=sunny", "new/account?object=sunny")
	r.has(r.page(prefix+"/meters?payer=city"), "new/add-meter?payer=city")
	r.has(r.page(prefix+"/treasury"), "new/unpause?scope=all", "!treasury unpause")
	r.has(r.page(prefix+formPath+"add-meter"), `name="payer" value="city"`, `name="market" value=""`, `name="provider" value=""`, `name="start" value=""`)
	r.has(r.page(prefix+formPath+"change-meter?meter=roof"), `name="capacity" value=""`, "It is 8 kWh an hour now.", "Capacity (kWh an hour)")
	r.has(newCooperative(t, "provider", false).page(prefix+"/meters/roof"), "!"+formPath, "!tallyvault ")
}

func TestOnlyAFundHasItsFormsAndWords(t *testing.T) {
	fundWords := regexp.MustCompile(`(?i)compan(y|ies)|verifier|\bclaims\b|a house|donor`)
	for _, role := range []string{"admin", "auditor", "oracle", "payer", "provider"} {
		r := newCooperative(t, role, false)
		pages := []string{act}
		for _, match := range linkedForm.FindAllStringSubmatch(r.page(act), -1) {
			pages = append(pages, prefix+match[0])
		}
		for _, page := range pages {
			if word := fundWords.FindString(r.page(page)); word != "" {
				t.Errorf("%s has %q for the role %s of a cooperative", page, word, role)
			}
		}
	}
	r := newCooperative(t, "admin", true)
	r.has(r.page(prefix+formPath+"meters")+r.page(prefix+formPath+"register")+r.page(act), "house-17", "Verifier (oracle)", "new/pay\"")
}

func TestNoExampleHasAStart(t *testing.T) {
	for _, f := range forms.All() {
		for _, sheet := range [][][]string{f.Example, f.FundExample} {
			for _, row := range sheet {
				for i, cell := range row {
					if sheet[0][i] == "start" && strings.ContainsAny(cell, "0123456789") {
						t.Errorf("the example of %s has the start %s", f.ID, cell)
					}
				}
			}
		}
	}
}

func TestTheFormProposesTheFirstValueOfTheNewDevice(t *testing.T) {
	for _, c := range []struct {
		wh          []int // of each hour after the base
		value, time string
	}{
		{[]int{200, 1_200, 2_000}, "0.2", "1970-01-01T02:00:00Z"},
		{[]int{990_000, 0, 0, 500}, "0", "1970-01-01T03:00:00Z"},
		{[]int{0, 500_000, 500_100}, "500", "1970-01-01T03:00:00Z"}, // a false zero before a used device
		{[]int{0, 950_000}, "", ""},                                 // and before the old one
		{nil, "", ""},
	} {
		readings := `{"register":"900000","measured_at":3600000,"status":"baseline"}`
		for i, wh := range c.wh {
			readings = fmt.Sprintf(`{"register":"%d","measured_at":%d,"status":"rejected"},%s`, wh, (i+2)*3_600_000, readings)
		}
		r := newCooperative(t, "admin", false)
		r.answers[string(api.GetMeterReadings.Of("roof"))] = `{"readings":[` + readings + `]}`
		r.has(r.page(prefix+formPath+"exchange?meter=roof"),
			`name="register" value="`+c.value+`"`, `name="measured-at" value="`+c.time+`"`, "counted up to 900.000 kWh")
	}
}

func TestAPriceIsEnteredForAKWh(t *testing.T) {
	r := newCooperative(t, "admin", false)
	r.has(r.page(prefix+formPath+"price?market=energy"), "(EUR per kWh)", "It is 0.12 EUR per kWh now.", `name="unit-price-unit" value="/kWh"`)
	r.has(r.page(prefix+formPath+"price?market=mwh"), "(EUR per kWh)", "0.0812 EUR per kWh", `name="unit-price-unit" value="/kWh"`)
	r.verb = func(_ context.Context, _ *Action, line forms.Line) int {
		r.lines <- line
		return 0
	}
	for typed, want := range map[string]string{"0.09": "0.09/kWh", "90/MWh": "90/MWh"} {
		form := r.form("price")
		form.Set("market", "mwh")
		form.Set("unit-price", typed)
		form.Set("unit-price-unit", "/kWh")
		r.page(r.send(r.request(act, form)).Header().Get("Location"))
		if got := strings.Join((<-r.lines).Words, " "); got != "market set --post --market=mwh --unit-price="+want {
			t.Errorf("%s becomes %s", typed, got)
		}
	}
}

func TestCancelReturnsToThePageOfTheObject(t *testing.T) {
	r := newCooperative(t, "admin", false)
	r.verb = func(ctx context.Context, a *Action, _ forms.Line) int {
		a.Confirm(ctx)
		return 1
	}
	for back, heading := range map[string]string{"/meters/roof": "<h1>roof", "/meters?market=energy": "<h1>Meters"} {
		form := r.form("retire-meter")
		form.Set("meter", "roof")
		form.Set("until", "now")
		form.Set("back", back)
		path, answer := r.ask(r.request(act, form))
		answer.Set("answer", "cancel")
		r.send(r.request(path, answer))
		r.has(r.page(path), heading, "Nothing was signed.", "You cancelled.", "Back to the form", "!receipts")
	}
}

func TestThePayingAccountIsOptionalOnlyIfItIsSaved(t *testing.T) {
	const optional, required = `paying account <span class="soft">(optional)`, `name="iban" value="" autocomplete="off" required`
	r := newCooperative(t, "admin", false)
	r.has(r.page(prefix+formPath+"payouts-sepa"), required, "!"+optional)
	r.saved = true
	r.has(r.page(prefix+formPath+"payouts-sepa"), optional, "!"+required)
}

func TestARefusedApprovalOffersToDecline(t *testing.T) {
	r := newCooperative(t, "admin", false)
	r.verb = func(context.Context, *Action, forms.Line) int { return 1 }
	form := r.form("approve")
	form.Set("object", "c0ffee")
	r.has(r.page(r.send(r.request(act, form)).Header().Get("Location")), `new/decline?object=c0ffee">Decline`, "!Back to the form")
}

func TestADisputeHasAFormForEachReason(t *testing.T) {
	for reason, form := range map[string]string{"false_reading": "dispute-false?", "not_owed": "dispute?"} {
		button, _ := ButtonFor("tallyvault dispute open energy/1 --owed NUMBER --reason "+reason, api.Reader{Role: "payer"})
		if !strings.HasPrefix(button.Path, formPath+form) {
			t.Errorf("%s leads to %q", reason, button.Path)
		}
	}
}
