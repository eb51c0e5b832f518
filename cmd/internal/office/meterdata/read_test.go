package meterdata

import (
	"archive/zip"
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// writeArchive writes a zip archive of files, given as pairs of name and text.
func writeArchive(t *testing.T, files ...string) string {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for i := 0; i < len(files); i += 2 {
		f, err := w.Create(files[i])
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Write([]byte(files[i+1])); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return writeFile(t, b.String())
}

func writeFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "NEM12#a file#of meters")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// nemDay returns a NEM12 file with one day of six-hour intervals.
func nemDay(date, values string) string {
	return "100,NEM12,1,a,b\n200,N1,E1,,E1,,,kWh,360\n300," + date + "," + values + ",A\n900\n"
}

func TestArchives(t *testing.T) {
	one := nemDay("20240101", "1,2,3,4")
	file, err := ReadFile(writeArchive(t, "NEM12#x#y.csv", one), NEM12, intervals.Options{})
	if err != nil || file.Summary.Meters[0].KWh != "10" {
		t.Errorf("one file: %v, %+v", err, file.Summary)
	}
	// The parts count as one file. If two of them have a day and neither is later, the first one counts.
	file, err = ReadFile(writeArchive(t, "in/", "", "in/a.csv", one, "__MACOSX/._a.csv", "x", "in/b.csv", nemDay("20240102", "5,x,5,5"), "in/c.csv", nemDay("20240102", "7,7,7,7")),
		NEM12, intervals.Options{})
	if err != nil || file.Summary.Meters[0].KWh != "25" || file.Summary.Skipped != 2 || file.Summary.Errors[1].Energy != "28 kWh" {
		t.Errorf("three files: %v, %+v", err, file.Summary)
	}
	for i, want := range []string{`in/b.csv, line 3, meter "N1/E1": value "x"`, `in/c.csv, line 3, meter "N1/E1": duplicate day`} {
		if got := file.Summary.Errors[i].Error(); !strings.HasPrefix(got, want) {
			t.Errorf("error %d is %s", i, got)
		}
	}
	if file, err = ReadFile(writeArchive(t, "a.csv", "time,B\n2024-01-01T00:00:00Z,1\n2024-01-01T01:00:00Z,1\n"), CSV, intervals.Options{}); err != nil || file.Summary.Rows != 2 {
		t.Errorf("packed CSV: %v", err)
	}
}

func TestReadFileRefuses(t *testing.T) {
	good := writeArchive(t, "a", nemDay("20240101", "1,2,3,4"))
	data, err := os.ReadFile(good)
	if err != nil {
		t.Fatal(err)
	}
	// The flags of the file are also in the list at the end of the archive.
	list := strings.LastIndex(string(data), "PK\x01\x02")
	protected := string(data[:list+8]) + string(data[list+8]|1) + string(data[list+9:])
	var many []string
	for range MaxArchiveFiles + 1 {
		many = append(many, "a", "")
	}
	var lengthy []string
	for range maxDirectoryBytes/(1<<15) + 1 {
		lengthy = append(lengthy, strings.Repeat("a", 1<<15), "")
	}
	for name, c := range map[string]struct{ file, want string }{
		"no file":              {filepath.Join(t.TempDir(), "none"), "no such file"},
		"a directory":          {t.TempDir(), "is a directory"},
		"an empty archive":     {writeArchive(t, "dir/", ""), "the archive contains no file"},
		"a broken archive":     {writeFile(t, string(data[:len(data)-30])), "reading the archive"},
		"a broken part":        {writeFile(t, string(data[:40])+"\xff\xff"+string(data[42:])), "a in the archive: "},
		"another format":       {writeFile(t, "<feed/>"), "the file is greenbutton, not nem12: omit --format"},
		"only another format":  {writeArchive(t, "a.csv", "2024-01-01,1\n", "b", "<html>"), "the archive contains no readings in the format nem12, only a.csv (in the format csv), b (a web page)"},
		"a packed page":        {writeArchive(t, "a.html", "<!DOCTYPE html>\n<html lang='en'>"), "a.html in the archive is a web page: download the readings as CSV, xlsx or Green Button XML"},
		"a spreadsheet":        {writeArchive(t, "[Content_Types].xml", "<a/>", "xl/workbook.xml", "<b/>"), "the workbook is corrupt"},
		"a RAR archive":        {writeFile(t, "Rar!\x1a\x07"), "the file is a RAR archive: unpack it first"},
		"an empty file":        {writeFile(t, " \n"), "the file is empty"},
		"a password":           {writeFile(t, protected), "a in the archive is protected by a password: unpack it first"},
		"a device":             {os.DevNull, "is a pipe or a device"},
		"a long list of files": {writeArchive(t, lengthy...), "its list of files is longer than 16777216 bytes"},
		"too many parts":       {writeArchive(t, many...), "more than 10000 files"},
	} {
		if _, err := ReadFile(c.file, NEM12, intervals.Options{}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want an error with %q", name, err, c.want)
		}
	}
	if _, err := ReadFile(good, NEM12, intervals.Options{Unit: "gwh"}); err == nil {
		t.Error("invalid options were accepted")
	}
	if f, err := ParseFormat("GreenButton"); f != GreenButton || err != nil {
		t.Error(f, err)
	}
	if _, err := ParseFormat("pdf"); err == nil || !strings.Contains(err.Error(), strings.Join(FormatNames, ", ")) {
		t.Error(err)
	}
}

func TestChangedWhileRead(t *testing.T) {
	const text = "time,B\n2024-01-01T00:00:00Z,1"
	file := File{Store: userfiles.Disk{}, Name: writeFile(t, text)}
	defer file.Close()
	o := intervals.Options{Interval: time.Hour}
	if _, err := file.Read(Auto, o); err != nil {
		t.Errorf("an unchanged file: %v", err)
	}
	o.Find = func([]string) ([]doubt.Flag, error) { return nil, os.WriteFile(file.Name, []byte(text+"2"), 0o600) }
	if _, err := file.Read(Auto, o); err == nil || !strings.Contains(err.Error(), "the file changed while it was read") {
		t.Errorf("a growing file: %v", err)
	}
}

func TestExampleOfTheManual(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/import-formats.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "```csv\n")
	example, explanation, _ := strings.Cut(rest, "```")
	name := filepath.Join(t.TempDir(), "roof.csv")
	if err := os.WriteFile(name, []byte(example), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := ReadFile(name, Auto, intervals.Options{})
	if err != nil || len(file.Series) != 1 {
		t.Fatalf("the example has %d meters: %v", len(file.Series), err)
	}
	meter := file.Series[0]
	if want := " " + meter.KWh().FloatString(3) + " kWh for the meter `" + meter.ID + "`"; !strings.Contains(explanation, want) {
		t.Errorf("docs/import-formats.md does not state%s", want)
	}
}

// ReadFile reads a file once.
func ReadFile(name string, f Format, o intervals.Options) (intervals.File, error) {
	return ReadFrom(userfiles.Disk{}, name, f, o)
}

// ReadFrom is [ReadFile] for a file of any store.
func ReadFrom(store userfiles.Store, name string, f Format, o intervals.Options) (intervals.File, error) {
	file := File{Store: store, Name: name}
	defer file.Close()
	return file.Read(f, o)
}
