package fsm

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func TestFactsForPeople(t *testing.T) {
	euro := phrase.Money{Symbol: "EUR", Decimals: 2}
	for _, c := range []struct {
		money  phrase.Money
		fields []Field
		want   string
	}{
		{euro, []Field{{"account", "payer/city"}, {"asset", "BLOCK"}, {"amount", "500000"}, {"reference", "17"}}, "account payer/city, amount 5,000.00 EUR, reference 17"},
		{euro, []Field{{"balance", "41"}, {"needed", "9999900"}}, "balance 0.41 EUR, needed 99,999.00 EUR"},
		{euro, []Field{{"balance", "41"}, {"owed", "50"}}, "balance 0.41 EUR, owed 0.50 EUR"},
		{euro, []Field{{"reason", "found_owed"}, {"owed", "50"}}, "reason found_owed, owed 50"},
		{euro, []Field{{"reason", "lost_payout"}, {"owed", "50"}}, "reason lost_payout, owed 0.50 EUR"},
		{euro, []Field{{"asset", "GOLD"}, {"sum", "x"}}, "asset GOLD, sum x"},
		{phrase.Money{}, []Field{{"balance", "4100"}}, "balance 4,100 minor units"},
		{euro, []Field{{"opening", "-50"}, {"closing", "850"}, {"balance", "-"}}, "opening -0.50 EUR, closing 8.50 EUR, balance -"},
		{euro, nil, ""},
	} {
		if got := Facts(c.money, c.fields); got != c.want {
			t.Errorf("%v: %q, want %q", c.fields, got, c.want)
		}
	}
}

// Every reason for which an account cannot be used has sentences of its own. Those of the code fit few of them.
func TestReasonsOfInvalidTargets(t *testing.T) {
	constant := regexp.MustCompile(`(?m)^(?:const )?\s*([rR]eason\w+)\s*=\s*"(\w+)"`)
	refusal := regexp.MustCompile(`refuse\(InvalidTarget, Field\{"reason", "?(\w+)"?\}`)
	values, used := map[string]string{}, []string{}
	for _, dir := range []string{".", "../treasury"} {
		files, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			source, err := os.ReadFile(dir + "/" + f.Name())
			if err != nil {
				continue // a directory
			}
			for _, m := range constant.FindAllSubmatch(source, -1) {
				values[string(m[1])] = string(m[2])
			}
			for _, m := range refusal.FindAllSubmatch(source, -1) {
				used = append(used, string(m[1]))
			}
		}
	}
	if len(used) < 10 {
		t.Fatalf("found only %q", used)
	}
	for _, name := range used {
		if value := values[name]; value != "" {
			name = value
		}
		if !slices.ContainsFunc(InvalidTarget.Reasons(), func(r Reason) bool { return r.Name == name }) {
			t.Errorf("no sentences for the reason %s", name)
		}
	}
}
