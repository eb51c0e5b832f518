package readiness

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cluster/governor"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Row is a condition for going live.
type Row struct {
	ID        string
	Question  string
	Measured  string // what the figure is
	Threshold string
	Command   string // shows the details; URL stands for the address of a node, and PROMETHEUS for that of your Prometheus
	Runbook   string // page, or section of a page, below runbooks
	WhenRed   string // Markdown: how the row becomes green again
	judge     func(*Snapshot) Verdict
}

// Rows returns all rows in their order.
func Rows() []Row { return rows }

const (
	auditURL  = "tallyvault audit --genesis genesis.json --journal URL"
	timelocks = "tallyvault treasury list --status timelocked"
	gate      = "make gate"
)

var rows = []Row{
	{
		"conditions", "Does the cluster do its work?", "critical conditions that any node reports; warnings are named, and do not count", "no critical condition, and commands are accepted",
		"tallyvault status", "observability_map.md",
		"`tallyvault status` names each condition, who can act, and the page that ends it.", noCritical,
	},
	{
		"backlog", "Are payments made on time?", "payments of the treasury whose time has come, and that are not made", fmt.Sprintf("fewer than %d overdue payments", maxOverdue),
		timelocks, "treasury.md#a-payment-is-overdue",
		"`tallyvault treasury status ID` names the reason. Mostly a recipient is not registered, or a second person must confirm. The payments then continue by themselves.", fewOverdue,
	},
	{
		"timelock", "Does a payment hang in its timelock?", "payments in status `timelocked`, by the time since their timelock began", fmt.Sprintf("no payment for more than %d days", timelockDays),
		timelocks, "treasury.md#a-payment-stays-in-its-timelock",
		"`tallyvault treasury status ID` names the reason: a pause, an error, or rules with a longer timelock. Remove it, wait, or stop the payment.", shortTimelocks,
	},
	{
		"exports", "Does everybody see the same treasury?", "the bytes of the treasury's export after one log entry, from each node; the command line and the pages pass on the same bytes", "all exports identical",
		"tallyvault status --digests", "alarms.md#nodes-report-different-figures",
		"The reason names the node that differs. It lies, or its memory is faulty: audit its journal, and replace it.", exportsEqual,
	},
	{
		"settlement_audit", "Do the books balance?", "audits of the whole ledger, which every node makes by itself", "no audit failed on any node",
		"tallyvault status", "alarms.md#the-ledger-does-not-match-the-journal",
		"Audit the journal of the node that the reason names. If only this node differs, replace it.", ledgersBalance,
	},
	{
		"providers", "Do the providers deliver?", "of the readings that were due from each provider in the last day, those accepted into the log; the median time from their signing until then; " +
			"meters whose newest reading came more than an interval late; and the conditions `meter_silent` and `claim_overdue`",
		fmt.Sprintf("more than %s accepted, in less than %s, from every provider; at most half its meters late, none silent, no claim missing", phrase.Percent(minAvailability), phrase.Duration(maxLatency.Milliseconds())),
		"tallyvault provider service", "register.md#how-much-did-the-providers-deliver-yesterday",
		"The provider repairs its gateway or its network, or the admins suspend it. The row is green once a whole day was good and all meters send.", providersDeliver,
	},
	{
		"violations", "Does a key try what it may not?", "commands and reads that registered keys signed without the right to, refused in the last 24 hours, on all nodes, also before a restart; the row names everybody, but reads and single keys do not make it red", "commands of at most one person whose key is still valid",
		"tallyvault key list", "keys.md#a-key-exceeds-its-permissions",
		"Talk to the owners of the keys. If it was not them, a key is stolen: revoke it. Attempts count until their key ends, for 24 hours at most.", noViolations,
	},
	{
		"disputes", "Are disputes decided?", "open disputes, by age", fmt.Sprintf("no dispute open for more than %d epochs, or for a monthly claim longer than its market permits", disputeEpochs),
		"tallyvault dispute list", "disputes.md#you-decide",
		"The admins decide each dispute that the reason names, or the parties agree. A market usually permits more time (`dispute_epochs`), and `tallyvault status` reports a dispute only after that.", disputesDecided,
	},
	{
		"replay", "Does the past add up again?", "a node's whole journal up to the newest checkpoint that any node shows, executed again from the genesis and compared with that checkpoint", "no difference, and receipts explain all balances",
		auditURL, "alarms.md#audit-the-journal",
		"The reason names the first leaf that differs. Audit the journals of the other nodes too. If only this one differs, replace the node.", replayClean,
	},
	{
		"markets", "Do all markets emit receipts?", "markets that have a meter, and their settlements of yesterday and today, also in a rehearsal; longer if batches or intervals are, and " +
			fmt.Sprint(monthlyDays) + " days for monthly claims", "settlements in every market that has a meter, and no overdue verdict",
		"tallyvault market summary", "receipts-flatlining.md#a-market-emits-nothing",
		"Find out whether readings arrive, and what became of them.", marketsEmit,
	},
	{
		"economics", "Are the figures of the economy steady?", "change of prices, margin and the share of credited readings from one week to the next, or one month for claims, in all markets together; the volume is not judged", "no figure changed by more than " + phrase.Percent(uint64(governor.Preset().Tolerance)),
		"tallyvault governor status", "markets.md#may-a-market-go-live",
		"`tallyvault governor history` shows since when, and `tallyvault governor history energy` one market. Find the reason, and wait for a steady week.", economySteady,
	},
	{
		"governor", "May the markets go live?", "the markets that have a meter, by the judgement of the governor; one that changed after its rehearsal is named, and does not count; so is a market of connections without two months", "every market is steady, or went live after a rehearsal",
		"tallyvault governor status", "markets.md#may-a-market-go-live",
		"`tallyvault governor status` names the figures that changed. Find the reason, and wait until the market is steady. A live market stays live meanwhile.", mayGoLive,
	},
	{
		"validation", "Can receipts be proved?", "proofs that each node failed to make, and whether it proves its newest final receipt now; good proofs do not count, because everybody can request them", "no failed proof on any node",
		"tallyvault receipt get --settlement 1 --out one.tlog-proof", "receipts-flatlining.md#receipts-do-not-verify",
		"Audit the journal of the node that the reason names, and replace it if it differs. Its count begins again when it restarts.", receiptsProve,
	},
	{
		"dashboards", "Do the dashboards show something?", "queries of the dashboards that a Prometheus with figures of the nodes answers (`--prometheus URL`), or the step `dashboards` of the gate report", "every query answered",
		"tallyvault readiness --prometheus PROMETHEUS", "monitoring.md#dashboards",
		"If Prometheus reaches no node, correct its targets. If it refuses a query, update it, or look at `gate-report.json`.", dashboardsAnswer,
	},
	{
		"drills", "Were the emergencies practised?", "the step `drills` of the gate report", "all drills passed",
		gate, "../CONTRIBUTING.md#the-release-gate",
		"The gate report has the reason. Correct the fault and run the gate again.", drillsPassed,
	},
	{
		"metrics", "Are all metrics there?", "metrics that the nodes declare, and that their page `/metrics` lacks", "no metric missing",
		"curl http://127.0.0.1:9401/metrics", "../docs/metrics.md",
		"The reason names the metrics and the node. Install the same release on all nodes.", metricsComplete,
	},
	{
		"gate", "Is exactly this program tested?", "the gate report (`--gate-report FILE`), compared with the hashes of the programs that the nodes run", "every step passed, for the program of every node",
		gate, "upgrade.md#2-upgrade-one-node-at-a-time",
		"Run the gate on the commit that the nodes run. If they run another build than the tested one, install that one.", gatePassed,
	},
}
