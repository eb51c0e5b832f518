package cluster

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/cluster/metrics"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// A nodeCollector reads the gauges of the node and its state when they are scraped.
type nodeCollector struct{ node *Node }

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, labels, nil)
}

// A gaugeSink receives the gauges of a scrape.
type gaugeSink chan<- prometheus.Metric

func (out gaugeSink) gauge(d *prometheus.Desc, value float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
}

func (out gaugeSink) counter(d *prometheus.Desc, value float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, value, labels...)
}

// nodeGauges are the gauges of this node.
var nodeGauges = []struct {
	desc  *prometheus.Desc
	value func(n *Node, s Status) float64
}{
	{describe("tallyvault_applied_entry", "Number of the last applied entry."), func(_ *Node, s Status) float64 { return float64(s.Entry) }},
	{describe("tallyvault_height", "Replicated height."), func(_ *Node, s Status) float64 { return float64(s.Height) }},
	{describe("tallyvault_rules", "Active protocol version."), func(_ *Node, s Status) float64 { return float64(s.Rules) }},
	{describe("tallyvault_known_rules", "Latest protocol version that this node supports."), func(_ *Node, s Status) float64 { return float64(s.KnownRules) }},
	{describe("tallyvault_tree_size", "Leaves applied here."), func(_ *Node, s Status) float64 { return float64(s.TreeSize) }},
	{describe("tallyvault_final_size", "Leaves under the newest published checkpoint."), func(_ *Node, s Status) float64 { return float64(s.FinalSize) }},
	{describe("tallyvault_final_lag_leaves", "Leaves that wait to be final; 0 while the newest ones only record the time."), func(n *Node, s Status) float64 {
		if n.View().IsFinal(s.FinalSize) {
			return 0
		}
		return float64(s.TreeSize - min(s.TreeSize, s.FinalSize))
	}},
	{describe("tallyvault_audit_lag_leaves", "Leaves since the node's auditor last compared the ledger with the receipts."), func(_ *Node, s Status) float64 {
		return float64(s.AuditLag)
	}},
	{describe("tallyvault_audit_late_seconds", "Time by which the node's auditor is late with its comparison."), func(_ *Node, s Status) float64 {
		return float64(s.AuditLateMs) / 1_000
	}},
	{describe("tallyvault_snapshot_lag_entries", "Applied Raft entries that no snapshot of this node covers."), func(_ *Node, s Status) float64 {
		return float64(s.SnapshotLag)
	}},
	{describe("tallyvault_missing_leaves", "Leaves that the node still has to fetch from its peers."), func(_ *Node, s Status) float64 {
		return float64(s.MissingLeaves)
	}},
	{describe("tallyvault_journal_corrupt_parts", "Segments and index files that are corrupt or missing, and not repaired yet."), func(_ *Node, s Status) float64 {
		return float64(s.CorruptParts)
	}},
	{describe("tallyvault_scrub_age_seconds", "Time since the node last finished checking its whole journal."), func(_ *Node, s Status) float64 {
		return float64(s.ScrubAgeMs) / 1_000
	}},
	{describe("tallyvault_apply_lag_seconds", "Replicated time by which this node is behind the committee."), func(_ *Node, s Status) float64 {
		return float64(s.LagMs) / 1_000
	}},
	{describe("tallyvault_apply_lag_entries", "Committed entries that are not applied here yet, or have not arrived."), func(_ *Node, s Status) float64 { return float64(s.Lag) }},
	{describe("tallyvault_raft_term", "Raft's term."), func(_ *Node, s Status) float64 { return float64(s.Term) }},
	{describe("tallyvault_raft_commit_index", "Raft's commit index."), func(_ *Node, s Status) float64 { return float64(s.CommitIndex) }},
	{describe("tallyvault_leader", "1 on the node that leads."), func(_ *Node, s Status) float64 { return oneIf(s.Role == RoleLeader) }},
	{describe("tallyvault_ready", "1 while the node is ready."), func(_ *Node, s Status) float64 { return oneIf(len(s.NotReady) == 0) }},
	{describe("tallyvault_receipts_ready", "1 while the journal is complete."), func(_ *Node, s Status) float64 { return oneIf(s.ReceiptsReady) }},
	{describe("tallyvault_alarms", "Replicated alarms."), func(_ *Node, s Status) float64 { return float64(len(s.Alarms)) }},
	{describe("tallyvault_local_alarms", "Alarms of this node alone."), func(_ *Node, s Status) float64 { return float64(len(s.LocalAlarms)) }},
	{describe("tallyvault_queue_depth", "Commands that wait at the leader to be proposed."), func(n *Node, _ Status) float64 {
		if s := n.leadership.Load(); s != nil {
			return float64(s.queue.len())
		}
		return 0
	}},
	{describe("tallyvault_in_flight", "Commands that the leader has accepted and not responded to yet."), func(n *Node, _ Status) float64 { return float64(n.pending.len()) }},
	{describe("tallyvault_raft_log_freelist_bytes", "Bytes of the free list of Raft's log file."), func(n *Node, _ Status) float64 {
		return float64(n.raftStore.Stats().FreelistInuse)
	}},
	{describe("tallyvault_raft_log_free_bytes", "Bytes of free pages in Raft's log file."), func(n *Node, _ Status) float64 {
		return float64(n.raftStore.Stats().FreeAlloc)
	}},
}

var descStorageErrors = describe("tallyvault_storage_errors_total", "Errors of storage that the node has survived, also in repeated attempts.", "part")

var descRepairs = describe("tallyvault_journal_repairs_total", "Files of the journal that the node has repaired.")

var (
	descDigesting  = describe("tallyvault_digest_seconds_total", "Time that this node's finished digests of its state took.")
	descDigestWait = describe("tallyvault_digest_wait_seconds_total", "Time for which this node applied no entry, because a digest was due and not ready.")
)

// Gauges of the replicated state, equal on all nodes that are up to date.
var (
	descCredits  = describe("energy_pending_credits_total", "Settlements that are not released yet, or still disputed.", "market")
	descDisputes = describe("energy_active_disputes_total", "Open disputes of settlements.", "market")
	descOracles  = describe("oracle_active_count", "Oracles in the newest electorate.", "market")
	descDepth    = describe("receipt_pending_depth", "Open readings, which have no receipt yet.", "market")
	descTreasury = describe("treasury_balance", "The treasury's available balance, minor units.", "asset")
	descBacklog  = describe("treasury_disbursement_backlog", "Disbursements that have not ended, by status.", "status")
	descOverdue  = describe("treasury_disbursement_overdue", "Disbursements that are due by time and not executed yet.")
	descCount    = describe("economics_epoch_tx_count", "Settlements paid in the current epoch.")
	descVolume   = describe("economics_epoch_tx_volume_block", "Gross amount of the settlements paid in the current epoch, minor units.")
	descInflow   = describe("economics_epoch_treasury_inflow_block", "Fees that the treasury received in the current epoch, minor units.")

	descAgreements = describe("energy_agreements", "Agreements of payers and providers, also those that have ended.")
	descOwedCount  = describe("treasury_owed_payouts", "Lost payouts and debits for which their account lacks the money. Corrections are not included.")
	descOwed       = describe("treasury_owed_amount", "Sum of the owed payouts and debits of all accounts. Corrections are not included.")
	descSetAside   = describe("treasury_set_aside_amount", "Owed by the treasury itself. Disbursements reserve only the money beyond it.")
	descDebited    = describe("treasury_debited_amount", "Sum of all debits that the treasury has paid.")
	descAdmins     = describe("tallyvault_admins", "Admins who can sign threshold commands with a key that is not set to expire.")
	descThreshold  = describe("tallyvault_admin_threshold", "Admins who must sign a threshold command.")
	descDelay      = describe("tallyvault_admin_delay_seconds", "The admins' delay; 0 for none.")
	descDelayed    = describe("tallyvault_admin_waiting_commands", "Accepted commands that wait for the admins' delay.")
)

func oneIf(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

// Describe implements prometheus.Collector.
func (c nodeCollector) Describe(out chan<- *prometheus.Desc) {
	for _, g := range nodeGauges {
		out <- g.desc
	}
	out <- descStorageErrors
	out <- descRepairs
	out <- descDigesting
	out <- descDigestWait
	for _, d := range slices.Concat(agreementGauges, budgetGauges, []*prometheus.Desc{
		descProviders, descScore, descConfidence, descCredits, descDisputes, descOracles, descDepth, descTreasury, descBacklog, descOverdue, descCount, descVolume, descInflow, descUtilization, descMargin,
		descAgreements, descOwedCount, descOwed, descSetAside, descDebited, descAdmins, descThreshold, descDelay, descDelayed,
	}) {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c nodeCollector) Collect(to chan<- prometheus.Metric) {
	status, out := c.node.ownStatus(), gaugeSink(to)
	for _, g := range nodeGauges {
		out.gauge(g.desc, g.value(c.node, status))
	}
	for _, part := range storagefault.Parts() {
		out.counter(descStorageErrors, float64(c.node.storage.Count(part)), string(part))
	}
	out.counter(descRepairs, float64(status.Repairs))
	digests := &c.node.replica.digests
	out.counter(descDigesting, time.Duration(digests.total.Load()).Seconds())
	out.counter(descDigestWait, digests.waiting.total().Seconds())
	view := c.node.View()
	collectMarkets(view, c.node.config.NameProviders, out)
	collectTreasury(view, out)
	collectAgreements(view.Oracle(), view.Now(), c.node.config.NameProviders, out)
	collectBudgets(view.Book(), view.Epoch(), c.node.config.NameProviders, out)
	collectAdmins(view, out)
	c.node.economy.collect(out)
	if totals, known := c.node.epochTotals.at(view.Epoch()); known {
		out.gauge(descCount, float64(totals.count))
		out.gauge(descVolume, metrics.Float(totals.volume))
		out.gauge(descInflow, metrics.Float(totals.fees))
	}
}

func collectMarkets(v *fsm.View, names bool, out gaugeSink) {
	countProviders(v, out)
	collectProviders(func(yield func(oracle.Provider) bool) { v.Oracle().Providers("", yield) }, v.Epoch(), names, out)
	for m := range v.Oracle().Markets {
		f := FiguresOf(v, m.ID)
		out.gauge(descCredits, float64(f.PendingCredits), m.ID)
		out.gauge(descDisputes, float64(f.OpenDisputes), m.ID)
		out.gauge(descDepth, float64(f.OpenReadings), m.ID)
		out.gauge(descOracles, float64(f.Oracles), m.ID)
	}
}

// MarketFigures count what is in progress in a market. The gauges and the API show them.
type MarketFigures struct {
	OpenReadings   int // accepted and not closed yet
	PendingCredits int // settlements that are not released yet, or still disputed
	OpenDisputes   int
	Oracles        int // in the newest electorate
}

// FiguresOf returns the figures of a market without a walk: it may have a million readings.
func FiguresOf(v *fsm.View, market string) MarketFigures {
	readings, credits := v.Oracle().CountOpenIn(market)
	electorate, _ := v.Oracle().Electorate(market, 0)
	return MarketFigures{readings, credits, v.Oracle().CountDisputes(market), len(electorate.Members)}
}

func collectTreasury(v *fsm.View, out gaugeSink) {
	account, _ := v.Ledger().Account(treasury.Treasury) // which comes with the first money
	balance, _ := account.Balance()
	out.gauge(descTreasury, metrics.Float(balance), treasury.Asset)
	for _, s := range treasury.Statuses() {
		if n, _ := v.Book().Count(s); s.Live() {
			out.gauge(descBacklog, float64(n), s.String())
		}
	}
	out.gauge(descOverdue, float64(v.Book().Health().Overdue))
	count, owed := 0.0, 0.0
	for p := range v.Book().OwedPayouts {
		if !p.IsCorrection() { // its money has not left the bank
			count++
			owed += metrics.Float(p.Amount)
		}
	}
	out.gauge(descOwedCount, count)
	out.gauge(descOwed, owed)
	out.gauge(descSetAside, metrics.Float(v.Book().SetAside()))
	out.gauge(descDebited, metrics.Float(v.Book().Balance().Debited))
}

func collectAdmins(v *fsm.View, out gaugeSink) {
	rules, g := v.AdminRules(), v.Genesis()
	out.gauge(descAdmins, float64(len(v.Admins())))
	out.gauge(descThreshold, float64(rules.Threshold))
	out.gauge(descDelay, float64(rules.DelayEpochs*g.EpochBlocks*uint64(g.BlockMs))/1_000)
	out.gauge(descDelayed, float64(len(v.Delayed())))
}
