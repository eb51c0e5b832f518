package bench

import (
	"fmt"
	"io"
	"math"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/tallyvault/tallyvault/internal/slowlink"
)

const (
	// headerBytes are those of IPv4 and TCP with timestamps, in each packet.
	headerBytes = 52
	billedMonth = 30 * 24 * time.Hour
)

// Distance is the result of a run with links between the nodes.
type Distance struct {
	RoundTripMs   float64         `json:"rtt_ms"`
	BitsPerSecond int64           `json:"bits_per_s,omitempty"`
	Tallyvault    ClusterFigures  `json:"tallyvault"`
	Etcd          *ClusterFigures `json:"etcd,omitempty"`
}

// ClusterFigures are the figures of one cluster.
type ClusterFigures struct {
	Version  string       `json:"version,omitempty"` // of etcd
	Leader   PlaceFigures `json:"leader"`
	Follower PlaceFigures `json:"follower"`
	Idle     Idle         `json:"idle"`
	// LeaderChanged is set if another member leads at the end. The figures of both places are then not valid.
	LeaderChanged bool `json:"leader_changed"`
}

// PlaceFigures are the figures of the clients of one member.
type PlaceFigures struct {
	WriteTrips float64   `json:"write_round_trips"`
	FinalTrips float64   `json:"final_round_trips,omitempty"` // from the same start
	WritesPerS float64   `json:"writes_per_s"`
	Turns      []float64 `json:"writes_per_s_by_turn"`
}

// Idle is the traffic on all links of a cluster that gets no requests. Each byte counts once.
type Idle struct {
	Seconds float64 `json:"seconds"`
	Bytes   int64   `json:"bytes"`   // carried by TCP, so with TLS where it is used
	Packets int64   `json:"packets"` // with data; bare acknowledgements are not counted

	GBPerMonth            float64 `json:"gb_per_month"`
	GBPerMonthWithHeaders float64 `json:"gb_per_month_with_headers"`
}

func idleOf(counts slowlink.Counts, length time.Duration) Idle {
	idle := Idle{Seconds: length.Seconds(), Bytes: counts.Up + counts.Down, Packets: counts.Packets}
	scale := billedMonth.Seconds() / length.Seconds() / 1e9
	idle.GBPerMonth = hundredths(float64(idle.Bytes) * scale)
	idle.GBPerMonthWithHeaders = hundredths(float64(idle.Bytes+idle.Packets*headerBytes) * scale)
	return idle
}

// medianTrips returns the median of some times in round trips, or 0 if there are none.
func medianTrips(times []time.Duration, roundTrip time.Duration) float64 {
	if len(times) == 0 {
		return 0
	}
	var trips []float64
	for _, t := range times {
		trips = append(trips, float64(t)/float64(roundTrip))
	}
	return hundredths(median(trips))
}

func hundredths(value float64) float64 { return math.Round(100*value) / 100 }

// writeText prints a table with a column for each cluster.
func (d *Distance) writeText(out io.Writer, clients int) {
	link := fmt.Sprintf("%g ms", d.RoundTripMs)
	if d.BitsPerSecond > 0 {
		link += fmt.Sprintf(" and %g Mbit/s", float64(d.BitsPerSecond)/1e6)
	}
	columns := [][]string{{
		link + " between nodes, at the leader / a follower",
		"a write, in round trips",
		fmt.Sprintf("%d clients, writes a second", clients),
		"a final receipt, in round trips",
		"idle, GB a month without packet headers",
		"idle, GB a month with packet headers",
	}, d.Tallyvault.column("tallyvault")}
	if d.Etcd != nil {
		columns = append(columns, d.Etcd.column("etcd "+d.Etcd.Version))
	}
	table := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	for row := range columns[0] {
		var cells []string
		for _, column := range columns {
			cells = append(cells, column[row])
		}
		fmt.Fprintln(table, strings.Join(cells, "\t")) //nolint:errcheck // words for people
	}
	_ = table.Flush()
	if d.Tallyvault.LeaderChanged || (d.Etcd != nil && d.Etcd.LeaderChanged) {
		fmt.Fprintln(out, "a leader changed during the run, so the two places are mixed: measure again") //nolint:errcheck // words for people
	}
}

func (f ClusterFigures) column(title string) []string {
	final := "-"
	if f.Leader.FinalTrips > 0 {
		final = fmt.Sprintf("%.2f / %.2f", f.Leader.FinalTrips, f.Follower.FinalTrips)
	}
	return []string{
		title,
		fmt.Sprintf("%.2f / %.2f", f.Leader.WriteTrips, f.Follower.WriteTrips),
		fmt.Sprintf("%.0f / %.0f", f.Leader.WritesPerS, f.Follower.WritesPerS),
		final,
		fmt.Sprintf("%.1f", f.Idle.GBPerMonth),
		fmt.Sprintf("%.1f", f.Idle.GBPerMonthWithHeaders),
	}
}
