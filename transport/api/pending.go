package api

import "github.com/tallyvault/tallyvault/fsm/envelope"

// MaxPendingFilter bounds the ids, and the names of commands, in one request for [PendingCommands].
const MaxPendingFilter = 100

// PendingCommands lists the commands that wait for signatures on the answering node.
type PendingCommands struct {
	Facts
	Node     string           `json:"node"`
	Reader   string           `json:"reader" doc:"the principal that reads"`
	MaySign  bool             `json:"may_sign" doc:"whether the signatures of the reader's key count"`
	Commands []PendingCommand `json:"commands"`
}

// PendingCommand is a command that waits for signatures of admins.
type PendingCommand struct {
	ID          string     `json:"id" doc:"ID of the command: SHA-256 of its PAE. Compute it yourself, since a node may be Byzantine"`
	PayloadType string     `json:"payload_type" doc:"application/vnd.tallyvault.<command>.v1+json"`
	Payload     string     `json:"payload" doc:"base64 of the payload; empty if the request has left it out"`
	Signed      []Approval `json:"signed" doc:"the signatures that count now; none if all who signed have declined the command since"`
	Declined    []Decline  `json:"declined" doc:"admins who will not sign it"`
	Required    uint32     `json:"required" doc:"how many admins must sign"`

	// The node's word about the payload. Older nodes state none of it, and always send the payload.
	Name      string `json:"command,omitempty" example:"deposit"`
	Size      uint32 `json:"size,omitempty" doc:"bytes of the payload"`
	IssuedAt  int64  `json:"issued_at,omitempty" doc:"as in the payload, in Unix milliseconds"`
	ExpiresAt int64  `json:"expires_at,omitempty" doc:"as in the payload, in Unix milliseconds"`

	Further []PendingCommand `json:"further,omitempty" doc:"only in the response to a post: the first of its further commands, as many as the node has kept, without payloads"`
}

// Missing returns how many more admins must sign.
func (p PendingCommand) Missing() int { return max(int(p.Required)-len(p.Signed), 0) }

// Command returns the command with its signatures.
func (p PendingCommand) Command() (envelope.Envelope, error) {
	signatures := make([]envelope.SignatureText, 0, len(p.Signed))
	for _, s := range p.Signed {
		signatures = append(signatures, envelope.SignatureText(s.Signature))
	}
	return envelope.Decode(p.PayloadType, p.Payload, signatures)
}

// Approval is the signature of an admin on a command.
type Approval struct {
	Signature
	Principal string `json:"principal"`
	PublicKey string `json:"public_key" doc:"32 bytes; the key id is the first half of their SHA-256"`
}

// Decline is the decision of an admin not to sign a command, or to take her signature back.
type Decline struct {
	Principal string   `json:"principal"`
	PublicKey string   `json:"public_key"`
	Statement Envelope `json:"statement" doc:"the signed decision: cluster, command, reason and time"`
}

// Posting gives a command to the inbox of a node.
type Posting struct {
	Envelope Envelope   `json:"envelope,omitzero" required:"false" doc:"the command with at least one signature; absent if id names it"`
	Declined []Envelope `json:"declined,omitempty" maxItems:"64" doc:"signed decisions not to sign it"`

	ID         string      `json:"id,omitempty" doc:"ID of a command that the node has, in place of envelope. The response is NotFound if the node does not have the command"`
	Signatures []Signature `json:"signatures,omitempty" maxItems:"64" doc:"at least one signature on the command that id names"`
	Short      bool        `json:"short,omitempty" doc:"omit the payload from the response"`

	Further []FurtherPosting `json:"further,omitempty" maxItems:"99" doc:"more commands to keep, in order. The node stops at the first that it would refuse, and an older node ignores all"`
}

// MaxFurtherPostings bounds [Posting].Further.
const MaxFurtherPostings = 99

// FurtherPosting is a command that goes with a [Posting]. Its members are as there.
type FurtherPosting struct {
	Envelope   Envelope    `json:"envelope,omitzero" required:"false"`
	ID         string      `json:"id,omitempty"`
	Signatures []Signature `json:"signatures,omitempty" maxItems:"64"`
}
