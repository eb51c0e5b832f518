package conditions

import (
	"runtime"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

var (
	conditionGauge = describe("tallyvault_condition", "Objects with the condition, as this node sees them. Conditions of single nodes have a label with its name.", "condition", "severity", "node")
	buildGauge     = describe("tallyvault_build_info", "Always 1; the labels have the versions of Tallyvault and Go.", "version", "goversion")
)

// figures are the gauges behind the conditions of nodes: a condition is raised when its figure
// passes a limit. One scraped node shows them for the committee.
var figures = []struct {
	desc  *prometheus.Desc
	value func(*Sight) float64
}{
	{describe("tallyvault_sees_leader", "1 while this node knows a leader."), func(s *Sight) float64 { return oneIf(s.Status.Leader != "") }},
	{describe("tallyvault_commits", "1 while this node knows that the committee accepts commands."), func(s *Sight) float64 { return oneIf(s.health().Commits) }},
	{describe("tallyvault_members", "Active members of the committee."), func(s *Sight) float64 { return float64(len(waiting.ActiveMembers(s.View))) }},
	{describe("tallyvault_members_seen", "Active members that this node reaches now, itself included."), func(s *Sight) float64 { return float64(s.reached()) }},
	{describe("tallyvault_members_working", "Active members that are ready, sign, and reach each other in both directions, as far as this node knows."), func(s *Sight) float64 { return float64(len(s.health().Working)) }},
	{describe("tallyvault_members_voting", "Active members that work, or that vote and cosign with an incomplete journal."), func(s *Sight) float64 { return float64(len(s.health().Voters)) }},
	{describe("tallyvault_complete_copies", "Active members that this node reaches and that report a complete journal."), func(s *Sight) float64 { return float64(len(s.health().Copies)) }},
	{describe("tallyvault_members_needed", "Members that must run for commands to be accepted and become final."), func(s *Sight) float64 { return float64(s.K()) }},
	{describe("tallyvault_checkpoint_cosigners", "Cosignatures of the newest final checkpoint."), func(s *Sight) float64 { return float64(s.Cosigners) }},
	{describe("tallyvault_checkpoint_timestamp_seconds", "Time of the newest final checkpoint; 0 before the first."), func(s *Sight) float64 { return seconds(s.CheckpointAt) }},
	{describe("tallyvault_snapshot_timestamp_seconds", "Time of the newest snapshot in the node's directory; 0 before the first."), func(s *Sight) float64 { return seconds(s.SnapshotAt) }},
	{describe("tallyvault_disk_free_bytes", "Bytes that the node may still write to the disk of its directory."), func(s *Sight) float64 { return float64(s.Disk.Free) }},
	{describe("tallyvault_disk_size_bytes", "Size of the disk of the node's directory; 0 if unknown."), func(s *Sight) float64 { return float64(s.Disk.Total) }},
	{describe("tallyvault_clock_error_seconds", "This node's clock minus the committee's time."), func(s *Sight) float64 { return s.ClockError.Seconds() }},
	{describe("tallyvault_versions", "Number of different releases in the committee, as its nodes last reported them."), func(s *Sight) float64 { return float64(len(s.versions())) }},
	{describe("tallyvault_key_end_timestamp_seconds", "Earliest time at which a principal's last key expires; 0 if no key expires."), (*Sight).firstKeyEnd},
	{describe("tallyvault_certificate_end_timestamp_seconds", "End of the operator's TLS certificate; 0 without one."), func(s *Sight) float64 { return seconds(s.CertificateEnds) }},
}

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, labels, nil)
}

func oneIf(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

func seconds(ms int64) float64 { return float64(ms) / 1_000 }

// firstKeyEnd returns the earliest end among the last keys of all principals, in unix seconds.
func (s *Sight) firstKeyEnd() float64 {
	first := uint64(fsm.NoEnd)
	for _, until := range s.lastKeys() {
		first = min(first, until)
	}
	if first == fsm.NoEnd {
		return 0
	}
	return seconds(waiting.TimeOf(s.View, first))
}

// nodeNames returns the nodes that can have a condition: the active members, and those that join.
func (s *Sight) nodeNames() []string {
	names := append(waiting.ActiveMembers(s.View), s.Node)
	for _, p := range s.Status.Peers {
		names = append(names, p.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Describe implements prometheus.Collector.
func (w *Watcher) Describe(out chan<- *prometheus.Desc) {
	out <- conditionGauge
	out <- buildGauge
	for _, f := range figures {
		out <- f.desc
	}
}

// Collect implements prometheus.Collector. Every condition has a value from the start.
func (w *Watcher) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	latest := w.Latest()
	s := w.rounds[0].latest.Load().Sight
	type object struct{ condition, node string }
	count := map[object]float64{}
	for _, f := range latest.Found {
		o := object{condition: f.Name}
		if f.OfNode() {
			o.node = f.Object
		}
		count[o]++
	}
	for _, row := range table {
		nodes := []string{""}
		if row.OfNode() {
			nodes = s.nodeNames()
		}
		for _, node := range nodes {
			gauge(conditionGauge, count[object{row.Name, node}], row.Name, row.Severity, node)
		}
	}
	gauge(buildGauge, 1, s.Version, runtime.Version())
	if w.rounds[0].isStale() {
		return // dashboards show the figures as unknown
	}
	for _, f := range figures {
		gauge(f.desc, f.value(s))
	}
}
