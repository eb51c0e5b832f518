package meterdata

import (
	"bytes"
	"encoding/xml"
	"io"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// content is the result of detecting what a file contains.
type content struct {
	format Format    // of files with readings; empty for all others
	packed packing   // of archives and compressed files
	name   string    // of all others: "a web page", "a PDF document"
	table  certainty // of CSV: whether its rows look like readings
}

// packing is the way in which a file contains others.
type packing string

const (
	packedZip  packing = "zip"
	packedGzip packing = "gzip"
	packedTar  packing = "tar"
)

// certainty tells how sure it is that a text is a table of readings.
type certainty int

const (
	noTable    certainty = iota // no row has several columns and a number
	maybeTable                  // no such row has a date
	datesAside                  // the dates are in other rows, as in a header
	isTable
)

// detect returns the content of a file by its beginning.
func detect(head []byte) content {
	const tarMagicAt = 257
	switch {
	case bytes.HasPrefix(head, []byte("PK\x03\x04")):
		return content{packed: packedZip}
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		return content{packed: packedGzip}
	case len(head) > tarMagicAt && bytes.HasPrefix(head[tarMagicAt:], []byte("ustar")):
		return content{packed: packedTar}
	}
	if kind := table.Kind(head); kind != "" {
		return content{name: kind}
	}
	text := table.Decode(head)
	switch trimmed := strings.TrimSpace(text); {
	case strings.HasPrefix(trimmed, "<"):
		return detectXML(trimmed)
	case isNEM(trimmed):
		return content{format: NEM12}
	case obisLine.MatchString(text):
		return content{format: DSMR}
	}
	return content{format: CSV, table: findTable(text)}
}

// detectXML distinguishes Green Button files from other XML by the root element.
func detectXML(text string) content {
	decoder := xml.NewDecoder(strings.NewReader(text))
	decoder.Strict = false
	decoder.CharsetReader = func(_ string, input io.Reader) (io.Reader, error) { return input, nil } // Names are ASCII.
	for {
		token, err := decoder.RawToken()
		if err != nil {
			return content{name: "text with tags"}
		}
		root, ok := token.(xml.StartElement)
		if !ok {
			continue
		}
		switch name := strings.ToLower(root.Name.Local); name {
		case "feed":
			return content{format: GreenButton}
		case "stylesheet", "transform":
			return content{name: "a stylesheet"}
		default:
			return content{name: "XML with the root element <" + name[:min(len(name), 40)] + ">"}
		}
	}
}

// isNEM reports whether a text begins with a record of NEM12 or NEM13. Some files begin
// without the header record 100.
func isNEM(text string) bool {
	line, _, _ := strings.Cut(text, "\n")
	fields := strings.Split(strings.ReplaceAll(line, `"`, ""), ",")
	for i := range fields {
		fields[i] = strings.TrimSpace(fields[i])
	}
	switch fields[0] {
	case "100":
		return len(fields) > 1 && strings.HasPrefix(fields[1], "NEM1")
	case "200":
		return len(fields) >= 9 && wholeNumber.MatchString(fields[8])
	case "250":
		return len(fields) >= 20
	}
	return false
}

var wholeNumber = lazyregexp.New(`^[0-9]{1,4}$`)

// obisLine matches a line of a P1 telegram with the value of a register.
var obisLine = lazyregexp.New(`(?m)^[0-9]-[0-9]{1,2}:[0-9]{1,3}\.[0-9]{1,3}\.[0-9]{1,3}(\*[0-9]{1,3})?\(`)

// findTable looks for rows with a date and a number.
func findTable(text string) certainty {
	found, dates := noTable, false
	for line := range strings.Lines(text) {
		for _, separator := range []string{",", ";", "\t", "|"} {
			row, hasDate := checkRow(strings.Split(line, separator))
			found, dates = max(found, row), dates || hasDate
			if found == isTable {
				return found
			}
		}
	}
	if found == maybeTable && dates {
		return datesAside
	}
	return found
}

func checkRow(fields []string) (found certainty, date bool) {
	number := false
	for _, field := range fields {
		field = strings.Trim(field, "\" \t\r\n")
		switch {
		case calendarDate.MatchString(field):
			date = true
		case plainNumber.MatchString(field):
			number = true
		}
	}
	switch {
	case date && number:
		return isTable, true
	case number && len(fields) > 1:
		return maybeTable, false
	}
	return noTable, date && len(fields) > 1
}

var (
	calendarDate = lazyregexp.New(`^([0-9]{1,4}[-/.][0-9]{1,2}[-/.][0-9]{1,4}|[0-9]{8}([T ]|$)|1[0-9]{9}([0-9]{3})?$|[0-9]{1,2}[- ]?[A-Za-z]{3,9}\.?[- ]?,?[0-9]{2,4}|[A-Za-z]{3,9}\.? [0-9]{1,2},? [0-9]{4})`)
	plainNumber  = lazyregexp.New(`^[-+]?[0-9.,']*[0-9]([eE][-+]?[0-9]+)?( ?[kM]?Wh?)?$`)
)
