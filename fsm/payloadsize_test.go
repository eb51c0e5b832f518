package fsm

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/strict"
)

// longest has the longest valid value of each string in a payload, by the name of the
// member. Free text consists of control characters, because JSON needs six bytes for each.
var longest = map[string]string{
	"era": strings.Repeat("9", 20) + "-" + strings.Repeat("f", 64), "lane": "m/" + strings.Repeat("a", 64),
	"word": "submit_reading", "id": strings.Repeat("a", 64), "node": strings.Repeat("a", 64), "noun": strings.Repeat("a", 64), "unit": strings.Repeat("a", 64),
	"clock_sync": strings.Repeat("a", 32), "meter_status": strings.Repeat("a", 32), "asset": strings.Repeat("A", 32),
	"account": "provider/" + strings.Repeat("a", 64),
	"reason":  strings.Repeat("\x01", 256), "reference": strings.Repeat("\x01", maxReference), "address": strings.Repeat("\x01", 128),
	"payee": strings.Repeat("\x01", 512), "name": strings.Repeat("\x01", 64), "display_name": strings.Repeat("\x01", 64), "symbol": strings.Repeat("A", 12),
	"nodes": strings.Repeat("a", 64), "release": strings.Repeat("a", maxRelease),
	"note": strings.Repeat("\x01", maxReason), "text": strings.Repeat("\x01", maxQuoted), "destination": "provider/" + strings.Repeat("a", 64),
}

// fill sets every member to its longest value.
func fill(t *testing.T, v reflect.Value, name string) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			member, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if f.Tag.Get("form") == "id" {
				member = "id"
			}
			if f.Tag.Get("enum") != "" {
				member = "word"
			}
			fill(t, v.Field(i), member)
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(t, v.Elem(), name)
	case reflect.Array:
		for i := range v.Len() {
			fill(t, v.Index(i), name)
		}
	case reflect.Slice:
		n := map[string]int{"payload": 1_000, "enc": 32, "ciphertext": 48, "word": 11, "nodes": ResizeStep}[name]
		if n == 0 {
			t.Fatalf("list %s: a payload with a list needs longPayload, or a length here", name)
		}
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			fill(t, v.Index(i), name)
		}
	case reflect.String:
		text, known := longest[name]
		if !known {
			t.Fatalf("string %s: its greatest length is missing here", name)
		}
		v.SetString(text)
	case reflect.Bool: // false is the longer word
	case reflect.Int64:
		v.SetInt(-1 << 63)
	default:
		v.SetUint(1<<v.Type().Bits() - 1)
	}
}

// The largest valid payload of every command fits, also with spaces between the members.
// One byte beyond the limit is malformed, in an envelope and in the log alike.
func TestPayloadLimits(t *testing.T) {
	for _, row := range commandTable {
		limit := row.maxPayload
		if limit == longPayload {
			continue // only the frame limits it, and MaxCommandBytes has its own tests
		}
		body := row.empty()
		fill(t, reflect.ValueOf(body).Elem(), "")
		payload := spaced(t, strict.Encode(body))
		t.Logf("%-22s %5d of %d", row.name, len(payload), limit)
		for length, valid := range map[int]bool{len(payload): true, limit: true, limit + 1: false} {
			padded := append(bytes.Clone(payload), bytes.Repeat([]byte{' '}, max(length-len(payload), 0))...)
			frame := append([]byte{byte(row.tag >> 8), byte(row.tag), 1}, make([]byte, 80)...)
			logged, err := ParseFrame(append(frame, padded...))
			if err != nil {
				t.Fatal(err)
			}
			sent, refusal := FromEnvelope(logged.Envelope())
			if refusal != nil {
				t.Fatal(refusal)
			}
			for _, c := range []*Command{logged, sent} {
				if (c.Malformed() == nil) != valid {
					t.Errorf("%s of %d bytes: %v", row.name, length, c.Malformed())
				}
			}
		}
	}
}

// spaced writes a space behind every colon and comma, as many JSON libraries do.
func spaced(t *testing.T, payload []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	if err := json.Indent(&out, payload, "", ""); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// Long payloads may be indented and escaped, but white space cannot fill the disks.
func TestWhiteSpaceInLongPayloads(t *testing.T) {
	r := world(t)
	attest := strict.Encode(&Attest{Market: "energy", Ranges: []AttestedRange{{From: 1, To: 1}}})
	cyrillic := r.sign("alice", &Propose{DisbursementBody: DisbursementBody{
		Title: "roof", Destination: "provider/sunny", Amount: amount(5), Memo: strings.Repeat("\u0436", 2_000),
	}})
	escaped := bytes.ReplaceAll(cyrillic.Payload, []byte("\u0436"), []byte(`\u0436`))
	for _, test := range []struct {
		name    string
		tag     Type
		payload []byte
		valid   bool
	}{
		{"padded a little", TypeAttest, append(bytes.Repeat([]byte(" "), 3_000), attest...), true},
		{"padded much", TypeAttest, append(bytes.Repeat([]byte(" "), 50_000), attest...), false},
		{"escaped", TypePropose, escaped, true},
	} {
		frame := append([]byte{byte(test.tag >> 8), byte(test.tag), 1}, make([]byte, 80)...)
		c, err := ParseFrame(append(frame, test.payload...))
		if err != nil {
			t.Fatal(err)
		}
		if (c.Malformed() == nil) != test.valid {
			t.Errorf("%s, %d bytes: %v", test.name, len(test.payload), c.Malformed())
		}
	}
}
