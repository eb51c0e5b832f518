package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
)

// leaveTimeout limits the requests to all known addresses before the client enters a new era. They take five round trips
// in a row, and an old node that is too far for that would seem to be gone.
const leaveTimeout = 5 * time.Second

// ErrTwoEras means that two eras have the same number. People must decide which one counts.
var ErrTwoEras = errors.New("two eras have the same number, so the client follows neither by itself (runbooks/recover-committee.md#two-eras-were-signed)")

// ErrOldSeats means that a new era leaves out a change of the committee. The sheets of nodes that have left may have signed it.
var ErrOldSeats = errors.New("the new era omits a change of the committee that the client knows; if the era is right, add it to the genesis file with tallyvault genesis follow --era FILE")

// ErrEraServes means that a new era was signed while the committee before it still works.
var ErrEraServes = errors.New("the committee before the new era still works, so the client stays with it (runbooks/recover-committee.md#old-nodes-come-back)")

// checkLeave returns an error unless the client may leave its era for a higher one. It calls all addresses that it knows.
func (k *committee) checkLeave(ctx context.Context, next proof.PolicyVersion) error {
	limited, cancel := transfer.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	_, members := k.current()
	urls := slices.Clone(k.configured)
	for _, m := range members {
		urls = append(urls, m.url)
	}
	slices.Sort(urls)
	urls = slices.Compact(urls)
	serving, rivals := make([]string, len(urls)), make([]bool, len(urls))
	var calls sync.WaitGroup
	for i, url := range urls {
		calls.Go(func() { serving[i], rivals[i] = k.objectionAt(limited, url, next) })
	}
	calls.Wait()
	if i := slices.Index(rivals, true); i >= 0 {
		return fmt.Errorf("%s: %w", urls[i], ErrTwoEras)
	}
	slices.Sort(serving)
	if serving = slices.DeleteFunc(slices.Compact(serving), func(name string) bool { return name == "" }); len(serving) >= Convincing(len(members)) {
		return fmt.Errorf("%s: %w", strings.Join(serving, " and "), ErrEraServes)
	}
	return ctx.Err() // a call that the caller ended proves nothing
}

// Convincing returns how many of so many members must say that their committee has a leader: more than may lie, and at
// least two. Otherwise the operator of one old node could block a recovery.
func Convincing(members int) int { return max(2, int(genesis.DefaultFaulty(members))+1) }

// objectionAt reports whether an address leads to a rival of the next era. If it leads to a working member of an earlier
// one, it returns its name. Old nodes are expected to be silent, and anybody can send an invalid chain.
func (k *committee) objectionAt(ctx context.Context, url string, next proof.PolicyVersion) (serving string, rival bool) {
	chain, err := k.connections.fetchChain(ctx, url)
	if err != nil {
		return "", false
	}
	history, err := chain.History(k.genesis)
	if err != nil {
		return "", false
	}
	theirs := history.Newest()
	if theirs.Era < next.Era {
		return k.servingAt(ctx, url, history), false
	}
	return "", theirs.Era == next.Era && theirs.Policy.Origin != next.Policy.Origin
}

// servingAt returns the name of the member of the client's era that answers at an address, if it has a leader. The history may
// prove members that the client does not know yet.
func (k *committee) servingAt(ctx context.Context, url string, history *proof.History) string {
	fixed := k.fixedCopy()
	if history.Newest().Era != fixed.version.era || fixed.adopt(history.Versions()) != nil {
		return ""
	}
	e, err := newEndpoint(url, Config{Connections: k.connections}, fixed, k.now)
	if err != nil {
		return ""
	}
	var nodes api.Nodes
	if e.fetchChecked(ctx, string(api.GetNodes), maxNodesBody, &nodes) != nil ||
		!slices.ContainsFunc(nodes.Nodes, func(n api.Node) bool { return n.Leader }) {
		return ""
	}
	return fixed.at(addressIn(url)) // the endpoint has verified that this member answers there
}
