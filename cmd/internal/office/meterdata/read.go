package meterdata

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/dsmr"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/greenbutton"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/nem12"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portalcsv"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// Format is the format of a file.
type Format string

// The formats.
const (
	Auto        Format = ""      // the content of the file decides
	CSV         Format = "csv"   // also the sheets of workbooks
	NEM12       Format = "nem12" // also NEM13; the header of the file distinguishes them
	GreenButton Format = "greenbutton"
	DSMR        Format = "dsmr" // P1 telegrams of smart meters
)

// FormatNames lists the formats for help texts and errors.
var FormatNames = []string{"csv", "xlsx", "nem12", "greenbutton", "dsmr"}

// ParseFormat parses the name of a format.
func ParseFormat(text string) (Format, error) {
	switch f := Format(strings.ToLower(text)); f {
	case Auto, CSV, NEM12, GreenButton, DSMR:
		return f, nil
	case "xlsx":
		return CSV, nil
	}
	return "", fmt.Errorf("format %q is not known: want one of %s", text, strings.Join(FormatNames, ", "))
}

// readContent reads all files with readings in a file, and returns their format.
func readContent(u *unpacker, b *intervals.Builder, file *io.SectionReader, f Format) (Format, error) {
	u.sheets, u.parts, u.unpacked = b.Options().Sheets, nil, 0
	if err := u.add("", 0, openerOf(file), file); err != nil {
		return f, err
	}
	parts, err := chooseParts(b, u.parts, f)
	if err != nil {
		return f, err
	}
	if parts[0].format == CSV {
		return CSV, readCSV(b, parts)
	}
	log, days := dsmr.NewLog(b), nem12.NewReader(b)
	for _, p := range parts {
		if len(parts) > 1 {
			b.BeginPart(p.name)
		}
		if err := readPart(b, log, days, p); err != nil {
			if p.name != "" {
				err = fmt.Errorf("%s in the archive: %w", p.name, err)
			}
			return p.format, err
		}
	}
	return parts[0].format, errors.Join(log.Finish(), days.Finish())
}

// readCSV reads all files together, because they decide together what a date or a number means.
func readCSV(b *intervals.Builder, parts []part) error {
	files := make([]portalcsv.Part, len(parts))
	for i, p := range parts {
		files[i] = portalcsv.Part{Name: p.name, Title: p.sheet, Open: p.open}
		if p.note != "" {
			b.Note("%s", p.note)
		}
	}
	if len(files) == 1 {
		files[0].Name, files[0].Title = "", ""
	}
	err := portalcsv.Read(b, files)
	if parts[0].sheet != "" {
		u := &b.Summary().Understood
		u.Encoding, u.Separator = "xlsx", ""
	}
	return err
}

// readPart reads one file with the reader of its format.
func readPart(b *intervals.Builder, log *dsmr.Log, days *nem12.Reader, p part) error {
	text, err := table.OpenText(p.open)
	if err != nil {
		return err
	}
	open := text.Open
	if p.format != NEM12 && text.Encoding == table.Windows1252 { // XML names its encoding, and a CRC covers bytes.
		open = p.open
	}
	file, err := open()
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // it was only read
	switch p.format {
	case NEM12:
		return days.Read(file)
	case GreenButton:
		return greenbutton.Read(file, b)
	default:
		return log.Read(b.Part(), file)
	}
}
