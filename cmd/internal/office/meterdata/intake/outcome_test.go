package intake

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func refusal(code string, fields ...string) client.Result {
	r := &client.Refused{Code: code, Cause: "cause", Recovery: "recovery", Fields: map[string]string{}}
	for i := 0; i < len(fields); i += 2 {
		r.Fields[fields[i]] = fields[i+1]
	}
	return client.Result{Err: fmt.Errorf("sending: %w", r)}
}

// TestRecordOutcome checks the next step for a reading after each kind of answer.
func TestRecordOutcome(t *testing.T) {
	ahead := time.Now().Add(time.Hour).UnixMilli()
	for _, c := range []struct {
		name             string
		got              client.Result
		fate             action
		accepted, there  int
		refused          int
		nonce            uint64
		stopped, unknown bool
	}{
		{name: "accepted", fate: finished, accepted: 1, nonce: 7},
		{name: "sent by another import", got: refusal("SettlementConflict", "reason", "duplicate"), fate: finished, there: 1, nonce: 7},
		{name: "closed meanwhile", got: refusal("SettlementConflict", "reason", "closed"), fate: finished, there: 1, nonce: 7},
		{name: "too old", got: refusal("SettlementConflict", "reason", "too_old"), fate: finished, refused: 1, nonce: 7},
		{name: "of the future", got: refusal("TimestampSkew", "reason", "measured_at"), fate: finished, refused: 1, nonce: 7},
		{name: "a full meter", got: refusal("LimitExceeded", "limit", "pending_per_meter"), fate: waitForRoom, nonce: 7},
		{name: "a full market", got: refusal("LimitExceeded", "limit", "live_readings"), fate: waitForRoom, nonce: 7},
		{name: "a used nonce", got: refusal("NonceReplay"), fate: signAgain, nonce: 0},
		{name: "a nonce too far ahead", got: refusal("LimitExceeded", "limit", "nonce_gap"), fate: signAgain, nonce: 0},
		{name: "a clock behind", got: refusal("TimestampSkew", "now", strconv.FormatInt(ahead, 10)), fate: signAgain, nonce: 7},
		{name: "another provider's meter", got: refusal("MeterMismatch"), fate: finished, refused: 1, nonce: 7, stopped: true},
		{name: "an unknown key", got: refusal("UnknownKey"), fate: finished, refused: 1, nonce: 7, stopped: true},
		{name: "too fast", got: client.Result{Err: fmt.Errorf("%w: %w", client.ErrUnavailable, &api.Problem{Code: "RateLimited"})}, fate: sendAgain, nonce: 7},
		{name: "a code of a newer release", got: client.Result{Err: &client.Refused{Code: "Queued", Unconfirmed: true}}, fate: unknownOutcome, nonce: 7, unknown: true},
		{name: "unknown", got: client.Result{Err: fmt.Errorf("%w: reset", client.ErrUnknown)}, fate: unknownOutcome, nonce: 7, unknown: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := &sender{Config: Config{Market: api.Market{MarketRow: api.MarketRow{MaxPendingPerMeter: 5}}}, nonce: 7}
			l := &backlog{meter: "a"}
			got, err := s.recordOutcome(l, Reading{MeasuredAt: ms(30)}, envelope.Envelope{}, c.got)
			if got != c.fate || errors.Is(err, client.ErrUnknown) != c.unknown {
				t.Errorf("fate %d, %v, want %d", got, err, c.fate)
			}
			if s.result.Accepted != c.accepted || s.result.AlreadyAccepted != c.there || s.result.Refused() != c.refused {
				t.Errorf("result %+v", s.result)
			}
			if (got == finished) != (s.done == 1) || s.nonce != c.nonce || (l.stopped != nil) != c.stopped {
				t.Errorf("%d done, nonce %d, stopped by %v", s.done, s.nonce, l.stopped)
			}
			if (got == waitForRoom) != (l.open == 5) {
				t.Errorf("%d open", l.open)
			}
		})
	}
}

// TestRecordPart checks that readings without an outcome remain in order, and that a meter
// is given up after too many new signatures.
func TestRecordPart(t *testing.T) {
	s := &sender{Config: Config{Market: api.Market{MarketRow: api.MarketRow{MaxPendingPerMeter: 5}}}}
	l := &backlog{meter: "a", left: []Reading{{MeasuredAt: 1}, {MeasuredAt: 2}, {MeasuredAt: 3}, {MeasuredAt: 4}}}
	outcomes := []client.Result{refusal("NonceReplay"), {}, refusal("LimitExceeded", "limit", "pending_per_meter")}
	if err := s.record([]part{{l, l.left[:3]}}, envelope.Envelope{}, outcomes); err != nil {
		t.Fatal(err)
	}
	if len(l.left) != 3 || l.left[0].MeasuredAt != 1 || l.left[1].MeasuredAt != 3 || l.left[2].MeasuredAt != 4 || s.rebuilds != 1 {
		t.Errorf("left %v after %d rebuilds", l.left, s.rebuilds)
	}
	for range maxRebuilds {
		if err := s.record([]part{{l, l.left[:1]}}, envelope.Envelope{}, outcomes[:1]); err != nil {
			t.Fatal(err)
		}
	}
	if l.stopped == nil || len(l.left) != 2 || s.result.Refused() != 1 {
		t.Errorf("%v left, stopped by %v, %+v", l.left, l.stopped, s.result)
	}
	if again := (&backlog{left: l.left}); len((&sender{backlogs: []*backlog{again, {stopped: errNoRoom, left: l.left}, {}}}).unfinished()) != 1 {
		t.Error("a meter that was given up or has no readings left is not finished")
	}
}

// TestManyInOneRequest checks that each reading gets its own result, and that readings that did not
// fit the request remain.
func TestManyInOneRequest(t *testing.T) {
	s := &sender{Config: Config{Market: api.Market{MarketRow: api.MarketRow{MaxPendingPerMeter: 5}}}}
	a, b := &backlog{meter: "a", left: make([]Reading, 3)}, &backlog{meter: "b", left: make([]Reading, 2)}
	got := client.Result{Outcome: client.Outcome{Accepted: true, Result: map[string]string{"first": "energy/4"}, Refused: []api.RefusedReadings{
		{Code: "SettlementConflict", Reason: "duplicate", Positions: []int{0}}, {Code: "LimitExceeded", Reason: "pending_per_meter", Positions: []int{2}},
	}}}
	if err := s.record([]part{{a, a.left}, {b, b.left}}, envelope.Envelope{}, resultsOf(got, 4)); err != nil {
		t.Fatal(err)
	}
	if s.result.Accepted != 2 || s.result.AlreadyAccepted != 1 || len(a.left) != 1 || len(b.left) != 1 || a.open != 5 {
		t.Errorf("%+v, %d of a and %d of b are left", s.result, len(a.left), len(b.left))
	}
	if err := s.record([]part{{b, b.left}}, envelope.Envelope{}, resultsOf(client.Result{Outcome: client.Outcome{Accepted: true}}, 1)); !errors.Is(err, client.ErrUnknown) || len(b.left) != 1 {
		t.Errorf("an impossible outcome: %v", err)
	}
}

// TestNextRequest checks that meters share a request.
func TestNextRequest(t *testing.T) {
	many := make([]Reading, 3*maxInRequest)
	s := &sender{Config: Config{Market: api.Market{MarketRow: api.MarketRow{MaxPendingPerMeter: 10_000}}}, backlogs: []*backlog{
		{meter: "new", left: many},
		{meter: "a", left: many, accepted: true},
		{meter: "b", left: many, accepted: true, open: 9_990},
		{meter: "full", left: many, accepted: true, open: 10_000},
		{meter: "over", left: many, accepted: true, open: 10_001},
	}}
	got := ""
	for _, p := range s.nextRequest() {
		got += fmt.Sprintf("%s %d ", p.backlog.meter, len(p.readings))
	}
	if got != "a 102 b 10 new 1 " {
		t.Errorf("composed %s", got)
	}
	s.backlogs = nil
	for range 2 * maxInRequest {
		s.backlogs = append(s.backlogs, &backlog{left: many})
	}
	if n := len(s.nextRequest()); n != maxInRequest {
		t.Errorf("%d readings in a request", n)
	}
}

func TestRefusalsAreGathered(t *testing.T) {
	s := &sender{}
	for i, code := range []string{"MeterMismatch", "UnknownKey", "MeterMismatch"} {
		refused, _ := errors.AsType[*client.Refused](refusal(code).Err)
		s.addRefusal(&backlog{meter: fmt.Sprint("m", i)}, Reading{MeasuredAt: int64(i)}, refused)
	}
	r := s.result
	if len(r.Refusals) != 2 || r.Refusals[0].Readings != 2 || r.Refusals[0].Meter != "m0" || r.Refusals[0].Recovery != "recovery" || r.Refused() != 3 {
		t.Errorf("%+v", r.Refusals)
	}
	for want, reason := range map[string]string{
		"interrupted":         reasonOf(nil, fmt.Errorf("x: %w", context.Canceled)),
		"no node responded":   reasonOf(nil, fmt.Errorf("%w: x", client.ErrUnavailable)),
		errNoRoom.Error():     reasonOf(errNoRoom, client.ErrUnknown),
		"something different": reasonOf(nil, errors.New("something different")),
	} {
		if reason != want {
			t.Errorf("%q, want %q", reason, want)
		}
	}
}

// TestUnits checks the decimals of a kWh for each unit of a market.
func TestUnits(t *testing.T) {
	for unit, want := range map[string]int{"Wh": 5, "kWh": 2, "MWH": -1} {
		if got, err := Decimals(unit, 2); got != want || err != nil {
			t.Errorf("%s with 2 decimals: %d of a kWh, %v", unit, got, err)
		}
	}
	if _, err := Decimals("GiB", 2); err == nil {
		t.Error("bytes were taken for energy")
	}
	base, newest := &api.Base{Register: 5, MeasuredAt: 50}, &api.Base{Register: 7, MeasuredAt: 70}
	if narrow.MarkOf(api.Meter{}) != nil || narrow.MarkOf(api.Meter{Base: base}).Register != 5 || *narrow.MarkOf(api.Meter{Base: base, Newest: newest}) != (narrow.Mark{Register: 7, MeasuredAt: 70}) {
		t.Error("the mark is not the newest register")
	}
	b := BoundsOf(api.Market{MarketRow: api.MarketRow{MaxReadingAgeMs: 600_000}}, at(0))
	if b.Oldest != ms(-9) || b.Latest != ms(0) {
		t.Errorf("%+v", b)
	}
}

// Two imports with one key take each other's nonces. Neither gives up while the lane moves on.
func TestAnotherImportIsNoFailure(t *testing.T) {
	s := &sender{Config: Config{Market: api.Market{MarketRow: api.MarketRow{MaxPendingPerMeter: 5}}}}
	l := &backlog{meter: "m", left: []Reading{{MeasuredAt: 1}}}
	for _, test := range []struct {
		name   string
		step   uint64 // nonces that the other import uses each time
		unsent int
	}{{"the other import goes on", 1, 1}, {"a node repeats its refusal", 0, 0}} {
		l.left, s.rebuilds = []Reading{{MeasuredAt: 1}}, 0
		for range 3 * maxRebuilds {
			if len(l.left) == 0 {
				break
			}
			s.resume(s.free + test.step)
			if err := s.record([]part{{l, l.left}}, envelope.Envelope{}, []client.Result{refusal("NonceReplay")}); err != nil {
				t.Fatal(err)
			}
		}
		if len(l.left) != test.unsent {
			t.Errorf("%s: %d readings are left, want %d", test.name, len(l.left), test.unsent)
		}
	}
}
