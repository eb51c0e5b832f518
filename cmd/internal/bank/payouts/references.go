package payouts

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/treasury"
)

// The beginnings of references that are derived from another one.
const (
	// ReturnOf begins the reference of a record that takes another one back. Under rules 1 it also begins the address
	// of the withdrawal that corrects a deposit, for which no transfer is made.
	ReturnOf = "return of "
	// CorrectionOf begins the reference of the record that replaces a wrong one.
	CorrectionOf = "correction of "
)

// IsCorrection reports whether an address is that of a withdrawal that corrects a deposit.
func IsCorrection(address string) bool { return strings.HasPrefix(strings.ToLower(address), ReturnOf) }

// Encode returns a reference in a form that the cluster accepts, which has only ASCII and the letters of Latin-1.
// Any other character becomes the %XX of its lower case, and a hash replaces the end of too long a reference.
// Spellings that differ in case or spaces still count as one. A reference that the cluster accepts stays as it is.
func Encode(reference string) string {
	if _, valid := treasury.NormalizeReference(reference); valid && len(reference) <= treasury.MaxReference {
		return reference
	}
	var b strings.Builder
	for _, c := range strings.Join(strings.Fields(reference), " ") {
		text := string(c)
		if c > unicode.MaxASCII {
			text = string(unicode.ToLower(c))
		}
		if _, valid := treasury.NormalizeReference(text); !valid && c > unicode.MaxASCII {
			text = "%" + strings.ReplaceAll(fmt.Sprintf("% X", text), " ", "%")
		}
		b.WriteString(text)
	}
	whole := b.String()
	if len(whole) <= treasury.MaxReference {
		return whole
	}
	sum := sha256.Sum256([]byte(strings.ToLower(whole)))
	hash := fmt.Sprintf("~%x", sum[:12])
	end := treasury.MaxReference - len(hash)
	for !utf8.RuneStart(whole[end]) {
		end--
	}
	return whole[:end] + hash
}

// Normal returns a reference as the cluster compares it.
func Normal(reference string) string {
	return strings.ToLower(strings.Join(strings.Fields(Encode(reference)), " "))
}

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
