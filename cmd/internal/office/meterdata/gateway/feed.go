package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/device"
)

// queuedEvents is the number of events that wait while the gateway writes to its disk. Beyond it, the sources wait.
const queuedEvents = 4096

// feed is a source with the meters that read it.
type feed struct {
	source device.Source
	meters map[string][]Meter // by topic
}

// An event is a message for one meter, or else the state of a source.
type event struct {
	source device.Source
	// meter is empty in the event of a state, and for a message whose topic belongs to no meter.
	meter   string
	at      time.Time
	numbers []string // one for each field, or none
	problem *device.Problem

	isState bool
	failure error // of the source, or nil if it works
}

// openFeeds returns one feed for each endpoint.
func openFeeds(meters []Meter, stdin io.Reader) ([]feed, error) {
	var endpoints []device.Endpoint
	grouped := map[device.Endpoint][]Meter{}
	for _, m := range meters {
		endpoint := m.Endpoint
		if kind, _ := endpoint.Kind(); kind == device.Lines { // only one feed can read the input
			endpoint = device.Endpoint{Address: device.Stdin}
		}
		if grouped[endpoint] == nil {
			endpoints = append(endpoints, endpoint)
		}
		grouped[endpoint] = append(grouped[endpoint], m)
	}
	var feeds []feed
	for _, endpoint := range endpoints {
		f := feed{meters: map[string][]Meter{}}
		var topics []string
		for _, m := range grouped[endpoint] {
			if m.Topic != "" && f.meters[m.Topic] == nil {
				topics = append(topics, m.Topic)
			}
			f.meters[m.Topic] = append(f.meters[m.Topic], m)
		}
		var err error
		if f.source, err = device.Open(endpoint, topics, stdin); err != nil {
			return nil, fmt.Errorf("meter %s: %w", grouped[endpoint][0].ID, err)
		}
		feeds = append(feeds, f)
	}
	return feeds, nil
}

// listen passes the events of all feeds to a channel, until ctx or all their inputs end.
func listen(ctx context.Context, feeds []feed, now func() time.Time, events chan<- event) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, f := range feeds {
		emit := func(e event) {
			e.source = f.source
			select {
			case events <- e:
			case <-ctx.Done():
			}
		}
		group.Go(func() error {
			err := f.source.Run(ctx, device.Receiver{
				Message: func(m device.Message) { f.read(m, now(), emit) },
				State:   func(err error) { emit(event{isState: true, failure: err}) },
			})
			if len(feeds) > 1 && ctx.Err() == nil { // the gateway goes on without it
				emit(event{isState: true, failure: errors.New("the input has ended")})
			}
			return err
		})
	}
	return group.Wait()
}

// read emits an event for each meter of a message.
func (f feed) read(message device.Message, at time.Time, emit func(event)) {
	meters := f.meters[message.Topic]
	if len(meters) == 0 {
		detail := fmt.Sprintf("%.60q does not begin with the topic of a meter and a space", message.Payload)
		emit(event{at: at, problem: &device.Problem{Fault: device.Malformed, Detail: detail}})
	}
	for _, m := range meters {
		e := event{meter: m.ID, at: at}
		e.numbers, e.problem = m.numbers(message.Payload)
		if e.problem == nil && message.Repeated {
			e.problem = &device.Problem{Fault: device.Repeated, Detail: "the message is retained or redelivered, so its age is unknown"}
		}
		emit(e)
	}
}
