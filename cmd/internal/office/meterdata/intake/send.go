package intake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Limits of sending.
const (
	// maxInRequest is the largest number of readings in a request. One signature covers them.
	maxInRequest = fsm.MaxReadings
	// maxRebuilds limits successive new signatures.
	maxRebuilds = 8
	// lane is the sequence of nonces of imports. People's commands and gateways use others.
	lane = "14"
	// lifetime is the validity of a signed reading, which is sent at once.
	lifetime = time.Hour
	// pollPause is the time between two checks whether the cluster accepts readings
	// again.
	pollPause = time.Second
)

// Config says how to send readings.
type Config struct {
	Client *client.Client
	Signer command.Signer
	Market api.Market
	// ClockSync describes the meters' clocks in all readings. MeterStatus is the status
	// in readings for which the file has none.
	ClockSync, MeterStatus string
	// Timeout limits one request with its retries. Room limits the wait for the cluster
	// to close readings, so that it accepts more.
	Timeout, Room time.Duration
	// Progress receives the number of readings with an outcome, and the reason to wait,
	// if any.
	Progress func(done int, waiting string)
	// ReadingsPerCommand bounds the readings under one signature. 0 means as many as fit.
	ReadingsPerCommand int
}

// sender sends the readings of one import.
type sender struct {
	Config
	backlogs    []*backlog
	result      Result
	done        int
	lastOutcome time.Time // when a reading last got its outcome
	nonce       uint64    // the next one; 0 while unknown
	free        uint64    // the lane's next nonce when it was last read
	rebuilds    int       // successive requests that needed new signatures
}

// backlog is the unsent readings of one meter.
type backlog struct {
	meter     string
	left      []Reading
	open      uint32 // open readings in the cluster, as far as known
	accepted  bool   // the cluster has accepted one
	baseAt    int64  // time of the base when it was last read
	unsettled int    // readings closed since the base last changed
	stopped   error
}

// Send sends the readings of all plans. meters has the rows from which the plans were
// made. An error means that some readings have no outcome.
func Send(ctx context.Context, c Config, plans []Plan, meters map[string]api.Meter) (Result, error) {
	s := &sender{Config: c, lastOutcome: time.Now()}
	for _, p := range plans {
		if len(p.Readings) == 0 {
			continue
		}
		m := meters[p.Meter]
		s.backlogs = append(s.backlogs, &backlog{meter: p.Meter, left: p.Readings, open: m.Pending, baseAt: baseTime(m)})
	}
	err := s.run(ctx)
	for _, l := range s.backlogs {
		if len(l.left) > 0 {
			s.result.Unsent = append(s.result.Unsent, Unsent{Meter: l.meter, Readings: len(l.left), Reason: reasonOf(l.stopped, err)})
		}
	}
	return s.result, err
}

func baseTime(m api.Meter) int64 {
	if m.Base == nil {
		return -1
	}
	return m.Base.MeasuredAt
}

func (s *sender) run(ctx context.Context) error {
	for ctx.Err() == nil {
		parts := s.nextRequest()
		if len(parts) > 0 {
			if err := s.request(ctx, parts); err != nil {
				return err
			}
			continue
		}
		if len(s.unfinished()) == 0 {
			return nil
		}
		if err := s.awaitRoom(ctx); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// part is the readings of one meter in a request.
type part struct {
	backlog  *backlog
	readings []Reading
}

// unfinished returns the meters with unsent readings, without those that were given up.
func (s *sender) unfinished() []*backlog {
	return slices.DeleteFunc(slices.Clone(s.backlogs), func(l *backlog) bool { return len(l.left) == 0 || l.stopped != nil })
}

// nextRequest takes about the same number of readings of every meter that may have more
// open ones. The first reading of a meter goes alone, because an error in it is probably
// in all.
func (s *sender) nextRequest() []part {
	wanting := s.unfinished()
	share := max(1, maxInRequest/max(1, len(wanting)))
	var parts []part
	total := 0
	for _, l := range wanting {
		n := min(share, len(l.left), int(s.Market.MaxPendingPerMeter)-int(l.open))
		if !l.accepted {
			n = min(n, 1)
		}
		if n = min(n, maxInRequest-total); n <= 0 {
			continue
		}
		parts = append(parts, part{backlog: l, readings: l.left[:n]})
		total += n
	}
	slices.SortFunc(parts, func(a, b part) int { return strings.Compare(a.backlog.meter, b.backlog.meter) })
	return parts
}

// request signs and sends the parts together, and records the answer. A reading remains in the
// backlog until its outcome is known.
func (s *sender) request(ctx context.Context, parts []part) error {
	ctx, cancel := transfer.WithTimeout(ctx, s.Timeout)
	defer cancel()
	if err := s.needNonce(ctx); err != nil {
		return err
	}
	var readings []command.Reading
	for _, p := range parts {
		for _, r := range p.readings {
			readings = append(readings, s.describe(p.backlog.meter, r))
		}
	}
	readings = readings[:min(command.Fit(readings), cmp.Or(s.ReadingsPerCommand, len(readings)))] // the others come with the next request
	e, err := s.Signer.Readings(readings, lane, s.nonce, s.Client.Now(), lifetime)
	if err != nil {
		return fmt.Errorf("signing readings: %w", err)
	}
	s.nonce++
	result := s.Client.SubmitBatch(ctx, []envelope.Envelope{e})[0]
	err = s.record(parts, e, resultsOf(result, len(readings)))
	s.Progress(s.done, "")
	return err
}

// resultsOf returns the result of each reading in a command.
func resultsOf(whole client.Result, n int) []client.Result {
	results := slices.Repeat([]client.Result{whole}, n)
	if whole.Err != nil {
		return results
	}
	each, err := client.ReadingResults(whole.Outcome, n)
	for i := range results {
		if err != nil {
			results[i].Err = fmt.Errorf("%w: %w", client.ErrUnknown, err)
		} else if each[i].Refused != nil {
			results[i].Err = each[i].Refused
		}
	}
	return results
}

// record records the results of the parts. The last ones may have been left out of the request.
// Readings without an outcome return to the backlog.
func (s *sender) record(parts []part, e envelope.Envelope, results []client.Result) (unsettled error) {
	again := false // some readings need another signature
	for _, p := range parts {
		n := min(len(p.readings), len(results))
		var left []Reading
		for i, r := range p.readings[:n] {
			next, err := s.recordOutcome(p.backlog, r, e, results[i])
			unsettled, again = cmp.Or(err, unsettled), again || next == signAgain
			if next != finished {
				left = append(left, r)
			}
		}
		p.backlog.left, results = append(left, p.backlog.left[n:]...), results[n:]
	}
	if again {
		s.rebuilds++
	} else {
		s.rebuilds = 0
	}
	return unsettled
}

// needNonce requests the lane's next nonce if it is unknown.
func (s *sender) needNonce(ctx context.Context) error {
	if s.nonce > 0 {
		return nil
	}
	next, err := s.Client.NextNonce(ctx, s.Signer.KeyID(), lane)
	if err != nil {
		return fmt.Errorf("requesting the next nonce of lane %s: %w", lane, err)
	}
	s.resume(next)
	return nil
}

// resume continues with the lane's next nonce. If another process has used nonces since the last
// time, it gets on, and this one will too: that is no failed attempt.
func (s *sender) resume(next uint64) {
	if next > s.free {
		s.rebuilds = 0
	}
	s.nonce, s.free = next, next
}

func (s *sender) describe(meter string, r Reading) command.Reading {
	return command.Reading{
		Market: s.Market.Market, Meter: meter, Register: r.Register, MeasuredAt: time.UnixMilli(r.MeasuredAt),
		ClockSync: s.ClockSync, MeterStatus: cmp.Or(r.Quality, s.MeterStatus),
	}
}

// errNoRoom ends an import that waited too long.
var errNoRoom = errors.New("the cluster takes no more readings until open ones are closed, and closes none")

// awaitRoom waits until the cluster accepts more readings. It gives up if no reading gets
// an outcome for the time in Room.
func (s *sender) awaitRoom(ctx context.Context) error {
	ticker := time.NewTicker(pollPause)
	defer ticker.Stop()
	for {
		s.Progress(s.done, "waits for readings to be closed")
		// The pause comes first. A market that is full as a whole is not visible in the
		// open readings of one meter, and must not get requests without a pause.
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
		if time.Since(s.lastOutcome) > s.Room {
			return errNoRoom
		}
		if err := s.refreshMeters(ctx); err != nil {
			return err
		}
		if len(s.nextRequest()) > 0 || len(s.unfinished()) == 0 {
			return nil
		}
	}
}

// refreshMeters reads how many readings each meter has open, and notices when they close
// but the base does not change.
func (s *sender) refreshMeters(ctx context.Context) error {
	ctx, cancel := transfer.WithTimeout(ctx, s.Timeout)
	defer cancel()
	var ids []string
	for _, l := range s.unfinished() {
		ids = append(ids, l.meter)
	}
	meters, err := narrow.Meters(ctx, s.Client, ids)
	if err != nil {
		return err
	}
	for _, l := range s.unfinished() {
		m := meters[l.meter]
		if base := baseTime(m); base != l.baseAt {
			l.baseAt, l.unsettled = base, 0
		} else if l.open > m.Pending {
			l.unsettled += int(l.open - m.Pending)
		}
		l.open = m.Pending
		if l.unsettled >= int(s.Market.MaxPendingPerMeter) {
			l.stopped = fmt.Errorf("the last %d readings of the meter closed without being settled: they were rejected or found no quorum", l.unsettled)
		}
	}
	return nil
}
