package payouts

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/treasury"
)

// The beginnings of references that are derived from another one.
const (
	// ReturnOf begins the reference of a record that takes another one back. Under rules 1 it also begins the address
	// of the withdrawal that corrects a deposit, for which no transfer is made.
	ReturnOf = claim.ReturnOf
	// CorrectionOf begins the reference of the record that replaces a wrong one.
	CorrectionOf = claim.CorrectionOf
	// RefundFrom begins the reference of a deposit to the treasury with which a payee pays money back. The payee's
	// account, a space and the usual reference follow: "refund from payee/acme B4".
	RefundFrom = "refund from "
)

// RefundedBy returns the account of the payee in a reference that begins with [RefundFrom], or in its correction.
// It returns "" for any other reference.
func RefundedBy(reference string) string {
	reference = Normal(reference)
	for strings.HasPrefix(reference, CorrectionOf) {
		reference = reference[len(CorrectionOf):]
	}
	rest, isRefund := strings.CutPrefix(reference, RefundFrom)
	account, _, _ := strings.Cut(rest, " ")
	_, name, _ := strings.Cut(account, "/")
	if !isRefund || !treasury.AccountID(account).IsPayee() || !treasury.ValidID(name) {
		return ""
	}
	return account
}

// IsCorrection reports whether an address is that of a withdrawal that corrects a deposit.
func IsCorrection(address string) bool { return strings.HasPrefix(strings.ToLower(address), ReturnOf) }

// MadeOn begins the reference of a transfer that is recorded after the bank has made it. The day, the amount and the
// identity of its line in the statement follow.
const MadeOn = "transfer "

var madeForm = lazyregexp.New(`^` + MadeOn + `\d{4}-\d\d-\d\d [\d.]+ ~`)

// IsMade reports whether a reference has the form that [MadeOn] describes.
func IsMade(reference string) bool { return madeForm.MatchString(reference) }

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

// listTime is the layout of the time in the ID of a list.
const listTime = "060102"

// ClaimPrefix begins the references of claims, and the IDs of their files.
const ClaimPrefix = "TVC"

// ShortField is the length of the field for a reference in MT940.
const ShortField = 16

// The names that this program gives to a bank besides those of [bankname]. The package's documentation has an example of each.
const (
	claimFileForm = `TVC-[0-9A-F]{24}`
	// cutForms are the first [ShortField] characters of these. Those of a list's reference mention its ID.
	cutForms = `TV-[0-9]{8}-[0-9]{4}|TVC-[0-9A-F]{12}|TVC[0-9]{4}[0-9A-F]{8}`
)

var (
	validClaimFile = lazyregexp.New(`^` + claimFileForm + `$`)
	anyName        = lazyregexp.New(`\b((` + bankname.FileForm + `|` + bankname.ListForm + `)(-[0-9]{4})?|` + claimFileForm + `|` + bankname.ClaimForm + `|` + cutForms + `)\b`)
)

// NewID returns the ID of a file of transfers.
func NewID(now time.Time, random uint16) string {
	return fmt.Sprintf("TV-%s-%04X", now.UTC().Format(bankname.FileTime), random)
}

// NewListID returns the ID of a list of transfers that people make. Its references have 17 characters, since
// British banks take 18.
func NewListID(now time.Time, random uint16) string {
	return fmt.Sprintf("TV%s%04X", now.UTC().Format(listTime), random)
}

// IsFile reports whether an ID is that of a file with withdrawals.
func IsFile(id string) bool {
	_, err := TimeOf(id)
	return err == nil
}

// IsClaimFile reports whether an ID is a [FileID]: that of claims, or of the rest of another file.
func IsClaimFile(id string) bool { return validClaimFile.MatchString(strings.ToUpper(id)) }

// IsClaim reports whether a reference is that of a claim's payment.
func IsClaim(reference string) bool {
	month, _ := bankname.ClaimOf(reference)
	return month != ""
}

// IsReference reports whether a name of this program is the whole reference of one transfer.
func IsReference(name string) bool { return bankname.FileOf(name) != "" || IsClaim(name) }

// Mentioned returns the first reference of this program in a text, in upper case. Without one, it returns the first
// ID or beginning of a name, or "".
func Mentioned(text string) string {
	names := anyName.FindAllString(strings.ToUpper(text), -1)
	if len(names) == 0 {
		return ""
	}
	return names[max(0, slices.IndexFunc(names, IsReference))]
}

// TimeOf returns the time of an ID.
func TimeOf(id string) (at time.Time, err error) {
	at, isFile := bankname.TimeOf(id)
	if !isFile {
		return at, fmt.Errorf("%q is no file of transfers: want an ID such as TV-20261223-221530-3F9A", id)
	}
	return at, nil
}

// Reference returns the reference of a transfer, counted from 0.
func Reference(id string, i int) string { return fmt.Sprintf("%s-%04d", id, i+1) }
