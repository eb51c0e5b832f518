package bench

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// dayBlocks is the number of blocks that a day of a past takes.
const dayBlocks = jumpBlocks

// A past is a cluster whose meters have sent a reading a day for whole months, each settled by itself.
type past struct {
	*cluster
	parties trial.Parties
	fleet   *fleet
	month   time.Time // the beginning of the last one
	votes   pastVotes
}

// newPast founds a cluster and runs its nodes in this process, with a clock that jumps from day to day. They follow
// rules 1, so that every release can continue with their directories.
func newPast(ctx context.Context, c Config, months int) (*past, error) {
	g, err := genesis.Preset(genesis.ProfileTrial)
	if err != nil {
		return nil, err
	}
	year, month, _ := time.Now().UTC().Date()
	end := time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)
	began := end.AddDate(0, -months, 0)
	g.Profile, g.CreatedAt, g.EpochBlocks, g.Markets = genesis.ProfileCustom, began.UnixMilli(), dayBlocks, g.Markets[:1]
	g.Markets[0].DisputeWindowBlocks = dayBlocks - 1
	p := &past{month: end.AddDate(0, -1, 0)}
	if p.cluster, err = found(c, g); err != nil {
		return nil, err
	}
	p.votes.committee = p.Committee
	nodes := new(innerNodes)
	nodes.now.Store(g.CreatedAt)
	p.Clock = nodes.clock
	err = nodes.run(ctx, p.Committee, func(ctx context.Context) error {
		if p.parties, err = p.RegisterParties(ctx, nodes, "bench"); err != nil {
			return err
		}
		// A reading makes the leaves of its settlement and of the release.
		p.fleet = newFleet(settleMarket, "p", p.parties, max(cmp.Or(c.Leaves, defaultMonth)/(2*30), 1))
		p.fleet.since = began
		err := p.RegisterMeters(ctx, nodes, settleMarket, p.fleet.rows(p.parties))
		for day := began.Add(time.Hour); day.Before(end) && err == nil; day = day.AddDate(0, 0, 1) {
			c.Progress.Show("making the past: " + day.Format(time.DateOnly))
			err = errors.Join(nodes.jumpTo(ctx, day), p.day(ctx, nodes, day))
		}
		return cmp.Or(err, nodes.jumpTo(ctx, end.Add(-time.Hour)))
	})
	p.Clock = nil
	for _, n := range p.nodes { // the program under measurement makes its own
		err = errors.Join(err, os.Remove(filepath.Join(n.dir, "statements.db")), os.RemoveAll(filepath.Join(n.dir, "audited")))
	}
	return p, err
}

// day sends a reading of each meter, and the votes of all oracles.
func (p *past) day(ctx context.Context, to trial.Submitter, now time.Time) error {
	var readings []command.Reading
	for i := range p.fleet.ids {
		readings = append(readings, p.fleet.reading(i))
	}
	signed, votes, err := p.votes.sign(p.parties.Key, readings, now)
	if err != nil {
		return err
	}
	for _, e := range slices.Concat(signed, votes) {
		if _, err := to.Submit(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

// pastVotes stands in for the oracles of a market that gets no other readings or votes.
type pastVotes struct {
	committee *trial.Committee
	number    uint64 // of the newest reading
	nonce     uint64 // of the oracles' newest vote
}

// sign returns the commands with a provider's readings, and those in which all oracles accept them.
func (v *pastVotes) sign(provider ed25519.PrivateKey, readings []command.Reading, now time.Time) (signed, votes []envelope.Envelope, err error) {
	signer := func(key ed25519.PrivateKey) command.Signer {
		return command.Signer{Key: key, Cluster: v.committee.Genesis.Cluster}
	}
	for together := range slices.Chunk(readings, fsm.MaxReadings) {
		e, err := signTogether(signer(provider), together, now)
		if err != nil {
			return nil, nil, err
		}
		parsed, err := command.Parse(e)
		if err != nil {
			return nil, nil, err
		}
		signed = append(signed, e)
		var identities []oracle.Identity
		for _, r := range parsed.Readings() {
			identities = append(identities, oracle.Identity(r.Identity))
		}
		all := fsm.AttestedRange{From: v.number + 1, To: v.number + uint64(len(together)), Hash: oracle.RangeHash(identities)}
		v.number, v.nonce = all.To, v.nonce+1
		for _, key := range v.committee.Oracles {
			vote, err := signer(key).Build(&fsm.Attest{Market: settleMarket, Ranges: []fsm.AttestedRange{all}}, "0", v.nonce, now, time.Hour)
			if err != nil {
				return nil, nil, err
			}
			votes = append(votes, vote)
		}
	}
	return signed, votes, nil
}
