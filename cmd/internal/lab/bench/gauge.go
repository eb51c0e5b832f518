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

// A scrape has the values of a node's metrics, by name and labels as the node prints them.
type scrape map[string]float64

// scrape reads all metrics of a node.
func (n *server) scrape(ctx context.Context) (scrape, error) {
	var text bytes.Buffer
	if err := download(ctx, "http://"+n.ops+"/metrics", &text); err != nil {
		return nil, fmt.Errorf("reading the metrics of %s: %w", n.name, err)
	}
	values := scrape{}
	for line := range strings.Lines(text.String()) {
		split := strings.LastIndexByte(line, ' ')
		if value, err := strconv.ParseFloat(strings.TrimSpace(line[split+1:]), 64); err == nil && split > 0 {
			values[line[:split]] = value
		}
	}
	return values, nil
}

// scrapeAll reads the metrics of all nodes.
func (s *cluster) scrapeAll(ctx context.Context) (all []scrape, err error) {
	all = make([]scrape, len(s.nodes))
	for i, n := range s.nodes {
		if all[i], err = n.scrape(ctx); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// gauge reads a metric without labels from a node.
func (n *server) gauge(ctx context.Context, name string) (float64, error) {
	values, err := n.scrape(ctx)
	value, found := values[name]
	if err == nil && !found {
		err = fmt.Errorf("%s has no metric %s", n.name, name)
	}
	return value, err
}
