package treasury

import (
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// treasuryRuleCommands change the voters, the rules and the payees.
func treasuryRuleCommands() []*cli.Command {
	return []*cli.Command{
		{
			Name: "set-house", Usage: "set or remove a house, a group of voters with its own quorum",
			Description: `Members are admins or oracles. Without --member the house is removed. Open votes keep
the houses that existed when they started.

   tallyvault treasury set-house --house builders --member ann=2 --member olga=1 \
      --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
			Flags: signing.ThresholdFlags(
				&cli.StringFlag{Name: "house", Value: genesis.Operators, Usage: "`NAME` of the house"},
				&cli.StringSliceFlag{Name: "member", Usage: "voter `PRINCIPAL=WEIGHT`, repeatable"},
			),
			Action: setHouse,
		},
		{
			Name: "set-rules", Usage: "replace the treasury's deadlines, limits and other rules", ArgsUsage: "FILE",
			Description: `FILE is JSON, as "tallyvault treasury example rules" prints it; "-" reads standard input.
Open disbursements keep the rules under which they were opened. The new rules take effect with the
last signature, or after the admins' delay if they have one: "tallyvault admin rules" shows it, and
any admin can veto the change until then.
` + durationsHelp + `

   tallyvault treasury set-rules rules.json --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
			Flags:  signing.ThresholdFlags(),
			Action: setRules,
		},
		{
			Name: "set-payee", Usage: "register or remove an external payee and its bank account", ArgsUsage: "NAME",
			Description: `A payment to payee/NAME requires this registration, and must state the same bank account. A bank
account belongs to one payee, because limits count all payments to a payee. The comparison
ignores spaces, dashes and any name beside an IBAN. Without --address the payee is removed.

   tallyvault treasury set-payee acme --address "Acme GmbH, AT61 1904 3002 3457 3201" \
      --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
			Flags:  signing.ThresholdFlags(&cli.StringFlag{Name: "address", Usage: "bank account or another payment address, as `TEXT`"}),
			Action: setPayee,
		},
	}
}

func setPayee(c *cli.Context) error {
	name := strings.TrimPrefix(c.Args().First(), "payee/")
	return signing.RunThreshold(c, "set_payee", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.SetPayee{ThresholdHeader: h, Payee: name, Address: c.String("address")}, nil
	})
}

func setHouse(c *cli.Context) error {
	h := genesis.House{House: c.String("house")}
	for _, text := range c.StringSlice("member") {
		m, err := parseMember(text)
		if err != nil {
			return err
		}
		h.Members = append(h.Members, m)
	}
	sortMembers(h.Members)
	return signing.RunThreshold(c, "set_house", func(t fsm.ThresholdHeader) (any, error) {
		return fsm.SetHouse{ThresholdHeader: t, House: h}, nil
	})
}

func setRules(c *cli.Context) error {
	rules, err := readRules(c, c.Args().First(), nil)
	if err != nil {
		return err
	}
	return signing.RunThreshold(c, "set_treasury", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.SetTreasury{ThresholdHeader: h, Treasury: rules}, nil
	})
}

func readRules(c *cli.Context, path string, g *genesis.Genesis) (rules genesis.Treasury, err error) {
	text, err := readWithEpochs(c, path, g)
	if err != nil {
		return rules, err
	}
	if err := strict.Decode(text, &rules); err != nil {
		return rules, shell.Usage("%s does not contain treasury rules: %v", path, err)
	}
	return rules, nil
}

// parseMember reads PRINCIPAL=WEIGHT.
func parseMember(text string) (m genesis.Member, err error) {
	name, number, ok := strings.Cut(text, "=")
	m.Principal = name
	if ok {
		m.Weight, err = strconv.ParseUint(number, 10, 64)
	}
	if !ok || err != nil || m.Weight == 0 {
		return m, shell.Usage("%q: want PRINCIPAL=WEIGHT, such as ann=2", text)
	}
	return m, nil
}

func sortMembers(members []genesis.Member) {
	slices.SortFunc(members, func(a, b genesis.Member) int { return strings.Compare(a.Principal, b.Principal) })
}

// RuleFlags are the treasury flags of genesis create.
func RuleFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "treasury", Usage: "`FILE` with the treasury's rules, as \"tallyvault treasury example rules\" prints them (default: those of the profile)"},
		&cli.StringSliceFlag{Name: "house", Usage: "voter on disbursements, `HOUSE:PRINCIPAL=WEIGHT`, repeatable (default: all admins, in the house operators)"},
		&cli.BoolFlag{Name: "short-treasury-windows", Usage: "allow treasury windows of less than a day in production"},
	}
}

// ApplyRuleFlags sets the values of these flags in a genesis.
func ApplyRuleFlags(c *cli.Context, g *genesis.Genesis) error {
	g.ShortTreasuryWindows = c.Bool("short-treasury-windows")
	if c.IsSet("treasury") {
		rules, err := readRules(c, c.String("treasury"), g)
		if err != nil {
			return err
		}
		g.Treasury = &rules
	}
	for _, text := range c.StringSlice("house") {
		name, rest, ok := strings.Cut(text, ":")
		m, err := parseMember(rest)
		if !ok || err != nil {
			return shell.Usage("--house %q: want HOUSE:PRINCIPAL=WEIGHT, such as builders:ann=2", text)
		}
		i := slices.IndexFunc(g.Houses, func(h genesis.House) bool { return h.House == name })
		if i < 0 {
			i = len(g.Houses)
			g.Houses = append(g.Houses, genesis.House{House: name})
		}
		g.Houses[i].Members = append(g.Houses[i].Members, m)
	}
	for _, h := range g.Houses {
		sortMembers(h.Members)
	}
	return nil
}
