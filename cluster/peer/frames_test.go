package peer

import (
	"bytes"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/coding"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// A scripted connection delivers its bytes one at a time, each after a read that times out. It drops all writes.
type scripted struct {
	net.Conn
	rest []byte
	late bool
}

func (s *scripted) Read(b []byte) (int, error) {
	if s.late = !s.late; s.late {
		return 0, os.ErrDeadlineExceeded
	}
	if len(s.rest) == 0 {
		return 0, io.EOF
	}
	b[0], s.rest = s.rest[0], s.rest[1:]
	return 1, nil
}

func (s *scripted) Write(b []byte) (int, error)      { return len(b), nil }
func (s *scripted) SetReadDeadline(time.Time) error  { return nil }
func (s *scripted) SetWriteDeadline(time.Time) error { return nil }

// readFrames returns the content of frames that arrive after this side has sent 10 kB.
func readFrames(p *packer, frames []byte) (content []byte, err error) {
	f := newFramed(transfer.NewConn(&scripted{rest: frames}, transfer.PeerRate), p)
	_, _ = f.Write(noise(10_000))
	for b := make([]byte, 5_000); err == nil || os.IsTimeout(err); {
		var n int
		n, err = f.Read(b)
		content = append(content, b[:n]...)
	}
	return content, err
}

func frame(kind byte, content []byte) []byte {
	return append(appendHead(nil, kind, len(content)), content...)
}

func packedZeros(length int) []byte { return coding.Pack(coding.Zstd, make([]byte, length)) }

func newTestPacker(t testing.TB) *packer {
	p, err := newPacker()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// Package http interrupts a read with a deadline, and then goes on.
func TestFramesSurviveTimeouts(t *testing.T) {
	frames := slices.Concat(
		frame(framePlain, []byte("first")), appendHead(nil, frameReceipt, 9_000),
		frame(framePacked, packedZeros(maxFrameBytes)), frame(framePlain, []byte("last")))
	content, err := readFrames(newTestPacker(t), frames)
	if want := slices.Concat([]byte("first"), make([]byte, maxFrameBytes), []byte("last")); err != io.EOF || !bytes.Equal(content, want) { //nolint:errorlint // a reader returns io.EOF itself
		t.Errorf("%d bytes: %v", len(content), err)
	}
}

func TestFalseFramesAreRefused(t *testing.T) {
	receipt := appendHead(nil, frameReceipt, 6_000)
	padding := append([]byte("\x50\x2a\x4d\x18\x00\x20\x00\x00"), make([]byte, 0x2000)...)
	for name, frames := range map[string][]byte{
		"a bomb":                    frame(framePacked, packedZeros(8<<20)),
		"one byte too many":         frame(framePacked, packedZeros(maxFrameBytes+1)),
		"a bomb in parts":           frame(framePacked, bytes.Repeat(packedZeros(maxFrameBytes), 500)),
		"a bomb without its length": frame(framePacked, append([]byte("\x28\xb5\x2f\xfd\x00\x50"), bytes.Repeat([]byte("\x02\x00\x10x"), 9_000)...)),
		"a window of a gigabyte":    frame(framePacked, []byte("\x28\xb5\x2f\xfd\x00\xa0\x03\x00\x01x")),
		"padding":                   frame(framePacked, append(padding, packedZeros(packFrom)...)),
		"no zstd":                   frame(framePacked, []byte("text")),
		"an empty frame":            frame(framePlain, nil),
		"a long frame":              appendHead(nil, framePacked, maxFrameBytes+1),
		"another kind":              frame(3, []byte("text")),
		"an empty receipt":          appendHead(nil, frameReceipt, 0),
		"a receipt too many":        slices.Concat(receipt, receipt),
	} {
		content, err := readFrames(newTestPacker(t), append(frames, frame(framePlain, []byte("more"))...))
		if len(content) > 0 || err == io.EOF { //nolint:errorlint // a reader returns io.EOF itself
			t.Errorf("%s: %d bytes, %v", name, len(content), err)
		}
	}
}

func FuzzFrames(f *testing.F) {
	f.Add(slices.Concat(frame(framePlain, []byte("a")), appendHead(nil, frameReceipt, 5_000), frame(framePacked, packedZeros(packFrom))))
	p := newTestPacker(f)
	f.Fuzz(func(t *testing.T, frames []byte) {
		if content, _ := readFrames(p, frames); len(content) > len(frames)/headBytes*maxFrameBytes {
			t.Errorf("%d bytes from %d", len(content), len(frames))
		}
	})
}
