package cluster

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/fsm"
)

// statusNotLeader is the answer to a call that only a leader can serve.
const statusNotLeader = http.StatusMisdirectedRequest

// statusUnreadable is the answer to forwarded commands of which the leader has logged none,
// because it cannot read them all. The sender may run a newer version.
const statusUnreadable = http.StatusUnprocessableEntity

// maxReceiving limits the commands that this node holds for one member, in bytes of their calls. More calls wait, so
// that a member with many or slow ones delays only itself.
const maxReceiving = 4 * (maxSubmitBytes + 4*maxSubmit)

// maxPoll limits how long a peer may wait for this node's cosignature, or for those of witnesses.
const maxPoll = 5 * time.Second

// servedBeforeRaft are the calls that a node serves before it takes part. They include its records, because nodes that
// start together may need different segments from each other.
var servedBeforeRaft = []string{pathStart, pathSigned, pathMembers, pathStatus, pathLeaves, pathOutcomes}

// peerHandler serves the calls of peers. The peer port has authenticated the caller
// before any byte of a request is read.
func (n *Node) peerHandler() http.Handler {
	mux := http.NewServeMux()
	handle := func(method, path string, limit int64, serve func(http.ResponseWriter, *http.Request) error) {
		mux.HandleFunc(method+" "+path, func(w http.ResponseWriter, r *http.Request) {
			if caller := peer.Caller(r.Context()); path != pathMembers && !n.members.mayCall(caller) {
				http.Error(w, "node "+caller+" is no longer a member", n.members.refusalStatus())
				return
			}
			if n.raft.Load() == nil && !slices.Contains(servedBeforeRaft, path) {
				http.Error(w, "this node does not take part yet", http.StatusServiceUnavailable)
				return
			}
			done, err := n.shareOf(r).awaitTurn(r.Context(), path)
			if err != nil {
				return // the caller has given up
			}
			defer done()
			r.Body = http.MaxBytesReader(w, r.Body, limit)
			if err := serve(w, r); err != nil && r.Context().Err() == nil { // otherwise the caller has gone
				status, text := http.StatusBadRequest, err.Error()
				if refused, ok := errors.AsType[*callError](err); ok {
					status, text = refused.status, refused.text
				}
				n.config.Logger.Debug("refused a peer's call", "peer", peer.Caller(r.Context()), "path", path, "error", err)
				http.Error(w, text, status)
			}
		})
	}
	handle(http.MethodPost, pathStatement, maxSmallBytes, n.serveStatement)
	handle(http.MethodGet, pathCosignature, 0, n.serveCosignature)
	handle(http.MethodPut, pathCheckpoint, maxNoteBytes, n.serveCheckpoint)
	handle(http.MethodPost, pathSubmit, maxSubmitBytes+4*maxSubmit, n.serveSubmit)
	handle(http.MethodGet, pathStatus, 0, n.serveStatus)
	handle(http.MethodGet, pathReadIndex, 0, n.serveReadIndex)
	handle(http.MethodGet, pathLeaves, 0, n.serveLeaves)
	handle(http.MethodGet, pathOutcomes, 0, n.serveOutcomes)
	handle(http.MethodGet, pathContinues, 0, n.serveContinues)
	handle(http.MethodGet, pathPlace, 0, n.servePlace)
	handle(http.MethodGet, pathMembers, 0, n.serveMembers)
	handle(http.MethodPost, pathStart, maxSmallBytes, n.serveStart)
	handle(http.MethodGet, pathSigned, maxSmallBytes, n.serveSigned)
	handle(http.MethodGet, pathWitnessed, 0, n.serveWitnessed)
	return mux
}

func writeJSON(w http.ResponseWriter, v any) error {
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(v)
}

func (n *Node) serveStatement(w http.ResponseWriter, r *http.Request) error {
	var q statementRequest
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	a, err := n.clocks.answerRequest(n.View(), q)
	if err != nil {
		return err
	}
	return writeJSON(w, a)
}

func (n *Node) serveCosignature(w http.ResponseWriter, r *http.Request) error {
	size, err := strconv.ParseUint(r.FormValue("size"), 10, 64)
	if err != nil {
		return fmt.Errorf("size: %w", err)
	}
	ms, err := strconv.ParseUint(r.FormValue("wait_ms"), 10, 16)
	if err != nil {
		return fmt.Errorf("wait_ms: %w", err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), min(time.Duration(ms)*time.Millisecond, maxPoll))
	defer cancel()
	o, err := n.finality.awaitCosignature(ctx, size)
	if err != nil {
		return &callError{http.StatusNotFound, "not signed yet"}
	}
	return writeJSON(w, cosignatureAnswer{
		Size: o.checkpoint.Size, Root: o.checkpoint.Root[:], Line: o.cosignature.Line(),
	})
}

// serveCheckpoint accepts a checkpoint note that a leader has assembled. The policy
// decides whether it is valid, not the sender.
func (n *Node) serveCheckpoint(w http.ResponseWriter, r *http.Request) error {
	note, err := io.ReadAll(r.Body)
	if err != nil {
		return fmt.Errorf("read the note: %w", err)
	}
	n.finality.findContradictions(note)
	published, err := n.finality.verifyNote(note)
	if err != nil {
		return err
	}
	if err := n.finality.publish(published); err != nil {
		n.fail(err)
		return &callError{http.StatusInternalServerError, "the checkpoint cannot be published here"}
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (n *Node) serveMembers(w http.ResponseWriter, _ *http.Request) error {
	return writeJSON(w, n.members.file())
}

// serveSubmit accepts commands that another node forwards.
func (n *Node) serveSubmit(w http.ResponseWriter, r *http.Request) error {
	l := n.activeLeadership()
	if l == nil || n.draining.Load() {
		return &callError{statusNotLeader, "this node accepts no commands now"}
	}
	release, err := n.reserve(r)
	if err != nil {
		return err
	}
	defer release()
	commands, err := receiveCommands(r.Body)
	if err != nil {
		return &callError{statusUnreadable, err.Error()}
	}
	answers := n.submitAsLeader(r.Context(), l, commands)
	out := bufio.NewWriter(w)
	if err := writeAnswers(out, answers); err != nil {
		return err
	}
	return out.Flush()
}

// reserve waits until there is room for a call with commands, after earlier calls of the same member.
func (n *Node) reserve(r *http.Request) (release func(), err error) {
	length := r.ContentLength
	if length < 0 || length > maxReceiving/4 {
		length = maxReceiving / 4 // the longest that is read
	}
	room := n.shareOf(r).receiving
	if err := room.Acquire(r.Context(), length); err != nil {
		return nil, err
	}
	return func() { room.Release(length) }, nil
}

// receiveCommands reads a whole call first. Otherwise a call that announces a long command and then waits would hold more
// memory than it has reserved.
func receiveCommands(body io.Reader) ([]*fsm.Command, error) {
	call, err := io.ReadAll(body)
	if err != nil {
		return nil, fmt.Errorf("read the commands: %w", err)
	}
	return readCommands(bytes.NewReader(call))
}

func readCommands(in io.Reader) ([]*fsm.Command, error) {
	var commands []*fsm.Command
	for {
		frame, err := readRecord(in)
		if errors.Is(err, io.EOF) {
			return commands, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read command %d: %w", len(commands)+1, err)
		}
		if len(commands) == maxSubmit {
			return nil, fmt.Errorf("more than %d commands", maxSubmit)
		}
		c, err := fsm.ParseFrame(frame)
		if err != nil {
			return nil, fmt.Errorf("command %d: %w", len(commands)+1, err)
		}
		commands = append(commands, c)
	}
}

func (n *Node) serveReadIndex(w http.ResponseWriter, r *http.Request) error {
	linearizable, err := strconv.ParseBool(r.FormValue("linearizable"))
	if err != nil {
		return fmt.Errorf("linearizable: %w", err)
	}
	l := n.activeLeadership()
	if l == nil {
		return &callError{statusNotLeader, "this node does not lead"}
	}
	// A caller in this term confirms the leader for its own read. In a committee of three, no further message is needed.
	var known []string
	if r.FormValue("term") == number(l.term) {
		known = append(known, peer.Caller(r.Context()))
	}
	entry, err := l.readIndex(r.Context(), linearizable, known...)
	if err != nil {
		return &callError{http.StatusServiceUnavailable, err.Error()}
	}
	return writeJSON(w, readIndexAnswer{entry})
}

func (n *Node) serveLeaves(w http.ResponseWriter, r *http.Request) error {
	return serveRange(w, r, n.journal.Size(), n.journal.Leaves)
}

func (n *Node) serveOutcomes(w http.ResponseWriter, r *http.Request) error {
	return serveRange(w, r, n.journal.OutcomeCount(), n.journal.Outcomes)
}

func (n *Node) serveContinues(w http.ResponseWriter, r *http.Request) error {
	size, err := strconv.ParseUint(r.FormValue("size"), 10, 64)
	if err != nil {
		return fmt.Errorf("size: %w", err)
	}
	old, err := strconv.ParseUint(r.FormValue("old"), 10, 64)
	if err != nil {
		return fmt.Errorf("old: %w", err)
	}
	path, err := n.journal.ProvenTree().ProveTree(size, old)
	if err != nil {
		return err
	}
	return writeJSON(w, continuesAnswer{path})
}

// errStopReading ends a walk over records early.
var errStopReading = errors.New("stop reading")

// serveRange writes records [from, to) as far as they exist and fit into an answer.
func serveRange(w http.ResponseWriter, r *http.Request, count uint64, each func(from, to uint64, fn func(uint64, []byte) error) error) error {
	from, err := strconv.ParseUint(r.FormValue("from"), 10, 64)
	if err != nil {
		return fmt.Errorf("from: %w", err)
	}
	to, err := strconv.ParseUint(r.FormValue("to"), 10, 64)
	if err != nil {
		return fmt.Errorf("to: %w", err)
	}
	if to = min(to, count); from >= to {
		return nil
	}
	out, written := bufio.NewWriterSize(w, 1<<16), 0
	err = each(from, to, func(_ uint64, record []byte) error {
		if written >= maxRangeBytes {
			return errStopReading
		}
		written += len(record)
		return writeRecord(out, record)
	})
	if err != nil && !errors.Is(err, errStopReading) {
		return err
	}
	return out.Flush()
}

// Limits of each member's calls in a second. More calls wait, so a hostile member delays only itself.
const (
	// commandCallsPerSecond applies to forwarded commands and to read indexes: an honest member makes one for each request
	// of its users, and so many only if it is very busy.
	commandCallsPerSecond = 10_000
	// otherCallsPerSecond applies to all others together, which cost signatures, proofs, or up to 4 MB read from disk. An
	// honest member makes about ten in a second. One that is behind makes one after the other, and may read 200 MB.
	otherCallsPerSecond = 50
)

// maxOtherCalls limits the other calls of a member that are served at a time. Each may hold a record, a document or a
// packer until the member reads it. An honest member has about twenty.
const maxOtherCalls = 64

// A memberShare is what the calls of one member may use.
type memberShare struct {
	commands, others *rate.Limiter
	receiving        *semaphore.Weighted                // bytes of calls with commands
	serving          *semaphore.Weighted                // other calls
	endStream        atomic.Pointer[context.CancelFunc] // of its newest stream of statuses
}

// shareOf returns the share of the member that has made a call.
func (n *Node) shareOf(r *http.Request) *memberShare {
	member := peer.Caller(r.Context())
	value, known := n.shares.Load(member)
	if !known {
		value, _ = n.shares.LoadOrStore(member, &memberShare{
			commands:  rate.NewLimiter(commandCallsPerSecond, commandCallsPerSecond),
			others:    rate.NewLimiter(otherCallsPerSecond, 4*otherCallsPerSecond),
			receiving: semaphore.NewWeighted(maxReceiving),
			serving:   semaphore.NewWeighted(maxOtherCalls),
		})
	}
	return value.(*memberShare)
}

// awaitTurn waits until the member may make a call. The caller calls done when it has served it.
func (s *memberShare) awaitTurn(ctx context.Context, path string) (done func(), err error) {
	if path == pathSubmit || path == pathReadIndex {
		return func() {}, s.commands.Wait(ctx)
	}
	if err := s.others.Wait(ctx); err != nil {
		return nil, err
	}
	if err := s.serving.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	return func() { s.serving.Release(1) }, nil
}
