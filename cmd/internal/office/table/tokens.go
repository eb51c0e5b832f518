package table

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding/htmlindex"
)

const (
	// maxPart limits a part of a workbook that is read at once, and a tag or text in a larger one.
	maxPart = 32 << 20
	// maxNesting limits the depth of its XML.
	maxNesting = 64
)

// A tokenReader reads the XML of a workbook in bounded memory.
type tokenReader struct {
	decoder *xml.Decoder
	content *io.LimitedReader // to the room for one token
	depth   int
}

func newTokenReader(content io.Reader) *tokenReader {
	limited := &io.LimitedReader{R: content}
	return &tokenReader{decoder: decoderOf(limited), content: limited}
}

// next returns io.EOF after the last token.
func (r *tokenReader) next() (xml.Token, error) {
	r.content.N = maxPart
	token, err := r.decoder.Token()
	switch token.(type) {
	case xml.StartElement:
		r.depth++
	case xml.EndElement:
		r.depth--
	}
	switch {
	case r.content.N == 0:
		return nil, errLargeWorkbook
	case r.depth > maxNesting:
		return nil, damaged(fmt.Errorf("its XML has more than %d levels", maxNesting))
	case err != nil && !errors.Is(err, io.EOF):
		return nil, damaged(err)
	}
	return token, err
}

// skip reads up to the end of the element that has just begun.
func (r *tokenReader) skip() error {
	for depth := r.depth; r.depth >= depth; {
		if _, err := r.next(); err != nil {
			return err
		}
	}
	return nil
}

func decoderOf(content io.Reader) *xml.Decoder {
	tokens := xml.NewDecoder(content)
	tokens.CharsetReader = func(name string, content io.Reader) (io.Reader, error) {
		encoding, err := htmlindex.Get(name)
		if err != nil {
			return nil, err
		}
		return encoding.NewDecoder().Reader(content), nil
	}
	return tokens
}
