package customers

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

var claimed = map[string]bool{"m-000123": true, "m-1": true, "m-2": true, "h-1": true}

func TestRead(t *testing.T) {
	const amina = "map[m-000123:[{Name Amina}]]"
	for file, want := range map[string]string{
		"Meter,Name\n000123,Amina\n77,Other\n":                             amina,
		"Sola Ltd\n\nName;Zähler\r\nOther;77\r\nAmina;M-000123\r\n":        amina,
		"Meter,Name\n000123,Amina\n000123,Amina\nh-1,\n":                   amina,
		"Id;Name\n" + strings.Repeat("77;Other\n", 600) + "000123;Amina\n": amina,
		"No,Meter\n1,2\n2,1\n":                                             "map[m-1:[{No 2}] m-2:[{No 1}]]",
		"Meter,Name,Name,\nh-1,a,b,c\n":                                    "map[h-1:[{Name a} {Name 3 b} {Column 4 c}]]",
		"Meter,Name\n000123,Amina\nPrepared by Ben":                        amina,
		"No,Id\n1,2\n2,1\n":                                                "columns 1 and 2 can both",
		"No,Meter\n1,77\n":                                                 "no row has a claimed meter",
		"Meter,Name\n123,Amina\n":                                          "no row has a claimed meter",
		"77,Other\nh-1,Amina\n":                                            "line 2 has a meter, and no header",
		"Meter,Name\nh-1,Amina\nH-1,Ben\n":                                 "line 3: meter h-1 is in line 2 too",
		"Meter,Name,Place\n1,a,b\n2,a":                                     "may be cut off",
		"Meter;Name\nh-1" + strings.Repeat(";a", maxColumns):               "more than 200 columns",
	} {
		if got := fmt.Sprint(Read([]byte(file), claimed)); !strings.Contains(got, want) {
			t.Errorf("%.60q gives %s, want %s", file, got, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte("Sola\nMeter,Name\n000123,Amina\nh-1,\"a\nb\"\n"))
	f.Fuzz(func(t *testing.T, file []byte) {
		list, _ := Read(file, claimed)
		for meter, cells := range list {
			if !claimed[meter] || len(cells) == 0 {
				t.Errorf("meter %q has %q", meter, cells)
			}
		}
	})
}

func TestAlike(t *testing.T) {
	var houses []House
	for _, line := range []string{
		"may|h-1|1|Amina Okello|0712 345678|Gulu",
		"may|h-2|2|Ben Otim|n/a|Gulu",
		"june|h-2|2|Ben Otim|n/a|Gulu", // repaired
		"june|h-3|1|OKELLO, Amina|0700 000001|Gulu",
		"june|h-4|3|Cleo|+256712345678|Lira",
		"june|h-5|4|Dora|N/A|Lira",
		"june|h-6|5|-|-|Lira",
		"june|h-7|5|-|-|Lira",
	} {
		cells := strings.Split(line, "|")
		houses = append(houses, House{cells[0], cells[1], []Cell{{"No", cells[2]}, {"Jina", cells[3]}, {"Phone", cells[4]}, {"Village", cells[5]}}})
	}
	want := map[string]string{
		"may/h-1": "h-3 of june (Jina), h-4 of june (Phone)", "june/h-3": "h-1 of may (Jina)", "june/h-4": "h-1 of may (Phone)",
		"june/h-6": "h-7 (all cells)", "june/h-7": "h-6 (all cells)",
	}
	if got := Alike(houses); !maps.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestOneTelephoneForManyHouses(t *testing.T) {
	var houses []House
	for i := range 100 {
		houses = append(houses, House{"may", fmt.Sprint("h-", i), []Cell{{"Name", fmt.Sprint("Household ", i)}, {"Phone", "0712345678"}}})
	}
	if got := Alike(houses); len(got) != len(houses) || strings.Count(got["may/h-99"], "Phone") != maxAlike {
		t.Errorf("got %q", got)
	}
}

func TestSpellings(t *testing.T) {
	for pair, alike := range map[[2]string]bool{
		{"0711.520.004", "0711520004"}: true, {"0711520006 / 0733000111", "0711520006"}: true, {"711520013.0", "0711520013"}: true,
		{"José Núñez", "Jose Nunez"}: true, {"0711/520004", "0722/520004"}: false, {"1.28333333, 36.8166666", "1.29333333, 36.8166666"}: false,
	} {
		if got := Alike([]House{{"may", "h-1", []Cell{{"Phone", pair[0]}}}, {"may", "h-2", []Cell{{"Phone", pair[1]}}}}); (len(got) > 0) != alike {
			t.Errorf("%q gives %q", pair, got)
		}
	}
}
