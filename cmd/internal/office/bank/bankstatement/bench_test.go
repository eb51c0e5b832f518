package bankstatement

import (
	"fmt"
	"strings"
	"testing"
)

// BenchmarkTable reads 10,000 movements under known titles, and under titles that only the balance explains.
func BenchmarkTable(b *testing.B) {
	const count = 10_000
	var rows strings.Builder
	balance := 1_000_000
	for i := range count {
		amount := (100 + i%977) * (1 - i%3%2*2)
		balance += amount
		fmt.Fprintf(&rows, "2026-12-%02d;payer/city invoice %d;BK%08d;%.2f;EUR;%.2f\n", 1+i*28/count, i, i, float64(amount)/100, float64(balance)/100)
	}
	for name, titles := range map[string]string{"known": "Date;Text;Transaction ID;Amount;Currency;Balance\n", "unknown": "A;B;C;D;E;F\n"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if s, err := readText(titles+rows.String(), Options{}); err != nil || len(s.Movements) != count {
					b.Fatal(len(s.Movements), err)
				}
			}
		})
	}
}
