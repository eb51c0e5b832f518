package transport

import (
	"context"
	"encoding/hex"
	"slices"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/reads"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

func (srv *Server) nodes(s query.State) api.Nodes {
	status := srv.config.Node.Status()
	out := api.Nodes{
		Facts: s.Facts(), Cluster: srv.cluster, Cosigners: uint32(s.K()), Faulty: uint32(s.Faulty()), Nodes: []api.Node{},
	}
	for _, n := range s.Members() {
		row := api.Node{
			Node: n.Name, DisplayName: s.NodeDisplayName(n.Name), Seat: n.Seat, Standing: n.Standing(), NodeKey: hex.EncodeToString(n.NodeKey[:]), CosignerKey: hex.EncodeToString(n.CosignerKey[:]),
			APIAddress: n.APIAddress, PeerAddress: n.PeerAddress, Leader: n.Name == status.Leader,
		}
		row.Removed = n.Standing() == fsm.Retired && !slices.ContainsFunc(s.Members(), func(next fsm.Member) bool { return next.From == n.Until && next.Seat != n.Seat })
		if n.Name == srv.config.Node.Name() {
			row.This, row.Pins = true, srv.identity.current().pins
		}
		out.Nodes = append(out.Nodes, row)
	}
	return out
}

// localInput is the input of a read about the answering node itself, which always uses
// that node's newest state.
type localInput struct {
	query.Caller
	MinIndex uint64 `query:"min_index" doc:"wait until this node has applied this log entry"`
}

// Common implements readInput.
func (in *localInput) Common() query.Input {
	return query.Input{Freshness: query.Freshness{Consistency: "stale", MinIndex: in.MinIndex}, Caller: in.Caller}
}

func (srv *Server) status(s query.State, _ rights.Reader, _ *localInput) (api.Status, error) {
	node := srv.config.Node.Status()
	out := api.Status{
		Facts: s.Facts(), Node: srv.config.Node.Name(), DisplayName: s.NodeDisplayName(srv.config.Node.Name()), Cluster: srv.cluster, Era: s.Era(), Version: srv.config.Version, Rules: rulesOf(s, node),
		Role: node.Role, Leader: node.Leader, Ready: len(node.NotReady) == 0, Reasons: append([]string{}, node.NotReady...),
		Height: api.Uint64(s.Height()), Epoch: api.Uint64(s.Epoch()), Now: s.Now(), BlockMs: int64(s.Genesis().BlockMs),
		TreeSize: api.Uint64(s.TreeSize()), FinalSize: api.Uint64(s.FinalSize), Lag: api.Uint64(node.Lag),
		Alarms: append(append([]string{}, node.Alarms...), node.LocalAlarms...), Peers: []api.Peer{},
		Cosigners: append([]string{}, srv.config.Node.Cosigners()...), CosignersNeeded: s.K(), CheckpointAt: srv.config.Node.CheckpointTime(),
		SignsNothing: node.SignsNothing(), Clock: srv.config.Node.Clock().UnixMilli(), StartedAt: srv.started.UnixMilli(),
		Incomplete: !node.HasCompleteJournal(), VotesOnly: node.VotesOnly,
	}
	if space := srv.config.Node.Space(); space.Total > 0 { // not every system provides it
		out.Disk = &api.Disk{FileSystem: space.FileSystem, Free: api.Uint64(space.Free), Total: api.Uint64(space.Total)}
	}
	out.Nodes = len(waiting.ActiveMembers(s.View))
	out.PeerLinks = map[string]map[string]bool{}
	for _, p := range node.Peers {
		if p.Reached && p.Status.Links != nil {
			out.PeerLinks[p.Name] = p.Status.Links
		}
		out.Peers = append(out.Peers, api.Peer{
			Node: p.Name, Seen: p.Seen, AgoMs: p.Ago.Milliseconds(), Reached: p.Reached, Role: p.Status.Role,
			Index: api.Uint64(p.Status.Entry), FinalSize: api.Uint64(p.Status.FinalSize),
			Version: p.Status.Version, KnownRules: p.Status.KnownRules, NextRelease: p.Status.NextRelease, ClockErrorMs: p.Status.ClockErrorMs, DiskFree: api.Uint64(p.Status.DiskFree),
			Leader: p.Status.Leader, SignsNothing: p.Status.SignsNothing(), Incomplete: p.Seen && !p.Status.HasCompleteJournal(), VotesOnly: p.Status.VotesOnly,
			NotReady: len(p.Status.NotReady) > 0, Behind: p.Status.Behind, Lag: api.Uint64(p.Status.Lag),
			TreeSize: api.Uint64(p.Status.TreeSize), MissingLeaves: api.Uint64(min(p.Status.MissingLeaves, p.Status.TreeSize)),
		})
	}
	return out, nil
}

func rulesOf(s query.State, node cluster.Status) api.Rules {
	out := api.Rules{Active: s.Rules(), Known: node.KnownRules, NextRelease: node.NextRelease}
	if next, decided := s.Raise(); decided {
		out.Next = &api.NextRules{Rules: next.Number, Release: next.Release, FromHeight: api.Uint64(next.FromHeight)}
	}
	return out
}

// digest is registered on its own because the node chooses and returns the entry to which
// the digest belongs.
func (srv *Server) digest(ctx context.Context, in *localInput) (*reads.Answer[api.Digest], error) {
	srv.metrics.calls.WithLabelValues("digest", anyMarket).Inc()
	c := credentialsOf(ctx, in.Caller)
	if _, err := srv.reader("digest", c); err != nil {
		return nil, err
	}
	s, err := srv.state(ctx, in.Common().Freshness)
	if err != nil {
		return nil, err
	}
	readings, settlements := s.Oracle().CountOpen()
	if err := (rowBudget{srv, c.address}).ChargeRows(readings + settlements); err != nil {
		return nil, err
	}
	entry, sum, err := srv.config.Node.Digest(ctx)
	if err != nil {
		return nil, err
	}
	return &reads.Answer[api.Digest]{
		Index: query.Decimal(entry), Body: api.Digest{Index: api.Uint64(entry), Digest: hex.EncodeToString(sum[:])},
	}, nil
}
