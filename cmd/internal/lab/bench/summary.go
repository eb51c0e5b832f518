package bench

import (
	"fmt"
	"io"
	"math"
	"slices"
)

// Summary is the result of a measurement, as one JSON object.
type Summary struct {
	Nodes   int `json:"nodes"`
	Batch   int `json:"batch"`
	Signed  int `json:"per_signature"` // readings under one signature
	Clients int `json:"clients"`
	Meters  int `json:"meters"`

	// Phase ingest.
	Rate
	FinalP50Ms     float64 `json:"final_p50_ms"`
	FinalP99Ms     float64 `json:"final_p99_ms"`
	FinalSamples   int     `json:"final_samples"`
	BytesPerRead   float64 `json:"bytes_per_reading,omitempty"` // on the disk of one of the bench's own nodes
	Pending        int     `json:"pending_readings,omitempty"`  // open at the end, on a cluster of the bench's own
	JournalLeaves  uint64  `json:"journal_leaves"`
	Spans          []Span  `json:"spans"`
	DriverCPU      float64 `json:"driver_cpu_seconds"`
	NodeUsage      []Node  `json:"per_node,omitempty"`
	SettledSeconds float64 `json:"settled_seconds,omitempty"`
	Settled        int     `json:"settled,omitempty"`
	SettledPerS    float64 `json:"settled_per_s,omitempty"`
	SettledSpans   []Span  `json:"settled_spans,omitempty"` // including those that lengthened the journal

	// Processor time for each settled reading, of the bench's own nodes and of this process,
	// which sends the readings and runs the oracles' agents.
	SettledCPU       []NodeCPU `json:"settled_cpu_per_node,omitempty"`
	SettledDriverCPU float64   `json:"settled_driver_cpu_us,omitempty"`

	CaughtUp *CaughtUp `json:"caught_up,omitempty"`

	// AgreementUsed is the amount that the readings used of their agreement, in minor units.
	AgreementUsed string `json:"agreement_used,omitempty"`

	// FailoverMs is how long each loss of the leader delayed the next reading.
	FailoverMs []float64 `json:"failover_ms,omitempty"`

	Etcd  *Etcd  `json:"etcd,omitempty"`
	Again *Again `json:"again,omitempty"`
	Life  *Life  `json:"life,omitempty"`

	Distance *Distance `json:"distance,omitempty"`
	Fleet    *FleetRun `json:"fleet,omitempty"`

	// Of both phases: refusals by code, repeated requests by reason, and lost readings,
	// which have no outcome or are missing in the state although they were accepted.
	Refused map[string]int `json:"refused"`
	Resent  map[string]int `json:"resent"`
	Lost    int            `json:"lost"`

	Version    string  `json:"version"`
	Go         string  `json:"go"`
	Platform   string  `json:"platform"`
	CPUs       int     `json:"cpus"`
	Load       float64 `json:"load_average"` // of the minute before the run
	FileSystem string  `json:"filesystem,omitempty"`
}

// Rate is the speed of phase ingest.
type Rate struct {
	Seconds      float64 `json:"seconds"` // on its clock
	Readings     int     `json:"readings"`
	ReadingsPerS float64 `json:"readings_per_s"`
	P50Ms        float64 `json:"p50_ms"`
	P99Ms        float64 `json:"p99_ms"`
}

// Again is the repetition of phase ingest with a long journal.
type Again struct {
	JournalLeaves uint64 `json:"journal_leaves"` // at its beginning
	Rate
	Spans     []Span  `json:"spans"`
	DriverCPU float64 `json:"driver_cpu_seconds"`
	NodeUsage []Node  `json:"per_node"`
}

// CaughtUp is phase settle with the work that busy nodes defer: the index of statements and the audit.
type CaughtUp struct {
	Seconds     float64   `json:"seconds"` // from the last closed reading until all nodes had caught up
	SettledPerS float64   `json:"settled_per_s"`
	CPU         []NodeCPU `json:"settled_cpu_per_node,omitempty"`
}

// NodeCPU is the processor time that one node used for each reading.
type NodeCPU struct {
	Node   string  `json:"node"`
	Leader bool    `json:"leader"`
	CPUUs  float64 `json:"cpu_us"`
}

// microseconds returns the processor time for each reading.
func microseconds(cpuSeconds float64, readings int) float64 {
	return math.Round(1e7*cpuSeconds/float64(max(readings, 1))) / 10
}

// cpuPerThousand returns the processor time of all nodes for a thousand readings.
func cpuPerThousand(nodes []Node, readings int) float64 {
	sum := 0.0
	for _, n := range nodes {
		sum += n.CPUSeconds
	}
	return 1000 * sum / float64(max(readings, 1))
}

// Node is the resources that one node used in phase ingest, or in its whole life where
// the system does not report on a running process.
type Node struct {
	Node       string  `json:"node"`
	Leader     bool    `json:"leader"`
	CPUSeconds float64 `json:"cpu_seconds"`
	RSS        int64   `json:"rss_bytes"`
	Anonymous  int64   `json:"anonymous_bytes,omitempty"`
}

// Clean reports whether the figures are valid: all readings were accepted and none was
// lost.
func (s Summary) Clean() bool { return s.Readings > 0 && s.Lost == 0 && len(s.Refused) == 0 }

// WriteText prints the figures for people.
func (s Summary) WriteText(out io.Writer) {
	say := func(format string, args ...any) { fmt.Fprintf(out, format+"\n", args...) } //nolint:errcheck // words for people
	if s.Life != nil {
		s.Life.writeText(say, s.Meters)
		return
	}
	if s.Fleet != nil {
		s.Fleet.writeText(say, s)
		return
	}
	if s.Distance != nil {
		s.Distance.writeText(out, s.Clients)
		return
	}
	if lost := s.FailoverMs; len(lost) > 0 {
		say("the leader was killed %d times; the next reading was accepted after %.0f ms (median), %.0f ms at most", len(lost), median(lost), slices.Max(lost))
		return
	}
	say("%.0f readings/s (%d in %.1f s; batches of %d, %d clients, %d meters)", s.ReadingsPerS, s.Readings, s.Seconds, s.Batch, s.Clients, s.Meters)
	say("  answered within %.1f ms (p50), %.1f ms (p99); final within %.0f ms (p50), %.0f ms (p99)", s.P50Ms, s.P99Ms, s.FinalP50Ms, s.FinalP99Ms)
	if e := s.Etcd; e != nil {
		say("%.0f puts/s of etcd %s (%d in %.1f s; %d members, %.0f bytes each), answered within %.1f ms (p50), %.1f ms (p99)",
			e.PutsPerS, e.Version, e.Puts, e.Seconds, e.Members, e.PutBytes, e.P50Ms, e.P99Ms)
		say("  readings/s are %.2f times that", e.Ratio)
	}
	if s.SettledSeconds > 0 {
		say("%.0f settled/s (%d in %.1f s)", s.SettledPerS, s.Settled, s.SettledSeconds)
		writeCPU(say, s.SettledCPU)
		say("  this program, with the oracles' agents: %.0f µs for each", s.SettledDriverCPU)
	}
	if c := s.CaughtUp; c != nil {
		say("%.0f settled/s with the statement index and the audit, which caught up in %.1f s more", c.SettledPerS, c.Seconds)
		writeCPU(say, c.CPU)
	}
	if s.AgreementUsed != "" {
		say("  all under an agreement, of which they used %s minor units", s.AgreementUsed)
	}
	if s.BytesPerRead > 0 {
		say("  %.0f bytes on disk per reading", s.BytesPerRead)
	}
	for _, n := range s.NodeUsage {
		say("  %s%s: %.1f s of processor time, %d MiB resident memory, %d of them anonymous, with %d readings open",
			n.Node, roleOf(n.Leader), n.CPUSeconds, n.RSS>>20, n.Anonymous>>20, s.Pending)
	}
	if a := s.Again; a != nil {
		say("%.0f readings/s with a journal of %d leaves (%d in %.1f s), answered within %.1f ms (p50), %.1f ms (p99)",
			a.ReadingsPerS, a.JournalLeaves, a.Readings, a.Seconds, a.P50Ms, a.P99Ms)
		say("  the nodes took %.0f ms of processor time for a thousand of them, and %.0f ms before", 1000*cpuPerThousand(a.NodeUsage, a.Readings),
			1000*cpuPerThousand(s.NodeUsage, s.Readings))
	}
	if len(s.Refused) > 0 || s.Lost > 0 || len(s.Resent) > 0 {
		say("  refused %v, lost %d, repeated %v", s.Refused, s.Lost, s.Resent)
	}
	if s.Resent["RateLimited"] > 0 {
		say("  the nodes limit the requests of one address and the readings of one meter (serve --checks-per-second, --rate-limit): they may accept more than this")
	}
}

func writeCPU(say func(string, ...any), nodes []NodeCPU) {
	for _, n := range nodes {
		say("  %s%s: %.0f µs of processor time for each", n.Node, roleOf(n.Leader), n.CPUUs)
	}
}

func roleOf(leader bool) string {
	if leader {
		return ", leader"
	}
	return ""
}
