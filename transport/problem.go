package transport

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
)

// problemOf is the only place that converts errors for callers. The text of an unexpected
// error goes to the log and not to the caller.
func problemOf(err error) (*api.Problem, http.Header) {
	var (
		known       *api.Problem
		refusal     *fsm.Refusal
		unavailable *cluster.Unavailable
		unknown     *cluster.UnknownOutcome
		exceeded    *ratelimit.Exceeded
		headers     huma.HeadersError
	)
	switch {
	case errors.As(err, &known):
		if errors.As(err, &headers) {
			return known, headers.GetHeaders()
		}
		return known, nil
	case errors.As(err, &refusal):
		return query.ProblemFrom(refusal), nil
	case errors.As(err, &unavailable):
		p := query.Problem(fsm.Unavailable, fsm.Field{Name: "reason", Value: unavailable.Reason})
		if unavailable.Leaves > 0 {
			p.Fields["indexed"], p.Fields["leaves"] = query.Decimal(unavailable.Indexed), query.Decimal(unavailable.Leaves)
		}
		return p, retryAfter(unavailable.RetryAfter)
	case errors.As(err, &exceeded):
		return overLimit(exceeded)
	case errors.As(err, &unknown):
		return unknownOutcome(unknown.ID), nil
	case errors.Is(err, cluster.ErrIncomplete):
		return query.Problem(fsm.Unavailable, fsm.Field{Name: "reason", Value: "this node is still copying the journal"}), retryAfter(time.Second)
	case errors.Is(err, cluster.ErrNoLeaf):
		return query.Problem(fsm.NotFound, fsm.Field{Name: "kind", Value: "leaf"}), nil
	case errors.Is(err, cluster.ErrNotWitnessed):
		return query.Problem(fsm.NotFound, fsm.Field{Name: "kind", Value: "proof"}, fsm.Field{Name: "reason", Value: fsm.ReasonNotWitnessed}), nil
	case errors.Is(err, cluster.ErrNotFinal):
		return query.Problem(fsm.NotFound, fsm.Field{Name: "kind", Value: "proof"}, fsm.Field{Name: "reason", Value: err.Error()}), nil
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return query.Problem(fsm.Unavailable, fsm.Field{Name: "reason", Value: "the request timed out"}), retryAfter(time.Second)
	}
	reason := "internal error"
	if errors.Is(err, journal.ErrUnreadable) {
		reason = "this node cannot read its journal"
	}
	p := query.Problem(fsm.Unavailable, fsm.Field{Name: "reason", Value: reason})
	p.Status = http.StatusInternalServerError
	return p, nil
}

// overLimit reports that a signer or a meter has sent too many commands or reads. The field
// retry_after_s is exact, while the header counts whole seconds.
func overLimit(e *ratelimit.Exceeded) (*api.Problem, http.Header) {
	wait := strconv.FormatFloat(math.Ceil(e.Wait.Seconds()*1000)/1000, 'f', -1, 64)
	p := query.Problem(fsm.RateLimited,
		fsm.Field{Name: "method", Value: e.Method}, fsm.Field{Name: "subject", Value: e.Subject},
		fsm.Field{Name: "per_minute", Value: strconv.Itoa(e.PerMinute)}, fsm.Field{Name: "burst", Value: strconv.Itoa(e.Burst)},
		fsm.Field{Name: "retry_after_s", Value: wait})
	full := time.Duration(float64(e.Burst) / float64(max(e.PerMinute, 1)) * float64(time.Minute))
	left := budget{Limit: e.Burst, Reset: roundUp(full), Wait: roundUp(e.Wait)}
	return p, left.headers()
}

// roundUp returns whole seconds, at least one.
func roundUp(d time.Duration) time.Duration {
	return max((d+time.Second-1)/time.Second, 1) * time.Second
}

// unknownOutcome reports that a command may or may not have been logged. Its status is
// 504, since after a 503 nothing was logged for certain.
func unknownOutcome(id fsm.Identity) *api.Problem {
	p := query.Problem(fsm.Unavailable, fsm.Field{Name: "id", Value: id.String()}, fsm.Field{Name: "reason", Value: "the outcome is still unknown"})
	p.Status = http.StatusGatewayTimeout
	return p
}

// retryAfter rounds up, since the header counts whole seconds.
func retryAfter(wait time.Duration) http.Header {
	return http.Header{"Retry-After": {seconds(roundUp(wait))}}
}

// problemOfStatus converts an error that the HTTP library found before a handler ran.
func problemOfStatus(status int, message string, errs ...error) huma.StatusError {
	words := []string{message}
	for _, err := range errs {
		if err != nil {
			words = append(words, describe(err))
		}
	}
	detail := fsm.Field{Name: "detail", Value: strings.Join(words, "; ")}
	p := query.Problem(codeOfStatus(status), detail)
	if p.Status = status; len(errs) > 0 && p.Code == string(fsm.MalformedPayload) && !slices.ContainsFunc(errs, aboutBody) {
		query.BlameParameter(p, detail)
	}
	return p
}

// aboutBody reports whether an error is about the body of a request, or does not name its place.
func aboutBody(err error) bool {
	detail, ok := errors.AsType[*huma.ErrorDetail](err)
	return !ok || strings.HasPrefix(detail.Location, "body")
}

func codeOfStatus(status int) fsm.Code {
	switch {
	case status == http.StatusNotFound:
		return fsm.NotFound
	case status == http.StatusTooManyRequests:
		return fsm.RateLimited
	case status >= 500:
		return fsm.Unavailable
	}
	return fsm.MalformedPayload
}

// describe returns the location of a validation error without the value, which may be
// long or secret.
func describe(err error) string {
	var detail huma.ErrorDetailer
	if errors.As(err, &detail) {
		d := detail.ErrorDetail()
		return fmt.Sprintf("%s: %s", d.Location, d.Message)
	}
	return err.Error()
}
