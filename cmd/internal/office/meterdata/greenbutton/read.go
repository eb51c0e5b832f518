package greenbutton

import (
	"bufio"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding/charmap"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// Limits of a feed. They bound memory; ordinary files stay far below them.
const (
	maxEntries = 1 << 20
	maxLinks   = 1 << 10 // of one entry
	maxDepth   = 1 << 8  // of nested elements
)

// feed is the state of reading one file. The file may name a type after the values that
// need it, so the feed keeps all resources until its end.
type feed struct {
	*intervals.Builder
	text     *xml.Decoder // reads the file and counts its lines
	decoder  *xml.Decoder // reads the tokens of text through a depthLimiter
	types    map[string]*readingType
	services map[string]string // kind of service by the path of the usage point
	readings []*meterReading
	above    *readingType             // the last one so far
	energy   map[flowAt]*meterReading // the first reading of energy per interval
	blocks   []*block
	values   int
}

// Read passes all values of a file to the builder.
func Read(input io.Reader, b *intervals.Builder) error {
	limited := b.LimitElements(input)
	buffered := bufio.NewReader(limited)
	if _, err := buffered.Peek(1); errors.Is(err, io.EOF) {
		return errors.New("the file is empty: want an Atom feed")
	}
	f := &feed{Builder: b, text: xml.NewDecoder(buffered), types: map[string]*readingType{}, services: map[string]string{}, energy: map[flowAt]*meterReading{}}
	f.text.CharsetReader = decodeCharset
	f.decoder = xml.NewTokenDecoder(&depthLimiter{text: f.text, input: limited})
	if err := f.readRoot(); err != nil {
		return err
	}
	if err := f.readEntries(); err != nil {
		return describeXMLError(err)
	}
	return f.addBlocks()
}

// decodeCharset converts a text to UTF-8. Text that was UTF-16 is converted already.
func decodeCharset(name string, input io.Reader) (io.Reader, error) {
	switch strings.ToLower(name) {
	case "utf-16", "us-ascii":
		return input, nil
	case "iso-8859-1", "windows-1252":
		return charmap.Windows1252.NewDecoder().Reader(input), nil
	}
	return nil, fmt.Errorf("the encoding %.40q is not supported: save the file as UTF-8", name)
}

// depthLimiter passes on the tokens of a text and fails if elements are nested too deeply.
// The decoder remembers every open element, even within content that it skips.
type depthLimiter struct {
	text  *xml.Decoder
	input *intervals.LimitedReader
	depth int
}

// Token implements [xml.TokenReader].
func (d *depthLimiter) Token() (xml.Token, error) {
	token, err := d.text.Token()
	if err != nil {
		return nil, err
	}
	d.input.NextElement()
	switch token.(type) {
	case xml.StartElement:
		if d.depth++; d.depth > maxDepth {
			line, _ := d.text.InputPos()
			return nil, fmt.Errorf("line %d: elements are nested more than %d levels deep", line, maxDepth)
		}
	case xml.EndElement:
		d.depth--
	}
	return token, nil
}

// readRoot reads up to the start of the root element, which must be a feed.
func (f *feed) readRoot() error {
	for {
		token, err := f.decoder.Token()
		if errors.Is(err, io.EOF) {
			return errors.New("the file has no XML element")
		}
		if err != nil {
			return fmt.Errorf("reading the XML: %w", err)
		}
		if start, ok := token.(xml.StartElement); ok {
			if start.Name.Local != "feed" {
				return fmt.Errorf("line %d: the root element is <%.40s>: want the <feed> of Atom", f.line(), start.Name.Local)
			}
			return nil
		}
	}
}

func (f *feed) line() int {
	line, _ := f.text.InputPos()
	return line
}

// eachChild calls read at the start of each element within the current one. read must consume it.
func (f *feed) eachChild(read func(*xml.StartElement) error) error {
	for {
		token, err := f.decoder.Token()
		switch element := token.(type) {
		case xml.StartElement:
			err = read(&element)
		case xml.EndElement:
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// readEntries reads all entries up to the end of the feed.
func (f *feed) readEntries() error {
	entries := 0
	return f.eachChild(func(element *xml.StartElement) error {
		if element.Name.Local != "entry" {
			return f.decoder.Skip()
		}
		if entries++; entries > maxEntries {
			return fmt.Errorf("line %d: the feed has more than %d entries: split it", f.line(), maxEntries)
		}
		return f.readEntry()
	})
}

func describeXMLError(err error) error {
	if syntax, ok := errors.AsType[*xml.SyntaxError](err); ok {
		if syntax.Msg == "unexpected EOF" {
			return fmt.Errorf("line %d: the file is truncated: the feed does not end", syntax.Line)
		}
		return fmt.Errorf("reading the XML: %w", err)
	}
	return err
}

// readEntry reads the links and the content of one entry, in any order.
func (f *feed) readEntry() error {
	line := f.line()
	var links []link
	var content any
	err := f.eachChild(func(element *xml.StartElement) (err error) {
		switch element.Name.Local {
		case "link":
			var l link
			err = f.decoder.DecodeElement(&l, element)
			if links = append(links, l); len(links) > maxLinks {
				return fmt.Errorf("line %d: the entry has more than %d links", f.line(), maxLinks)
			}
		case "content":
			content, err = f.readContent()
		default:
			err = f.decoder.Skip()
		}
		return err
	})
	if err != nil {
		return err
	}
	return f.addResource(line, links, content)
}

// readContent reads the content of an entry and returns the resource in it: a *block, a
// *readingType, a *meterReading, a *usagePoint, or nil for any other content.
func (f *feed) readContent() (content any, err error) {
	err = f.eachChild(func(element *xml.StartElement) error {
		switch element.Name.Local {
		case "IntervalBlock":
			b := &block{line: f.line()}
			content = b
			return f.readBlock(b)
		case "ReadingType":
			content = &readingType{line: f.line()}
			return f.decoder.DecodeElement(content, element)
		case "UsagePoint":
			content = &usagePoint{}
			return f.decoder.DecodeElement(content, element)
		case "MeterReading":
			content = &meterReading{line: f.line()}
		}
		return f.decoder.Skip()
	})
	return content, err
}

// readBlock reads the values of a block one by one, to record the line of each.
func (f *feed) readBlock(b *block) error {
	return f.eachChild(func(element *xml.StartElement) error {
		if element.Name.Local != "IntervalReading" {
			return f.decoder.Skip()
		}
		if f.values++; f.values > intervals.MaxRows {
			return fmt.Errorf("line %d: the file has more than %d values: split it", f.line(), intervals.MaxRows)
		}
		b.values = append(b.values, value{line: f.line()})
		return f.decoder.DecodeElement(&b.values[len(b.values)-1], element)
	})
}
