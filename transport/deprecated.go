package transport

import (
	"errors"

	"github.com/danielgtaylor/huma/v2"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Deprecated: use [Server].
type Door = Server

// Deprecated: use [OpsServer].
type Ops = OpsServer

// Deprecated: use [PageInput].
type Place = PageInput

var errRecordsNotPublic = errors.New("the API server cannot serve reads without a token: the genesis decides that, and its records are not public")

// deprecatedRoutes registers routes of earlier releases. The OpenAPI document does not list them.
func (srv *Server) deprecatedRoutes() {
	// It is the same operation, so the same rights, limits and counters apply.
	read(srv, huma.Operation{OperationID: "provider-position", Path: "/v1/providers/{provider}/statement", Hidden: true}, srv.position)
}

// addOnlyReading fills the deprecated member reading of an event with one reading.
func addOnlyReading(e *api.Event) {
	if len(e.Readings) == 1 {
		e.Reading = &e.Readings[0]
	}
}
