package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// RemoveCommand ends all keys of a principal of a role, and its votes.
func RemoveCommand(role string) *cli.Command {
	more := map[string]string{
		genesis.RoleAdmin:    "Another command removes the admin from each house of the treasury. Enough admins must remain.\nA posted removal, or a posted change to these houses, must be decided first.",
		genesis.RoleOracle:   "Further commands remove the oracle from each house of the treasury, and set its weights to 0.",
		genesis.RoleProvider: "Its money stays its own, and the admins can pay it to its registered account.",
		genesis.RolePayer:    "Its money stays its own, and still pays for readings until its meters are retired.",
		genesis.RoleAuditor:  "Backups and monitoring that use one of these keys need another one.",
	}[role]
	return &cli.Command{
		Name: "remove", Usage: fmt.Sprintf("remove %s by revoking all its keys", article(role)), ArgsUsage: "NAME",
		Description: fmt.Sprintf(`Revokes all keys immediately, including paper keys and keys created while the admins sign.
%s
The name and its records stay, and "tallyvault key register" readmits it. If some steps remain,
run the same command again.

   tallyvault %s remove NAME --key ann.key --genesis genesis.json --post`, more, role) + signing.ThresholdHelp,
		Flags:  signing.ThresholdFlags(),
		Before: shell.Needs("genesis"),
		Action: func(c *cli.Context) error {
			r := removal{name: strings.TrimPrefix(c.Args().First(), role+"/"), role: role}
			if err := shell.Connected(r.plan)(c); err != nil {
				return err
			}
			return r.run(c)
		},
	}
}

// removal has the commands that remove a principal.
type removal struct {
	name, role  string
	revocations int                    // 1 if a key is valid
	houses      []genesis.House        // without the principal
	weights     []genesis.OracleWeight // all zero
}

// plan finds the commands, and describes what stays behind.
func (r *removal) plan(ctx context.Context, c *cli.Context, node *client.Client) error {
	keys, err := shell.FetchKeys(ctx, node, url.Values{"principal": {r.name}})
	switch {
	case err != nil:
		return fmt.Errorf("requesting the keys of %s: %w", r.name, err)
	case len(keys) == 0:
		return shell.WithAdvice(fmt.Errorf("this key finds no %s %q", r.role, r.name), "Check the name: tallyvault %s list.", r.role)
	case keys[0].Role != r.role:
		return shell.Usage("%s is %s: tallyvault %s remove %s --post", r.name, article(keys[0].Role), keys[0].Role, phrase.Quote(r.name))
	}
	if slices.ContainsFunc(keys, func(k api.Key) bool { return k.Live }) {
		r.revocations = 1
	}
	for _, path := range c.StringSlice("key") {
		key, err := shell.ReadKey(c, path)
		if err != nil {
			return err
		}
		// The later commands would lose this signature.
		if slices.ContainsFunc(keys, func(k api.Key) bool { return k.Key == envelope.KeyID(key.ID()).String() }) {
			return shell.Usage("%s is a key of %s: the admins who stay must sign the removal", path, r.name)
		}
	}
	switch r.role {
	case genesis.RoleAdmin:
		return r.planHouses(ctx, node)
	case genesis.RoleOracle:
		return errors.Join(r.planHouses(ctx, node), r.planWeights(ctx, node))
	}
	return nil
}

func (r *removal) planHouses(ctx context.Context, node *client.Client) error {
	rules, err := client.Read(ctx, node, api.GetTreasuryRules, nil)
	for _, h := range rules.Houses {
		house := h.Parameters()
		house.Members = slices.DeleteFunc(house.Members, func(m genesis.Member) bool { return m.Principal == r.name })
		needed := slices.ContainsFunc(rules.Brackets, func(b api.TreasuryBracket) bool {
			return slices.ContainsFunc(b.Quorum, func(q api.HouseFloor) bool { return q.House == h.House })
		})
		switch {
		case len(house.Members) == len(h.Members):
			continue
		case len(house.Members) == 0 && needed:
			return shell.WithAdvice(fmt.Errorf("%s is the only member of the house %s, whose approval payments need", r.name, h.House),
				"Name a successor first: tallyvault treasury set-house --house %s --member NAME=1 --post. To revoke a key immediately: tallyvault key revoke KEY --post.", phrase.Quote(h.House))
		}
		r.houses = append(r.houses, house)
	}
	return cmp.Or(err, r.checkPosted(ctx, node))
}

// checkPosted refuses while a posted command removes an admin or changes one of the houses. Each set_house names all
// members, so the later one would undo the other. The leaver's own commands cannot hold up her removal.
func (r *removal) checkPosted(ctx context.Context, node *client.Client) error {
	rules, err := review.ReadAdminRules(ctx, node)
	if err != nil {
		return err
	}
	posted, err := review.Posted(ctx, node, fsm.TypeRevokePrincipal, fsm.TypeSetHouse)
	if err != nil {
		return fmt.Errorf("reading the posted commands: %w", err)
	}
	for p, parsed := range posted {
		var effect string
		switch b := parsed.Body().(type) {
		case *fsm.RevokePrincipal:
			if r.role == genesis.RoleAdmin && slices.Contains(rules.Admins, b.Principal) {
				effect = "removes the admin " + b.Principal
			}
		case *fsm.SetHouse:
			if slices.ContainsFunc(r.houses, func(h genesis.House) bool { return h.House == b.House.House }) {
				effect = "changes the house " + b.House.House
			}
		}
		if id := review.ShortID(p.Command); effect != "" && !slices.Equal(p.Signers, []string{r.name}) {
			return shell.WithAdvice(fmt.Errorf("the posted command %s %s, and must be decided first", id, effect),
				"Nothing was signed. Have it approved, or declined by its signers: tallyvault command show %s. To revoke a key immediately: tallyvault key revoke KEY --post.", phrase.Quote(id))
		}
	}
	return nil
}

func (r *removal) planWeights(ctx context.Context, node *client.Client) error {
	markets, err := shell.FetchMarkets(ctx, node)
	for _, m := range markets {
		if slices.ContainsFunc(m.Oracles, func(o api.OracleWeight) bool { return o.Oracle == r.name }) {
			r.weights = append(r.weights, genesis.OracleWeight{Market: m.Market, Oracle: r.name})
		}
	}
	return err
}

// run signs the commands. The revocation is the first, since the cluster may refuse it.
func (r *removal) run(c *cli.Context) error {
	if r.revocations+len(r.houses)+len(r.weights) == 0 {
		return shell.WithAdvice(fmt.Errorf("%s %s is removed already", r.role, r.name), "tallyvault key register gives it a new key.")
	}
	return signing.RunSteps(c, []signing.Step{
		{Command: "revoke_principal", Title: "keys", N: r.revocations, Build: func(_ int, h fsm.ThresholdHeader) any {
			return fsm.RevokePrincipal{ThresholdHeader: h, Principal: r.name}
		}},
		{Command: "set_house", Title: "houses", N: len(r.houses), Build: func(i int, h fsm.ThresholdHeader) any {
			return fsm.SetHouse{ThresholdHeader: h, House: r.houses[i]}
		}},
		{Command: "set_oracle_weight", Title: "weights", N: len(r.weights), Build: func(i int, h fsm.ThresholdHeader) any {
			return fsm.SetOracleWeight{ThresholdHeader: h, OracleWeight: r.weights[i]}
		}},
	})
}
