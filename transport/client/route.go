package client

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Read returns the answer of a route, e.g. Read(ctx, c, api.GetDispute.Of("energy", 7), nil). It
// tries the nodes as [Client.Get] does.
func Read[T any](ctx context.Context, c *Client, route api.Route[T], query url.Values) (T, error) {
	var answer T
	var err error
	if raw, ok := any(&answer).(*[]byte); ok {
		*raw, err = c.GetBytes(ctx, string(route), query)
	} else {
		err = c.Get(ctx, string(route), query, &answer)
	}
	return answer, err
}

// ReadFromTwo returns the answers of two nodes to a route, since a single node may lie or have a damaged index. A client
// with one URL trusts that node, and gets one answer. If no second node answers, the error is [ErrUnavailable].
func ReadFromTwo[T any](ctx context.Context, c *Client, route api.Route[T], query url.Values) ([]T, error) {
	r := getRequest(string(route), query)
	r.awaitsIndex = true
	got := c.readTwice(ctx, r)
	if got.err != nil {
		return nil, got.err
	}
	answers := make([]T, len(got.attempts))
	for i, a := range got.attempts {
		if err := decode(a.answer.body, &answers[i]); err != nil {
			return nil, fmt.Errorf("reading the response of %s to %s: %w", a.answer.by, route, err)
		}
	}
	return answers, nil
}

// Stated is the answer of one node.
type Stated[T any] struct {
	Node   string // its name, or without a genesis its URL
	Answer T
}

// ReadToCompare is [ReadFromTwo] for a caller that can go on with one answer. If only the second read fails, it returns
// the first answer with the error.
func ReadToCompare[T any](ctx context.Context, c *Client, route api.Route[T], query url.Values) ([]Stated[T], error) {
	got := c.readTwice(ctx, getRequest(string(route), query))
	var all []Stated[T]
	for _, a := range got.attempts {
		one := Stated[T]{Node: a.answer.by}
		if err := decode(a.answer.body, &one.Answer); err != nil {
			return all, fmt.Errorf("reading the response of %s to %s: %w", a.answer.by, route, err)
		}
		all = append(all, one)
	}
	return all, got.err
}

// unavailableRounds bounds the repetitions for a node that is unavailable without progress, as in an election or after an alarm.
const unavailableRounds = 5

// ReadFromAll returns the answers of all nodes to a route, and why the others gave none. Until the answers are enough
// or ctx ends, it asks again while a node limits the rate or is still reading its journal, and a few times
// while one is unavailable for another reason.
func ReadFromAll[T any](ctx context.Context, c *Client, route api.Route[T], query url.Values, enough func([]T) bool) (answers []T, failed NodeErrors) {
	answered := map[string]bool{}
	for round := 0; ; round++ {
		var open []attempt
		for _, t := range c.requestAll(ctx, getRequest(string(route), query)) {
			var answer T
			if t.succeeded() {
				t.err = decode(t.answer.body, &answer)
			}
			switch {
			case answered[t.node.base]:
			case t.succeeded():
				answered[t.node.base] = true
				answers = append(answers, answer)
			default:
				open = append(open, t)
			}
		}
		failed = slices.DeleteFunc(failed.with(ctx, open), func(e *NodeError) bool { return answered[e.URL] })
		if enough(answers) || c.config.NoRetry {
			return answers, failed
		}
		willAnswer := c.reportIndexing(open) || slices.ContainsFunc(open, attempt.isLimited)
		if !willAnswer && round < unavailableRounds {
			willAnswer = slices.ContainsFunc(open, func(t attempt) bool { return t.answer.status == http.StatusServiceUnavailable })
		}
		if !willAnswer || !pause(ctx, round, requestedPause(open)) {
			return answers, failed
		}
	}
}

// twoAnswers are those of different nodes. There are fewer after an error, or for a client with one URL.
type twoAnswers struct {
	attempts []*attempt
	err      error
}

func (c *Client) readTwice(ctx context.Context, r request) twoAnswers {
	return readonce.Do(ctx, c.keyOf("two", r), func() (twoAnswers, bool) {
		attempts, err := c.readTwiceAnew(ctx, r)
		return twoAnswers{attempts, err}, err == nil
	})
}

// readTwiceAnew asks two nodes side by side, and a further one if that gives no second answer.
func (c *Client) readTwiceAnew(ctx context.Context, r request) ([]*attempt, error) {
	nodes := c.order()
	early := make(chan *attempt, 1)
	if len(nodes) > 1 {
		beside, cancel := context.WithCancel(ctx)
		defer cancel()
		go func() {
			// A late first read goes on with the next node, so this one begins at the other end.
			others := slices.Clone(nodes[1:])
			slices.Reverse(others)
			won, _ := c.raceAt(beside, others, r, attempt.succeeded, nil)
			early <- won
		}()
	} else {
		early <- nil
	}
	first, err := c.read(ctx, r)
	if err != nil {
		return nil, err
	}
	if len(c.endpoints()) == 1 {
		return []*attempt{first}, nil
	}
	second := <-early
	if second == nil || second.node == first.node || second.answer.by == first.answer.by {
		r.except = []string{first.node.base, first.answer.by}
		if second, err = c.read(ctx, r); err != nil {
			return []*attempt{first}, err
		}
	}
	return []*attempt{first, second}, nil
}

// ReadAll returns the items on all pages of a list. The result is never nil without an error.
func ReadAll[P api.Paged[T], T any](ctx context.Context, c *Client, route api.Route[P], query url.Values) ([]T, error) {
	paging := url.Values{}
	maps.Copy(paging, query)
	paging.Set("limit", "1000")
	all := []T{}
	for {
		page, err := Read(ctx, c, route, paging)
		if err != nil {
			return nil, err
		}
		items, next := page.Items()
		all = append(all, items...)
		if next == "" {
			return all, nil
		}
		paging.Set("after", next)
	}
}
