package api

import (
	"encoding/base64"

	"github.com/tallyvault/tallyvault/fsm/envelope"
)

// AdminRules are the threshold of the admins and their delay, with the commands that wait for it.
type AdminRules struct {
	Facts
	Threshold   uint32           `json:"threshold" doc:"how many admins must sign"`
	Admins      []string         `json:"admins" doc:"the admins who can sign; empty unless the caller is an admin or an auditor"`
	Names       []Name           `json:"names,omitempty" doc:"those of these admins who have a display name"`
	DelayEpochs Uint64           `json:"delay_epochs" doc:"wait of set_treasury, set_admin_rules, set_account, debit, set_budget and correct; 0 for none"`
	DelayMs     int64            `json:"delay_ms" doc:"the same as a time, while the cluster runs"`
	Waiting     []WaitingCommand `json:"waiting" doc:"in the order in which they take effect. Providers and payers get those about their own account"`
}

// WaitingCommand is a command that enough admins have signed, and that waits for their delay.
type WaitingCommand struct {
	ID          string   `json:"id" doc:"ID of the command; a veto names it"`
	Command     string   `json:"command" example:"set_account"`
	Account     string   `json:"account,omitempty" doc:"the account that a set_account or a debit concerns"`
	PayloadType string   `json:"payload_type"`
	Payload     string   `json:"payload" doc:"base64 of the payload"`
	Signers     []string `json:"signers"`
	DueHeight   Uint64   `json:"due_height" doc:"height at which it takes effect, unless an admin vetoes it"`
	DueAt       int64    `json:"due_at" doc:"earliest time of that height, unix ms"`
	Changes     []Change `json:"changes" doc:"the values that it would change now"`
}

// Change is a value before and after a command, as text for people.
type Change struct {
	Name   string `json:"name" example:"the threshold"`
	Before string `json:"before" example:"2 admins"`
	After  string `json:"after" example:"3 admins"`
}

// Unsigned returns the command without its signatures.
func (w WaitingCommand) Unsigned() (envelope.Envelope, error) {
	payload, err := base64.StdEncoding.DecodeString(w.Payload)
	return envelope.Envelope{PayloadType: w.PayloadType, Payload: payload}, err
}
