package agreement

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/client"
)

// AccountCommand returns the noun account.
func AccountCommand() *cli.Command {
	list := shell.ListCommand("list", "the bank accounts of providers and payers", "tallyvault account list", nil, fetchAccounts,
		words.Table{Header: []string{"owner", "role", "account", "waiting change"}, Prose: "waiting change", Optional: []string{"role"}, Empty: "No bank accounts to list."},
		func(a account) []string {
			return []string{phrase.Called(a.DisplayName, a.Principal), a.Role, cmp.Or(a.Address, none), cmp.Or(a.change(), "-")}
		})
	return &cli.Command{
		Name:  "account",
		Usage: "manage the bank accounts of providers and payers",
		Description: `With a registered account, the cluster refuses to pay its owner at any other account. For the
balances in the ledger, see "tallyvault accounts".`,
		Subcommands: []*cli.Command{accountSetCommand(), accountRemoveCommand(), accountShowCommand(), list},
	}
}

func accountSetCommand() *cli.Command {
	return &cli.Command{
		Name:      "set",
		Usage:     "set the bank account of a provider or a payer",
		ArgsUsage: "NAME|SHEET [ADDRESS]",
		Description: `ADDRESS is the holder and the IBAN, or another payment address. Confirm it with its owner over a
second channel. If the admins have a delay, the change waits for it, and any admin can veto it.
SHEET is a CSV or xlsx file with the columns principal and account.

   tallyvault account set sola "Sola Ltd, AT61 1904 3002 3457 3201" --key ann.key --post
   tallyvault account set accounts.csv --key ann.key --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(),
		Action: planned(func(_ context.Context, p *plan) (err error) {
			rows := []row{accountRow(p.c, p.c.Args().Get(1))}
			if name := rows[0].cells[providerCell]; !rows[0].has(accountCell) && (p.c.NArg() > 1 || p.roles[name] != "") {
				return shell.Usage("ADDRESS is missing: pass the holder and the IBAN of %s, in quotation marks", name)
			} else if p.c.NArg() == 1 {
				rows, err = p.readSheet(providerCell, accountCell)
			}
			p.addAccounts(rows)
			return err
		}),
	}
}

func accountRemoveCommand() *cli.Command {
	return &cli.Command{
		Name:      "remove",
		Usage:     "remove the bank account of a provider or a payer",
		ArgsUsage: "NAME",
		Description: `Afterwards any key of NAME with the withdraw scope can withdraw to any account.

   tallyvault account remove sola --key ann.key --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(),
		Action: planned(func(_ context.Context, p *plan) error {
			p.addAccounts([]row{accountRow(p.c, none)})
			return nil
		}),
	}
}

func accountRow(c *cli.Context, address string) row {
	r := flagRow(c)
	r.cells[providerCell], r.cells[accountCell] = ownerOf(c), strings.TrimSpace(address)
	return r
}

// ownerOf returns the principal in the first argument, which may also be its account in the ledger.
func ownerOf(c *cli.Context) string {
	return strings.TrimPrefix(strings.TrimPrefix(c.Args().First(), "provider/"), "payer/")
}

func (p *plan) addAccounts(rows []row) {
	for _, own := range groupRows(rows, providerCell) {
		r, _ := p.commonCell(own, accountCell)
		p.checkParty(r, providerCell, genesis.RoleProvider, genesis.RolePayer)
		p.addAccount(r)
	}
}

// addAccount plans the account of a row, unless the cluster has it already.
func (p *plan) addAccount(r row) {
	b := &fsm.SetAccount{Principal: r.cells[providerCell], Address: strings.Join(strings.Fields(r.cells[accountCell]), " ")}
	if r.is(accountCell, none) {
		b.Address = ""
	}
	switch flaw, old := fsm.CheckForm(&fsm.SetAccount{Principal: "p", Address: b.Address}, nil), p.accounts[b.Principal]; {
	case flaw != nil:
		p.problem(row{r.line, nil}, accountCell, "%s", words.Flaw(flaw))
	case claim.IsMistyped(b.Address):
		p.problem(r, accountCell, "the IBAN has a typing error: compare it with a letter of the bank")
	case old.Waiting != nil && b.Address == old.Address && b.Address != old.Waiting.Address:
		p.problem(r, accountCell, "this is in force, but the account of %s becomes: %s. One admin can stop that: tallyvault command veto %s --reason TEXT",
			b.Principal, old.change(), phrase.Quote(fmt.Sprintf("%.12s", old.Waiting.Command)))
	case p.node != nil && b.Address == old.Address, old.Waiting != nil && b.Address == old.Waiting.Address: // the delay would begin anew
		if p.unchanged[accountStep]++; old.Waiting != nil {
			p.warn("Unless an admin vetoes it, the account of %s becomes: %s", b.Principal, old.change())
		}
	default:
		p.payloads[accountStep] = append(p.payloads[accountStep], b)
	}
}

// account is the bank account of a provider or a payer.
type account struct {
	Principal   string  `json:"principal"`
	DisplayName string  `json:"display_name,omitempty"`
	Role        string  `json:"role"`
	Address     string  `json:"address"` // empty if none is registered
	Waiting     *change `json:"waiting,omitempty"`
}

// change is a new account that waits for the admins' delay.
type change struct {
	Address string `json:"address"` // empty for a removal
	Command string `json:"command"` // its id
	DueAt   int64  `json:"due_at"`
}

func (a account) change() string {
	if a.Waiting == nil {
		return ""
	}
	return fmt.Sprintf("%s, from about %s on (command %.12s)", cmp.Or(a.Waiting.Address, none), words.Time(a.Waiting.DueAt), a.Waiting.Command)
}

// fetchAccounts returns the providers and payers that the key may read, also those without an account.
func fetchAccounts(ctx context.Context, _ *cli.Context, node *client.Client) ([]account, error) {
	ledger, err := shell.FetchAccounts(ctx, node)
	if err != nil {
		return nil, err
	}
	rules, err := review.ReadAdminRules(ctx, node)
	if err != nil {
		return nil, err
	}
	changes := map[string]*change{}
	for i, parsed := range review.Waiting(rules) {
		if b, is := parsed.Body().(*fsm.SetAccount); is {
			changes[b.Principal] = &change{b.Address, rules.Waiting[i].ID, rules.Waiting[i].DueAt}
		}
	}
	list := []account{}
	for _, a := range ledger {
		if role, name, _ := strings.Cut(a.Account, "/"); (role == genesis.RoleProvider || role == genesis.RolePayer) && !strings.Contains(name, "/") {
			list = append(list, account{name, a.DisplayName, role, a.PayoutAddress, changes[name]})
		}
	}
	return list, nil
}

func accountShowCommand() *cli.Command {
	return &cli.Command{
		Name:        "show",
		Usage:       "show a registered bank account and any pending change",
		ArgsUsage:   "NAME",
		Description: "   tallyvault account show sola --key sola.key --genesis genesis.json",
		Flags:       append([]cli.Flag{shell.ReaderKeyFlag(), shell.StaleFlag(), shell.JSONFlag()}, shell.ClusterFlags()...),
		Action: shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
			list, err := fetchAccounts(ctx, c, node)
			at := slices.IndexFunc(list, func(a account) bool { return a.Principal == ownerOf(c) })
			if at < 0 {
				return cmp.Or(err, fmt.Errorf("there is no provider or payer %q that this key may read: tallyvault account list", ownerOf(c)))
			}
			a := list[at]
			text := fmt.Sprintf("%s has no registered account, so a withdrawal can name any.\n", phrase.Called(a.DisplayName, a.Principal))
			if a.Address != "" {
				text = fmt.Sprintf("%s is paid only to: %s\n", phrase.Called(a.DisplayName, a.Principal), a.Address)
			}
			if a.Waiting != nil {
				text += "Unless an admin vetoes it, the account becomes: " + a.change() + "\n"
			}
			return shell.PrintProse(c, a, text)
		}),
	}
}
