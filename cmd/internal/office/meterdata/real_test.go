package meterdata

import (
	"archive/zip"
	"fmt"
	"io"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// publicFiles returns the names of public meter data files, which are not part of the
// project.
func publicFiles(t *testing.T, pattern string) []string {
	t.Helper()
	folder := os.Getenv("TALLYVAULT_TESTDATA")
	if folder == "" {
		t.Skip("SKIPPED: TALLYVAULT_TESTDATA does not name the folder of public meter data")
	}
	names, err := filepath.Glob(filepath.Join(folder, filepath.FromSlash(pattern)))
	if err != nil || len(names) == 0 {
		t.Fatalf("no files %s: %v", pattern, err)
	}
	return names
}

// readText returns the text of a file, or of the only file in an archive.
func readText(t *testing.T, name string) string {
	t.Helper()
	if !strings.EqualFold(filepath.Ext(name), ".zip") {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	archive, err := zip.OpenReader(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = archive.Close() })
	part, err := archive.File[0].Open()
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(part)
	if err != nil || len(archive.File) != 1 {
		t.Fatal(len(archive.File), err)
	}
	return string(data)
}

// meterSums holds the energy of each meter in kWh, computed independently of the importer.
type meterSums map[string]*big.Rat

func (s meterSums) add(t *testing.T, meter, text, unit string) {
	t.Helper()
	v, ok := new(big.Rat).SetString(text)
	scale := map[string]*big.Rat{"wh": big.NewRat(1, 1000), "kwh": big.NewRat(1, 1), "mwh": big.NewRat(1000, 1)}[strings.ToLower(unit)]
	if !ok || scale == nil {
		t.Fatalf("%s: %q %s", meter, text, unit)
	}
	if s[meter] == nil {
		s[meter] = new(big.Rat)
	}
	s[meter].Add(s[meter], v.Mul(v, scale))
}

// sumNEM adds up a file as a person would with a spreadsheet: the value columns of each
// complete 300 record, and the quantity of each 250 record.
func sumNEM(t *testing.T, text string) meterSums {
	sums := meterSums{}
	meter, unit, count := "", "", 0
	for _, line := range strings.Split(text, "\n") {
		cells := strings.Split(strings.TrimRight(line, "\r"), ",")
		switch cells[0] {
		case "200":
			meter, unit = cells[1]+"/"+cells[4], cells[7]
			minutes, err := strconv.Atoi(cells[8])
			if err != nil {
				t.Fatal(err)
			}
			count = 1440 / minutes
		case "300":
			if len(cells) < count+3 || !strings.HasSuffix(strings.ToLower(unit), "wh") || unit == "" {
				continue
			}
			for _, cell := range cells[2 : 2+count] {
				sums.add(t, meter, cell, unit)
			}
		case "250":
			if strings.HasPrefix(cells[18], "-") {
				continue // A register cannot run backwards.
			}
			sums.add(t, cells[1]+"/"+cells[4], cells[18], strings.TrimSpace(cells[19]))
		}
	}
	return sums
}

func checkSums(t *testing.T, file intervals.File, want meterSums) {
	t.Helper()
	if len(file.Series) != len(want) {
		t.Errorf("%d meters, want %d", len(file.Series), len(want))
	}
	for i, s := range file.Series {
		if want[s.Name] == nil || s.KWh().Cmp(want[s.Name]) != 0 {
			t.Errorf("%s has %s kWh, want %v", s.Name, s.KWh().FloatString(6), want[s.Name])
			continue
		}
		points, err := s.Points(3)
		if err != nil {
			t.Fatal(err)
		}
		whole := new(big.Rat).Mul(want[s.Name], big.NewRat(1000, 1))
		if last := points[len(points)-1].Register; last != new(big.Int).Quo(whole.Num(), whole.Denom()).Uint64() || file.Summary.Meters[i].Total != last {
			t.Errorf("%s ends at %d Wh, want %s rounded down", s.Name, last, whole.FloatString(3))
		}
	}
}

// TestFilesOfAEMO reads all scenarios and examples, packed or not. Their unusable records
// are known: a line broken into three, and negative quantities.
func TestFilesOfAEMO(t *testing.T) {
	badRows := map[string]string{"NEM12#Scenario10#ETSAMDP#NEMMCO.zip": "[27 28 29]"}
	for _, name := range append(publicFiles(t, "nem12/valid/*"), publicFiles(t, "nem12/aemo_scenarios/*")...) {
		if filepath.Base(name) == "Example_NEM12_powercor.csv.zip" {
			continue // It has each day twice, like the file in TestMalformedFilesOfAEMO.
		}
		t.Run(filepath.Base(name), func(t *testing.T) {
			file, err := ReadFile(name, NEM12, intervals.Options{})
			want := sumNEM(t, readText(t, name))
			var lines []int
			for _, e := range file.Summary.Errors {
				lines = append(lines, e.Line)
				t.Log(e)
			}
			if got := fmt.Sprint(lines); err == nil && got != "[]" && badRows[filepath.Base(name)] != got {
				t.Errorf("lines %s were skipped", got)
			}
			if (err != nil) != (len(want) == 0) {
				t.Error(err)
			}
			checkSums(t, file, want)
		})
	}
}

// TestMalformedFilesOfAEMO checks the error for every malformed file.
func TestMalformedFilesOfAEMO(t *testing.T) {
	reasons := map[string]string{
		"Example_NEM12_15min_200_30min_300.csv": `line 3, meter "123/E1": 48 values, but a day with intervals of 15 minutes has 96`,
		"Example_NEM12_15min_200_30min_400.csv": `line 3, meter "123/E1": the quality records (400) cover 48 of the 96 intervals`,
		"Example_NEM12_30min_200_15min_400.csv": `line 3, meter "123/E1": 96 values, but a day with intervals of 30 minutes has 48`,
		"Example_NEM12_empty.csv":               "no value in the file",
		"Example_NEM12_missing_header.csv":      "", // Distributors' portals give such files to customers.
		"Example_NEM12_powercor.csv":            `line 9, meter "VABD000163/E1": duplicate day: line 3`,
		"Example_empty_file.csv":                "the file is empty",
	}
	for _, name := range publicFiles(t, "nem12/invalid/*") {
		_, err := ReadFile(name, NEM12, intervals.Options{Strict: true})
		if want, known := reasons[filepath.Base(name)]; !known || (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want an error with %q", filepath.Base(name), err, want)
		}
	}
}

// TestGreenButtonFiles compares the sums with those of all values that a regular expression
// finds.
func TestGreenButtonFiles(t *testing.T) {
	reading := regexp.MustCompile(`(?s)<IntervalReading>.*?<value>([0-9]+)</value>.*?</IntervalReading>`)
	for _, name := range publicFiles(t, "greenbutton/*.xml") {
		t.Run(filepath.Base(name), func(t *testing.T) {
			file, err := ReadFile(name, GreenButton, intervals.Options{Strict: true})
			if err != nil {
				t.Fatal(err)
			}
			sums := meterSums{}
			rows := 0
			for _, found := range reading.FindAllStringSubmatch(readText(t, name), -1) {
				sums.add(t, file.Series[0].Name, found[1], "Wh")
				rows++
			}
			checkSums(t, file, sums)
			if file.Summary.Rows != rows {
				t.Errorf("%d values, want %d", file.Summary.Rows, rows)
			}
		})
	}
}

// TestPlantsInWatts compares the energy of PV plants with the sum of power x time.
func TestPlantsInWatts(t *testing.T) {
	for _, name := range publicFiles(t, "pv/*.csv") {
		t.Run(filepath.Base(name), func(t *testing.T) {
			file, err := ReadFile(name, CSV, intervals.Options{Unit: intervals.W, Interval: 15 * time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			sum := new(big.Rat)
			for _, line := range strings.Split(strings.TrimSpace(readText(t, name)), "\n")[1:] {
				v, ok := new(big.Rat).SetString(strings.Split(strings.TrimRight(line, "\r"), ",")[1])
				if ok && v.Sign() >= 0 {
					sum.Add(sum, v.Mul(v, big.NewRat(1, 4000)))
				}
			}
			checkSums(t, file, meterSums{file.Series[0].Name: sum})
		})
	}
}
