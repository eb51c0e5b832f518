package meterdata

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

const (
	page = "<!DOCTYPE html>\n<html><head><title>Your energy</title></head><body><table><tr><td>2024-01-01</td><td>9.6</td></tr></table></body></html>"
	feed = `<?xml version="1.0"?><?xml-stylesheet type="text/xsl" href="a.xsl"?><feed xmlns="http://www.w3.org/2005/Atom">` +
		`<entry><link rel="self" href="/UsagePoint/1/MeterReading/1"/><link rel="related" href="/ReadingType/1"/><content><MeterReading/></content></entry>` +
		`<entry><link rel="self" href="/ReadingType/1"/><content><ReadingType><flowDirection>1</flowDirection><uom>72</uom></ReadingType></content></entry>` +
		`<entry><link rel="up" href="/UsagePoint/1/MeterReading/1/IntervalBlock"/><content><IntervalBlock><IntervalReading><timePeriod><duration>3600</duration><start>1704067200</start></timePeriod><value>10000</value></IntervalReading></IntervalBlock></content></entry></feed>`
	log = "/X\n\n0-0:1.0.0(240101000000W)\n1-0:1.8.0(5*kWh)\n!\n/X\n\n0-0:1.0.0(240101010000W)\n1-0:1.8.0(15*kWh)\n!\n"
	csv = "meter,time,kwh\nA,2024-01-01T00:00:00Z,6\nA,2024-01-01T01:00:00Z,4\n"
)

func zipOf(t *testing.T, files ...string) string {
	t.Helper()
	data, err := os.ReadFile(writeArchive(t, files...))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func gzipOf(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write([]byte(text)) // a buffer returns no errors
	_ = w.Close()
	return b.String()
}

func tarOf(t *testing.T, files ...string) string {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for i := 0; i < len(files); i += 2 {
		if err := w.WriteHeader(&tar.Header{Name: files[i], Typeflag: tar.TypeReg, Size: int64(len(files[i+1])), Mode: 0o600}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write([]byte(files[i+1])); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func utf16Of(text string) string {
	out := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

// TestDetected reads files without a given format. Each has 10 kWh.
func TestDetected(t *testing.T) {
	nem := nemDay("20240101", "1,2,3,4")
	second := strings.LastIndex(log, "/")
	clutter := []string{
		"page.html", page, "README.txt", "Your data, as of 2024.\nQuestions? Call 555, or write.", "bill.pdf", "%PDF-1.7\x00", ".DS_Store", "\x00\x00\x00\x01Bud1\x00",
		"__MACOSX/._a.xml", "\x00\x05\x16\x07\x00", "style.xsl", `<xsl:stylesheet xmlns:xsl="x"/>`, "logo.png", "\x89PNG\r\n", "empty.csv", "",
	}
	with := func(files ...string) []string { return append(append(clutter[:6:6], files...), clutter[6:]...) }
	for name, c := range map[string]struct {
		text   string
		format Format
		notes  int
	}{
		"Green Button":             {feed, GreenButton, 0},
		"Green Button in UTF-16":   {utf16Of(strings.Replace(feed, `"1.0"`, `"1.0" encoding="UTF-16"`, 1)), GreenButton, 0},
		"NEM12":                    {nem, NEM12, 0},
		"NEM12 with a mark":        {"\xef\xbb\xbf\r\n" + nem, NEM12, 0},
		"NEM12 in UTF-16":          {utf16Of(nem), NEM12, 0},
		"NEM12 without a header":   {nem[strings.Index(nem, "200"):], NEM12, 1},
		"P1 telegrams":             {log, DSMR, 0},
		"a file per telegram":      {zipOf(t, "1.log", log[:second], "2.log", log[second:]), DSMR, 0},
		"the end of a telegram":    {log[strings.Index(log, "1-0:"):] + log, DSMR, 0},
		"CSV":                      {csv, CSV, 0},
		"gzip":                     {gzipOf(feed), GreenButton, 0},
		"a zip archive":            {zipOf(t, "a.xml", feed), GreenButton, 0},
		"an archive with clutter":  {zipOf(t, with("data/a.xml", feed)...), GreenButton, 8},
		"CSV with clutter":         {zipOf(t, with("a.csv", csv)...), CSV, 8},
		"columns of times":         {zipOf(t, with("a.csv", "id,unit,2024-01-01T00:00:00Z,2024-01-01T01:00:00Z\nA,kWh,6,4\n")...), CSV, 8},
		"NEM12 with clutter":       {zipOf(t, with("a.csv", nem)...), NEM12, 8},
		"telegrams with clutter":   {zipOf(t, with("a.log", log)...), DSMR, 8},
		"a tar archive":            {tarOf(t, with("a.xml", feed)...), GreenButton, 8},
		"a packed tar archive":     {gzipOf(tarOf(t, with("a.xml", feed)...)), GreenButton, 8},
		"archives in an archive":   {zipOf(t, "page.html", page, "a.zip", zipOf(t, "a.xml", feed, "page.html", page), "b.xml.gz", gzipOf(strings.NewReplacer("10000", "0", "1704067200", "1704070800").Replace(feed))), GreenButton, 2},
		"gzip within gzip":         {gzipOf(gzipOf(csv)), CSV, 0},
		"two files with one meter": {zipOf(t, "a", nemDay("20240101", "1,1,1,1"), "b", nemDay("20240102", "1,2,3,0")), NEM12, 0},
	} {
		t.Run(name, func(t *testing.T) {
			file, err := ReadFile(writeFile(t, c.text), Auto, intervals.Options{})
			if err != nil {
				t.Fatal(err)
			}
			if s := file.Summary; s.Meters[0].KWh != "10" || len(s.Meters) != 1 || s.Format != string(c.format) || len(s.Notes) != c.notes || s.Skipped != 0 {
				t.Errorf("%+v", s)
			}
		})
	}
}

// TestUnitOfAnotherFormat reads a NEM12 file with a saved answer about CSV files.
func TestUnitOfAnotherFormat(t *testing.T) {
	file, err := ReadFile(writeFile(t, nemDay("20240101", "1,2,3,4")), Auto, intervals.Options{Unit: intervals.W})
	if err != nil || file.Summary.Meters[0].KWh != "10" {
		t.Errorf("%v %+v", err, file.Summary)
	}
}

// TestOverlappingFiles reads archives with downloads that overlap. A value counts once.
func TestOverlappingFiles(t *testing.T) {
	long := "A,2024-01-01T02:00:00Z,1\n"
	for name, text := range map[string]string{
		"CSV":          zipOf(t, "a.csv", csv+long, "b.csv", csv, "a (1).csv", csv+long),
		"NEM12":        zipOf(t, "a", nemDay("20240101", "1,2,3,4"), "b", nemDay("20240101", "1,2,3,4"), "c", nemDay("20240102", "1,0,0,0")),
		"one file":     nemDay("20240101", "1,2,3,4") + nemDay("20240101", "1,2,3,4") + nemDay("20240102", "1,0,0,0"),
		"Green Button": zipOf(t, "a", feed, "b", feed, "c", strings.NewReplacer("10000", "1000", "1704067200", "1704070800").Replace(feed)),
	} {
		file, err := ReadFile(writeFile(t, text), Auto, intervals.Options{Strict: true})
		if s := file.Summary; err != nil || s.Meters[0].KWh != "11" || len(s.Notes) != 1 || !strings.Contains(s.Notes[0], "occur again with the same time and energy") {
			t.Errorf("%s: %v %+v", name, err, s)
		}
	}
}

// TestChoice reads archives that leave a choice or may hold more than is read.
func TestChoice(t *testing.T) {
	both := zipOf(t, "a.csv", csv, "b.xml", feed)
	if _, err := ReadFile(writeFile(t, both), Auto, intervals.Options{}); err == nil || !strings.Contains(err.Error(), "a.csv is csv, but b.xml is greenbutton: they may hold the same energy twice; choose one with --format csv or --format greenbutton") {
		t.Error(err)
	}
	file, err := ReadFile(writeFile(t, both), GreenButton, intervals.Options{})
	if err != nil || file.Summary.Meters[0].KWh != "10" || strings.Join(file.Summary.Notes, "") != "a.csv was left out: it is in the format csv" {
		t.Errorf("%v %+v", err, file.Summary)
	}
	for _, c := range []struct{ text, problem string }{
		{zipOf(t, "a.csv", csv, "b.csv", "name,value\nx,5\n"), "b.csv, line 1: no row has a date and a number"},
		{zipOf(t, "a.csv", csv, "b.ods", zipOf(t, "META-INF/manifest.xml", "")), "b.ods, line 1: this kind of spreadsheet is not read"},
	} {
		file, err := ReadFile(writeFile(t, c.text), Auto, intervals.Options{})
		if err != nil || file.Summary.Skipped != 1 || !strings.HasPrefix(file.Summary.Errors[0].Error(), c.problem) {
			t.Errorf("%v %+v", err, file.Summary)
		}
	}
}

// TestPackedTooDeeply reads an archive that contains archives without end.
func TestPackedTooDeeply(t *testing.T) {
	packed := csv
	for range maxPacking + 1 {
		packed = gzipOf(packed)
	}
	disk := &watchedDisk{}
	for _, text := range []string{packed, gzipOf(zipOf(t, "a.gz", packed))} {
		if _, err := ReadFrom(disk, writeFile(t, text), Auto, intervals.Options{}); err == nil || !strings.Contains(err.Error(), "more than 4 levels deep") {
			t.Error(err)
		}
	}
	if len(disk.copies) == 0 {
		t.Error("no copy was made")
	}
	for _, scratch := range disk.copies {
		if err := scratch.Close(); !errors.Is(err, os.ErrClosed) {
			t.Errorf("a copy was not removed: %v", err)
		}
	}
}

// watchedDisk remembers its scratch files.
type watchedDisk struct {
	userfiles.Disk
	copies []userfiles.Scratch
}

func (d *watchedDisk) Scratch() (userfiles.Scratch, error) {
	scratch, err := d.Disk.Scratch()
	d.copies = append(d.copies, scratch)
	return scratch, err
}
