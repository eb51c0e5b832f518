package table

import (
	"bytes"
	"errors"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Text is a file with text, which can be read several times.
type Text struct {
	Encoding string            // its name, as the whole file shows it
	decoding encoding.Encoding // nil for UTF-8
	mark     int               // length of the byte order mark
	open     func() (io.ReadCloser, error)
}

// Windows1252 is the encoding of a text that has no other. It includes Latin-1.
const Windows1252 = "Windows-1252"

// maxExamined bytes show the encoding of a file.
const maxExamined = 1 << 30

// OpenText finds the encoding of a file: that of its byte order mark, else UTF-16 by its zeros, else UTF-8 if the
// whole text is valid, else Windows-1252.
func OpenText(open func() (io.ReadCloser, error)) (Text, error) {
	content, err := open()
	if err != nil {
		return Text{}, err
	}
	defer content.Close() //nolint:errcheck // it was only read
	head, err := io.ReadAll(io.LimitReader(content, HeadBytes))
	if err != nil || bytes.HasPrefix(head, []byte(byteOrderMark)) {
		return Text{"UTF-8", nil, len(byteOrderMark), open}, err
	}
	var zeros [2]int
	for i, c := range head {
		if c == 0 {
			zeros[i%2]++
		}
	}
	for i, order := range []unicode.Endianness{unicode.BigEndian, unicode.LittleEndian} {
		t := Text{"UTF-16", unicode.UTF16(order, unicode.IgnoreBOM), 0, open}
		if bytes.HasPrefix(head, []byte([]string{"\xfe\xff", "\xff\xfe"}[i])) {
			t.mark = 2
		}
		// Without a mark, nearly every other byte is still zero, and hardly any of the others.
		if t.mark > 0 || zeros[i] > len(head)/4 && zeros[1-i] <= len(head)/20 {
			return t, nil
		}
	}
	if valid, err := isUTF8(io.MultiReader(bytes.NewReader(head), io.LimitReader(content, maxExamined))); err != nil || valid {
		return Text{Encoding: "UTF-8", open: open}, err
	}
	return Text{Windows1252, charmap.Windows1252, 0, open}, nil
}

// isUTF8 reports whether a whole text is valid UTF-8.
func isUTF8(text io.Reader) (bool, error) {
	buffer := make([]byte, 64<<10)
	kept := 0 // bytes of a character that the previous read has cut
	for {
		n, err := text.Read(buffer[kept:])
		data := buffer[:kept+n]
		for len(data) > 0 {
			if data[0] < utf8.RuneSelf {
				data = data[1:]
				continue
			}
			if !utf8.FullRune(data) && err == nil {
				break
			}
			r, size := utf8.DecodeRune(data)
			if r == utf8.RuneError && size == 1 {
				return false, nil
			}
			data = data[size:]
		}
		kept = copy(buffer, data)
		if errors.Is(err, io.EOF) {
			return true, nil
		}
		if err != nil {
			return false, err
		}
	}
}

// Open returns the content of the file as UTF-8 with line feeds.
func (t Text) Open() (io.ReadCloser, error) {
	file, err := t.open()
	if err != nil {
		return nil, err
	}
	if _, err := io.CopyN(io.Discard, file, int64(t.mark)); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if t.decoding == nil {
		return &lineFeeds{input: file, Closer: file}, nil
	}
	return &lineFeeds{input: transform.NewReader(file, t.decoding.NewDecoder()), Closer: file}, nil
}

// Decode returns a file in memory as UTF-8 with line feeds.
func Decode(file []byte) string {
	// Reading memory does not fail, and the decoders replace what they cannot decode.
	text, _ := OpenText(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(file)), nil })
	content, _ := text.Open()
	all, _ := io.ReadAll(content)
	return string(all)
}

// lineFeeds converts the line ends of Windows and of old Macs to line feeds.
type lineFeeds struct {
	io.Closer
	input    io.Reader
	returned bool // the last byte was a carriage return
}

func (l *lineFeeds) Read(p []byte) (int, error) {
	n, err := l.input.Read(p)
	kept := 0
	for rest := p[:n]; len(rest) > 0; {
		if l.returned && rest[0] == '\n' { // The line feed for the carriage return is there.
			rest = rest[1:]
		}
		var line []byte
		line, rest, l.returned = bytes.Cut(rest, []byte{'\r'})
		if kept += copy(p[kept:], line); l.returned {
			p[kept] = '\n'
			kept++
		}
	}
	return kept, err
}
