package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"sort"
	"strconv"

	"github.com/go-json-experiment/json"

	"github.com/tallyvault/tallyvault/transport/api"
)

// ErrFalseAnswer means that a node's answer contradicts itself, a signed command or another node.
var ErrFalseAnswer = errors.New("a node gave a false response")

// OpenReadings is a page of open readings for an oracle.
type OpenReadings struct {
	api.Readings
	// OtherBases holds, by number of the reading, the base that a second node returned if it
	// differs. Either the meter's base has just changed, or one of the nodes lies.
	OtherBases map[uint64]*api.Base
}

// OpenReadings reads the open readings of a market after a number, so that an oracle can vote on
// them although one node lies. The values come from the commands that the providers signed, and a
// vote names them by their hash, so the committee refuses it if a node has made them up. A
// second node must return the same readings; after a contradiction the client asks further nodes
// until two agree.
//
// query may contain limit, wait, consistency and brief.
func (c *Client) OpenReadings(ctx context.Context, market string, after uint64, query url.Values) (OpenReadings, error) {
	return c.agreeOnReadings(ctx, market, after, query, c.readingsFrom)
}

// A readingsRequest reads a page of readings from a node that is not in except. If the query selects signed, it
// returns the values that the providers signed.
type readingsRequest func(ctx context.Context, query url.Values, page *api.Readings, except []string) (*attempt, error)

func (c *Client) agreeOnReadings(ctx context.Context, market string, after uint64, query url.Values, request readingsRequest) (OpenReadings, error) {
	q := url.Values{"market": {market}, "after": {strconv.FormatUint(after, 10)}, "signed": {"true"}}
	maps.Copy(q, query)
	var heard []heardPage
	var asked []string
	var wrong error
	for {
		var page api.Readings
		from, err := request(ctx, q, &page, asked)
		if from == nil {
			return OpenReadings{}, errors.Join(wrong, err)
		}
		node := from.answer.by
		asked = append(asked, node)
		q.Del("wait")
		q.Del("consistency") // so that the next answer is at least as new as this one
		if err == nil {
			err = checkOrder(page.Readings, after)
		}
		if err != nil {
			wrong = errors.Join(wrong, fmt.Errorf("%s: %w", node, err))
			continue
		}
		if len(c.endpoints()) == 1 {
			return OpenReadings{Readings: page}, nil
		}
		if len(page.Readings) == 0 && uint64(page.Last) <= after {
			c.leaveNode(from.node) // it may hide the readings, so the next request goes to another one
			return OpenReadings{Readings: page}, nil
		}
		if len(heard) == 0 {
			if agreed, ok := confirmReadings(ctx, q, page, asked, request); ok {
				return agreed, nil
			}
		}
		for _, earlier := range heard {
			agreed, err := agreedReadings(earlier.page, page)
			if err == nil {
				return agreed, nil
			}
			wrong = errors.Join(wrong, fmt.Errorf("%w: %s and %s disagree: %w", ErrFalseAnswer, earlier.node, node, err))
		}
		heard = append(heard, heardPage{node, page})
	}
}

// readingsFrom reads a page of readings. A page is so long that encoding/json would need most of an
// agent's processor time.
func (c *Client) readingsFrom(ctx context.Context, query url.Values, page *api.Readings, except []string) (*attempt, error) {
	return c.getFrom(ctx, string(api.GetReadings), query, func(body []byte) error {
		*page = api.Readings{} // a faulty answer of another node may have left something
		if err := json.Unmarshal(body, page); err != nil || !query.Has("signed") {
			return err
		}
		return useSignedValues(page, query.Get("market"))
	}, except)
}

// confirmReadings asks another node whether it has the same readings, without their values: an
// identity belongs to one signed reading only. ok is
// false if that node contradicts or does not answer. It can then be asked for the commands, too.
func confirmReadings(ctx context.Context, query url.Values, page api.Readings, asked []string, request readingsRequest) (agreed OpenReadings, ok bool) {
	q := maps.Clone(query)
	q.Del("signed")
	q.Set("brief", "true")
	// If the second node has a reading that the first one left out, it is among so many.
	q.Set("limit", strconv.Itoa(max(len(page.Readings), 1)))
	var second api.Readings
	if _, err := request(ctx, q, &second, asked); err != nil {
		return OpenReadings{}, false
	}
	agreed, err := agreedReadings(page, second)
	return agreed, err == nil
}

// heardPage is the answer of one node.
type heardPage struct {
	node string
	page api.Readings
}

// agreedReadings returns the readings of the older answer, unless the newer one contradicts it.
// Readings that the newer answer lacks may have been closed since, or the node leaves them out. They
// stay: the committee does not count votes on closed readings. Readings after the older answer's
// last one are left for the next request.
func agreedReadings(older, newer api.Readings) (OpenReadings, error) {
	out := OpenReadings{Readings: older, OtherBases: map[uint64]*api.Base{}}
	out.Last = min(older.Last, newer.Last)
	end := out.Last
	if n := len(older.Readings); n > 0 {
		end = older.Readings[n-1].Number
	}
	if newer.Last < end {
		return out, fmt.Errorf("one of them has no reading %d yet", end)
	}
	out.Readings.Readings = slices.Clone(older.Readings)
	for _, r := range newer.Readings {
		if r.Number > end {
			break
		}
		i, ok := sort.Find(len(older.Readings), func(i int) int { return cmp.Compare(r.Number, older.Readings[i].Number) })
		if !ok {
			return out, fmt.Errorf("one of them omits reading %d", r.Number)
		}
		both := &out.Readings.Readings[i]
		if both.Identity != r.Identity || both.AcceptedAt != r.AcceptedAt {
			return out, fmt.Errorf("reading %d has the identity %s, accepted at %d, or %s, accepted at %d", r.Number, both.Identity, both.AcceptedAt, r.Identity, r.AcceptedAt)
		}
		both.Votes = slices.DeleteFunc(slices.Clone(both.Votes), func(v api.Vote) bool { return !slices.Contains(r.Votes, v) })
		if (both.Base == nil) != (r.Base == nil) || both.Base != nil && *both.Base != *r.Base {
			out.OtherBases[uint64(r.Number)] = r.Base
		}
	}
	return out, nil
}
