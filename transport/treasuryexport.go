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
	exportWait            = 15 * time.Minute // for the budget, in all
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
	Index string `header:"Tallyvault-Index" doc:"the last log entry that the response reflects"`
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
		e := srv.exporterTo(r.Context(), w, address, paid)
		if e.Export(s) != nil {
			panic(http.ErrAbortHandler) // breaks the connection, so that a partial export does not look complete
		}
	}}, nil
}

// exporterTo returns an exporter that writes to w and charges the address. The cost of the
// first paid rows has been charged already.
func (srv *Server) exporterTo(ctx context.Context, w http.ResponseWriter, address netip.Prefix, paid int) *query.Exporter {
	patience := exportWait
	return &query.Exporter{
		Pay: func() error {
			begun := time.Now()
			waiting, cancel := context.WithTimeout(ctx, patience)
			defer cancel()
			err := srv.payForRows(waiting, address, query.RowsPerPayment*walkedRowsPerExported)
			patience -= time.Since(begun)
			return err
		},
		Write: func(part []byte) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			if _, err := w.Write(part); err != nil {
				return err
			}
			return http.NewResponseController(w).Flush() // a wait for the budget may follow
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
