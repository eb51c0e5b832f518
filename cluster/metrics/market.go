package metrics

import (
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/fsm"
)

// MaxProviders is the number of providers that have their own label value.
const MaxProviders = 256

// Other is the label value for everything outside a label's set.
const Other = "other"

const (
	noMarket     = "none" // label of receipts that belong to no market
	quorumFailed = "quorum_failed"
)

// keyRefusals are the refusals whose reason is the signature or the key.
var keyRefusals = []fsm.Code{fsm.SignatureInvalid, fsm.UnknownKey, fsm.KeyRevoked}

// Market counts the results of the state machine.
type Market struct {
	settlements      *prometheus.CounterVec
	settlementsAlias *prometheus.CounterVec
	traded           *prometheus.CounterVec
	fulfillment      *prometheus.HistogramVec
	shortfall        *prometheus.CounterVec
	rejected         *prometheus.CounterVec
	signatures       *prometheus.CounterVec
	latency          *prometheus.HistogramVec
	latencyAlias     *prometheus.HistogramVec
	excessLatency    *prometheus.HistogramVec
	submissions      *prometheus.CounterVec
	emitted          *prometheus.CounterVec
	invalid          *prometheus.CounterVec
	proved           prometheus.Counter
	disputes         *prometheus.CounterVec
	fines            *prometheus.CounterVec

	names     bool // label values are names of providers
	mu        sync.Mutex
	providers map[string]bool
	markets   int                // whose figures exist
	begun     map[[2]string]bool // markets and providers whose figures exist
}

func counter(name, help string, labels ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
}

func histogram(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}, labels)
}

// NewMarket creates and registers the metrics. Without names, the label of every provider
// is "other".
func NewMarket(registry prometheus.Registerer, names bool) (*Market, error) {
	seconds := []float64{.1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300, 1_800, 3_600, 21_600, 86_400}
	millis := []float64{1e3, 5e3, 1e4, 6e4, 3e5, 1.8e6, 3.6e6, 2.16e7, 8.64e7, 6.048e8}
	m := &Market{
		settlements:      counter("energy_settlements_total", "Settlements, by market and provider.", "market", "provider"),
		settlementsAlias: counter("energy_settlement_total", "The same as energy_settlements_total.", "market", "provider"),
		traded:           counter("energy_kwh_traded_total", "Settled quantity, in the unit of the market.", "market"),
		fulfillment:      histogram("energy_provider_fulfillment_ms", "Time from the measurement to its settlement, in milliseconds.", millis, "market"),
		shortfall:        counter("energy_quorum_shortfall_total", "Readings that expired without a quorum.", "market", "provider"),
		rejected:         counter("energy_reading_reject_total", "Readings refused in the log or rejected later, by reason.", "market", "reason"),
		signatures:       counter("energy_signature_failure_total", "Commands with a wrong signature or key that clients sent to this node.", "provider", "reason"),
		latency:          histogram("oracle_latency_seconds", "Time from the acceptance of a reading to its quorum of attestations.", seconds, "market"),
		latencyAlias:     histogram("oracle_reading_latency_seconds", "The same as oracle_latency_seconds.", seconds, "market"),
		excessLatency:    histogram("oracle_excess_latency_seconds", "The part of oracle_latency_seconds beyond the time for which agents hold votes in the market; not in markets for claims.", seconds, "market"),
		submissions:      counter("oracle_submission_errors_total", "Refused attestations that oracles sent to this node, by reason.", "reason"),
		emitted:          counter("receipt_emitted_total", "Receipts written, by market; the market is none for receipts that belong to no market.", "market"),
		proved:           prometheus.NewCounter(prometheus.CounterOpts{Name: "receipt_proofs_total", Help: "Receipts that this node proved from its journal."}),
		invalid:          counter("receipt_validation_errors_total", "Receipts that this node could not prove from its journal.", "market", "reason"),
		disputes:         counter("energy_dispute_total", "Disputes that reached a state (open, agreed, upheld or dismissed), by market.", "market", "state"),
		fines:            counter("energy_slashing_total", "Fines imposed on providers after disputes, by market and provider.", "market", "provider"),
		names:            names,
		providers:        map[string]bool{},
		begun:            map[[2]string]bool{},
	}
	return m, register(registry, m.settlements, m.settlementsAlias, m.traded, m.fulfillment, m.shortfall, m.rejected,
		m.signatures, m.latency, m.latencyAlias, m.excessLatency, m.submissions, m.emitted, m.invalid, m.proved, m.disputes, m.fines)
}

// Count counts one applied entry. Before is the state before the entry, which still has
// the readings that the entry closed.
func (m *Market) Count(r *fsm.Result, e *fsm.Entry, before *fsm.View) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.begin(before.Oracle())
	for i := range r.Outcomes {
		m.outcome(&r.Outcomes[i], e.Commands[i], before)
	}
	m.credited(r, before)
	for _, receipt := range r.Receipts {
		m.receipt(receipt, before)
	}
}

func (m *Market) outcome(o *fsm.Outcome, c *fsm.Command, before *fsm.View) {
	if o.Refusal == nil {
		m.accepted(o, c, before)
		return
	}
	switch body := c.Body().(type) {
	case *fsm.SubmitReading:
		m.rejected.WithLabelValues(known(before, body.Market), string(o.Refusal.Code)).Inc()
	case *fsm.SubmitReadings:
		m.rejected.WithLabelValues(known(before, body.Market), string(o.Refusal.Code)).Add(float64(len(body.Readings)))
	}
}

// accepted counts the refused readings of an accepted command.
func (m *Market) accepted(o *fsm.Outcome, c *fsm.Command, before *fsm.View) {
	var market string
	switch b := c.Body().(type) {
	case *fsm.SubmitReading:
		market = b.Market
	case *fsm.SubmitReadings:
		market = b.Market
		for _, r := range o.RefusedReadings() {
			m.rejected.WithLabelValues(known(before, market), string(r.Code)).Add(float64(len(r.Positions)))
		}
	default:
		return
	}
	if key, known := before.Key(c.KeyIDs[0]); known && m.names {
		m.beginProvider(market, m.provider(key.Principal))
	}
}

// Refused counts a refusal with which this node answered a client, logged or not. Other nodes do not count
// it. A wrong signature can be anybody's, so it is no error of an oracle.
func (m *Market) Refused(c *fsm.Command, refusal *fsm.Refusal, view *fsm.View) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if slices.Contains(keyRefusals, refusal.Code) {
		provider := Other
		if key, ok := view.Key(c.KeyIDs[0]); ok {
			provider = m.provider(key.Principal)
		}
		m.signatures.WithLabelValues(provider, string(refusal.Code)).Inc()
	} else if _, attests := c.Body().(*fsm.Attest); attests {
		m.submissions.WithLabelValues(string(refusal.Code)).Inc()
	}
}

// ReceiptProved counts a receipt that this node has proved.
func (m *Market) ReceiptProved() { m.proved.Inc() }

// ReceiptInvalid counts a receipt that this node could not prove. The leaf is nil if it is damaged.
func (m *Market) ReceiptInvalid(leaf []byte, reason string) {
	market := noMarket
	if _, body, err := fsm.ParseReceipt(leaf); err == nil {
		market = marketOf(body)
	}
	m.invalid.WithLabelValues(market, reason).Inc()
}

func (m *Market) receipt(r fsm.Receipt, before *fsm.View) {
	m.emitted.WithLabelValues(marketOf(r.Body)).Inc()
	switch b := r.Body.(type) {
	case *fsm.SettlementReceipt:
		m.settled(b, before)
	case *fsm.ReadingReceipt:
		m.closed(b, before)
	case *fsm.DisputeReceipt:
		m.disputes.WithLabelValues(b.Market, b.Status).Inc()
	case *fsm.FineReceipt:
		if !b.Imposed.IsZero() { // a new fine, not its payment
			m.fines.WithLabelValues(b.Market, m.provider(b.Provider)).Inc()
		}
	}
}

// marketOf returns the market of a receipt as a label.
func marketOf(body any) string {
	switch b := body.(type) {
	case *fsm.SettlementReceipt:
		return b.Market
	case *fsm.ReleaseReceipt:
		return b.Market
	case *fsm.ReadingReceipt:
		return b.Market
	case *fsm.EvidenceReceipt:
		return b.Market
	case *fsm.DisputeReceipt:
		return b.Market
	case *fsm.FineReceipt:
		if !b.Imposed.IsZero() { // a payment can be for several fines
			return b.Market
		}
	case *fsm.NoticeReceipt:
		if market, _, cut := strings.Cut(b.Fact("settlement"), "/"); cut {
			return market
		}
	}
	return noMarket
}

func (m *Market) settled(b *fsm.SettlementReceipt, before *fsm.View) {
	if _, again := before.Oracle().Settlement(b.Market, b.Settlement); again {
		// A paid receivable: its settlement was counted when it was created.
		return
	}
	provider := m.provider(b.Provider)
	m.settlements.WithLabelValues(b.Market, provider).Inc()
	m.settlementsAlias.WithLabelValues(b.Market, provider).Inc()
	m.traded.WithLabelValues(b.Market).Add(float64(b.Delta) / math.Pow10(int(b.Decimals)))
	m.fulfillment.WithLabelValues(b.Market).Observe(float64(max(b.At-b.ToMeasuredAt, 0)))
}

func (m *Market) closed(b *fsm.ReadingReceipt, before *fsm.View) {
	switch b.Status {
	case "baseline":
		accepted := b.At // unless an earlier entry accepted it
		if r, live := before.Oracle().Reading(b.Market, b.Number); live {
			accepted = r.AcceptedAt
		}
		m.quorumTimer(b.Market, before).observe(accepted, b.At)
	case quorumFailed:
		meter, _ := before.Oracle().Meter(b.Meter)
		m.shortfall.WithLabelValues(b.Market, m.provider(meter.Provider)).Inc()
		m.rejected.WithLabelValues(b.Market, b.Status).Inc()
	case "rejected":
		m.rejected.WithLabelValues(b.Market, b.Reason).Inc()
	}
}

// provider returns the label value of a provider. The caller holds the lock.
func (m *Market) provider(name string) string {
	if name == "" || !m.names {
		return Other
	}
	if !m.providers[name] {
		if len(m.providers) >= MaxProviders {
			return Other
		}
		m.providers[name] = true
	}
	return name
}

// known returns the label value of a market. A refused command can name any market, so
// unknown names become "other".
func known(view *fsm.View, market string) string {
	if _, ok := view.Oracle().Market(market); ok {
		return market
	}
	return Other
}

// Float returns an amount as the value of a metric.
func Float(a fsm.Amount) float64 { return float64(a.Hi)*math.Pow(2, 64) + float64(a.Lo) }
