package fsm

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/signature"
	"github.com/tallyvault/tallyvault/internal/sorted"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// Machine is the replicated state machine. It is not safe for concurrent use;
// package cluster holds the only lock around it.
type Machine struct {
	state *state

	// frozen is set while a state digest is owed: it is the state to compute the digest
	// of. digest is the result that SupplyDigest passed. Neither is part of the state,
	// since both follow from it.
	frozen *View
	digest *[32]byte
}

// New returns a machine in the state that genesis describes. The founding may be one of a
// later era. The machine then begins with the genesis all the same, and trusts the files of
// its eras.
func New(founding *genesis.Signed) (*Machine, error) {
	m := &Machine{state: newState(founding)}
	s, g := m.state, founding.Founding()
	for _, n := range g.Nodes {
		if err := s.seat(Member{Node: n, Until: NoEnd}); err != nil {
			return nil, fmt.Errorf("genesis: node %s: %w", n.Name, err)
		}
		s.setDisplayName(NamedNode, n.Name, n.DisplayName)
	}
	s.clock.now, s.clock.median = g.CreatedAt, g.CreatedAt
	for _, row := range g.Markets {
		if err := s.addMarket(row); err != nil {
			return nil, fmt.Errorf("genesis: market %s: %w", row.Market, err)
		}
	}
	for _, p := range g.Principals {
		if refusal := s.checkPrincipal(p.Principal, p.Role); refusal != nil {
			return nil, fmt.Errorf("genesis: principal %s: %w", p.Principal, refusal)
		}
		s.addPrincipal(p.Principal, p.Role)
		s.setDisplayName(NamedPrincipal, p.Principal, p.DisplayName)
		for _, key := range p.Keys() {
			public, err := signature.CheckPublicKey(key)
			if err != nil {
				return nil, fmt.Errorf("genesis: principal %s: %w", p.Principal, err)
			}
			s.addKey(p.Principal, public, RoleScopes(p.Role))
		}
	}
	for _, w := range g.OracleWeights {
		if refusal := s.oracle.SetOracleWeight(w.Market, w.Oracle, w.Weight); refusal != nil {
			return nil, fmt.Errorf("genesis: weight of %s: %w", w.Oracle, refusal)
		}
	}
	s.oracle.BeginEpoch(oracleClock(s), 0)
	if err := s.openTreasury(); err != nil {
		return nil, fmt.Errorf("genesis: treasury: %w", err)
	}
	return m, nil
}

// openTreasury creates the treasury's book and its accounts.
func (s *state) openTreasury() error {
	houses := mapped(s.genesis.TreasuryHouses(), treasuryHouse)
	book, refusal := treasury.NewBook(treasuryParams(s.genesis.TreasuryRules(), s.genesis.EpochBlocks), houses)
	if refusal != nil {
		return refusal
	}
	s.book = book
	for _, id := range treasuryAccounts {
		s.ledger.Open(id, treasury.Asset)
	}
	return nil
}

// treasuryAccounts are the accounts that the treasury needs besides those of markets.
var treasuryAccounts = []treasury.AccountID{
	treasury.External(treasury.Asset), treasury.Treasury, treasury.TreasuryReserved, treasury.Leaving, treasury.Bonds,
}

// addMarket adds a market and the accounts that every market of its asset needs.
func (s *state) addMarket(row genesis.Market) error {
	if row.Asset != treasury.Asset {
		return fmt.Errorf("asset %s: payers and providers hold %s", row.Asset, treasury.Asset)
	}
	accounts := []treasury.AccountID{treasury.External(row.Asset), treasury.Treasury, treasury.TreasuryHeld}
	if refusal := s.ledger.CheckOpen(row.Asset, accounts...); refusal != nil {
		return refusal
	}
	if refusal := s.oracle.AddMarket(OracleMarket(row)); refusal != nil {
		return refusal
	}
	for _, id := range accounts {
		s.ledger.Open(id, row.Asset)
	}
	return nil
}

// OracleMarket converts a market's row for package oracle.
func OracleMarket(m genesis.Market) oracle.Market {
	return oracle.Market{
		ID: m.Market, Noun: m.Noun, Unit: m.Unit, UnitPrice: m.UnitPrice, Asset: m.Asset, FeeBps: m.FeeBps,
		SkewMs: m.SkewMs, MaxReadingAgeMs: m.MaxReadingAgeMs, MaxGapMs: m.MaxGapMs, DeviationPpm: m.DeviationPpm,
		QuorumThresholdPpm: m.QuorumThresholdPpm, ExpiryBlocks: m.ExpiryBlocks, DisputeWindowBlocks: m.DisputeWindowBlocks, BatchIntervalBlocks: m.BatchIntervalBlocks,
		DisputeBond: m.DisputeBond, DisputeEpochs: m.DisputeEpochs, SlashingRateBps: m.SlashingRateBps,
		MaxPendingPerMeter: m.MaxPendingPerMeter, MaxLiveReadings: m.MaxLiveReadings, Mode: m.Mode, Stage: m.Stage,
	}
}

// Number returns the number of the last entry that took effect.
func (m *Machine) Number() uint64 { return m.state.number }

// Keys returns the current key table.
func (m *Machine) Keys() *Keys { return &Keys{sorted.Copy(m.state.keys)} }

// View returns the current state for reading.
func (m *Machine) View() *View {
	return &View{state: m.state.copy(), frozen: m.frozen, digest: m.digest}
}

// NeedsDigest reports whether applying the entry needs the digest that is owed. If the
// caller does not supply it first, Apply computes it.
func (m *Machine) NeedsDigest(e *Entry) bool {
	return e != nil && e.Cut && m.digest == nil && m.state.owesDigest(m.state.cutCount+1)
}

// SupplyDigest passes the digest of the last Result.Frozen. It is ignored if no digest
// is owed.
func (m *Machine) SupplyDigest(d [32]byte) {
	if m.frozen != nil && m.digest == nil {
		m.digest = &d
	}
}
