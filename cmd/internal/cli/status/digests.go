package status

import (
	"context"
	"net/url"
	"slices"
	"strconv"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// digestRounds bounds the attempts to read the digests of all nodes after the same entry.
const digestRounds = 20

// withDigests returns the result of the last poll with a comparison of the states. They count as equal only if that of
// every member is known.
func (p *statusPoller) withDigests(ctx context.Context) clusterStatus {
	equal := p.compareDigests(ctx)
	out := clusterOf(p.nodes, p.withInbox)
	unknown := slices.DeleteFunc(slices.Clone(p.nodes), func(n *nodeStatus) bool {
		return n.knows(readDigest) || n.joining || departure(p.nodes, n) != ""
	})
	switch {
	case equal != nil && (!*equal || len(unknown) == 0):
		out.DigestsEqual = equal
	case equal != nil:
		names := phrase.List(words.Each(unknown, (*nodeStatus).label), "and")
		out.Worries = append(out.Worries, "The state of "+names+" is not known. Those of the other nodes are equal")
	case len(knowing(p.nodes, readDigest)) < 2:
		out.Worries = append(out.Worries, "The states were not compared: that takes the digests of two nodes")
	default:
		out.Worries = append(out.Worries, "The states were not compared: the nodes never answered after the same log entry. Try again when fewer commands arrive")
	}
	return out
}

// compareDigests reads the state digests of the nodes that answer, until all are of the same
// log entry. It returns nil if they cannot be compared.
func (p *statusPoller) compareDigests(ctx context.Context) *bool {
	ctx, cancel := transfer.WithTimeout(ctx, p.timeout)
	defer cancel()
	var at api.Uint64
	for range digestRounds {
		up := knowing(p.nodes, readDigest)
		if len(up) < 2 {
			return nil
		}
		p.askEach(ctx, up, false, func(ctx context.Context, n *nodeStatus) bool { return n.fetchDigest(ctx, at) })
		up = knowing(up, readDigest)
		equal := true
		same := len(up) >= 2
		for _, n := range up {
			at = max(at, n.DigestIndex)
			same = same && n.DigestIndex == up[0].DigestIndex
			equal = equal && n.Digest == up[0].Digest
		}
		if same {
			return &equal
		}
	}
	return nil
}

// fetchDigest reads the digest after a log entry or a later one, and reports whether a request got it.
func (n *nodeStatus) fetchDigest(ctx context.Context, at api.Uint64) bool {
	if n.DigestIndex > 0 && n.DigestIndex == at {
		return false // the other nodes have yet to reach this entry
	}
	d, err := client.Read(ctx, n.node, api.GetDigest, url.Values{"min_index": {strconv.FormatUint(uint64(at), 10)}})
	n.lack(ctx, readDigest, err)
	n.Digest, n.DigestIndex = d.Digest, d.Index
	return err == nil
}
