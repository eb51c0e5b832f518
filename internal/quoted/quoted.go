// Package quoted writes text that users chose, for the people who must check it.
package quoted

import (
	"strconv"
	"strings"
)

// Text returns free text between double quotes, on one line.
func Text(s string) string { return strconv.Quote(s) }

// Name returns an ID unchanged, and quotes any other text.
func Name(s string) string {
	plain := strings.IndexFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("._/-%", r)
	}) < 0
	if plain && s != "" {
		return s
	}
	return Text(s)
}
