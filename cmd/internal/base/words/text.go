package words

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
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

// name is [quoted.Name] in ASCII, as the released descriptions of commands have it.
func name(s string) string {
	if quoted.Name(s) == s {
		return s
	}
	return strconv.QuoteToASCII(s)
}

func names(list []string) []string { return Each(list, name) }

// Cut returns the [Line] of a text in at most some letters, and marks where it is cut.
func Cut(text string, width int) string {
	letters := []rune(Line(text))
	if len(letters) <= width {
		return string(letters)
	}
	return string(letters[:width-1]) + "…"
}
