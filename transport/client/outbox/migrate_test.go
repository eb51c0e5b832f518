package outbox

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// olderCluster is the cluster of testdata/e62c18a4.outbox.gz. The outbox of that release wrote the
// file against its own state machine, with the keys and meters of these tests.
const olderCluster = "e3beb2d4ecfe26690933620eae8dde93"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// storedBy returns the configuration for a copy of the file that a release wrote.
func storedBy(t *testing.T, release string, c *committee) Config {
	t.Helper()
	config := configFor(t, c)
	packed := must(os.ReadFile("testdata/" + release + ".outbox.gz"))
	if err := os.WriteFile(config.Path, must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(packed))))), 0o600); err != nil {
		t.Fatal(err)
	}
	return config
}

// olderMeasurement is a measurement in the file of e62c18a4.
func olderMeasurement(meter, hour int) Measurement {
	return Measurement{
		Market: energy, Meter: meterOf(meter), Register: 1000 * uint64(hour-11), MeasuredAt: time.Date(1999, 12, 31, hour, 0, 0, 0, time.UTC),
		ClockSync: "ntp", MeterStatus: "ok",
	}
}

// listed returns the statuses by meter and hour.
func listed(t *testing.T, box *Outbox) map[string]Status {
	t.Helper()
	all := map[string]Status{}
	for s, err := range box.Statuses("", time.Time{}) {
		if err != nil {
			t.Fatal(err)
		}
		all[fmt.Sprintf("%s %d", s.Meter, s.MeasuredAt.Hour())] = s
	}
	return all
}

func edit(t *testing.T, path string, fn func(table) error) {
	t.Helper()
	db := must(bbolt.Open(path, 0o600, nil))
	if err := errors.Join(db.Update(func(tx *bbolt.Tx) error { return fn(table{tx}) }), db.Close()); err != nil {
		t.Fatal(err)
	}
}

func startWith(t *testing.T, c *committee, config Config) *process {
	p := &process{life: &life{t: t, c: c}, ended: make(chan error, 1)}
	p.start(config)
	return p
}

func (c *committee) work(seconds int) {
	for range seconds {
		<-time.After(time.Second)
		c.tick()
		c.attest()
		synctest.Wait()
	}
}

func TestOlderOutboxContinuesInNewCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommittee(t, 9)
		var bases []*record
		for meter, hour := range []int{14, 12, 12, 12, 12, 13, 13, 12, 12} { // the last readings that the old cluster credited
			bases = append(bases, &record{Status: Status{Measurement: olderMeasurement(meter, hour)}})
		}
		if r := c.submit(must(c.signer("sunny").Readings(readingsOf(bases), "0", 1, time.Now(), time.Minute))); r.Err != nil {
			t.Fatal(r.Err)
		}
		c.work(3)
		clear(c.accepted)
		clear(c.credited)
		config := storedBy(t, "e62c18a4", c)
		box := must(Open(config))
		before := listed(t, box)
		if err := errors.Join(box.Store(olderMeasurement(0, 13), olderMeasurement(7, 13), olderMeasurement(0, 15)), box.Close()); err != nil {
			t.Fatal(err)
		}
		p := startWith(t, c, config) // a second Open migrates nothing
		c.work(60)
		after := listed(t, p.box)
		p.end()

		want := map[string]Stage{
			"meter-0 13": Paid, "meter-0 14": Settled, "meter-1 11": Refused, "meter-2 13": Rejected, "meter-3 13": Superseded,
			"meter-4 13": QuorumFailed, "meter-5 13": Accepted, "meter-8 13": Refused, // its meter_status is invalid
		}
		for meter := range 9 {
			want[meterOf(meter)+" 12"] = Baseline
		}
		for key, stage := range want {
			s := after[key]
			if s != before[key] || s.Stage != stage || !s.Done() || s.Archived.Cluster != olderCluster || s.ID != "" || s.Number+s.Settlement+s.Leaf != 0 {
				t.Errorf("%s: %+v, want it archived as %s", key, s, stage)
			}
		}
		if a := after["meter-0 14"].Archived; a.Number != 15 || a.Settlement != 2 || a.Leaf != 1475 || a.ID == "" {
			t.Errorf("its place in the archive: %+v", a)
		}
		if s := after["meter-6 13"]; s.Stage != Refused || s.Reason != "closed" || s.Signed != 2 || !s.Done() {
			t.Errorf("in doubt, and paid by the old cluster: %+v", s)
		}
		credited := map[string]int{}
		for _, key := range []string{"meter-0 15", "meter-6 14", "meter-7 13", "meter-7 14", "meter-8 14"} {
			s := after[key]
			if s.Stage != Paid || !s.Done() || s.isArchived() {
				t.Errorf("%s: %+v", key, s)
			}
			credited[fmt.Sprintf("%s %d", s.Meter, s.MeasuredAt.UnixMilli())] = 1
		}
		if len(before) != 22 || len(after) != 23 || !maps.Equal(c.accepted, credited) || !maps.Equal(c.credited, credited) || c.refused != 1 {
			t.Errorf("%d measurements, then %d; accepted %v, credited %v, %d refused", len(before), len(after), c.accepted, c.credited, c.refused)
		}

		config.Signer.Cluster[0]++
		if _, err := Open(config); err == nil || !strings.Contains(err.Error(), "the outbox belongs to") {
			t.Errorf("opened for a third cluster: %v", err)
		}
	})
}

func TestCopyUndoesAWrongGenesis(t *testing.T) {
	config := storedBy(t, "e62c18a4", newCommittee(t, 9))
	wrong := config
	wrong.Signer.Cluster[0]++
	first := must(Open(wrong))
	want := len(listed(t, first))
	if err := errors.Join(first.Close(), os.Rename(config.Path+copySuffix, config.Path)); err != nil {
		t.Fatal(err)
	}
	second := must(Open(config))
	defer second.Close()
	if got := len(listed(t, second)); got != want || got == 0 {
		t.Errorf("the copy has %d measurements, want %d", got, want)
	}
}

func TestArchivedMeasurementsMakeRoom(t *testing.T) {
	config := storedBy(t, "e62c18a4", newCommittee(t, 1))
	config.Capacity = 22
	box := mustOpen(t, config)
	for minute := range 17 {
		if err := box.Store(measurement(9, minute)); err != nil {
			t.Fatal(err)
		}
	}
	if err := box.Store(measurement(9, 17)); !errors.Is(err, ErrFull) {
		t.Errorf("an open measurement was dropped: %v", err)
	}
}

// The pages of a large file change under the cursor of the migration.
func TestLargeOlderOutbox(t *testing.T) {
	const many = 5_000
	config := storedBy(t, "e62c18a4", newCommittee(t, 1))
	edit(t, config.Path, func(t table) error {
		m := olderMeasurement(5, 13)
		r := must(t.get(recordKey(m.Meter, m.MeasuredAt)))
		for range many {
			r.MeasuredAt, r.Number = r.MeasuredAt.Add(time.Second), r.Number+1
			if err := t.bucket(bucketRecords).Put(r.key(), r.encode()); err != nil {
				return err
			}
		}
		return nil
	})
	next := uint64(16)
	for s, err := range mustOpen(t, config).Statuses(meterOf(5), time.Time{}) {
		if err != nil || s.Stage == Accepted && s.Archived.Number != next {
			t.Fatalf("%+v, %v; want number %d", s, err, next)
		}
		if s.Stage == Accepted {
			next++
		}
	}
	if next != 17+many {
		t.Errorf("the last number is %d", next-1)
	}
}

func TestRefusedFilesStayUntouched(t *testing.T) {
	c := newCommittee(t, 1)
	put := func(bucket, key []byte, value string) func(*Config) {
		return func(config *Config) {
			edit(t, config.Path, func(t table) error { return t.bucket(bucket).Put(key, []byte(value)) })
		}
	}
	for _, test := range []struct {
		release, want string
		change        func(*Config)
		as            any
	}{
		{"e62c18a4", "the same key as before", func(config *Config) { config.Signer = c.signer("city") }, nil},
		{"e62c18a4", "migrate --help", func(config *Config) { config.Signer.Cluster = [16]byte(must(hex.DecodeString(olderCluster))) }, new(*e62c18a4.DataError)},
		{"e62c18a4", "a record is corrupt", put(bucketRecords, []byte("meter-9"), "{"), nil},
		{"dbe36273", "the outbox belongs to", func(config *Config) { config.Signer.Key = storedSigner().Key }, nil},
		{"dbe36273", "once with the earlier key", func(config *Config) { config.Signer.Cluster = storedSigner().Cluster }, nil},
		{"dbe36273", "written by release v9.0.0 in format version 2", put(bucketMeta, metaFormat, `{"version":2,"written_by":"v9.0.0","more":1}`), new(*format.NewerError)},
		{"dbe36273", "its version is corrupt", put(bucketMeta, metaFormat, `{"version":`), nil},
	} {
		config := storedBy(t, test.release, c)
		test.change(&config)
		before := must(os.ReadFile(config.Path))
		if _, err := Open(config); err == nil || !strings.Contains(err.Error(), test.want) || test.as != nil && !errors.As(err, test.as) {
			t.Errorf("got %v, want %q", err, test.want)
		}
		if !bytes.Equal(before, must(os.ReadFile(config.Path))) {
			t.Errorf("%s: the file was changed", test.want)
		}
	}
}

// storedSigner is the owner of testdata/dbe36273.outbox.gz, which that release's example gateway wrote.
func storedSigner() command.Signer {
	return command.Signer{
		Key:     ed25519.NewKeyFromSeed(must(hex.DecodeString("1903c751e2ee42a94f43a9d3891a24a2152f89e2a0f0237ae60165355807e9d9"))),
		Cluster: [16]byte(must(hex.DecodeString("e0b44e32bf4aacae2ad26b9a0dd2a0e5"))),
	}
}

func TestOutboxWithoutVersionGetsOnlyAVersionAndItsProvider(t *testing.T) {
	config := storedBy(t, "dbe36273", newCommittee(t, 1))
	config.Signer = storedSigner()
	rows := func() map[string]string {
		all := map[string]string{}
		edit(t, config.Path, func(t table) error {
			return t.tx.ForEach(func(name []byte, b *bbolt.Bucket) error {
				return b.ForEach(func(k, v []byte) error { all[fmt.Sprintf("%s/%s", name, k)] = string(v); return nil })
			})
		})
		return all
	}
	want := rows()
	want["meta/format"] = fmt.Sprintf(`{"version":1,"written_by":%q}`, format.Release())
	want["meta/provider"] = config.Provider
	box := must(Open(config))
	if all := listed(t, box); len(all) != 3 || all["go-1 22"].Stage != Baseline || all["go-1 23"].Settlement != 9 || all["go-1 0"].Stage != Sent {
		t.Errorf("%+v", all)
	}
	if err := box.Close(); err != nil || !maps.Equal(rows(), want) {
		t.Errorf("got %q, %v\nwant %q", rows(), err, want)
	}
}

// newerLink answers like a cluster of a newer release: first with unknown codes, and with more in its events.
type newerLink struct {
	*link
	answers []func(envelope.Envelope) client.Result
}

func (l *newerLink) SubmitBatch(ctx context.Context, envelopes []envelope.Envelope) []client.Result {
	if len(l.answers) == 0 {
		return l.link.SubmitBatch(ctx, envelopes)
	}
	answer := l.answers[0]
	l.answers = l.answers[1:]
	return []client.Result{answer(envelopes[0])}
}

func (l *newerLink) Follow(ctx context.Context, f client.EventFilter, after uint64) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		for e, err := range l.link.Follow(ctx, f, after) {
			if e.Receipt != nil {
				e.Receipt = append(slices.Clone(e.Receipt[:len(e.Receipt)-1]), `,"tax":{"rate":7}}`...)
			}
			if err == nil && !yield(client.Event{Kind: "gift", Leaf: e.Leaf, Receipt: []byte(`{"kind":"gift"}`)}, nil) || !yield(e, err) {
				return
			}
		}
	}
}

func TestClusterOfNewerRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommittee(t, 1)
		config := configFor(t, c)
		newer := &newerLink{link: config.Cluster.(*link), answers: []func(envelope.Envelope) client.Result{
			func(envelope.Envelope) client.Result {
				return client.Result{Err: &client.Refused{Code: "Busy", Unconfirmed: true}}
			},
			func(e envelope.Envelope) client.Result {
				return client.Result{Outcome: api.Outcome{ID: e.Identity().String(), Code: "Audit"}, Err: &client.Refused{Code: "Audit", Logged: true}}
			},
			func(e envelope.Envelope) client.Result {
				return client.Result{Outcome: api.Outcome{ID: e.Identity().String(), Accepted: true, Refused: []api.RefusedReadings{{Code: "Audit", Positions: []int{0}}}}}
			},
		}}
		config.Cluster = newer
		p := startWith(t, c, config)
		if err := p.box.Store(olderMeasurement(0, 12), olderMeasurement(0, 13)); err != nil {
			t.Fatal(err)
		}
		c.work(90)
		if all := listed(t, p.box); len(newer.answers) > 0 || all["meter-0 12"].Stage != Baseline || all["meter-0 12"].Signed != 3 || all["meter-0 13"].Stage != Paid {
			t.Errorf("%+v", all)
		}
		p.end()
	})
}

func TestUnknownWordsOfADispute(t *testing.T) {
	box := mustOpen(t, configFor(t, newCommittee(t, 1)))
	r := &record{Status: Status{Measurement: olderMeasurement(0, 12), Stage: Paid, Settlement: 1, Disputes: 1}}
	if err := box.db.Update(func(tx *bbolt.Tx) error { return table{tx}.put(nil, r) }); err != nil {
		t.Fatal(err)
	}
	for i, status := range []string{"appealed", fsm.DisputeUpheld} {
		leaf := strict.Encode(fsm.DisputeReceipt{ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindDispute}, Market: energy, Settlement: 1, Status: status, Reason: "storm", Upheld: 5})
		if err := box.applyEvents(nil, []api.Event{{Leaf: api.Uint64(i + 1), Receipt: leaf}}); err != nil {
			t.Fatal(err)
		}
		if s := listed(t, box)["meter-0 12"]; s.Disputes != 1-i || s.Refunded != 0 || strings.Contains(s.Reason, `"storm" was upheld for 5`) != (i == 1) {
			t.Errorf("after %s: %+v", status, s)
		}
	}
}
