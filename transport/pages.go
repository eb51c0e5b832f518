package transport

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/explorer"
	"github.com/tallyvault/tallyvault/transport/internal/query"
)

// pagePrice is the cost of a page in signature checks, charged before its first read. It includes as many
// reads, which is enough for every page that a reader without a key can see. Each further read is owed, so a
// page that has begun is complete, and the next one may have to wait.
const pagePrice = 8

// pageCall is the name of a page in metrics and limits.
const pageCall = "page"

// pageReads are the reads for one page. They reflect one state, have the rights of the browser's session, and
// count as one read of its owner.
type pageReads struct {
	address netip.Prefix
	session *session // nil for a reader without a key
	state   func() query.State
	admit   func() error // charges for the page, once
	done    atomic.Int32 // reads so far
}

type pageKey struct{}

// pageOf returns the page for which the server reads from itself, or nil for a request of a client.
func pageOf(ctx context.Context) *pageReads {
	page, _ := ctx.Value(pageKey{}).(*pageReads)
	return page
}

// stateFor returns the newest state, or that of the page for which the server reads.
func (srv *Server) stateFor(ctx context.Context) query.State {
	if page := pageOf(ctx); page != nil {
		return page.state()
	}
	return srv.now()
}

func (srv *Server) newPages() *explorer.Pages {
	return explorer.New(explorer.Config{Genesis: srv.config.Genesis, Name: srv.config.Genesis.Name, Read: srv.readForPage, Clock: srv.config.Node.Clock})
}

// pageRoutes serves the explorer, which reads from this server.
func (srv *Server) pageRoutes() {
	for _, pattern := range explorer.Patterns() {
		switch pattern {
		case explorer.FirstPage: // programs get an index there
		case explorer.Changes:
			srv.mux.HandleFunc("GET "+pattern, srv.serveChanges)
		case explorer.TreasuryFile:
			srv.mux.HandleFunc("GET "+pattern, srv.serveTreasuryFile)
		default:
			srv.mux.HandleFunc("GET "+pattern, srv.servePage)
		}
	}
}

func (srv *Server) servePage(w http.ResponseWriter, r *http.Request) {
	srv.pages().ServeHTTP(w, srv.forPage(r))
}

// serveTreasuryFile sends the treasury's export with the rights of the browser's session.
func (srv *Server) serveTreasuryFile(w http.ResponseWriter, r *http.Request) {
	r = srv.forPage(r)
	if err := pageOf(r.Context()).admit(); err != nil {
		p, _ := srv.problemFor(logOf(r).Logger, err)
		srv.pages().Refuse(w, r, p)
		return
	}
	export := r.Clone(r.Context())
	export.URL = &url.URL{Path: string(api.GetTreasuryExport), RawQuery: "consistency=stale"}
	srv.mux.ServeHTTP(w, export)
}

// forPage prepares the reads for a page.
func (srv *Server) forPage(r *http.Request) *http.Request {
	page := &pageReads{address: addressOf(r.RemoteAddr), session: srv.sessionOf(r), state: sync.OnceValue(srv.now)}
	page.admit = sync.OnceValue(func() error { return srv.admitPage(page) })
	return r.WithContext(context.WithValue(r.Context(), pageKey{}, page))
}

// admitPage charges for a page.
func (srv *Server) admitPage(page *pageReads) error {
	srv.metrics.calls.WithLabelValues(pageCall, anyMarket).Inc()
	if err := srv.charge(page.address, pagePrice, time.Now()); err != nil || page.session == nil {
		return err
	}
	return srv.countRead(pageCall, page.session.key)
}

// serveChanges keeps an open page up to date. It uses a place among the streams of events, and its few reads
// cost nothing more.
func (srv *Server) serveChanges(w http.ResponseWriter, r *http.Request) {
	page := &pageReads{address: addressOf(r.RemoteAddr), session: srv.sessionOf(r), state: srv.now, admit: func() error { return nil }}
	leave, err := srv.streams.enter(page.address)
	if err != nil {
		p, header := srv.problemFor(logOf(r).Logger, err)
		writeProblem(w, p, header)
		return
	}
	defer leave()
	srv.metrics.streams.Inc()
	defer srv.metrics.streams.Dec()
	defer srv.metrics.streamEnded(leftStream, nil)
	ctx, cancel := context.WithCancel(context.WithValue(r.Context(), pageKey{}, page))
	defer cancel()
	go func() {
		select {
		case <-srv.stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	srv.pages().ServeHTTP(w, r.WithContext(ctx))
}

// readForPage answers a read of a page.
func (srv *Server) readForPage(ctx context.Context, path string, params url.Values) ([]byte, error) {
	page := pageOf(ctx)
	if err := page.admit(); err != nil {
		no, _ := srv.problemFor(srv.config.Logger, err)
		return nil, no
	}
	if len(params) > 0 {
		path += "?" + params.Encode()
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, path, http.NoBody)
	if err != nil {
		return nil, err
	}
	r.RemoteAddr = page.address.Addr().String()
	w := &memoryWriter{header: http.Header{}, status: http.StatusOK}
	srv.mux.ServeHTTP(w, r)
	if page.done.Add(1) > pagePrice {
		srv.budgets.owe(page.address, requestPrice+w.Len()/bytesPerCheck, time.Now())
	}
	if w.status == http.StatusOK {
		return w.Bytes(), nil
	}
	no := &api.Problem{}
	if err := json.Unmarshal(w.Bytes(), no); err != nil {
		no = query.Problem(fsm.NotFound, fsm.Field{Name: "kind", Value: "route"})
	}
	no.Status = w.status
	return nil, no
}

// memoryWriter keeps an answer in memory.
type memoryWriter struct {
	header http.Header
	status int
	bytes.Buffer
}

// Header implements http.ResponseWriter.
func (w *memoryWriter) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *memoryWriter) WriteHeader(status int) { w.status = status }
