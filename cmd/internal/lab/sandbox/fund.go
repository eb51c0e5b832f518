package sandbox

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Company is a provider of the fund, with the terms of its agreement.
type Company struct {
	Name                           string
	perKWh, perConnection, ceiling string
}

// Companies returns the fund's companies. The last one reaches its ceiling with its first claim.
func Companies() []Company {
	return []Company{
		{"sola", "0.1250", "350.00", "120000.00"},
		{"kivu", "0.150", "400.00", "160000.00"},
		{"mwanga", "0.090", "425.00", "4500.00"},
	}
}

// Each company has so many meters, and connects so many houses.
const fundMeters, fundHouses = 300, 10

// FundCommittee returns the committee of a fund, its partner and its verifier.
func FundCommittee() Committee {
	return Committee{
		organisations: []organisation{
			{name: "fund", admin: "ann", payer: "grant"},
			{name: "agency", admin: "ben"},
			{name: "verifier", admin: "cleo", oracle: "vera"},
		},
		flags: "--name minigrids --preset fund --asset-symbol USD",
	}
}

// LastMonth returns the newest month that a company can claim.
func LastMonth() string { return (claim.MonthOf(time.Now().UnixMilli()) - 1).String() }

// AddCompanies registers the companies with agreements and meters from a month on, and records the fund's money.
// It writes the results of each company for that month into a sheet of its name.
func AddCompanies(ctx context.Context, sh Shell, month string) error {
	from := month + "-01"
	agreements := [][]string{{"payer", "provider", "market", "from", "price", "ceiling", "key file", "account"}}
	meters := [][]string{{"meter", "market", "provider", "payer", "capacity", "interval", "decimals", "counts from", "start", "highest"}}
	for place, c := range Companies() {
		if err := sh.Run(ctx, fmt.Sprintf("key new --principal %s --role provider --genesis genesis.json --out %[1]s.key", c.Name)); err != nil {
			return err
		}
		account := fmt.Sprintf("%s Ltd, Example Bank, account %04d", c.Name, place)
		agreements = append(agreements,
			[]string{"grant", c.Name, "mwh", from, c.perKWh + "/kWh", c.ceiling, c.Name + ".json", account},
			[]string{"grant", c.Name, "connections", from, c.perConnection, c.ceiling, "", ""},
		)
		own, results := c.rows(place, from)
		meters = append(meters, own...)
		if err := sh.WriteSheet(c.Name+".csv", results); err != nil {
			return err
		}
	}
	if err := sh.WriteSheet("agreements.csv", agreements); err != nil {
		return err
	}
	if err := sh.WriteSheet("meters.csv", meters); err != nil {
		return err
	}
	return sh.Run(ctx,
		"agreement set agreements.csv --meters meters.csv"+BothAdmins,
		"deposit --account payer/grant --amount 284500.00 --reference tranche-1"+BothAdmins,
	)
}

// rows returns a company's part of the sheet of meters, and its sheet of invented results.
func (c Company) rows(place int, from string) (meters, results [][]string) {
	results = [][]string{{"Meter", "Customer", "Delivered (kWh)", "Connections"}}
	for i := 1; i <= fundMeters; i++ {
		id, customer := fmt.Sprintf("%s-%04d", c.Name, i), fmt.Sprint("Household ", place*fundMeters+i)
		delivered := fmt.Sprintf("%d.%d", 8+(i*37+place*11)%50, i%10)
		meters = append(meters, []string{id, "mwh", c.Name, "grant", "2kW", "1h", "6", from, "0", ""})
		results = append(results, []string{id, customer, delivered, ""})
		if i <= fundHouses {
			meters = append(meters, []string{id + "-house", "connections", c.Name, "grant", "1", "1h", "0", from, "0", "1"})
			results = append(results, []string{id + "-house", customer, "", "1"})
		}
	}
	return meters, results
}

// fund is the sandbox of a fund, with sheets for one month.
type fund struct{ month string }

func (fund) committee() Committee { return FundCommittee() }

// The person plays the verifier. An agent would sign the verdict before her.
func (fund) agents() []string { return nil }

func (fund) people() string { return "companies sola, kivu, mwanga; payer grant; verifier vera" }

func (f fund) populate(ctx context.Context, sh Shell) error { return AddCompanies(ctx, sh, f.month) }

func (f fund) nextSteps(ctx context.Context, sh Shell, node *client.Client) (steps, error) {
	claims, err := client.ReadAll(ctx, node, api.GetClaims, url.Values{"month": {f.month}})
	if err != nil {
		return steps{}, err
	}
	for _, c := range Companies() {
		if slices.ContainsFunc(claims, func(made api.Claim) bool { return made.Provider == c.Name }) {
			continue
		}
		sheet, verifier := sh.unusedName("check", ".csv"), sh.newestKey("vera")
		return steps{"Then claim a month as a company, and check it as the verifier:", []string{
			fmt.Sprintf("claim submit %s.csv --month %s --key %s", c.Name, f.month, sh.newestKey(c.Name)),
			fmt.Sprintf("claim sheet --month %s --out %s --key %s", f.month, sheet, verifier),
			fmt.Sprintf("claim sign %s --key %s", sheet, verifier),
		}}, nil
	}
	return steps{"Then see who must act next:", []string{"claim list", "claim show grant/sola/" + f.month, "agreement list"}}, nil
}
