package words

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

const oneLine = "one line without control characters or invisible marks"

// rules says what the cluster accepts: by the member and the reason of a refusal, else by its reason, else by its member.
var rules = map[string]string{
	oracle.ReasonMalformedID:    "an id has up to 64 lower-case letters a to z, digits, dots, underscores and hyphens, and begins with a letter",
	oracle.ReasonOverlap:        "two lines of one market cover the same time; let one end where the other begins",
	oracle.ReasonMissing:        "a new meter needs it",
	treasury.ReasonCharacters:   "only the characters of ASCII and the letters of Latin-1 are allowed, such as ä and é, but not ł or €",
	treasury.ReasonNotAscending: "the list must be in ascending order, with nothing twice",
	treasury.ReasonTwice:        "it is in the list twice",
	treasury.ReasonSum:          "their sum must be the amount",
	treasury.ReasonNotFromZero:  "the first one must begin at the amount 0",
	treasury.ReasonPayee:        "the payment address is required for a destination payee/NAME, and not allowed for others",
	"not_possessed":             "the key has not signed for this name, role and cluster; ask its owner for a new public key file",
	"address characters":        fmt.Sprintf("an address has letters or digits, at most %d bytes, and only ASCII and the letters of Latin-1", treasury.MaxAddress),
	"reference":                 fmt.Sprintf("a reference is %s, of 1 to %d bytes", oneLine, treasury.MaxReference),
	"title":                     fmt.Sprintf("a title is %s, of 1 to %d bytes", oneLine, treasury.MaxTitle),
	"summary":                   fmt.Sprintf("it has at most %d bytes, and no control characters", treasury.MaxSummary),
	"memo":                      fmt.Sprintf("it has at most %d bytes, and no control characters", treasury.MaxMemo),
	"payee":                     fmt.Sprintf("a payment address has 1 to %d bytes, and no control characters", treasury.MaxPayee),
	"reason":                    "a reason is " + oneLine + ", of 1 to 256 bytes",
	"note":                      "a note is " + oneLine + ", of at most 256 bytes",
	"threshold":                 "from 1 to the number of admins must sign",
	"capacity":                  "it must be above 0",
	"interval_ms":               "the time between readings is 1 ms to 366 days",
	"counts_from":               "it must be after 1970, and not after the last signature",
}

// Flaw names the member of a command that no cluster accepts, its value, and the rule.
func Flaw(f *fsm.Flaw) string {
	member, reason := cmp.Or(f.Field("field"), f.Field("limit")), f.Field("reason")
	subject := strings.TrimSuffix(member, "_ms")
	if value := cmp.Or(f.Value, f.Field("account")); value != "" {
		subject = fmt.Sprintf("%s %.80q", cmp.Or(subject, "account"), value)
	}
	if until, err := strconv.ParseInt(f.Field("until"), 10, 64); err == nil && reason == oracle.ReasonAboveHighest {
		subject = "the step until " + Time(until)
	}
	rule := cmp.Or(rules[member+" "+reason], rules[reason])
	switch known, explained := f.Reason(); {
	case explained:
		rule = known.Cause + " " + known.Recovery
	case f.Field("allowed") != "":
		rule = "it must be " + f.Field("allowed")
	case f.Field("max") != "":
		rule = "the limit is " + f.Field("max")
	case f.Field("min") != "":
		rule = "the least is " + f.Field("min")
	case rule == "":
		rule = cmp.Or(rules[member], strings.ReplaceAll(reason, "_", " ")+"; docs/limits.md has the bounds")
	}
	return strings.TrimPrefix(subject+": "+rule, ": ")
}
