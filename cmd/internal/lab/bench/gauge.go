package bench

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"
)

// Gauges of a node that have no labels.
const (
	termGauge     = "tallyvault_raft_term"
	snapshotGauge = "tallyvault_snapshot_timestamp_seconds"
)

// gauge reads a metric without labels from a node.
func (n *server) gauge(ctx context.Context, name string) (float64, error) {
	var text bytes.Buffer
	if err := download(ctx, "http://"+n.ops+"/metrics", &text); err != nil {
		return 0, fmt.Errorf("reading the metrics of %s: %w", n.name, err)
	}
	for line := range strings.Lines(text.String()) {
		if value, found := strings.CutPrefix(line, name+" "); found {
			return strconv.ParseFloat(strings.TrimSpace(value), 64)
		}
	}
	return 0, fmt.Errorf("%s has no metric %s", n.name, name)
}
