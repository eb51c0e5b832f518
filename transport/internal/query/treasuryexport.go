package query

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	RowsPerPayment = 1024     // rows of an export that are charged at a time
	exportBytes    = 64 << 10 // bytes written at a time
)

// Exporter writes an export in parts; it keeps one part and one row in memory.
type Exporter struct {
	Pay   func() error // charges RowsPerPayment more rows
	Write func([]byte) error

	pending bytes.Buffer
	rows    int
	Paid    int
	err     error
}

// exportLists is the end of an encoded export whose lists are empty.
const exportLists = `"accounts":[],"disbursements":[],"withdrawals":[],"epochs":[]}`

// Export writes exactly the bytes that encoding an api.TreasuryExport would give; a test
// compares them.
func (e *Exporter) Export(s State) error {
	head, whole := bytes.CutSuffix(e.encode(exportHead(s)), []byte(exportLists))
	if !whole {
		return errors.New("an export does not end with its lists")
	}
	e.pending.Write(head)
	e.list(`"accounts":[`, func() {
		s.Ledger().Accounts("", func(a treasury.Account) bool { return e.row(AccountOf(s, a)) })
	})
	e.list(`],"disbursements":[`, func() {
		s.Book().Disbursements(func(d *treasury.Disbursement) bool {
			return e.row(api.ExportedDisbursement{Disbursement: disbursementOf(s, d), Ballots: ballotsOf(s, d)})
		})
	})
	e.list(`],"withdrawals":[`, func() {
		s.Book().Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool { return e.row(WithdrawalOf(s, w)) })
	})
	e.list(`],"epochs":[`, func() {
		s.Book().History(0, func(f treasury.Flow) bool { return e.row(flowOf(f)) })
	})
	e.pending.WriteString("]}\n")
	e.flush()
	return e.err
}

// exportHead is an export with empty lists.
func exportHead(s State) api.TreasuryExport {
	return api.TreasuryExport{
		Format: api.ExportFormat, Cluster: s.Genesis().ClusterID(), Era: s.Era(), Index: api.Uint64(s.Number()), Leaves: api.Uint64(s.TreeSize()),
		Height: api.Uint64(s.Height()), TreasuryHeight: api.Uint64(s.Book().Height()), Now: s.Now(),
		Paused: append([]string{}, s.Book().PausedScopes()...), Money: moneyOf(s), Owed: owedPayouts(s), Series: exportedSeries(s),
		Accounts: []api.Account{}, Disbursements: []api.ExportedDisbursement{}, Withdrawals: []api.Withdrawal{}, Epochs: []api.TreasuryFlow{},
	}
}

func exportedSeries(s State) (list []api.ExportedSeries) {
	s.Oracle().Markets(func(m oracle.Market) bool {
		if series := s.Oracle().Series(m.ID); series.Exists() {
			list = append(list, api.ExportedSeries{Market: m.ID, Unit: m.Unit, Start: series.Start})
		}
		return true
	})
	return list
}

func (e *Exporter) list(begin string, rows func()) {
	e.pending.WriteString(begin)
	if e.err == nil {
		rows()
	}
	e.pending.Truncate(len(bytes.TrimSuffix(e.pending.Bytes(), []byte(","))))
}

// row writes one row of a list; it returns false to end the list.
func (e *Exporter) row(v any) bool {
	if e.rows == e.Paid {
		if e.err = e.Pay(); e.err != nil {
			return false
		}
		e.Paid += RowsPerPayment
	}
	e.rows++
	if e.pending.Len() >= exportBytes { // before the row, so that the last comma can still be removed
		e.flush()
	}
	e.pending.Write(e.encode(v))
	e.pending.WriteByte(',')
	return e.err == nil
}

func (e *Exporter) flush() {
	if e.err == nil {
		e.err = e.Write(e.pending.Bytes())
	}
	e.pending.Reset()
}

// encode writes JSON as the HTTP library does for other routes, without the newline at
// the end.
func (e *Exporter) encode(v any) []byte {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil && e.err == nil {
		e.err = err
	}
	return bytes.TrimSuffix(text.Bytes(), []byte("\n"))
}
