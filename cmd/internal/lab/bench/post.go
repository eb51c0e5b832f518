package bench

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Limits of one request.
const (
	answerWithin  = 20 * time.Second
	decidedWithin = time.Minute
	resendPause   = 50 * time.Millisecond
	maxAnswer     = 16 << 20
	maxIdle       = time.Minute // nodes close connections that are idle for longer
)

// sender posts ready bodies over kept-alive HTTP/1.1 connections, one for each client.
// The project's own client encodes and decodes every command, which would take processor
// time from the nodes under measurement.
type sender struct {
	links *connectionPool
	urls  []string
	at    atomic.Int64 // index of the URL to try first
}

// newSender fetches each node's TLS pins through a client that trusts the genesis. From
// then on it accepts only these keys.
func newSender(ctx context.Context, s *cluster, watchers []*client.Client) (*sender, error) {
	var statements []api.Pins
	for i, w := range watchers {
		nodes, err := client.Read(ctx, w, api.GetNodes, nil)
		if err != nil {
			return nil, fmt.Errorf("reading the pins of %s: %w", s.URLs[i], err)
		}
		for _, n := range nodes.Nodes {
			if len(n.Pins) == 0 {
				continue
			}
			e, err := envelope.Parse(n.Pins)
			if err != nil {
				return nil, err
			}
			pins, err := api.VerifyPins(e, s.Genesis.Cluster, api.KeysOf(s.Genesis), time.Now())
			if err != nil {
				return nil, err
			}
			statements = append(statements, pins)
		}
	}
	config := &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true, // the pins below are stricter than a certificate chain
		VerifyConnection: func(state tls.ConnectionState) error {
			for _, pins := range statements {
				if pins.Holds(api.PinOf(state.PeerCertificates[0])) {
					return nil
				}
			}
			return errors.New("the server's TLS key is not pinned")
		},
	}
	return &sender{urls: s.URLs, links: &connectionPool{config: config}}, nil
}

// answer is the result of one request.
type answer struct {
	accepted int
	refused  []string // codes
	open     int      // readings without an outcome
	why      string   // the reason for the first of those
	entry    uint64   // highest log entry
	leaf     uint64   // highest journal leaf
}

// post sends a request until all of its readings have an outcome. It repeats the same
// bytes, because a command takes effect only once. It returns the reason for each
// repetition.
func (s *sender) post(ctx context.Context, r request, single bool) (v answer, resent []string, err error) {
	until := time.Now().Add(decidedWithin)
	for {
		at := s.at.Load()
		v, err = s.tryOnce(ctx, s.urls[int(at)%len(s.urls)], r, single)
		if err == nil && v.open == 0 || ctx.Err() != nil {
			return v, resent, ctx.Err()
		}
		if time.Now().After(until) {
			v.open = r.n - v.accepted - len(v.refused)
			return v, resent, err
		}
		resent = append(resent, reasonOf(v, err))
		s.at.CompareAndSwap(at, at+1)
		_ = wait.Sleep(ctx, resendPause) // the next attempt reports the end of ctx
	}
}

// reasonOf summarizes why a request must be repeated.
func reasonOf(v answer, err error) string {
	if err == nil {
		return v.why
	}
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		return "connection: no answer in time"
	}
	if network, ok := errors.AsType[*net.OpError](err); ok {
		return "connection: " + network.Op + ": " + network.Err.Error()
	}
	if within, ok := errors.AsType[*url.Error](err); ok {
		err = within.Err
	}
	return "connection: " + err.Error()
}

func (s *sender) tryOnce(ctx context.Context, base string, r request, single bool) (answer, error) {
	path, kind := "/v1/commands:batch", "application/x-ndjson"
	if single {
		path, kind = "/v1/commands", "application/json"
	}
	status, body, err := s.links.post(ctx, base, path, kind, r.body)
	if err != nil {
		return answer{}, err
	}
	if single || status != http.StatusOK {
		return parseSingle(body, status, r.n)
	}
	return parseBatch(body, r.n, r.each)
}

// parseSingle reads the answer to a single command, or an error for a whole batch.
func parseSingle(body []byte, status, n int) (answer, error) {
	var line api.BatchLine
	var err error
	if status == http.StatusOK {
		err = json.Unmarshal(body, &line.Outcome)
	} else if err = json.Unmarshal(body, &line.Problem); err == nil {
		line.Problem.Status, line.Outcome = status, line.Problem.Outcome
	}
	if err != nil {
		return answer{}, fmt.Errorf("the answer with status %d is not a JSON document: %w", status, err)
	}
	var v answer
	v.add(line, n)
	return v, nil
}

// acceptedMark is in a line exactly if its command was accepted, because quotes inside a
// JSON string are escaped. refusedMark is in it if some of the command's readings were not.
var acceptedMark, refusedMark = []byte(`"accepted":true`), []byte(`"refused":[`)

// parseBatch counts the n readings in the answer to a batch, whose commands have so many readings
// each, except the last. To save time it decodes only the lines with refusals, and the last one,
// which has the highest leaf.
func parseBatch(body []byte, n, each int) (answer, error) {
	var v answer
	lines := bytes.Split(bytes.TrimSuffix(body, []byte("\n")), []byte("\n"))
	if commands := (n + each - 1) / each; len(lines) != commands {
		return v, fmt.Errorf("the answer has %d lines for %d commands", len(lines), commands)
	}
	for i, text := range lines {
		if i+1 < len(lines) && bytes.Contains(text, acceptedMark) && !bytes.Contains(text, refusedMark) {
			v.accepted += each
			continue
		}
		var line api.BatchLine
		if err := json.Unmarshal(text, &line); err != nil {
			return v, fmt.Errorf("a line of the response is not a JSON document: %w", err)
		}
		v.add(line, min(each, n-i*each))
	}
	return v, nil
}

// add counts the result of n readings.
func (v *answer) add(line api.BatchLine, n int) {
	switch {
	case line.Outcome != nil:
		v.entry, v.leaf = max(v.entry, uint64(line.Outcome.Entry)), max(v.leaf, uint64(line.Outcome.Leaf))
		if !line.Outcome.Accepted {
			v.refuse(line.Outcome.Code, n)
			return
		}
		for _, r := range line.Outcome.Refused {
			v.refuse(r.Code, len(r.Positions))
			n -= len(r.Positions)
		}
		v.accepted += n
	case line.Problem == nil || line.Problem.Unknown() || undecided[line.Problem.Code]:
		if v.open += n; v.why == "" {
			v.why = describe(line.Problem)
		}
	default:
		v.refuse(line.Problem.Code, n)
	}
}

func (v *answer) refuse(code string, n int) {
	v.refused = append(v.refused, slices.Repeat([]string{code}, n)...)
}

// describe returns a problem's code, with its reason if it has one.
func describe(p *api.Problem) string {
	if p == nil {
		return "an empty answer"
	}
	words := p.Code
	if words == "" {
		words = http.StatusText(p.Status)
	}
	if reason := p.Fields["reason"]; reason != "" {
		words += ": " + reason
	}
	return words
}

// undecided are the codes that do not decide the command itself.
var undecided = map[string]bool{"Unavailable": true, "RateLimited": true}
