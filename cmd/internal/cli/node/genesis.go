package node

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/committee"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/market"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/treasury"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/founding"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func GenesisCommand() *cli.Command {
	return &cli.Command{
		Name:  "genesis",
		Usage: "bootstrap a cluster: create, verify and sign its genesis",
		Description: `The genesis is the file from which a new cluster is bootstrapped. One operator creates it from
the public files of all nodes and people. Every operator then reads its summary, compares the
short hash with the others by telephone, and signs. The genesis is valid once all nodes have
signed it. When the nodes run, the admins activate the latest protocol version.

   tallyvault genesis create --help
   tallyvault genesis verify genesis.json
   tallyvault genesis sign genesis.json --dir /var/lib/tallyvault
   tallyvault genesis merge from-a.json from-b.json --out genesis.json
   tallyvault rules raise --newest --key ann.key --genesis genesis.json --post`,
		Subcommands: []*cli.Command{genesisCreateCommand(), genesisVerifyCommand(), genesisSignCommand(), genesisMergeCommand(), genesisFollowCommand()},
	}
}

func genesisCreateCommand() *cli.Command {
	return &cli.Command{
		Name:      "create",
		Usage:     "create the genesis that bootstraps a new cluster",
		ArgsUsage: "[FILE...]",
		Description: `Creates the unsigned genesis that bootstraps a cluster. It also generates the journal's signing
key, encrypts it for every node, and keeps no copy.

The profile sets the length of all windows, such as the dispute window: seconds (demo),
minutes (trial, for people who type the commands) or at least a day (production). The profile
custom allows any length.

The cluster starts with the markets energy, storage, compute and ad, with default units and
prices. Flags such as --unit-price change the market that --market selects. With a new ID,
--market adds a market. --for-series prepares it for prices that vary by the quarter hour. A
market accepts readings once an oracle has a weight in it. The output lists the markets that go
live, their prices, and how many oracles may be offline in each.

A price is never rounded. For one that is finer than the currency, let the market count in MWh:
--unit MWh --unit-price 0.0812/kWh.

Amounts are in euros, with two decimal places. The --asset flags, such as --asset-symbol, set
another currency. The number of decimal places can never change.

Use three admins with a threshold of two, so that they can decide while one is away. Each
should have a second key on paper (tallyvault key new --paper), because keys often get lost.

   tallyvault genesis create --name north --profile production \
      --node a.json --node b.json --node c.json \
      --principal alice.json --principal bob.json --principal carol.json \
      --principal oracle-a.json --oracle-weight oracle-a=1 \
      --principal oracle-b.json --oracle-weight oracle-b=1 \
      --principal oracle-c.json --oracle-weight oracle-c=1 \
      --admin-threshold 2 --market energy --unit-price 0.25 \
      --out genesis.json

Three nodes have --faulty 0. Five can have 1, and seven 2.

` + committee.FaultyHelp() + `
Each FILE is the public file of a node or a person. The preset fund creates the markets mwh and
connections instead, for monthly claims: agreements set all prices, and every oracle has
weight 1. Verifying, contesting and deciding each have 14 days. In the profile trial,
contesting and deciding have minutes.

   tallyvault genesis create --name minigrids --preset fund \
      --asset-symbol USD --out genesis.json fund/node.json fund/ann.json`,
		Flags: append(append([]cli.Flag{
			&cli.StringFlag{Name: "name", Usage: "`NAME` of the cluster"},
			shell.ChoiceFlag(cli.StringFlag{Name: "profile", Value: genesis.ProfileProduction, Usage: "`PROFILE` that sets the length of all windows"},
				genesis.ProfileDemo, genesis.ProfileTrial, genesis.ProfileProduction, genesis.ProfileCustom),
			shell.ChoiceFlag(cli.StringFlag{Name: "preset", Usage: "`PRESET` whose markets replace the default four"}, "fund"),
			&cli.StringSliceFlag{Name: "node", Usage: "node `FILE` (node.json), repeatable"},
			&cli.StringSliceFlag{Name: "principal-file", Aliases: []string{"principal"}, Usage: "public key `FILE` of a person or a device, repeatable"},
			&cli.StringSliceFlag{Name: "oracle-weight", Usage: "voting weight of an oracle, `[MARKET:]ORACLE=WEIGHT`, repeatable (without MARKET: in every market)"},
			&cli.UintFlag{Name: "admin-threshold", Usage: "number of admins who must sign a change of the cluster (default: 2 of three or more, otherwise 1)"},
			&cli.UintFlag{Name: "faulty", Usage: "number of Byzantine nodes to tolerate (default: the maximum; the output compares the choices)"},
			&cli.StringFlag{Name: "market", Value: "energy", Usage: "`ID` of the market that the market flags change or add"},
			&cli.BoolFlag{Name: "public-records", Usage: "let anybody read all readings, balances and payees without a key, permanently"},
			shell.OutFlag("the unsigned genesis"), shell.TypedJSONFlag(),
		}, slices.Concat(market.FoundingAssetFlags(), treasury.RuleFlags(), market.BlockFlags())...), market.RowFlags()...),
		Before: shell.NeedsAnd(func(c *cli.Context) error {
			if c.Args().Present() {
				return nil
			}
			return shell.RequireFlags(c, "node", "principal-file")
		}, "name"),
		Action: genesisCreate,
	}
}

func genesisCreate(c *cli.Context) error {
	plan, err := foundingPlan(c)
	if err != nil {
		return err
	}
	s, err := founding.Assemble(plan, time.Now(), rand.Reader)
	if err != nil {
		return fmt.Errorf("assembling the genesis: %w", err)
	}
	shell.PrintMessage(c, "%s%s\nNext: every operator runs tallyvault genesis verify and tallyvault genesis sign.\n%s", s.Summary(), founding.Advice(s), founding.LastSteps(s))
	return writeDocument(c, s.Envelope.JSON(), genesisFileOf(c.String("out"), s))
}

func foundingPlan(c *cli.Context) (p founding.Plan, err error) {
	p.Name = c.String("name")
	if p.Preset, err = genesis.Preset(c.String("profile")); err != nil {
		return p, shell.Usage("%v", err)
	}
	if err := market.ApplyTimeFlags(c, &p.Preset); err != nil {
		return p, err
	}
	p.Preset.PublicRecords = c.Bool("public-records")
	if p.Preset.Asset, err = market.TypedAsset(c, "asset-"); err != nil {
		return p, err
	}
	if err := chooseMarkets(c, &p.Preset); err != nil {
		return p, err
	}
	if err := treasury.ApplyRuleFlags(c, &p.Preset); err != nil {
		return p, err
	}
	p.Faulty = committee.Faulty(c)
	if err := readMembers(c, &p); err != nil {
		return p, err
	}
	p.AdminThreshold = founding.DefaultThreshold(p.Principals)
	if c.IsSet("admin-threshold") {
		p.AdminThreshold = market.ClampUint32(c.Uint("admin-threshold"))
	}
	texts := c.StringSlice("oracle-weight")
	for _, founder := range p.Principals {
		if founder.Role == genesis.RoleOracle && c.IsSet("preset") && !c.IsSet("oracle-weight") {
			texts = append(texts, founder.Principal+"=1")
		}
	}
	for _, text := range texts {
		weights, err := parseWeight(text, p.Preset.Markets)
		if err != nil {
			return p, err
		}
		p.OracleWeights = append(p.OracleWeights, weights...)
	}
	return p, nil
}

// readMembers adds the nodes and the people of the flags and of the arguments.
func readMembers(c *cli.Context, p *founding.Plan) error {
	nodes, people := c.StringSlice("node"), c.StringSlice("principal-file")
	for _, path := range c.Args().Slice() {
		if _, err := publickey.ReadFile(path); err == nil {
			people = append(people, path)
		} else {
			nodes = append(nodes, path)
		}
	}
	for _, path := range nodes {
		n, err := nodedir.ReadNodeFile(path)
		if err != nil {
			return fmt.Errorf("reading a node file: %w", err)
		}
		p.Nodes = append(p.Nodes, n)
	}
	for _, path := range people {
		s, err := publickey.ReadFile(path)
		if err != nil {
			return err
		}
		founder, err := s.Founder()
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		p.Principals = append(p.Principals, founder)
	}
	return nil
}

// chooseMarkets applies --preset, and the flags for a market. Without --market, they change all markets of a preset.
func chooseMarkets(c *cli.Context, g *genesis.Genesis) error {
	if !c.IsSet("preset") {
		return changeMarket(c, g)
	}
	if _, err := shell.Choice(c, "preset"); err != nil {
		return err
	}
	energy := founding.FundEnergy(g)
	if c.IsSet("market") {
		g.Markets = founding.FundMarkets(energy)
		return changeMarket(c, g)
	}
	err := market.ApplyFoundingFlags(c, &energy, g)
	g.Markets = founding.FundMarkets(energy)
	return err
}

// changeMarket applies the flags for a market to the one named by --market, and adds that if
// it is none of the preset ones.
func changeMarket(c *cli.Context, g *genesis.Genesis) error {
	id := c.String("market")
	i := slices.IndexFunc(g.Markets, func(m genesis.Market) bool { return m.Market == id })
	if i < 0 {
		row, err := market.NewRow(c, g.Profile, id)
		if err != nil {
			return err
		}
		i, g.Markets = len(g.Markets), append(g.Markets, row)
	}
	return market.ApplyFoundingFlags(c, &g.Markets[i], g)
}

// parseWeight parses the weight of an oracle in one market or, if it names none, in all.
func parseWeight(text string, markets []genesis.Market) ([]genesis.OracleWeight, error) {
	market, rest, one := strings.Cut(text, ":")
	if !one {
		rest = text
	}
	oracle, number, ok := strings.Cut(rest, "=")
	weight, err := strconv.ParseUint(number, 10, 64)
	if !ok || err != nil {
		return nil, shell.Usage("--oracle-weight %q: want MARKET:ORACLE=WEIGHT, such as energy:oracle-a=1, or ORACLE=WEIGHT", text)
	}
	if one {
		return []genesis.OracleWeight{{Market: market, Oracle: oracle, Weight: weight}}, nil
	}
	var all []genesis.OracleWeight
	for _, m := range markets {
		all = append(all, genesis.OracleWeight{Market: m.Market, Oracle: oracle, Weight: weight})
	}
	return all, nil
}

func genesisVerifyCommand() *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "summarize a genesis and check its signatures",
		ArgsUsage: "FILE",
		Description: `Shows the members, what any one or two of them can do, how many nodes must cosign, and
a short hash to compare with the other operators. An invalid signature is an error. A
missing one is listed, and is an error only with --complete. A genesis of release v0.1.0
must have all signatures.

   tallyvault genesis verify genesis.json
   tallyvault genesis verify --complete genesis.json`,
		Flags:  []cli.Flag{shell.JSONFlag(), &cli.BoolFlag{Name: "complete", Usage: "fail if a node has not signed yet"}},
		Action: genesisVerify,
	}
}

func genesisVerify(c *cli.Context) error {
	inForce, err := shell.ReadGenesisFile(c.Args().First())
	if older, ok := errors.AsType[*shell.OlderGenesisError](err); ok {
		return verifyOlderGenesis(c, older.File)
	}
	if err != nil {
		return err
	}
	s := inForce.Founding()
	if err := founding.CheckRules(s); err != nil {
		return err
	}
	list, err := founding.Signatures(s)
	if err != nil {
		return err
	}
	err = shell.PrintProse(c, genesisFacts(s, list), fmt.Sprintf("%s%s", s.Summary(), founding.Advice(s)))
	return errors.Join(err, checkSignatures(list, c.Bool("complete")), checkEras(c, inForce))
}

// checkEras checks the signatures of the eras that "genesis follow" has added to a file.
func checkEras(c *cli.Context, s *genesis.Signed) error {
	for _, e := range s.Eras() {
		if err := e.CheckSigned(); err != nil {
			return fmt.Errorf("era %d in the file: %w", e.Number, err)
		}
		shell.PrintMessage(c, "The file also has era %d, short hash %s: after a recovery, other nodes continued.\n", e.Number, e.ShortHash())
	}
	return nil
}

func checkSignatures(list []founding.Signature, complete bool) error {
	for _, v := range list {
		if v.Verdict == founding.Wrong {
			return shell.WithAdvice(fmt.Errorf("the signature of node %s does not match this genesis: the file was changed, or the signature was", v.Node),
				"Get the file from its author again, compare the short hash, and sign again.")
		}
	}
	for _, v := range list {
		if v.Verdict == founding.Missing && complete {
			return shell.WithAdvice(fmt.Errorf("node %s has not signed", v.Node), "Its operator must run tallyvault genesis sign.")
		}
	}
	return nil
}

// genesisSummary is the output of genesis verify --json.
type genesisSummary struct {
	Cluster   string `json:"cluster"`
	Hash      string `json:"hash"`
	ShortHash string `json:"short_hash"`
	Name      string `json:"name"`
	Profile   string `json:"profile"`
	Nodes     int    `json:"nodes"`
	Faulty    uint32 `json:"faulty"`
	Cosigners uint32 `json:"cosigners"`
	// PublicRecords means that nobody needs a key to read.
	PublicRecords bool `json:"public_records"`
	// SilentOracles is, by market, how many oracles may be silent, whichever they are.
	SilentOracles map[string]int    `json:"silent_oracles"`
	Signatures    map[string]string `json:"signatures"`
}

func genesisFacts(s *genesis.Signed, list []founding.Signature) genesisSummary {
	g := genesisSummary{
		Cluster: s.ClusterID(), Hash: hex.EncodeToString(s.Hash[:]), ShortHash: s.ShortHash(), Name: s.Name, Profile: s.Profile,
		Nodes: len(s.Nodes), Faulty: s.Faulty, Cosigners: s.Cosigners, PublicRecords: s.PublicRecords,
		SilentOracles: map[string]int{}, Signatures: map[string]string{},
	}
	for _, m := range s.Markets {
		g.SilentOracles[m.Market], _, _ = fsm.SilentOracles(m, s.OracleWeights) // founding.CheckRules has accepted the market
	}
	for _, v := range list {
		g.Signatures[v.Node] = string(v.Verdict)
	}
	return g
}
