package words

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

var errRegister = errors.New("want digits with at most one decimal point, like 1234.5")

// ParseRegister reads a decimal number of whole units as register units. More
// digits than the meter has are refused unless they are zeros: rounding a
// register is not for this program to decide.
func ParseRegister(text string, decimals uint8) (uint64, error) {
	whole, fraction, _ := strings.Cut(text, ".")
	if whole == "" || strings.Trim(whole+fraction, "0123456789") != "" || strings.HasSuffix(text, ".") {
		return 0, fmt.Errorf("register %q: %w", text, errRegister)
	}
	kept := strings.TrimRight(fraction, "0")
	if len(kept) > int(decimals) {
		return 0, fmt.Errorf("register %q has more than the %d decimals of its meter", text, decimals)
	}
	n, err := strconv.ParseUint(whole+kept+strings.Repeat("0", int(decimals)-len(kept)), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("register %q does not fit 64 bits in units of 10^-%d", text, decimals)
	}
	return n, nil
}

// Time writes unix milliseconds in UTC.
func Time(ms int64) string {
	const layout = "2006-01-02 15:04:05"
	t := time.UnixMilli(ms).UTC()
	if ms%1000 != 0 {
		return t.Format(layout+".000") + " UTC"
	}
	return t.Format(layout) + " UTC"
}

// ShortHash is the part of a hash that people compare by eye or aloud.
func ShortHash(hash []byte) string {
	h := fmt.Sprintf("%x", hash[:8])
	return h[0:4] + " " + h[4:8] + " " + h[8:12] + " " + h[12:16]
}

// Line is like [phrase.Escape], for text that must stay on one line.
func Line(text string) string { return phrase.Escape(strings.Join(strings.Fields(text), " ")) }

// name returns an id unchanged and quotes any other text. Strings in a payload are free text
// until the cluster checks them. Without quotes, one could complete the sentence around it or
// control the terminal.
func name(s string) string {
	plain := strings.IndexFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("._/-%", r)
	}) < 0
	if plain && s != "" {
		return s
	}
	return strconv.QuoteToASCII(s)
}

func names(list []string) []string {
	said := make([]string, 0, len(list))
	for _, s := range list {
		said = append(said, name(s))
	}
	return said
}
