package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"runtime/pprof"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// OpsServer serves the node's operator and monitoring: /livez, /readyz, /metrics, /loglevel,
// /step-down, and profiles under /debug/pprof/. It speaks plain HTTP and belongs on a loopback or
// management address. It is separate from the API so that it still answers when the API
// is overloaded.
type OpsServer struct {
	// Ready returns why the node cannot serve requests now, or nil.
	Ready func() error
	// StepDown lets another node lead, and returns its name. Without it, /step-down does not exist.
	StepDown func(context.Context) (leader string, err error)
	Gatherer prometheus.Gatherer
	Logger   *slog.Logger
	// Level is that of Logger. Without it, /loglevel does not exist.
	Level *slog.LevelVar
	// Hosts are names of this machine, beside localhost and the address of the listener.
	// Requests for other host names are refused.
	Hosts []string
}

// opsTimeout limits every request to this listener.
const opsTimeout = 10 * time.Second

// Run serves until ctx ends. It closes the listener.
func (o OpsServer) Run(ctx context.Context, listener net.Listener) error {
	server := &http.Server{
		Handler:           o.guard(listener.Addr(), o.mux()),
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       opsTimeout,
		WriteTimeout:      2 * opsTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug),
	}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	select {
	case err := <-served:
		return err
	case <-ctx.Done():
	}
	err := shutDown(server)
	if ended := <-served; !errors.Is(ended, http.ErrServerClosed) {
		return ended
	}
	return err
}

func (o OpsServer) mux() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) {
		writeText(w, http.StatusOK, "alive")
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if err := o.Ready(); err != nil {
			writeText(w, http.StatusServiceUnavailable, "not ready: "+strings.TrimPrefix(err.Error(), "not ready: "))
			return
		}
		writeText(w, http.StatusOK, "ready")
	})
	mux.Handle("GET /metrics", promhttp.HandlerFor(o.Gatherer, promhttp.HandlerOpts{
		Timeout: opsTimeout, MaxRequestsInFlight: 4,
	}))
	if o.Level != nil {
		mux.HandleFunc("GET /loglevel", func(w http.ResponseWriter, _ *http.Request) {
			writeText(w, http.StatusOK, nameOfLevel(o.Level.Level()))
		})
		mux.HandleFunc("PUT /loglevel", o.setLevel)
	}
	if o.StepDown != nil {
		mux.HandleFunc("POST /step-down", o.stepDown)
	}
	profileRoutes(mux)
	return mux
}

func writeText(w http.ResponseWriter, status int, words string) {
	w.Header().Set("Content-Type", plainText)
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = fmt.Fprintln(w, words) // the client may have disconnected
}

// stepDown lets the operator hand the leadership of this node to another one.
func (o OpsServer) stepDown(w http.ResponseWriter, r *http.Request) {
	if !fromThisMachine(r) {
		writeText(w, http.StatusForbidden, "only a process on the same machine may transfer leadership")
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), opsTimeout)
	defer cancel()
	leader, err := o.StepDown(ctx)
	if err != nil {
		writeText(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	writeText(w, http.StatusOK, leader)
}

// Duration of a CPU profile.
const (
	profileDefault = 10 * time.Second
	profileMost    = 2 * time.Minute
)

// profileRoutes adds profiles of processor time and memory, in the format that `go tool
// pprof` reads. They contain function names and counts, and no data of the node.
func profileRoutes(mux *http.ServeMux) {
	mux.HandleFunc("GET /debug/pprof/{$}", func(w http.ResponseWriter, _ *http.Request) {
		_ = writeDocument(w, plainText, []byte("/debug/pprof/profile?seconds=10\n/debug/pprof/allocs\n/debug/pprof/heap\n/debug/pprof/goroutine\n")) // the client may have disconnected
	})
	mux.HandleFunc("GET /debug/pprof/profile", serveProcessorProfile)
	for _, name := range []string{"allocs", "heap", "goroutine"} {
		mux.HandleFunc("GET /debug/pprof/"+name, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/octet-stream")
			_ = pprof.Lookup(name).WriteTo(w, 0) // the client may have disconnected
		})
	}
}

// serveProcessorProfile records for the requested number of seconds, or until the client
// disconnects.
func serveProcessorProfile(w http.ResponseWriter, r *http.Request) {
	length := profileDefault
	if text := r.FormValue("seconds"); text != "" {
		n, err := strconv.ParseUint(text, 10, 16)
		if length = time.Duration(n) * time.Second; err != nil || length < time.Second || length > profileMost {
			writeText(w, http.StatusBadRequest, "seconds must be between 1 and "+seconds(profileMost))
			return
		}
	}
	if http.NewResponseController(w).SetWriteDeadline(time.Now().Add(length+opsTimeout)) != nil {
		writeText(w, http.StatusInternalServerError, "this connection does not support such a long response")
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	if err := pprof.StartCPUProfile(w); err != nil {
		writeText(w, http.StatusConflict, err.Error())
		return
	}
	defer pprof.StopCPUProfile()
	select {
	case <-r.Context().Done():
	case <-time.After(length):
	}
}

// maxLevelBytes is more than the name of a level needs.
const maxLevelBytes = 64

// setLevel lets the operator change the level of the log while the program runs.
func (o OpsServer) setLevel(w http.ResponseWriter, r *http.Request) {
	if !fromThisMachine(r) {
		writeText(w, http.StatusForbidden, "only a process on the same machine may change the log level")
		return
	}
	text, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxLevelBytes))
	level, ok := ParseLevel(string(bytes.TrimSpace(text)))
	if err != nil || !ok {
		writeText(w, http.StatusBadRequest, "the body must be debug, info, warn or error")
		return
	}
	o.Level.Set(level)
	// This line appears at every level.
	o.Logger.Log(r.Context(), max(level, slog.LevelInfo), "the level of the log is now "+nameOfLevel(level))
	writeText(w, http.StatusOK, nameOfLevel(level))
}

// ParseLevel reads debug, info, warn or error. Package slog also accepts "error+100000", which
// would hide even errors.
func ParseLevel(name string) (level slog.Level, ok bool) {
	for _, level := range []slog.Level{slog.LevelDebug, slog.LevelInfo, slog.LevelWarn, slog.LevelError} {
		if strings.EqualFold(name, level.String()) {
			return level, true
		}
	}
	return 0, false
}

func nameOfLevel(level slog.Level) string { return strings.ToLower(level.String()) }

// fromThisMachine reports whether both ends of the connection have the same address, or the
// client has a loopback address.
func fromThisMachine(r *http.Request) bool {
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	if client.Addr().Unmap().IsLoopback() {
		return true
	}
	here, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if !ok {
		return false
	}
	server, err := netip.ParseAddrPort(here.String())
	return err == nil && server.Addr().Unmap() == client.Addr().Unmap()
}
