package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/feed"
)

// withoutFeedFor is how long a client uses the list of readings after a node has refused the feed.
const withoutFeedFor = time.Minute

// Feed is [Client.OpenReadings] with brief, and much cheaper for a reader of the whole market. The result has no
// commands. From a node of an older release, and for other readers, it reads the list of readings instead.
//
// query may contain limit, wait and consistency.
func (c *Client) Feed(ctx context.Context, market string, after uint64, query url.Values) (OpenReadings, error) {
	return c.agreeOnReadings(ctx, market, after, query, c.feedFrom)
}

// feedFrom is a [readingsRequest].
func (c *Client) feedFrom(ctx context.Context, query url.Values, page *api.Readings, except []string) (*attempt, error) {
	query = maps.Clone(query)
	if query.Del("brief"); time.Now().UnixNano() > c.feedAfter.Load() {
		from, err := c.getFrom(ctx, string(api.GetFeed), query, func(body []byte) error { return decodeFeed(body, query, page) }, except)
		if no, refused := errors.AsType[*Refused](err); !refused || no.Status != http.StatusNotFound && no.Status != http.StatusForbidden {
			return from, err
		}
		c.feedAfter.Store(time.Now().Add(withoutFeedFor).UnixNano())
	}
	if limit, _ := strconv.Atoi(query.Get("limit")); limit == 0 || limit > 1000 {
		query.Set("limit", "1000")
	}
	query.Set("brief", "true")
	return c.readingsFrom(ctx, query, page, except)
}

// decodeFeed converts a page of the feed. An identity is a hash of the signed command, so no node can choose values for it.
func decodeFeed(body []byte, query url.Values, out *api.Readings) error {
	page, err := feed.Decode(body)
	if err != nil {
		return err
	}
	*out = api.Readings{Last: api.Uint64(page.Last), Readings: make([]api.Reading, len(page.Readings))}
	market, signed, bases := query.Get("market"), query.Has("signed"), make([]api.Base, len(page.Readings))
	var values []fsm.SignedReading // of the present command, from the next reading on
	for i := range page.Readings {
		from, r := &page.Readings[i], &out.Readings[i]
		*r = api.Reading{Market: market, Number: api.Uint64(from.Number), Identity: from.Identity.String(), Status: oracle.ReadingPending.String(), AcceptedAt: from.AcceptedAt}
		if from.Decided {
			r.Status = oracle.ReadingAccepted.String()
		}
		if from.HasBase {
			bases[i] = api.Base{Register: api.Uint64(from.Register), MeasuredAt: from.MeasuredAt, Excluded: api.Uint64(from.Excluded), Refunded: api.Uint64(from.Refunded)}
			r.Base = &bases[i]
		}
		if from.Accepted {
			r.Votes = []api.Vote{{Oracle: page.Reader, Vote: "accept"}}
		} else if from.Rejected {
			r.Votes = []api.Vote{{Oracle: page.Reader, Vote: "reject"}}
		}
		if !signed {
			continue
		}
		if values, err = nextSigned(values, &page.Commands, fsm.Identity(from.Identity)); err == nil {
			err = useValues(r, &values[0], market)
		}
		if err != nil {
			return fmt.Errorf("%w: reading %d: %w", ErrFalseAnswer, r.Number, err)
		}
	}
	if n := len(page.Readings); page.More && n > 0 {
		out.Next = strconv.FormatUint(page.Readings[n-1].Number, 10)
	}
	return nil
}

// nextSigned skips signed readings up to the one with an identity, and takes further ones from the front of frames.
func nextSigned(values []fsm.SignedReading, frames *[]string, id fsm.Identity) ([]fsm.SignedReading, error) {
	for len(values) == 0 || values[0].Identity != id {
		switch {
		case len(values) > 0:
			values = values[1:]
		case len(*frames) == 0:
			return nil, errors.New("the response has no signed command with it")
		default:
			c, err := fsm.ParseFrame([]byte((*frames)[0]))
			if err != nil {
				return nil, err
			}
			values, *frames = c.Readings(), (*frames)[1:]
		}
	}
	return values, nil
}
