package table

import (
	"archive/zip"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"
)

// maxText limits the text of a sheet that is read into memory.
const maxText = 64 << 20

// Table is the rows of a file that are not empty, without spaces around their cells.
type Table struct {
	Rows      []Row
	Separator rune
	Unread    []string // names of the other sheets that have cells
}

// Read reads a text or workbook. The separator is the one with which the first rows have the highest score. There are
// no rows if that is zero. Only one sheet of a workbook may have a score.
func Read(file []byte, score func(Row) int) (t Table, err error) {
	switch kind := KindOf(file); kind {
	case "":
		text := Decode(file)
		if d, _, most := bestDialect(text, score); most > 0 {
			t.Rows, _ = split(text, d.Separator, 0)
			t.Separator = d.Separator
		}
		return t, nil
	case Excel:
		return readSheet(file, score)
	default:
		return t, KindError{kind}
	}
}

// KindOf is like [Kind] for a whole file. It also names the documents that are zip archives.
func KindOf(file []byte) string {
	kind := Kind(file[:min(len(file), HeadBytes)])
	if kind != Zip {
		return kind
	}
	archive, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return Damaged
	}
	return cmp.Or(ArchiveKind(archive), kind)
}

// readSheet returns the rows of the sheet that has a score.
func readSheet(file []byte, score func(Row) int) (found Table, err error) {
	w, err := OpenWorkbook(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return Table{}, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	var names []string
	for _, name := range w.Sheets() {
		var text limitedText
		if err := w.WriteText(name, &text); err != nil {
			return Table{}, fmt.Errorf("sheet %q: %w", name, err)
		}
		if rows, _ := split(text.text.String(), '\t', 0); sum(rows, score) > 0 {
			found.Rows, found.Separator, names = rows, '\t', append(names, name)
		} else if len(rows) > 0 {
			found.Unread = append(found.Unread, name)
		}
	}
	if len(names) > 1 {
		return Table{}, fmt.Errorf("the sheets %q all have such a table: save the one that counts in a file of its own", names)
	}
	return found, nil
}

type limitedText struct{ text strings.Builder }

func (l *limitedText) Write(p []byte) (int, error) {
	if l.text.Len()+len(p) > maxText {
		return 0, fmt.Errorf("it has more than %d MiB of text: split it", maxText>>20)
	}
	return l.text.Write(p)
}
