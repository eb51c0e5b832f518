package device

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
)

// lines reads a message from each line. A line may begin with a topic and a space, as those of mosquitto_sub -v do.
type lines struct {
	in     io.Reader
	topics map[string]bool
}

func newLines(in io.Reader, topics []string) *lines {
	l := &lines{in: in, topics: map[string]bool{}}
	for _, topic := range topics {
		l.topics[topic] = true
	}
	return l
}

func (l *lines) String() string { return Stdin }

// Run returns when ctx ends, although a read cannot be interrupted. The receiver gets no message after that.
func (l *lines) Run(ctx context.Context, to Receiver) error {
	to.State(nil)
	read := make(chan []byte)
	ended := make(chan error, 1)
	go func() { ended <- l.readAll(ctx, read) }()
	for {
		select {
		case line := <-read:
			to.Message(l.messageOf(line))
		case err := <-ended:
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

func (l *lines) readAll(ctx context.Context, read chan<- []byte) error {
	in := bufio.NewReaderSize(l.in, MaxMessage+1)
	for {
		line, err := readLine(in)
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("reading standard input: %w", err)
		}
		if len(bytes.TrimSpace(line)) > 0 {
			select {
			case read <- line:
			case <-ctx.Done():
				return nil
			}
		}
		if err != nil {
			return nil //nolint:nilerr // the input has ended
		}
	}
}

// readLine returns the next line. Of a long one it returns as much as the buffer holds, and skips the rest.
func readLine(in *bufio.Reader) ([]byte, error) {
	line, err := in.ReadSlice('\n')
	line = bytes.Clone(line)
	for errors.Is(err, bufio.ErrBufferFull) {
		_, err = in.ReadSlice('\n')
	}
	return bytes.TrimSuffix(line, []byte("\n")), err
}

func (l *lines) messageOf(line []byte) Message {
	topic, payload, _ := bytes.Cut(line, []byte(" "))
	switch {
	case !l.topics[string(topic)]:
		return Message{Payload: line}
	case len(line) > MaxMessage: // its payload alone would pass for a whole one
		return Message{Topic: string(topic), Payload: line}
	}
	return Message{Topic: string(topic), Payload: payload}
}
