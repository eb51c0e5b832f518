package conditions

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

const (
	statusCommand    = "tallyvault status"
	witnessCommand   = "tallyvault witness list"
	agreementCommand = "tallyvault explain agreement/OBJECT"
	doctorCommand    = "tallyvault node doctor --dir DIR"

	// Placeholder stands for the object in a row's command.
	Placeholder = "OBJECT"

	operators = waiting.Operators
	operator  = waiting.Operator
	admins    = waiting.Admins
)

var table = slices.Concat([]Row{
	{"no_majority", api.Critical, "Are commands accepted?", "too few nodes are reachable, or they cannot reach a leader", operators, doctorCommand, "node-down.md", (*Sight).noMajority, patient},
	{"time_doubted", api.Critical, "Are the clocks right?", "the node's clock is far ahead, and the committee's time has not advanced for 20 s", operator, "timedatectl", "clock.md#the-time-is-doubted", (*Sight).doubtedTime, quick},
	{"time_ahead", api.Critical, "Are the clocks right?", "the committee's time is over two minutes ahead of the nodes' clocks", operators, "timedatectl", "clock.md#the-time-is-ahead", (*Sight).timeAhead, quick},
	{"not_final", api.Critical, "Are outcomes final?", "commands or receipts wait for a checkpoint, and none came for 4 s", operators, statusCommand, "node-down.md#checkpoints-are-not-cosigned", (*Sight).notFinal, patient},
	{"market_stalled", api.Critical, "Are readings settled?", "readings have waited for an oracle quorum for a quarter of their time; not for claims", waiting.Oracles, "tallyvault reading list --status open --market OBJECT", "energy-stalled.md", (*Sight).stalledMarkets, walk},
	{"prices_ended", api.Critical, "Do readings have a price?", "a market's price series has ended, and readings are due", waiting.OraclesOrAdmins, pricesCommand, waiting.LatePricesRunbook, (*Sight).endedPrices, walk},
	{"payer_without_money", api.Critical, "Are providers paid?", "a settlement waits for its payer's money", waiting.PayerAndAdmins, "tallyvault explain OBJECT", "treasury.md#a-payer-has-too-little-money", (*Sight).emptyPayers, walk},
	{"treasury_stalled", api.Critical, "Is the treasury stuck?", "more than 100 payments are overdue for three epochs", admins, "tallyvault treasury list --status timelocked", "treasury.md#it-is-stuck", (*Sight).stalledTreasury, quick},
	{"disk_full", api.Critical, "Can the nodes write?", "less than 5 % of a node's disk is free", operator, "df -h DIR", "node-down.md#disk-problems", (*Sight).fullDisk, quick},
	{"file_lost", api.Critical, "Can the nodes restart?", "a file that a running node needs was deleted, moved or replaced", operator, doctorCommand, "node-down.md#a-file-is-lost", (*Sight).lostFiles, quick},
	{"journal_unreadable", api.Critical, "Can the nodes read their journals?", "a part of the journal is corrupt, missing or inaccessible, and is not repaired yet", operator, doctorCommand, "node-down.md#the-journal-cannot-be-read", (*Sight).unreadableJournals, quick},
	{cluster.AlarmHostile, api.Critical, "Which member misbehaves?", "a member sent Raft messages, or logged entries, that no honest node writes", operators, statusCommand, "alarms.md#a-hostile-member", (*Sight).hostileMembers, quick},
	{"witness_contradicts", api.Critical, "Is there only one history?", "an outside witness has cosigned a checkpoint that this node's journal does not have", admins, witnessCommand, "witnesses.md#a-witness-has-another-history", (*Sight).contradictingWitnesses, quick},
	{"receipts_delayed", api.Critical, "Can people get receipts?", "fewer outside witnesses cosign than the committee requires, for 5 s", admins, witnessCommand, "witnesses.md#a-witness-does-not-cosign", (*Sight).delayedReceipts, quick},

	{"one_more_failure_stops_us", api.Warning, "Can a node fail?", "the committee has no spare node", operators, doctorCommand, "node-down.md", (*Sight).noSpareNode, patient},
	{"node_silent", api.Warning, "Are all nodes up?", "a node has been unreachable for 3 s", operator, doctorCommand, "node-down.md", (*Sight).silentNodes, patient},
	{api.NodeCutOff, api.Warning, "Do all nodes take part?", "a node cannot reach a leader, although enough others are up", operator, doctorCommand, "node-down.md#a-node-is-cut-off", (*Sight).cutOff, patient},
	staleRow,
	{"witness_silent", api.Warning, "Do all outside witnesses cosign?", "an outside witness has not cosigned for 5 s", admins, witnessCommand, "witnesses.md#a-witness-does-not-cosign", (*Sight).silentWitnesses, quick},
	{"paused", api.Warning, "Is money paid out?", "a pause is in force", admins, "tallyvault treasury unpause --help", "treasury.md", (*Sight).paused, quick},
	{"refused_entry", api.Warning, "Does a leader misbehave?", "a leader logged an entry that no honest node writes", operators, "tallyvault audit --genesis genesis.json --journal DIR/journal", "alarms.md#a-refused-entry", (*Sight).refusedEntries, quick},
	{"oracle_silent", api.Warning, "Do all oracles vote?", "readings were decided without the oracle for 5 s, plus up to a minute in a market that settles in batches", waiting.Oracle, "tallyvault oracle record OBJECT", "energy-stalled.md#an-oracle-is-silent", (*Sight).silentOracles, quick},
	{"oracle_outvoted", api.Warning, "Do the oracles agree?", "more than a tenth of the oracle's votes of this and the previous hour, and at least five, were outvoted", waiting.OracleAndAdmins, "tallyvault oracle record OBJECT", "energy-stalled.md#an-oracle-is-outvoted", (*Sight).outvotedOracles, quick},
	{"oracle_contradicts_itself", api.Warning, "Is an oracle honest?", "the oracle voted in two ways on a reading, and its weight was not set since", admins, "tallyvault oracle record OBJECT", "register.md#how-reliable-is-an-oracle", (*Sight).contradictoryOracles, quick},
	{"prices_ending", api.Warning, "Will readings have a price?", "a market's price series ends within six hours, or has ended while no reading is due", waiting.OraclesOrAdmins, pricesCommand, waiting.LatePricesRunbook, (*Sight).endingPrices, walk},
	{"prices_differ", api.Warning, "Do the oracles agree on prices?", "two oracles state different prices for a time after the series", waiting.Oracles, pricesCommand, "prices.md#oracles-differ", (*Sight).differingPrices, quick},
	{api.MeterNotCounting, api.Warning, "Do my readings count?", "the last three readings of the meter credited nothing, its first one expired, or oracles excluded units of the last one; a catch-up or standstill must take over two hours; not for claims", waiting.Provider, "tallyvault reading list --meter OBJECT", "energy-stalled.md#a-meter-sends-and-nothing-counts", (*Sight).metersNotCounting, survey},
	{
		api.UnitsExcluded, api.Warning, "Were units of mine excluded?",
		"oracles excluded units that the provider can still dispute; not for claims",
		waiting.Provider, "tallyvault dispute open SETTLEMENT --reason excluded",
		"energy-stalled.md#units-are-excluded", (*Sight).excludedUnits, survey,
	},
	{
		api.ExclusionsRepeated, api.Warning, "Do I pay for a faulty meter?",
		"oracles excluded units of three readings of a meter whose money is not released yet; not for claims",
		waiting.PayerOrAdmins, "tallyvault dispute open --help",
		"energy-stalled.md#a-meter-has-repeated-exclusions", (*Sight).suspectMeters, survey,
	},
	{
		api.StartTooLow, api.Warning, "Do I pay for a device's past?",
		"a meter's first reading exceeds its start value by more than its capacity allows (for a day at most), and the money is not released yet; not for claims",
		waiting.PayerOrAdmins, "tallyvault dispute open --help",
		lowStartRunbook, (*Sight).lowStarts, survey,
	},
	{
		api.MeterStalled, api.Warning, "Do the oracles decide on every meter?",
		"oracles disagree on a reading or pass it over for a quarter of its time, or fail to agree on excluded units; not for claims",
		waiting.Oracles, "tallyvault oracle explain --decision-log FILE --meter OBJECT",
		"energy-stalled.md#a-meter-stalls", (*Sight).stalledMeters, survey,
	},
	{
		api.ProviderDisputed, api.Warning, "Is my money disputed?",
		"a dispute against a provider is open, and the provider has not agreed; not for claims",
		waiting.Provider, "tallyvault dispute list",
		"disputes.md#you-were-accused", (*Sight).disputedProviders, survey,
	},
	{api.MeterSilent, api.Warning, "Are all meters reporting?", "four readings in a row are missing, unless they wait for prices, or oracles have seven days or more to vote; not for retired meters or suspended providers", waiting.Provider, "tallyvault explain OBJECT", "energy-stalled.md#a-meter-is-silent", (*Sight).silentMeters, survey},
	{"meter_has_gaps", api.Warning, "Do my readings get their mean price?", "in the last day, a reading got the lowest price of its time, as it came over 90 minutes after the one before", waiting.Provider, "tallyvault explain OBJECT", waiting.GapsRunbook, (*Sight).metersWithGaps, survey},
	{api.ClaimOverdue, api.Warning, "Are claims sent and verified in time?", "a claim is missing 14 days after its month, or the oracles have used three quarters of their time for its verdict", waiting.Provider, "tallyvault claim list", "fund.md#a-claim-is-overdue", (*Sight).overdueClaims, walk},
	{"payer_low", api.Warning, "How long does the money last?", "at the present rate, the payer's money runs out within one dispute window", waiting.Payer, "tallyvault explain OBJECT", "treasury.md#a-payer-has-too-little-money", (*Sight).poorPayers, walk},
	{"agreement_near_ceiling", api.Warning, "Does an agreement have room?", "80 % of the ceiling of a running agreement are used", admins, agreementCommand, "alarms.md#an-agreement-nears-its-ceiling-or-its-end", (*Sight).fullAgreements, walk},
	{"agreement_ending", api.Warning, "Does an agreement end soon?", "an agreement ends within 30 days, and is in the last fifth of its time", admins, agreementCommand, "alarms.md#an-agreement-nears-its-ceiling-or-its-end", (*Sight).endingAgreements, walk},
	{"units_waiting", api.Warning, "Are all delivered units paid?", "units did not fit below the ceiling of an agreement, and wait", waiting.AdminsOrProvider, agreementCommand, "alarms.md#units-wait-above-a-ceiling", (*Sight).waitingUnits, walk},
	{"command_waiting", api.Warning, "Do all admins know what will change?", "a command of the admins waits for their delay, and can still be vetoed", admins, "tallyvault explain OBJECT", "alarms.md#a-command-waits-for-the-delay", (*Sight).waitingCommands, quick},
	{"treasury_without_money", api.Warning, "Can the treasury pay?", "an approved disbursement waits for money", admins, "tallyvault treasury balance", "treasury.md#it-is-stuck", (*Sight).unfundedTreasury, quick},
	{"disbursement_overdue", api.Warning, "Was a payment made?", "an approved payment is due, and cannot be made until somebody acts", waiting.AdminsOrProposer, "tallyvault treasury status OBJECT", "treasury.md#a-payment-is-overdue", (*Sight).overduePayments, quick},
	{"budget_exhausted", api.Warning, "Do payments fit their budgets?", "an approved payment is due, and does not fit a budget", admins, "tallyvault explain OBJECT", "alarms.md#a-payment-waits-for-a-budget", (*Sight).paymentsOverBudget, quick},
	{"vote_lapsing", api.Warning, "Does a vote need me?", "three quarters of the vote's time are over, and a quorum is missing", waiting.Voters, "tallyvault treasury list --status voting", "treasury.md#a-vote-is-about-to-lapse", (*Sight).lapsingVotes, quick},
	{"invoice_twice", api.Warning, "Is an invoice paid twice?", "a payment under way has the recipient and the invoice number or text of an earlier one", waiting.VotersAndAdmins, "tallyvault treasury status OBJECT", "treasury.md#an-invoice-may-be-paid-twice", (*Sight).invoicesTwice, walk},
	{"payout_unrecorded", api.Warning, "Did the bank pay?", "a payout was sent two days ago, and its result is not recorded", admins, "tallyvault treasury payouts", "treasury.md#a-payout-has-no-result", (*Sight).unrecordedPayouts, quick},
	{"line_undecided", api.Warning, "Is every line of the bank booked?", "a recorded line of a bank statement is undecided; a debit holds back the transfers that it may have paid", admins, "tallyvault treasury record-statement --post", "treasury.md#a-line-is-undecided", (*Sight).undecidedLines, walk},
	{"payout_not_sent", api.Warning, "Is a withdrawal left from a recovery?", "a withdrawal was open at a recovery, and is neither paid nor recalled", admins, "tallyvault treasury payouts", "alarms.md#a-withdrawal-was-not-sent", (*Sight).unsentWithdrawals, quick},
	{"payee_unpaid", api.Warning, "Will each payee get its money?", "an approved payment to a payee has failed, come back or expired, cannot go to its account, or has had no transfer for 35 days", admins, "tallyvault explain OBJECT", unpaidRunbook, (*Sight).unpaidPayees, walk},
	{"withdrawals_near_limit", api.Warning, "Is there room for more withdrawals?", "the ledger has half of the 1,048,576 withdrawals that it can store", admins, statusCommand, "alarms.md#withdrawals-near-their-limit", (*Sight).manyWithdrawals, quick},
	{"payout_owed", api.Warning, "Do the books agree with the bank?", "an account lacks the money for a debit, or for a payout that a recovery has lost", admins, statusCommand, "recover-committee.md#a-lost-payout-is-owed", (*Sight).owedPayouts, quick},
	{"correction_owed", api.Warning, "Has corrected money come back?", "a provider lacks the money for a correction", admins, agreementCommand, "disputes.md#the-company-repays", (*Sight).owedCorrections, quick},
	{"correction_mistaken", api.Warning, "Do corrections fit their settlements?", "a correction contradicts its settlement, and is owed or was collected within 45 days", admins, "tallyvault explain dispute/OBJECT", "disputes.md#a-correction-is-a-mistake", (*Sight).mistakenCorrections, walk},
	{"dispute_overdue", api.Warning, "Are disputes decided?", "a dispute is open for longer than the market's dispute_epochs", admins, "tallyvault dispute list", "disputes.md", (*Sight).overdueDisputes, walk},
	{"disk_low", api.Warning, "Can the nodes write?", "less than 15 % of a node's disk is free", operator, "df -h DIR", "node-down.md#disk-problems", (*Sight).lowDisk, quick},
	{"storage_error", api.Warning, "Can the nodes use their other files?", "an operation on another file of the node failed, and has not succeeded since", operator, doctorCommand, "node-down.md#a-file-cannot-be-used", (*Sight).storageErrors, quick},
	{"journal_repaired", api.Warning, "Are the nodes' disks sound?", "the node has repaired a file of its journal within the last hour", operator, doctorCommand, "node-down.md#the-journal-cannot-be-read", (*Sight).repairedJournals, quick},
	{"scrub_late", api.Warning, "Does each node check its old records?", "the last full check of the node's journal is older than two days, plus 5 s for each segment", operator, statusCommand, "node-down.md#the-scrub-is-late", (*Sight).lateScrubs, quick},
	{"snapshot_failing", api.Warning, "Do the nodes take snapshots?", "a snapshot cannot be written, read or received, or has been due for ten snapshot intervals", operator, doctorCommand, "node-down.md#snapshots-fail", (*Sight).failingSnapshots, quick},
	{"auditor_behind", api.Warning, "Does each node check its ledger?", "the node's auditor has stopped, or is five minutes late", operator, statusCommand, "alarms.md#the-auditor-of-a-node-is-behind", (*Sight).lateAuditors, patient},
	{"clock_off", api.Warning, "Are the clocks right?", "a node's clock and the committee's time differ by more than 5 s", operator, "timedatectl", "node-down.md#a-clock-is-wrong", (*Sight).wrongClocks, quick},
	{"versions_differ", api.Warning, "Do all nodes run the same release?", "the nodes run more than one release", operators, statusCommand, "upgrade.md", (*Sight).otherVersions, quick},
	{"node_behind", api.Warning, "Does every node support the protocol version?", "the node's release does not support the active or the scheduled protocol version", operator, "tallyvault rules show", "upgrade.md#a-node-is-behind", (*Sight).nodesBehind, quick},
	{"rules_inactive", api.Warning, "Can a new protocol version be activated?", "enough nodes support a later protocol version than the active one", admins, "tallyvault rules show", "upgrade.md#4-activate-the-new-rules", (*Sight).inactiveRules, quick},
	{"key_ending", api.Warning, "Can I still sign next week?", "the last key of a principal expires within seven days", waiting.OwnerAndAdmins, "tallyvault key list --principal OBJECT", "keys.md#a-principals-last-key-ends", (*Sight).endingKeys, walk},
	{
		"old_key_in_use", api.Warning, "Do all my programs have the new key?",
		"a rotated key still signs commands or reads, and the new key has not taken over",
		waiting.KeyOwner, "tallyvault key list --principal OBJECT",
		"keys.md#an-old-key-is-still-in-use", (*Sight).oldKeysInUse, walk,
	},
	{"backup_old", api.Warning, "Can we recover from a disaster?", "no backup of the journal was reported for three days", waiting.AdminsOrAuditor, "tallyvault backup save DIR", "backup.md", (*Sight).oldBackup, quick},
	{"certificate_ending", api.Warning, "Can clients still connect next week?", "the operator's TLS certificate expires within 14 days", operator, "openssl x509 -enddate -noout -in FILE", "install.md#renew-a-certificate", (*Sight).endingCertificate, quick},
}, alarmRows())

// Stale is the condition of a node whose other conditions are unknown, because its checks are late.
const Stale = "conditions_stale"

// staleRow is raised by [Watcher.Latest], since a check that hangs cannot report that itself.
var staleRow = Row{
	Stale, api.Warning, "Are the conditions up to date?", "a node's last checks are older than 15 s, or 2 min for those of all meters and payers; more beyond 500,000 meters and settlements",
	operator, doctorCommand, "node-down.md#the-conditions-are-stale", func(*Sight) []Finding { return nil }, quick,
}

// NoAnswer is raised by programs that no node answers. It is not among the [Rows], which nodes check.
var NoAnswer = Row{
	"no_answer", api.Critical, "Is any node reachable?", "`tallyvault status` or `tallyvault watch` reaches no node",
	operators, doctorCommand, "node-down.md#no-node-answers", nil, quick,
}

// NotRead is raised by programs too, for a node that answers only some of their reads.
var NotRead = Row{
	"not_read", api.Warning, "Could everything be read?", "`tallyvault status` or `tallyvault watch` reaches a node, but one of the reads fails",
	operators, "tallyvault status --timeout 5m", "node-down.md#a-read-fails", nil, quick,
}

// ToApprove is raised by programs too, because each node has only a part of the signatures.
var ToApprove = Row{
	"approval_missing", api.Warning, "Does a command wait for my signature?", "an admin has posted a command, and you have not signed or declined it; only `tallyvault watch` reports it",
	waiting.UnsignedAdmins, "tallyvault command approve " + Placeholder, "approve.md", nil, quick,
}

// alarmRows returns a row for each alarm. NODE stands for the node that raises it.
func alarmRows() []Row {
	var rows []Row
	for _, a := range []struct{ name, template string }{
		{fsm.AlarmConservation, "The ledger does not add up. No node cosigns, and outflows are paused."},
		{cluster.AlarmLocalLedger, "The ledger of NODE does not balance. It signs nothing."},
		{cluster.AlarmBooks, "The receipts and the ledger of NODE disagree. It signs nothing."},
		{cluster.AlarmEvidence, "Another node cosigned a history that NODE did not compute."},
		{cluster.AlarmJournal, "A file in the journal of NODE had valid checksums, but leaves of another history."},
		{cluster.AlarmSnapshot, "The leader sent NODE a snapshot that does not prove itself."},
		{cluster.AlarmAnswer, "The leader returned an outcome or an index that NODE knows to be false."},
		{cluster.AlarmForward, "The leader does not apply the commands that NODE forwards."},
		{cluster.AlarmLeader, "The leader neglected its work, so NODE does not follow it for a while."},
		{cluster.AlarmClock, "The clock of NODE and the committee's time differ by more than 30 s."},
	} {
		rows = append(rows, Row{a.name, api.Critical, "Is the committee honest and healthy?", "the alarm is raised", operators, statusCommand, "alarms.md", func(s *Sight) []Finding {
			if slices.Contains(s.Status.Alarms, a.name) {
				return []Finding{{Object: Committee, Sentence: a.template}}
			}
			if a.name == cluster.AlarmEvidence && s.Status.Fork != nil {
				advice := &Advice{operators, doctorCommand, "recover-committee.md#two-histories"}
				return []Finding{{Object: Committee, Advice: advice, Sentence: sentence.Of(s.Status.Fork.Error())}}
			}
			var found []Finding
			for _, node := range s.nodesWith(func(node cluster.Status) bool { return slices.Contains(node.LocalAlarms, a.name) }) {
				found = append(found, Finding{Object: node, Sentence: strings.ReplaceAll(a.template, "NODE", node)})
			}
			return found
		}, quick})
	}
	return rows
}

// nodesWith returns the nodes whose status fulfils a condition, among this one and its peers. The last status of a
// silent peer counts.
func (s *Sight) nodesWith(condition func(cluster.Status) bool) (nodes []string) {
	if condition(s.Status) {
		nodes = append(nodes, s.Node)
	}
	for _, p := range s.Status.Peers {
		if condition(p.Status) {
			nodes = append(nodes, p.Name)
		}
	}
	return nodes
}
