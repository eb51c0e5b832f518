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
	{Name: "cluster", Description: "The committee and the node that answers"},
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

// answer is a body with the log entry at which it was read.
type answer[B any] struct {
	Index string `header:"Tallyvault-Index" doc:"the last log entry that the answer reflects"`
	Body  B
}

// readInput is the common part of the inputs of all reads of state.
type readInput[I any] interface {
	*I
	Common() query.Input
}

// group is a group of reads in the API's documents.
type group struct {
	srv    *Server
	tags   []string
	hidden bool // the documents leave it out
}

// register registers a read whose function checks the token, takes the state and counts the call. The
// id names the read in documents and metrics.
func register[I, B any](g group, id string, route api.Route[B], f func(context.Context, *I) (*answer[B], error), who rights.Access, summary string, description ...string) {
	op := huma.Operation{
		OperationID: id, Method: http.MethodGet, Path: string(route), Tags: g.tags, Hidden: g.hidden,
		Summary: summary, Description: strings.Join(description, " "),
	}
	huma.Register(g.srv.api, g.srv.declare(who, op), func(ctx context.Context, in *I) (*answer[B], error) {
		out, err := f(ctx, in)
		if err != nil {
			return nil, g.srv.httpError(err)
		}
		return out, nil
	})
}

// read registers a read of state that requires a token. The function returns what the Reader
// may read.
func read[I any, P readInput[I], B any](g group, id string, route api.Route[B], f func(query.State, rights.Reader, *I) (B, error), who rights.Access, summary string, description ...string) {
	readWaiting[I, P](g, id, route, func(_ context.Context, s query.State, r rights.Reader, in *I) (B, error) { return f(s, r, in) }, who, summary, description...)
}

// readWaiting is read for a function that may wait.
func readWaiting[I any, P readInput[I], B any](g group, id string, route api.Route[B], f func(context.Context, query.State, rights.Reader, *I) (B, error), who rights.Access, summary string, description ...string) {
	register(g, id, route, func(ctx context.Context, in *I) (*answer[B], error) {
		s, r, err := g.srv.readerAndState(ctx, id, P(in).Common())
		if err != nil {
			return nil, err
		}
		body, err := f(ctx, s, r, in)
		return &answer[B]{Index: query.Decimal(s.Number()), Body: body}, err
	}, who, summary, description...)
}

// public registers a read that requires no token, and uses the newest state of this node.
func public[B any](g group, id string, route api.Route[B], f func(query.State) B, summary string, description ...string) {
	register(g, id, route, func(ctx context.Context, _ *struct{}) (*answer[B], error) {
		g.srv.metrics.calls.WithLabelValues(id, anyMarket).Inc()
		return newest(g.srv, f(g.srv.stateFor(ctx))), nil
	}, rights.Public, summary, description...)
}

// withCredentials is an input that embeds [Credentials].
type withCredentials[I any] interface {
	*I
	credentials() *Credentials
}

// readLocal registers a read that checks the token but takes no state from the leader, so it works while the
// committee accepts nothing.
func readLocal[I any, P withCredentials[I], B any](g group, id string, route api.Route[B], f func(context.Context, rights.Reader, *I) (B, error), who rights.Access, summary string, description ...string) {
	mustNotNeedState(id, who)
	register(g, id, route, func(ctx context.Context, in *I) (*answer[B], error) {
		g.srv.metrics.calls.WithLabelValues(id, anyMarket).Inc()
		r, err := g.srv.reader(id, P(in).credentials())
		if err != nil {
			return nil, err
		}
		body, err := f(ctx, r, in)
		return newest(g.srv, body), err
	}, who, summary, description...)
}

// mustNotNeedState panics for a route for voters, because only readerAndState has the state that names them.
func mustNotNeedState(id string, who rights.Access) {
	if who.Audience == rights.Voters {
		panic("transport: the route " + id + " is for voters: register it with read or readWaiting")
	}
}

// newest returns an answer that reflects at most the newest entry of this node.
func newest[B any](srv *Server, body B) *answer[B] {
	return &answer[B]{Index: query.Decimal(srv.config.Node.View().Number()), Body: body}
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
