package metrics

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	gometrics "github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
)

// InstallRaft exports the measurements of the Raft library to a registry. The library
// has one set of metrics for each process, so the program calls this once, not each
// node. If a process runs several nodes, counters are their sum, and a gauge has the
// value that was written last. Metrics of a single node are in [Node].
func InstallRaft(registry prometheus.Registerer) error {
	config := &gometrics.Config{TimerGranularity: time.Millisecond, FilterDefault: true}
	config.BlockedPrefixes = []string{"raft.replication.heartbeat"} // package raftguard measures it without its pauses
	sink := newRaftSink(registry)
	sink.begin()
	if _, err := gometrics.NewGlobal(config, sink); err != nil {
		return fmt.Errorf("install the Raft library's metrics: %w", err)
	}
	return nil
}

// raftBuckets fit the library's samples: most are milliseconds, the others are counts.
var raftBuckets = []float64{.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 60_000}

// A raftSink is a go-metrics sink. It creates a Prometheus metric for each key when the
// key is first used. The sink of go-metrics itself drops a metric that is unchanged for
// a minute, which leaves gaps in slow counters.
type raftSink struct {
	registry prometheus.Registerer

	mu         sync.RWMutex
	gauges     map[string]*prometheus.GaugeVec
	counters   map[string]*prometheus.CounterVec
	histograms map[string]*prometheus.HistogramVec
}

func newRaftSink(registry prometheus.Registerer) *raftSink {
	return &raftSink{
		registry: registry,
		gauges:   map[string]*prometheus.GaugeVec{}, counters: map[string]*prometheus.CounterVec{},
		histograms: map[string]*prometheus.HistogramVec{},
	}
}

// raftName converts a key such as raft.leader.lastContact into a metric name.
func raftName(key []string) string {
	return strings.Map(func(r rune) rune {
		if r == '_' || '0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' {
			return r
		}
		return '_'
	}, strings.Join(key, "_"))
}

// raftLabels sorts labels, since Prometheus requires one order for all metrics of a
// name.
func raftLabels(labels []gometrics.Label) (names, values []string) {
	sorted := slices.SortedFunc(slices.Values(labels), func(a, b gometrics.Label) int { return strings.Compare(a.Name, b.Name) })
	for _, l := range sorted {
		names, values = append(names, l.Name), append(values, l.Value)
	}
	return names, values
}

// vector returns the metric of a name and creates it if necessary. The registry refuses
// a name that was used with other labels before. Its metric still exists, but is not
// exported.
func vector[V prometheus.Collector](s *raftSink, all map[string]V, name string, labels []string, make func(labels []string) V) V {
	id := name + "{" + strings.Join(labels, ",") + "}"
	s.mu.RLock()
	v, ok := all[id]
	s.mu.RUnlock()
	if ok {
		return v
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if v, ok = all[id]; ok {
		return v
	}
	v = make(labels)
	_ = s.registry.Register(v)
	all[id] = v
	return v
}

const raftHelp = "Measurement of the Raft library (github.com/hashicorp/raft)."

// SetGauge implements gometrics.MetricSink.
func (s *raftSink) SetGauge(key []string, v float32) { s.SetGaugeWithLabels(key, v, nil) }

// SetGaugeWithLabels implements gometrics.MetricSink.
func (s *raftSink) SetGaugeWithLabels(key []string, v float32, labels []gometrics.Label) {
	names, values := raftLabels(labels)
	s.gauge(key, names).WithLabelValues(values...).Set(float64(v))
}

func (s *raftSink) gauge(key, labels []string) *prometheus.GaugeVec {
	name := raftName(key)
	return vector(s, s.gauges, name, labels, func(l []string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: raftHelp}, l)
	})
}

// EmitKey implements gometrics.MetricSink. The Raft library does not use it.
func (s *raftSink) EmitKey([]string, float32) {}

// IncrCounter implements gometrics.MetricSink.
func (s *raftSink) IncrCounter(key []string, v float32) { s.IncrCounterWithLabels(key, v, nil) }

// IncrCounterWithLabels implements gometrics.MetricSink.
func (s *raftSink) IncrCounterWithLabels(key []string, v float32, labels []gometrics.Label) {
	names, values := raftLabels(labels)
	s.counter(key, names).WithLabelValues(values...).Add(float64(max(v, 0)))
}

func (s *raftSink) counter(key, labels []string) *prometheus.CounterVec {
	name := raftName(key) + "_total"
	return vector(s, s.counters, name, labels, func(l []string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: raftHelp}, l)
	})
}

// AddSample implements gometrics.MetricSink.
func (s *raftSink) AddSample(key []string, v float32) { s.AddSampleWithLabels(key, v, nil) }

// AddSampleWithLabels implements gometrics.MetricSink.
func (s *raftSink) AddSampleWithLabels(key []string, v float32, labels []gometrics.Label) {
	names, values := raftLabels(labels)
	s.histogram(key, names).WithLabelValues(values...).Observe(float64(v))
}

func (s *raftSink) histogram(key, labels []string) *prometheus.HistogramVec {
	name := raftName(key)
	return vector(s, s.histograms, name, labels, func(l []string) *prometheus.HistogramVec {
		return prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: raftHelp, Buckets: raftBuckets}, l)
	})
}
