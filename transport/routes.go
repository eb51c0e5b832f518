package transport

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/reads"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// installProblemFormat makes the HTTP library report its own errors as problem documents.
// It runs once per process, since the library keeps the setting in a global variable.
var installProblemFormat = sync.OnceFunc(func() {
	huma.NewError = problemOfStatus
	huma.DefaultArrayNullable = false
})

// apiVersion changes when a route or its meaning changes.
const apiVersion = "1"

// tags groups the routes, in the order in which a newcomer needs them.
var tags = []*huma.Tag{
	{Name: "commands", Description: "Submit signed commands and read their outcomes"},
	{Name: "markets", Description: "Markets, providers and meters"},
	{Name: "readings", Description: "Readings and their progress"},
	{Name: "money", Description: "Settlements and accounts"},
	{Name: "treasury", Description: "Disbursements, withdrawals and the treasury's balance"},
	{Name: "evidence", Description: "Receipts, proofs and checkpoints, which can be verified offline"},
	{Name: "events", Description: "A live stream of events"},
	{Name: "explain", Description: "What an object is waiting for, and who can act on it"},
	{Name: "keys", Description: "Registered keys, and the lanes (independent nonce sequences) of each"},
	{Name: "cluster", Description: "The committee and the responding node"},
	{Name: "documents", Description: "Machine-readable descriptions of this API"},
}

func (srv *Server) routes() {
	installProblemFormat()
	config := huma.Config{
		OpenAPI: &huma.OpenAPI{
			OpenAPI: "3.1.0",
			Info: &huma.Info{
				Title:   "Tallyvault node",
				Version: apiVersion,
				Description: "Submit signed commands; read replicated outcomes and evidence that can be verified offline. " +
					"64-bit integers are decimal strings, times are Unix milliseconds, and bytes are lower-case hex. Every error is a problem document.",
				License: &huma.License{Name: "Apache License 2.0", Identifier: "Apache-2.0"},
			},
			Servers: []*huma.Server{{URL: "/", Description: "the node that serves this document"}},
			Tags:    tags,
			Components: &huma.Components{
				Schemas: newSchemas(),
				SecuritySchemes: map[string]*huma.SecurityScheme{"token": {
					Type: "http", Scheme: "bearer", BearerFormat: "JWT",
					Description: "A JWT that you sign with your own key (EdDSA). Header: kid = key id. Claims: aud = cluster id in hex, iat, and exp at most 5 minutes later. Nodes allow 30 seconds more on both sides, for clocks that differ. The command tallyvault token creates one.",
				}},
			},
		},
		Formats:                      map[string]huma.Format{"application/json": huma.DefaultJSONFormat, "json": huma.DefaultJSONFormat},
		DefaultFormat:                "application/json",
		RejectUnknownQueryParameters: true,
	}
	// Answers may get new members; generated clients must accept them.
	config.AllowAdditionalPropertiesByDefault = true
	srv.api = humago.New(srv.mux, config)
	srv.commandRoutes()
	srv.treasuryCommandRoutes()
	srv.pendingRoutes()
	srv.trialRoute()
	srv.readRoutes()
	srv.feedRoute()
	srv.exportRoute()
	srv.deprecatedRoutes()
	srv.evidenceRoutes()
	srv.witnessRoutes()
	srv.sessionRoutes()
	srv.backupRoute()
	srv.eventRoutes()
	srv.documentRoutes()
	srv.referenceRoute()
	srv.pageRoutes()
	srv.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		writeProblem(w, query.Problem(fsm.NotFound, fsm.Field{Name: "kind", Value: "route"}), nil)
	})
}

// readServer returns the parts of the server that all reads share.
func (srv *Server) readServer() reads.Server {
	return reads.Server{API: srv.api, Declare: srv.declare, Begin: srv.readerAndState, HTTPError: srv.httpError}
}

// public registers a read that requires no token, and uses the newest state of this node.
func public[B any](srv *Server, g reads.Group, id string, route api.Route[B], f func(query.State) B, summary string, description ...string) {
	reads.Register(g, id, route, func(ctx context.Context, _ *struct{}) (*reads.Answer[B], error) {
		srv.metrics.calls.WithLabelValues(id, anyMarket).Inc()
		return newest(srv, f(srv.stateFor(ctx))), nil
	}, rights.Public, summary, description...)
}

// withCredentials is an input that embeds [Credentials].
type withCredentials[I any] interface {
	*I
	credentials() *Credentials
}

// readLocal registers a read that checks the token but takes no state from the leader, so it works while the
// committee accepts nothing.
func readLocal[I any, P withCredentials[I], B any](srv *Server, g reads.Group, id string, route api.Route[B], f func(context.Context, rights.Reader, *I) (B, error), who rights.Access, summary string, description ...string) {
	mustNotNeedState(id, who)
	reads.Register(g, id, route, func(ctx context.Context, in *I) (*reads.Answer[B], error) {
		srv.metrics.calls.WithLabelValues(id, anyMarket).Inc()
		r, err := srv.reader(id, P(in).credentials())
		if err != nil {
			return nil, err
		}
		body, err := f(ctx, r, in)
		return newest(srv, body), err
	}, who, summary, description...)
}

// mustNotNeedState panics for a route for voters, because only readerAndState has the state that names them.
func mustNotNeedState(id string, who rights.Access) {
	if who.Audience == rights.Voters {
		panic("transport: the route " + id + " is for voters: register it with reads.Read")
	}
}

// newest returns an answer that reflects at most the newest entry of this node.
func newest[B any](srv *Server, body B) *reads.Answer[B] {
	return &reads.Answer[B]{Index: query.Decimal(srv.config.Node.View().Number()), Body: body}
}

// contentOf documents the answer of a read that writes its body itself.
func contentOf[B any](srv *Server, _ api.Route[B]) map[string]*huma.MediaType {
	return srv.content("application/json", *new(B))
}

// raw registers a route that requires no token, and reads and writes its bodies itself; op
// only documents it.
func (srv *Server) raw(op huma.Operation, f func(w http.ResponseWriter, r *http.Request) error) {
	srv.handle(rights.Public, op, f)
}

// guarded is like raw, for a route that returns records. The handler returns what the Reader
// may read.
func (srv *Server) guarded(who rights.Access, op huma.Operation, f func(w http.ResponseWriter, r *http.Request, reader rights.Reader) error) {
	mustNotNeedState(op.OperationID, who)
	srv.handle(who, op, func(w http.ResponseWriter, r *http.Request) error {
		reader, err := srv.reader(op.OperationID, credentialsOf(r.Context(), query.Caller{Authorization: r.Header.Get("Authorization"), Remote: r.RemoteAddr}))
		if err != nil {
			return err
		}
		return f(w, r, reader)
	})
}

func (srv *Server) handle(who rights.Access, op huma.Operation, f func(w http.ResponseWriter, r *http.Request) error) {
	documented := srv.declare(who, op)
	// Without the router's notation for several segments, and for the end of a path.
	documented.Path = strings.NewReplacer("...}", "}", "{$}", "").Replace(op.Path)
	srv.api.OpenAPI().AddOperation(&documented)
	srv.mux.HandleFunc(op.Method+" "+op.Path, func(w http.ResponseWriter, r *http.Request) {
		if op.Method == http.MethodGet { // commands are counted by name
			srv.metrics.calls.WithLabelValues(op.OperationID, anyMarket).Inc()
		}
		if err := f(w, r); err != nil {
			p, header := srv.problemFor(logOf(r).Logger, err)
			writeProblem(w, p, header)
		}
	})
}

// httpError converts an error to the answer that the HTTP library sends.
func (srv *Server) httpError(err error) error {
	p, header := srv.problemFor(srv.config.Logger, err)
	return huma.ErrorWithHeaders(p, header)
}

// problemFor converts an error to a problem document, and logs it if it is unexpected.
func (srv *Server) problemFor(log *slog.Logger, err error) (*api.Problem, http.Header) {
	p, header := problemOf(err)
	if p.Code == string(fsm.Paused) {
		query.ExplainPause(srv.now(), p)
	}
	if p.Status == http.StatusInternalServerError {
		log.Error("internal error while answering a request", "error", err)
	}
	return p, header
}

// state returns a view that is as fresh as requested.
func (srv *Server) state(ctx context.Context, f query.Freshness) (query.State, error) {
	if page := pageOf(ctx); page != nil {
		return page.state(), nil
	}
	node := srv.config.Node
	wanted := f.MinIndex
	if f.Consistency != "stale" {
		index, err := node.ReadIndex(ctx, f.Consistency == "linearizable")
		if err != nil {
			return query.State{}, err
		}
		wanted = max(wanted, index)
	}
	if wanted > node.View().Number() {
		ctx, cancel := context.WithTimeout(ctx, maxWait)
		defer cancel()
		if err := node.WaitApplied(ctx, wanted); err != nil {
			return query.State{}, err
		}
	}
	return srv.now(), nil
}

// now returns the current state. It reads the final size first, so that the view contains
// everything below that size.
func (srv *Server) now() query.State {
	final := srv.config.Node.FinalSize()
	return query.State{
		View: srv.config.Node.View(), FinalSize: final, Budget: rowBudget{srv: srv},
		Node: srv.config.Node, Watcher: srv.conditions, SignedBytes: srv.signedBytes,
	}
}
