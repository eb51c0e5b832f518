package fsm

import (
	"errors"
	"reflect"
	"strconv"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// Leaf kinds: the first byte of every leaf.
const (
	LeafHeader      = 0x01
	LeafCommand     = 0x02
	LeafUndecodable = 0x03
	LeafEra         = proof.LeafEra
	LeafReceipt     = '{'
)

// Receipt kinds.
const (
	KindSettlement = "settlement"
	KindRelease    = "release"
	KindReading    = "reading"
	KindThreshold  = "threshold"
	KindEvidence   = "evidence"
	KindCut        = "cut"

	KindDisbursement = "disbursement"
	KindWithdrawal   = "withdrawal"
	KindPause        = "pause"
	KindPolicy       = proof.KindPolicy
	KindDispute      = "dispute"
	KindFine         = "fine"
	KindRules        = "rules"
	KindNotice       = "notice"
)

// Receipt is a journal leaf that states an effect of the rules.
type Receipt struct {
	Leaf uint64
	Kind string
	// Body is a pointer to one of the receipt types below.
	Body any
	// Refs name the objects that the receipt is about, for the index beside the
	// journal.
	Refs []Ref
}

// Ref names an object by its kind and key.
type Ref struct {
	Kind byte
	Key  string
}

// Kinds of refs. A key is "<market>/<number>".
const (
	RefReading    = 'r'
	RefSettlement = 's'
	// The key of these two is an id in hex.
	RefDisbursement = 'd'
	RefWithdrawal   = 'w'
	// RefReference finds deposits and payouts by the reference of the bank transfer, in the form
	// of treasury.NormalizeReference.
	RefReference = 'b'
	// RefPause finds the pauses of a scope.
	RefPause = 'p'
	// RefMarket finds the changes of a market's row.
	RefMarket = 'm'
	// RefDispute finds the steps of a dispute by "<market>/<number>".
	RefDispute = 'q'
	// RefRejected finds the readings of a meter that closed without their energy being credited.
	RefRejected = 'x'
	// RefProvider finds the suspensions and readmissions of a provider.
	RefProvider = 'v'
	// RefSubject finds notices, and the receipts of the commands of rules 2, by the keys of [Subject].
	RefSubject = 'n'
)

// NumberKey returns the key of a numbered object of a market.
func NumberKey(market string, n uint64) string { return market + "/" + strconv.FormatUint(n, 10) }

// Package proof defines the head of every receipt and the receipt of a committee change,
// because it reads them to verify a policy chain.
type (
	ReceiptHead   = proof.ReceiptHead
	PolicyReceipt = proof.PolicyReceipt
)

// CitedReadings identifies readings by their count and by the RFC 6962 root over their
// identities in order of measuring. The first receipt of a settlement also lists them.
type CitedReadings struct {
	Count uint64           `json:"count"`
	From  uint64           `json:"from" doc:"lowest of their numbers"`
	To    uint64           `json:"to" doc:"highest of their numbers"`
	Root  tlog.Hash        `json:"root" doc:"RFC 6962 root over their identities in order of measuring"`
	List  []SettledReading `json:"list,optional" doc:"in order of measuring; only in the first receipt of a settlement"`
}

// SettledReading is a reading that a settlement covers.
type SettledReading struct {
	Number     uint64   `json:"number"`
	Identity   Identity `json:"identity"`
	Accepted   uint64   `json:"accepted" doc:"bit mask of the oracles that accepted it: 1 is the first of the receipt's oracles, 2 the second, 4 the third"`
	Excluded   uint64   `json:"excluded,optional" doc:"the meter's excluded total from this reading on, if oracles changed it"`
	ExcludedBy uint64   `json:"excluded_by,optional" doc:"bit mask of the oracles that stated this total or a higher one"`
	Reason     string   `json:"reason,optional" doc:"why oracles changed the excluded total: a reason of attest, such as rate"`
}

// SettlementReceipt states a settlement for attested units. Its status is "held" (the
// money is in held accounts), "receivable" (the payer lacks funds; another settlement
// receipt will follow) or "rehearsal" (no money moves).
type SettlementReceipt struct {
	ReceiptHead        `doc:"A settlement for attested units. The status shows where the money is."`
	Market             string        `json:"market"`
	Settlement         uint64        `json:"settlement" doc:"number within the market"`
	Status             string        `json:"status" doc:"held: moved to held accounts; receivable: the payer lacks funds; rehearsal: no money moves" enum:"held,receivable,rehearsal"`
	Meter              string        `json:"meter"`
	Provider           string        `json:"provider"`
	Payer              string        `json:"payer"`
	Readings           CitedReadings `json:"readings"`
	Oracles            []string      `json:"oracles,optional" doc:"the oracles that could vote on the readings"`
	Weights            []uint64      `json:"weights,optional" doc:"the weights of these oracles"`
	Required           uint64        `json:"required,optional" doc:"the weight that had to accept each reading"`
	FromRegister       uint64        `json:"from_register"`
	ToRegister         uint64        `json:"to_register"`
	ExcludedBefore     uint64        `json:"excluded_before,optional" doc:"units of from_register that do not count"`
	ExcludedAfter      uint64        `json:"excluded_after,optional" doc:"units of to_register that do not count"`
	Delta              uint64        `json:"delta" doc:"growth of the register units that count"`
	Decimals           uint8         `json:"decimals"`
	FromMeasuredAt     int64         `json:"from_measured_at"`
	ToMeasuredAt       int64         `json:"to_measured_at"`
	Asset              string        `json:"asset"`
	UnitPrice          uint64        `json:"unit_price"`
	RemainderBefore    uint64        `json:"remainder_before"`
	RemainderAfter     uint64        `json:"remainder_after"`
	Gross              Amount        `json:"gross" doc:"minor units; fee is part of it"`
	FeeBps             uint32        `json:"fee_bps"`
	FeeRemainderBefore uint32        `json:"fee_remainder_before,optional" doc:"in 1/10,000 of a minor unit"`
	FeeRemainderAfter  uint32        `json:"fee_remainder_after,optional"`
	Fee                Amount        `json:"fee"`
	Net                Amount        `json:"net"`
	ReleaseHeight      uint64        `json:"release_height,optional" doc:"height at which the dispute window ends"`
	Restores           uint64        `json:"restores,optional" doc:"the settlement that excluded these units, before a dispute was upheld"`
	Refunded           Amount        `json:"refunded,optional" doc:"part of the gross that the payer need not pay, because a dispute was upheld before"`
	RefundedFee        Amount        `json:"refunded_fee,optional" doc:"part of the fee in it"`
}

// Settlement statuses.
const (
	StatusHeld       = "held"
	StatusReceivable = "receivable"
	StatusRehearsal  = "rehearsal"
)

// ReleaseReceipt states that the dispute window of a settlement is over and its owners
// can use the money.
type ReleaseReceipt struct {
	ReceiptHead `doc:"The dispute window of a settlement is over, and the held amounts are available to their owners."`
	Market      string `json:"market"`
	Settlement  uint64 `json:"settlement"`
	Provider    string `json:"provider"`
	Asset       string `json:"asset"`
	Net         Amount `json:"net"`
	Fee         Amount `json:"fee"`
	Rehearsal   bool   `json:"rehearsal,optional"`
}

// ReadingReceipt states that a reading closed without a settlement.
type ReadingReceipt struct {
	ReceiptHead `doc:"A reading closed without a settlement."`
	Market      string   `json:"market"`
	Number      uint64   `json:"number"`
	Identity    Identity `json:"identity"`
	Meter       string   `json:"meter"`
	Register    uint64   `json:"register"`
	MeasuredAt  int64    `json:"measured_at"`
	// Status is baseline, rejected, quorum_failed or superseded.
	Status   string `json:"status" enum:"baseline,rejected,quorum_failed,superseded"`
	Reason   string `json:"reason,optional"`
	Required uint64 `json:"required,optional" doc:"accepting weight that the quorum needs"`
	Actual   uint64 `json:"actual,optional" doc:"accepting weight that was reached"`
}

// ThresholdReceipt states that a threshold command was executed.
type ThresholdReceipt struct {
	ReceiptHead `doc:"A threshold command was executed."`
	Command     string   `json:"command" doc:"name of the command"`
	Identity    Identity `json:"identity"`
	Signers     []string `json:"signers" doc:"principals whose signatures counted"`
	Facts       []Field  `json:"facts"`
}

// EvidenceReceipt states that an oracle signed two different verdicts on one reading.
type EvidenceReceipt struct {
	ReceiptHead `doc:"An oracle signed two different verdicts on one reading."`
	Market      string `json:"market"`
	Oracle      string `json:"oracle"`
	Number      uint64 `json:"number" doc:"reading number"`
	First       string `json:"first"`
	Second      string `json:"second"`
}

// CutReceipt states the size and root of the journal at a cut, an HMAC of the hash chain
// over all outcomes and, in some receipts, the digest of the state at an earlier cut. The
// chain itself would show outcomes to anybody who can guess the commands.
type CutReceipt struct {
	ReceiptHead  `doc:"The size and root of the journal at a cut, a keyed hash of all outcomes and, in some receipts, the digest of an earlier state."`
	Cut          uint64     `json:"cut"`
	Size         uint64     `json:"size" doc:"leaves under the root"`
	Root         tlog.Hash  `json:"root"`
	OutcomeChain [32]byte   `json:"outcome_chain" doc:"HMAC of the hash chain over all outcomes so far; its key is a secret of the nodes"`
	Digest       *CutDigest `json:"digest" doc:"digest of the state at an earlier cut"`
}

// CutDigest is the digest of the state just before an earlier cut's entry.
type CutDigest struct {
	Cut   uint64   `json:"cut"`
	Value [32]byte `json:"value"`
}

// receiptRow describes one kind of receipt.
type receiptRow struct {
	kind  string
	room  int          // bytes that are allocated at once for its leaf
	body  reflect.Type // a pointer to the receipt's type
	codec *strict.Codec
	empty func() any // a pointer to a zero receipt
}

// receiptTable is the only list of receipt kinds.
var receiptTable = []receiptRow{
	newReceiptRow[SettlementReceipt](KindSettlement, 1_280),
	newReceiptRow[ReleaseReceipt](KindRelease, 0),
	newReceiptRow[ReadingReceipt](KindReading, 0),
	newReceiptRow[ThresholdReceipt](KindThreshold, 0),
	newReceiptRow[EvidenceReceipt](KindEvidence, 0),
	newReceiptRow[CutReceipt](KindCut, 0),
	newReceiptRow[PolicyReceipt](KindPolicy, 0),
	newReceiptRow[DisbursementReceipt](KindDisbursement, 1_024),
	newReceiptRow[WithdrawalReceipt](KindWithdrawal, 0),
	newReceiptRow[PauseReceipt](KindPause, 0),
	newReceiptRow[DisputeReceipt](KindDispute, 1_024),
	newReceiptRow[FineReceipt](KindFine, 0),
	newReceiptRow[RulesReceipt](KindRules, 0),
	newReceiptRow[NoticeReceipt](KindNotice, 0),
}

func newReceiptRow[T any](kind string, room int) receiptRow {
	return receiptRow{kind, room, reflect.TypeFor[*T](), strict.Compile(new(T)), func() any { return new(T) }}
}

// encodeReceipt encodes the body of a receipt as its leaf.
func encodeReceipt(body any) []byte {
	for i := range receiptTable {
		if r := &receiptTable[i]; r.body == reflect.TypeOf(body) {
			return r.codec.Append(make([]byte, 0, r.room), body)
		}
	}
	panic("fsm: a receipt of no known kind")
}

var errReceiptKind = errors.New("leaf is not a receipt of a known kind")

// ParseReceipt decodes a receipt leaf. The body is a pointer to one of the receipt
// types.
func ParseReceipt(leaf []byte) (kind string, body any, err error) {
	for i := range receiptTable {
		if r := &receiptTable[i]; hasKind(leaf, r.kind) {
			body = r.empty()
			return r.kind, body, r.codec.Decode(leaf, body)
		}
	}
	return "", nil, errReceiptKind
}

// ReceiptKind returns the kind of a receipt leaf without decoding it, or "" if no receipt
// begins like this.
func ReceiptKind(leaf []byte) string {
	for i := range receiptTable {
		if kind := receiptTable[i].kind; hasKind(leaf, kind) {
			return kind
		}
	}
	return ""
}

// hasKind checks the kind of a receipt leaf. Every receipt's encoding begins with it.
func hasKind(leaf []byte, kind string) bool {
	prefix := `{"kind":"` + kind + `",`
	return len(leaf) >= len(prefix) && string(leaf[:len(prefix)]) == prefix
}
