package e62c18a4

import (
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// ReceiptHead begins every receipt.
type ReceiptHead struct {
	Kind   string `json:"kind"`
	Entry  uint64 `json:"entry"`
	Height uint64 `json:"height"`
	At     int64  `json:"at"`
}

// SettlementReceipt states a settlement for attested units.
type SettlementReceipt struct {
	ReceiptHead
	Market          string        `json:"market"`
	Settlement      uint64        `json:"settlement"`
	Status          string        `json:"status"`
	Meter           string        `json:"meter"`
	Provider        string        `json:"provider"`
	Payer           string        `json:"payer"`
	Readings        CitedReadings `json:"readings"`
	FromRegister    uint64        `json:"from_register"`
	ToRegister      uint64        `json:"to_register"`
	Delta           uint64        `json:"delta"`
	Decimals        uint8         `json:"decimals"`
	FromMeasuredAt  int64         `json:"from_measured_at"`
	ToMeasuredAt    int64         `json:"to_measured_at"`
	Asset           string        `json:"asset"`
	UnitPrice       uint64        `json:"unit_price"`
	RemainderBefore uint64        `json:"remainder_before"`
	RemainderAfter  uint64        `json:"remainder_after"`
	Gross           strict.Amount `json:"gross"`
	FeeBps          uint32        `json:"fee_bps"`
	Fee             strict.Amount `json:"fee"`
	Net             strict.Amount `json:"net"`
	ReleaseHeight   uint64        `json:"release_height,optional"`
}

// CitedReadings identifies readings by their count and the RFC 6962 root over their identities.
type CitedReadings struct {
	Count uint64    `json:"count"`
	From  uint64    `json:"from"`
	To    uint64    `json:"to"`
	Root  tlog.Hash `json:"root"`
}

// ReleaseReceipt states that the dispute window of a settlement is over.
type ReleaseReceipt struct {
	ReceiptHead
	Market     string        `json:"market"`
	Settlement uint64        `json:"settlement"`
	Provider   string        `json:"provider"`
	Asset      string        `json:"asset"`
	Net        strict.Amount `json:"net"`
	Fee        strict.Amount `json:"fee"`
	Rehearsal  bool          `json:"rehearsal,optional"`
}

// ReadingReceipt states that a reading closed without a settlement.
type ReadingReceipt struct {
	ReceiptHead
	Market     string            `json:"market"`
	Number     uint64            `json:"number"`
	Identity   envelope.Identity `json:"identity"`
	Meter      string            `json:"meter"`
	Register   uint64            `json:"register"`
	MeasuredAt int64             `json:"measured_at"`
	Status     string            `json:"status"`
	Reason     string            `json:"reason,optional"`
	Required   uint64            `json:"required,optional"`
	Actual     uint64            `json:"actual,optional"`
}

// ThresholdReceipt states that a threshold command was executed.
type ThresholdReceipt struct {
	ReceiptHead
	Command  string            `json:"command"`
	Identity envelope.Identity `json:"identity"`
	Signers  []string          `json:"signers"`
	Facts    []Field           `json:"facts"`
}

// Field is one named fact.
type Field struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// EvidenceReceipt states that an oracle signed two different verdicts on one reading.
type EvidenceReceipt struct {
	ReceiptHead
	Market string `json:"market"`
	Oracle string `json:"oracle"`
	Number uint64 `json:"number"`
	First  string `json:"first"`
	Second string `json:"second"`
}

// CutReceipt states the size and root of the journal at a cut, and the hash chain over all outcomes.
type CutReceipt struct {
	ReceiptHead
	Cut          uint64     `json:"cut"`
	Size         uint64     `json:"size"`
	Root         tlog.Hash  `json:"root"`
	OutcomeChain [32]byte   `json:"outcome_chain"`
	Digest       *CutDigest `json:"digest"`
}

// CutDigest is the digest of the state at an earlier cut.
type CutDigest struct {
	Cut   uint64   `json:"cut"`
	Value [32]byte `json:"value"`
}

// PolicyReceipt states a step of a change of the committee.
type PolicyReceipt struct {
	ReceiptHead
	Change     uint64       `json:"change"`
	Standing   string       `json:"standing"`
	Old        string       `json:"old"`
	New        string       `json:"new"`
	Decided    uint64       `json:"decided"`
	Previous   [32]byte     `json:"previous"`
	Policy     [32]byte     `json:"policy"`
	Cosigners  uint32       `json:"cosigners"`
	Nodes      []PolicyNode `json:"nodes"`
	Transition *Transition  `json:"transition"`
}

// PolicyNode is a node of the committee.
type PolicyNode struct {
	Seat        uint8    `json:"seat"`
	Node        string   `json:"node"`
	NodeKey     [32]byte `json:"node_key"`
	CosignerKey [32]byte `json:"cosigner_key"`
	PeerAddress string   `json:"peer_address"`
	APIAddress  string   `json:"api_address"`
}

// Transition is the checkpoint that both committees cosigned.
type Transition struct {
	Cut  uint64    `json:"cut"`
	Size uint64    `json:"size"`
	Root tlog.Hash `json:"root"`
}

// DisbursementReceipt states a step of a disbursement.
type DisbursementReceipt struct {
	ReceiptHead
	Disbursement   envelope.Identity `json:"disbursement"`
	Step           uint64            `json:"step"`
	Action         string            `json:"action"`
	From           string            `json:"from,optional"`
	Status         string            `json:"status"`
	By             string            `json:"by,optional"`
	Proposer       string            `json:"proposer"`
	Title          string            `json:"title"`
	Content        [32]byte          `json:"content"`
	Destination    string            `json:"destination"`
	Asset          string            `json:"asset"`
	Amount         strict.Amount     `json:"amount"`
	TreasuryHeight uint64            `json:"treasury_height"`
	Due            uint64            `json:"due,optional"`
	Error          string            `json:"error,optional"`
	Ending         string            `json:"ending,optional"`
	Legs           []ReceiptLeg      `json:"legs,optional"`
	Facts          []Field           `json:"facts,optional"`
}

// ReceiptLeg is one transfer.
type ReceiptLeg struct {
	From   string        `json:"from"`
	To     string        `json:"to"`
	Amount strict.Amount `json:"amount"`
}

// WithdrawalReceipt states a step of a withdrawal.
type WithdrawalReceipt struct {
	ReceiptHead
	Withdrawal envelope.Identity `json:"withdrawal"`
	Step       uint64            `json:"step"`
	Action     string            `json:"action"`
	State      string            `json:"state"`
	By         string            `json:"by,optional"`
	Account    string            `json:"account"`
	Asset      string            `json:"asset"`
	Amount     strict.Amount     `json:"amount"`
	Payee      string            `json:"payee"`
	Reference  string            `json:"reference,optional"`
	Legs       []ReceiptLeg      `json:"legs,optional"`
}

// PauseReceipt states that a principal paused outflows.
type PauseReceipt struct {
	ReceiptHead
	Identity       envelope.Identity `json:"identity"`
	Scope          string            `json:"scope"`
	By             string            `json:"by"`
	Reason         string            `json:"reason"`
	TreasuryHeight uint64            `json:"treasury_height"`
}
