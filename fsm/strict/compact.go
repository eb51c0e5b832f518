package strict

import (
	"bytes"
	"reflect"
)

// A compactReader reads the JSON that programs usually write: ASCII without white space and escapes. It is several
// times as fast as the [Parser], and never refuses anything. It only gives up, and the Parser then begins again. So each
// refusal and its text come from the Parser alone.
type compactReader struct {
	data []byte
	at   int
}

// readCompact fills v, and reports whether it has read all of data.
func (p *plan) readCompact(data []byte, v reflect.Value) bool {
	in := compactReader{data: data}
	return in.value(p, v) && in.at == len(data)
}

func (in *compactReader) value(p *plan, v reflect.Value) bool {
	switch p.kind {
	case kindObject:
		return in.object(p, v)
	case kindList:
		if !in.list(p, v) {
			v.SetZero() // the Parser may find no element where this reader has begun one
			return false
		}
		return true
	case kindOptional:
		v.Set(reflect.New(p.elem.typ))
		return in.value(p.elem, v.Elem())
	case kindBool:
		v.SetBool(in.skip("true"))
		return v.Bool() || in.skip("false")
	case kindNumber:
		return p.setNumber(in.number(), v) == nil
	case kindString, kindDecimal, kindAmount, kindHex:
		text, ok := in.text()
		return ok && p.setText(text, v) == nil
	}
	return false
}

func (in *compactReader) object(p *plan, v reflect.Value) bool {
	if !in.skipByte('{') {
		return false
	}
	var seen uint64
	for next := 0; !in.skipByte('}'); {
		if seen != 0 && !in.skipByte(',') {
			return false
		}
		i, known := in.name(p, next)
		if !known || seen&(1<<i) != 0 {
			return false
		}
		if f := &p.fields[i]; !in.value(f.plan, f.of(v)) {
			return false
		}
		seen |= 1 << i
		next = i + 1
	}
	return p.required&^seen == 0
}

// name reads the name of a member with its colon, and returns the index of its field. Most writers keep the order of
// the fields, so it first tries the expected one.
func (in *compactReader) name(p *plan, expected int) (index int, known bool) {
	if expected < len(p.fields) && in.skip(p.fields[expected].quoted) {
		return expected, true
	}
	name, ok := in.text()
	if !ok || !in.skipByte(':') {
		return 0, false
	}
	index, known = p.byName[string(name)]
	return index, known
}

func (in *compactReader) list(p *plan, v reflect.Value) bool {
	if v.Kind() != reflect.Slice || !in.skipByte('[') {
		return false
	}
	for n := 0; !in.skipByte(']'); n++ {
		if n == MaxList || n > 0 && !in.skipByte(',') {
			return false
		}
		if !in.value(p.elem, appendZero(v, n)) {
			return false
		}
	}
	return true
}

// number reads digits and minus signs. A fraction or an exponent stays, and makes the caller's next step fail.
func (in *compactReader) number() []byte {
	from := in.at
	for _, c := range in.data[from:] {
		if c != '-' && (c < '0' || c > '9') {
			break
		}
		in.at++
	}
	return in.data[from:in.at]
}

// text reads a string that needs no escapes.
func (in *compactReader) text() ([]byte, bool) {
	if !in.skipByte('"') {
		return nil, false
	}
	rest := in.data[in.at:]
	length := bytes.IndexByte(rest, '"')
	if length < 0 || !isPlain(rest[:length]) {
		return nil, false
	}
	in.at += length + 1
	return rest[:length], true
}

// isPlain reports whether a text is ASCII that stands for itself between quotes.
func isPlain[T ~[]byte | ~string](text T) bool {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '\\' || c == '"' {
			return false
		}
	}
	return true
}

// skip reads a text if it comes next.
func (in *compactReader) skip(text string) bool {
	end := in.at + len(text)
	if end > len(in.data) || string(in.data[in.at:end]) != text {
		return false
	}
	in.at = end
	return true
}

func (in *compactReader) skipByte(c byte) bool {
	if in.at == len(in.data) || in.data[in.at] != c {
		return false
	}
	in.at++
	return true
}
