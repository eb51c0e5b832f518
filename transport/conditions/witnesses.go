package conditions

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/tallyvault/tallyvault/cluster/witness"
)

// WitnessDelay is how long an outside witness may fail. Single failures are usual when another node takes over.
const WitnessDelay = 5 * time.Second

// failingWitnesses returns the witnesses that have failed for a while.
func (s *Sight) failingWitnesses() (failing []witness.Status) {
	for _, w := range s.Witnesses {
		if w.Failure != nil && s.Clock.Sub(w.Since) >= WitnessDelay {
			failing = append(failing, w)
		}
	}
	return failing
}

func (s *Sight) failingSince(w witness.Status) int64 {
	return s.ms() - s.Clock.Sub(w.Since).Milliseconds()
}

// hasOtherHistory reports whether a witness has cosigned a checkpoint that this node's journal does not have. A
// longer journal counts only if no peer has it either.
func (s *Sight) hasOtherHistory(w witness.Status) bool {
	refusal, refused := errors.AsType[*witness.Refusal](w.Failure)
	if !refused || refusal.Status != http.StatusConflict {
		return refused && refusal.Status == http.StatusUnprocessableEntity
	}
	return s.Status.Leader != "" && s.Status.Lag == 0 && refusal.Size > s.TreeSize()
}

func (s *Sight) silentWitnesses() (found []Finding) {
	for _, w := range s.failingWitnesses() {
		if !s.hasOtherHistory(w) {
			found = append(found, Finding{Object: w.KeyName, Since: s.failingSince(w), Sentence: fmt.Sprintf(
				"The witness %s does not cosign for %s: %v.", w.KeyName, s.Node, w.Failure)})
		}
	}
	return found
}

func (s *Sight) contradictingWitnesses() (found []Finding) {
	for _, w := range s.failingWitnesses() {
		if s.hasOtherHistory(w) {
			found = append(found, Finding{Object: w.KeyName, Since: s.failingSince(w), Sentence: fmt.Sprintf(
				"The witness %s contradicts %s: %v. Either a node has signed a second history, or the witness lies.", w.KeyName, s.Node, w.Failure)})
		}
	}
	return found
}

func (s *Sight) delayedReceipts() []Finding {
	required, failing := s.Witnessing().Required, s.failingWitnesses()
	working := len(s.Witnesses) - len(failing)
	if working >= required || len(failing) == 0 {
		return nil
	}
	return []Finding{{Object: Committee, Since: s.failingSince(failing[0]), Sentence: fmt.Sprintf(
		"%s serves no new receipts: %d of %d outside witnesses cosign, and the committee requires %d. Commands and payments go on.",
		s.Node, working, len(s.Witnesses), required)}}
}
