package statements

import (
	"errors"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

const owner = "a cluster"

func units(n uint64) fsm.Amount { return uint128.From64(n) }

func legs(list ...any) (out []fsm.ReceiptLeg) {
	for i := 0; i < len(list); i += 3 {
		out = append(out, fsm.ReceiptLeg{From: list[i].(string), To: list[i+1].(string), Amount: units(uint64(list[i+2].(int)))})
	}
	return out
}

func head(date string) fsm.ReceiptHead {
	at, err := time.Parse(time.DateTime, date)
	if err != nil {
		panic(err)
	}
	return fsm.ReceiptHead{At: at.UnixMilli()}
}

// story has one receipt of every kind that moves money of sunny or city.
func story() []any {
	settled := fsm.CitedReadings{List: []fsm.SettledReading{{Number: 2}}}
	deposit := []fsm.Field{{Name: "account", Value: "payer/city"}, {Name: "asset", Value: "BLOCK"}, {Name: "amount", Value: "1000"}}
	return []any{
		&fsm.ThresholdReceipt{ReceiptHead: head("2026-10-30 10:00:00"), Command: "deposit", Facts: deposit},
		&fsm.ReadingReceipt{ReceiptHead: head("2026-10-31 09:00:00"), Meter: "roof", Status: "baseline"},
		&fsm.SettlementReceipt{ReceiptHead: head("2026-10-31 23:59:59"), Status: fsm.StatusHeld, Provider: "sunny", Payer: "city", Meter: "roof", Delta: 5, Gross: units(100), Fee: units(10), Net: units(90), Readings: settled},
		&fsm.SettlementReceipt{ReceiptHead: head("2026-11-01 00:00:00"), Status: fsm.StatusReceivable, Provider: "sunny", Payer: "city", Meter: "roof", Delta: 7, Gross: units(200), Fee: units(20), Net: units(180), Readings: settled},
		&fsm.SettlementReceipt{ReceiptHead: head("2026-11-02 00:00:00"), Status: fsm.StatusHeld, Provider: "sunny", Payer: "city", Meter: "roof", Delta: 7, Gross: units(200), Fee: units(20), Net: units(180)},
		&fsm.SettlementReceipt{ReceiptHead: head("2026-11-02 00:00:01"), Status: fsm.StatusHeld, Provider: "sunny", Payer: "city", Meter: "roof", Delta: 1, Readings: settled}, // costs nothing
		&fsm.ReleaseReceipt{ReceiptHead: head("2026-11-03 00:00:00"), Provider: "sunny", Net: units(90), Fee: units(10)},
		&fsm.DisputeReceipt{ReceiptHead: head("2026-11-04 08:00:00"), Status: fsm.DisputeOpen, Provider: "sunny", Payer: "city", Meter: "roof", Legs: legs("payer/city", "bonds/held", 7)},
		&fsm.DisputeReceipt{ReceiptHead: head("2026-11-04 09:00:00"), Status: fsm.DisputeUpheld, Provider: "sunny", Payer: "city", Meter: "roof", Legs: legs("provider/sunny/held", "payer/city", 30, "treasury/held", "payer/city", 3, "bonds/held", "payer/city", 7)},
		&fsm.FineReceipt{ReceiptHead: head("2026-11-04 09:00:00"), Provider: "sunny", Imposed: units(15)},
		&fsm.FineReceipt{ReceiptHead: head("2026-11-04 09:00:01"), Provider: "sunny", Paid: units(15)},
		&fsm.WithdrawalReceipt{ReceiptHead: head("2026-11-30 12:00:00"), Legs: legs("provider/sunny", "leaving", 50)},
		&fsm.DisbursementReceipt{ReceiptHead: head("2026-12-01 00:00:00"), Legs: legs("treasury/reserved", "provider/sunny/held", 40)},
	}
}

var facts = Facts{EpochBlocks: 10, BlockMs: 1_000, AllowanceMs: 10_000, Meter: func(string) oracle.Meter {
	return oracle.Meter{Provider: "sunny", Capacity: 100, IntervalMs: 30 * 60 * 1_000}
}, IsDebit: func(id fsm.Identity) bool { return id == debitID }}

func index(t testing.TB) *Index {
	t.Helper()
	x, replaced, err := Open(filepath.Join(t.TempDir(), "statements.db"), owner)
	if err != nil || replaced != nil {
		t.Fatal(err, replaced)
	}
	t.Cleanup(func() { _ = x.Close() })
	return x
}

// add adds receipts as the next leaves, in batches.
func add(t testing.TB, x *Index, batch int, bodies []any) {
	t.Helper()
	for part := range slices.Chunk(bodies, batch) {
		err := x.Write(facts, func(w *Writer, at Position) (Position, error) {
			for _, body := range part {
				if err := w.add(at.Leaves, body); err != nil {
					return at, err
				}
				at.Leaves++
			}
			return at, nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func day(date string) Day {
	at, err := time.Parse(time.DateOnly, date)
	if err != nil {
		panic(err)
	}
	return DayOf(at.UnixMilli())
}

// content writes all that the index has about an account in a period.
func content(x *Index, account, first, last string) (lines []string, err error) {
	line := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	err = x.Read(func(r *Reader) error {
		opening, err := r.Opening(account, day(first))
		line("opening %v held %v", opening.Total, opening.Held)
		return errors.Join(err,
			r.Movements(account, day(first), day(last), Place{}, func(m Movement) bool {
				line("%s leaf %d %v %v = %v", m.Day.Time().Format("01-02"), m.Leaf, m.Reason, m.Amount, m.Balance)
				return true
			}),
			r.Days(account, day(first), day(last), func(d DaySum) {
				line("%s closing %v held %v, %d reasons", d.Day.Time().Format("01-02"), d.Closing.Total, d.Closing.Held, len(d.Sums))
			}),
			r.Meters(account, day(last).Month(), "", func(m MeterSum) bool {
				line("%s %d settlements %v units %v refunds %v", m.Meter, m.Settlements, m.Units, m.Amount, m.Refunds)
				return true
			}),
			r.Readings(account, day(first), day(last), Place{}, func(p Place) bool {
				line("readings in leaf %d", p.Leaf)
				return true
			}))
	})
	return lines, err
}

func TestStatementOfAMonth(t *testing.T) {
	for _, batch := range []int{1, 5, 100} {
		x := index(t)
		add(t, x, batch, story())
		for account, want := range map[string][]string{
			"provider/sunny": {
				"opening 90 held 90", "11-02 leaf 4 settlement 180 = 270", "11-04 leaf 8 refund -30 = 240", "11-04 leaf 10 fine -15 = 225", "11-30 leaf 11 withdrawal -50 = 175",
				"11-02 closing 270 held 270, 1 reasons", "11-03 closing 270 held 180, 0 reasons", "11-04 closing 225 held 150, 2 reasons", "11-30 closing 175 held 150, 1 reasons",
				"roof 2 settlements 8 units 180 refunds -30", "readings in leaf 3", "readings in leaf 5",
			},
			"payer/city": {
				"opening 900 held 0", "11-02 leaf 4 settlement -200 = 700", "11-04 leaf 7 bond -7 = 693", "11-04 leaf 8 refund 33 = 726", "11-04 leaf 8 bond 7 = 733",
				"11-02 closing 700 held 0, 1 reasons", "11-04 closing 733 held 0, 2 reasons", "roof 2 settlements 8 units -200 refunds 33",
			},
			"provider/windy": {"opening 0 held 0"},
		} {
			if got, err := content(x, account, "2026-11-01", "2026-11-30"); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s in batches of %d: %v\n%q\nwant\n%q", account, batch, err, got, want)
			}
		}
		if got, err := content(x, "provider/sunny", "2026-12-01", "2026-12-31"); err != nil || got[0] != "opening 175 held 150" || got[1] != "12-01 leaf 12 disbursement 40 = 215" {
			t.Errorf("the next month: %q, %v", got, err)
		}
	}
}

// Pages continue behind the last movement, also within one receipt.
func TestPagesOfMovements(t *testing.T) {
	x := index(t)
	add(t, x, 100, story())
	var whole, paged []Place
	if err := x.Read(func(r *Reader) error {
		collect := func(to *[]Place, after Place, most int) error {
			return r.Movements("payer/city", 0, maxDay, after, func(m Movement) bool {
				*to = append(*to, m.Place)
				most--
				return most > 0
			})
		}
		err := collect(&whole, Place{}, 100)
		for range whole {
			after := Place{}
			if len(paged) > 0 {
				after = paged[len(paged)-1]
			}
			err = errors.Join(err, collect(&paged, after, 1))
		}
		return err
	}); err != nil || len(whole) != 6 || !reflect.DeepEqual(whole, paged) {
		t.Errorf("%v\n%v\n%v", err, whole, paged)
	}
}

// A closed index continues where it was. Without its file, or with one of another cluster, it begins
// again.
func TestIndexContinues(t *testing.T) {
	x := index(t)
	add(t, x, 3, story()[:8])
	want, err := content(x, "provider/sunny", "2026-10-01", "2026-11-30")
	if err != nil {
		t.Fatal(err)
	}
	if err := x.Close(); err != nil {
		t.Fatal(err)
	}
	again, replaced, err := Open(x.path, owner)
	if err != nil || replaced != nil {
		t.Fatal(err, replaced)
	}
	if p, err := again.Position(); err != nil || p.Leaves != 8 {
		t.Errorf("%+v, %v", p, err)
	}
	if got, err := content(again, "provider/sunny", "2026-10-01", "2026-11-30"); err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
	if err := again.Close(); err != nil {
		t.Fatal(err)
	}
	other, replaced, err := Open(x.path, "another cluster")
	if err != nil || replaced == nil {
		t.Fatal(err, replaced)
	}
	defer other.Close()
	if p, err := other.Position(); err != nil || p.Leaves != 0 {
		t.Errorf("%+v, %v", p, err)
	}
}

// Damage anywhere in the file is found, or changes nothing that is read.
func TestDamageIsNeverAWrongBalance(t *testing.T) {
	x := index(t)
	add(t, x, 100, story())
	want, err := content(x, "provider/sunny", "2026-10-01", "2026-12-31")
	if err != nil {
		t.Fatal(err)
	}
	if err := x.Close(); err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(x.path)
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	try := func(name string, data []byte) {
		path := filepath.Join(t.TempDir(), "damaged.db")
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		predicted, failed := Inspect(path, owner)
		damaged, replaced, err := Open(path, owner)
		if failed != nil || (predicted == nil) != (replaced == nil) {
			t.Errorf("Inspect returns %v and %v, but Open %v", predicted, failed, replaced)
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		defer damaged.Close()
		got, err := content(damaged, "provider/sunny", "2026-10-01", "2026-12-31")
		_, noticed := errors.AsType[*DamagedError](err)
		switch {
		case replaced != nil || noticed:
			found++
		case err != nil || !slices.Equal(got, want):
			t.Errorf("%s: %v\n%q", name, err, got)
		}
	}
	for at := 0; at < len(whole); at += 509 {
		data := slices.Clone(whole)
		data[at] ^= 0x10
		try(fmt.Sprintf("byte %d", at), data)
	}
	for _, size := range []int{1, 5_000, len(whole) / 2} {
		try(fmt.Sprintf("%d bytes", size), whole[:size])
	}
	if found == 0 {
		t.Error("no damage is found")
	}
}

// A bug in the code that reads or writes is no damage: a new file would have the same fate.
func TestBugIsNoDamage(t *testing.T) {
	x := index(t)
	add(t, x, 100, story())
	bug := func() error { return []error{}[len(story())] }
	for name, err := range map[string]error{
		"reading": x.Read(func(*Reader) error { return bug() }),
		"writing": x.Write(facts, func(_ *Writer, at Position) (Position, error) { return at, bug() }),
		"a row": x.Read(func(r *Reader) error {
			return r.Movements("payer/city", 0, maxDay, Place{}, func(Movement) bool { return bug() == nil })
		}),
	} {
		if _, damaged := errors.AsType[*DamagedError](err); damaged || err == nil || !strings.Contains(err.Error(), "statements_test.go") || !strings.Contains(err.Error(), "out of range") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if p, err := x.Position(); err != nil || p.Leaves != uint64(len(story())) {
		t.Errorf("afterwards: %+v, %v", p, err)
	}
}

func TestReasonsHaveNames(t *testing.T) {
	for r := Deposit; r <= Disbursement; r++ {
		if r.String() == "" || r.String() == "unknown" {
			t.Errorf("reason %d has no name", r)
		}
	}
	if got := Reason(200).String(); got != "unknown" {
		t.Error(got)
	}
}

// BenchmarkMonth reads one month behind a million settlements, and reports the size of the file.
func BenchmarkMonth(b *testing.B) {
	const meters, months = 100, 14
	x := index(b)
	start := head("2025-10-01 00:00:00").At
	settlements := 0
	var bodies []any
	for hour := range int64(months * 30 * 24) {
		for meter := range meters {
			at := fsm.ReceiptHead{At: start + hour*3_600_000 + int64(meter)}
			bodies = append(bodies, &fsm.SettlementReceipt{
				ReceiptHead: at, Status: fsm.StatusHeld, Provider: fmt.Sprint("provider-", meter%10), Payer: "city", Meter: fmt.Sprint("meter-", meter),
				Delta: 700, Gross: units(250), Fee: units(2), Net: units(248), Readings: fsm.CitedReadings{List: make([]fsm.SettledReading, 1)},
			})
			settlements++
		}
	}
	began := time.Now()
	add(b, x, 65_536, bodies)
	written := time.Since(began)
	file, err := os.Stat(x.path)
	if err != nil {
		b.Fatal(err)
	}
	b.ResetTimer()
	for b.Loop() {
		sum, lines := new(big.Int), 0
		err := x.Read(func(r *Reader) error {
			_, err := r.Opening("provider/provider-3", day("2026-05-01"))
			return errors.Join(err,
				r.Days("provider/provider-3", day("2026-05-01"), day("2026-05-31"), func(d DaySum) { sum.Add(sum, d.Sums[0].In) }),
				r.Movements("provider/provider-3", day("2026-05-01"), day("2026-05-31"), Place{}, func(Movement) bool { lines++; return lines < 100 }))
		})
		if err != nil || lines != 100 || sum.Int64() != 31*24*10*248 {
			b.Fatal(err, lines, sum)
		}
	}
	b.ReportMetric(float64(file.Size())/float64(settlements), "bytes/settlement")
	b.ReportMetric(float64(written.Microseconds())/float64(settlements), "µs/settlement")
}

// The readings and days of a meter can be read without those of others, the newest readings first.
func TestMeter(t *testing.T) {
	x := index(t)
	settled := fsm.CitedReadings{List: []fsm.SettledReading{{Number: 9}}}
	other := &fsm.SettlementReceipt{ReceiptHead: head("2026-12-02 00:00:00"), Status: fsm.StatusHeld, Provider: "sunny", Payer: "city", Meter: "barn", Delta: 3, Gross: units(50), Net: units(50), Readings: settled}
	add(t, x, 4, append(story(), other))
	var leaves []uint64
	var days []string
	err := x.Read(func(r *Reader) error {
		place := Place{}
		for {
			last := place
			err := r.ReadingsOfMeter("roof", place, func(p Place) bool {
				leaves, place = append(leaves, p.Leaf), p
				return false
			})
			if err != nil || place == last {
				break
			}
		}
		return errors.Join(r.ReadingsOfMeter("", Place{}, func(Place) bool { panic("there is no such meter") }),
			r.MeterDays("roof", 0, maxDay, func(d MarketDay) {
				days = append(days, fmt.Sprintf("%s: %d for %s", d.Day.Time().Format("01-02"), d.Settlements, d.Gross))
			}))
	})
	if want := []uint64{5, 3, 2, 1}; err != nil || !slices.Equal(leaves, want) {
		t.Errorf("leaves %v, want %v; %v", leaves, want, err)
	}
	if want := []string{"10-31: 1 for 100", "11-01: 1 for 200", "11-02: 1 for 0"}; !slices.Equal(days, want) {
		t.Errorf("days %q, want %q", days, want)
	}
}

func TestADirectoryIsNoDamagedIndex(t *testing.T) {
	dir := t.TempDir()
	replaced, predicted := Inspect(dir, owner)
	if _, _, err := Open(dir, owner); replaced != nil || err == nil || fmt.Sprint(predicted) != err.Error() {
		t.Errorf("Inspect returns %v and %v, but Open %v", replaced, predicted, err)
	}
}
