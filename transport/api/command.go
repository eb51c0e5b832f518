package api

import (
	"encoding/base64"

	"github.com/tallyvault/tallyvault/fsm/envelope"
)

// Envelope is the DSSE v1 envelope that carries a command.
type Envelope struct {
	PayloadType string      `json:"payloadType" doc:"application/vnd.tallyvault.<command>.v1+json" example:"application/vnd.tallyvault.submit_reading.v1+json"`
	Payload     string      `json:"payload" doc:"base64 of the payload, a single strict JSON object"`
	Signatures  []Signature `json:"signatures" minItems:"1" maxItems:"64"`
}

// EnvelopeOf returns an envelope in the form of the API.
func EnvelopeOf(e envelope.Envelope) Envelope {
	out := Envelope{PayloadType: e.PayloadType, Payload: base64.StdEncoding.EncodeToString(e.Payload)}
	for _, s := range e.Signatures {
		out.Signatures = append(out.Signatures, SignatureOf(s))
	}
	return out
}

// SignatureOf returns a signature in the form of the API.
func SignatureOf(s envelope.Signature) Signature {
	return Signature{s.KeyID.String(), base64.StdEncoding.EncodeToString(s.Sig[:])}
}

// Decode returns the envelope that e describes.
func (e Envelope) Decode() (envelope.Envelope, error) {
	signatures := make([]envelope.SignatureText, 0, len(e.Signatures))
	for _, s := range e.Signatures {
		signatures = append(signatures, envelope.SignatureText(s))
	}
	return envelope.Decode(e.PayloadType, e.Payload, signatures)
}

// Signature is an Ed25519 signature over the PAE of an envelope, which is its payload
// type and payload in one sequence of bytes.
type Signature struct {
	KeyID string `json:"keyid" doc:"id of the signing key: 32 hex digits"`
	Sig   string `json:"sig" doc:"base64 of 64 bytes"`
}

// Outcome is the final result of a command. If the same bytes are sent again, the answer
// is the same outcome.
type Outcome struct {
	ID       string            `json:"id" doc:"ID of the command: SHA-256 of its PAE"`
	Command  string            `json:"command" doc:"name of the command" example:"submit_reading"`
	Accepted bool              `json:"accepted"`
	Code     string            `json:"code,omitempty" doc:"why it was refused"`
	Cause    string            `json:"cause,omitempty"`
	Recovery string            `json:"recovery,omitempty"`
	Fields   map[string]string `json:"fields,omitempty" doc:"the values behind the cause"`
	Result   map[string]string `json:"result,omitempty" doc:"values that the command created, for example the number of a reading"`
	Refused  []RefusedReadings `json:"refused,omitempty" doc:"the elements of a list, such as the readings of a submit_readings, the payments of a payout or the lines of a record_statement, that were refused although the command was accepted"`
	Entry    Uint64            `json:"entry" doc:"number of the log entry that contains the command"`
	Height   Uint64            `json:"height" doc:"replicated height at which the command was applied"`
	At       int64             `json:"at" doc:"replicated time at which the command was applied, unix ms"`
	Leaf     Uint64            `json:"leaf" doc:"journal leaf of the command"`
	Receipts []Uint64          `json:"receipts" doc:"journal leaves of the receipts that the command caused"`
	Notices  []Uint64          `json:"notices,omitempty" doc:"for a command that had to wait for the admins' delay (result waits_until): journal leaves of the notices of its wait and of how that ended"`
	Final    bool              `json:"final" doc:"whether a checkpoint cosigned by the committee covers the outcome"`
}

// RefusedReadings are the readings, payments or lines of a list that were refused for one reason.
type RefusedReadings struct {
	Code      string `json:"code"`
	Reason    string `json:"reason,omitempty" doc:"distinguishes refusals with the same code, for example duplicate"`
	Cause     string `json:"cause"`
	Recovery  string `json:"recovery"`
	Positions []int  `json:"positions" doc:"in the list of the command, from 0"`
}

// BatchLine is one line in the answer to a batch: the outcome of a command, or the
// problem because of which it was not logged.
type BatchLine struct {
	Line    int      `json:"line" doc:"number of the line in the request, from 1"`
	Outcome *Outcome `json:"outcome,omitempty"`
	Problem *Problem `json:"problem,omitempty"`
}
