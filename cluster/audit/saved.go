package audit

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/internal/priceaudit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/format"
)

// A file with saved books has a first line with its version, the parts of the books in package gob's encoding, the rest
// of an audit's result if it is one, and the SHA-256 of all that. Raise the version when a part changes,
// unless it only gains fields that are zero under the released rules: package gob reads such files in both directions.
const (
	savedPrefix  = "tallyvault-audit "
	savedVersion = 1
	// pricedVersion is that of an audit's result once a price series has begun. It has one more part.
	pricedVersion = 2
)

// SavedBooks are books of [NewJournalBooks] after the first leaves of a journal.
type SavedBooks struct {
	Leaves uint64
	Root   tlog.Hash // of these leaves
	Books  *Books
}

// parts returns all that is saved. The types of their rows export their fields for package gob.
func (s *SavedBooks) parts() []any {
	b := s.Books
	a, o := &b.terms.agreements, &b.terms.outflows
	return []any{
		&s.Leaves, &s.Root, &b.balances, &b.settlements, &b.settled, &b.disbursements, &b.withdrawals, &b.disputes, &b.fines,
		&b.Settlements, &b.Releases, &b.Deposits, &b.Disbursements, &b.Withdrawals, &b.Disputes,
		&a.rows, &a.realTime, &a.sure, &a.doubtful,
		&o.active, &o.budgets.rows, &o.addresses, &o.references, &o.owed, &o.inherited, &o.setAside, &o.debited, &o.compensated, &o.steps, &o.needs,
	}
}

// Write writes the file that [ReadBooks] reads.
func (s SavedBooks) Write(to io.Writer) error { return writeSaved(to, savedVersion, s.parts(), nil) }

// writeSaved writes parts, and then a state unless it is nil.
func writeSaved(to io.Writer, version uint32, parts []any, state *fsm.View) error {
	sum := sha256.New()
	out := io.MultiWriter(to, sum)
	_, err := io.WriteString(out, format.Header(savedPrefix, version))
	encoder := gob.NewEncoder(out)
	for _, part := range parts {
		err = cmp.Or(err, encoder.Encode(part))
	}
	if err == nil && state != nil {
		err = state.WriteSnapshot(out, state.Digest())
	}
	if err == nil {
		_, err = to.Write(sum.Sum(nil))
	}
	return err
}

// ReadBooks reads the books that [SavedBooks.Write] has written to a file.
func ReadBooks(path string, g *genesis.Signed) (SavedBooks, error) {
	s := emptyBooks(g)
	err := readSaved(path, s.parts(), nil, func(io.Reader) error { return nil })
	return s, err
}

func emptyBooks(g *genesis.Signed) SavedBooks {
	s := SavedBooks{Books: NewJournalBooks(g)}
	clear(s.Books.terms.agreements.realTime) // a map that is read keeps its rows
	return s
}

// readSaved reads the parts of a file, and calls rest with what follows them. Unless prices is nil, the file may have
// that part too.
func readSaved(path string, parts []any, prices *priceaudit.Book, rest func(io.Reader) error) error {
	foreign := fmt.Errorf("%s is not the saved state of an audit", path)
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // opening a pipe would wait
		return cmp.Or(err, foreign)
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	length, _ := f.Seek(-sha256.Size, io.SeekEnd) // 0 for a shorter file
	in := bufio.NewReader(io.NewSectionReader(f, 0, length))
	first, _ := in.ReadSlice('\n')
	if !bytes.HasPrefix(first, []byte(savedPrefix)) {
		return foreign
	}
	known := uint32(savedVersion)
	if prices != nil {
		known = pricedVersion
		if bytes.HasPrefix(first, fmt.Appendf(nil, "%s%d ", savedPrefix, pricedVersion)) {
			parts = append(parts, prices)
		}
	}
	if err := format.CheckHeader(path, first, savedPrefix, known); err != nil {
		return err
	}
	sum, stated := sha256.New(), make([]byte, sha256.Size)
	_, err = io.Copy(sum, io.NewSectionReader(f, 0, length))
	if _, short := io.ReadFull(f, stated); cmp.Or(err, short) != nil || !bytes.Equal(stated, sum.Sum(nil)) {
		return fmt.Errorf("%s is corrupt", path)
	}
	decoder := gob.NewDecoder(in)
	for _, part := range parts {
		err = cmp.Or(err, decoder.Decode(part))
	}
	if err == nil {
		err = rest(in)
	}
	if err != nil {
		return fmt.Errorf("%s cannot be continued: %w", path, err)
	}
	return nil
}

// parts returns what an audit saves besides its state.
func (a *audit) parts(s *SavedBooks) []any {
	r := &a.report
	return append(s.parts(), &r.Entries, &r.Refused, &r.Commands, &r.Receipts, &r.Cuts)
}

// save writes the result up to the present leaf.
func (a *audit) save(to io.Writer) error {
	view := a.machine.View()
	parts := a.parts(&SavedBooks{view.TreeSize(), view.Root(), a.books})
	if a.prices.IsEmpty() {
		return writeSaved(to, savedVersion, parts, view)
	}
	return writeSaved(to, pricedVersion, append(parts, &a.prices), view)
}

// resume continues with a saved result, if there is one.
func (a *audit) resume(path string) error {
	s := emptyBooks(a.config.Genesis)
	err := readSaved(path, a.parts(&s), &a.prices, func(state io.Reader) (err error) {
		a.machine, _, err = fsm.ReadSnapshot(a.config.Genesis, state)
		return err
	})
	switch size := min(a.report.Checkpoint.Size, a.config.Source.Size()); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case format.IsNewer(err):
		return err
	case err != nil:
		return fmt.Errorf("%w; name another file, and the audit begins with the genesis", err)
	case size < s.Leaves:
		return fmt.Errorf("%s covers %d leaves, and this journal under its checkpoint only %d: audit a node that is up to date. After a recovery that lost "+
			"these leaves, begin with another file", path, s.Leaves, size)
	}
	a.books, a.report.Leaves, a.report.Resumed = s.Books, s.Leaves, s.Leaves
	a.prices.Continue(a.machine.View())
	return nil
}
