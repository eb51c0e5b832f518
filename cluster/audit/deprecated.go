package audit

import "github.com/tallyvault/tallyvault/treasury"

// Deprecated: use [Books.Record].
func (b *Books) Take(body any) error { return b.Record(body) }

// Deprecated: use [Books.CheckLedger].
func (b *Books) Agrees(l *treasury.Ledger) error { return b.CheckLedger(l) }
