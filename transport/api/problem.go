package api

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/tallyvault/tallyvault/fsm"
)

// ProblemContentType is the media type of a problem document.
const ProblemContentType = "application/problem+json"

// Problem is an RFC 9457 problem document. Every error of the API is one.
type Problem struct {
	Type     string            `json:"type" doc:"a globally unique name of the code" example:"urn:tallyvault:problem:NonceReplay"`
	Title    string            `json:"title" doc:"the code"`
	Status   int               `json:"status" doc:"the HTTP status"`
	Detail   string            `json:"detail" doc:"the cause with its values"`
	Code     string            `json:"code" doc:"stable name of the error" example:"NonceReplay"`
	Cause    string            `json:"cause" doc:"the meaning of the code"`
	Recovery string            `json:"recovery" doc:"what to do next"`
	Runbook  string            `json:"runbook" doc:"page of the project's documentation about the code"`
	Fields   map[string]string `json:"fields,omitempty" doc:"the values behind the cause" example:"{\"last_nonce\":\"17\"}"`
	Logged   bool              `json:"logged" doc:"true: the refusal is replicated, and the nonce is used up; false: nothing was logged, and the nonce is still unused"`
	Outcome  *Outcome          `json:"outcome,omitempty" doc:"the replicated outcome, if logged"`
}

// Error returns the code and the detail in one line.
func (p *Problem) Error() string { return fmt.Sprintf("%s: %s", p.Code, p.Detail) }

// GetStatus returns the HTTP status of the answer.
func (p *Problem) GetStatus() int { return p.Status }

// ContentType returns the media type of the answer.
func (p *Problem) ContentType(string) string { return ProblemContentType }

// Unknown reports whether the request may or may not have taken effect.
func (p *Problem) Unknown() bool {
	return p.Status == http.StatusGatewayTimeout || p.Status == http.StatusInternalServerError
}

// Indexing returns how many leaves of its journal a node has read, if it refused a read because its index of statements
// is behind. Otherwise, and for nil, leaves is zero.
func (p *Problem) Indexing() (indexed, leaves uint64) {
	if p != nil && p.Code == string(fsm.Unavailable) {
		indexed, _ = strconv.ParseUint(p.Fields["indexed"], 10, 64)
		leaves, _ = strconv.ParseUint(p.Fields["leaves"], 10, 64)
	}
	return indexed, leaves
}
