package transport

import (
	"errors"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// metrics counts requests to this node's API. Labels have a limited set of values: routes
// are patterns, methods are names of operations and commands.
type metrics struct {
	requests   *prometheus.CounterVec
	seconds    *prometheus.HistogramVec
	underWay   prometheus.Gauge
	turnedAway prometheus.Counter
	replaced   prometheus.Counter
	calls      *prometheus.CounterVec
	limited    *prometheus.CounterVec
	refusals   *prometheus.CounterVec
	streams    prometheus.Gauge
	ended      *prometheus.CounterVec
}

// anyMarket labels calls that do not concern a single market.
const anyMarket = "all"

func newMetrics(registry prometheus.Registerer) *metrics {
	m := &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "tallyvault_http_requests_total", Help: "Responses, by route and status.",
		}, []string{"route", "status"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "tallyvault_http_request_seconds", Help: "Time from the end of a request's header to the end of its response, by route. Long polls include their wait.",
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
		}, []string{"route"}),
		underWay: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "tallyvault_http_requests_under_way", Help: "Requests that the server is handling now.",
		}),
		turnedAway: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "tallyvault_http_connections_turned_away_total", Help: "Connections closed immediately because a limit was reached.",
		}),
		replaced: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "tallyvault_http_connections_replaced_total", Help: "Open connections closed to make room for new ones, because a limit was reached.",
		}),
		calls: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "energy_rpc_total", Help: "Commands and reads requested from this node, by name and market.",
		}, []string{"method", "market"}),
		limited: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "energy_rpc_rate_limited_total", Help: "Commands and reads that this node refused with RateLimited, by name and market.",
		}, []string{"method", "market"}),
		refusals: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "tallyvault_door_refusals_total", Help: "Commands that clients sent to this node and that were refused before the log, by code.",
		}, []string{"code"}),
	}
	m.streams = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "tallyvault_event_streams", Help: "Open streams of events.",
	})
	m.ended = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "tallyvault_event_streams_ended_total", Help: "Ended streams of events, by reason: left (the reader disconnected), slow (the reader did not read), or the reason in the last event.",
	}, []string{"reason"})
	for _, code := range fsm.Codes() {
		m.refusals.WithLabelValues(string(code))
	}
	for _, reason := range []string{leftStream, slowStream, api.EndShutdown, api.EndToken, api.EndKey, api.EndBehind, api.EndFailed, api.EndCommittee} {
		m.ended.WithLabelValues(reason)
	}
	registry.MustRegister(m.requests, m.seconds, m.underWay, m.turnedAway, m.replaced, m.refusals, m.streams, m.ended)
	return m
}

// Reasons for the end of a stream of events that its reader does not receive.
const (
	leftStream = "left"
	slowStream = "slow"
)

// perMarket are the frequent calls that are counted by market.
var perMarket = []string{"submit_reading", "submit_readings", "attest", "settle", "readings"}

// A callCounter counts calls by name and market. Every known pair has a value before the first call, so that
// Prometheus sees that call as an increase. Markets can be added at any time.
type callCounter struct {
	*prometheus.CounterVec
	node *cluster.Node // nil for the OpenAPI document, which needs none
}

// Collect implements prometheus.Collector.
func (c callCounter) Collect(out chan<- prometheus.Metric) {
	if c.node != nil {
		for market := range c.node.View().Oracle().Markets {
			for _, method := range perMarket {
				c.WithLabelValues(method, market.ID)
			}
		}
	}
	c.CounterVec.Collect(out)
}

// registerCalls registers the counters of calls. The routes must exist.
func (srv *Server) registerCalls() {
	for _, counter := range []*prometheus.CounterVec{srv.metrics.calls, srv.metrics.limited} {
		for _, path := range srv.api.OpenAPI().Paths {
			if path.Get != nil {
				counter.WithLabelValues(path.Get.OperationID, anyMarket)
			}
		}
		counter.WithLabelValues(pageCall, anyMarket)
		for _, c := range fsm.CommandSpecs() {
			if !slices.Contains(perMarket, c.Name) {
				counter.WithLabelValues(c.Name, anyMarket)
			}
		}
		srv.config.Registry.MustRegister(callCounter{counter, srv.config.Node})
	}
}

// streamEnded counts an ended stream by its reason. Without a reason that the reader
// received, err is an error of writing to the reader.
func (m *metrics) streamEnded(reason string, err error) {
	switch {
	case reason != "":
	case errors.Is(err, os.ErrDeadlineExceeded):
		reason = slowStream
	default:
		reason = leftStream
	}
	m.ended.WithLabelValues(reason).Inc()
}

func (m *metrics) answered(route string, status int, took time.Duration) {
	m.requests.WithLabelValues(route, strconv.Itoa(status)).Inc()
	m.seconds.WithLabelValues(route).Observe(took.Seconds())
}
