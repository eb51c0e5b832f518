package query

import (
	"bytes"
	"encoding/json"
	"errors"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// An export written row by row has the same bytes as the encoded document, however few
// rows are charged at a time. An interrupted export is an error.
func TestExportIsTheDocument(t *testing.T) {
	machine, err := fsm.New(testGenesis(t, "export"))
	if err != nil {
		t.Fatal(err)
	}
	s := State{View: machine.View()}
	var got bytes.Buffer
	paid := 0
	taken := func(part []byte) error { got.Write(part); return nil }
	e := Exporter{Write: taken, Paid: 1, Pay: func() error { paid++; return nil }}
	if err := e.Export(s); err != nil || e.rows < 2 || paid != 1 {
		t.Fatalf("%d rows, paid %d times, %v", e.rows, paid, err)
	}
	var document api.TreasuryExport
	if err := json.Unmarshal(got.Bytes(), &document); err != nil || len(document.Accounts)+len(document.Epochs) != e.rows {
		t.Fatalf("%v: %s", err, got.Bytes())
	}
	if want := asDocument(t, document); !bytes.Equal(got.Bytes(), want) {
		t.Errorf("export\n%s\nwant\n%s", got.Bytes(), want)
	}
	broken := errors.New("broken")
	for name, e := range map[string]*Exporter{
		"nothing more is paid":  {Write: taken, Pay: func() error { return broken }},
		"the reader has left":   {Write: func([]byte) error { return broken }, Paid: 100},
		"both, the first first": {Write: func([]byte) error { return errors.New("written") }, Pay: func() error { return broken }},
	} {
		if err := e.Export(s); !errors.Is(err, broken) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// asDocument encodes a value as other routes do.
func asDocument(t *testing.T, v any) []byte {
	t.Helper()
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		t.Fatal(err)
	}
	return text.Bytes()
}

// An export keeps only a part of its rows in memory, and charges for all of them.
func TestExportMemoryIsLimited(t *testing.T) {
	const rows = 50_000
	account := api.Account{Account: "payer/city", Asset: "BLOCK", Debits: "1", Credits: "2", Balance: "1"}
	var got bytes.Buffer
	paid, most := 0, 0
	e := Exporter{
		Paid:  RowsPerPayment,
		Pay:   func() error { paid++; return nil },
		Write: func(part []byte) error { most = max(most, len(part)); got.Write(part); return nil },
	}
	e.list("[", func() {
		for range rows {
			if !e.row(account) {
				return
			}
		}
	})
	e.pending.WriteString("]\n")
	e.flush()
	var list []api.Account
	if err := json.Unmarshal(got.Bytes(), &list); err != nil || len(list) != rows || list[rows-1] != account {
		t.Errorf("%d rows, %v", len(list), err)
	}
	if want := (rows - 1) / RowsPerPayment; paid != want || most > exportBytes+4096 {
		t.Errorf("paid %d times, want %d; held %d bytes", paid, want, most)
	}
}

// A draft can exist before the treasury's first height.
func TestDatesBeforeTheFirstHeight(t *testing.T) {
	machine, err := fsm.New(testGenesis(t, "dates"))
	if err != nil {
		t.Fatal(err)
	}
	s, out := State{View: machine.View()}, api.OneDisbursement{}
	s.addLiveParts(&out, &treasury.Disbursement{Status: treasury.Draft})
	if out.Earliest == nil || s.Book().Height() != 0 {
		t.Errorf("at height %d: %+v", s.Book().Height(), out.Earliest)
	}
}
