package scrub

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cluster/journal"
)

// Peers are the other members. Nothing that they return is believed.
type Peers interface {
	Names() []string
	// Faulty returns how many of them may be Byzantine.
	Faulty() int
	// Records returns all records [from, to) of a peer.
	Records(ctx context.Context, peer string, kind journal.PartKind, from, to uint64) ([][]byte, error)
}

// A fetchLimit is the share of one peer in one attempt. It bounds the delay and the temporary file that a Byzantine peer
// can cause. It grows when a peer has used it up, because a segment may be long and a link slow.
type fetchLimit struct {
	time  time.Duration
	bytes int
}

const (
	firstFetchSteps = 30
	firstFetchBytes = 32 << 20
	limitGrowth     = 4
	// The largest segment has 1 GiB, which takes 2.4 hours at 1 Mbit/s.
	longestFetch = 4 * time.Hour
	largestFetch = 1 << 30
)

func firstFetchLimit(step time.Duration) fetchLimit {
	return fetchLimit{time: firstFetchSteps * step, bytes: firstFetchBytes}
}

func (l fetchLimit) usedUp() bool { return l.time <= 0 || l.bytes <= 0 }

func (l fetchLimit) grown() fetchLimit {
	return fetchLimit{time: min(l.time*limitGrowth, longestFetch), bytes: min(l.bytes, largestFetch/limitGrowth) * limitGrowth}
}

// fetchSegment repairs a segment with the records of peers. Leaves are proven only as a whole segment, so after wrong
// ones the next peer comes first. Outcomes are not in the tree, so f+1 peers must send the same.
func (s *Scrubber) fetchSegment(ctx context.Context, p journal.Part, d *damage) error {
	names, needed := s.Peers.Names(), 1
	if p.Kind == journal.PartOutcomes {
		needed = s.Peers.Faulty() + 1
	}
	limit := d.limit
	for first := 0; ; first++ {
		f := newFetch(s.Peers, slices.Concat(names[first:], names[:first]), p.Kind, needed, limit)
		err := s.Journal.Repair(p, func(from, to uint64) ([][]byte, error) { return f.records(ctx, from, to) })
		if f.reachedLimit() {
			d.limit = limit.grown()
		}
		if err == nil && len(s.Journal.AlteredFiles()) > 0 {
			s.OnAltered()
		}
		if !errors.Is(err, journal.ErrWrongRecords) || first+1 >= len(names) {
			return err
		}
		s.Log.Warn("the leaves of a peer do not repair a part of the journal", "peer", names[first], "part", p.String())
	}
}

// A fetch is one attempt to get the missing blocks of a segment. Different peers may have different ones.
type fetch struct {
	peers  Peers
	order  []string // a peer moves to the end when it fails
	kind   journal.PartKind
	needed int // equal copies
	left   map[string]fetchLimit
}

func newFetch(peers Peers, order []string, kind journal.PartKind, needed int, limit fetchLimit) *fetch {
	f := &fetch{peers: peers, order: order, kind: kind, needed: needed, left: map[string]fetchLimit{}}
	for _, peer := range order {
		f.left[peer] = limit
	}
	return f
}

func (f *fetch) reachedLimit() bool {
	return slices.ContainsFunc(f.order, func(peer string) bool { return f.left[peer].usedUp() })
}

// records returns the first records that enough peers send.
func (f *fetch) records(ctx context.Context, from, to uint64) ([][]byte, error) {
	var copies [][][]byte
	var failed []error
	for _, peer := range slices.Clone(f.order) {
		records, err := f.request(ctx, peer, from, to)
		if err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", peer, err))
			f.order = append(slices.DeleteFunc(f.order, func(name string) bool { return name == peer }), peer)
			continue
		}
		copies = append(copies, records)
		if countEqual(copies, records) >= f.needed {
			return records, nil
		}
	}
	summary := fmt.Errorf("too few peers have the same %s %d to %d, %d needed", f.kind, from, to-1, f.needed)
	return nil, errors.Join(append([]error{summary}, failed...)...)
}

var errLimit = errors.New("it has used up its time or bytes in this attempt")

// request calls one peer, and charges its limit.
func (f *fetch) request(ctx context.Context, peer string, from, to uint64) ([][]byte, error) {
	left := f.left[peer]
	if left.usedUp() {
		return nil, errLimit
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, left.time)
	defer cancel()
	records, err := f.peers.Records(ctx, peer, f.kind, from, to)
	left.time -= time.Since(began)
	for _, record := range records {
		left.bytes -= len(record)
	}
	f.left[peer] = left
	return records, err
}

func countEqual(copies [][][]byte, records [][]byte) (count int) {
	for _, other := range copies {
		if slices.EqualFunc(other, records, slices.Equal) {
			count++
		}
	}
	return count
}
