package treasury

import (
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/internal/row"
)

// tagAccount is the first byte of every account row.
const tagAccount = 0x01

// Image emits the whole ledger as rows, in order of account id. Two ledgers are
// equal exactly when their rows are. A row is only valid during the call of emit.
func (l *Ledger) Image(emit func(row []byte)) {
	var c coder
	for _, a := range l.accounts.Scan {
		c.Begin(tagAccount)
		c.account(&a)
		emit(c.Row())
	}
}

// Load reads one row that Image emitted, in the same order, into a ledger that
// began empty. It returns an error and changes nothing if Image could not have
// emitted that row there. CheckConservation compares the sums after the last row.
func (l *Ledger) Load(raw []byte) error {
	if len(raw) == 0 {
		return errors.New("loading a ledger row: it is empty")
	}
	if raw[0] != tagAccount {
		return fmt.Errorf("loading a ledger row: unknown tag 0x%02x", raw[0])
	}
	var a Account
	c := coder{row.Read(raw[1:])}
	if c.account(&a); c.End() != nil {
		return fmt.Errorf("loading an account row: %w", c.End())
	}
	if err := a.check(a.ID); err != nil {
		return fmt.Errorf("loading an account row: %w", err)
	}
	if last, _, ok := l.accounts.Max(); ok && a.ID <= last {
		return fmt.Errorf("loading an account row: %s is out of order after %s", a.ID, last)
	}
	if l.accounts.Len() >= MaxAccounts {
		return fmt.Errorf("loading an account row: there are more than %d", MaxAccounts)
	}
	l.accounts.Set(a.ID, a)
	return nil
}
