package transport

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/coding"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
)

// maxPreallocated limits the memory that a request gets because of its Content-Length
// alone. A longer body, or one without a length, gets more memory as its bytes arrive.
const maxPreallocated = 1 << 18

// Limits of the memory for request bodies. A body stays in memory until its request is
// answered. Without these limits, many slow uploads could fill the memory before the
// server has checked anything in them.
const (
	maxBodyMemory           = 128 << 20
	maxBodyMemoryPerAddress = 32 << 20
	smallBodyMemory         = 128 << 10 // suffices for a command
)

// incoming is a body that takes memory from a quota as its bytes arrive.
type incoming struct {
	io.Reader
	memory  *holding
	prepaid int // bytes for which memory is already taken
}

var errNoRoom = errors.New("too many request bodies are in memory")

// Read implements io.Reader.
func (i *incoming) Read(p []byte) (int, error) {
	n, err := i.Reader.Read(p)
	more := max(n-i.prepaid, 0)
	i.prepaid -= n - more
	if more > 0 && !i.memory.take(more) {
		return 0, errNoRoom
	}
	return n, err
}

// readAll reads a body whose length is announced, or else -1.
func (i *incoming) readAll(announced int64) ([]byte, error) {
	i.prepaid = int(min(max(announced, 0), maxPreallocated))
	if !i.memory.take(i.prepaid) {
		return nil, errNoRoom
	}
	var body bytes.Buffer
	body.Grow(i.prepaid + bytes.MinRead)
	_, err := body.ReadFrom(i)
	return body.Bytes(), err
}

// readBody reads at most limit bytes, counted after unpacking. They count as used memory until release is called.
func (srv *Server) readBody(w http.ResponseWriter, r *http.Request, limit int64) (text []byte, release func(), err error) {
	name := strings.Join(r.Header.Values("Content-Encoding"), ",")
	if err := coding.Check(name); err != nil {
		return nil, nil, bodyProblem(err, limit)
	}
	memory := srv.bodies.holding(addressOf(r.RemoteAddr), time.Now())
	in := &incoming{Reader: http.MaxBytesReader(w, r.Body, limit), memory: memory}
	text, err = in.readAll(r.ContentLength)
	if err == nil && coding.IsPacked(name) {
		text, err = srv.unpack(name, text, limit, memory)
	}
	if err != nil {
		memory.release()
		return nil, nil, bodyProblem(err, limit)
	}
	return text, memory.release, nil
}

var errBadPacking = errors.New("the request body does not match its Content-Encoding")

// unpack unpacks a body that has arrived whole, so that no decoder waits for a slow client. The address owes for the work
// even if the body is refused: a few bytes can cause much of it.
func (srv *Server) unpack(name string, packed []byte, limit int64, memory *holding) (text []byte, err error) {
	err = srv.packer.Unpack(name, packed, limit, func(unpacked io.Reader) error {
		in := &incoming{Reader: unpacked, memory: memory}
		text, err = in.readAll(-1)
		return err
	})
	srv.budgets.owe(memory.address, (len(packed)+len(text))/bytesPerCheck, time.Now())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errBadPacking, err)
	}
	return text, nil
}

// bodyProblem returns the refusal of a body that could not be read.
func bodyProblem(err error, limit int64) error {
	malformed := func(status int, detail string) error {
		p := query.Problem(fsm.MalformedPayload, fsm.Field{Name: "detail", Value: detail})
		p.Status = status
		return p
	}
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		return tooLarge(fmt.Sprintf("the request body is longer than %d bytes", limit))
	case errors.As(err, new(*coding.TooLongError)):
		return tooLarge(fmt.Sprintf("the request body is longer than %d bytes when it is unpacked", limit))
	case errors.Is(err, errNoRoom):
		p := query.Problem(fsm.Unavailable, fsm.Field{Name: "reason", Value: errNoRoom.Error()})
		return huma.ErrorWithHeaders(p, retryAfter(time.Second))
	case errors.Is(err, coding.ErrUnknown):
		return malformed(http.StatusUnsupportedMediaType, err.Error()+"; send the body unpacked, or in one of: "+coding.Accepted)
	case errors.Is(err, errBadPacking):
		return malformed(http.StatusBadRequest, err.Error())
	}
	return malformed(http.StatusBadRequest, "the request body ended early")
}

// chargeBody draws from the address's budget for the bytes of a body, before they are
// parsed. The price of the request already includes the first ones. It returns the number of
// signature checks that it has drawn.
func (srv *Server) chargeBody(r *http.Request, body []byte) (int, error) {
	price := max(len(body)/parsedPerCheck-requestPrice, 0)
	return price, srv.charge(addressOf(r.RemoteAddr), price, time.Now())
}

func tooLarge(detail string) *api.Problem {
	p := query.Problem(fsm.MalformedPayload, fsm.Field{Name: "detail", Value: detail})
	p.Status = http.StatusRequestEntityTooLarge
	return p
}

func writeJSON(w http.ResponseWriter, body any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("encoding a response: %w", err)
	}
	return writeDocument(w, "application/json", append(text, '\n'))
}

// content describes a body of one type for the OpenAPI document.
func (srv *Server) content(mediaType string, body any) map[string]*huma.MediaType {
	t := reflect.TypeOf(body)
	return map[string]*huma.MediaType{mediaType: {Schema: srv.api.OpenAPI().Components.Schemas.Schema(t, true, t.Name())}}
}

// responses describes the successful answer, and the problem that every route can return.
func (srv *Server) responses(status int, description string, content map[string]*huma.MediaType) map[string]*huma.Response {
	return map[string]*huma.Response{
		query.Decimal(uint64(status)): {Description: description, Content: content},
		"default":                     {Description: "a problem", Content: srv.content(api.ProblemContentType, api.Problem{})},
	}
}
