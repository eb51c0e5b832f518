package transport

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// eventTimes are the time limits of a stream of events.
type eventTimes struct {
	heartbeat time.Duration // the longest time without output
	behind    time.Duration // how long a stream waits for this node to reach the reader's position
}

var defaultEventTimes = eventTimes{heartbeat: 10 * time.Second, behind: maxWait}

const eventsDescription = `The stream sends the contents of the journal in order, as server-sent events, and reports which part of the journal is final.
The id of an event is the number of its journal leaf. It is the same on every node and after every restart, ` +
	`so a reader can continue at any node with Last-Event-ID (or after=). Without either, the stream starts with the next new event; after=0 starts at the beginning of the journal.

A checkpoint event states that everything below its size is final. It follows all events below that size and also comes once at the ` +
	`beginning of a stream. The filters for market, meter and provider do not apply to it. Its id is the last leaf that the stream has passed.
After at most 10 seconds without an event, the stream sends its position as an id without data, which clients do not treat as an event.
The last event is end, with a reason. A reader that does not read for a minute, or stays below 16 kbit/s, is disconnected without it, ` +
	`and can continue after the last complete event.

A submit_readings of which some readings were refused gives reading_accepted, and its outcome lists the refusals. ` +
	`A stream that selects outcome and not reading_accepted gets it as outcome.

The stream omits events that the caller may not read. A stream ends when its token expires.`

func (srv *Server) eventRoutes() {
	parameter := func(name, in, doc string) *huma.Param {
		return &huma.Param{Name: name, In: in, Description: doc, Schema: &huma.Schema{Type: huma.TypeString}}
	}
	srv.guarded(rights.PublicParts.Described("Without a token, the stream contains only cuts, checkpoints and changes of the committee. "+rights.OfMeters.Readers), huma.Operation{
		OperationID: "events", Method: http.MethodGet, Path: string(api.GetEvents), Tags: []string{"events"},
		Summary: "A live stream of events (server-sent events)", Description: eventsDescription,
		Parameters: []*huma.Param{
			parameter("after", "query", "only events after this journal leaf"),
			parameter("kind", "query", "only events of these kinds, separated by commas"),
			parameter("market", "query", "only events about this market"),
			parameter("meter", "query", "only events about this meter"),
			parameter("provider", "query", "only events about this provider's readings and money, or about commands that it signed"),
			parameter("Last-Event-ID", "header", "the id of the last event received; takes precedence over after"),
			parameter(api.HeaderFollow, "header", "committee: end the stream with the reason committee_changed when the policy chain grows"),
		},
		Responses: srv.responses(http.StatusOK, "events; the data of each is an Event", srv.content("text/event-stream", api.Event{})),
	}, srv.events)
}

// events starts a stream. All checks come before the first byte, while the request can
// still be refused with a status.
func (srv *Server) events(w http.ResponseWriter, r *http.Request, reader rights.Reader) error {
	params, err := onlyQuery(r, "after", "kind", "market", "meter", "provider")
	if err != nil {
		return err
	}
	s := &stream{server: srv, reader: reader, out: w, control: http.NewResponseController(w)}
	s.followsCommittee = r.Header.Get(api.HeaderFollow) == api.FollowCommittee
	s.policyChanges = srv.config.Node.PolicyChanges()
	if s.filter, err = parseEventFilter(params); err != nil {
		return err
	}
	if reader.IsNobody() && s.filter.namesRecords() {
		return unauthenticated(fsm.Unauthorized, noToken)
	}
	if s.last, err = srv.eventPosition(params["after"], r.Header.Get("Last-Event-ID")); err != nil {
		return err
	}
	leave, err := srv.streams.enter(addressOf(r.RemoteAddr))
	if err != nil {
		return err
	}
	defer leave()
	srv.metrics.streams.Inc()
	defer srv.metrics.streams.Dec()
	s.run(r.Context())
	return nil
}

// eventPosition returns the last leaf that the reader already has.
func (srv *Server) eventPosition(after, lastID string) (uint64, error) {
	name, text := "Last-Event-ID", lastID
	if text == "" {
		name, text = "after", after
	}
	if text == "" {
		return max(srv.config.Node.View().TreeSize(), 1) - 1, nil
	}
	leaf, err := strconv.ParseUint(text, 10, 63)
	if err != nil || query.Decimal(leaf) != text {
		return 0, query.Malformed(name, errors.New("it must be the decimal number of a journal leaf"))
	}
	return leaf, nil
}

// A stream sends the contents of the journal to one reader. It has no queue: it reads the
// journal at the reader's pace, so a slow reader costs one slot and no memory.
type stream struct {
	server  *Server
	out     http.ResponseWriter
	control *http.ResponseController
	filter  eventFilter
	reader  rights.Reader
	scan    *cluster.Scan // nil until there is something to send
	last    uint64        // the last leaf that the stream has passed
	final   uint64        // size of the last checkpoint sent

	followsCommittee bool // whether a change of the committee ends the stream
	policyChanges    int  // when the stream began

	pending bytes.Buffer
	written time.Time // time of the last write
}

// run sends events until the reader disconnects or something ends the stream.
func (s *stream) run(ctx context.Context) {
	header := s.out.Header()
	header.Set("Content-Type", "text/event-stream")
	header.Set("Cache-Control", "no-store")
	header.Set("X-Accel-Buffering", "no") // proxies must not buffer the events
	// The read deadline of the request stays in force: before it writes, the HTTP library
	// waits for a body that the client announced, and must not wait for ever. The
	// deadline has no other effect here.
	s.pending.WriteString("retry: 1000\n")
	s.writePosition()
	reason, err := "", s.flush()
	for begun := time.Now(); err == nil && reason == ""; {
		reason, err = s.step(ctx, begun)
	}
	if reason != "" {
		s.write(&api.Event{Kind: api.EventEnd, Leaf: api.Uint64(s.last), Reason: reason})
		err = s.flush()
	}
	s.server.metrics.streamEnded(reason, err)
}

// step sends the available events or waits for new ones. It returns the reason for an
// orderly end of the stream, or the error after which nothing can be written.
func (s *stream) step(ctx context.Context, begun time.Time) (reason string, err error) {
	srv := s.server
	// Take the channels before reading the state, so that no change is missed.
	moved := srv.config.Node.Changed()
	published, publication := srv.config.Node.Published()
	if reason := s.endReason(); reason != "" {
		return reason, nil
	}
	size := srv.config.Node.ScanLimit()
	if size <= s.last && time.Since(begun) > srv.times.behind {
		return api.EndBehind, nil
	}
	told, err := s.writeLeaves(ctx, size)
	if ctx.Err() != nil {
		return "", ctx.Err() // the reader has disconnected
	}
	if err != nil {
		srv.config.Logger.Error("reading the journal for a stream of events", "leaf", s.last+1, "error", err)
		return api.EndFailed, nil
	}
	if published.Size > s.final && published.Size <= s.last+1 && s.last < size {
		s.final = published.Size
		if s.filter.wants(api.EventCheckpoint) {
			s.write(checkpointEvent(s.last, published))
		}
	}
	if s.pending.Len() == 0 && time.Since(s.written) >= srv.times.heartbeat {
		s.writePosition()
	}
	if err := s.flush(); err != nil || told {
		return "", err
	}
	select {
	case <-moved:
	case <-publication:
	case <-time.After(srv.times.heartbeat - time.Since(s.written)):
	case <-srv.stop:
	case <-ctx.Done():
		return "", ctx.Err()
	}
	return "", nil
}

// endReason returns the reason why a stream must end although its reader is fine, or "".
func (s *stream) endReason() string {
	select {
	case <-s.server.stop:
		return api.EndShutdown
	default:
	}
	if s.followsCommittee && s.server.config.Node.PolicyChanges() > s.policyChanges {
		return api.EndCommittee
	}
	if s.reader.Until.IsZero() {
		return ""
	}
	v := s.server.config.Node.View()
	key, ok := v.Key(s.reader.Key)
	switch {
	case !ok || !key.LiveAt(v.Height()) || !key.Has(fsm.ScopeRead):
		return api.EndKey
	case s.server.config.Node.Time().After(s.reader.Until.Add(clockSlack)):
		return api.EndToken
	}
	return ""
}

// writeLeaves adds the events of leaves below size to the pending output, up to the
// amount written at a time, and reports whether the stream has advanced. It waits for its
// turn: streams that read history use half of the processors in total, however many
// streams there are and however few events pass their filters.
func (s *stream) writeLeaves(ctx context.Context, size uint64) (bool, error) {
	from := s.last + 1
	if size <= from {
		return false, nil
	}
	select {
	case s.server.turns <- struct{}{}:
		defer func() { <-s.server.turns }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	if s.scan == nil {
		// Only now that the leaf exists: a scan looks up its position among the outcomes
		// once.
		var err error
		if s.scan, err = s.server.config.Node.Scan(from); err != nil {
			return false, err
		}
	}
	err := s.scan.Read(min(size, from+maxScanned), func(leaf cluster.ScannedLeaf) (bool, error) {
		e, err := s.server.event(s.reader, s.filter, leaf)
		if err != nil {
			return false, err
		}
		if e != nil {
			s.write(e)
		}
		return s.pending.Len() < maxEventBytes, nil
	})
	s.last = s.scan.Position() - 1
	return true, err
}

func (s *stream) write(e *api.Event) {
	data, err := json.Marshal(e)
	if err != nil {
		panic("transport: encoding an event: " + err.Error())
	}
	fmt.Fprintf(&s.pending, "id: %d\nevent: %s\ndata: %s\n\n", e.Leaf, e.Kind, data)
}

// writePosition sends the position of the stream. An id without data is not an event.
func (s *stream) writePosition() { fmt.Fprintf(&s.pending, "id: %d\n\n", s.last) }

// flush writes the pending output. It fails if the reader does not read in time.
func (s *stream) flush() error {
	if s.pending.Len() == 0 {
		return nil
	}
	_, err := s.pending.WriteTo(s.out)
	if err == nil {
		err = s.control.Flush()
	}
	s.written = time.Now()
	return err
}
