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

// Charset is the encoding of a text, as the whole file shows it.
type Charset struct {
	Name     string
	encoding encoding.Encoding // nil for UTF-8
	mark     int               // length of the byte order mark
}

var charsets = []struct {
	mark string
	Charset
}{
	{"\xef\xbb\xbf", Charset{"UTF-8", nil, 3}},
	{"\xff\xfe", Charset{"UTF-16", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), 2}},
	{"\xfe\xff", Charset{"UTF-16", unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), 2}},
	// Without a mark, every other byte of a UTF-16 file is still zero.
	{"\x00", Charset{"UTF-16", unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), 0}},
}

// FindCharset returns the encoding of a file: the one of its byte order mark, else UTF-8 if
// the whole text is valid, else Windows-1252, which includes Latin-1.
func FindCharset(content io.Reader) (Charset, error) {
	buffer := make([]byte, 64<<10)
	n, err := io.ReadFull(content, buffer)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF) {
		return Charset{}, err
	}
	for _, c := range charsets {
		if bytes.HasPrefix(buffer[:n], []byte(c.mark)) {
			return c.Charset, nil
		}
	}
	if n > 1 && buffer[1] == 0 {
		return Charset{"UTF-16", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), 0}, nil
	}
	valid, err := isUTF8(io.MultiReader(bytes.NewReader(buffer[:n]), content))
	if err != nil || valid {
		return Charset{Name: "UTF-8"}, err
	}
	return Charset{Name: "Windows-1252", encoding: charmap.Windows1252}, nil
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

// Text returns the content of a file as UTF-8 with line feeds.
func (c Charset) Text(content io.Reader) (io.Reader, error) {
	if _, err := io.CopyN(io.Discard, content, int64(c.mark)); err != nil {
		return nil, err
	}
	if c.encoding != nil {
		content = transform.NewReader(content, c.encoding.NewDecoder())
	}
	return &lineFeeds{input: content}, nil
}

// Decode returns a file in memory as UTF-8 with line feeds.
func Decode(file []byte) (string, error) {
	c, err := FindCharset(bytes.NewReader(file))
	if err != nil {
		return "", err
	}
	text, err := c.Text(bytes.NewReader(file))
	if err != nil {
		return "", err
	}
	all, err := io.ReadAll(text)
	return string(all), err
}

// lineFeeds converts the line ends of Windows and of old Macs to line feeds.
type lineFeeds struct {
	input    io.Reader
	returned bool // the last byte was a carriage return
}

func (l *lineFeeds) Read(p []byte) (int, error) {
	n, err := l.input.Read(p)
	kept := 0
	for _, c := range p[:n] {
		if c == '\n' && l.returned {
			l.returned = false
			continue // The line feed for the carriage return is there.
		}
		l.returned = c == '\r'
		if l.returned {
			c = '\n'
		}
		p[kept] = c
		kept++
	}
	return kept, err
}
