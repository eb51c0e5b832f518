package nodeless

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/reads"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// admin is the reader of every request. No token is checked.
var admin = rights.Reader{Principal: "admin", Role: genesis.RoleAdmin, All: true}

// Server answers the requests of a signer's review with the real reads. Setting it up takes long, so a test may
// replace its Node, in [Server.Change].
type Server struct {
	Node *Memory
	// Down names the members that the status reports as unreachable.
	Down []string
	// Refusals has the answer to all requests whose path begins with a key.
	Refusals map[string]fsm.Code
	// Unknown is called for a request that the server has no route for.
	Unknown func(*http.Request)

	mux     *http.ServeMux
	serving sync.RWMutex
}

// NewServer returns a server without a node.
func NewServer() *Server {
	srv := &Server{mux: http.NewServeMux()}
	routes := reads.Server{
		API: humago.New(srv.mux, huma.Config{
			OpenAPI:       &huma.OpenAPI{OpenAPI: "3.1.0", Info: &huma.Info{}},
			Formats:       map[string]huma.Format{"application/json": huma.DefaultJSONFormat, "json": huma.DefaultJSONFormat},
			DefaultFormat: "application/json", RejectUnknownQueryParameters: true,
		}),
		Declare: func(_ rights.Access, op huma.Operation) huma.Operation { return op },
		Begin: func(context.Context, string, query.Input) (query.State, rights.Reader, error) {
			return State(srv.Node), admin, nil
		},
		HTTPError: func(err error) error { return problemOf(err) },
	}
	reads.RegisterQueries(routes)
	reads.Read(routes.Hidden(), "readings", api.GetReadings, readings, rights.OfMeters, "")
	srv.handle("GET "+string(api.GetAsset), func(*http.Request) (any, error) { return query.Asset(State(srv.Node)), nil })
	srv.handle("GET "+string(api.GetStatus), srv.status)
	srv.handle("GET "+string(api.GetNodes), srv.nodes)
	srv.handle("GET "+string(api.GetPending), srv.pending)
	srv.handle("GET "+string(api.GetOutcome), srv.outcome)
	srv.handle("GET "+string(api.GetReceipt), srv.receipt)
	srv.handle("POST "+api.TrialPath, srv.trial)
	srv.handle("/", func(r *http.Request) (any, error) {
		srv.Unknown(r)
		return nil, query.Missing("route", r.URL.Path)
	})
	return srv
}

// Change runs a change of the server or its node while no request is served. A request that its client has
// cancelled can outlast the call that made it.
func (srv *Server) Change(change func()) {
	srv.serving.Lock()
	defer srv.serving.Unlock()
	change()
}

func (srv *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	srv.serving.RLock()
	defer srv.serving.RUnlock()
	for prefix, code := range srv.Refusals {
		if strings.HasPrefix(r.URL.Path, prefix) {
			respond(w, nil, query.Problem(code))
			return
		}
	}
	srv.mux.ServeHTTP(w, r)
}

func (srv *Server) handle(pattern string, answer func(*http.Request) (any, error)) {
	srv.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		body, err := answer(r)
		respond(w, body, err)
	})
}

func respond(w http.ResponseWriter, body any, err error) {
	if err != nil {
		problem := problemOf(err)
		w.WriteHeader(problem.Status)
		body = problem
	}
	_ = json.NewEncoder(w).Encode(body) // the client reports a broken answer
}

func problemOf(err error) *api.Problem {
	if known, is := errors.AsType[*api.Problem](err); is {
		return known
	}
	return query.Problem(fsm.Unavailable, fsm.Field{Name: "reason", Value: err.Error()})
}

func readings(s query.State, r rights.Reader, in *query.ReadingsInput) (api.Readings, error) {
	page, err := query.Readings(s, r, in)
	if err != nil {
		return page, err
	}
	err = in.Complete(s, r, &page)
	return page, err
}

// status is that of the first member, which leads. All members have this release.
func (srv *Server) status(*http.Request) (any, error) {
	v, known := srv.Node.View(), fsm.NewestRules().Number
	leader := v.Members()[0].Name
	s := api.Status{
		Node: leader, Leader: leader, Ready: true, Rules: api.Rules{Active: v.Rules(), Known: known}, CosignersNeeded: v.K(),
		Now: v.Now(), Height: api.Uint64(v.Height()), Epoch: api.Uint64(v.Epoch()), BlockMs: int64(v.Genesis().BlockMs),
	}
	for _, m := range v.Members()[1:] {
		s.Peers = append(s.Peers, api.Peer{Node: m.Name, Leader: leader, Seen: true, Reached: !slices.Contains(srv.Down, m.Name), KnownRules: known})
	}
	return s, nil
}

// nodes has no keys and no addresses.
func (srv *Server) nodes(*http.Request) (any, error) {
	s := State(srv.Node)
	committee := api.Nodes{Facts: s.Facts(), Cosigners: uint32(s.K()), Faulty: uint32(s.Faulty())}
	for _, m := range s.Members() {
		committee.Nodes = append(committee.Nodes, api.Node{Node: m.Name, Seat: m.Seat, Standing: m.Standing()})
	}
	return committee, nil
}

func (srv *Server) pending(*http.Request) (any, error) {
	s := State(srv.Node)
	return api.PendingCommands{Facts: s.Facts(), Reader: admin.Principal, MaySign: true, Commands: srv.Node.Inbox.List(s.View)}, nil
}

func (srv *Server) outcome(r *http.Request) (any, error) {
	id, err := envelope.ParseIdentity(r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	o := srv.Node.outcomes[id]
	if o == nil {
		return nil, query.Missing("outcome", id.String())
	}
	return query.WholeOutcome(State(srv.Node), o), nil
}

func (srv *Server) receipt(r *http.Request) (any, error) {
	leaf, err := strconv.ParseUint(r.PathValue("leaf"), 10, 64)
	if err != nil {
		return nil, err
	}
	text, err := srv.Node.Leaf(leaf)
	if err != nil {
		return nil, err
	}
	return api.OneReceipt{Receipt: api.Receipt{Leaf: api.Uint64(leaf), Kind: query.KindOf(text), Final: true, Body: text}}, nil
}

func (srv *Server) trial(r *http.Request) (any, error) {
	var in api.TrialRequest
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		return nil, err
	}
	var commands []*fsm.Command
	for _, one := range in.Commands {
		c, refusal := fsm.Unsigned(envelope.Envelope{PayloadType: one.PayloadType, Payload: one.Payload})
		if refusal != nil {
			return nil, query.ProblemFrom(refusal)
		}
		commands = append(commands, c)
	}
	s := State(srv.Node)
	return query.Trial(s, srv.Node.Machine.Trial(s.Now()), commands)
}
