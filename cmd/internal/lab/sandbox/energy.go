package sandbox

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/deploy/examples"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/agent"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// energy is the usual sandbox: the provider sunny has a solar roof, and the payer city buys its energy.
type energy struct{}

func (energy) committee() Committee {
	return Committee{
		organisations: []organisation{
			{name: "node-a", admin: "ann", oracle: "olga", payer: "city"},
			{name: "node-b", admin: "ben", oracle: "omar"},
			{name: "node-c", admin: "cleo", oracle: "oda"},
		},
		flags: "--name sandbox --oracle-weight olga=1 --oracle-weight omar=1 --oracle-weight oda=1",
	}
}

func (energy) agents() []string { return []string{"olga", "omar", "oda"} }

func (energy) people() string {
	return "provider sunny; payer city; oracles olga, omar, oda (agents vote)"
}

func (energy) populate(ctx context.Context, sh Shell) error {
	// An old baseline leaves room for readings of the past, and no node reports such a meter as silent.
	earlier := time.Now().AddDate(0, 0, -40).UTC().Format(time.RFC3339)
	return sh.Run(ctx,
		"key new --principal sunny --role provider --out sunny.key",
		"provider register sunny.json"+BothAdmins,
		"deposit --account payer/city --amount 100000.00 --reference sandbox-city"+BothAdmins,
		// People type readings seconds apart. That needs a short interval, and a meter that counts a few kWh in it.
		"meter register --meter roof-1 --provider sunny --payer city --capacity 10000 --interval 1s --decimals 3"+BothAdmins,
		"energy submit-reading --key sunny.key --meter roof-1 --register 1000 --wait-closed --measured-at "+earlier,
	)
}

// suggestedGrowth is 3.5 kWh, in the steps of the meter's register.
const suggestedGrowth = 3500

func (energy) nextSteps(ctx context.Context, sh Shell, node *client.Client) (steps, error) {
	markets, err := client.Read(ctx, node, api.GetMarkets, nil)
	if err != nil {
		return steps{}, err
	}
	meters, err := client.ReadAll(ctx, node, api.GetMeters, url.Values{"market": {"energy"}, "provider": {"sunny"}})
	if err != nil {
		return steps{}, err
	}
	i := slices.IndexFunc(markets.Markets, func(m api.Market) bool { return m.Market == "energy" })
	k := slices.IndexFunc(meters, func(m api.Meter) bool { return m.Meter == "roof-1" })
	if i < 0 || k < 0 {
		return lookAround(), nil
	}
	market, meter := markets.Markets[i], meters[k]
	last := cmp.Or(meter.Newest, meter.Base)
	if last == nil || meter.Until != 0 {
		return lookAround(), nil
	}
	register := strings.ReplaceAll(phrase.Decimal(uint64(last.Register)+suggestedGrowth, meter.Decimals), ",", "")
	number := market.LastReading + 1
	file := sh.unusedName(fmt.Sprint("reading-", number), ".tlog-proof")
	return steps{"Then submit a reading, and verify its receipt:", []string{
		fmt.Sprintf("energy submit-reading --meter roof-1 --register %s --key %s --wait-closed", register, sh.newestKey("sunny")),
		fmt.Sprintf("receipt get --reading %d --out %s", number, file),
		"receipt verify " + file,
	}}, nil
}

// AnyMeter returns the example policy basic. In the markets that it lacks, an agent judges every meter by
// its registered capacity.
func AnyMeter(markets []genesis.Market) agent.Policy {
	text, _ := examples.Files.ReadFile("oracle_policy.json") // ParsePolicy reports an empty text
	example, err := agent.ParsePolicy(text)
	if err != nil {
		panic(fmt.Sprintf("sandbox: the embedded example policy is invalid: %v", err))
	}
	policy := agent.Policy{Comment: example.Comment, Default: example.Default}
	for _, m := range markets {
		if slices.Contains(example.Markets(), m.Market) {
			policy.Rules = append(policy.Rules, example.Rules...)
		} else {
			policy.Rules = append(policy.Rules, agent.Rule{Market: m.Market, Meter: "*"})
		}
	}
	return policy
}
