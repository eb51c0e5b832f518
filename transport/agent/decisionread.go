package agent

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/go-json-experiment/json"

	"github.com/tallyvault/tallyvault/internal/format"
)

// The part of a log that a reader has in memory.
const (
	batchBytes   = 128 << 10
	batchesAhead = 8
)

// ErrNoDecisions means that no decision log exists at the path.
var ErrNoDecisions = errors.New("there is no decision log")

// ReadDecisions reads a decision log, oldest decision first. An agent may be
// writing it meanwhile.
func ReadDecisions(path string, yield func(Decision) error) error {
	found := false
	_, err := readLog(path, func(logHead) error { found = true; return nil }, yield)
	if err == nil && !found {
		return fmt.Errorf("%w at %s", ErrNoDecisions, path)
	}
	return err
}

// errNoLog refuses a file that does not begin like a log.
var errNoLog = errors.New("this is not a decision log of an oracle agent; check the path")

// repairAdvice ends the refusal of a corrupt line. Deleting the log would start the agent too, but without the histories.
const repairAdvice = "delete only that line, and keep the rest"

// readLog reads the files of a log, oldest first. If the newest file ends in an
// incomplete line, torn is its size without that line. Otherwise torn is -1.
func readLog(path string, begin func(logHead) error, yield func(Decision) error) (torn int64, err error) {
	torn = -1
	for n := oldestFile(path); n >= 0; n-- {
		file, err := os.Open(numbered(path, n))
		if errors.Is(err, os.ErrNotExist) {
			continue // created with the next decision
		}
		if err != nil {
			return -1, fmt.Errorf("reading the decision log: %w", err)
		}
		whole, size, err := readLogFile(file, begin, yield)
		file.Close()
		if err != nil {
			return -1, fmt.Errorf("decision log %s: %w", file.Name(), err)
		}
		if whole < size && n > 0 {
			return -1, fmt.Errorf("decision log %s: the last line is incomplete, although this is not the newest file; %s", file.Name(), repairAdvice)
		}
		if whole < size {
			torn = whole
		}
	}
	return torn, nil
}

// oldestFile returns the number of the oldest file of a log.
func oldestFile(path string) (n int) {
	for n < mostLogFiles && exists(numbered(path, n+1)) {
		n++
	}
	return n
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// readLogFile reads one file. It returns the size of the complete lines and of the
// whole file. Decoding takes most of the time, so other goroutines decode the next batches of lines.
func readLogFile(file io.Reader, begin func(logHead) error, yield func(Decision) error) (whole, size int64, err error) {
	in := &logLines{in: bufio.NewReaderSize(file, maxLogLine)}
	if line, ok := in.next(); ok {
		err = readLogHead(line, begin)
	} else if !isTornHead(line) {
		err = errNoLog
	}
	if err != nil {
		return in.whole, in.size, fmt.Errorf("line 1: %w", err)
	}
	var batches [batchesAhead]logBatch
	for i := range batches {
		batches[i].fill(in)
	}
	for i := 0; len(batches[i].text) > 0; i = (i + 1) % len(batches) {
		if err := batches[i].each(yield); err != nil {
			return in.whole, in.size, err
		}
		batches[i].fill(in)
	}
	if errors.Is(in.err, io.EOF) {
		return in.whole, in.size, nil
	}
	return in.whole, in.size, in.err
}

func readLogHead(line []byte, begin func(logHead) error) error {
	if err := format.CheckJSON("the file", line, logVersion); err != nil {
		return err
	}
	head := logHead{Version: format.First}
	if err := json.Unmarshal(line, &head); err != nil || head.Log != logName {
		return errNoLog
	}
	if head.Version != logVersion {
		return fmt.Errorf("this release does not support version %d of the decision log", head.Version)
	}
	return begin(head)
}

// isTornHead reports whether an incomplete first line may be what a crash left of a head, with zeros for lost bytes.
// Anything else is somebody's file, and must not be cut off.
func isTornHead(line []byte) bool {
	written, _, _ := bytes.Cut(line, []byte{0})
	start := []byte(`{"log":"` + logName + `"`)
	return bytes.HasPrefix(start, written) || bytes.HasPrefix(written, start)
}

// logLines reads the complete lines of a file.
type logLines struct {
	in          *bufio.Reader
	count       int
	whole, size int64 // bytes of the complete lines, and of all
	err         error // that ended the lines
}

// next returns a line that is valid until the next call. After the last complete line it returns the rest, and false.
func (l *logLines) next() (line []byte, ok bool) {
	if l.err != nil {
		return nil, false
	}
	line, l.err = l.in.ReadSlice('\n')
	l.size += int64(len(line))
	if errors.Is(l.err, bufio.ErrBufferFull) {
		l.err = fmt.Errorf("line %d is longer than %d bytes", l.count+1, maxLogLine)
	}
	if l.err != nil {
		return line, false
	}
	l.count, l.whole = l.count+1, l.size
	return line, true
}

// logBatch is a part of a file that one goroutine decodes.
type logBatch struct {
	first int // number of its first line
	text  []byte

	decoding  sync.WaitGroup
	decisions []Decision
	err       error // of the line after the decisions
}

// fill replaces the lines with the next ones, and begins to decode them.
func (b *logBatch) fill(in *logLines) {
	b.first, b.text, b.decisions = in.count+1, b.text[:0], b.decisions[:0]
	for len(b.text) < batchBytes {
		line, ok := in.next()
		if !ok {
			break
		}
		b.text = append(b.text, line...)
	}
	b.decoding.Go(func() { b.err = b.decode() })
}

func (b *logBatch) decode() error {
	var d Decision
	for line := range bytes.Lines(b.text) {
		d = Decision{}
		if err := json.Unmarshal(line, &d); err != nil {
			return err
		}
		if err := d.check(); err != nil {
			return err
		}
		d.Words = d.Explanation
		b.decisions = append(b.decisions, d)
	}
	return nil
}

// each waits for the decisions and yields them in order, up to a damaged line.
func (b *logBatch) each(yield func(Decision) error) error {
	b.decoding.Wait()
	for i, d := range b.decisions {
		if err := yield(d); err != nil {
			return fmt.Errorf("line %d: %w", b.first+i, err)
		}
	}
	if b.err != nil {
		return fmt.Errorf("line %d: %w; %s", b.first+len(b.decisions), b.err, repairAdvice)
	}
	return nil
}
