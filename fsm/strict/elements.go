package strict

import (
	"bytes"

	"github.com/go-json-experiment/json/jsontext"
)

// Elements returns the text of each element of a list, exactly as the object has it. The list
// is a member of the object. A codec must have accepted the object before.
func Elements(object []byte, member string) [][]byte {
	d := jsontext.NewDecoder(bytes.NewBuffer(object), options)
	if _, err := d.ReadToken(); err != nil {
		return nil
	}
	for {
		name, err := d.ReadToken()
		if err != nil || name.Kind() != jsontext.KindString {
			return nil
		}
		if name.String() == member {
			break
		}
		if err := d.SkipValue(); err != nil {
			return nil
		}
	}
	if list, err := d.ReadToken(); err != nil || list.Kind() != jsontext.KindBeginArray {
		return nil
	}
	return splitList(object[d.InputOffset():])
}

// splitList returns the elements in the valid JSON behind the opening bracket of a list.
func splitList(rest []byte) (texts [][]byte) {
	depth, from := 0, 0
	for i := 0; i < len(rest); i++ {
		switch c := rest[i]; {
		case c == '"':
			i = closingQuote(rest, i)
		case depth == 0 && (c == ',' || c == ']'):
			if text := bytes.TrimSpace(rest[from:i]); len(text) > 0 {
				texts = append(texts, text)
			}
			if c == ']' {
				return texts
			}
			from = i + 1
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		}
	}
	return nil
}

// closingQuote returns the position of the quote that ends a string.
func closingQuote(text []byte, opening int) int {
	i := opening + 1
	for ; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}
