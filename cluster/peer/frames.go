package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// A frame begins with a byte for its kind, and a count of three bytes.
const (
	framePlain   = 0 // so many bytes follow
	framePacked  = 1 // so many bytes follow, packed with zstd
	frameReceipt = 2 // so many bytes have arrived from the other side; none follow

	headBytes    = 4
	largestCount = 1<<24 - 1
)

const (
	// maxFrameBytes limits the content of a frame, also when it is unpacked.
	maxFrameBytes = 64 << 10
	// A side sends a receipt when it has read for receiptAfter without writing, and at least receiptBytes.
	receiptAfter = time.Second
	receiptBytes = 4 << 10
	// unconfirmedBytes is how many sent bytes receipts may confirm. No network holds more.
	unconfirmedBytes = 64 << 20
)

var errFalseReceipt = errors.New("the peer confirms bytes that were not sent")

// A framed connection packs long writes, and confirms long reads with receipts. Without those a sender sees no progress
// once a relay or proxy has buffered its bytes.
type framed struct {
	*transfer.Conn
	packer *packer

	onReceipt   atomic.Pointer[func(bytes int)]
	unconfirmed atomic.Int64 // bytes that were sent
	arrived     atomic.Int64 // bytes since this side's last frame
	receiptDue  atomic.Bool

	writing chan struct{} // held for a whole frame
	out     []byte

	reading  sync.Mutex // guards the rest, which survives a read that times out
	since    time.Time  // when the first of the arrived bytes came
	head     []byte     // of the next frame, as far as it has arrived
	plain    int        // bytes of a plain frame that are still to come
	packed   []byte     // a packed frame, as far as it has arrived
	unpacked []byte     // content that was not read yet
}

func newFramed(conn *transfer.Conn, p *packer) *framed {
	return &framed{Conn: conn, packer: p, writing: make(chan struct{}, 1)}
}

// SetDeadline implements net.Conn. Raft's library calls it when it begins an exchange, so no later receipt can
// confirm earlier bytes.
func (f *framed) SetDeadline(t time.Time) error {
	if !t.IsZero() {
		f.unconfirmed.Store(0)
	}
	return f.Conn.SetDeadline(t)
}

// Write implements net.Conn.
func (f *framed) Write(b []byte) (written int, err error) {
	for content := range slices.Chunk(b, maxFrameBytes) {
		if packed := f.packer.pack(content); packed != nil {
			err = f.send(framePacked, packed)
		} else {
			err = f.send(framePlain, content)
		}
		if err != nil {
			return written, err
		}
		written += len(content)
	}
	return written, nil
}

func appendHead(b []byte, kind byte, count int) []byte {
	return binary.BigEndian.AppendUint32(b, uint32(kind)<<24|uint32(count))
}

func (f *framed) send(kind byte, content []byte) error {
	f.writing <- struct{}{}
	defer func() { <-f.writing }()
	f.arrived.Store(0) // this frame shows progress too
	f.out = append(appendHead(f.out[:0], kind, len(content)), content...)
	if f.unconfirmed.Add(int64(len(f.out))) > unconfirmedBytes {
		f.unconfirmed.Store(unconfirmedBytes)
	}
	_, err := f.Conn.Write(f.out)
	return err
}

// sendReceipt runs beside the reads, because the other side may not read while it writes.
func (f *framed) sendReceipt() {
	defer f.receiptDue.Store(false)
	f.writing <- struct{}{}
	defer func() { <-f.writing }()
	if count := min(f.arrived.Swap(0), largestCount); count >= receiptBytes {
		_, _ = f.Conn.Write(appendHead(nil, frameReceipt, int(count))) // a broken connection fails the next read
	}
}

// Read implements net.Conn.
func (f *framed) Read(b []byte) (int, error) {
	f.reading.Lock()
	defer f.reading.Unlock()
	for f.plain == 0 && len(f.unpacked) == 0 {
		if err := f.nextFrame(); err != nil {
			return 0, err
		}
	}
	if len(f.unpacked) > 0 {
		n := copy(b, f.unpacked)
		f.unpacked = f.unpacked[n:]
		return n, nil
	}
	n, err := f.readContent(b[:min(len(b), f.plain)])
	f.plain -= n
	return n, err
}

// nextFrame reads the head of a frame, and the rest of a packed one.
func (f *framed) nextFrame() error {
	if err := fill(&f.head, headBytes, f.Conn.Read); err != nil {
		return err
	}
	kind := f.head[0]
	count := int(binary.BigEndian.Uint32(f.head) & largestCount)
	var err error
	switch {
	case kind == frameReceipt:
		err = f.acceptReceipt(count)
	case count == 0 || count > maxFrameBytes:
		err = fmt.Errorf("the peer sends a frame of %d bytes", count)
	case kind == framePlain:
		f.plain = count
	case kind == framePacked:
		err = f.readPacked(count)
	default:
		err = fmt.Errorf("the peer sends a frame of the unknown kind %d", kind)
	}
	if err == nil {
		f.head = f.head[:0]
	}
	return err
}

func (f *framed) readPacked(count int) (err error) {
	if err := fill(&f.packed, count, f.readContent); err != nil {
		return err
	}
	if f.unpacked, err = f.packer.unpack(f.packed); err != nil {
		return err
	}
	f.packed = nil
	return nil
}

// fill reads until a buffer has a length. After an error the buffer keeps what has arrived.
func fill(buffer *[]byte, length int, read func([]byte) (int, error)) error {
	for have := len(*buffer); have < length; have = len(*buffer) {
		room := slices.Grow(*buffer, length-have)
		n, err := read(room[have:length])
		*buffer = room[:have+n]
		switch {
		case have+n == length:
		case errors.Is(err, io.EOF) && have+n > 0:
			return io.ErrUnexpectedEOF
		case err != nil:
			return err
		}
	}
	return nil
}

// readContent reads bytes of a frame, and starts a receipt if one is due.
func (f *framed) readContent(b []byte) (int, error) {
	n, err := f.Conn.Read(b)
	arrived := f.arrived.Add(int64(n))
	if arrived == int64(n) {
		f.since = time.Now()
	}
	if arrived >= receiptBytes && time.Since(f.since) >= receiptAfter && f.receiptDue.CompareAndSwap(false, true) {
		go f.sendReceipt()
	}
	return n, err
}

// acceptReceipt counts confirmed bytes as progress.
func (f *framed) acceptReceipt(count int) error {
	if count < receiptBytes || f.unconfirmed.Add(-int64(count)) < 0 {
		return errFalseReceipt
	}
	f.Moved(count)
	if report := f.onReceipt.Load(); report != nil {
		(*report)(count)
	}
	return nil
}
