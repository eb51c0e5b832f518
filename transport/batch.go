package transport

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/lane"
	"github.com/tallyvault/tallyvault/transport/internal/query"
)

// line is one line of a batch: a command, or the reason why the line is not one.
type line struct {
	number  int
	command *fsm.Command
	problem *api.Problem
}

func commandsIn(lines []line) (commands []*fsm.Command) {
	for _, l := range lines {
		if l.command != nil {
			commands = append(commands, l.command)
		}
	}
	return commands
}

func (srv *Server) submitBatch(w http.ResponseWriter, r *http.Request) error {
	body, release, err := srv.readBody(w, r, maxBatchBytes)
	if err != nil {
		return err
	}
	defer release()
	paid, err := srv.chargeBody(r, body)
	if err != nil {
		return err
	}
	lines, err := srv.split(addressOf(r.RemoteAddr), body)
	if err != nil {
		return err
	}
	left, err := srv.admit(r, commandsIn(lines), paid)
	if err != nil {
		return err
	}
	maps.Copy(w.Header(), left.headers())
	w.Header().Set("Content-Type", "application/x-ndjson")
	submitLines(w, lines, func(part []line) []api.BatchLine { return srv.submitPart(r, part) })
	return nil
}

// split parses the lines of a batch. It keeps an empty line, as an invalid envelope, so
// that client and server agree on the line numbers.
func (srv *Server) split(address netip.Prefix, body []byte) ([]line, error) {
	var lines []line
	scanner := bufio.NewScanner(bytes.NewReader(body))
	scanner.Buffer(nil, maxBatchBytes)
	for scanner.Scan() {
		if len(lines) == maxBatchLines {
			return nil, tooLarge(fmt.Sprintf("the batch has more than %d lines", maxBatchLines))
		}
		l := line{number: len(lines) + 1}
		var refusal *fsm.Refusal
		if l.command, refusal = srv.parse(scanner.Bytes()); refusal != nil {
			srv.refusedAtDoor(address, l.command, refusal)
			l.command, l.problem = nil, query.ProblemFrom(refusal)
		}
		lines = append(lines, l)
	}
	if err := scanner.Err(); err != nil {
		return nil, fmt.Errorf("reading the lines of a batch: %w", err)
	}
	if len(lines) == 0 {
		return nil, query.Problem(fsm.MalformedPayload, fsm.Field{Name: "detail", Value: "the batch is empty"})
	}
	return lines, nil
}

// batchPart is the number of commands sent to the leader at a time. It is small enough
// that the client receives the first outcomes while the leader still processes the last
// commands.
const batchPart = 256

// submitLines submits the commands in order, part by part, and writes the answers of each
// part as soon as they are known.
//
// Behind a command that has to wait, the later ones of its lane wait too, since they would
// use up its nonce. The leader sees to this within a part.
func submitLines(w http.ResponseWriter, lines []line, submit func(part []line) []api.BatchLine) {
	control := http.NewResponseController(w)
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	deferred := map[string]*api.Problem{}
	for part := range slices.Chunk(lines, batchPart) {
		for i, l := range part {
			if p := deferred[lane.Of(l.command)]; p != nil {
				part[i].command, part[i].problem = nil, p
			}
		}
		for i, answered := range submit(part) {
			if name, p := lane.Of(part[i].command), problemBehind(answered.Problem); name != "" && p != nil {
				deferred[name] = p
			}
			if encoder.Encode(answered) != nil {
				return // the client has disconnected; the status is already sent
			}
		}
		if control.Flush() != nil {
			return
		}
	}
}

// problemBehind returns the answer to the later commands of a lane if its sender has to repeat one, or else nil.
func problemBehind(p *api.Problem) *api.Problem {
	switch {
	case p == nil:
		return nil
	case p.Unknown():
		return query.Problem(fsm.Unavailable, fsm.Field{Name: "reason", Value: "an earlier command of its lane has no outcome yet"})
	case p.Status == http.StatusTooManyRequests, p.Status == http.StatusServiceUnavailable:
		return p
	}
	return nil
}

// submitPart submits some lines. An error that concerns all of them is repeated on each
// line.
func (srv *Server) submitPart(r *http.Request, part []line) []api.BatchLine {
	commands := commandsIn(part)
	var answers []cluster.Answer
	var failed error
	address, known := addressOf(r.RemoteAddr), uint64(0)
	if len(commands) > 0 {
		known = srv.config.Node.View().Number()
		answers, failed = srv.config.Node.Submit(r.Context(), commands)
	}
	out := make([]api.BatchLine, 0, len(part))
	for _, l := range part {
		answered := api.BatchLine{Line: l.number, Problem: l.problem}
		if l.command != nil {
			err := failed
			var outcome api.Outcome
			if err == nil {
				outcome, err = srv.recordAnswer(address, l.command, answers[0], known)
				answers = answers[1:]
			}
			answered.Outcome, answered.Problem = srv.lineResult(l.command, outcome, err)
		}
		out = append(out, answered)
	}
	return out
}

// lineResult returns a replicated refusal as an outcome and not as a problem, since a
// line has no HTTP status that would have to differ.
func (srv *Server) lineResult(c *fsm.Command, outcome api.Outcome, err error) (*api.Outcome, *api.Problem) {
	if err == nil {
		return &outcome, nil
	}
	p, _ := srv.problemFor(srv.logAbout(c), err)
	if p.Outcome != nil {
		return p.Outcome, nil
	}
	return nil, p
}
