package cluster

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// callTimeout is how long a short call to a peer may stand still. The first one takes three round trips, and five if the
// peer runs release 1.1.1.
const callTimeout = 5 * time.Second

// A peerClient calls other nodes.
type peerClient struct{ client *http.Client }

func newPeerClient(port *peer.Port) *peerClient {
	return &peerClient{&http.Client{Transport: port.Client(trafficOf)}}
}

// trafficOf sorts calls, so that the short ones which keep the committee together wait behind no others.
func trafficOf(r *http.Request) peer.Traffic {
	switch r.URL.Path {
	case pathLeaves, pathOutcomes:
		return peer.Bulk
	case pathSubmit, pathReadIndex:
		return peer.Load
	}
	return peer.Control
}

// A callError is an answer with an error status.
type callError struct {
	status int
	text   string
}

func (e *callError) Error() string { return fmt.Sprintf("the peer returned %d: %s", e.status, e.text) }

// do makes one call. The caller closes the body.
func (c *peerClient) do(ctx context.Context, member, method, path string, query url.Values, body []byte) (*http.Response, error) {
	u := url.URL{Scheme: "http", Host: member, Path: path, RawQuery: query.Encode()}
	request, err := http.NewRequestWithContext(ctx, method, u.String(), bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("call %s of %s: %w", path, member, err)
	}
	request.Header.Set("User-Agent", "") // it would only add bytes
	response, err := c.client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("call %s of %s: %w", path, member, err)
	}
	if response.StatusCode/100 != 2 {
		text, _ := io.ReadAll(io.LimitReader(response.Body, 512))
		_ = response.Body.Close()
		return nil, fmt.Errorf("call %s of %s: %w", path, member, &callError{response.StatusCode, strings.TrimSpace(string(text))})
	}
	return response, nil
}

// json makes a call that returns a small JSON document.
func (c *peerClient) json(ctx context.Context, member, method, path string, query url.Values, question, answer any) error {
	return c.document(ctx, member, method, path, query, question, answer, maxSmallBytes)
}

// document makes a call that returns a JSON document of at most limit bytes.
func (c *peerClient) document(ctx context.Context, member, method, path string, query url.Values, question, answer any, limit int64) error {
	var body []byte
	if question != nil {
		var err error
		if body, err = json.Marshal(question); err != nil {
			return fmt.Errorf("call %s of %s: %w", path, member, err)
		}
	}
	response, err := c.do(ctx, member, method, path, query, body)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if err := json.NewDecoder(io.LimitReader(response.Body, limit)).Decode(answer); err != nil {
		return fmt.Errorf("call %s of %s: read the response: %w", path, member, err)
	}
	return nil
}

func (c *peerClient) statement(ctx context.Context, member string, q statementRequest) (a statementAnswer, err error) {
	return a, c.json(ctx, member, http.MethodPost, pathStatement, nil, q, &a)
}

// cosignature requests a cosignature on at least size leaves. The peer may wait for up to
// wait until it has signed.
func (c *peerClient) cosignature(ctx context.Context, member string, size uint64, wait time.Duration) (a cosignatureAnswer, err error) {
	query := url.Values{"size": {number(size)}, "wait_ms": {strconv.FormatInt(wait.Milliseconds(), 10)}}
	return a, c.json(ctx, member, http.MethodGet, pathCosignature, query, nil, &a)
}

func (c *peerClient) pushCheckpoint(ctx context.Context, member string, note []byte) error {
	response, err := c.do(ctx, member, http.MethodPut, pathCheckpoint, nil, note)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

func (c *peerClient) members(ctx context.Context, member string) (f membersFile, err error) {
	return f, c.document(ctx, member, http.MethodGet, pathMembers, nil, nil, &f, maxMembersBytes)
}

// witnessed requests the peer's report of witnesses, as soon as it has another number than after.
func (c *peerClient) witnessed(ctx context.Context, member string, after uint64) (r witness.Report, err error) {
	return r, c.document(ctx, member, http.MethodGet, pathWitnessed, url.Values{"after": {number(after)}}, nil, &r, maxMembersBytes)
}

// readIndex requests the entry that a read must wait for. term is this node's term, read after the read began.
func (c *peerClient) readIndex(ctx context.Context, member string, linearizable bool, term uint64) (uint64, error) {
	var a readIndexAnswer
	query := url.Values{"linearizable": {strconv.FormatBool(linearizable)}, "term": {number(term)}}
	err := c.json(ctx, member, http.MethodGet, pathReadIndex, query, nil, &a)
	return a.Entry, err
}

// continues requests a proof that the journal's tree of size leaves continues its tree of
// old leaves.
func (c *peerClient) continues(ctx context.Context, member string, size, old uint64) (tlog.TreeProof, error) {
	var a continuesAnswer
	err := c.json(ctx, member, http.MethodGet, pathContinues, url.Values{"size": {number(size)}, "old": {number(old)}}, nil, &a)
	return a.Path, err
}

// place requests the term of an entry of Raft's log, and the number of leaves after it.
func (c *peerClient) place(ctx context.Context, member string, index uint64) (place, error) {
	var a placeAnswer
	err := c.json(ctx, member, http.MethodGet, pathPlace, url.Values{"index": {number(index)}}, nil, &a)
	return place{index, a.Term, a.Size}, err
}

// submit sends commands to the leader.
func (c *peerClient) submit(ctx context.Context, member string, commands []*fsm.Command) ([]Answer, error) {
	var body bytes.Buffer
	for _, command := range commands {
		_ = writeRecord(&body, command.Frame()) // a buffer accepts every write
	}
	response, err := c.do(ctx, member, http.MethodPost, pathSubmit, nil, body.Bytes())
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	answers, err := readAnswers(bufio.NewReader(response.Body), commands)
	if err != nil {
		return nil, fmt.Errorf("call %s of %s: %w", pathSubmit, member, err)
	}
	return answers, nil
}

// records calls fn for each leaf or outcome record in [from, to) that the peer has and that fits into one
// answer. It returns the number after the last one.
func (c *peerClient) records(ctx context.Context, member, path string, from, to uint64, fn func([]byte) error) (uint64, error) {
	query := url.Values{"from": {number(from)}, "to": {number(to)}}
	response, err := c.do(ctx, member, http.MethodGet, path, query, nil)
	if err != nil {
		return from, err
	}
	defer func() { _ = response.Body.Close() }()
	in := bufio.NewReaderSize(response.Body, 1<<16)
	for at := from; at < to; at++ {
		record, err := readRecord(in)
		if errors.Is(err, io.EOF) {
			return at, nil
		}
		if err == nil {
			err = fn(record)
		}
		if err != nil {
			return at, fmt.Errorf("call %s of %s: record %d: %w", path, member, at, err)
		}
	}
	return to, nil
}

// A peerReply is a peer's answer, or the error of the request.
type peerReply[A any] struct {
	peer   string
	answer A
	err    error
}

// callAll calls all peers at once, and waits for each until it has been silent for callTimeout. The last few may be faulty
// and send slowly on purpose. They get as much time again as the others took, and callTimeout more.
func callAll[A any](ctx context.Context, peers []string, faulty int, call func(ctx context.Context, peer string) (A, error)) []peerReply[A] {
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	began := time.Now()
	replies := make([]peerReply[A], len(peers))
	ended := make(chan struct{}, len(peers))
	for i, peer := range peers {
		go func() {
			ctx, cancel := transfer.WithTimeout(ctx, callTimeout)
			defer cancel()
			answer, err := call(ctx, peer)
			replies[i] = peerReply[A]{peer, answer, err}
			ended <- struct{}{}
		}()
	}
	for open := len(peers); open > 0; open-- {
		if open == faulty {
			stragglers := time.AfterFunc(time.Since(began)+callTimeout, giveUp)
			defer stragglers.Stop()
		}
		<-ended
	}
	return replies
}

func number(n uint64) string { return strconv.FormatUint(n, 10) }
