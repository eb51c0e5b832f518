package metrics

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// refusals are the codes with which readings and attestations are refused.
var refusals = []fsm.Code{
	fsm.MalformedPayload, fsm.UnknownKey, fsm.SignatureInvalid, fsm.KeyRevoked, fsm.WrongCluster, fsm.WrongEra, fsm.Expired, fsm.NotFound,
	fsm.MeterMismatch, fsm.NonceReplay, fsm.Unauthorized, fsm.Paused, fsm.ProviderInactive, fsm.TimestampSkew, fsm.SettlementConflict, fsm.LimitExceeded,
}

// disputeStates are the values of the label state.
var disputeStates = []string{fsm.DisputeOpen, fsm.DisputeAgreed, fsm.DisputeUpheld, fsm.DisputeDismissed}

// rejections are the reasons for which a reading is rejected after it was accepted.
var rejections = []string{
	quorumFailed, string(oracle.Outvoted), string(oracle.Decreasing), string(oracle.OverCapacity), string(oracle.Deviation), string(oracle.Unobserved),
	string(oracle.Retired), string(oracle.AboveHighest),
}

// Reasons why a receipt cannot be proven: the leaf or a hash above it is damaged.
const (
	DamagedLeaf  = "leaf"
	DamagedProof = "proof"
)

// Begin lets the figures of all markets start at zero. Without that, Prometheus does not see the first
// event as an increase.
func (m *Market) Begin(s *oracle.State) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.begin(s)
}

// begin adds the markets that are new since the last call. The caller holds the lock.
func (m *Market) begin(s *oracle.State) {
	if s.CountMarkets() == m.markets {
		return
	}
	m.markets = s.CountMarkets()
	for _, code := range refusals {
		if !slices.Contains(keyRefusals, code) {
			m.submissions.WithLabelValues(string(code))
		}
	}
	m.beginMarket(noMarket)
	m.beginReasons(Other)
	for market := range s.Markets {
		m.beginMarket(market.ID)
		m.beginReasons(market.ID)
		for _, state := range disputeStates {
			m.disputes.WithLabelValues(market.ID, state)
		}
		m.traded.WithLabelValues(market.ID)
		m.fulfillment.WithLabelValues(market.ID)
		m.latency.WithLabelValues(market.ID)
		m.latencyAlias.WithLabelValues(market.ID)
		m.excessLatency.WithLabelValues(market.ID)
		if !m.names {
			m.beginProvider(market.ID, Other)
		}
	}
}

func (m *Market) beginMarket(market string) {
	m.emitted.WithLabelValues(market)
	m.invalid.WithLabelValues(market, DamagedLeaf)
	m.invalid.WithLabelValues(market, DamagedProof)
}

func (m *Market) beginReasons(market string) {
	for _, code := range refusals {
		m.rejected.WithLabelValues(market, string(code))
	}
	for _, reason := range rejections {
		m.rejected.WithLabelValues(market, reason)
	}
}

// beginProvider begins with the figures of a provider in a market. If providers have names, this happens
// with their first accepted reading.
func (m *Market) beginProvider(market, provider string) {
	key := [2]string{market, provider}
	if m.begun[key] {
		return
	}
	m.begun[key] = true
	m.settlements.WithLabelValues(market, provider)
	m.settlementsAlias.WithLabelValues(market, provider)
	m.shortfall.WithLabelValues(market, provider)
	m.fines.WithLabelValues(market, provider)
	for _, code := range keyRefusals {
		m.signatures.WithLabelValues(provider, string(code))
	}
}
