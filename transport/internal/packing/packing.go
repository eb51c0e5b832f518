// Package packing packs the answers of an HTTP server, and unpacks the bodies of its requests.
//
// An answer that is written whole goes out as one frame of zstd, or with gzip if the client prefers that. An answer that is
// flushed is a stream: each piece can be read as soon as it arrives, and gzip comes first (see [coding.Stream]).
// Short answers, errors and bodies that do not shrink stay as they are.
//
// All work takes turns, and no turn waits for the network. So the memory of the codecs does not grow with the clients.
package packing

import (
	"bytes"
	"io"
	"net/http"
	"strings"

	"github.com/tallyvault/tallyvault/internal/coding"
)

// pieceBytes is how much of an answer is collected before it is sent without a flush.
const pieceBytes = 256 << 10

// A Packer does the work for all requests of a server.
type Packer struct {
	turns chan *coding.Decoder
}

// New returns a packer that works on so many bodies at a time.
func New(turns int) *Packer {
	p := &Packer{turns: make(chan *coding.Decoder, turns)}
	for range turns {
		p.turns <- new(coding.Decoder)
	}
	return p
}

// Unpack calls read with the unpacked bytes of a body, of which there may be limit. read must not wait for anything.
func (p *Packer) Unpack(name string, packed []byte, limit int64, read func(io.Reader) error) error {
	decoder := <-p.turns
	defer func() { p.turns <- decoder }()
	unpacked, err := decoder.NewReader(name, bytes.NewReader(packed), limit)
	if err != nil {
		return err
	}
	defer unpacked.Close()
	return read(unpacked)
}

func (p *Packer) pack(stream *coding.Stream, piece []byte) []byte {
	turn := <-p.turns
	defer func() { p.turns <- turn }()
	return stream.Pack(piece)
}

// An Answer is a ResponseWriter that packs what is written to it.
type Answer struct {
	http.ResponseWriter
	packer   *Packer
	accepted string

	status int
	held   []byte         // written, and not yet sent
	begun  bool           // the header is sent
	stream *coding.Stream // nil if the answer is not packed
}

// Answer begins the answer to a request whose header Accept-Encoding has the given value. It announces the codings
// that requests may have (RFC 7694). The caller must call Finish, unless it aborts the answer.
func (p *Packer) Answer(w http.ResponseWriter, accepted string) *Answer {
	w.Header().Set("Accept-Encoding", coding.Accepted)
	return &Answer{ResponseWriter: w, packer: p, accepted: accepted}
}

// WriteHeader implements http.ResponseWriter. The header of an answer that may be packed waits for the body.
func (a *Answer) WriteHeader(status int) {
	if a.status != 0 {
		return
	}
	a.status = status
	if a.isPackable() {
		a.Header().Add("Vary", "Accept-Encoding")
		if a.accepted != "" {
			return
		}
	}
	a.begun = true
	a.ResponseWriter.WriteHeader(status)
}

// isPackable reports whether the answer depends on the codings that the client accepts.
// Without a type, the HTTP library would guess one from the packed bytes.
func (a *Answer) isPackable() bool {
	header := a.Header()
	return a.status == http.StatusOK && header.Get("Content-Encoding") == "" && header.Get("Content-Type") != ""
}

// Write implements http.ResponseWriter.
func (a *Answer) Write(p []byte) (int, error) {
	a.WriteHeader(http.StatusOK)
	var err error
	switch {
	case a.begun && a.stream == nil:
		return a.ResponseWriter.Write(p)
	case len(a.held) == 0 && len(p) >= pieceBytes: // most likely the whole body
		err = a.send(p, coding.Zstd, coding.Gzip)
	default:
		a.held = append(a.held, p...)
		if len(a.held) >= pieceBytes {
			err = a.sendHeld(coding.Gzip, coding.Zstd)
		}
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// FlushError sends all that was written. [http.ResponseController] calls it.
func (a *Answer) FlushError() error {
	a.WriteHeader(http.StatusOK)
	if err := a.sendHeld(coding.Gzip, coding.Zstd); err != nil {
		return err
	}
	return http.NewResponseController(a.ResponseWriter).Flush()
}

// Finish sends the rest of the answer. An error means that the client has gone, so there is none to return.
func (a *Answer) Finish() {
	a.WriteHeader(http.StatusOK)
	if err := a.sendHeld(coding.Zstd, coding.Gzip); err == nil && a.stream != nil {
		_, _ = a.ResponseWriter.Write(a.stream.End())
	}
}

// Unwrap gives [http.ResponseController] access to the deadlines.
func (a *Answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

func (a *Answer) sendHeld(offers ...string) error {
	piece := a.held
	a.held = nil
	return a.send(piece, offers...)
}

// send sends the next piece. The first one decides on the coding, among the offers.
func (a *Answer) send(piece []byte, offers ...string) error {
	switch {
	case !a.begun:
		piece = a.begin(piece, offers)
	case len(piece) == 0:
		return nil
	case a.stream != nil:
		piece = a.packer.pack(a.stream, piece)
	}
	_, err := a.ResponseWriter.Write(piece)
	return err
}

// begin sends the header, and returns the first piece in the coding that the header names.
func (a *Answer) begin(piece []byte, offers []string) []byte {
	a.begun = true
	defer a.ResponseWriter.WriteHeader(a.status)
	// The first piece of a stream of events says nothing about the later ones.
	isEvents := strings.HasPrefix(a.Header().Get("Content-Type"), "text/event-stream")
	if len(piece) < coding.Worthwhile && !isEvents {
		return piece
	}
	name := coding.Choose(a.accepted, offers...)
	if name == "" {
		return piece
	}
	stream := coding.NewStream(name)
	packed := a.packer.pack(stream, piece)
	if len(packed) >= len(piece) && !isEvents {
		return piece
	}
	a.stream = stream
	a.Header().Set("Content-Encoding", name)
	a.Header().Del("Content-Length")
	return packed
}
