package migrate

import (
	"context"
	"crypto"
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Source is the running old cluster.
type Source struct {
	Access
	Genesis *e62c18a4.Signed
	Key     crypto.Signer // any registered key
	// Progress is called with the number of leaves in the archive and in the journal.
	Progress func(done, total uint64)
}

// answers are the old cluster's own statements about its state.
type answers struct {
	status  api.Status // from before the others
	keys    []api.Key
	markets []api.Market
	meters  []api.Meter
	rules   api.TreasuryRules
	export  api.TreasuryExport
}

// Read saves the state and the journal of the old cluster in a directory. If something is still open,
// it returns that and saves nothing; the result then has only the keys.
func Read(ctx context.Context, path string, s Source) (*Dir, []Item, error) {
	if err := checkPlace(path); err != nil {
		return nil, nil, err
	}
	node, err := s.dial(committeeOf(s.Genesis), s.Key)
	if err != nil {
		return nil, nil, err
	}
	defer node.Close()
	a, err := request(ctx, node)
	if err != nil {
		return nil, nil, err
	}
	d := &Dir{Path: path, Old: s.Genesis, State: State{Cluster: s.Genesis.Cluster}}
	if d.State.Keys, err = carriedKeys(a.keys); err != nil {
		return nil, nil, err
	}
	if open, err := openItems(ctx, node, a); err != nil || len(open) > 0 {
		return d, open, err
	}
	if err := awaitFinal(ctx, node); err != nil {
		return nil, nil, err
	}
	archive, err := saveArchive(ctx, filepath.Join(path, ArchiveName), node, s)
	if err != nil {
		return nil, nil, err
	}
	defer archive.Close()
	if err := d.fill(a, archive); err != nil {
		return nil, nil, err
	}
	return d, nil, d.save()
}

// committeeOf returns the parts of an old genesis with which a client checks nodes and checkpoints.
func committeeOf(old *e62c18a4.Signed) *genesis.Signed {
	g := &genesis.Signed{Hash: old.Hash, Cluster: old.Cluster}
	g.Faulty, g.Cosigners, g.LogKey = old.Faulty, old.Cosigners, old.LogKey
	for _, n := range old.Nodes {
		g.Nodes = append(g.Nodes, genesis.Node{Name: n.Name, NodeKey: n.NodeKey, CosignerKey: n.CosignerKey, APIAddress: n.APIAddress})
	}
	return g
}

func request(ctx context.Context, node reader) (a answers, err error) {
	if a.status, err = get(ctx, node, api.GetStatus, nil); err != nil {
		return a, fmt.Errorf("the old cluster must run, with release %s: %w", e62c18a4.Number, err)
	}
	if a.keys, err = list(ctx, node, api.GetKeys, nil); err != nil {
		return a, err
	}
	if a.markets, err = list(ctx, node, api.GetMarkets, nil); err != nil {
		return a, err
	}
	if a.meters, err = list(ctx, node, api.GetMeters, nil); err != nil {
		return a, err
	}
	if a.rules, err = get(ctx, node, api.GetTreasuryRules, nil); err != nil {
		return a, err
	}
	a.export, err = get(ctx, node, api.GetTreasuryExport, nil)
	return a, err
}

// awaitFinal waits until a checkpoint covers all that the cluster has decided.
func awaitFinal(ctx context.Context, node reader) error {
	ctx, cancel := transfer.WithTimeout(ctx, node.timeout)
	defer cancel()
	for {
		if facts, err := get(ctx, node, api.Route[api.Facts](api.GetTreasuryBalance), nil); err != nil || facts.Final {
			return err
		}
		if err := wait.Sleep(ctx, time.Second/2); err != nil {
			return fmt.Errorf("the old nodes do not cosign their newest decisions; check that enough of them run: %w", err)
		}
	}
}

var errBusy = errors.New("the old cluster took a command while it was read: stop its gateways and oracle agents, and run this again")

// fill completes the state from the answers, and proves it with the receipts in the archive.
func (d *Dir) fill(a answers, archive *Archive) (err error) {
	h, err := readHistory(archive, uint64(a.status.Epoch))
	if err != nil {
		return err
	}
	if h.leaves > uint64(a.status.TreeSize) {
		return errBusy
	}
	if err := h.compare(a); err != nil {
		return fmt.Errorf("the responses of the old cluster differ from its cosigned receipts: %w. Run this again, with --api and another node", err)
	}
	s := &d.State
	s.Leaves, s.Weights, s.Notes = h.leaves, h.weights, h.planned
	if s.Root, err = archive.journal.Root(h.leaves); err != nil {
		return err
	}
	if s.Markets, err = carriedMarkets(a.markets, d.Old.Profile); err != nil {
		return err
	}
	s.Houses = words.Each(a.rules.Houses, api.House.Parameters)
	if s.Treasury, err = a.rules.Parameters(); err != nil {
		return err
	}
	for _, account := range a.export.Accounts {
		if amount := h.balance(account.Account); treasury.AccountID(account.Account).Spendable() && !amount.IsZero() {
			s.Balances = append(s.Balances, Balance{account.Account, amount})
		}
	}
	s.addMeters(a.meters)
	s.Transfers = hashOf(References{Transfers: h.transfers})
	d.References = References{State: hashOf(*s), Transfers: h.transfers}
	return nil
}

// carriedKeys returns the keys whose end is not set, by principal.
func carriedKeys(keys []api.Key) (carried []Key, err error) {
	for _, k := range keys {
		public, err := hex.DecodeString(k.PublicKey)
		if err != nil || len(public) != ed25519.PublicKeySize {
			return nil, fmt.Errorf("the old cluster has the public key %+q", k.PublicKey)
		}
		if k.Until == nil {
			carried = append(carried, Key{k.Principal, k.Role, [32]byte(public), carriedScopes(k.Role, k.Scopes)})
		}
	}
	slices.SortFunc(carried, func(a, b Key) int {
		return slices.Compare([]string{a.Principal, a.ID().String()}, []string{b.Principal, b.ID().String()})
	})
	return carried, nil
}

// longestGap is the largest max_gap_ms of a market. The old release had no such limit.
const longestGap = 366 * 24 * time.Hour

// carriedMarkets completes the old rows. The old release had no disputes, so their terms are the profile's.
func carriedMarkets(markets []api.Market, profile string) (rows []genesis.Market, err error) {
	preset, err := genesis.Preset(profile)
	if err != nil {
		return nil, err
	}
	usual := preset.Markets[0]
	for _, m := range markets {
		row := m.Parameters()
		row.MaxGapMs = longestGap.Milliseconds()
		row.DisputeBond, row.DisputeEpochs, row.SlashingRateBps = usual.DisputeBond, usual.DisputeEpochs, usual.SlashingRateBps
		rows = append(rows, row)
	}
	return rows, nil
}

func (s *State) addMeters(meters []api.Meter) {
	remainders := uint64(0)
	for _, m := range meters {
		carried := Meter{Market: m.Market, MeterRow: rowOf(m)}
		if m.Base != nil {
			carried.Register, carried.CountsFrom = uint64(m.Base.Register), max(m.Base.MeasuredAt, 1)
		}
		if m.Remainder > 0 {
			remainders++
		}
		s.Meters = append(s.Meters, carried)
	}
	if remainders > 0 {
		s.Notes = append(s.Notes, fmt.Sprintf("The rounding remainder of %s is not carried. Each is less than one minor unit, and in no account.", phrase.Count(remainders, "meter")))
	}
}

// rowOf returns the members that a meter has in both releases.
func rowOf(m api.Meter) fsm.MeterRow {
	return fsm.MeterRow{Meter: m.Meter, Provider: m.Provider, Payer: m.Payer, Capacity: uint64(m.Capacity), IntervalMs: m.IntervalMs, Decimals: m.Decimals}
}
