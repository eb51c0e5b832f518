package bankstatement

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/big"
	"path"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

const (
	maxFile     = 64 << 20 // bytes; in an archive, of all files together
	maxFiles    = 1_000    // in an archive
	maxBookings = 100_000
	maxColumns  = 256 // of a table
)

// page is one statement, report or notification as the bank wrote it. A file can have several.
type page struct {
	Statement // whose balances may be nil, each by itself

	name        string
	kind        string // its format, and for XML its element
	account     string
	gapAdvice   string    // follows the message that the balances do not add up
	accepted    []string  // files and transfers that a report accepts
	settled     []string  // those of them that the bank has paid
	from, until time.Time // days of its balances
}

// Open loads a file of a bank, so that it can be read with several options.
func Open(from userfiles.Store, path string) (*table.File, error) {
	content, err := userfiles.Read(from, path, maxFile)
	if err != nil {
		return nil, fmt.Errorf("reading the statement: %w", err)
	}
	return &table.File{Content: content}, nil
}

// Parse reads the content of such a file.
func Parse(content []byte, o Options) (Statement, error) {
	return Read(&table.File{Content: content}, o)
}

// Read reads a file that [Open] has loaded.
func Read(file *table.File, o Options) (Statement, error) {
	read := readFile
	if table.KindOf(file.Content) == table.Zip || bytes.HasPrefix(file.Content, []byte("PK\x05\x06")) {
		read = readArchive
	}
	pages, err := read(file, o)
	if err != nil {
		return Statement{}, err
	}
	count := 0
	for _, p := range pages {
		count += len(p.Movements)
	}
	if count > maxBookings {
		return Statement{}, errTooMany
	}
	return merge(pages, o)
}

var errTooMany = fmt.Errorf("it has more than %d transactions: download a shorter period", maxBookings)

// wanted ends the refusal of a file in another format.
const wanted = "download the statement as camt.053, camt.052, MT940 or CSV"

// readFile reads a file in the format that its content shows.
func readFile(file *table.File, o Options) ([]page, error) {
	switch kind := table.KindOf(file.Content); {
	case kind == table.Empty:
		return nil, errNoMovement
	case table.IsSpreadsheet(kind), kind == table.Damaged:
		return nil, table.KindError{Kind: kind}
	case kind != "" && kind != table.Excel:
		return nil, fmt.Errorf("%w: %s", table.KindError{Kind: kind}, wanted)
	case kind == "":
		text := table.Decode(file.Content)
		head := strings.TrimSpace(text)
		if strings.HasPrefix(head, "<") {
			return readXML(text, o.Money)
		}
		if swiftMessage.MatchString(head[:min(len(head), 1<<10)]) {
			return readMT940(text, o.Money)
		}
	}
	p, err := readTable(file, o)
	return []page{p}, err
}

func readArchive(file *table.File, o Options) (all []page, err error) {
	archive, err := zip.NewReader(bytes.NewReader(file.Content), int64(len(file.Content)))
	if err != nil {
		return nil, fmt.Errorf("the archive is corrupt, download it again: %w", err)
	}
	if len(archive.File) > maxFiles {
		return nil, fmt.Errorf("the archive has more than %d files: download a shorter period", maxFiles)
	}
	left, notes := int64(maxFile), []string(nil)
	for _, f := range archive.File {
		if f.FileInfo().IsDir() || strings.HasPrefix(f.Name, "__MACOSX/") || path.Base(f.Name) == ".DS_Store" {
			continue
		}
		var pages []page
		content, err := unpack(f, left)
		if left -= int64(len(content)); bytes.HasPrefix(content, []byte("%PDF")) {
			notes = append(notes, fmt.Sprintf("The PDF document %q in the archive is not read.", f.Name))
		} else if err == nil {
			pages, err = readFile(&table.File{Content: content}, o)
		}
		if err != nil {
			return nil, fmt.Errorf("%q in the archive: %w", f.Name, err)
		}
		for _, p := range pages {
			p.name = fmt.Sprintf("%s in %q", p.name, f.Name)
			all = append(all, p)
		}
	}
	if len(all) == 0 {
		return nil, errors.New("the archive has no statement: " + wanted)
	}
	if len(all) > 1 && (o.IgnoreLines != nil || o.Oldest != "") {
		return nil, errors.New("--ignore-line and --oldest-row are about one file, and the archive has several: unpack it")
	}
	all[0].Notes = append(all[0].Notes, notes...)
	return all, nil
}

// unpack returns a file in an archive, of which only so many bytes may be unpacked.
func unpack(f *zip.File, most int64) ([]byte, error) {
	packed, err := f.Open()
	if err != nil {
		return nil, err
	}
	defer packed.Close() //nolint:errcheck // it was only read
	content, err := io.ReadAll(io.LimitReader(packed, most+1))
	if int64(len(content)) > most {
		return nil, fmt.Errorf("the archive unpacks to more than %d MiB: download a shorter period", maxFile>>20)
	}
	return content, err
}

// leaveOut lists a row that is no movement.
func (p *page) leaveOut(line int, cells []string, err error) {
	u := Unread{Line: line, Cells: cells, Problem: err.Error(), Foreign: errors.As(err, new(otherCurrencyError))}
	if errors.Is(err, errUnbooked) {
		p.Unbooked = append(p.Unbooked, u)
	} else {
		p.Unread = append(p.Unread, u)
	}
}

var errUnbooked = errors.New("the bank has not booked it")

// takeBalance reads a balance of an XML file or of MT940, and returns nil for one that cannot be used.
func (p *page) takeBalance(amount, currency string, debt bool, money phrase.Money) *big.Int {
	minor, err := parseDecimal(amount, currency, money)
	if err != nil {
		p.Gaps = append(p.Gaps, fmt.Sprintf("the balance %.40q cannot be compared with the movements: %v", amount+" "+currency, err))
		return nil
	}
	if debt {
		minor.Neg(minor)
	}
	return minor
}
