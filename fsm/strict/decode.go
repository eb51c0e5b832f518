package strict

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"
)

// MaxList bounds the number of elements of any list.
const MaxList = 65_536

// Decode fills v, a pointer to a zero struct, from one JSON object. Use a Codec for
// types that are decoded often.
func Decode(data []byte, v any) error { return Compile(v).Decode(data, v) }

// Decode fills v, a pointer to a zero struct of the codec's type. Errors name
// the member that is wrong. After an error v is in an unspecified state.
func (c *Codec) Decode(data []byte, v any) error { return c.DecodeWith(nil, data, v) }

// DecodeWith is Decode with a parser that can be used again. With nil it makes one if it needs one.
func (c *Codec) DecodeWith(p *Parser, data []byte, v any) error {
	target := reflect.ValueOf(v).Elem()
	if target.Type() != c.root.typ {
		panic(fmt.Sprintf("strict: decoding %v with a codec of %v", target.Type(), c.root.typ))
	}
	if c.root.readCompact(data, target) {
		return nil
	}
	if p == nil {
		p = new(Parser)
	}
	return c.root.readWhole(p, data, target)
}

// readWhole reads a value that nothing may follow.
func (p *plan) readWhole(in *Parser, data []byte, v reflect.Value) error {
	in.reset(data)
	if err := p.read(in, v); err != nil {
		return err
	}
	if _, err := in.d.ReadToken(); !errors.Is(err, io.EOF) {
		return errors.New("data after the JSON object")
	}
	return nil
}

func (p *plan) read(in *Parser, v reflect.Value) error {
	switch p.kind {
	case kindObject:
		return p.readObject(in, v)
	case kindList:
		return p.readList(in, v)
	case kindOptional:
		v.Set(reflect.New(p.elem.typ))
		return p.elem.read(in, v.Elem())
	case kindBool:
		return readBool(in, v)
	case kindNumber:
		return p.readNumber(in, v)
	case kindString, kindDecimal, kindAmount, kindHex:
		text, err := in.text()
		if err != nil {
			return err
		}
		return p.setText(text, v)
	}
	panic(fmt.Sprintf("strict: kind %d", p.kind))
}

func (p *plan) readObject(in *Parser, v reflect.Value) error {
	if err := in.expect(jsontext.KindBeginObject, "an object"); err != nil {
		return err
	}
	var seen uint64
	for in.d.PeekKind() != jsontext.KindEndObject {
		name, err := in.text()
		if err != nil {
			return err
		}
		i, known := p.byName[string(name)]
		if !known {
			return fmt.Errorf("member %q is unknown", name)
		}
		f := &p.fields[i]
		if seen&(1<<i) != 0 {
			return fmt.Errorf("member %q is duplicate", f.name)
		}
		seen |= 1 << i
		if err := f.plan.read(in, f.of(v)); err != nil {
			return inside(f.name, err)
		}
	}
	if _, err := in.d.ReadToken(); err != nil {
		return syntax(err)
	}
	if missing := p.required &^ seen; missing != 0 {
		return fmt.Errorf("member %q is missing", p.first(missing))
	}
	return nil
}

func (p *plan) readList(in *Parser, v reflect.Value) error {
	if err := in.expect(jsontext.KindBeginArray, "a list"); err != nil {
		return err
	}
	n := 0
	for ; in.d.PeekKind() != jsontext.KindEndArray; n++ {
		if n == MaxList {
			return fmt.Errorf("list has more than %d elements", MaxList)
		}
		if v.Kind() == reflect.Slice {
			appendZero(v, n)
		} else if n >= v.Len() {
			return fmt.Errorf("list has more than %d elements", v.Len())
		}
		if err := p.elem.read(in, v.Index(n)); err != nil {
			return inside(strconv.Itoa(n), err)
		}
	}
	if v.Kind() == reflect.Array && n != v.Len() {
		return fmt.Errorf("list has %d elements, want %d", n, v.Len())
	}
	_, err := in.d.ReadToken()
	return syntax(err)
}

// appendZero makes element n the last one of a slice, and returns it with its zero value.
func appendZero(slice reflect.Value, n int) reflect.Value {
	if n == slice.Cap() {
		slice.Grow(max(n, 1))
	}
	slice.SetLen(n + 1)
	last := slice.Index(n)
	last.SetZero()
	return last
}

func readBool(in *Parser, v reflect.Value) error {
	if k := in.d.PeekKind(); k != jsontext.KindTrue && k != jsontext.KindFalse {
		return in.wrongKind("true or false")
	}
	t, err := in.d.ReadToken()
	if err != nil {
		return syntax(err)
	}
	v.SetBool(t.Bool())
	return nil
}

func (p *plan) readNumber(in *Parser, v reflect.Value) error {
	if in.d.PeekKind() != jsontext.KindNumber {
		return in.wrongKind("a number")
	}
	raw, err := in.d.ReadValue()
	if err != nil {
		return syntax(err)
	}
	return p.setNumber(raw, v)
}

// setNumber sets a value that JSON writes as a number.
func (p *plan) setNumber(raw []byte, v reflect.Value) error {
	if v.Kind() == reflect.Int64 {
		n, ok := signedDecimal(raw)
		if !ok {
			return fmt.Errorf("number %.40s is not a canonical 64-bit integer", raw)
		}
		v.SetInt(n)
		return nil
	}
	n, ok := decimal(raw)
	if !ok || n>>p.typ.Bits() != 0 {
		return fmt.Errorf("number %.40s is not a canonical unsigned %d-bit integer", raw, p.typ.Bits())
	}
	v.SetUint(n)
	return nil
}

// setText sets a value that JSON writes as a string. The text is valid only until the
// parser reads on.
func (p *plan) setText(text []byte, v reflect.Value) error {
	switch p.kind {
	case kindString:
		v.SetString(string(text))
	case kindDecimal:
		n, ok := decimal(text)
		if !ok {
			return notDecimal(text)
		}
		v.SetUint(n)
	case kindAmount:
		n, err := parseAmount(text)
		if err != nil {
			return err
		}
		*v.Addr().Interface().(*Amount) = n
	default:
		return setHex(text, v)
	}
	return nil
}
