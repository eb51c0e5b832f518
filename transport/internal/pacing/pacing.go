// Package pacing moves the deadlines of an HTTP exchange with its bytes, by the rule of package transfer.
// A request's body and an answer then fail only if they stop, or stay below [transfer.ClientRate].
//
// Each answer has its own allowance, also on a connection of HTTP/2, where the server sends them in turns. But the client
// chooses the order of its uploads, so each of them also earns its share of the others' bytes.
// A handler that pauses in the middle of its answer flushes first. The pause then counts for nothing.
package pacing

import (
	"net/http"
	"time"

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// Limits are the time limits of the exchanges of a server.
type Limits struct {
	Upload time.Duration // the patience of a request's body
	Work   time.Duration // from the end of a request to the first byte of its answer
	Answer time.Duration // the patience of an answer
}

const (
	// pingAfter is the silence after which the server pings a client of HTTP/2. The Go client pings earlier.
	pingAfter = 30 * time.Second
	// slackParts divides a patience into the least change of a deadline. So most exchanges set none.
	slackParts = 16
)

// Configure gives a server the first deadlines of each exchange, and makes it close dead connections of HTTP/2.
func (l Limits) Configure(server *http.Server) {
	server.ReadTimeout = l.Upload
	server.WriteTimeout = l.Work
	server.ConnContext = withUploads(server.ConnContext)
	if server.HTTP2 == nil {
		server.HTTP2 = new(http.HTTP2Config)
	}
	// A handler gets only whole frames, so a long frame would look like silence.
	server.HTTP2.MaxReadFrameSize = transfer.Step
	// A ping waits behind the answers that are under way, so it gets their patience.
	server.HTTP2.SendPingTimeout = pingAfter
	server.HTTP2.PingTimeout = l.Answer
	// The deadline of a stream has no effect while the connection is blocked.
	server.HTTP2.WriteByteTimeout = l.Answer
}

// A deadline is the read or write deadline of an exchange. A failure to set it shows in the next read or write.
type deadline struct {
	at    time.Time
	slack time.Duration
	set   func(time.Time) error
}

func (d *deadline) moveTo(t time.Time) {
	if t.Sub(d.at).Abs() > d.slack {
		d.at = t
		_ = d.set(t)
	}
}

// An Answer is a ResponseWriter whose deadline moves with its bytes.
type Answer struct {
	http.ResponseWriter
	pace      transfer.Pace
	deadline  deadline
	allowance *transfer.Allowance // nil before the first byte
	paused    time.Time           // the end of a flush that no write has followed
	fixed     bool
	upload    *upload // nil without a body
}

// Begin begins an exchange on a server with these limits. It replaces the body of r. The caller must call Finish.
func (l Limits) Begin(w http.ResponseWriter, r *http.Request) *Answer {
	now := time.Now()
	control := http.NewResponseController(w)
	a := &Answer{
		ResponseWriter: w,
		pace:           transfer.Pace{Patience: l.Answer, Rate: transfer.ClientRate},
		deadline:       deadline{at: now.Add(l.Work), slack: l.Answer / slackParts, set: control.SetWriteDeadline},
	}
	if r.ContentLength != 0 {
		a.upload = &upload{
			ReadCloser: r.Body,
			siblings:   uploadsOf(r),
			allowance:  transfer.Pace{Patience: l.Upload, Rate: transfer.ClientRate}.Begin(now),
			deadline:   deadline{slack: l.Upload / slackParts, set: control.SetReadDeadline},
			answer:     &a.deadline,
			work:       l.Work,
		}
		r.Body = a.upload
	}
	return a
}

// Write implements http.ResponseWriter.
func (a *Answer) Write(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		a.resume()
		var n int
		n, err = a.ResponseWriter.Write(p[written:min(written+transfer.Step, len(p))])
		written += n
		if !a.fixed {
			a.allowance.Moved(n, time.Now())
		}
	}
	return written, err
}

// FlushError sends all that was written, and stops the clock until the next write. [http.ResponseController] calls it.
func (a *Answer) FlushError() error {
	a.resume()
	if err := http.NewResponseController(a.ResponseWriter).Flush(); err != nil {
		return err
	}
	a.paused = time.Now()
	a.deadline.moveTo(time.Time{}) // HTTP/2 would end the stream although nothing is being written
	return nil
}

// resume sets the deadline for the next bytes.
func (a *Answer) resume() {
	now := time.Now()
	switch {
	case a.allowance == nil:
		if a.upload != nil {
			a.upload.end()
		}
		a.allowance = new(a.pace.Begin(now))
	case !a.paused.IsZero():
		// The pause is given back, and earns as much again: a quiet stream has too few bytes to earn its time.
		a.allowance.Moved(int(2*now.Sub(a.paused).Seconds()*transfer.ClientRate), now)
		a.paused = time.Time{}
	}
	a.deadline.moveTo(a.allowance.Deadline())
}

// Fix makes further bytes earn no time, for an answer that must not stay in memory for long.
func (a *Answer) Fix() { a.fixed = true }

// Finish sets the deadline for the bytes that the HTTP library sends after the handler has returned.
func (a *Answer) Finish() { a.resume() }

// Unwrap gives [http.ResponseController] access to the connection.
func (a *Answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }
