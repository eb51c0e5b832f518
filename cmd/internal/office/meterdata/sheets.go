package meterdata

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// workbook keeps the sheets that were parsed, as texts.
type workbook struct {
	*table.Workbook
	texts map[string]*io.SectionReader
}

func (u *unpacker) openWorkbook(name string, file *io.SectionReader) (*workbook, error) {
	if name == "" && u.book != nil {
		return u.book, nil
	}
	opened, err := table.OpenWorkbook(file, file.Size())
	if err != nil {
		return nil, err
	}
	book := &workbook{opened, map[string]*io.SectionReader{}}
	if name == "" { // An archive may have several files of one name.
		u.book = book
	}
	return book, nil
}

// addWorkbook lists the sheets of a workbook as CSV files. Several sheets often have the same energy, for example by
// the hour and by the day, so only the user can choose among them.
func (u *unpacker) addWorkbook(name string, file *io.SectionReader) error {
	book, err := u.openWorkbook(name, file)
	if err != nil {
		return err
	}
	for _, pattern := range u.sheets {
		if !slices.ContainsFunc(book.Sheets(), func(sheet string) bool { return MatchesSheet(pattern, sheet) }) {
			return fmt.Errorf("--worksheet %.40q: the workbook has the sheets %.40q", pattern, book.Sheets())
		}
	}
	var sheets []part
	var answers []doubt.Answer
	for _, sheet := range book.Sheets() {
		p := part{name: within(name, sheet), content: content{name: "a sheet that --worksheet does not name"}, sheet: sheet}
		if len(u.sheets) == 0 || slices.ContainsFunc(u.sheets, func(pattern string) bool { return MatchesSheet(pattern, sheet) }) {
			if err := u.readSheet(&p, book, sheet); err != nil {
				return fmt.Errorf("sheet %q: %w", sheet, err)
			}
		}
		if p.format != "" {
			answers = append(answers, doubt.With("worksheet", sheet))
		}
		if p.content.name != table.Empty {
			sheets = append(sheets, p)
		}
	}
	switch {
	case len(answers) == 0 && len(u.sheets) > 0:
		return fmt.Errorf("--worksheet names no sheet with cells: the workbook has %.40q", book.Sheets())
	case len(sheets) == 0:
		sheets = []part{{name: name, content: content{name: table.Empty}}}
	case len(answers) == 0 && len(sheets) == 1:
		sheets[0].content = content{format: CSV} // The reader says what it lacks.
	case len(answers) == 0 && name == "":
		return fmt.Errorf("no sheet has rows with a date and a number: name one of %.40q with --worksheet", book.Sheets())
	case len(answers) > 1 && len(u.sheets) == 0:
		all := doubt.With("worksheet", "*").Means("all of them, as parts of the same meters")
		return doubt.Ask("several sheets have readings, maybe of the same energy", append(answers, all)...)
	}
	u.parts = append(u.parts, sheets...)
	return nil
}

// MatchesSheet reports whether a pattern of --worksheet names a sheet.
func MatchesSheet(pattern, sheet string) bool {
	is, _ := path.Match(strings.ToLower(pattern), strings.ToLower(sheet)) // a name may have any character
	return is || strings.EqualFold(pattern, sheet)
}

// readSheet copies the text of a sheet, and finds out whether it has readings. The user has said so if --worksheet has its
// whole name.
func (u *unpacker) readSheet(p *part, book *workbook, sheet string) error {
	if book.texts[sheet] == nil {
		text, err := u.keep(func(to io.Writer) error { return book.WriteText(sheet, to) })
		if err != nil {
			return err
		}
		book.texts[sheet] = text
	}
	p.open, p.note = openerOf(book.texts[sheet]), book.HiddenNote(sheet)
	head, err := readHead(p.open)
	named := slices.ContainsFunc(u.sheets, func(name string) bool { return strings.EqualFold(name, sheet) })
	switch text := strings.TrimSpace(string(head)); {
	case text == "":
		p.content.name = table.Empty
	case isNEM(strings.ReplaceAll(text, "\t", ",")):
		return errors.New("it is a NEM12 file that a spreadsheet has saved: import the file as it was downloaded")
	case named || hasReadings(text):
		p.content = content{format: CSV, table: isTable}
	default:
		p.content.name = "a sheet without readings"
	}
	return err
}

// hasReadings tells a sheet of readings from one with facts about the customer.
func hasReadings(text string) bool {
	const leastNumbers = 12 // in a sheet whose dates are not recognized, or stand above the numbers
	dated, numbers := 0, 0
	for line := range strings.Lines(text) {
		cells := strings.Split(line, "\t")
		if row, _ := checkRow(cells); row == isTable {
			dated++
		}
		numbers += len(slices.DeleteFunc(cells, func(cell string) bool { return !plainNumber.MatchString(strings.TrimSpace(cell)) }))
	}
	return dated > 0 || numbers >= leastNumbers
}
