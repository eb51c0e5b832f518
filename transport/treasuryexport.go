package transport

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

// Limits of an export. It is written row by row from one view, which stays in memory
// until the end.
const (
	walkedRowsPerExported = 32               // cost of exporting one disbursement, in examined rows
	prepaidRows           = 20_000           // rows charged before the first byte
	exportTime            = 15 * time.Minute // maximum duration
	maxExports            = 16               // concurrent exports
	maxExportsPerAddress  = 4                // concurrent exports to one address
)

func (srv *Server) exportRoute() {
	op := huma.Operation{
		OperationID: "treasury-export", Method: http.MethodGet, Path: string(api.GetTreasuryExport), Tags: []string{"treasury"},
		Summary: "The complete state of the treasury, as one snapshot",
		Description: "Nodes that have applied the same log entry return the same bytes. The section “Snapshot of the treasury” of /reference explains how to read and check it. " +
			"The length is unlimited, and the speed depends on the address's budget. If the JSON is incomplete, the export was interrupted.",
		Responses: map[string]*huma.Response{"200": {Description: "OK", Content: contentOf(srv, api.GetTreasuryExport)}},
	}
	huma.Register(srv.api, srv.declare(rights.Restricted, op), srv.treasuryExport)
}

// exported is an answer whose body is written while it is generated.
type exported struct {
	Index string `header:"Tallyvault-Index" doc:"the last entry that the answer takes into account"`
	Body  func(huma.Context)
}

// treasuryExport makes all checks before the first byte, while the request can still be
// refused with a status.
func (srv *Server) treasuryExport(ctx context.Context, in *query.Input) (*exported, error) {
	s, _, err := srv.readerAndState(ctx, "treasury-export", *in)
	if err != nil {
		return nil, srv.httpError(err)
	}
	rows := uint64(0)
	for _, status := range treasury.Statuses() {
		n, _ := s.Book().Count(status)
		rows += n
	}
	paid := int(min(rows, prepaidRows))
	if err := s.ChargeRows(paid * walkedRowsPerExported); err != nil {
		return nil, srv.httpError(err)
	}
	address := addressOf(in.Remote)
	leave, err := srv.exports.enter(address)
	if err != nil {
		return nil, srv.httpError(err)
	}
	return &exported{Index: query.Decimal(s.Number()), Body: func(c huma.Context) {
		defer leave()
		r, w := humago.Unwrap(c)
		w.Header().Set("Content-Type", "application/json")
		ctx, cancel := context.WithTimeout(r.Context(), exportTime)
		defer cancel()
		e := srv.exporterTo(ctx, w, address, paid)
		if e.Export(s) != nil {
			panic(http.ErrAbortHandler) // breaks the connection, so that a partial export does not look complete
		}
	}}, nil
}

// exporterTo returns an exporter that writes to w and charges the address. The cost of the
// first paid rows has been charged already.
func (srv *Server) exporterTo(ctx context.Context, w http.ResponseWriter, address netip.Prefix, paid int) *query.Exporter {
	control := http.NewResponseController(w)
	return &query.Exporter{
		Pay: func() error {
			// HTTP/2 closes a stream when the deadline passes, even if nothing is
			// being written.
			err := control.SetWriteDeadline(time.Time{})
			return errors.Join(err, srv.payForRows(ctx, address, query.RowsPerPayment*walkedRowsPerExported))
		},
		Write: func(part []byte) error {
			err := errors.Join(ctx.Err(), control.SetWriteDeadline(time.Now().Add(srv.times.stall)))
			if err == nil {
				_, err = w.Write(part)
			}
			if err == nil {
				err = control.Flush()
			}
			return err
		},
		Paid: paid + query.RowsPerPayment,
	}
}

// payForRows draws the cost of that many rows from an address's budget, and waits while
// the budget is empty.
func (srv *Server) payForRows(ctx context.Context, address netip.Prefix, rows int) error {
	for {
		left, ok := srv.budgets.take(address, srv.price(rows), time.Now())
		if ok {
			return nil
		}
		select {
		case <-time.After(left.Wait):
		case <-srv.stop:
			return errors.New("the server is shutting down")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
