package quoted

import (
	"strconv"
	"strings"
)

// Readable rewrites each quotation of a text with [Text]. Released descriptions escape all letters beyond ASCII.
func Readable(text string) string {
	var b strings.Builder
	for {
		start := strings.IndexByte(text, '"')
		if start < 0 {
			return b.String() + text
		}
		quotation, err := strconv.QuotedPrefix(text[start:])
		if err != nil {
			return b.String() + text
		}
		content, _ := strconv.Unquote(quotation) // QuotedPrefix has checked it
		b.WriteString(text[:start] + Text(content))
		text = text[start+len(quotation):]
	}
}
