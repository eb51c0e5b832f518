package transport

import (
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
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
					Description: "A JWT that you sign with your own key (EdDSA). Header: kid = key id. Claims: aud = cluster id in hex, iat, and exp at most 5 minutes later. The command tallyvault token creates one.",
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
	srv.pendingRoutes()
	srv.marketRoutes()
	srv.moneyRoutes()
	srv.disputeRoutes()
	srv.treasuryRoutes()
	srv.positionRoutes()
	srv.statementRoutes()
	srv.explainRoutes()
	srv.nameRoute()
	srv.keyRoutes()
	srv.nodeRoutes()
	srv.evidenceRoutes()
	srv.witnessRoutes()
	srv.receiptListRoute()
	srv.marketDaysRoute()
	srv.governorRoute()
	srv.providerServiceRoute()
	srv.meterRoutes()
	srv.sessionRoutes()
	srv.backupRoute()
	srv.eventRoutes()
	srv.documentRoutes()
	srv.referenceRoute()
	srv.pageRoutes()
	srv.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		writeProblem(w, problem(fsm.NotFound, fsm.Field{Name: "kind", Value: "route"}), nil)
	})
}

// Freshness selects how new the state must be from which a read is answered.
type Freshness struct {
	Consistency string `query:"consistency" enum:"stale,default,linearizable" default:"default" doc:"stale: the state of this node. default: at least what the leader had applied when the request came. linearizable: the leader also confirms its leadership first."`
	MinIndex    uint64 `query:"min_index" doc:"wait until this node has applied this log entry"`
}

func (f Freshness) freshness() Freshness { return f }

// Credentials identify the sender of a request. The HTTP library fills them in and calls
// Resolve after it has read the parameters.
type Credentials struct {
	Authorization string `header:"Authorization" hidden:"true"`
	address       netip.Prefix
	page          *pageReads // nil unless this server reads for a page
}

// Resolve implements huma.Resolver.
func (c *Credentials) Resolve(ctx huma.Context) []error {
	c.address, c.page = addressOf(ctx.RemoteAddr()), pageOf(ctx.Context())
	return nil
}

func (c *Credentials) credentials() *Credentials { return c }

// missing reports whether the sender has not tried to prove a key.
func (c *Credentials) missing() bool {
	return c.Authorization == "" && (c.page == nil || c.page.session == nil)
}

// PageInput selects one page of a list.
type PageInput struct {
	After string `query:"after" maxLength:"160" doc:"next from the previous page; absent for the first page"`
	Limit int    `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"maximum number of items in the answer"`
}

// answer is a body with the log entry at which it was read.
type answer[B any] struct {
	Index string `header:"Tallyvault-Index" doc:"the last log entry that the answer reflects"`
	Body  B
}

// state is the input of a read: one view, and the size of the final journal when the view
// was taken.
type state struct {
	*fsm.View
	finalSize uint64
	address   netip.Prefix // pays for the rows that the read examines
}

// facts returns the part of an answer that states its position in the log.
func (s state) facts() api.Facts {
	return api.Facts{Index: api.Uint64(s.Number()), Final: s.allFinal()}
}

// allFinal reports whether the published checkpoint covers all commands and receipts.
func (s state) allFinal() bool { return s.IsFinal(s.finalSize) }

// readInput is the common part of the inputs of all reads of state.
type readInput[I any] interface {
	*I
	freshness() Freshness
	credentials() *Credentials
}

// read registers a read of state that requires a token. The handler returns what the Reader
// may read.
func read[I any, P readInput[I], B any](srv *Server, op huma.Operation, f func(s state, r Reader, in *I) (B, error)) {
	readWaiting[I, P](srv, op, func(_ context.Context, s state, r Reader, in *I) (B, error) { return f(s, r, in) })
}

// readWaiting is read for a handler that may wait.
func readWaiting[I any, P readInput[I], B any](srv *Server, op huma.Operation, f func(ctx context.Context, s state, r Reader, in *I) (B, error)) {
	op.Method = http.MethodGet
	huma.Register(srv.api, declare(op), func(ctx context.Context, in *I) (*answer[B], error) {
		s, r, err := srv.readerAndState(ctx, op.OperationID, P(in).credentials(), P(in).freshness())
		if err != nil {
			return nil, srv.httpError(err)
		}
		body, err := f(ctx, s, r, in)
		if err != nil {
			return nil, srv.httpError(err)
		}
		return &answer[B]{Index: decimal(s.Number()), Body: body}, nil
	})
}

// readerAndState checks the token and takes the state, the first steps of every read of
// state.
func (srv *Server) readerAndState(ctx context.Context, operation string, c *Credentials, f Freshness) (state, Reader, error) {
	r, err := srv.reader(operation, c)
	if err != nil {
		return state{}, r, err
	}
	srv.metrics.calls.WithLabelValues(operation, anyMarket).Inc()
	s, err := srv.state(ctx, f)
	s.address = c.address
	return s, r, err
}

// public registers a read that requires no token.
func public[I, B any](srv *Server, op huma.Operation, f func(ctx context.Context, in *I) (B, error)) {
	mustBePublic(op)
	checksToken(srv, op, f)
}

// checksToken registers a route that works while the committee accepts nothing. Its function checks the token.
func checksToken[I, B any](srv *Server, op huma.Operation, f func(ctx context.Context, in *I) (B, error)) {
	op.Method = http.MethodGet
	huma.Register(srv.api, declare(op), func(ctx context.Context, in *I) (*answer[B], error) {
		srv.metrics.calls.WithLabelValues(op.OperationID, anyMarket).Inc()
		body, err := f(ctx, in)
		if err != nil {
			return nil, srv.httpError(err)
		}
		return &answer[B]{Index: decimal(srv.config.Node.View().Number()), Body: body}, nil
	})
}

// mustBePublic panics if a route that checks no token is not declared as public.
func mustBePublic(op huma.Operation) {
	if audiences[op.OperationID].audience != everybody {
		panic("transport: route " + op.OperationID + " checks no token, but audiences does not list it as public")
	}
}

// raw registers a route that requires no token, and reads and writes its bodies itself; op
// only documents it.
func (srv *Server) raw(op huma.Operation, f func(w http.ResponseWriter, r *http.Request) error) {
	mustBePublic(op)
	srv.handle(op, f)
}

// guarded is like raw, for a route that returns records. The handler returns what the Reader
// may read.
func (srv *Server) guarded(op huma.Operation, f func(w http.ResponseWriter, r *http.Request, reader Reader) error) {
	srv.handle(op, func(w http.ResponseWriter, r *http.Request) error {
		reader, err := srv.reader(op.OperationID, &Credentials{Authorization: r.Header.Get("Authorization"), address: addressOf(r.RemoteAddr), page: pageOf(r.Context())})
		if err != nil {
			return err
		}
		return f(w, r, reader)
	})
}

func (srv *Server) handle(op huma.Operation, f func(w http.ResponseWriter, r *http.Request) error) {
	documented := declare(op)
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
		srv.explainPause(p)
	}
	if p.Status == http.StatusInternalServerError {
		log.Error("internal error while answering a request", "error", err)
	}
	return p, header
}

// reader checks the token of a request and that its key may call the operation. No token is
// needed if the genesis opens all records to the public.
func (srv *Server) reader(operation string, c *Credentials) (Reader, error) {
	who := audiences[operation].audience
	switch {
	case srv.config.Genesis.PublicRecords:
		return Reader{all: true}, nil
	case who == publicParts && c.missing():
		return Reader{}, nil
	}
	r, err := srv.authenticate(operation, c)
	if err == nil && who == fullReaders && !r.all {
		err = srv.refusedToRole(operation, r, r.refuse(everythingRead))
	}
	return r, err
}

// authenticate checks the token of a request and the limit for reads of its owner.
func (srv *Server) authenticate(operation string, c *Credentials) (Reader, error) {
	r, err := srv.checkToken(c)
	if err != nil {
		return Reader{}, err
	}
	if c.page != nil {
		return r, nil // the page counts as one read
	}
	return r, srv.countRead(operation, r.key)
}

// countRead draws on the limit for the reads of a key's owner.
func (srv *Server) countRead(operation string, id envelope.KeyID) error {
	key, _ := srv.config.Node.View().Keys().Get(id)
	request := ratelimit.Request{Method: ratelimit.Reads, Role: key.Role, Key: key.ID.String(), Principal: key.Principal}
	if exceeded := srv.reads.Take(request, time.Now()); exceeded != nil {
		srv.metrics.limited.WithLabelValues(operation, anyMarket).Inc()
		return exceeded
	}
	return nil
}

// checkToken checks a token. A valid one proves the key for the address.
func (srv *Server) checkToken(c *Credentials) (Reader, error) {
	if c.page != nil {
		r, p := srv.sessionReader(c.page.session)
		if p != nil {
			return Reader{}, p
		}
		return r, nil
	}
	v := srv.config.Node.View()
	// The committee's time, since this machine's clock may be wrong.
	r, p := readerOf(c.Authorization, keyState{cluster: srv.cluster, height: v.Height(), keys: v.Keys()}, srv.config.Node.Time())
	if p != nil {
		if p.Code == string(fsm.Expired) {
			p.Fields["now"] = strconv.FormatInt(srv.config.Node.Time().UnixMilli(), 10) // shows the caller that its clock is wrong
		}
		return Reader{}, p
	}
	srv.proofs.add(c.address, r.principal, time.Now())
	return r, nil
}

// state returns a view that is as fresh as requested.
func (srv *Server) state(ctx context.Context, f Freshness) (state, error) {
	if page := pageOf(ctx); page != nil {
		return page.state(), nil
	}
	node := srv.config.Node
	wanted := f.MinIndex
	if f.Consistency != "stale" {
		index, err := node.ReadIndex(ctx, f.Consistency == "linearizable")
		if err != nil {
			return state{}, err
		}
		wanted = max(wanted, index)
	}
	if wanted > node.View().Number() {
		ctx, cancel := context.WithTimeout(ctx, maxWait)
		defer cancel()
		if err := node.WaitApplied(ctx, wanted); err != nil {
			return state{}, err
		}
	}
	return srv.now(), nil
}

// now returns the current state. It reads the final size first, so that the view contains
// everything below that size.
func (srv *Server) now() state {
	final := srv.config.Node.FinalSize()
	return state{View: srv.config.Node.View(), finalSize: final}
}
