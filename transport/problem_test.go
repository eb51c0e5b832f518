package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

func TestEveryCodeHasAStatus(t *testing.T) {
	for _, code := range fsm.Codes() {
		status, ok := query.StatusOf[code]
		if !ok || status < 400 || http.StatusText(status) == "" {
			t.Errorf("%s has status %d", code, status)
		}
		p := query.Problem(code, fsm.Field{Name: "a", Value: "1"}, fsm.Field{Name: "b", Value: "2"})
		if p.Code != string(code) || p.Title != string(code) || p.Status != status || p.Cause == "" || p.Recovery == "" || p.Logged {
			t.Errorf("problem of %s: %+v", code, p)
		}
		if want := " (a 1, b 2)."; p.Detail[len(p.Detail)-len(want):] != want || p.Fields["b"] != "2" {
			t.Errorf("detail of %s: %q, fields %v", code, p.Detail, p.Fields)
		}
	}
	if len(query.StatusOf) != len(fsm.Codes()) {
		t.Errorf("%d statuses for %d codes", len(query.StatusOf), len(fsm.Codes()))
	}
}

func TestProblemOf(t *testing.T) {
	id := fsm.Identity{1, 2, 3}
	replay := &fsm.Refusal{Code: fsm.NonceReplay, Fields: []fsm.Field{{Name: "last_nonce", Value: "17"}}}
	tests := []struct {
		name   string
		err    error
		code   fsm.Code
		status int
		field  string // name=value
		retry  string // Retry-After
	}{
		{"refusal", replay, fsm.NonceReplay, 409, "last_nonce=17", ""},
		{"wrapped refusal", fmt.Errorf("asking: %w", replay), fsm.NonceReplay, 409, "last_nonce=17", ""},
		{"no leader", &cluster.Unavailable{Reason: "no leader", RetryAfter: 300 * time.Millisecond}, fsm.Unavailable, 503, "reason=no leader", "1"},
		{"overload", &cluster.Unavailable{Reason: "too much", RetryAfter: 1500 * time.Millisecond}, fsm.Unavailable, 503, "reason=too much", "2"},
		{"unknown outcome", &cluster.UnknownOutcome{ID: id}, fsm.Unavailable, 504, "id=" + id.String(), ""},
		{"wrapped unknown", fmt.Errorf("x: %w", &cluster.UnknownOutcome{ID: id}), fsm.Unavailable, 504, "id=" + id.String(), ""},
		{"no leaf", fmt.Errorf("leaf 7: %w", cluster.ErrNoLeaf), fsm.NotFound, 404, "kind=leaf", ""},
		{"not final", cluster.ErrNotFinal, fsm.NotFound, 404, "kind=proof", ""},
		{"incomplete", cluster.ErrIncomplete, fsm.Unavailable, 503, "reason=this node is still copying the journal", "1"},
		{"deadline", context.DeadlineExceeded, fsm.Unavailable, 503, "reason=the request timed out", "1"},
		{"unforeseen", io.ErrUnexpectedEOF, fsm.Unavailable, 500, "reason=internal error", ""},
		{"problem", unauthenticated(fsm.Expired, "late"), fsm.Expired, 401, "token=late", ""},
		{"with headers", huma.ErrorWithHeaders(query.Problem(fsm.RateLimited), http.Header{"Retry-After": {"9"}}), fsm.RateLimited, 429, "", "9"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p, header := problemOf(tt.err)
			if p.Code != string(tt.code) || p.Status != tt.status {
				t.Errorf("got %s with %d, want %s with %d", p.Code, p.Status, tt.code, tt.status)
			}
			if header.Get("Retry-After") != tt.retry {
				t.Errorf("Retry-After %q, want %q", header.Get("Retry-After"), tt.retry)
			}
			if tt.field != "" {
				found := false
				for name, value := range p.Fields {
					found = found || name+"="+value == tt.field
				}
				if !found {
					t.Errorf("fields %v lack %s", p.Fields, tt.field)
				}
			}
			if p.Unknown() != (tt.status == 504 || tt.status == 500) {
				t.Errorf("status %d says unknown %v", p.Status, p.Unknown())
			}
		})
	}
}

// The text of an unexpected error can contain a path or an address, so it goes to the log
// only.
func TestInternalErrorsHideTheirText(t *testing.T) {
	p, _ := problemOf(errors.New("open /var/lib/secret: permission denied"))
	if p.Detail == "" || p.Fields["reason"] != "internal error" {
		t.Errorf("problem %+v", p)
	}
}

func TestLibraryErrorsAreProblems(t *testing.T) {
	tests := []struct {
		status int
		code   fsm.Code
	}{
		{400, fsm.MalformedPayload},
		{404, fsm.NotFound},
		{413, fsm.MalformedPayload},
		{415, fsm.MalformedPayload},
		{422, fsm.MalformedPayload},
		{429, fsm.RateLimited},
		{500, fsm.Unavailable},
		{503, fsm.Unavailable},
	}
	for _, tt := range tests {
		err := problemOfStatus(tt.status, "validation failed", &huma.ErrorDetail{Location: "query.limit", Message: "too much", Value: "secret"})
		p, ok := err.(*api.Problem)
		if !ok || p.Code != string(tt.code) || p.Status != tt.status {
			t.Errorf("status %d became %+v", tt.status, err)
			continue
		}
		if want := "validation failed; query.limit: too much"; p.Fields["detail"] != want {
			t.Errorf("detail %q, want %q", p.Fields["detail"], want)
		}
	}
}

// Nobody signs the parameters of a read.
func TestWrongParameterNeedsNoNewSignature(t *testing.T) {
	for location, sign := range map[string]bool{"query.day": false, "path.leaf": false, "body.payload": true} {
		p := problemOfStatus(422, "validation failed", &huma.ErrorDetail{Location: location, Message: "is missing"}).(*api.Problem)
		if strings.Contains(p.Recovery, "sign") != sign || !strings.Contains(p.Detail, location) {
			t.Errorf("%s: %+v", location, p)
		}
	}
}

func TestProblemHasTheProgressOfTheIndex(t *testing.T) {
	p, _ := problemOf(&cluster.Unavailable{Reason: "still reading", Indexed: 7, Leaves: 90})
	if indexed, leaves := p.Indexing(); indexed != 7 || leaves != 90 {
		t.Errorf("%d of %d leaves: %+v", indexed, leaves, p)
	}
}

// The words of a JSON library do not reach callers.
func TestParserErrorsArePlain(t *testing.T) {
	for _, text := range []string{"hello", `{"payloadType":`, `{"payloadType" 1}`, "{\x00}"} {
		_, refusal := unconnected().parse([]byte(text))
		if refusal == nil {
			t.Fatalf("%q was accepted", text)
		}
		if p := query.ProblemFrom(refusal); strings.Contains(p.Detail, "jsontext") || strings.Contains(p.Fields["detail"], "jsontext") || !strings.Contains(p.Detail, "JSON") {
			t.Errorf("%q: %s", text, p.Detail)
		}
	}
}

// Some refusals need more exact advice than their code has.
func TestWordingOfRefusals(t *testing.T) {
	for _, tt := range []struct {
		code   fsm.Code
		fields []fsm.Field
		want   string
	}{
		{fsm.InvalidTransition, []fsm.Field{{Name: "current", Value: "voted"}, {Name: "allowed", Value: "none"}}, "You have already voted"},
		{fsm.InvalidTransition, []fsm.Field{{Name: "disbursement", Value: "5e00"}, {Name: "current", Value: "timelocked"}}, "is due. Until then an admin can stop it: tallyvault treasury veto 5e00"},
		{fsm.InvalidTransition, []fsm.Field{{Name: "disbursement", Value: "5e00"}, {Name: "current", Value: "executed"}}, "treasury rollback 5e00"},
		{fsm.InvalidTransition, []fsm.Field{{Name: "current", Value: "deposited"}, {Name: "allowed", Value: "none"}}, "use the bank's own reference"},
		{fsm.InvalidTarget, []fsm.Field{{Name: "reason", Value: "unknown_account"}, {Name: "account", Value: "city"}}, "such as payer/NAME"},
		{fsm.InvalidTransition, []fsm.Field{{Name: "current", Value: "used"}, {Name: "allowed", Value: "none"}}, "If this is another payment, use a new reference. tallyvault explain REFERENCE shows the first one."},
		{fsm.InvalidTransition, []fsm.Field{{Name: "current", Value: "expired"}, {Name: "allowed", Value: "none"}}, "cannot be taken any more"},
		{fsm.InvalidTransition, []fsm.Field{{Name: "current", Value: "last_admins"}, {Name: "allowed", Value: "register_key"}}, "or register another admin"},
		{fsm.InvalidTransition, []fsm.Field{{Name: "current", Value: "registered"}, {Name: "allowed", Value: "register_key"}}, "tallyvault key register FILE --post"},
		{fsm.InvalidTransition, []fsm.Field{{Name: "current", Value: "ending"}, {Name: "allowed", Value: "none"}}, "newest key of its owner"},
		{fsm.MalformedPayload, []fsm.Field{{Name: "field", Value: "reason"}, {Name: "allowed", Value: "rollover or swap"}}, "Use rollover or swap, and sign again."},
		{fsm.InvalidTransition, []fsm.Field{{Name: "current", Value: "draft"}, {Name: "allowed", Value: "voting"}}, fsm.InvalidTransition.Recovery()},
		{fsm.InsufficientFunds, []fsm.Field{{Name: "account", Value: "provider/sunny"}}, "tallyvault statement sunny shows"},
		{fsm.InsufficientFunds, []fsm.Field{{Name: "account", Value: "treasury"}}, fsm.InsufficientFunds.Recovery()},
		{fsm.InsufficientFunds, []fsm.Field{{Name: "account", Value: "payer/city"}, {Name: "reason", Value: "open_readings"}}, "owed for readings that are not settled yet"},
		{fsm.SettlementConflict, []fsm.Field{{Name: "reason", Value: "not_due"}}, "Wait for their votes"},
		{fsm.InvalidTransition, []fsm.Field{{Name: "reason", Value: "window_over"}}, "tallyvault market set"},
		{fsm.LimitExceeded, []fsm.Field{{Name: "limit", Value: "priced_until"}, {Name: "max", Value: "1760000000000"}}, "Keep the reading"},
		{fsm.LimitExceeded, []fsm.Field{{Name: "reason", Value: "priced_until"}}, "Keep the reading"}, // as in a list
		{fsm.LimitExceeded, []fsm.Field{{Name: "limit", Value: "price_steps"}}, "Send fewer steps"},
		{fsm.InvalidTransition, []fsm.Field{{Name: "reason", Value: "no_series"}}, "The admins begin a series"},
		{fsm.InvalidTransition, []fsm.Field{{Name: "reason", Value: "backdated"}, {Name: "current", Value: "12"}}, "would lower a price"},
		{fsm.InvalidTransition, []fsm.Field{{Name: "reason", Value: "backdated"}, {Name: "current", Value: "series"}}, "paid by the market's price series"},
		{fsm.InvalidTransition, []fsm.Field{{Name: "reason", Value: "backdated"}, {Name: "earliest", Value: "1760000000000"}}, "begin too early"},
		{fsm.UnknownKey, []fsm.Field{{Name: "key", Value: "12"}}, fsm.UnknownKey.Recovery()},
		{fsm.Expired, []fsm.Field{{Name: "token", Value: "it has expired"}}, "no valid token"},
		{fsm.Unauthorized, []fsm.Field{{Name: "may_not_read", Value: rights.TreasuryRead}}, "members of the treasury's houses"},
		{fsm.Unauthorized, []fsm.Field{{Name: "may_not_read", Value: rights.EverythingRead}}, "Only admins and auditors"},
		{fsm.Unauthorized, nil, fsm.Unauthorized.Recovery()},
	} {
		cause, recovery := query.WordingOf(&fsm.Refusal{Code: tt.code, Fields: tt.fields})
		if text := cause + " " + recovery; !strings.Contains(text, tt.want) {
			t.Errorf("%s %v: %q, want %q", tt.code, tt.fields, text, tt.want)
		}
	}
}

func TestUnreadableJournalIsNamed(t *testing.T) {
	p, _ := problemOf(errors.Join(errors.New("/var/lib/secret"), journal.ErrUnreadable))
	if p.Status != http.StatusInternalServerError || p.Fields["reason"] != "this node cannot read its journal" {
		t.Errorf("got %+v", p)
	}
}
