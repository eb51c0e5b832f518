package cli

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"
)

// A group is a part of a long list of commands in the help. The categories of the library are not
// used, since it sorts them by name.
type group struct{ title, commands string }

var nounGroups = []group{
	{"GETTING STARTED", "dev demo use key status explain open help completion version"},
	{"PROVIDERS AND PAYERS", "claim energy mapping storage compute ad reading settle settlements statement dispute"},
	{"ORACLES", "oracle"},
	{"ADMINS: MEMBERS AND MARKETS", "provider payer admin auditor rename agreement meter market governor"},
	{"ADMINS: MONEY", "deposit treasury gov accounts account asset"},
	{"ADMINS: SIGNING TOGETHER", "command sign submit"},
	{"OPERATORS", "node genesis serve readiness watch backup recover rules witness migrate bench"},
	{"AUDITORS AND PROGRAMS", "receipt policy evidence audit mirror token"},
}

var treasuryGroups = []group{
	{"PROPOSERS AND VOTERS", "example submit amend open cancel vote queue execute"},
	{"FOLLOWING A PAYMENT", "list status show timeline"},
	{"PROVIDERS AND PAYERS", "withdraw cancel-withdrawal withdrawals"},
	{"ADMINS: STOPPING PAYMENTS", "veto rollback pause unpause"},
	{"ADMINS: BANK TRANSFERS", "payouts payout record-payout recall debit"},
	{"ADMINS: RULES AND RECIPIENTS", "rules set-rules set-house budget payees set-payee"},
	{"ACCOUNTANTS AND AUDITORS", "balance summary export reconcile"},
}

// addGroups gives the long lists of commands their groups.
func addGroups(app *cli.App) {
	app.CustomAppHelpTemplate = groupedHelp(app.Commands, nounGroups)
	for _, c := range []*cli.Command{app.Command("treasury"), app.Command("gov").Command("treasury")} {
		c.CustomHelpTemplate = groupedHelp(c.Subcommands, treasuryGroups)
	}
}

// groupedHelp returns the template of a help with groups. It suits the program and a noun.
func groupedHelp(commands []*cli.Command, groups []group) string {
	width := 0
	for _, name := range namesOf(commands) {
		width = max(width, len(name))
	}
	var list strings.Builder
	for _, g := range groups {
		fmt.Fprintf(&list, "\n%s\n", g.title)
		for name := range strings.FieldsSeq(g.commands) {
			if c := commandNamed(commands, name); c != nil {
				fmt.Fprintf(&list, "   %-*s  %s\n", width, name, c.Usage)
			}
		}
	}
	return `NAME:
   {{template "helpNameTemplate" .}}

USAGE:
   {{template "usageTemplate" .}}

DESCRIPTION:
   {{template "descriptionTemplate" .}}

COMMANDS:
` + list.String() + `
OPTIONS:{{template "visibleFlagTemplate" .}}
`
}
