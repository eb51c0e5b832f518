package zone

import (
	"testing"
	"time"
)

func TestStartOfADay(t *testing.T) {
	for _, c := range []struct{ zone, date, want string }{
		{"UTC", "2026-11-01", "2026-11-01 00:00:00"},
		{"Asia/Kathmandu", "2026-11-01", "2026-10-31 18:15:00"},
		{"Europe/Berlin", "2026-10-25", "2026-10-24 22:00:00"},
		{"Europe/Berlin", "2026-10-26", "2026-10-25 23:00:00"},
		{"Australia/Lord_Howe", "2026-10-05", "2026-10-04 13:00:00"},
		{"America/Santiago", "2024-09-08", "2024-09-08 04:00:00"}, // it begins at 01:00
		{"America/Santiago", "2024-04-07", "2024-04-07 04:00:00"}, // the day before has its last hour twice
		{"America/Havana", "2024-11-03", "2024-11-03 04:00:00"},   // it has its first hour twice
		{"Etc/GMT+12", "2026-11-01", "2026-11-01 12:00:00"},
	} {
		in, err := Load(c.zone)
		if err != nil {
			t.Fatal(c.zone, err)
		}
		date, _ := time.Parse(time.DateOnly, c.date)
		if got := Start(date, in).UTC().Format(time.DateTime); got != c.want {
			t.Errorf("%s in %s begins at %s, want %s", c.date, c.zone, got, c.want)
		}
	}
}

func TestOnlyNamesOfZonesLoad(t *testing.T) {
	for _, name := range []string{"", "Local", "localtime", "Europe", "Europe/Atlantis", "../UTC", "/UTC", "+02:00"} {
		if _, err := Load(name); err == nil {
			t.Errorf("%q is a zone", name)
		}
	}
}
