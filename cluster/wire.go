package cluster

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm"
)

// Calls between nodes over the peer port. Small documents are JSON; commands and their
// answers, leaves and outcome records are binary.
const (
	pathStatement   = "/statement"   // POST: a signed clock reading for a tick
	pathCosignature = "/cosignature" // GET: this node's cosignature on a size; waits until there is one
	pathCheckpoint  = "/checkpoint"  // PUT: a published checkpoint note
	pathSubmit      = "/submit"      // POST: commands for the leader
	pathStatus      = "/status"      // GET: this node's status; with every_ms, a stream of them
	pathReadIndex   = "/readindex"   // GET: the entry that a read must wait for
	pathLeaves      = "/leaves"      // GET: a range of leaves
	pathOutcomes    = "/outcomes"    // GET: a range of outcome records
	pathContinues   = "/continues"   // GET: a proof that a tree continues another
	pathPlace       = "/place"       // GET: the number of leaves after an entry of Raft's log
	pathStart       = "/start"       // POST: whether a node with an empty log may take part
	pathSigned      = "/signed"      // GET: the newest cosignature of the caller that this node knows
	pathMembers     = "/members"     // GET: the member list; former members may read it too
	pathWitnessed   = "/witnessed"   // GET: the cosignatures of outside witnesses; waits until they change
)

// Limits of a call.
const (
	maxSubmit      = 1_024    // commands in one call
	maxSubmitBytes = 8 << 20  // of their frames
	maxNoteBytes   = 64 << 10 // of a checkpoint note
	maxSmallBytes  = 64 << 10 // of a JSON document
	maxRangeBytes  = 4 << 20  // of records in one answer, not counting the last one
	// maxMembersBytes has room for all 256 seats with the longest addresses, and for the notes of all witnesses.
	maxMembersBytes = 1 << 20
)

// A statementRequest requests a signed clock reading.
type statementRequest struct {
	Cluster string `json:"cluster"`
	Era     string `json:"era"`
	Tick    uint64 `json:"tick"`
	// Compare requests only the time that the node knows. Tick is 0 then, so releases before 1.4.0 refuse and sign nothing.
	Compare bool `json:"compare,omitempty"`
}

type statementAnswer struct {
	At    int64  `json:"at"`
	Rules uint32 `json:"rules"` // the newest that the node knows
	Sig   []byte `json:"sig"`
	// Doubt reports that the node doubts the clock that it states. It is neither signed nor logged.
	Doubt bool `json:"doubt,omitempty"`
	// Known is the only answer to Compare: the time that the node knows, in unix ms, if it has stayed up.
	Known int64 `json:"known,omitempty"`
}

// A cosignatureAnswer is a node's newest cosignature, on at least the requested size.
type cosignatureAnswer struct {
	Size uint64 `json:"size"`
	Root []byte `json:"root"`
	Line string `json:"line"`
}

// A continuesAnswer proves that one tree of the journal continues another.
type continuesAnswer struct {
	Path []tlog.Hash `json:"path"`
}

type placeAnswer struct {
	Size uint64 `json:"size"`
	Term uint64 `json:"term"`
}

type readIndexAnswer struct {
	Entry uint64 `json:"entry"`
}

// answerKind is the first byte of the answer to one command.
type answerKind = uint8

const (
	answerOutcome     answerKind = 1 // an outcome record
	answerRefusal     answerKind = 2 // a refusal on admission, JSON
	answerUnavailable answerKind = 3 // retry after u32 ms, then the reason
	answerUnknown     answerKind = 4 // empty
	answerLimited     answerKind = 5 // over a rate limit, JSON
)

// writeAnswers encodes answers in order: kind, u32 length, content.
func writeAnswers(w io.Writer, answers []Answer) error {
	for _, a := range answers {
		kind, content, err := encodeAnswer(a)
		if err != nil {
			return err
		}
		if _, err := w.Write([]byte{kind}); err != nil {
			return err
		}
		if err := writeRecord(w, content); err != nil {
			return err
		}
	}
	return nil
}

func encodeAnswer(a Answer) (answerKind, []byte, error) {
	switch {
	case a.Outcome != nil:
		return answerOutcome, a.Outcome.Record(), nil
	case a.Refusal != nil:
		content, err := json.Marshal(a.Refusal)
		return answerRefusal, content, err
	}
	if u, ok := errors.AsType[*Unavailable](a.Err); ok {
		content := binary.BigEndian.AppendUint32(nil, uint32(u.RetryAfter.Milliseconds()))
		return answerUnavailable, append(content, u.Reason...), nil
	}
	if exceeded, ok := errors.AsType[*ratelimit.Exceeded](a.Err); ok {
		content, err := json.Marshal(exceeded)
		return answerLimited, content, err
	}
	return answerUnknown, nil, nil
}

// readAnswers reads exactly one answer for each command.
func readAnswers(r io.Reader, commands []*fsm.Command) ([]Answer, error) {
	answers := make([]Answer, len(commands))
	for i, c := range commands {
		var err error
		if answers[i], err = readAnswer(r, c.Identity()); err != nil {
			return nil, fmt.Errorf("read answer %d: %w", i+1, err)
		}
	}
	return answers, nil
}

func readAnswer(r io.Reader, id fsm.Identity) (Answer, error) {
	a := Answer{ID: id}
	var kind [1]byte
	if _, err := io.ReadFull(r, kind[:]); err != nil {
		return a, err
	}
	content, err := readRecord(r)
	if err != nil {
		return a, err
	}
	switch kind[0] {
	case answerOutcome:
		o, err := fsm.ParseOutcome(content)
		if err != nil {
			return a, err
		}
		if o.ID != id {
			return a, fmt.Errorf("outcome of command %s instead of %s", o.ID, id)
		}
		a.Outcome = o
	case answerRefusal:
		a.Refusal = new(fsm.Refusal)
		if err := json.Unmarshal(content, a.Refusal); err != nil {
			return a, err
		}
		if !a.Refusal.Code.Known() {
			return a, fmt.Errorf("unknown refusal code %q", a.Refusal.Code)
		}
	case answerUnavailable:
		in := cryptobyte.String(content)
		var ms uint32
		if !in.ReadUint32(&ms) {
			return a, errors.New("the answer is truncated")
		}
		a.Err = &Unavailable{Reason: string(in), RetryAfter: time.Duration(ms) * time.Millisecond}
	case answerLimited:
		exceeded := new(ratelimit.Exceeded)
		if err := json.Unmarshal(content, exceeded); err != nil {
			return a, err
		}
		a.Err = exceeded
	case answerUnknown:
		a.Err = &UnknownOutcome{ID: id}
	default:
		return a, fmt.Errorf("unknown kind of answer %d", kind[0])
	}
	return a, nil
}

// A record is sent as its length in four bytes, followed by its bytes.

func writeRecord(w io.Writer, record []byte) error {
	var length [4]byte
	binary.BigEndian.PutUint32(length[:], uint32(len(record)))
	if _, err := w.Write(length[:]); err != nil {
		return err
	}
	_, err := w.Write(record)
	return err
}

// readRecord returns io.EOF only if there are no more records.
func readRecord(r io.Reader) ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > journal.MaxRecord {
		return nil, fmt.Errorf("record of %d bytes, more than %d", n, journal.MaxRecord)
	}
	record := make([]byte, n)
	if _, err := io.ReadFull(r, record); err != nil {
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return nil, fmt.Errorf("record is cut short: %w", err)
	}
	return record, nil
}
