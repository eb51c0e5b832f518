package query

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

// StatusOf is the HTTP status of each code. Statuses serve generic software such as
// proxies, browsers and retry libraries; the code states the exact cause.
var StatusOf = map[fsm.Code]int{
	fsm.MalformedPayload:   http.StatusBadRequest,
	fsm.UnknownKey:         http.StatusForbidden,
	fsm.SignatureInvalid:   http.StatusForbidden,
	fsm.KeyRevoked:         http.StatusForbidden,
	fsm.Unauthorized:       http.StatusForbidden,
	fsm.ProviderInactive:   http.StatusForbidden,
	fsm.NotFound:           http.StatusNotFound,
	fsm.WrongCluster:       http.StatusConflict,
	fsm.WrongEra:           http.StatusConflict,
	fsm.NonceReplay:        http.StatusConflict,
	fsm.Paused:             http.StatusConflict,
	fsm.SettlementConflict: http.StatusConflict,
	fsm.InvalidTransition:  http.StatusConflict,
	fsm.InsufficientFunds:  http.StatusConflict,
	fsm.StaleDependency:    http.StatusConflict,
	fsm.CircularDependency: http.StatusConflict,
	fsm.Expired:            http.StatusUnprocessableEntity,
	fsm.MeterMismatch:      http.StatusUnprocessableEntity,
	fsm.TimestampSkew:      http.StatusUnprocessableEntity,
	fsm.InvalidTarget:      http.StatusUnprocessableEntity,
	fsm.QuorumFailed:       http.StatusUnprocessableEntity,
	fsm.ExecutionFailed:    http.StatusUnprocessableEntity,
	fsm.LimitExceeded:      http.StatusUnprocessableEntity,
	fsm.NotActivated:       http.StatusConflict,
	fsm.RateLimited:        http.StatusTooManyRequests,
	fsm.Unavailable:        http.StatusServiceUnavailable,
}

// Problem makes a problem document from the table of codes.
func Problem(code fsm.Code, fields ...fsm.Field) *api.Problem {
	return ProblemFrom(&fsm.Refusal{Code: code, Fields: fields})
}

// ProblemFrom makes the problem document of a refusal.
func ProblemFrom(r *fsm.Refusal) *api.Problem {
	r = withoutParserWords(r)
	cause, recovery := WordingOf(r)
	return &api.Problem{
		Type:     "urn:tallyvault:problem:" + string(r.Code),
		Title:    string(r.Code),
		Status:   StatusOf[r.Code],
		Detail:   WithValues(phrase.Money{}, cause, r.Fields), // for programs, so amounts are in minor units, and say so
		Code:     string(r.Code),
		Cause:    cause,
		Recovery: recovery,
		Runbook:  RunbookOf(r.Code),
		Fields:   fieldsOf(r.Fields),
	}
}

// parserWords are the words of the JSON library in a detail.
var parserWords = regexp.MustCompile(`(?:not valid JSON: )?jsontext: .*? after offset ([0-9]+)`)

// withoutParserWords returns a refusal whose details name the place of an error in JSON instead
// of the library's words about it.
func withoutParserWords(r *fsm.Refusal) *fsm.Refusal {
	plain := *r
	plain.Fields = slices.Clone(r.Fields)
	for i, f := range plain.Fields {
		if f.Name == "detail" {
			text := parserWords.ReplaceAllString(f.Value, "not valid JSON after byte $1")
			plain.Fields[i].Value = strings.ReplaceAll(text, "jsontext: ", "")
		}
	}
	return &plain
}

// RunbookOf returns the section about a code in the runbooks.
func RunbookOf(code fsm.Code) string {
	return "runbooks/refusals.md#" + strings.ToLower(string(code))
}

// WithValues returns a cause with its values in parentheses.
func WithValues(money phrase.Money, cause string, fields []fsm.Field) string {
	if len(fields) == 0 {
		return cause
	}
	return sentence.Unfinished(cause) + " (" + fsm.Facts(money, fields) + ")."
}

func fieldsOf(list []fsm.Field) map[string]string {
	if len(list) == 0 {
		return nil
	}
	fields := make(map[string]string, len(list))
	for _, f := range list {
		fields[f.Name] = f.Value
	}
	return fields
}

// noElectorate is the state of a market in which no oracle's weight counts.
const noElectorate = "no_electorate"

// WordingOf returns the cause of a refusal and the next step. The sentences of the code
// apply to all refusals with that code; some refusals allow more exact ones.
func WordingOf(r *fsm.Refusal) (cause, recovery string) {
	fields := fieldsOf(r.Fields)
	cause, recovery = r.Code.Cause(), r.Code.Recovery()
	if fields["reason"] == oracle.ReasonBackdated {
		return backdatedWording(fields)
	}
	if reason, known := r.Reason(); known {
		return reason.Cause, reason.Recovery
	}
	switch r.Code {
	case fsm.NotFound:
		if fields["kind"] == "route" {
			return "This node has no endpoint with this method and path.", "Open /reference on this node: it lists every endpoint."
		}
	case fsm.ProviderInactive:
		return cause, strings.ReplaceAll(recovery, "NAME", phrase.Quote(fields["provider"]))
	case fsm.MalformedPayload:
		if allowed := fields["allowed"]; allowed != "" {
			return "The member " + fields["field"] + " accepts only certain words.", "Use " + allowed + ", and sign again."
		}
	case fsm.InvalidTransition:
		switch {
		case fields["current"] == "voted":
			return "You have already voted on this disbursement, and a vote cannot be changed.", "Each other voter signs with their own key."
		case fields["disbursement"] != "" && hasPassed(fields["current"]):
			return "The vote has passed, and the disbursement is " + fields["current"] + ". That does not allow this step.",
				howToStop(fields["disbursement"], fields["current"])
		case fields["current"] == noElectorate:
			return "The market has no oracles yet. Their weights count from the next epoch on.",
				"Wait for the next epoch. If the market has no weights, the admins set them: tallyvault oracle weight --market MARKET --oracle ORACLE --weight 1 --post."
		case fields["provider"] != "":
			return "The provider is " + fields["current"] + " already.", "No further step is needed."
		case fields["current"] == fsm.Deposited:
			return "A deposit with this reference is recorded already.",
				"If this is another payment, use the bank's own reference, which no other line of the statement has."
		case fields["current"] == "used":
			return "A payment with this reference is recorded already.", "If this is another payment, use a new reference. tallyvault explain REFERENCE shows the first one."
		case fields["current"] == "last_admins":
			return "Without this key, fewer admins would remain than the threshold requires.", "First give its owner another key with tallyvault key register, or register another admin."
		case fields["current"] == "revoked" && fields["principal"] != "":
			return "All keys of this person are already expired or revoked.", "No further step is needed. tallyvault key register readmits the person."
		case fields["allowed"] == "register_key":
			return "Somebody of this name is registered already.", "To give the same person another key: tallyvault key register FILE --post."
		case fields["current"] == "ending":
			return "This key was already rotated, and is set to expire.", "Sign with the newest key of its owner."
		case fields["allowed"] == "none":
			recovery = "This step cannot be taken any more."
		}
	case fsm.InsufficientFunds:
		if name, own := strings.CutPrefix(fields["account"], string(treasury.Provider(""))); own {
			recovery = "Money that is still held becomes available when its dispute window ends; tallyvault statement " + phrase.Quote(name) + " shows the dates."
		}
	case fsm.Unauthorized:
		if fields["required"] != "" && fields["reason"] == "" {
			return "Too few admins have signed the command.", "Pass --post instead of --submit. Then the others approve it: tallyvault command approve ID."
		}
		if what, read := readRefusals[fields["may_not_read"]]; read {
			return what.cause, what.recovery
		}
	default:
	}
	if fields["token"] != "" && r.Code != fsm.UnknownKey {
		return "The request has no valid token, which proves who is reading.", "Pass --key FILE, or create a token with tallyvault token --key FILE."
	}
	return cause, recovery
}

// backdatedWording tells the three ways apart in which a command can change the past.
func backdatedWording(fields map[string]string) (cause, recovery string) {
	switch {
	case fields["earliest"] != "":
		return "The prices would begin too early: the market has readings, and one may be measured after their start.",
			"Let them begin at the end of the series, or after earliest with enough time for all signatures. A past price stays."
	case fields["current"] == oracle.BySeries || fields["unit_price"] == oracle.BySeries:
		return "The amendment would change whether a past time is paid by the market's price series, and the agreement is in use.",
			"Keep the past lines, and let the change begin now or later. Correct an overpayment by a dispute with the reason not_owed."
	}
	return "The amendment would lower a price or end a line in the past, and the agreement is in use.",
		"Let the change begin now or later. Correct an overpayment by a dispute with the reason not_owed."
}

// hasPassed reports whether a disbursement with this status is approved, and not final yet.
func hasPassed(status string) bool {
	return status == treasury.Queued.String() || status == treasury.Timelocked.String() || status == treasury.Executed.String()
}

// howToStop returns the one step that people can still take against a disbursement that has passed.
func howToStop(id, status string) string {
	if status == treasury.Executed.String() {
		return "It becomes final automatically. Until then the admins can roll it back: tallyvault treasury rollback " + phrase.Quote(id) + " --reason TEXT --post"
	}
	return "The cluster executes it automatically when it is due. Until then an admin can stop it: tallyvault treasury veto " + phrase.Quote(id) + " --reason TEXT"
}

// readRefusals are the words for a key that may not read a part of the API.
var readRefusals = map[string]struct{ cause, recovery string }{
	rights.MarketRead:     {"Only the oracles of the market, admins and auditors may read this.", "Read your own readings at /v1/readings."},
	rights.EverythingRead: {"Only admins and auditors may read this.", "Use the key of an admin or an auditor."},
	rights.TrialRead:      {"Only admins may try commands.", "Use the key of an admin."},
	rights.TreasuryRead:   {"Only admins, auditors and the members of the treasury's houses may read this.", "Use the key of one of them."},
}

// TimeText writes a time in unix ms for people.
func TimeText(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05 UTC") }

var errNoPosition = errors.New("it must be next from the previous page")

// Malformed refuses a parameter of a request.
func Malformed(field string, err error) *api.Problem {
	values := []fsm.Field{{Name: "field", Value: field}, {Name: "detail", Value: err.Error()}}
	p := Problem(fsm.MalformedPayload, values...)
	BlameParameter(p, values...)
	return p
}

// BlameParameter replaces the sentences of [fsm.MalformedPayload], which are about signed commands.
func BlameParameter(p *api.Problem, values ...fsm.Field) {
	p.Cause, p.Recovery = "A parameter of the request is not valid.", "Correct it and send the request again."
	p.Detail = WithValues(phrase.Money{}, p.Cause, values)
}

// Missing reports that an object does not exist.
func Missing(kind, id string) *api.Problem {
	values := []fsm.Field{{Name: "kind", Value: kind}, {Name: "id", Value: id}}
	p := Problem(fsm.NotFound, values...)
	p.Cause = "Nothing with this id exists, or this key may not read it."
	p.Recovery = "Check the id, and use the key of its owner, an admin or an auditor."
	p.Detail = WithValues(phrase.Money{}, p.Cause, values)
	return p
}

func badQuery(name, value string) error {
	return Problem(fsm.MalformedPayload, fsm.Field{Name: "field", Value: name}, fsm.Field{Name: "value", Value: value})
}
