package client

import (
	"bufio"
	"errors"
	"io"
	"strings"
)

// maxEventLine limits a line of a stream. The longest receipt has less than 64 KiB.
const maxEventLine = 1 << 20

// block is one block of a stream of server-sent events. A block without data is not an
// event, but its id still counts.
type block struct{ id, event, data string }

// eventReader reads server-sent events as the HTML standard defines them.
type eventReader struct{ lines *bufio.Scanner }

func newEventReader(r io.Reader) *eventReader {
	lines := bufio.NewScanner(r)
	lines.Buffer(make([]byte, 0, 64<<10), maxEventLine)
	lines.Split(splitLines)
	return &eventReader{lines: lines}
}

// splitLines ends a line at CR LF, LF or CR. Text after the last line end is not a line: the
// stream was cut there.
func splitLines(data []byte, atEOF bool) (advance int, token []byte, err error) {
	for i, b := range data {
		switch {
		case b == '\n':
			return i + 1, data[:i], nil
		case b == '\r' && i+1 < len(data) && data[i+1] == '\n':
			return i + 2, data[:i], nil
		case b == '\r' && (i+1 < len(data) || atEOF):
			return i + 1, data[:i], nil
		}
	}
	if atEOF {
		return len(data), nil, nil
	}
	return 0, nil, nil
}

// next returns the next complete block. It calls line for every line, including comments.
// At the end of the stream the error wraps io.ErrUnexpectedEOF, even within a block.
func (r *eventReader) next(line func()) (block, error) {
	var b block
	var data []string
	for r.lines.Scan() {
		line()
		text := r.lines.Text()
		if text == "" {
			b.data = strings.Join(data, "\n")
			return b, nil
		}
		field, value, _ := strings.Cut(text, ":")
		value = strings.TrimPrefix(value, " ")
		switch field {
		case "id":
			if !strings.Contains(value, "\x00") {
				b.id = value
			}
		case "event":
			b.event = value
		case "data":
			data = append(data, value)
		}
	}
	if err := r.lines.Err(); err != nil {
		return block{}, err
	}
	return block{}, errors.Join(errStreamEnd, io.ErrUnexpectedEOF)
}

// errStreamEnd means that a stream ended without an event that gives the reason.
var errStreamEnd = errors.New("the stream of events ended")
