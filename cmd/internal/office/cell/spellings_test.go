package cell_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func readStatement(day, amount string) (bankstatement.Movement, error) {
	file := fmt.Sprintf("Date\tDescription\tAmount\n%s\tpayer/city\t%s\n", day, amount)
	s, err := bankstatement.Parse([]byte(file), bankstatement.Options{Money: phrase.Money{Symbol: "EUR", Decimals: 2}})
	if err != nil {
		return bankstatement.Movement{}, err
	}
	if err := s.Check(); err != nil {
		return bankstatement.Movement{}, err
	}
	return s.Movements[0], nil
}

func readExport(day, energy string) (intervals.Summary, error) {
	store := userfiles.NewMemory(1 << 20)
	if err := store.Give("export", strings.NewReader(fmt.Sprintf("Time\tEnergy (Wh)\n%s\t%s\n", day, energy))); err != nil {
		return intervals.Summary{}, err
	}
	export := meterdata.File{Store: store, Name: "export"}
	defer export.Close()
	file, err := export.Read(meterdata.Auto, intervals.Options{TZ: time.UTC, Interval: time.Hour, Values: intervals.IntervalEnergy})
	return file.Summary, err
}

func readList(number string) (string, error) {
	list, err := table.ListOptions{}.ReadList([]byte("name\tprice\nroof\t"+number+"\n"), []table.Column{{Title: "name"}, {Title: "price"}})
	if err != nil {
		return "", err
	}
	err = list.SettleNumbers(1)
	return list.Rows[0].Cells[1], err
}

func TestAllReadersTakeTheSameDays(t *testing.T) {
	const want = "2026-11-30"
	for _, day := range []string{
		"2026-11-30", "2026/11/30 14:00", "2026. 11. 30.", "2026-11-30T14:00:00Z", "20261130T140000", "2026-Nov-30", "2026年11月30日", "2026년 11월 30일",
		"30.11.2026", "30. 11. 2026 r.", "30/11-2026", "30 11 2026", "٣٠/١١/٢٠٢٦", "14:00 30.11.2026", "Mo 30.11.2026", "Monday, 30 Nov 2026",
		"30NOV26", "30-Nov-2026", "30th November 2026", "30 de noviembre de 2026", "30 ноября 2026", "Nov 30, 2026 14:00", "November 30th, 2026",
	} {
		if got, ok := cell.Day(day, false); !ok || got.Format(time.DateOnly) != want {
			t.Errorf("a list reads %s as %v", day, got)
		}
		if got, err := readStatement(day, "1.50"); err != nil || got.Date.Format(time.DateOnly) != want {
			t.Errorf("a statement reads %s as %v: %v", day, got.Date, err)
		}
		if got, err := readExport(day, "1.50"); err != nil || time.UnixMilli(got.From).UTC().Format(time.DateOnly) != want {
			t.Errorf("an export reads %s as %d: %v", day, got.From, err)
		}
	}
}

func TestTextsThatAreNoDays(t *testing.T) {
	for _, text := range []string{
		"Miete 30.11.2026", "Donation 2026-11-30", "31.11.2026", "2026-11", "Nov 2026", "14:00:30", "1.234.567", "20261130999999",
		"30.11.2026 a transfer from payer/city for its invoice",
	} {
		if cell.IsDay(text) {
			t.Errorf("%s is a day", text)
		}
	}
}

func TestAllReadersTakeTheSameNumbers(t *testing.T) {
	for _, number := range []string{
		"123456.51", "123456,51", "+123456.51", "123,456.51", "123.456,51", "123 456,51", "123\u00a0456,51", "123'456.51", "123’456.51", "1,23,456.51", "١٢٣٤٥٦٫٥١",
	} {
		if got, err := readList(number); err != nil || got != "123456.51" {
			t.Errorf("a list reads %s as %s: %v", number, got, err)
		}
		if got, err := readStatement("2026-11-30", number); err != nil || got.Amount.String() != "12345651" {
			t.Errorf("a statement reads %s as %v: %v", number, got.Amount, err)
		}
		if got, err := readExport("2026-11-30", number); err != nil || got.Meters[0].KWh != "123.45651" {
			t.Errorf("an export reads %s as %v: %v", number, got.Meters, err)
		}
	}
}

func TestNoReaderTakesMalformedNumbers(t *testing.T) {
	for _, number := range []string{"12,34.50", "1 2345.50", "1.234.5", "0,123,456", "+12.50-", "12.50 13.50"} {
		if got, err := readList(number); err == nil && got != number {
			t.Errorf("a list reads %s as %s", number, got)
		}
		if got, err := readStatement("2026-11-30", number); err == nil {
			t.Errorf("a statement reads %s as %v", number, got.Amount)
		}
		if got, err := readExport("2026-11-30", number); err == nil {
			t.Errorf("an export reads %s as %v", number, got.Meters)
		}
	}
}
