package api

import "encoding/json"

// Kinds of events. All others have the name of the kind of receipt that they contain.
const (
	EventAccepted    = "reading_accepted"
	EventClosed      = "reading_closed"
	EventRejected    = "reading_rejected"
	EventOutcome     = "outcome"
	EventUndecodable = "undecodable"
	EventCheckpoint  = "checkpoint"
	EventEnd         = "end"
)

// EventKinds returns the kinds that a reader can select, in the order of the
// documentation.
func EventKinds() []string {
	return []string{
		EventAccepted, EventClosed, EventRejected, EventOutcome, "settlement", "release", "dispute", "fine", "threshold", "evidence",
		"disbursement", "withdrawal", "pause", "cut", "policy", "rules", "notice", EventUndecodable, EventCheckpoint,
	}
}

// Reasons for which a stream ends, as stated in its last event.
const (
	EndShutdown = "shutdown"      // the node is shutting down
	EndToken    = "token_expired" // continue with a new token
	EndKey      = "key_ended"     // the token's key may no longer read
	EndBehind   = "behind"        // this node has stayed behind the reader's position
	EndFailed   = "unavailable"   // the node cannot read its journal
	// EndCommittee ends only a stream that was requested with [HeaderFollow].
	EndCommittee = "committee_changed"
)

// Event is the data of one server-sent event.
type Event struct {
	Kind       string          `json:"kind" doc:"the name of the event: reading_accepted, reading_closed, reading_rejected, outcome, settlement, release, dispute, fine, threshold, evidence, disbursement, withdrawal, pause, cut, policy, rules, undecodable, checkpoint, end"`
	Leaf       Uint64          `json:"leaf" doc:"the journal leaf of the event; for checkpoint and end, the last leaf that the stream has passed. Pass it as after= to continue from there"`
	Signers    []string        `json:"signers,omitempty" doc:"owners of the keys that signed the command"`
	Market     string          `json:"market,omitempty"`
	Meter      string          `json:"meter,omitempty"`
	Outcome    *Outcome        `json:"outcome,omitempty" doc:"the final outcome of a command; absent if you may read only some of its readings"`
	Readings   []Reading       `json:"readings,omitempty" doc:"the accepted readings of the command that you may read, as they were then"`
	Receipt    json.RawMessage `json:"receipt,omitempty" doc:"the receipt as stored in the journal"`
	Checkpoint *Checkpoint     `json:"checkpoint,omitempty" doc:"everything below its size is final; the event follows all events below that size"`
	Reason     string          `json:"reason,omitempty" doc:"reason for the end of the stream: shutdown, token_expired, key_ended, behind, unavailable, committee_changed"`

	// Deprecated: use Readings. A node sets this too if the event has exactly one reading.
	Reading *Reading `json:"reading,omitempty" hidden:"true"`
}

// Checkpoint is a size of the journal that the committee has cosigned.
type Checkpoint struct {
	Size      Uint64   `json:"size"`
	Root      string   `json:"root" doc:"base64 of the root hash, as in the note"`
	Cosigners []string `json:"cosigners"`
	Note      string   `json:"note" doc:"the signed note, the same as at /v1/checkpoint"`
}
