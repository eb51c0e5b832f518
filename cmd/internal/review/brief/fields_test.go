package brief

import (
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// exempt has the fields that the short review omits, by the end of their path.
var exempt = map[string]string{
	"Header.Era":              "the cluster refuses another era",
	"Header.Lane":             "it only orders the commands of one key",
	"Header.Nonce":            "it only orders the commands of one key",
	".Salt":                   "it only makes equal commands distinct",
	".Proof":                  "the cluster verifies it with the new key",
	"SealedLogKey.Enc":        "it is encrypted for the new node",
	"SealedLogKey.Ciphertext": "it is encrypted for the new node",
	"Ranges.Hash":             "the cluster refuses a hash that is not that of the numbered readings",
	"Lines.Format":            "it only tells programs whether two references of the bank can be compared",
	"Bookings.Withdrawal":     "the cluster refuses a withdrawal without the signed amount and owner",
	".Supersedes":             "the review says that a reading is replaced, and the cluster accepts only a pending one of the same meter",
}

// hashes has the fields that the short review can show only as digits.
var hashes = map[string]string{
	".PublicKey":            "a new key is nothing but its digits, which people compare with its owner",
	"SetAgreement.Document": "the contract is not in the cluster",
	"Payout.Withdrawal":     "the cluster refuses a withdrawal without the signed amount, owner and bank account",
	"Payouts.Withdrawal":    "the same",
	"Results.Withdrawal":    "the same",
}

var digits = regexp.MustCompile(`[0-9a-f]{12,}`)

func listed(in map[string]string, path string) bool {
	for end := range in {
		if strings.HasSuffix(path, end) {
			return true
		}
	}
	return false
}

// A field is a value in a payload. change alters it.
type field struct {
	path   string
	value  reflect.Value
	change func()
}

// with returns the result of f while the field is changed.
func (f field) with(result func() string) string {
	old := reflect.New(f.value.Type()).Elem()
	old.Set(f.value)
	defer f.value.Set(old)
	f.change()
	return result()
}

// fieldsOf lists the plain values below v. With fill, it first gives empty lists and pointers an element.
func fieldsOf(v reflect.Value, path, enum string, fill bool) (list []field) {
	switch {
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			list = append(list, fieldsOf(v.Field(i), path+"."+f.Name, f.Tag.Get("enum"), fill)...)
		}
	case v.Kind() == reflect.Pointer:
		if fill {
			v = reflect.New(v.Type().Elem())
		}
		if !v.IsNil() {
			list = fieldsOf(v.Elem(), path, enum, fill)
		}
	case v.Kind() == reflect.Slice || v.Kind() == reflect.Array:
		if fill {
			v = reflect.MakeSlice(reflect.SliceOf(v.Type().Elem()), 1, 1)
		}
		for i := range v.Len() {
			if i == 0 || v.Index(i).Kind() != reflect.Uint8 {
				list = append(list, fieldsOf(v.Index(i), path, enum, fill)...)
			}
		}
	default:
		list = []field{{path, v, func() { change(v, path, enum) }}}
	}
	return list
}

// change makes the smallest change of a value.
func change(v reflect.Value, path, enum string) {
	switch {
	case enum != "":
		allowed := strings.Split(enum, ",")
		v.SetString(allowed[(slices.Index(allowed, v.String())+1)%len(allowed)])
	case strings.HasSuffix(path, ".ExpiresAt"): // the time that is left is rounded
		v.SetInt(v.Int() + 24*hour)
	case v.CanInt():
		v.SetInt(v.Int() + 1)
	case v.CanUint():
		v.SetUint(v.Uint() + 1)
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	default:
		v.SetString(v.String() + "x")
	}
}

func fieldsOfPayload(payload any, fill bool) []field {
	return fieldsOf(reflect.ValueOf(payload), reflect.TypeOf(payload).Elem().Name(), "", fill)
}

// shownFor returns the short review of a payload, or the parser's refusal.
func shownFor(t *testing.T, w Writer, payload any) string {
	t.Helper()
	if _, err := command.Parse(command.Unsigned(nameOf(payload), payload)); err != nil {
		return refused
	}
	return reviewed(t, w, payload).Terminal(false)
}

const refused = "not well-formed"

func TestEveryFieldChangesTheReview(t *testing.T) {
	w := writer()
	tried := map[string]bool{}
	for _, payload := range examples() {
		shown := func() string { return shownFor(t, w, payload) }
		form := func() string { return strconv.FormatBool(fsm.CheckForm(payload, nil) == nil) } // a flaw stops the review
		for _, f := range fieldsOfPayload(payload, false) {
			if listed(exempt, f.path) {
				continue
			}
			before, after := shown(), f.with(shown)
			tried[f.path] = tried[f.path] || after != refused
			if !listed(hashes, f.path) {
				before, after = digits.ReplaceAllString(before, ""), digits.ReplaceAllString(after, "")
			}
			if before == after && f.with(form) == form() {
				t.Errorf("a signer does not see a change of %s:\n%s", f.path, before)
			}
		}
	}
	for _, name := range fsm.CommandNames() {
		empty, _, _ := fsm.NewPayload(name)
		for _, f := range fieldsOfPayload(empty, true) {
			if !tried[f.path] && !listed(exempt, f.path) {
				t.Errorf("no example has %s", f.path)
			}
		}
	}
}

func TestNoTextImitatesTheReview(t *testing.T) {
	const forged = "x\"\nCAUTION: \u202e\x1b[2J"
	w := writer()
	for _, payload := range examples() {
		for _, f := range fieldsOfPayload(payload, false) {
			if f.value.Kind() != reflect.String {
				continue
			}
			f.change = func() { f.value.SetString(forged) }
			shown := f.with(func() string { return shownFor(t, w, payload) })
			if strings.Contains(shown, "x\"\n") || strings.ContainsAny(shown, "\u202e\x1b") {
				t.Errorf("%s is not quoted: %q", f.path, shown)
			}
		}
	}
}
