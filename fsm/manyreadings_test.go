package fsm

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/testrun/property"
	"github.com/tallyvault/tallyvault/oracle"
)

// Readings under one signature have the same results as the same readings in separate
// commands.
func TestManyReadingsAreLikeSingleOnes(t *testing.T) {
	r := world(t, func(g *genesis.Genesis) { g.Markets[0].MaxPendingPerMeter = 3 })
	r.must(r.threshold(&RegisterMeters{Market: "energy", Meters: []MeterRow{
		{Meter: "m-3", Provider: "sunny", Payer: "city", Capacity: 10_000, IntervalMs: 1_800_000, Decimals: 3},
	}}))
	r.must(r.sign("sunny", r.reading("m-1", 1_000, r.now-5*hour)), r.sign("sunny", r.reading("m-1", 1_100, r.now-4*hour)))
	r.must(r.sign("oracle-a", r.attestation(1, 2)), r.sign("oracle-b", r.attestation(1, 1)))
	pending, _ := r.m.state.oracle.Identity("energy", 2)
	property.Check(t, func(t *rapid.T) {
		b := &SubmitReadings{Market: "energy"}
		b.Readings = rapid.SliceOfNDistinct(rapid.Custom(func(t *rapid.T) ReadingRow {
			row := ReadingRow{
				Meter:      rapid.SampledFrom([]string{"m-1", "m-2", "m-3", "m-4"}).Draw(t, "meter"),
				Register:   rapid.Uint64Range(900, 2_000).Draw(t, "register"),
				MeasuredAt: r.now - rapid.Int64Range(-1, 6).Draw(t, "hours")*hour,
			}
			if rapid.Bool().Draw(t, "supersedes") {
				row.Supersedes = (*[32]byte)(&pending)
			}
			return row
		}), 1, 20, func(row ReadingRow) string { return fmt.Sprint(row.Meter, row.MeasuredAt) }).Draw(t, "readings")
		slices.SortFunc(b.Readings, func(a, b ReadingRow) int {
			if a.before(b) {
				return -1
			}
			return 1
		})
		many := r.sign("sunny", b)
		outcome := applyTo(r, many)
		var singles []*Command
		for i := range b.Readings {
			row := b.reading(i)
			singles = append(singles, r.sign("sunny", &SubmitReading{
				Header: Header{Lane: "1"}, Market: row.Market, Meter: row.Meter, Register: row.Register, MeasuredAt: row.MeasuredAt, Supersedes: b.Readings[i].Supersedes,
			}))
		}
		want := applyTo(r, singles...)
		refused, accepted := map[int]string{}, many.AcceptedReadings(&outcome[0])
		for _, kind := range outcome[0].RefusedReadings() {
			for _, i := range kind.Positions {
				refused[i] = string(kind.Code) + " " + kind.Reason
			}
		}
		for i, o := range want {
			if o.Refusal != nil {
				if refused[i] != string(o.Refusal.Code)+" "+reasonOf(o.Refusal) {
					t.Fatalf("reading %d alone: %v; together: %v", i, o.Refusal, refused)
				}
				delete(refused, i)
				continue
			}
			_, number, _ := o.FirstReading()
			if len(accepted) == 0 || accepted[0].Position != i || accepted[0].Number != number || accepted[0].Register != b.Readings[i].Register {
				t.Fatalf("reading %d alone has number %d; together: %+v", i, number, accepted)
			}
			accepted = accepted[1:]
		}
		if len(refused)+len(accepted) > 0 {
			t.Fatalf("%v were refused and %+v accepted only together", refused, accepted)
		}
	})
}

// applyTo applies commands to a copy of the rig's machine and checks that the copy is sound.
func applyTo(r *rig, commands ...*Command) []Outcome {
	m := r.twin()
	raw := (&Entry{Number: m.Number() + 1, At: r.now, Commands: commands}).Encode()
	e, err := DecodeEntry(raw)
	if err != nil {
		r.t.Fatal(err)
	}
	outcomes := m.Apply(raw, e).Outcomes
	if err := m.state.consistent(); err != nil {
		r.t.Fatal(err)
	}
	return outcomes
}

// The identity covers the text as it was signed, with its spaces, and the state has it.
func TestReadingIdentity(t *testing.T) {
	r := world(t)
	b := &SubmitReadings{Market: "energy", Readings: []ReadingRow{
		{Meter: "m-0", MeasuredAt: r.now}, {Meter: "m-1", Register: 5, MeasuredAt: r.now},
	}}
	signed := r.sign("sunny", b)
	c := r.envelope(TypeSubmitReadings, bytes.ReplaceAll(signed.Payload, []byte(`"5"`), []byte(` "5"`)), r.people["sunny"])
	accepted := c.AcceptedReadings(&r.must(c)[0])
	text := fmt.Sprintf(`{"meter":"m-1","register": "5","measured_at":%d}`, r.now)
	want := Identity(sha256.Sum256(slices.Concat(c.id[:], []byte{0, 1}, []byte(text))))
	if len(accepted) != 1 || accepted[0].Identity != want || string(accepted[0].Text) != text {
		t.Fatalf("accepted %+v, want the identity %s", accepted, want)
	}
	if id, _ := r.m.state.oracle.Identity("energy", 1); Identity(id) != want {
		t.Fatalf("the state has the identity %s, want %s", id, want)
	}
}

// The journal takes no record above 64 KiB, and one that is longer would stop every node.
// Even if every reading were refused for another reason, half of that would be enough.
func TestLargestOutcomeOfManyReadings(t *testing.T) {
	var result listResult
	for i := range MaxReadings {
		reason := fmt.Sprintf("%03d%s", i, strings.Repeat("x", 29))
		result.add(i, refuse(SettlementConflict, Field{"reason", reason}))
	}
	first := []Field{{fieldFirst, NumberKey(strings.Repeat("m", 64), 1<<64-1)}}
	o := Outcome{Type: TypeSubmitReadings, Result: append(first, result.fields()...), Receipts: make([]uint64, MaxReadings)}
	record := o.Record()
	t.Logf("%d bytes", len(record))
	if len(record) > 40_000 {
		t.Errorf("the outcome takes %d bytes", len(record))
	}
	again, err := ParseOutcome(record)
	if err != nil || len(again.RefusedReadings()) != MaxReadings {
		t.Fatal(again, err)
	}
}

// A command with the most readings fits a frame, and as many as fit an entry fill its budget
// of bytes and of work alike.
func TestMostReadingsInOneCommand(t *testing.T) {
	r := world(t)
	b := &SubmitReadings{Market: "energy"}
	for i := range MaxReadings {
		b.Readings = append(b.Readings, ReadingRow{Meter: "m-1", Register: uint64(i) * 1_000_000, MeasuredAt: r.now - int64(MaxReadings-i)*60_000})
	}
	c := r.sign("sunny", b)
	if c.Malformed() != nil || c.Work() != 1+MaxReadings {
		t.Fatalf("%v, %d work units", c.Malformed(), c.Work())
	}
	refused := r.must(c)[0].RefusedReadings()
	if len(refused) != 1 || len(refused[0].Positions) != MaxReadings-int(r.genesis.Markets[0].MaxPendingPerMeter) {
		t.Errorf("%+v were refused", refused)
	}
	b.Readings = append(b.Readings, ReadingRow{Meter: "m-2"})
	if r.sign("sunny", b).Malformed() == nil {
		t.Error("one reading too many is well-formed")
	}
}

func TestMalformedManyReadings(t *testing.T) {
	r := world(t)
	for name, change := range map[string]func(*SubmitReadings){
		"no signer":           func(b *SubmitReadings) { b.Signer = nil },
		"quality":             func(b *SubmitReadings) { b.Quality.ClockSync = "not a word" },
		"quality of one":      func(b *SubmitReadings) { b.Readings[0].Quality = &Quality{"ntp", strings.Repeat("a", 33)} },
		"lane of another one": func(b *SubmitReadings) { b.Lane = "m/m-9" },
	} {
		signer := [16]byte(keyIDFor(r.people["sunny"]))
		b := &SubmitReadings{Header: Header{Lane: "0", Signer: &signer}, Market: "energy", Readings: []ReadingRow{{Meter: "m-1"}}}
		if c := r.envelope(TypeSubmitReadings, strict.Encode(b), r.people["sunny"]); c.Malformed() != nil {
			t.Fatal(c.Malformed())
		}
		change(b)
		if c := r.envelope(TypeSubmitReadings, strict.Encode(b), r.people["sunny"]); c.Malformed() == nil {
			t.Errorf("%s: well-formed", name)
		}
	}
}

// A leader does not log a command of which no reading can be accepted.
func TestNoReadingCanBeAccepted(t *testing.T) {
	r := world(t)
	foreign := []ReadingRow{{Meter: "m-2", MeasuredAt: r.now}, {Meter: "m-9", MeasuredAt: r.now}}
	refusal := r.m.View().CheckRule(r.sign("sunny", &SubmitReadings{Market: "energy", Readings: foreign}))
	if refusal == nil || refusal.Code != MeterMismatch || refusal.Field("reason") != oracle.ReasonNotOwnMeter {
		t.Errorf("two foreign meters: %v", refusal)
	}
	mixed := append([]ReadingRow{{Meter: "m-1", MeasuredAt: r.now}}, foreign...)
	if refusal := r.m.View().CheckRule(r.sign("sunny", &SubmitReadings{Market: "energy", Readings: mixed})); refusal != nil {
		t.Errorf("one own meter among them: %v", refusal)
	}
}
