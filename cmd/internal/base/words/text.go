package words

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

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

func names(list []string) []string { return Each(list, name) }

// QuotedName returns an id unchanged and quotes any other text.
func QuotedName(s string) string { return name(s) }
