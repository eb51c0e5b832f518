// Package reads gives reads their routes, readers and descriptions. Its table has those that take a token
// and need no running node; package transport registers the others with the same functions.
//
// The compiler generates the HTTP library's handler anew for each read, which takes as long as all of
// package transport. Here it does so once, and not again for each change and each test of the server.
// Those tests cover this package.
package reads

import (
	"context"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// Answer is a body with the log entry at which it was read.
type Answer[B any] struct {
	Index string `header:"Tallyvault-Index" doc:"the last log entry that the response reflects"`
	Body  B
}

// readInput is the common part of the inputs of all reads of state.
type readInput[I any] interface {
	*I
	Common() query.Input
}

// Server has what reads need of the API's server.
type Server struct {
	API huma.API
	// Declare records who may call an operation, and adds that to its description.
	Declare func(who rights.Access, op huma.Operation) huma.Operation
	// Begin checks the token, counts the call and takes the state.
	Begin func(ctx context.Context, operation string, in query.Input) (query.State, rights.Reader, error)
	// HTTPError converts an error to the answer that the HTTP library sends.
	HTTPError func(error) error
}

// Group returns the group of reads with this tag.
func (srv Server) Group(tag string) Group { return Group{srv: srv, tags: []string{tag}} }

// Hidden returns the group of reads that the documents leave out.
func (srv Server) Hidden() Group { return Group{srv: srv, hidden: true} }

// Group is a group of reads in the API's documents.
type Group struct {
	srv    Server
	tags   []string
	hidden bool
}

// Register registers a read whose function checks the token, takes the state and counts the call. The
// id names the read in documents and metrics.
func Register[I, B any](g Group, id string, route api.Route[B], f func(context.Context, *I) (*Answer[B], error), who rights.Access, summary string, description ...string) {
	op := huma.Operation{
		OperationID: id, Method: http.MethodGet, Path: string(route), Tags: g.tags, Hidden: g.hidden,
		Summary: summary, Description: strings.Join(description, " "),
	}
	huma.Register(g.srv.API, g.srv.Declare(who, op), func(ctx context.Context, in *I) (*Answer[B], error) {
		out, err := f(ctx, in)
		if err != nil {
			return nil, g.srv.HTTPError(err)
		}
		return out, nil
	})
}

// Read registers a read of state that requires a token. The function returns what the Reader
// may read.
func Read[I any, P readInput[I], B any](g Group, id string, route api.Route[B], f func(query.State, rights.Reader, *I) (B, error), who rights.Access, summary string, description ...string) {
	readWaiting[I, P](g, id, route, func(_ context.Context, s query.State, r rights.Reader, in *I) (B, error) { return f(s, r, in) }, who, summary, description...)
}

// readWaiting is Read for a function that may wait.
func readWaiting[I any, P readInput[I], B any](g Group, id string, route api.Route[B], f func(context.Context, query.State, rights.Reader, *I) (B, error), who rights.Access, summary string, description ...string) {
	Register(g, id, route, func(ctx context.Context, in *I) (*Answer[B], error) {
		s, r, err := g.srv.Begin(ctx, id, P(in).Common())
		if err != nil {
			return nil, err
		}
		body, err := f(ctx, s, r, in)
		return &Answer[B]{Index: query.Decimal(s.Number()), Body: body}, err
	}, who, summary, description...)
}
