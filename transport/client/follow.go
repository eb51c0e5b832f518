package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	json2 "github.com/go-json-experiment/json"

	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Event is one event of a cluster, as /v1/events defines it.
type Event = api.Event

// EventFilter selects events. An empty field selects all. Checkpoints belong to no market,
// meter or provider, so they pass these three filters.
type EventFilter struct {
	Kinds                   []string // of api.EventKinds
	Market, Meter, Provider string
}

// FromNow is the position from which [Client.Follow] yields new events only.
const FromNow = ^uint64(0)

// eventSilence is the time after which a silent stream is given up. Nodes send something at
// least every 10 s.
const eventSilence = 25 * time.Second

// maxStalls bounds the keep-alives of a stream at one position. After more, the node may be cut off from the others.
const maxStalls = 3

// Follow yields the events of the journal after the given leaf, and the checkpoints that
// make them final. It continues without end, without a gap and without a repetition: when a
// node ends the stream, is silent, stands still or fails, Follow continues at the next node after the
// last event. To continue after a restart, save the Leaf of the last event that was processed.
//
// The sequence ends with an error: a *Refused if a node refuses the request, a [*LostEventsError],
// or the error of ctx. A position belongs to an era, so save [Client.Recoveries] with it. After a
// restart, call [Client.Era] first, so that the client knows the newest era, and then compare them with
// [CommonLeaves].
func (c *Client) Follow(ctx context.Context, f EventFilter, after uint64) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		s := follower{client: c, filter: f, yield: yield}
		if after != FromNow {
			s.last = strconv.FormatUint(after, 10)
		}
		if err := s.run(ctx); !errors.Is(err, errStopped) {
			yield(Event{}, err)
		}
	}
}

// follower joins the streams of several nodes into one sequence of events.
type follower struct {
	client *Client
	filter EventFilter
	yield  func(Event, error) bool

	last   string     // id of the last block; "" until there is one
	final  api.Uint64 // size of the last checkpoint
	active bool       // whether the current stream has delivered an event

	opened     bool       // whether there was a stream
	recoveries []Recovery // that the client knew when the last stream began
}

// errStopped means that the caller has ended the iteration.
var errStopped = errors.New("the caller has ended the iteration")

// errCommitteeChanged means that a node has ended the stream because its policy chain has grown.
var errCommitteeChanged = errors.New("the committee has changed")

func (s *follower) run(ctx context.Context) error {
	nodes := s.client.order()
	for round, at := 0, 0; ; at++ {
		nodes = s.client.stillCurrent(nodes)
		node := nodes[at%len(nodes)]
		s.active = false
		err := s.stream(ctx, node)
		switch {
		case errors.Is(err, errStopped), errors.As(err, new(*LostEventsError)), refusedByAll(err):
			return err
		case errors.Is(err, errNewToken):
			at--
		case errors.Is(err, errCommitteeChanged) && s.client.committee != nil:
			s.client.learnFrom(ctx, node)
		}
		if s.active {
			round = 0
			s.client.preferNode(node)
		}
		// Pause only after every node was tried.
		if round++; round%len(nodes) == 0 || s.active {
			s.client.FindMembers(ctx)
			pause(ctx, round/len(nodes), 0)
		}
		if ctx.Err() != nil {
			return fmt.Errorf("following events: %w", errors.Join(context.Cause(ctx), err))
		}
	}
}

// stream yields the events of one node until its stream ends.
func (s *follower) stream(ctx context.Context, node *endpoint) error {
	r := request{
		method: http.MethodGet, path: string(api.GetEvents) + "?" + s.query(),
		timeout: eventSilence, endless: true, follows: s.client.committee != nil,
	}
	d, err := s.client.openDocument(transfer.Waiting(ctx), node, r)
	if err != nil {
		return err
	}
	defer d.Close() //nolint:errcheck // a stream that is only read
	if err := s.enterEra(); err != nil {
		return err
	}
	blocks := newEventReader(d.body)
	for stalls := 0; ; {
		b, err := blocks.next(d.exchange.Heard)
		if err != nil {
			return fmt.Errorf("%s: %w", node.base, err)
		}
		if !slices.Equal(s.recoveries, s.client.Recoveries()) {
			return fmt.Errorf("%s: its era has ended", node.base)
		}
		if err := node.checkMember(d.by); err != nil {
			return err
		}
		stalls++
		if b.id != s.last || b.data != "" {
			stalls = 0
		}
		if stalls > maxStalls && len(s.client.endpoints()) > 1 {
			return fmt.Errorf("%s: its journal does not grow", node.base)
		}
		if err := s.deliver(b); err != nil {
			return err
		}
	}
}

// enterEra checks that the position is still valid in the era of a new stream.
func (s *follower) enterEra() error {
	now := s.client.Recoveries()
	if kept, differ := CommonLeaves(s.recoveries, now); differ && s.opened {
		if last, err := strconv.ParseUint(s.last, 10, 64); err == nil && last >= kept {
			return &LostEventsError{kept}
		}
		s.final = min(s.final, api.Uint64(kept))
	}
	s.recoveries, s.opened = now, true
	return nil
}

// query requests the events after the last block.
func (s *follower) query() string {
	query, f := url.Values{}, s.filter
	for name, value := range map[string]string{
		"kind": strings.Join(f.Kinds, ","), "market": f.Market, "meter": f.Meter, "provider": f.Provider, "after": s.last,
	} {
		if value != "" {
			query.Set(name, value)
		}
	}
	return query.Encode()
}

// parseEvent decodes an event. In one of an unknown kind, known names may have another form or
// meaning. So it never counts as a checkpoint, and keeps only kind, leaf and receipt if the rest does not fit.
func parseEvent(data []byte) (Event, error) {
	var e Event
	err := json2.Unmarshal(data, &e) // faster, and a gateway gets an event for each settlement
	if err == nil && e.Checkpoint == nil || isKnownEvent(e.Kind) {
		return e, err
	}
	var head struct {
		Kind    string          `json:"kind"`
		Leaf    api.Uint64      `json:"leaf"`
		Receipt json.RawMessage `json:"receipt"`
	}
	if failed := json.Unmarshal(data, &head); failed != nil || head.Kind == "" || isKnownEvent(head.Kind) {
		return e, cmp.Or(err, failed)
	}
	return Event{Kind: head.Kind, Leaf: head.Leaf, Receipt: head.Receipt}, nil
}

func isKnownEvent(kind string) bool {
	return kind == api.EventEnd || slices.Contains(api.EventKinds(), kind)
}

// deliver yields the event of a block, unless it repeats a checkpoint.
func (s *follower) deliver(b block) error {
	if b.data != "" {
		e, err := parseEvent([]byte(b.data))
		if err != nil {
			return fmt.Errorf("reading an event: %w", err)
		}
		switch {
		case e.Kind == api.EventEnd && e.Reason == api.EndToken:
			return errNewToken
		case e.Kind == api.EventEnd && e.Reason == api.EndCommittee:
			return errCommitteeChanged
		case e.Kind == api.EventEnd:
			return fmt.Errorf("the node ended the stream: %s", e.Reason)
		case e.Checkpoint != nil && e.Checkpoint.Size <= s.final:
			return nil // from a node that is behind, or a repetition
		case e.Checkpoint != nil:
			s.final = e.Checkpoint.Size
		}
		s.active = true
		s.client.config.OnAnswer()
		if !s.yield(e, nil) {
			return errStopped
		}
	}
	if b.id != "" {
		s.last = b.id
	}
	return nil
}
