package proof

import (
	"crypto/sha256"

	"golang.org/x/mod/sumdb/tlog"
)

// Standings of a change of policy, as its receipts state them.
const (
	PolicyPending    = "pending"
	PolicyEffective  = "effective"
	PolicyCancelled  = "cancelled"
	PolicySuperseded = "superseded"
)

// KindPolicy is the kind of a policy receipt.
const KindPolicy = "policy"

// ReceiptHead is the beginning of every receipt.
type ReceiptHead struct {
	Kind   string `json:"kind"`
	Entry  uint64 `json:"entry" doc:"number of the log entry"`
	Height uint64 `json:"height" doc:"replicated height"`
	At     int64  `json:"at" doc:"replicated time, unix ms"`
	// Salt is derived from a secret of the cluster and differs in every receipt. The
	// hash of every leaf is public. Without the salt, anybody could find the content of
	// a receipt by trying out its few unknown fields.
	Salt [16]byte `json:"salt" doc:"secret bytes; without them, the content could be guessed from the public hash of the leaf"`
}

// Head returns the head of any receipt, because all receipts embed it.
func (h ReceiptHead) Head() ReceiptHead { return h }

// PolicyReceipt is the journal leaf that states one step of a committee change. It has
// the hash of the policy before the change, and the policy that follows in full.
type PolicyReceipt struct {
	ReceiptHead `doc:"One step of a change of the committee, with the policy that follows."`
	// Change counts changes from 1. Each change has one pending receipt, and at most
	// one more, which ends it.
	Change   uint64 `json:"change" doc:"counts changes from 1"`
	Standing string `json:"standing" enum:"pending,effective,cancelled,superseded"`
	Old      string `json:"old" doc:"the nodes that leave, separated by commas"`
	New      string `json:"new" doc:"the nodes that join, separated by commas"`
	// Decided is the leaf of the change's pending receipt.
	Decided uint64 `json:"decided" doc:"leaf of the change's pending receipt"`
	// Previous is the hash of the policy at the time of the decision. Policy is the
	// hash of the policy that follows; see Policy.Hash.
	Previous  [32]byte     `json:"previous" doc:"hash of the policy when the change was decided"`
	Policy    [32]byte     `json:"policy" doc:"hash of the policy that follows"`
	Cosigners uint32       `json:"cosigners"`
	Nodes     []PolicyNode `json:"nodes"`
	// Transition is set if the change takes effect.
	Transition *Transition `json:"transition" doc:"the checkpoint that both committees cosigned, when the change takes effect"`
}

// PolicyNode is a node of the committee, in order of seats.
type PolicyNode struct {
	Seat        uint8    `json:"seat"`
	Node        string   `json:"node"`
	NodeKey     [32]byte `json:"node_key"`
	CosignerKey [32]byte `json:"cosigner_key"`
	RecoveryKey [32]byte `json:"recovery_key" doc:"signs the file of a new era and nothing else"`
	PeerAddress string   `json:"peer_address"`
	APIAddress  string   `json:"api_address"`
}

// Transition is the checkpoint that both committees cosigned.
type Transition struct {
	Cut  uint64    `json:"cut"`
	Size uint64    `json:"size"`
	Root tlog.Hash `json:"root"`
}

// Hash returns SHA-256 of the policy's text.
func (p Policy) Hash() [32]byte { return sha256.Sum256(p.Format()) }
