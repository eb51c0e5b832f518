package strict

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

var compactSamples = []string{
	strings.Replace(golden, `é\n`, "a],{b", 1),
	`{"amount":"18446744073709551615","at":9223372036854775807,"cluster":"00000000","items":[],"live":false,"raw":"0a","scale":0}`,
	`{"at":-9223372036854775808,"items":[{"note":"","number":"1"}],"cluster":"00000000","amount":"0","scale":255,"live":true,"raw":""}`,
}

// checkReadersAgree compares Decode with the Parser alone, which is the rule of all releases.
func checkReadersAgree(t *testing.T, c *Codec, data []byte) {
	t.Helper()
	var got, want sample
	err := c.Decode(data, &got)
	refusal := c.root.readWhole(new(Parser), data, reflect.ValueOf(&want).Elem())
	switch {
	case (err == nil) != (refusal == nil), err != nil && err.Error() != refusal.Error():
		t.Fatalf("%q: %v, want %v", data, err, refusal)
	case err != nil:
		return
	case !reflect.DeepEqual(got, want):
		t.Fatalf("%q: %+v, want %+v", data, got, want)
	}
	if got, want := Elements(data, "items"), elementsByTokens(t, data, "items"); !slices.EqualFunc(got, want, bytes.Equal) {
		t.Fatalf("%q has the elements %q, want %q", data, got, want)
	}
}

func elementsByTokens(t *testing.T, object []byte, member string) (texts [][]byte) {
	t.Helper()
	d := jsontext.NewDecoder(bytes.NewBuffer(object))
	for d.StackDepth() != 2 || d.StackPointer() != jsontext.Pointer("/"+member) {
		if _, err := d.ReadToken(); err != nil {
			t.Fatal(err)
		}
	}
	for d.PeekKind() != jsontext.KindEndArray {
		text, err := d.ReadValue()
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, bytes.Clone(text))
	}
	return texts
}

func TestCompactFormNeedsNoParser(t *testing.T) {
	for _, text := range compactSamples {
		if !Compile(sample{}).root.readCompact([]byte(text), reflect.ValueOf(new(sample)).Elem()) {
			t.Errorf("gave up on %s", text)
		}
	}
}

func TestReadersAgreeAfterEachSmallChange(t *testing.T) {
	c := Compile(sample{})
	pieces := []string{"", `\"`, `\\`, "null", `"at":1,`, `{"number":"1"},`}
	for b := range 256 {
		if testrun.Full() || b%16 == 0 || strings.ContainsRune("\t\n\"\\/,:[]{}+-.19eEu\x7f", rune(b)) {
			pieces = append(pieces, string([]byte{byte(b)}))
		}
	}
	for _, text := range compactSamples {
		for i := range len(text) + 1 {
			checkReadersAgree(t, c, []byte(text[:i]))
			for _, piece := range pieces {
				checkReadersAgree(t, c, []byte(text[:i]+piece+text[i:]))
				checkReadersAgree(t, c, []byte(text[:i]+piece+text[min(i+1, len(text)):]))
			}
		}
	}
}

func TestReadersAgreeOnTheLongestList(t *testing.T) {
	for _, n := range []int{MaxList, MaxList + 1} {
		list := "[" + strings.Repeat(`{"number":"1"},`, n-1) + `{"number":"1"}]`
		checkReadersAgree(t, Compile(sample{}), []byte(strings.Replace(compactSamples[1], "[]", list, 1)))
	}
}

func TestPlainTextsAreQuotedLikeOthers(t *testing.T) {
	for c := range rune(256) {
		want, err := jsontext.AppendQuote(nil, string(c))
		if got := appendString(nil, string(c)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s, want %s (%v)", got, want, err)
		}
	}
}

func FuzzReadersAgree(f *testing.F) {
	for _, text := range compactSamples {
		f.Add([]byte(text))
	}
	c := Compile(sample{})
	f.Fuzz(func(t *testing.T, data []byte) { checkReadersAgree(t, c, data) })
}
