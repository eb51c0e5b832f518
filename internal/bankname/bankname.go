// Package bankname has the grammar of the names that this program gives to a bank: the IDs of files and lists of
// transfers, and the references in them. The CLI makes them, and the web UI finds a transfer's file by them.
package bankname

import (
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// The patterns of the names, in upper case.
const (
	FileForm  = `TV-([0-9]{8}-[0-9]{6})-[0-9A-F]{4}`
	ListForm  = `TV[0-9]{6}[0-9A-F]{4}`
	ClaimForm = `TVC([0-9]{2})(0[1-9]|1[0-2])([0-9A-F]{8})-[0-9]{2}`
)

// FileTime is the layout of the time in the ID of a file.
const FileTime = "20060102-150405"

// AnyList stands for a list of manual transfers that has no ID.
const AnyList = "list"

var fileParts, listParts, claimParts = partsOf(FileForm), partsOf(ListForm), partsOf(ClaimForm)

// partsOf returns a function that finds the groups of a pattern in a whole name. Few runs need one, so it compiles late.
func partsOf(form string) func(name string) []string {
	pattern := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^` + form + `$`) })
	return func(name string) []string { return pattern().FindStringSubmatch(strings.ToUpper(name)) }
}

// TimeOf returns the time in the ID of a file with withdrawals.
func TimeOf(id string) (at time.Time, isFile bool) {
	parts := fileParts(id)
	if parts == nil {
		return at, false
	}
	at, err := time.Parse(FileTime, parts[1])
	return at, err == nil
}

// IsList reports whether an ID is that of a list.
func IsList(id string) bool { return listParts(id) != nil }

// FileOf returns the ID of the file or list with which a reference begins, or "".
func FileOf(reference string) string {
	id := reference[:max(0, strings.LastIndexByte(reference, '-'))]
	if _, isFile := TimeOf(id); !isFile && !IsList(id) {
		return ""
	}
	return strings.ToUpper(id)
}

// ClaimOf returns the month in the reference of a claim's payment, such as 2026-11, and the digits that stand for its
// payer and provider. Both are "" for any other reference.
func ClaimOf(reference string) (month, pair string) {
	parts := claimParts(reference)
	if parts == nil {
		return "", ""
	}
	return "20" + parts[1] + "-" + parts[2], parts[3]
}

// Euros reports whether a SEPA file can pay in this money.
func Euros(money phrase.Money) bool { return money.Symbol == "EUR" && money.Decimals == 2 }
