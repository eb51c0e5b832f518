package transport

import (
	"strings"
	"testing"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// Such a route would be documented for voters, and answer every registered key.
func TestRouteWithoutStateIsNotForVoters(t *testing.T) {
	type input struct{ Credentials }
	for name, register := range map[string]func(*Server){
		"readLocal": func(srv *Server) {
			readLocal[input](srv, srv.readServer().Hidden(), "new", api.Route[api.Asset]("/v1/new"), nil, rights.OfVotes, "")
		},
		"guarded": func(srv *Server) {
			srv.guarded(rights.OfVotes, huma.Operation{OperationID: "new", Method: "GET", Path: "/v1/new"}, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if said, _ := recover().(string); !strings.Contains(said, "is for voters") {
					t.Errorf("the registration ended with %q", said)
				}
			}()
			register(unconnected())
		})
	}
}
