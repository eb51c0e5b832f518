package table

import (
	"bytes"
	"fmt"
	"testing"
)

func benchmarkList(b *testing.B, file []byte) {
	b.ReportAllocs()
	for b.Loop() {
		l, err := (ListOptions{}).ReadList(file, []Column{{Title: "meter"}, {Title: "size"}})
		if err == nil {
			err = l.SettleNumbers(1)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkReadList(b *testing.B) {
	s := Sheet{Rows: [][]string{{"Meter", "Size", "Village"}}, Numbers: []string{"Size"}}
	for i := range 10_000 {
		s.Rows = append(s.Rows, []string{fmt.Sprint("m-", i), fmt.Sprint(i, ".25"), "North"})
	}
	for _, name := range []string{"list.csv", "list.xlsx"} {
		var file bytes.Buffer
		if err := s.Write(&file, name); err != nil {
			b.Fatal(err)
		}
		b.Run(name, func(b *testing.B) { benchmarkList(b, file.Bytes()) })
	}
}
