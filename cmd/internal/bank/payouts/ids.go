package payouts

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// The times in the IDs of files and of lists.
const (
	idTime   = "20060102-150405"
	listTime = "060102"
)

var (
	validID   = regexp.MustCompile(`^TV-([0-9]{8}-[0-9]{6})-[0-9A-F]{4}$`)
	validList = regexp.MustCompile(`^TV[0-9]{6}[0-9A-F]{4}$`)
	// anyID matches both in a text, with the number of a transfer.
	anyID = regexp.MustCompile(`(?i)\bTV(-[0-9]{8}-[0-9]{6}-|[0-9]{6})[0-9A-F]{4}(-[0-9]{4})?\b`)
)

// NewID returns the ID of a file of transfers.
func NewID(now time.Time, random uint16) string {
	return fmt.Sprintf("TV-%s-%04X", now.UTC().Format(idTime), random)
}

// NewListID returns the ID of a list of transfers that people make. Its references have 17 characters, since
// British banks take 18.
func NewListID(now time.Time, random uint16) string {
	return fmt.Sprintf("TV%s%04X", now.UTC().Format(listTime), random)
}

// IsList reports whether an ID is that of a list.
func IsList(id string) bool { return validList.MatchString(strings.ToUpper(id)) }

// Mentioned returns the first ID or reference of this program in a text, or "".
func Mentioned(text string) string { return anyID.FindString(text) }

// TimeOf returns the time of an ID.
func TimeOf(id string) (at time.Time, err error) {
	parts := validID.FindStringSubmatch(strings.ToUpper(id))
	if parts != nil {
		at, err = time.Parse(idTime, parts[1])
	}
	if parts == nil || err != nil {
		return at, fmt.Errorf("%q is no file of transfers: want an ID such as TV-20261223-221530-3F9A", id)
	}
	return at, nil
}

// Reference returns the reference of a transfer, counted from 0.
func Reference(id string, i int) string { return fmt.Sprintf("%s-%04d", id, i+1) }

// FileOf returns the ID of the file or list to which a reference belongs, or "".
func FileOf(reference string) string {
	i := strings.LastIndexByte(reference, '-')
	if i < 0 {
		return ""
	}
	if _, err := TimeOf(reference[:i]); err != nil && !IsList(reference[:i]) {
		return ""
	}
	return strings.ToUpper(reference[:i])
}
