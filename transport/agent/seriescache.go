package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// Defaults of a source.
const (
	defaultSourceTimeout = 10 * time.Second
	defaultRefresh       = 5 * time.Minute
	defaultMaxAge        = 24 * time.Hour
	defaultMaxBytes      = 16 << 20
)

// SeriesCache holds the reference series of a policy as they were last read.
type SeriesCache struct {
	log     *slog.Logger
	metrics *metrics
	client  *http.Client
	tables  TableReader // nil: only plain CSV is read
	entries map[string]*cachedSeries
}

// cachedSeries is one reference.
type cachedSeries struct {
	name   string
	source Source

	mu     sync.Mutex
	series *Series   // nil until the first successful read
	since  time.Time // time of the last successful read, also if the source had not changed

	known  version // version of series
	failed bool    // result of the last logged read
}

// version identifies the content of a source, for conditional requests.
type version struct{ tag, modified string }

// NewSeriesCache returns an empty cache for the references of a valid policy.
func NewSeriesCache(p Policy, log *slog.Logger) *SeriesCache {
	return NewSeriesCacheWithTables(p, log, nil)
}

// NewSeriesCacheWithTables is like [NewSeriesCache], and also reads the tables that are no plain CSV.
func NewSeriesCacheWithTables(p Policy, log *slog.Logger, tables TableReader) *SeriesCache {
	return newSeriesCache(p, log, newMetrics(nil), tables)
}

func newSeriesCache(p Policy, log *slog.Logger, m *metrics, tables TableReader) *SeriesCache {
	l := &SeriesCache{log: log, metrics: m, tables: tables, entries: map[string]*cachedSeries{}, client: newSourceClient()}
	for name, source := range p.References {
		if source.Meters != "" {
			continue // made from readings
		}
		l.entries[name] = &cachedSeries{name: name, source: source}
	}
	return l
}

func newSourceClient() *http.Client {
	return &http.Client{
		Transport: proxy.Web(),
		// A source is read only where the policy says, so redirects are not
		// followed.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// Read reads the file or URL of a source once, as an agent does. Tables may be nil.
func (s Source) Read(ctx context.Context, tables TableReader) (*Series, error) {
	client := newSourceClient()
	defer client.CloseIdleConnections()
	data, _, err := (&cachedSeries{source: s}).fetch(ctx, client)
	if err != nil {
		return nil, err
	}
	return s.parse(data, tables)
}

// Load reads all references once. The error names those that cannot be read.
func (l *SeriesCache) Load(ctx context.Context) error {
	errs := make([]error, 0, len(l.entries))
	for _, s := range l.entries {
		errs = append(errs, l.read(ctx, s))
	}
	return errors.Join(errs...)
}

// Run reads each reference at its refresh interval until ctx ends.
func (l *SeriesCache) Run(ctx context.Context) {
	var readers sync.WaitGroup
	for _, s := range l.entries {
		readers.Go(func() {
			every := time.Tick(cmp.Or(time.Duration(s.source.Refresh), defaultRefresh))
			for {
				select {
				case <-ctx.Done():
					return
				case <-every:
				}
				if err := l.read(ctx, s); ctx.Err() == nil {
					l.logChange(s, err)
				}
			}
		})
	}
	readers.Wait()
}

// logChange logs when a reference becomes unreadable, and when it is readable
// again.
func (l *SeriesCache) logChange(s *cachedSeries, err error) {
	switch failed := s.failed; {
	case err != nil && !failed:
		l.log.Warn("a reference cannot be read", "reference", s.name, "error", err)
	case err == nil && failed:
		l.log.Info("a reference can be read again", "reference", s.name)
	}
	s.failed = err != nil
}

// Current returns the series that are not too old to use.
func (l *SeriesCache) Current() map[string]*Series {
	books := map[string]*Series{}
	for name, s := range l.entries {
		s.mu.Lock()
		if s.series != nil && time.Since(s.since) <= cmp.Or(time.Duration(s.source.MaxAge), defaultMaxAge) {
			books[name] = s.series
		}
		s.mu.Unlock()
	}
	return books
}

// read reads one reference. If that fails, the previous series stays.
func (l *SeriesCache) read(ctx context.Context, s *cachedSeries) error {
	data, found, err := s.fetch(ctx, l.client)
	var series *Series
	if err == nil && data != nil {
		series, err = s.source.parse(data, l.tables)
	}
	if err != nil {
		l.metrics.reference(s.name, "failed")
		return fmt.Errorf("reference %s: %w", s.name, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since = time.Now()
	if series == nil {
		l.metrics.reference(s.name, "unchanged")
		return nil
	}
	s.series, s.known = series, found
	l.metrics.reference(s.name, "read")
	registers, meters := series.Count()
	l.log.Debug("read a reference", "reference", s.name, "registers", registers, "meters", meters)
	return nil
}

// fetch reads the file or the URL of the source. It returns nil data if the series has not changed.
func (s *cachedSeries) fetch(ctx context.Context, client *http.Client) ([]byte, version, error) {
	if s.source.URL != "" {
		return s.get(ctx, client)
	}
	info, err := os.Stat(s.source.File)
	if err != nil {
		return nil, version{}, err
	}
	found := version{modified: fmt.Sprint(info.Size(), info.ModTime().UnixNano())}
	if found == s.known {
		return nil, found, nil
	}
	file, err := os.Open(s.source.File)
	if err != nil {
		return nil, version{}, err
	}
	defer file.Close()
	data, err := s.readAll(file)
	return data, found, err
}

// get is fetch for a URL.
func (s *cachedSeries) get(ctx context.Context, client *http.Client) ([]byte, version, error) {
	pace := transfer.Pace{Patience: cmp.Or(time.Duration(s.source.Timeout), defaultSourceTimeout), Rate: transfer.ClientRate}
	watch := pace.Watch(ctx)
	defer watch.End()
	request, err := http.NewRequestWithContext(watch, http.MethodGet, s.source.URL, nil)
	if err != nil {
		return nil, version{}, err
	}
	if s.known.tag != "" {
		request.Header.Set("If-None-Match", s.known.tag)
	}
	if s.known.modified != "" {
		request.Header.Set("If-Modified-Since", s.known.modified)
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, version{}, err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotModified && s.known != (version{}) {
		return nil, s.known, nil
	}
	if response.StatusCode != http.StatusOK {
		return nil, version{}, fmt.Errorf("%s returned %s", request.URL.Host, response.Status)
	}
	data, err := s.readAll(watch.Reader(response.Body))
	return data, version{response.Header.Get("ETag"), response.Header.Get("Last-Modified")}, err
}

// readAll reads the content of the source, up to its max_bytes.
func (s *cachedSeries) readAll(input io.Reader) ([]byte, error) {
	most := cmp.Or(max(s.source.MaxBytes, 0), defaultMaxBytes)
	data, err := io.ReadAll(io.LimitReader(input, most+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > most {
		return nil, fmt.Errorf("it exceeds the %d bytes of max_bytes", most)
	}
	return data, nil
}
