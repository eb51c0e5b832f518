package fsm

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/oracle"
)

// Limits of a command's times and nonces.
const (
	MaxSingleTTLMs    = 24 * 3_600_000
	MaxThresholdTTLMs = 30 * 24 * 3_600_000
	// MaxNonceGap bounds how far a nonce may be above the lane's last one.
	MaxNonceGap = 1 << 20
	// NumberedLanes is the number of lanes that every key has besides those of meters.
	NumberedLanes = 16
	// maxAheadMs bounds how far issued_at may be ahead of replicated time.
	maxAheadMs = 300_000
)

// meterLane begins the lane of a meter: "m/<meter>".
const meterLane = "m/"

// verifySigners checks all signatures of a command and returns their keys, all of them
// live. Several keys may belong to one principal; admitThreshold checks that.
func (s *state) verifySigners(c *Command) ([]*Key, *Refusal) {
	if c.refused != nil {
		return nil, c.refused
	}
	keys := make([]*Key, len(c.Sigs))
	for i, id := range c.KeyIDs {
		key, known := s.keys.Get(string(id[:]))
		if !known {
			return nil, refuse(UnknownKey, Field{"key", id.String()})
		}
		keys[i] = key
	}
	if h := c.Header(); h != nil && h.Signer != nil && *h.Signer != c.KeyIDs[0] {
		return nil, refuse(SignatureInvalid, Field{"key", c.KeyIDs[0].String()}, Field{"reason", "other_signer"})
	}
	for i := range keys {
		if !c.verified(i, keys[i]) {
			return nil, refuse(SignatureInvalid, Field{"key", keys[i].ID.String()})
		}
	}
	for _, key := range keys {
		if !key.LiveAt(s.clock.height) {
			return nil, refuse(KeyRevoked, Field{"key", key.ID.String()}, number("height", s.clock.height), number("until", key.Until))
		}
	}
	return keys, nil
}

// checkClusterAndTime checks that a command is for this cluster and era, and that it
// has not expired.
func (s *state) checkClusterAndTime(cluster [16]byte, era string, issuedAt, expiresAt, maxTTL int64) *Refusal {
	if cluster != s.genesis.Cluster {
		return refuse(WrongCluster, Field{"cluster", s.genesis.ClusterID()})
	}
	if era != s.era() {
		return refuse(WrongEra, Field{"era", s.era()})
	}
	if s.clock.now > expiresAt {
		return refuse(Expired, millis("expires_at", expiresAt), millis("now", s.clock.now))
	}
	if issuedAt <= 0 || expiresAt < issuedAt || expiresAt-issuedAt > maxTTL {
		return refuse(Expired, Field{"reason", "time_to_live"}, millis("max_ms", maxTTL))
	}
	return nil
}

// checkScope checks that a key has the scope that the command needs.
func (c *Command) checkScope(key *Key) *Refusal {
	if scope := commandOf(c.Type).scope; !key.Has(scope) {
		return refuse(Unauthorized, Field{"key", key.ID.String()}, Field{"role", key.Role}, Field{"scope", scope})
	}
	return nil
}

// checkLane checks that the key has the lane.
func (s *state) checkLane(key *Key, lane string) *Refusal {
	if meter, ok := strings.CutPrefix(lane, meterLane); ok {
		// The answer is the same for unknown meters, or any key could find out which exist.
		if m, known := s.oracle.Meter(meter); !known || m.Provider != key.Principal {
			return refuse(MeterMismatch, Field{"reason", oracle.ReasonNotOwnMeter}, Field{"meter", clip(meter)})
		}
		return nil
	}
	n, err := strconv.ParseUint(lane, 10, 8)
	if err != nil || n >= NumberedLanes || strconv.FormatUint(n, 10) != lane {
		return notFound("lane", lane)
	}
	return nil
}

// checkNonce checks that the nonce is above the lane's last one, by MaxNonceGap at
// most.
func (s *state) checkNonce(key *Key, h *Header) *Refusal {
	last, _ := s.lanes.Get(laneKey(key.ID, h.Lane))
	if h.Nonce <= last {
		return refuse(NonceReplay, Field{"lane", h.Lane}, number("nonce", h.Nonce), number("last_nonce", last))
	}
	if h.Nonce-last > MaxNonceGap {
		return refuse(LimitExceeded, Field{"limit", "nonce_gap"}, number("max", MaxNonceGap), number("last_nonce", last))
	}
	return nil
}

// admitSingle makes all checks of a single-signature command that come before its nonce
// is consumed. It returns the signing key.
func (s *state) admitSingle(c *Command) (*Key, *Refusal) {
	keys, refusal := s.verifySigners(c)
	if refusal != nil {
		return nil, refusal
	}
	h, key := c.Header(), keys[0]
	if refusal := s.checkClusterAndTime(h.Cluster, h.Era, h.IssuedAt, h.ExpiresAt, MaxSingleTTLMs); refusal != nil {
		return nil, refusal
	}
	if refusal := c.checkScope(key); refusal != nil {
		return nil, refusal
	}
	// The rule of readings reports by how much the author's clock is wrong. It consumes
	// the nonce, so that the author can continue with the next one.
	if c.Type != TypeSubmitReading && c.Type != TypeSubmitReadings && h.IssuedAt > s.clock.now+maxAheadMs {
		return nil, refuse(TimestampSkew, millis("now", s.clock.now), millis("issued_at", h.IssuedAt))
	}
	if refusal := s.checkLane(key, h.Lane); refusal != nil {
		return nil, refusal
	}
	return key, s.checkNonce(key, h)
}

// admitThreshold makes all checks of a threshold command that come before its own rule.
// It returns the names of the distinct principals that signed.
func (s *state) admitThreshold(c *Command) ([]string, *Refusal) {
	keys, refusal := s.verifySigners(c)
	if refusal != nil {
		return nil, refusal
	}
	if refusal := s.checkOpen(c); refusal != nil {
		return nil, refusal
	}
	var names []string
	for _, key := range keys {
		if refusal := c.checkScope(key); refusal != nil {
			return nil, refusal
		}
		if !slices.Contains(names, key.Principal) {
			names = append(names, key.Principal)
		}
	}
	return names, s.checkSigners(len(names))
}

// checkOpen checks that a threshold command is for this cluster and era, is valid now, and was
// not decided before.
func (s *state) checkOpen(c *Command) *Refusal {
	h := c.ThresholdHeader()
	if refusal := s.checkClusterAndTime(h.Cluster, h.Era, h.IssuedAt, h.ExpiresAt, MaxThresholdTTLMs); refusal != nil {
		return refusal
	}
	if h.IssuedAt > s.clock.now+maxAheadMs {
		return refuse(TimestampSkew, millis("now", s.clock.now), millis("issued_at", h.IssuedAt))
	}
	if _, spent := s.spent.Get(string(c.id[:])); spent {
		return refuse(NonceReplay, Field{"reason", "judged"})
	}
	if h.IssuedAt < s.admin.LoweredAt {
		return refuse(Expired, Field{"reason", reasonThresholdChanged}, millis("issued_at", h.IssuedAt), millis("changed_at", s.admin.LoweredAt))
	}
	return nil
}

// check makes all checks that consume nothing. The leader runs them before it logs a
// command.
func (s *state) check(c *Command) *Refusal {
	if refusal := cmp.Or(c.refused, s.checkCommandRules(c)); refusal != nil {
		return refusal
	}
	if c.Header() != nil {
		_, refusal := s.admitSingle(c)
		return refusal
	}
	_, refusal := s.admitThreshold(c)
	return refusal
}

// checkRule makes those checks of a command's own rule that the leader can make before it
// logs the command, because they cost little and their result does not depend on the
// commands just before it. The rule makes them again.
//
// A refusal here does not use the nonce, so anybody who kept the command can send it
// again until it expires. Therefore only readings and attestations are checked against
// the state: their authors lose nothing if they count after all. Of commands that move
// money, only the text is checked, which no later state makes valid.
func (s *state) checkRule(c *Command) *Refusal {
	switch b := c.body.(type) {
	case *SubmitReading:
		if refusal := checkReadingLane(b.Lane, b.Meter); refusal != nil {
			return refusal
		}
		return fromOracle(s.oracle.CheckSource(s.signer(c), b.reading()))
	case *SubmitReadings:
		return s.checkSources(s.signer(c), b)
	case *Attest:
		return fromOracle(s.oracle.CheckAttestation(s.signer(c), b.attestation()))
	}
	if wrong := CheckWords(c.body); wrong != nil {
		return wrong.refusal()
	}
	switch b := c.body.(type) {
	case *Propose:
		_, refusal := b.Body()
		return refusal
	case *Amend:
		_, refusal := b.Body()
		return refusal
	case *Withdraw:
		return checkPayee(b.Payee)
	case *Dispute, *Agree, *Resolve, *Veto, *Pause:
		_, refusal := checkRows(b)
		return cmp.Or(refusal, checkTexts(b))
	}
	return nil
}

// signer returns the principal that signed a single-signature command.
func (s *state) signer(c *Command) string {
	key, _ := s.keys.Get(string(c.KeyIDs[0][:]))
	return key.Principal
}

// checkReadingLane checks that a reading uses a numbered lane or the lane of its own
// meter.
func checkReadingLane(lane, meter string) *Refusal {
	if named, ok := strings.CutPrefix(lane, meterLane); ok && named != meter {
		return refuse(MeterMismatch, Field{"reason", "other_lane"}, Field{"meter", clip(meter)}, Field{"lane", lane})
	}
	return nil
}

func oracleClock(s *state) oracle.Clock {
	c := oracle.Clock{Now: s.clock.now, Height: s.clock.height, Epoch: s.epoch(), Recovered: s.recovered}
	if s.heldUntil > 0 && s.rules.number >= rules2 {
		c.Recovered = max(c.Height, 1)
	}
	return c
}

// An Approval is the value of one signature on a threshold command.
type Approval struct {
	Principal string   // that signed, if the signature counts
	Refusal   *Refusal // why it does not count
}

// Approvals checks a threshold command of which signatures may still be missing. It returns the value
// of each signature. The refusal is for a command that no further signature can help.
func (v *View) Approvals(c *Command) ([]Approval, *Refusal) {
	switch {
	case c.refused != nil:
		return nil, c.refused
	case c.ThresholdHeader() == nil:
		return nil, refuse(InvalidTransition, Field{"reason", ReasonOneSignature}, Field{"command", c.Name()})
	}
	if refusal := cmp.Or(v.state.checkOpen(c), v.state.checkRule(c)); refusal != nil {
		return nil, refusal
	}
	approvals := make([]Approval, len(c.Sigs))
	for i := range approvals {
		alone := *c
		alone.KeyIDs, alone.Sigs, alone.checks = c.KeyIDs[i:i+1], c.Sigs[i:i+1], c.checks[i:i+1]
		keys, refusal := v.state.verifySigners(&alone)
		if refusal == nil {
			refusal = c.checkScope(keys[0])
		}
		if approvals[i].Refusal = refusal; refusal == nil {
			approvals[i].Principal = keys[0].Principal
		}
	}
	return approvals, nil
}
