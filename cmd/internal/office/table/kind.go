package table

import (
	"archive/zip"
	"bytes"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// Names of kinds that callers tell apart.
const (
	Empty   = "an empty file"
	Zip     = "a zip archive"
	Damaged = "a corrupt archive"
	Excel   = "an Excel workbook"
)

// HeadBytes is the length of the beginning that shows the kind of a file.
const HeadBytes = 64 << 10

// signatures are the first bytes of files that are no tables, or none that can be read.
var signatures = []struct{ magic, name string }{
	{"%PDF", "a PDF document"},
	{"\x89PNG", "a picture"},
	{"\xff\xd8\xff", "a picture"},
	{"GIF8", "a picture"},
	{"\x00\x00\x00\x01Bud1", "a folder's settings on macOS"},
	{"\x00\x05\x16\x07", "file attributes of macOS"},
	{"{\\rtf", "a text document"},
	{"\xd0\xcf\x11\xe0", "a spreadsheet or document of an old Office version, or one with a password"},
	{"7z\xbc\xaf\x27\x1c", "a 7z archive"},
	{"Rar!", "a RAR archive"},
	{"BZh", "a file packed with bzip2"},
	{"\xfd7zXZ", "a file packed with xz"},
	{"\x28\xb5\x2f\xfd", "a file packed with zstd"},
	{"\x1f\x8b", "a file packed with gzip"},
	{"PK\x03\x04", Zip},
	{"PK\x05\x06", "an empty archive"},
	{"SQLite format 3", "a database"},
	{"PAR1", "a Parquet file"},
}

// textForms are the beginnings of texts that are no tables.
var textForms = []struct {
	name string
	form *lazyregexp.Regexp
}{
	{"a JSON file", lazyregexp.New(`^(\{\s*["}]|\[\s*([{\[\]]|("[^"]*"|-?[0-9.]+)\s*[,\]]))`)},
	{"a web page", lazyregexp.New(`(?is)^(<[?!][^>]*>\s*)*<(!doctype html|html|head|body|div|table|title)\b`)},
	{"a spreadsheet in XML of Excel 2003", lazyregexp.New(`(?s)^(<\?[^>]*>\s*)*<(\w+:)?Workbook\b`)},
	{"an EDIFACT message, such as MSCONS", lazyregexp.New(`^(UNA.{6}\s*)?UNB\+`)},
	{"an OFX or QFX file", lazyregexp.New(`(?i)OFXHEADER|<OFX>`)},
	{"a QIF file", lazyregexp.New(`(?i)^!(type:|account)`)},
	{"a BAI2 file", lazyregexp.New(`^01,.*/\n02,`)},
	{"a CODA file", lazyregexp.New(`^00000\d{9}05[ D].{111}\n`)},
}

// Kind names a file that is no text with rows, by its first bytes: "a PDF document". It returns "" for other files,
// and for XML of an unknown kind.
func Kind(head []byte) string {
	for _, s := range signatures {
		if bytes.HasPrefix(head, []byte(s.magic)) {
			return s.name
		}
	}
	const enough = 1 << 10
	text := strings.TrimSpace(Decode(head))
	text = text[:min(len(text), enough)]
	switch {
	case text == "":
		return Empty
	case strings.Contains(text, "\x00"):
		return "binary data"
	}
	for _, f := range textForms {
		if f.form.MatchString(text) {
			return f.name
		}
	}
	return ""
}

// documentParts are files whose names show that a zip archive is a document.
var documentParts = map[string]string{
	"xl/workbook.xml": Excel, "xl/workbook.bin": "a spreadsheet in the binary format xlsb", "word/document.xml": "a text document",
	"META-INF/manifest.xml": "a spreadsheet or document of LibreOffice", "Index/Document.iwa": "a spreadsheet or document of Apple",
}

// ArchiveKind names the document that a zip archive is, or returns "".
func ArchiveKind(archive *zip.Reader) string {
	for _, f := range archive.File {
		if kind := documentParts[strings.ReplaceAll(f.Name, `\`, "/")]; kind != "" {
			return kind
		}
	}
	return ""
}

// IsSpreadsheet reports whether a spreadsheet can open a file of this kind, and save it in a form that is read.
func IsSpreadsheet(kind string) bool { return slices.Contains(strings.Fields(kind), "spreadsheet") }

// KindError says that a file is of a kind that is not read.
type KindError struct{ Kind string }

func (e KindError) Error() string {
	switch {
	case e.Kind == Empty:
		return "it is empty"
	case e.Kind == Damaged:
		return "the workbook or archive is corrupt or truncated: download it again"
	case IsSpreadsheet(e.Kind):
		return "it is " + e.Kind + ": save the sheet as xlsx or CSV"
	}
	return "it is " + e.Kind + ", which this program does not read"
}
