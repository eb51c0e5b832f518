package cli

import (
	"strings"

	"github.com/urfave/cli/v2"
)

// A group is a part of a long list of commands in the help. The categories of the library are not
// used, since it sorts them by name.
type group struct {
	title string
	rows  []entry
}

// An entry is a row of the help: commands or a flag, and the summary.
type entry struct{ names, summary string }

// topGroups list all commands in the top-level help. Related commands share a row, so that it fits one screen.
var topGroups = []group{
	{"ORACLE", []entry{
		{"energy", "submit, import or stream meter readings"},
		{"oracle", "vote on readings, or run an agent that votes"},
		{"meter, reading", "manage meters; list open and rejected readings"},
		{"market, governor", "set prices and quorums; check go-live criteria"},
		{"settle, settlements", "settle readings early; list money in escrow"},
		{"dispute", "dispute a settlement, or decide a dispute"},
	}},
	{"TREASURY", []entry{
		{"treasury", "propose, vote on and pay disbursements; withdraw"},
		{"deposit", "record money that the bank received"},
		{"accounts, statement", "show ledger balances and monthly statements"},
		{"account, asset", "set bank accounts and the currency"},
		{"agreement, claim", "pay for monthly results under an agreement"},
	}},
	{"KEYS AND PRINCIPALS", []entry{
		{"key", "create, rotate, revoke and list signing keys"},
		{"use, token", "save your cluster and key; print an API token"},
		{"provider, payer", "register, list and remove providers and payers"},
		{"admin, auditor, rename", "manage admins, auditors and display names"},
		{"command, sign, submit", "approve multisig commands; sign and send files"},
	}},
	{"CLUSTER", []entry{
		{"dev, demo", "run a local sandbox, or a short demo"},
		{"node, genesis, serve", "bootstrap a committee; run and replace nodes"},
		{"status, explain", "show cluster health, or why something is waiting"},
		{"open, watch", "open the web UI; deliver alerts and events"},
		{"readiness, rules", "check for go-live; activate a protocol version"},
		{"backup, recover", "back up the journal; recover from a disaster"},
	}},
	{"AUDIT", []entry{
		{"receipt, policy", "get receipts and the trust policy; verify offline"},
		{"audit, evidence", "replay the journal; verify evidence against a node"},
		{"witness, mirror", "add outside cosigners; publish the journal's hashes"},
	}},
	{"OTHER", []entry{
		{"mapping", "list and remove saved column mappings"},
		{"help, version", "show help, or the version"},
		{"completion", "print a shell completion script"},
		{"gov, storage, compute, ad, migrate, bench", "see tallyvault help COMMAND"},
	}},
}

// treasuryGroups have the title and the subcommands of each part of the treasury's help.
var treasuryGroups = [][2]string{
	{"PROPOSE AND VOTE", "example submit amend open cancel vote queue execute"},
	{"TRACK DISBURSEMENTS", "list status show timeline"},
	{"WITHDRAW", "withdraw cancel-withdrawal withdrawals"},
	{"STOP PAYMENTS", "veto rollback pause unpause"},
	{"BANK TRANSFERS", "payouts record-statement payout record-payout recall debit"},
	{"RULES AND PAYEES", "rules set-rules set-house budget payees set-payee"},
	{"ACCOUNTING", "balance summary export reconcile"},
}

// groupsOf returns the list of subcommands in the help of a command.
func groupsOf(c *cli.Command) []group {
	if c.Name != "treasury" {
		return []group{{rows: entriesOf(c, namesOf(c.Subcommands))}}
	}
	var groups []group
	for _, g := range treasuryGroups {
		groups = append(groups, group{g[0], entriesOf(c, strings.Fields(g[1]))})
	}
	return groups
}

func entriesOf(c *cli.Command, subcommands []string) []entry {
	var rows []entry
	for _, name := range subcommands {
		rows = append(rows, entry{name, c.Command(name).Usage})
	}
	return rows
}
