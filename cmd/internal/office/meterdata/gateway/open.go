package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/device"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/client/outbox"
)

// startTimeout limits the wait for the cluster at a start, if the state file has the terms of all meters.
const startTimeout = 5 * time.Second

// Config configures a gateway.
type Config struct {
	Market string
	Meters []Meter // they have passed [Meter.Check] and [CheckDistinct]
	Stdin  io.Reader
	Client *client.Client
	Signer command.Signer
	Outbox string // path of its file
	// Timeout limits each read from the cluster, and the time without an accepted reading after the end of the input.
	Timeout  time.Duration
	Logger   *slog.Logger
	Registry prometheus.Registerer
	// Advise receives instructions for a person, with commands to paste. The text may be empty.
	Advise func(text string)
}

// Gateway is an open gateway. Only [Gateway.Ready] may be called while it runs.
type Gateway struct {
	config  Config
	feeds   []feed
	meters  map[string]*served
	state   stateFile
	box     *outbox.Outbox
	metrics *metrics
	log     limitedLog

	touched  map[*served]bool        // meters with something to write
	ignored  int                     // messages without a value
	stopped  int                     // meters
	values   int                     // and those with one
	doubtful atomic.Bool             // a reading has failed, or exceeds the capacity
	failures map[device.Source]error // nil for a source that works
	dropping error                   // why the outbox did not take the last readings
	unready  atomic.Pointer[error]
}

// served is a meter while the gateway runs.
type served struct {
	Meter
	track
	lastValueAt time.Time // or the start of the gateway
	refreshedAt time.Time
	// advised is the first value of the fall whose exchange was advised last, at the time advisedAt.
	advised   sample
	advisedAt time.Time
	stopped   error // why the meter takes no values until the next start
}

// SettingsError is a mistake in the description of a meter or its source. Another start does not change it.
type SettingsError struct{ error }

// Open checks the meters against the cluster, and opens the files.
func Open(ctx context.Context, c Config) (*Gateway, error) {
	g := &Gateway{
		config: c, log: limitedLog{}, metrics: newMetrics(c.Registry),
		meters: map[string]*served{}, touched: map[*served]bool{}, failures: map[device.Source]error{},
	}
	var err error
	if g.feeds, err = openFeeds(c.Meters, c.Stdin); err != nil {
		return nil, SettingsError{err}
	}
	for _, f := range g.feeds {
		g.failures[f.source] = errNotConnected
	}
	g.updateReady()
	if g.state, err = openState(c.Outbox); err != nil {
		return nil, err
	}
	if err := g.load(ctx); err != nil {
		return nil, errors.Join(err, g.Close())
	}
	return g, nil
}

// Close closes the files. Run must have returned.
func (g *Gateway) Close() error {
	if g.box == nil {
		return g.state.db.Close()
	}
	return errors.Join(g.box.Close(), g.state.db.Close())
}

func (g *Gateway) load(ctx context.Context) error {
	saved, err := g.state.load()
	if err != nil {
		return err
	}
	if err := checkOtherStates(g.config.Outbox, g.config.Meters, saved); err != nil {
		return SettingsError{err}
	}
	registered, err := g.readOrRecall(ctx, saved)
	if err != nil {
		return err
	}
	for _, m := range g.config.Meters {
		if err := registered.check(m, g.config.Market); err != nil {
			return SettingsError{err}
		}
	}
	g.box, err = outbox.Open(outbox.Config{
		Path: g.config.Outbox, Cluster: g.config.Client, Signer: g.config.Signer, Provider: registered.reader,
		OnChange: g.reportStage, Logger: g.config.Logger,
	})
	if err != nil {
		return err
	}
	for _, m := range g.config.Meters {
		if err := g.resume(m, registered.terms[m.ID], saved[m.ID]); err != nil {
			return err
		}
	}
	return g.commit()
}

// readOrRecall returns the terms of the meters from the cluster, or else from the state file.
func (g *Gateway) readOrRecall(ctx context.Context, saved map[string]savedMeter) (registrations, error) {
	recalled := registrations{terms: map[string]api.Meter{}}
	timeout, unknown := min(startTimeout, g.config.Timeout), ""
	for _, m := range g.config.Meters {
		if one, has := saved[m.ID]; has {
			recalled.reader, recalled.terms[m.ID] = one.Terms.Provider, one.Terms
		} else {
			timeout, unknown = g.config.Timeout, m.ID
		}
	}
	bounded, cancel := transfer.WithTimeout(ctx, timeout)
	defer cancel()
	registered, err := readRegistrations(bounded, g.config.Client, g.config.Meters)
	refusal, isRefusal := errors.AsType[*client.Refused](err)
	switch {
	case err == nil:
		return registered, nil
	case isRefusal && (refusal.Status == http.StatusUnauthorized || refusal.Status == http.StatusForbidden): // for example, the key has been rotated
		return registered, err
	case unknown != "":
		return registered, fmt.Errorf("meter %s is new to this outbox, so the gateway needs the cluster to start: %w", unknown, err)
	}
	g.config.Logger.Warn("cannot read the meters from the cluster; readings are stored, and sent later", "error", err)
	return recalled, nil
}

// resume continues a meter from its last reading, in the outbox or in the cluster.
func (g *Gateway) resume(m Meter, terms api.Meter, saved savedMeter) error {
	s := &served{Meter: m, track: track{terms: terms, changed: true}, lastValueAt: time.Now()}
	if hasSameScale(saved.Terms, terms) {
		s.fall = saved.Fall
		if m.Restarts {
			s.counter = saved.Counter
		}
		if len(m.Fields) > 1 {
			s.sum = saved.Sum
		}
	}
	newest, stored, err := g.box.Newest(m.ID)
	if err != nil {
		return err
	}
	if stored {
		s.last = sample{Register: newest.Register, MeasuredAt: newest.MeasuredAt.UnixMilli()}
	}
	// A fall goes on from its own last reading until followCluster has compared it.
	mayMove := s.fall == nil || !stored
	if mark := narrow.MarkOf(terms); mark != nil && mayMove && mark.MeasuredAt > s.last.MeasuredAt {
		s.last = *mark
		if s.isRebased() || s.counter != nil && s.counter.Last.To < mark.MeasuredAt {
			s.counter = nil // the offset belongs to the register before an exchange or an import
		}
	}
	g.config.Advise(retirement(terms, g.config.Client.Now()))
	g.metrics.lastValue.WithLabelValues(m.ID) // an alert must also see a meter that never sends
	g.meters[m.ID], g.touched[s] = s, true
	return nil
}

// hasSameScale reports whether a register means the same under two terms of a meter.
func hasSameScale(a, b api.Meter) bool {
	return a.Market == b.Market && a.Provider == b.Provider && a.Decimals == b.Decimals
}
