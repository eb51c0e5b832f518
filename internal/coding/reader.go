package coding

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
)

const (
	// largestWindow is the largest window of zstd that HTTP allows (RFC 9659).
	largestWindow = 8 << 20
	// packedSlack is the room for the headers of a coding, beyond the bytes that they have brought.
	packedSlack = 256 << 10
	// packedFactor is how many times longer than its content a packed body may be. Short pieces of a stream grow.
	packedFactor = 16
)

// ErrUnknown reports a coding that is neither zstd nor gzip.
var ErrUnknown = errors.New("unknown content coding")

var errPadded = errors.New("the packed body goes on without content")

// A TooLongError reports a body that exceeds its limit when it is unpacked.
type TooLongError struct{ Limit int64 }

func (e *TooLongError) Error() string {
	return fmt.Sprintf("the body is longer than %d bytes", e.Limit)
}

// IsPacked reports whether the value of a header Content-Encoding names a coding.
func IsPacked(name string) bool { return canonical(name) != identity }

// Check returns [ErrUnknown] for the value of a header Content-Encoding that [NewReader] cannot unpack.
func Check(name string) error {
	switch canonical(name) {
	case identity, Zstd, Gzip:
		return nil
	}
	return fmt.Errorf("%w %.40q", ErrUnknown, name)
}

// NewReader returns the unpacked bytes of r. The name is the value of a header Content-Encoding; "" means that r is not
// packed. A read beyond limit unpacked bytes fails with a [*TooLongError], and errors of r pass unchanged.
// NewReader reads nothing itself, and Close does not close r.
func NewReader(name string, r io.Reader, limit int64) (io.ReadCloser, error) {
	return new(Decoder).NewReader(name, r, limit)
}

// A Decoder keeps the window of zstd from one body to the next, since a short body can demand a large one.
// The zero value is ready. It has one open reader at a time.
type Decoder struct{ zstd *zstd.Decoder }

// NewReader is like the function [NewReader].
func (d *Decoder) NewReader(name string, r io.Reader, limit int64) (io.ReadCloser, error) {
	if err := Check(name); err != nil {
		return nil, err
	}
	u := &unpacker{kept: d, name: canonical(name), limit: limit}
	u.packed = source{Reader: r, unpacked: &u.count}
	return u, nil
}

// A source is the packed bytes. It refuses padding, with which a peer could keep a reader busy below any limit.
type source struct {
	io.Reader
	count    int64
	unpacked *int64
	failure  error // not io.EOF
}

func (s *source) Read(p []byte) (n int, err error) {
	if (s.count-packedSlack)/packedFactor > *s.unpacked {
		err = errPadded
	} else {
		n, err = s.Reader.Read(p)
		s.count += int64(n)
	}
	if err != nil && err != io.EOF { //nolint:errorlint // a reader returns io.EOF itself
		s.failure = err
	}
	return n, err
}

type unpacker struct {
	name    string
	limit   int64
	packed  source
	kept    *Decoder
	decoder io.Reader // nil before the first read
	count   int64
	err     error
}

func (u *unpacker) open() (io.Reader, error) {
	switch u.name {
	case Gzip:
		return gzip.NewReader(&u.packed)
	case Zstd:
		if u.kept.zstd == nil {
			u.kept.zstd = must(zstd.NewReader(nil,
				zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(largestWindow)))
		}
		return u.kept.zstd, u.kept.zstd.Reset(&u.packed)
	}
	return &u.packed, nil
}

// Read implements io.Reader.
func (u *unpacker) Read(p []byte) (n int, err error) {
	if u.err != nil {
		return 0, u.err
	}
	n, err = u.unpack(p)
	if err != nil && u.packed.failure != nil {
		err = u.packed.failure // the decoders replace some errors with their own
	}
	if room := u.limit - u.count; int64(n) > room {
		n = int(room)
		err = &TooLongError{Limit: u.limit}
	}
	u.count += int64(n)
	u.err = err
	return n, err
}

func (u *unpacker) unpack(p []byte) (int, error) {
	if u.decoder == nil {
		decoder, err := u.open()
		if err != nil {
			return 0, err
		}
		u.decoder = decoder
	}
	return u.decoder.Read(p)
}

// Close implements io.Closer. The decoders have no goroutine, so nothing is left to end. Close the source to interrupt a read.
func (u *unpacker) Close() error { return nil }
