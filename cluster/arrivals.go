package cluster

import (
	"fmt"
	"sort"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// An arrivalReader finds accepted readings while somebody reads the leaves of the journal in order. Each logged
// command has one outcome, in the same order.
type arrivalReader struct {
	journal *journal.Journal
	ordinal uint64 // of the next command
	leaf    uint64 // of that command, or a lower one
	found   bool   // whether there is a next command
}

// newArrivalReader returns a reader for the commands from a leaf on.
func newArrivalReader(j *journal.Journal, leaf uint64) (*arrivalReader, error) {
	var failed error
	count := j.OutcomeCount()
	a := &arrivalReader{journal: j}
	a.ordinal = uint64(sort.Search(int(count), func(i int) bool {
		o, err := outcomeAt(j, uint64(i))
		if err != nil || o == nil {
			failed = err
			return true
		}
		return o.Leaf >= leaf
	}))
	if failed != nil || a.ordinal == count {
		return a, failed
	}
	o, err := outcomeAt(j, a.ordinal)
	if err == nil && o != nil {
		a.leaf, a.found = o.Leaf, true
	}
	return a, err
}

// add adds the accepted readings of the next leaf to the index.
func (a *arrivalReader) add(w *statements.Writer, i uint64, leaf []byte) error {
	if !a.found || i < a.leaf || len(leaf) == 0 || leaf[0] != fsm.LeafCommand {
		return nil
	}
	ordinal := a.ordinal
	a.ordinal++
	if t := fsm.FrameType(leaf[1:]); t != fsm.TypeSubmitReading && t != fsm.TypeSubmitReadings {
		return nil
	}
	o, err := outcomeAt(a.journal, ordinal)
	if err != nil {
		return err
	}
	if o == nil || o.Leaf != i {
		return fmt.Errorf("outcome %d is not that of the command in leaf %d", ordinal, i)
	}
	c, err := fsm.ParseFrame(leaf[1:])
	if err != nil {
		return fmt.Errorf("leaf %d, a command: %w", i, err)
	}
	accepted := c.AcceptedReadings(o)
	readings := make([]oracle.SubmitReading, len(accepted))
	for n, r := range accepted {
		readings[n] = r.SubmitReading
	}
	return w.Arrive(o.Height, o.At, readings)
}
