package transport

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
)

func (srv *Server) commandRoutes() {
	srv.raw(huma.Operation{
		OperationID: "submit", Method: http.MethodPost, Path: "/v1/commands", Tags: []string{"commands"},
		Summary:     "Submit a signed command and wait for its outcome",
		Description: "It is always safe to send the same bytes again: the response has the same outcome. After a 429 or a 503 nothing was logged and the nonce is unused: wait as long as Retry-After says, or the field retry_after_s more exactly, and send the same bytes again. After a 504 the outcome is unknown: send the same bytes again. A submit_readings can be accepted although some of its readings were refused; the member refused lists them.",
		RequestBody: &huma.RequestBody{Required: true, Content: srv.content("application/json", api.Envelope{})},
		Responses:   srv.responses(http.StatusOK, "the command was accepted", srv.content("application/json", api.Outcome{})),
	}, srv.submit)
	srv.raw(huma.Operation{
		OperationID: "submit-batch", Method: http.MethodPost, Path: "/v1/commands:batch", Tags: []string{"commands"},
		Summary:     "Submit many commands",
		Description: "The body has one envelope per line, at most 1,024 lines and 4 MiB. The response has one outcome or problem per line, in the same order. The refusal of one command does not affect the others, except that commands behind one that has to wait (RateLimited or Unavailable) on the same lane wait too: send all of them again after the longest retry_after_s.",
		RequestBody: &huma.RequestBody{Required: true, Content: srv.content("application/x-ndjson", api.Envelope{})},
		Responses:   srv.responses(http.StatusOK, "one line per command", srv.content("application/x-ndjson", api.BatchLine{})),
	}, srv.submitBatch)
}

func (srv *Server) submit(w http.ResponseWriter, r *http.Request) error {
	return srv.submitIf(w, r, func(*fsm.Command) *fsm.Refusal { return nil })
}

// submitIf submits a command unless the route objects to it.
func (srv *Server) submitIf(w http.ResponseWriter, r *http.Request, objection func(*fsm.Command) *fsm.Refusal) error {
	body, release, err := srv.readBody(w, r, envelope.MaxJSON)
	if err != nil {
		return err
	}
	defer release()
	paid, err := srv.chargeBody(r, body)
	if err != nil {
		return err
	}
	command, refusal := srv.parse(body)
	logOf(r).Logger = srv.logAbout(command)
	if refusal == nil {
		refusal = objection(command)
	}
	if refusal != nil {
		srv.refusedAtDoor(addressOf(r.RemoteAddr), command, refusal)
		return refusal
	}
	left, err := srv.admit(r, []*fsm.Command{command}, paid)
	if err != nil {
		return err
	}
	known := srv.config.Node.View().Number()
	answers, err := srv.config.Node.Submit(r.Context(), []*fsm.Command{command})
	if err != nil {
		return err
	}
	outcome, err := srv.recordAnswer(addressOf(r.RemoteAddr), command, answers[0], known)
	if err != nil {
		return err
	}
	maps.Copy(w.Header(), left.headers())
	return writeJSON(w, outcome)
}

// admit counts the commands and draws their signature checks from the address's budget, before any
// signature is checked. The price of the request already includes the first one, and that
// of the body includes as many as were paid for it.
func (srv *Server) admit(r *http.Request, commands []*fsm.Command, paid int) (budget, error) {
	checks := 0
	for _, c := range commands {
		srv.metrics.calls.WithLabelValues(c.Name(), srv.marketOf(c)).Inc()
		checks += len(c.Sigs)
	}
	address, now := addressOf(r.RemoteAddr), time.Now()
	left, ok := srv.budgets.take(address, max(checks-requestPrice-paid, 0), now)
	if ok {
		return left, nil
	}
	for _, c := range commands {
		srv.metrics.limited.WithLabelValues(c.Name(), srv.marketOf(c)).Inc()
	}
	return left, tooMany(address, left)
}

// parse reads an envelope and makes the checks that cost little and that this node can
// decide for certain. The leader makes those that depend on the newest state.
func (srv *Server) parse(body []byte) (*fsm.Command, *fsm.Refusal) {
	e, err := envelope.Parse(body)
	if err != nil {
		return nil, &fsm.Refusal{Code: fsm.MalformedPayload, Fields: []fsm.Field{{Name: "detail", Value: err.Error()}}}
	}
	c, refusal := fsm.FromEnvelope(e)
	if refusal == nil {
		refusal = c.Malformed()
	}
	if refusal != nil {
		return nil, refusal
	}
	if refusal := srv.checkDestination(c); refusal != nil {
		return c, refusal
	}
	return c, srv.config.Node.View().CheckScope(c)
}

// checkDestination refuses a command for another cluster or era.
func (srv *Server) checkDestination(c *fsm.Command) *fsm.Refusal {
	var to [16]byte
	var era string
	if h := c.Header(); h != nil {
		to, era = h.Cluster, h.Era
	} else if h := c.ThresholdHeader(); h != nil {
		to, era = h.Cluster, h.Era
	}
	v := srv.config.Node.View()
	if to != v.Cluster() {
		return &fsm.Refusal{Code: fsm.WrongCluster, Fields: []fsm.Field{{Name: "cluster", Value: srv.cluster}}}
	}
	if era != v.Era() {
		return &fsm.Refusal{Code: fsm.WrongEra, Fields: []fsm.Field{{Name: "era", Value: v.Era()}}}
	}
	return nil
}

// marketOf returns the market of a command as a label with a limited set of values.
func (srv *Server) marketOf(c *fsm.Command) string {
	v := srv.config.Node.View()
	market, _ := commandSubject(v, c)
	if market == "" {
		return anyMarket
	}
	if _, known := v.Oracle().Market(market); !known {
		return "other"
	}
	return market
}

// recordAnswer records what one answer of the cluster shows about its sender: a proof of the key for the address,
// a violation, or too many commands. It converts the answer to an outcome or an error. A replicated refusal is an
// error too; its problem document contains the outcome. known is the last entry before the command was submitted.
func (srv *Server) recordAnswer(address netip.Prefix, c *fsm.Command, a cluster.Answer, known uint64) (api.Outcome, error) {
	srv.proveBy(address, c, a, known)
	srv.refusedByCommittee(c, a, known)
	switch {
	case a.Err != nil:
		if _, limited := errors.AsType[*ratelimit.Exceeded](a.Err); limited {
			srv.metrics.limited.WithLabelValues(c.Name(), srv.marketOf(c)).Inc()
		}
		return api.Outcome{}, a.Err
	case a.Refusal != nil:
		srv.countRefusal(c, a.Refusal)
		srv.config.Node.CountRefused(c, a.Refusal)
		return api.Outcome{}, a.Refusal
	case a.Outcome == nil:
		return api.Outcome{}, errors.New("the cluster returned neither an outcome nor an error")
	}
	srv.logOutcome(c, a.Outcome)
	outcome := query.WholeOutcome(srv.now(), a.Outcome)
	if a.Outcome.Refusal == nil {
		return outcome, nil
	}
	srv.config.Node.CountRefused(c, a.Outcome.Refusal)
	p := query.ProblemFrom(a.Outcome.Refusal)
	p.Cause, p.Recovery = outcome.Cause, outcome.Recovery
	p.Logged, p.Outcome = true, &outcome
	return outcome, p
}

// countRefusal counts a refusal before the log. The command is nil if it cannot be read.
func (srv *Server) countRefusal(c *fsm.Command, r *fsm.Refusal) {
	srv.metrics.refusals.WithLabelValues(string(r.Code)).Inc()
	if c != nil {
		srv.logAbout(c).Debug("refused a command", "code", string(r.Code))
	}
}

// logAbout returns the logger for lines about a command, which all name it. The command is nil if it
// cannot be read.
func (srv *Server) logAbout(c *fsm.Command) *slog.Logger {
	if c == nil {
		return srv.config.Logger
	}
	return srv.config.Logger.With("identity", c.Identity().String(), "method", c.Name())
}

// requestLog is the logger for lines about a request, in the request's context. The handler of a command
// replaces it by the logger for that command.
type requestLog struct{ *slog.Logger }

type requestLogKey struct{}

// withLog returns a request that has a requestLog.
func (srv *Server) withLog(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), requestLogKey{}, &requestLog{srv.config.Logger}))
}

func logOf(r *http.Request) *requestLog { return r.Context().Value(requestLogKey{}).(*requestLog) }

// logOutcome logs the outcome of a command that was logged in Raft. Meters and oracles send
// many, so those of their commands appear at the level debug only.
func (srv *Server) logOutcome(c *fsm.Command, o *fsm.Outcome) {
	level, message, code := slog.LevelInfo, "executed a command", slog.Attr{}
	switch c.Type {
	case fsm.TypeSubmitReading, fsm.TypeSubmitReadings, fsm.TypeAttest:
		level = slog.LevelDebug
	default:
	}
	if o.Refusal != nil {
		level, message, code = slog.LevelDebug, "refused a command", slog.String("code", string(o.Refusal.Code))
	}
	if srv.config.Logger.Enabled(context.Background(), level) {
		srv.logAbout(c).LogAttrs(context.Background(), level, message, code, slog.Uint64("entry", o.Entry))
	}
}
