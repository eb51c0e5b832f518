package api

// TrialPath is the path to which an admin posts a [TrialRequest].
const TrialPath = "/v1/trial"

// Limits of one trial.
const (
	MaxTrialCommands = 1024
	MaxTrialBytes    = 4 << 20 // of the request's body
)

// TrialRequest lists threshold commands that a node applies, in order, to a copy of its state.
type TrialRequest struct {
	Commands []UnsignedCommand `json:"commands" minItems:"1" maxItems:"1024"`
}

// UnsignedCommand is an envelope without its signatures.
type UnsignedCommand struct {
	PayloadType string `json:"payloadType,omitempty" example:"application/vnd.tallyvault.deposit.v1+json"`
	Payload     []byte `json:"payload,omitempty" doc:"base64 of the payload"`
	ID          string `json:"id,omitempty" doc:"ID of a command that waits for signatures on the node, in place of payloadType and payload. The response is NotFound if the node does not have the command"`
}

// Trial is the answer of one node to a [TrialRequest].
type Trial struct {
	Facts
	Commands []TriedCommand `json:"commands" doc:"in the order of the request"`
}

// TriedCommand is the result of one command of a trial.
type TriedCommand struct {
	ID         string        `json:"id" doc:"ID of the command"`
	Now        TrialOutcome  `json:"now" doc:"the outcome if enough admins signed and submitted the command now"`
	AfterDelay *TrialOutcome `json:"after_delay,omitempty" doc:"the outcome once the commands that wait for the admins' delay have taken effect; absent if none waits"`
	Changes    []Change      `json:"changes" doc:"the values that an accepted command replaces"`
}

// TrialOutcome is the outcome that a command would have.
type TrialOutcome struct {
	Refusal *Problem          `json:"refusal,omitempty" doc:"absent if the command is accepted"`
	Rows    []RefusedRow      `json:"refused_rows,omitempty" doc:"the refused rows of a payout or record_payout with a list; the other rows count"`
	Result  map[string]string `json:"result,omitempty" doc:"the values that an accepted command creates"`
}

// RefusedRow is one refused row of a command's list.
type RefusedRow struct {
	Position int      `json:"position" doc:"in the list of the command, from 0"`
	Refusal  *Problem `json:"refusal"`
}
