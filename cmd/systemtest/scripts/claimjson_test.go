//go:build system

package scripts

import (
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// claimResult has the fields of the JSON results of all claim commands.
type claimResult struct {
	File, Page, Dir, Stage string
	Rows, Commands         int
	Accepted               []string
}

// askSent runs a command that signs for one claim, and returns the claim's state in its result.
func (f *fund) askSent(line string) api.Claim {
	f.Helper()
	var sent struct {
		claimResult
		Claims []api.Claim
	}
	if f.ask(line+" --yes", &sent); sent.Commands == 0 || len(sent.Accepted) != sent.Commands || len(sent.Claims) != 1 {
		f.Fatalf("%s: %+v", line, sent)
	}
	return sent.Claims[0]
}

func (f *fund) askResult(line string) (result claimResult) {
	f.Helper()
	f.ask(line, &result)
	return result
}

// askSample runs a step of a sample, and returns the drawn meters.
func (f *fund) askSample(args, stage string) []string {
	f.Helper()
	var result struct {
		Samples []struct {
			Stage  string
			Rows   int
			Meters []string
		}
	}
	if f.ask("claim sample "+args, &result); len(result.Samples) != 1 || result.Samples[0].Stage != stage {
		f.Fatalf("%s: %+v, want the stage %s", args, result, stage)
	}
	if rows := result.Samples[0].Rows; rows != 4 {
		f.Errorf("%s: draws from %d rows, want all 4", args, rows)
	}
	return result.Samples[0].Meters
}

func TestClaimsAsJSON(t *testing.T) {
	t.Parallel()
	f, month := smallFund(t, "--with-oracle officer", "--dispute-window 1h", "none"), monthAgo(3)
	name := "grant/sola/" + month
	if got := f.askResult("claim template --out blank.csv --key sola.key --month " + month); got.File != "blank.csv" || got.Rows != 4 {
		t.Errorf("template: %+v", got)
	}
	f.write("in.csv", "Meter|kWh|Connections", "000123|10|", "12345678901234567890|20|", "roof|30|", "house||yes")
	submit := "claim submit in.csv --key sola.key --month " + month
	if got := f.askResult(submit + " --check"); got.Commands == 0 || len(got.Accepted) != 0 {
		t.Errorf("submit --check: %+v", got)
	}
	if got := f.askSent(submit).Amounts.Claimed; got != "5600" {
		t.Errorf("claimed %s", got)
	}
	f.checkSampleAsJSON(name)

	f.expect(2, "claim sheet --out - --json --key vera.key "+name, "cannot both use standard output")
	if got := f.askResult("claim sheet --out check.csv --key vera.key " + name); got.File != "check.csv" || got.Rows != 4 {
		t.Errorf("sheet: %+v", got)
	}
	f.fill("check.csv", "verdict.csv", "roof Eligible=10 Reason=not_working")
	f.askSent("claim sign verdict.csv --key vera.key")
	if got := f.askSent("claim approve --key officer.key " + name).Amounts.Struck; got != "200" {
		t.Errorf("struck %s", got)
	}
	f.run("claim sheet --out struck.csv --key sola.key %s", name)
	f.fill("struck.csv", "contest.csv", "roof Contest=x")
	if got := f.askSent("claim contest contest.csv --key sola.key").Amounts.Contested; got != "200" {
		t.Errorf("contested %s", got)
	}
	f.checkProofsAsJSON(name, month)
}

func (f *fund) checkSampleAsJSON(name string) {
	f.askSample(name+" --count 2 --out sample.json --key vera.key", "requested")
	f.askSample("sample.json --key grant.key", "answered")
	f.askSample("sample.json --key grant.key", "answered")
	drawn, again := f.askSample("sample.json --key vera.key", "drawn"), f.askSample("sample.json", "drawn")
	if len(drawn) != 2 || !slices.Equal(drawn, again) {
		f.Errorf("drawn %q, and then %q", drawn, again)
	}
}

func (f *fund) checkProofsAsJSON(name, month string) {
	proof := f.askResult("claim proof --out proof --key ann.key " + name)
	if proof.File != "proof.json" || proof.Page != "proof.html" || proof.Stage != "contested" {
		f.Errorf("proof: %+v", proof)
	}
	if got := f.askResult("claim proof --out report --key ann.key --month " + month); got.Dir != "report" || len(f.file(got.Page)) == 0 {
		f.Errorf("report: %+v", got)
	}
}
