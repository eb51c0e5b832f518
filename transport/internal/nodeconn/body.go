package nodeconn

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/tallyvault/tallyvault/internal/coding"
)

// uploadPiece is the size of the frames of an upload. An HTTP/2 server of Go confirms each one.
const uploadPiece = 4 << 10

// attachBody gives a request its body. The caller must call the result when the answer begins.
func (x *Exchange) attachBody(request *http.Request, conn *Conn, body []byte) (ended func()) {
	if len(body) == 0 {
		return func() {}
	}
	if len(body) >= coding.Worthwhile && conn.packs.Load() {
		if packed := coding.Pack(coding.Zstd, body); len(packed) < len(body) {
			body = packed
			request.Header.Set("Content-Encoding", coding.Zstd)
		}
	}
	conn.meter.bodies.Add(1)
	u := &upload{
		rest: bytes.NewReader(body), progress: x.progress,
		ended: sync.OnceFunc(func() { conn.meter.bodies.Add(-1) }),
	}
	request.ContentLength = int64(len(body))
	request.Body = u
	return u.ended
}

// An upload is the body of a request.
type upload struct {
	rest     *bytes.Reader
	progress *progress
	ended    func()
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	n, err := u.rest.Read(p[:min(len(p), uploadPiece)])
	u.progress.own.Add(int64(n))
	if u.rest.Len() == 0 {
		u.ended()
	}
	return n, err
}

// Close implements io.Closer.
func (u *upload) Close() error { return nil }

// arriving counts the packed bytes of an answer. The unpacked ones would cost a hostile server nothing.
type arriving struct {
	packed   io.Reader
	progress *progress
}

// Read implements io.Reader.
func (a arriving) Read(p []byte) (int, error) {
	n, err := a.packed.Read(p)
	a.progress.own.Add(int64(n))
	return n, err
}

// An answerBody is the unpacked body of a response. Only the time in Read counts against the server.
type answerBody struct {
	exchange *Exchange
	conn     *Conn
	packed   io.ReadCloser
	unpacked io.ReadCloser
	reading  sync.Mutex
	complete atomic.Bool
	closed   func()
}

func (x *Exchange) newAnswerBody(conn *Conn, r Request, response *http.Response, closed func()) (*answerBody, error) {
	unpacked, err := coding.NewReader(response.Header.Get("Content-Encoding"), arriving{response.Body, x.progress}, r.AnswerBytes)
	if err != nil {
		return nil, errors.Join(err, response.Body.Close())
	}
	b := &answerBody{exchange: x, conn: conn, packed: response.Body, unpacked: unpacked}
	if !r.Endless {
		conn.meter.bodies.Add(1)
	}
	b.closed = sync.OnceFunc(func() {
		if !r.Endless {
			conn.meter.bodies.Add(-1)
		}
		if conn.capacity == 1 && !b.complete.Load() {
			x.pool.retire(conn)
		}
		x.progress.paused.Store(false)
		closed()
	})
	x.progress.paused.Store(true)
	return b, nil
}

// Read implements io.Reader.
func (b *answerBody) Read(p []byte) (n int, err error) {
	b.reading.Lock()
	defer b.reading.Unlock()
	progress := b.exchange.progress
	progress.paused.Store(false)
	defer progress.paused.Store(true)
	n, err = b.unpacked.Read(p)
	switch {
	case err == io.EOF: //nolint:errorlint // only the bare one is the end
		b.complete.Store(true)
	case err != nil:
		err = b.exchange.failure(b.conn, err)
	}
	return n, err
}

// Close implements io.Closer. It may run beside Read, and waits for it.
func (b *answerBody) Close() error {
	defer b.closed()
	err := b.packed.Close()
	b.reading.Lock()
	defer b.reading.Unlock()
	_ = b.unpacked.Close() // it only returns its memory
	return err
}
