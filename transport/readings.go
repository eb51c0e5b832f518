package transport

import (
	"context"
	"time"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
)

// readings is registered on its own because it may wait for a newer state.
func (srv *Server) readings(ctx context.Context, in *query.ReadingsInput) (*answer[api.Readings], error) {
	c := credentialsOf(ctx, in.Caller)
	r, err := srv.reader("readings", c)
	if err != nil {
		return nil, err
	}
	// Both waits share one deadline; otherwise the answer could come too late to be sent.
	wait := srv.longPollFor(time.Duration(in.Wait) * time.Second)
	s, err := srv.state(ctx, in.Freshness)
	if err != nil {
		return nil, err
	}
	if _, ok := s.Oracle().Market(in.Market); !ok {
		srv.metrics.calls.WithLabelValues("readings", "other").Inc()
		return nil, query.Missing(oracle.KindMarket, in.Market)
	}
	srv.metrics.calls.WithLabelValues("readings", in.Market).Inc()
	for {
		s.Budget = rowBudget{srv, c.address}
		out := query.Readings(s, r, in)
		if len(out.Readings) > 0 || in.Meter != "" || !wait.active(ctx) {
			err := in.Complete(s, r, &out)
			return &answer[api.Readings]{Index: query.Decimal(s.Number()), Body: out}, err
		}
		wait.until(ctx, srv.config.Node.WaitApplied, s.Number()+1)
		s = srv.now()
	}
}
