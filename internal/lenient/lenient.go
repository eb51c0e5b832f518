// Package lenient reads JSON that a newer release may have written.
//
// A [Reader] sets aside the members that a type does not have, and gives the rest to package
// strict. So duplicates, missing members and wrong types of known members are refused. Check
// signatures and proofs over the original bytes: the decoded value may be only a part of them.
//
// Clients use this package, and so does everybody who verifies a policy chain. Apply never does.
package lenient

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/tallyvault/tallyvault/fsm/strict"
)

// Unknown is a member that the type does not have, or a word that its tag `enum` does not list.
type Unknown struct {
	Path  string // such as "legs.0.memo"
	Value string // as JSON
}

// Reader reads one struct type. Make it once and keep it.
type Reader struct {
	codec  *strict.Codec
	shape  *strict.Shape
	absent []string
}

// New returns the reader for the type of v, a struct or a pointer to one. absent names members
// that older releases did not write. They must be byte arrays, and stay zero if they are missing.
func New(v any, absent ...string) *Reader {
	codec := strict.Compile(v)
	return &Reader{codec, codec.Shape(), absent}
}

// Decode fills v, a pointer to a zero struct, and returns the parts of the data that the type does
// not know. An unknown word is decoded like a known one.
func (r *Reader) Decode(data []byte, v any) ([]Unknown, error) {
	f := filter{in: jsontext.NewDecoder(bytes.NewBuffer(data)), absent: r.absent, known: make([]byte, 0, len(data))}
	if err := f.value(r.shape, "", ""); err != nil {
		return nil, fmt.Errorf("not valid JSON: %w", err)
	}
	if _, err := f.in.ReadToken(); !errors.Is(err, io.EOF) {
		return nil, errors.New("data after the JSON object")
	}
	if err := r.codec.Decode(f.known, v); err != nil {
		return nil, err
	}
	return f.unknown, nil
}

// filter divides a JSON text into its known and its unknown parts. Its decoder refuses duplicate
// names and invalid UTF-8 in both.
type filter struct {
	in      *jsontext.Decoder
	absent  []string
	known   []byte
	unknown []Unknown
}

// value copies a value. One of the wrong form is copied whole, for the strict decoder to refuse.
// path is "" or ends with a dot, and words is the tag `enum`.
func (f *filter) value(s *strict.Shape, path, words string) error {
	kind := f.in.PeekKind()
	switch {
	case kind == jsontext.KindBeginObject && s.Form == strict.FormObject:
		return f.object(s, path)
	case kind == jsontext.KindBeginArray && s.Form == strict.FormList:
		return f.list(s, path, words)
	}
	raw, err := f.in.ReadValue()
	if err != nil {
		return err
	}
	f.known = append(f.known, raw...)
	if words != "" && kind == jsontext.KindString {
		word, _ := jsontext.AppendUnquote(nil, raw) // the decoder has checked it
		if !slices.Contains(strings.Split(words, ","), string(word)) {
			f.unknown = append(f.unknown, Unknown{strings.TrimSuffix(path, "."), string(raw)})
		}
	}
	return nil
}

func (f *filter) object(s *strict.Shape, path string) error {
	if err := f.delimiter('{'); err != nil {
		return err
	}
	var seen uint64 // a struct has at most 64 members
	for f.in.PeekKind() != jsontext.KindEndObject {
		token, err := f.in.ReadToken()
		if err != nil {
			return err
		}
		name := token.String()
		if i := slices.IndexFunc(s.Members, func(m strict.Member) bool { return m.Name == name }); i >= 0 {
			seen |= 1 << i
			f.name(name)
			err = f.value(s.Members[i].Shape, path+name+".", s.Members[i].Tag.Get("enum"))
		} else {
			var raw jsontext.Value
			raw, err = f.in.ReadValue()
			f.unknown = append(f.unknown, Unknown{path + name, string(raw)})
		}
		if err != nil {
			return err
		}
	}
	for i, m := range s.Members {
		if seen&(1<<i) == 0 && slices.Contains(f.absent, m.Name) {
			f.name(m.Name)
			f.known = append(f.known, `"`+strings.Repeat("00", m.Shape.Size)+`"`...)
		}
	}
	return f.delimiter('}')
}

func (f *filter) list(s *strict.Shape, path, words string) error {
	if err := f.delimiter('['); err != nil {
		return err
	}
	for n := 0; f.in.PeekKind() != jsontext.KindEndArray; n++ {
		if n > 0 {
			f.known = append(f.known, ',')
		}
		if err := f.value(s.Elem, path+strconv.Itoa(n)+".", words); err != nil {
			return err
		}
	}
	return f.delimiter(']')
}

// delimiter copies the next token, which the caller has peeked at.
func (f *filter) delimiter(c byte) error {
	f.known = append(f.known, c)
	_, err := f.in.ReadToken()
	return err
}

// name begins a known member.
func (f *filter) name(name string) {
	if f.known[len(f.known)-1] != '{' {
		f.known = append(f.known, ',')
	}
	f.known = append(f.known, `"`+name+`":`...)
}
