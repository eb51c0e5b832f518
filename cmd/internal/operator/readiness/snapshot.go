package readiness

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// Snapshot has the answers of all nodes at one time, and the evidence from outside.
type Snapshot struct {
	Genesis    *genesis.Signed
	Verifier   *receipt.Verifier // with the newest committee that any node can prove
	At         time.Time
	Commits    bool            // enough nodes run, and they have a leader
	Finalises  bool            // outcomes become final
	Conditions []api.Condition // of all nodes, the most serious first
	Nodes      []Node          // the active members of the committee
	Exports    Exports
	Replay     Replay
	Dashboards Dashboards
	Gate       *GateReport // nil if there is none
}

// committee returns the number of its members.
func (s *Snapshot) committee() int { return len(s.Nodes) }

// needed returns k: how many of them must run.
func (s *Snapshot) needed() int {
	if s.Verifier == nil {
		return int(s.Genesis.Cosigners)
	}
	return s.Verifier.History.Newest().Policy.K
}

// Cosigned returns the size of the newest journal that the committee has cosigned, as far as any node shows it.
func (s *Snapshot) Cosigned() (size uint64) {
	for _, n := range s.Nodes {
		size = max(size, n.Cosigned.Value)
	}
	return size
}

// answering returns how many nodes answer.
func (s *Snapshot) answering() (count int) {
	for _, n := range s.Nodes {
		if n.Silent == "" {
			count++
		}
	}
	return count
}

// Node is a member of the committee with its answers.
type Node struct {
	Name   string
	URL    string
	API    *client.Client // of this node only
	Silent string         // why it does not answer; empty if it does
	Status api.Status
	Others []string // the members that it lists, if the committee has others

	Conditions []api.Condition // as it sees them
	Treasury   Answer[api.TreasurySummary]
	Timelocked Answer[[]api.Disbursement] // those proposed more than a week ago
	Markets    Answer[[]Market]
	Governor   Answer[api.Governor]
	Services   Answer[[]api.ProviderService]
	Claims     Answer[[]api.Claim] // the newest ones, if a market is monthly
	Proof      Answer[*uint64]     // the leaf of the newest final receipt, which this program has verified; nil if it shows none
	Cosigned   Answer[uint64]      // the size in the newest checkpoint, which this program has verified
	Report     Answer[api.NodeReport]
	Admins     Answer[api.AdminRules]
	Accounts   Answer[[]api.Account]
}

// Answer is the answer to one read, or why there is none.
type Answer[T any] struct {
	Value T
	Err   error
}

// Market is a market with the figures that the rows need.
type Market struct {
	Name               string
	Epochs             uint32 // in which a dispute should be decided
	Meters             bool   // it has a meter
	Monthly            bool   // its readings come in claims
	Connections        bool   // it counts them, and a month may have none
	Rehearsed          bool   // it went live after a rehearsal
	Days               int    // in which its readings should be decided, today included
	Receipts, Rejected uint64 // settlements and rejected readings of these days
	Disputes           []api.Dispute
}

const (
	nodeTime      = 10 * time.Second // of silence
	marketsAtOnce = 8
	maxPages      = 50 // of a list; a lying node could send more pages for ever

	dayMs = 24 * 60 * 60 * 1_000
	// monthlyDays is the longest usual time between two verdicts: a month, and two weeks each for the claim and its verdict.
	monthlyDays = 60
)

// Read reads the figures of all nodes that answer. It gives up on a node that is silent for [nodeTime].
func (s *Snapshot) Read(ctx context.Context) {
	var running sync.WaitGroup
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Silent == "" {
			running.Go(func() { n.read(ctx, s.Verifier) })
		}
	}
	running.Wait()
}

// read makes the independent reads of a node side by side.
func (n *Node) read(outer context.Context, verifier *receipt.Verifier) {
	ctx, end := transfer.WithSilence(outer, nodeTime)
	defer end()
	var running sync.WaitGroup
	running.Go(func() { n.Cosigned = n.cosigned(ctx, verifier) })
	running.Go(func() { n.Report.Value, n.Report.Err = client.Read(ctx, n.API, api.GetNodeReport, nil) })
	running.Go(func() { n.Treasury = get(ctx, n, api.GetTreasurySummary) })
	running.Go(func() { n.Timelocked = n.longTimelocked(ctx) })
	running.Go(func() { n.readMarkets(ctx, verifier.Genesis) })
	running.Go(func() { n.Services = pages(ctx, n, api.GetProviderService, "after", api.ProviderServices.Items) })
	running.Go(func() { n.Admins = get(ctx, n, api.GetAdminRules) })
	running.Go(func() { n.Accounts = pages(ctx, n, api.GetAccounts, "after", api.Accounts.Items, "limit", "1000") })
	// The proof has a limit of its own, since it may wait for an outside witness until the time is over.
	proving, cancel := transfer.WithTimeout(outer, nodeTime)
	defer cancel()
	n.Proof = n.prove(proving, verifier)
	running.Wait()
}

// longTimelocked reads the payments in their timelock that were proposed more than a week ago.
func (n *Node) longTimelocked(ctx context.Context) Answer[[]api.Disbursement] {
	weekAgo := strconv.FormatInt(n.Status.Now-longestTimelock.Milliseconds(), 10)
	return pages(ctx, n, api.GetDisbursements, "before", func(p api.Disbursements) ([]api.Disbursement, string) {
		return p.Disbursements, p.Next
	}, "status", "timelocked", "until", weekAgo, "limit", "200")
}

// readMarkets reads the governor, the markets, and the claims if a market is monthly.
func (n *Node) readMarkets(ctx context.Context, g *genesis.Signed) {
	n.Governor = get(ctx, n, api.GetGovernor)
	n.Markets = n.markets(ctx, g)
	if slices.ContainsFunc(n.Markets.Value, func(m Market) bool { return m.Monthly }) {
		newest := get(ctx, n, api.GetClaims, "limit", "1000")
		n.Claims = Answer[[]api.Claim]{slices.DeleteFunc(newest.Value.Claims, func(c api.Claim) bool { return !c.Monthly }), newest.Err}
	}
}

// prove verifies the proof of the newest final receipt that the node shows. So the node has made at least one,
// unless there is no receipt yet.
func (n *Node) prove(ctx context.Context, verifier *receipt.Verifier) Answer[*uint64] {
	newest := get(ctx, n, api.GetReceiptList, "limit", "20")
	i := slices.IndexFunc(newest.Value.Receipts, func(r api.ListedReceipt) bool { return r.Final })
	if newest.Err != nil || i < 0 {
		return Answer[*uint64]{Err: newest.Err}
	}
	leaf := uint64(newest.Value.Receipts[i].Leaf)
	file, err := n.API.Receipt(ctx, leaf)
	if err != nil {
		return Answer[*uint64]{&leaf, err}
	}
	proven, err := verifier.Verify(file)
	if err == nil && proven.Leaf != leaf {
		err = &proof.Error{Part: proof.PartLeaf, Err: fmt.Errorf("it proves leaf %d instead", proven.Leaf)}
	}
	return Answer[*uint64]{&leaf, err}
}

// cosigned verifies the newest checkpoint that the node shows.
func (n *Node) cosigned(ctx context.Context, verifier *receipt.Verifier) Answer[uint64] {
	note, err := n.API.Checkpoint(ctx)
	if err != nil {
		return Answer[uint64]{Err: err}
	}
	checkpoint, _, err := verifier.History.VerifyCheckpoint(note)
	return Answer[uint64]{checkpoint.Size, err}
}

// markets reads the figures of each market.
func (n *Node) markets(ctx context.Context, g *genesis.Signed) Answer[[]Market] {
	all := pages(ctx, n, api.GetMarkets, "after", api.Markets.Items)
	if all.Err != nil {
		return Answer[[]Market]{Err: all.Err}
	}
	rows := make([]Market, len(all.Value))
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(marketsAtOnce)
	for i, m := range all.Value {
		reads.Go(func() (err error) {
			rows[i], err = n.market(ctx, g, m)
			return err
		})
	}
	if err := reads.Wait(); err != nil {
		return Answer[[]Market]{Err: err}
	}
	return Answer[[]Market]{rows, n.Governor.Err}
}

// market reads the figures of one market.
func (n *Node) market(ctx context.Context, g *genesis.Signed, m api.Market) (Market, error) {
	meters := get(ctx, n, api.GetMeters, "market", m.Market, "limit", "1")
	if meters.Err != nil {
		return Market{}, meters.Err
	}
	row := Market{
		Name: m.Market, Epochs: m.DisputeEpochs, Meters: len(meters.Value.Meters) > 0, Rehearsed: m.LiveSince > 0, Days: monthlyDays, Connections: m.Unit == unit.Connection,
		Monthly: slices.ContainsFunc(n.Governor.Value.Markets, func(k api.GovernorMarket) bool { return k.Market == m.Market && k.Monthly }),
	}
	if row.Meters && !row.Monthly { // a batch may take a day
		waits := max(meters.Value.Meters[0].IntervalMs, 0) + int64(min(m.BatchIntervalBlocks, 1<<32))*int64(g.BlockMs)
		row.Days = int(min(2+max(waits-1, 0)/dayMs, monthlyDays))
	}
	days := get(ctx, n, api.GetMarketDays.Of(m.Market), "days", strconv.Itoa(row.Days))
	if days.Err != nil {
		return Market{}, days.Err
	}
	for _, d := range days.Value.Days {
		row.Receipts, row.Rejected = add(row.Receipts, add(uint64(d.Settlements), uint64(d.Rehearsed))), add(row.Rejected, uint64(d.Rejected))
	}
	disputes := pages(ctx, n, api.GetDisputes, "after", api.Disputes.Items, "market", m.Market)
	row.Disputes = disputes.Value
	return row, disputes.Err
}

// add returns a sum, or the greatest number if it would be greater: nodes can answer any number.
func add(a, b uint64) uint64 {
	if a+b < a {
		return ^uint64(0)
	}
	return a + b
}

// get reads a document. Parameters follow as pairs. The node answers alone, so this works while the committee accepts nothing.
func get[T any](ctx context.Context, n *Node, route api.Route[T], parameters ...string) (out Answer[T]) {
	query := url.Values{"consistency": {"stale"}}
	for i := 0; i+1 < len(parameters); i += 2 {
		query.Set(parameters[i], parameters[i+1])
	}
	out.Value, out.Err = client.Read(ctx, n.API, route, query)
	return out
}

// pages reads a list. The parameter next continues it.
func pages[P, T any](ctx context.Context, n *Node, route api.Route[P], next string, items func(P) ([]T, string), parameters ...string) (out Answer[[]T]) {
	from := parameters
	for range maxPages {
		page := get(ctx, n, route, from...)
		if page.Err != nil {
			return Answer[[]T]{Err: page.Err}
		}
		list, more := items(page.Value)
		if out.Value = append(out.Value, list...); more == "" {
			return out
		}
		from = append(slices.Clip(parameters), next, more)
	}
	return Answer[[]T]{Err: fmt.Errorf("its list %s does not end", route)}
}
