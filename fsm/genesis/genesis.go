package genesis

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// PayloadType is the payload type of a genesis file.
const PayloadType = "application/vnd.tallyvault.genesis.v1+json"

// Genesis is the payload of a genesis file: the whole initial state of a cluster.
type Genesis struct {
	// Name is the committee's name for its cluster. It need not be unique.
	Name string `json:"name"`
	// Profile is demo, trial, production or custom; it bounds the windows below.
	Profile string `json:"profile"`
	// CreatedAt is the start of replicated time, in unix ms.
	CreatedAt int64 `json:"created_at"`
	// BlockMs is the length of a block interval. The height counts these intervals.
	BlockMs uint32 `json:"block_ms"`
	// AllowanceMs bounds how far a leader's clock may move time ahead.
	AllowanceMs uint32 `json:"allowance_ms"`
	// EpochBlocks is the length of an epoch in heights.
	EpochBlocks uint64 `json:"epoch_blocks"`
	// AdminThreshold is the number of distinct admins that must sign a threshold
	// command.
	AdminThreshold uint32 `json:"admin_threshold"`
	// Faulty (f) is the number of nodes that may lie. Cosigners (k) follows from it.
	Faulty    uint32 `json:"faulty"`
	Cosigners uint32 `json:"cosigners"`

	Nodes         []Node         `json:"nodes"`
	Principals    []Principal    `json:"principals"`
	Markets       []Market       `json:"markets"`
	OracleWeights []OracleWeight `json:"oracle_weights"`

	// Asset is the money; without it, amounts are whole BLOCK.
	Asset Asset `json:"asset,optional"`

	// Treasury and Houses are those of the profile if absent.
	Treasury *Treasury `json:"treasury"`
	Houses   []House   `json:"houses,optional"`
	// ShortTreasuryWindows permits treasury windows under a day in profile production.
	ShortTreasuryWindows bool `json:"short_treasury_windows,optional"`

	// PublicRecords lets anybody read all records without a key.
	PublicRecords bool `json:"public_records,optional"`

	LogKey        [32]byte    `json:"log_key"`
	SealedLogKeys []SealedKey `json:"sealed_log_keys"`
}

// Principal is a person or program that can sign commands from the start, with one key or
// two.
type Principal struct {
	Principal string `json:"principal"`
	Role      string `json:"role"`
	// DisplayName is for people. Only admins can change it later.
	DisplayName string   `json:"display_name,optional"`
	PublicKey   [32]byte `json:"public_key"`
	// Proof is the key's proof of possession, made for a cluster id of zeros.
	Proof    [64]byte `json:"proof"`
	PaperKey PaperKey `json:"paper_key,optional"`
}

// Keys returns the public keys of the principal: the first one, and the one on paper.
func (p Principal) Keys() [][32]byte {
	if p.PaperKey == (PaperKey{}) {
		return [][32]byte{p.PublicKey}
	}
	return [][32]byte{p.PublicKey, p.PaperKey.PublicKey}
}

// OracleWeight is the weight of an oracle's attestations in a market.
type OracleWeight struct {
	Market string `json:"market" form:"id"`
	Oracle string `json:"oracle" form:"id"`
	Weight uint64 `json:"weight" doc:"0 removes the oracle from the market"`
}

// Market has the parameters of a market; package oracle has its rules.
type Market struct {
	Market              string `json:"market" form:"id"`
	Noun                string `json:"noun" doc:"kind of device that is read, such as meter or volume"`
	Unit                string `json:"unit" doc:"unit that the price is for, such as kWh"`
	Asset               string `json:"asset" form:"asset"`
	UnitPrice           uint64 `json:"unit_price" doc:"minor units of the asset for one whole unit"`
	FeeBps              uint32 `json:"fee_bps" doc:"share of the gross amount for the treasury, in 1/10,000"`
	SkewMs              int64  `json:"skew_ms"`
	MaxReadingAgeMs     int64  `json:"max_reading_age_ms"`
	MaxGapMs            int64  `json:"max_gap_ms" doc:"a meter's capacity counts for at most this time between two readings"`
	DeviationPpm        uint32 `json:"deviation_ppm"`
	QuorumThresholdPpm  uint32 `json:"quorum_threshold_ppm" doc:"above 500,000 and at most 1,000,000"`
	ExpiryBlocks        uint64 `json:"expiry_blocks" doc:"heights after which a reading without quorum closes"`
	DisputeWindowBlocks uint64 `json:"dispute_window_blocks"`
	BatchIntervalBlocks uint64 `json:"batch_interval_blocks,optional" doc:"only in mode batch: heights from a settlement's first reading to the settlement"`
	DisputeBond         uint64 `json:"dispute_bond" doc:"smallest bond of a payer or provider who disputes a settlement, in minor units"`
	DisputeEpochs       uint32 `json:"dispute_epochs" doc:"epochs in which a dispute should be decided"`
	SlashingRateBps     uint32 `json:"slashing_rate_bps" doc:"fine for a false reading as a share of the refund, in 1/10,000"`
	MaxPendingPerMeter  uint32 `json:"max_pending_per_meter"`
	MaxLiveReadings     uint32 `json:"max_live_readings"`
	Mode                string `json:"mode" doc:"real_time: each reading is settled when it closes; batch: one settlement covers the readings of an interval" enum:"real_time,batch"`
	Stage               string `json:"stage" doc:"rehearsal: everything runs, no money moves" enum:"rehearsal,live"`
}

// Signed is a parsed genesis file. It may still lack signatures; see CheckSigned.
type Signed struct {
	Genesis
	// Hash is SHA-256 of the payload. Cluster is its first 16 bytes.
	Hash     [32]byte
	Cluster  [16]byte
	Envelope envelope.Envelope

	founding *Signed      // the genesis itself if eras followed, otherwise nil
	eras     []*SignedEra // oldest first; never changed in place
}

// FromEnvelope validates a decoded envelope as genesis.
func FromEnvelope(e envelope.Envelope) (*Signed, error) {
	if e.PayloadType != PayloadType {
		return nil, fmt.Errorf("payload type %q is not a genesis", e.PayloadType)
	}
	s := &Signed{Envelope: e, Hash: sha256.Sum256(e.Payload)}
	copy(s.Cluster[:], s.Hash[:])
	if err := strict.Decode(e.Payload, &s.Genesis); err != nil {
		return nil, fmt.Errorf("genesis: %w", err)
	}
	if err := s.Validate(); err != nil {
		return nil, fmt.Errorf("genesis: %w", err)
	}
	if err := s.Policy().Validate(); err != nil {
		return nil, fmt.Errorf("genesis: %w", err)
	}
	return s, nil
}

// Unsigned makes a genesis file without signatures.
func Unsigned(g Genesis) (*Signed, error) {
	return FromEnvelope(envelope.Envelope{PayloadType: PayloadType, Payload: strict.Encode(g)})
}

// CheckSigned checks that every node has a valid signature and that there are no
// others. In a later era, the new nodes have signed the era file instead.
func (s *Signed) CheckSigned() error {
	if s.founding != nil {
		for _, e := range s.eras {
			if err := e.CheckSigned(); err != nil {
				return fmt.Errorf("era %d: %w", e.Number, err)
			}
		}
		return s.founding.CheckSigned()
	}
	for _, n := range s.Nodes {
		if err := checkSigned(s.Envelope, n.NodeKey); err != nil {
			return fmt.Errorf("genesis is not signed by node %s: %w", n.Name, err)
		}
	}
	if extra := len(s.Envelope.Signatures) - len(s.Nodes); extra > 0 {
		return fmt.Errorf("genesis carries %d signatures beyond its %d nodes", extra, len(s.Nodes))
	}
	return nil
}

// MissingSigners returns the names of the nodes without a valid signature.
func (s *Signed) MissingSigners() []string {
	var names []string
	for _, n := range s.Nodes {
		if checkSigned(s.Envelope, n.NodeKey) != nil {
			names = append(names, n.Name)
		}
	}
	return names
}

// ClusterID returns the cluster's id in hex.
func (s *Signed) ClusterID() string { return hex.EncodeToString(s.Cluster[:]) }

// Origin returns the name of the journal in the checkpoints of this era.
func (s *Signed) Origin() string { return originIn(s.Cluster, s.Era()) }

// NodeNamed finds a node by name.
func (s *Signed) NodeNamed(name string) (Node, bool) {
	for _, n := range s.Nodes {
		if n.Name == name {
			return n, true
		}
	}
	return Node{}, false
}

// NodeIndex finds a node by its node key.
func (s *Signed) NodeIndex(key [32]byte) (int, bool) {
	for i, n := range s.Nodes {
		if n.NodeKey == key {
			return i, true
		}
	}
	return 0, false
}

// CosignerName returns the key name of a node's cosigner in signed notes.
func (s *Signed) CosignerName(n Node) string { return s.ClusterID() + "/" + n.Name }

// Policy returns the policy that verifies checkpoints of this era until the first change
// of the committee: the log key, and k of all nodes.
func (s *Signed) Policy() proof.Policy { return s.PolicyOf(s.Nodes, s.Faulty) }

// PolicyOf returns the policy of a committee of this era with other nodes, of which faulty may
// lie. The origin and the log key stay the same.
func (s *Signed) PolicyOf(nodes []Node, faulty uint32) proof.Policy {
	return policyOf(s.ClusterID(), s.Origin(), s.LogKey, CosignersFor(len(nodes), faulty), nodes)
}

func policyOf(cluster, origin string, logKey [32]byte, k uint32, nodes []Node) proof.Policy {
	p := proof.Policy{Origin: origin, LogKey: logKey, K: int(k)}
	for _, n := range nodes {
		p.Witnesses = append(p.Witnesses, proof.Witness{Name: n.Name, KeyName: cluster + "/" + n.Name, Key: n.CosignerKey, URL: n.APIAddress})
	}
	return p
}
