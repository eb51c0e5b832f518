package notify

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// An Event is the body of a message of a [Feed]. docs/api.md#webhooks describes it for its receivers.
type Event struct {
	ID        string    `json:"id"`
	Type      string    `json:"type"`
	Timestamp time.Time `json:"timestamp"`
	Data      Data      `json:"data"`
}

// Data names the object of an event, and proves the decision that caused it.
type Data struct {
	Cluster string          `json:"cluster"`
	Object  string          `json:"object"`
	Claim   string          `json:"claim,omitempty"`
	Leaf    api.Uint64      `json:"leaf"`
	Receipt json.RawMessage `json:"receipt,omitempty"`
	Proof   string          `json:"proof,omitempty"`
}

// Rewound is the event type that reports a recovery. It invalidates all delivered events from its leaf on.
const Rewound = "journal.rewound"

// Types lists the types of the events that a receipt can cause.
var Types = strings.Fields(`settlement.held settlement.receivable settlement.rehearsal settlement.released
	payment.draft payment.voting payment.queued payment.timelocked payment.executed payment.finalized
	payment.rolled_back payment.rejected payment.cancelled payment.expired
	withdrawal.requested withdrawal.sent withdrawal.unknown withdrawal.failed withdrawal.paid withdrawal.recalled
	dispute.open dispute.agreed dispute.upheld dispute.dismissed
	claim.settled claim.contested claim.decided claim.sent claim.paid claim.failed claim.returned
	claim.corrected claim.repaid claim.correction_dropped`)

// streamKinds are the events of a node that a feed reads.
var streamKinds = []string{fsm.KindSettlement, fsm.KindRelease, fsm.KindDisbursement, fsm.KindWithdrawal, fsm.KindDispute, fsm.KindThreshold, api.EventCheckpoint}

// Selects reports whether a list of types and of their first words selects a type. An empty list selects all.
func Selects(only []string, eventType string) bool {
	group, _, _ := strings.Cut(eventType, ".")
	return eventType != "" && (len(only) == 0 || slices.Contains(only, eventType) || slices.Contains(only, group))
}

// A change is what a receipt means for its own object, and for a claim if it belongs to one.
type change struct{ object, ownType, claimType string }

// The events of a claim for each status of a dispute, and of a correction.
var (
	disputeEvents    = map[string]string{fsm.DisputeOpen: "claim.contested", fsm.DisputeUpheld: "claim.decided", fsm.DisputeDismissed: "claim.decided"}
	correctionEvents = map[string]string{fsm.DisputeOpen: "claim.corrected", fsm.DisputeUpheld: "claim.repaid", fsm.DisputeDismissed: "claim.correction_dropped"}
)

// changeOf returns zero for a receipt that causes no event, such as that of a vote.
func changeOf(body any) change {
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		return change{"settlement/" + fsm.NumberKey(r.Market, r.Settlement), "settlement." + r.Status, "claim.settled"}
	case *fsm.ReleaseReceipt:
		return change{"settlement/" + fsm.NumberKey(r.Market, r.Settlement), "settlement.released", ""}
	case *fsm.DisbursementReceipt:
		if r.From != r.Status {
			return change{r.Disbursement.String(), "payment." + r.Status, ""}
		}
	case *fsm.WithdrawalReceipt:
		claimType := ""
		if strings.HasPrefix(r.Account, string(treasury.Provider(""))) {
			claimType = map[string]string{"sent": "claim.sent", "paid": "claim.paid", "failed": "claim.failed"}[r.State]
		}
		return change{r.Withdrawal.String(), "withdrawal." + r.State, claimType}
	case *fsm.DisputeReceipt:
		claimType := disputeEvents[r.Status]
		if r.IsCorrection() {
			claimType = correctionEvents[r.Status]
		}
		return change{"dispute/" + fsm.NumberKey(r.Market, r.Dispute), "dispute." + r.Status, claimType}
	case *fsm.ThresholdReceipt:
		if _, _, returns := claim.ReturnIn(0, r); returns {
			return change{claimType: "claim.returned"}
		}
	}
	return change{}
}

// eventID is the same for every reader and in every run. The number of a leaf is not enough: a recovery can use it again.
func eventID(leaf uint64, eventType string, cause []byte) string {
	sum := sha256.Sum256(append([]byte(eventType+"\n"), cause...))
	return fmt.Sprintf("evt_%d_%s", leaf, hex.EncodeToString(sum[:8]))
}

func (e Event) message() (Message, error) {
	body, err := json.Marshal(e)
	return Message{ID: e.ID, Title: e.Type + " " + e.ID, Body: append(body, '\n'), Env: []string{
		"EVENT=" + e.Type, "EVENT_ID=" + e.ID, "OBJECT=" + e.Data.Object, "CLAIM=" + e.Data.Claim, fmt.Sprint("LEAF=", uint64(e.Data.Leaf)),
	}}, err
}
