package e62c18a4

import "github.com/tallyvault/tallyvault/fsm/strict"

// Genesis is the payload of a genesis file.
type Genesis struct {
	Name           string `json:"name"`
	Profile        string `json:"profile"`
	CreatedAt      int64  `json:"created_at"`
	BlockMs        uint32 `json:"block_ms"`
	AllowanceMs    uint32 `json:"allowance_ms"`
	EpochBlocks    uint64 `json:"epoch_blocks"`
	AdminThreshold uint32 `json:"admin_threshold"`
	Faulty         uint32 `json:"faulty"`
	Cosigners      uint32 `json:"cosigners"`

	Nodes         []Node         `json:"nodes"`
	Principals    []Principal    `json:"principals"`
	Markets       []Market       `json:"markets"`
	OracleWeights []OracleWeight `json:"oracle_weights"`

	Treasury             *Treasury `json:"treasury"`
	Houses               []House   `json:"houses,optional"`
	ShortTreasuryWindows bool      `json:"short_treasury_windows,optional"`

	LogKey        [32]byte    `json:"log_key"`
	SealedLogKeys []SealedKey `json:"sealed_log_keys"`
}

// Principal is a person or a program with one key.
type Principal struct {
	Principal string   `json:"principal"`
	Role      string   `json:"role"`
	PublicKey [32]byte `json:"public_key"`
	Proof     [64]byte `json:"proof"`
}

// OracleWeight is the weight of an oracle in a market.
type OracleWeight struct {
	Market string `json:"market"`
	Oracle string `json:"oracle"`
	Weight uint64 `json:"weight"`
}

// Market is the row of a market.
type Market struct {
	Market              string `json:"market"`
	Noun                string `json:"noun"`
	Unit                string `json:"unit"`
	Asset               string `json:"asset"`
	UnitPrice           uint64 `json:"unit_price"`
	FeeBps              uint32 `json:"fee_bps"`
	SkewMs              int64  `json:"skew_ms"`
	MaxReadingAgeMs     int64  `json:"max_reading_age_ms"`
	DeviationPpm        uint32 `json:"deviation_ppm"`
	QuorumThresholdPpm  uint32 `json:"quorum_threshold_ppm"`
	ExpiryBlocks        uint64 `json:"expiry_blocks"`
	DisputeWindowBlocks uint64 `json:"dispute_window_blocks"`
	MaxPendingPerMeter  uint32 `json:"max_pending_per_meter"`
	MaxLiveReadings     uint32 `json:"max_live_readings"`
	Mode                string `json:"mode"`
	Stage               string `json:"stage"`
}

// Node is the payload of a node file, and a node in the genesis.
type Node struct {
	Name        string   `json:"name"`
	NodeKey     [32]byte `json:"node_key"`
	CosignerKey [32]byte `json:"cosigner_key"`
	SealingKey  [32]byte `json:"sealing_key"`
	PeerAddress string   `json:"peer_address"`
	APIAddress  string   `json:"api_address"`
}

// SealedKey is the log key, sealed to one node.
type SealedKey struct {
	Node       string `json:"node"`
	Enc        []byte `json:"enc"`
	Ciphertext []byte `json:"ciphertext"`
}

// Treasury has the rules of the treasury.
type Treasury struct {
	GraceEpochs    uint64        `json:"grace_epochs"`
	EpochCap       strict.Amount `json:"epoch_cap,optional"`
	DestinationCap strict.Amount `json:"destination_cap,optional"`
	FourEyesAbove  strict.Amount `json:"four_eyes_above,optional"`
	Brackets       []Bracket     `json:"brackets"`
}

// Bracket has the least conditions for disbursements from an amount on.
type Bracket struct {
	FromAmount           strict.Amount `json:"from_amount"`
	Quorum               []Floor       `json:"quorum"`
	VoteWindowEpochs     uint64        `json:"vote_window_epochs"`
	TimelockEpochs       uint64        `json:"timelock_epochs"`
	RollbackWindowEpochs uint64        `json:"rollback_window_epochs"`
}

// Floor is the share of a house's weight that must approve, in millionths.
type Floor struct {
	House string `json:"house"`
	Ppm   uint32 `json:"ppm"`
}

// House is a table of voters.
type House struct {
	House   string   `json:"house"`
	Members []Member `json:"members"`
}

// Member is a voter in a house.
type Member struct {
	Principal string `json:"principal"`
	Weight    uint64 `json:"weight"`
}
