package transport

import (
	"context"
	"errors"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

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

func credentialsOf(ctx context.Context, c query.Caller) *Credentials {
	return &Credentials{Authorization: c.Authorization, address: addressOf(c.Remote), page: pageOf(ctx)}
}

func (c *Credentials) credentials() *Credentials { return c }

// missing reports whether the sender has not tried to prove a key.
func (c *Credentials) missing() bool {
	return c.Authorization == "" && (c.page == nil || c.page.session == nil)
}

// declare records who may call a route, and adds that to its description.
func (srv *Server) declare(who rights.Access, op huma.Operation) huma.Operation {
	srv.audiences[op.OperationID] = who.Audience
	switch who.Audience {
	case rights.Everybody:
		op.Security = []map[string][]string{{}}
	case rights.PublicParts:
		op.Security = []map[string][]string{{}, {"token": {}}}
	default:
		op.Security = []map[string][]string{{"token": {}}}
	}
	if who.Readers != "" {
		op.Description = strings.TrimPrefix(op.Description+"\n\nWho may read: "+who.Readers, "\n\n")
	}
	return op
}

// readerAndState checks the token and takes the state, the first steps of every read of
// state.
func (srv *Server) readerAndState(ctx context.Context, operation string, in query.Input) (query.State, rights.Reader, error) {
	c := credentialsOf(ctx, in.Caller)
	r, err := srv.reader(operation, c)
	if err != nil {
		return query.State{}, r, err
	}
	srv.metrics.calls.WithLabelValues(operation, anyMarket).Inc()
	s, err := srv.state(ctx, in.Freshness)
	if err == nil && srv.audiences[operation] == rights.Voters && !r.ReadsTreasury(s.View) {
		err = r.Refuse(rights.TreasuryRead)
	}
	s.Budget = rowBudget{srv, c.address}
	return s, r, err
}

// reader checks the token of a request and that its key may call the operation. No token is
// needed if the genesis opens all records to the public.
func (srv *Server) reader(operation string, c *Credentials) (rights.Reader, error) {
	who := srv.audiences[operation]
	switch {
	case srv.config.Genesis.PublicRecords:
		return rights.Reader{All: true}, nil
	case who == rights.PublicParts && c.missing():
		return rights.Reader{}, nil
	}
	r, err := srv.authenticate(operation, c)
	if err == nil && who == rights.FullReaders && !r.All {
		err = srv.refusedToRole(operation, r, r.Refuse(rights.EverythingRead))
	}
	return r, err
}

// fullReader checks the token of a request, also where records are public: a command that waits is no
// record yet.
func (srv *Server) fullReader(operation string, c *Credentials) (rights.Reader, error) {
	r, err := srv.authenticate(operation, c)
	if err == nil && !r.All {
		err = r.Refuse(rights.EverythingRead)
	}
	return r, err
}

// authenticate checks the token of a request and the limit for reads of its owner.
func (srv *Server) authenticate(operation string, c *Credentials) (rights.Reader, error) {
	r, err := srv.checkToken(c)
	if p, refused := errors.AsType[*api.Problem](err); refused && p.Code == string(fsm.UnknownKey) {
		if !srv.catchUp() {
			return rights.Reader{}, errKeyUnchecked
		}
		r, err = srv.checkToken(c)
	}
	if err != nil {
		return rights.Reader{}, err
	}
	srv.recordKeyUse(operation, r.Key)
	if c.page != nil || operation == "tile" {
		return r, nil // a page counts as one read, and tiles count by their bytes, in the budget of the address
	}
	return r, srv.countRead(operation, r.Key)
}

// errKeyUnchecked is the answer of a node that lacks a key, and may lack its registration too. Clients then ask another node.
var errKeyUnchecked = &cluster.Unavailable{
	Reason:     "this node does not know the key, and cannot ask a leader whether it is registered",
	RetryAfter: time.Second,
}

// keyPatience bounds the wait for a registration that this node has not applied yet.
const keyPatience = 2 * time.Second

// catchUp waits until this node has applied what the leader has, and reports whether it has. A follower learns of a
// registration later than its owner does.
func (srv *Server) catchUp() bool {
	ctx, cancel := context.WithTimeout(context.Background(), keyPatience)
	defer cancel()
	_, err := srv.state(ctx, query.Freshness{})
	return err == nil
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
func (srv *Server) checkToken(c *Credentials) (rights.Reader, error) {
	if c.page != nil {
		r, p := srv.sessionReader(c.page.session)
		if p != nil {
			return rights.Reader{}, p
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
		return rights.Reader{}, p
	}
	srv.proofs.add(c.address, r.Principal, time.Now())
	return r, nil
}
