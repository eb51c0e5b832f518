package transport

import (
	"errors"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/reads"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// Deprecated: use [Server].
type Door = Server

// Deprecated: use [OpsServer].
type Ops = OpsServer

// Deprecated: use [PageInput].
type Place = PageInput

// Freshness selects how new the state of a read must be.
//
// Deprecated: no exported function takes it. The OpenAPI document describes the parameters of reads.
type Freshness query.Freshness

// Deprecated: see [Freshness].
type PageInput query.PageInput

// Deprecated: see [Freshness].
type ListInput struct {
	Freshness
	Credentials
	PageInput
}

// Deprecated: see [Freshness].
type PeriodInput struct {
	ListInput
	Account, From, Until string
}

// Deprecated: no exported function takes or returns it. api.Reader describes the rights of a key.
type Reader struct{}

var errRecordsNotPublic = errors.New("the API server cannot serve reads without a token: the genesis decides that, and its records are not public")

// deprecatedRoutes registers routes of earlier releases. The OpenAPI document does not list them.
func (srv *Server) deprecatedRoutes() {
	// It is the same operation, so the same rights, limits and counters apply.
	reads.Read(srv.readServer().Hidden(), "provider-position", "/v1/providers/{provider}/statement", query.ProviderPosition, rights.OfMoney, "")
}

// addOnlyReading fills the deprecated member reading of an event with one reading.
func addOnlyReading(e *api.Event) {
	if len(e.Readings) == 1 {
		e.Reading = &e.Readings[0]
	}
}
