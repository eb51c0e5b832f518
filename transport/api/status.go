package api

import "encoding/json"

// Key is a registered key.
type Key struct {
	Key         string   `json:"key" doc:"key id"`
	PublicKey   string   `json:"public_key"`
	Principal   string   `json:"principal"`
	DisplayName string   `json:"display_name,omitempty" doc:"name for people, beside the id" example:"Green Credit Union"`
	Role        string   `json:"role"`
	Scopes      []string `json:"scopes"`
	From        Uint64   `json:"from" doc:"height from which the key is valid"`
	Until       *Uint64  `json:"until,omitempty" doc:"height at which the key expires or was revoked; absent if none is set"`
	Live        bool     `json:"live"`
}

// Keys is a list of keys.
type Keys struct {
	Page
	Keys []Key `json:"keys"`
}

// Lane is one of the independent nonce sequences of a key.
type Lane struct {
	Lane      string `json:"lane" doc:"0 to 15, or m/<meter>"`
	LastNonce Uint64 `json:"last_nonce" doc:"the next nonce must be greater"`
}

// Lanes is a list of the lanes that a key has used.
type Lanes struct {
	Page
	Key   string `json:"key"`
	Lanes []Lane `json:"lanes"`
}

// Node is a member of the committee.
type Node struct {
	Node        string          `json:"node"`
	DisplayName string          `json:"display_name,omitempty" doc:"name for people, beside the id" example:"Green Credit Union"`
	Seat        uint8           `json:"seat" doc:"the node's place in the committee: its number in clock statements and cosignatures, which is never reused"`
	Standing    string          `json:"standing" enum:"joining,active,retired" doc:"only active nodes vote and cosign"`
	Removed     bool            `json:"removed,omitempty" doc:"it is retired, and no other node took its place"`
	NodeKey     string          `json:"node_key"`
	CosignerKey string          `json:"cosigner_key"`
	APIAddress  string          `json:"api_address"`
	PeerAddress string          `json:"peer_address"`
	This        bool            `json:"this,omitempty" doc:"whether this is the responding node"`
	Leader      bool            `json:"leader,omitempty"`
	Pins        json.RawMessage `json:"pins,omitempty" doc:"pins of the responding node's TLS key, as a DSSE envelope signed by its node key"`
}

// Nodes is the committee.
type Nodes struct {
	Facts
	Cluster   string `json:"cluster"`
	Cosigners uint32 `json:"cosigners" doc:"k: how many nodes must cosign a checkpoint"`
	Faulty    uint32 `json:"faulty" doc:"f: how many nodes can be malicious without two conflicting histories becoming final"`
	Nodes     []Node `json:"nodes"`
}

// Status is the state of the answering node.
type Status struct {
	Facts
	Node        string   `json:"node"`
	DisplayName string   `json:"display_name,omitempty" doc:"name for people, beside the id" example:"Green Credit Union"`
	Cluster     string   `json:"cluster"`
	Era         string   `json:"era"`
	Version     string   `json:"version"`
	Rules       Rules    `json:"rules"`
	Role        string   `json:"role" doc:"leader, follower, candidate or stopped"`
	Leader      string   `json:"leader,omitempty" doc:"name of the leader, if known"`
	Ready       bool     `json:"ready"`
	Reasons     []string `json:"reasons" doc:"why the node is not ready"`
	Height      Uint64   `json:"height"`
	Epoch       Uint64   `json:"epoch"`
	Now         int64    `json:"now" doc:"replicated time, unix ms"`
	BlockMs     int64    `json:"block_ms" doc:"time from one height to the next while the cluster runs"`
	TreeSize    Uint64   `json:"tree_size" doc:"number of journal leaves on this node"`
	FinalSize   Uint64   `json:"final_size" doc:"number of leaves covered by a checkpoint that k nodes cosigned"`
	Cosigners   []string `json:"cosigners" doc:"the nodes that cosigned that checkpoint"`
	Lag         Uint64   `json:"lag" doc:"log entries that are committed but not yet applied on this node"`
	Alarms      []string `json:"alarms" doc:"active alarms; see runbooks/alarms.md"`
	Peers       []Peer   `json:"peers"`

	Nodes           int   `json:"nodes" doc:"active nodes of the committee"`
	CosignersNeeded int   `json:"cosigners_needed" doc:"k: how many nodes must run for commands to be accepted, and must cosign a checkpoint"`
	CheckpointAt    int64 `json:"checkpoint_at" doc:"time of the newest cosignature on the newest checkpoint, unix ms by the cosigner's clock; 0 if there is none"`
	Clock           int64 `json:"clock" doc:"the clock of this machine, unix ms"`
	StartedAt       int64 `json:"started_at" doc:"start of this process, unix ms by the clock of this machine"`
	Disk            *Disk `json:"disk,omitempty" doc:"file system of the data directory; absent if the operating system does not provide the numbers"`

	PeerLinks    map[string]map[string]bool `json:"peer_links,omitempty" doc:"for each peer, whether its calls reach each other node; older releases report nothing"`
	SignsNothing bool                       `json:"signs_nothing,omitempty" doc:"the node has found an error in its ledger, and cosigns nothing"`
	Incomplete   bool                       `json:"incomplete,omitempty" doc:"the node's journal has a gap, or a part that cannot be read"`
	VotesOnly    bool                       `json:"votes_only,omitempty" doc:"the node votes and cosigns, and only its incomplete journal keeps it from being ready"`
}

// Rules are the rules that the committee follows, by number, and those that follow.
type Rules struct {
	Active      uint32     `json:"active" doc:"the active protocol version"`
	Next        *NextRules `json:"next,omitempty" doc:"the protocol version that the admins have decided to activate"`
	Known       uint32     `json:"known" doc:"the latest protocol version that this node supports"`
	NextRelease string     `json:"next_release,omitempty" doc:"the first release with the next protocol version, if this node supports it"`
}

// NextRules are rules that become active soon.
type NextRules struct {
	Rules      uint32 `json:"rules"`
	Release    string `json:"release" doc:"the first release that knows them"`
	FromHeight Uint64 `json:"from_height" doc:"they become active at this height or later, once enough nodes know them"`
}

// Disk is the space on the file system of the data directory.
type Disk struct {
	FileSystem string `json:"file_system"`
	Free       Uint64 `json:"free" doc:"bytes"`
	Total      Uint64 `json:"total" doc:"bytes"`
}

// Peer is the status that another node last reported to the answering node.
type Peer struct {
	Node      string `json:"node"`
	Seen      bool   `json:"seen" doc:"whether the other node has ever responded"`
	AgoMs     int64  `json:"ago_ms" doc:"age of the report"`
	Reached   bool   `json:"reached" doc:"whether the report is so new that the other node counts as running"`
	Role      string `json:"role"`
	Index     Uint64 `json:"index" doc:"the last log entry that the other node has applied"`
	FinalSize Uint64 `json:"final_size"`

	Version      string `json:"version"`
	KnownRules   uint32 `json:"known_rules" doc:"the latest protocol version that it supports"`
	NextRelease  string `json:"next_release,omitempty" doc:"the first release with the next protocol version, if that node supports it"`
	ClockErrorMs int64  `json:"clock_error_ms" doc:"its clock minus the committee's time"`
	DiskFree     Uint64 `json:"disk_free" doc:"bytes free for its data; 0 if unknown"`

	NotReady      bool   `json:"not_ready,omitempty" doc:"it reports that it is not ready; older releases report nothing"`
	Behind        bool   `json:"behind,omitempty" doc:"its lag is a reason for that"`
	Lag           Uint64 `json:"lag,omitempty" doc:"committed log entries that it has not applied yet"`
	TreeSize      Uint64 `json:"tree_size,omitempty" doc:"number of journal leaves in its state"`
	MissingLeaves Uint64 `json:"missing_leaves,omitempty" doc:"those of them that it still has to fetch from other nodes"`

	Leader       string `json:"leader,omitempty" doc:"the leader that it follows"`
	SignsNothing bool   `json:"signs_nothing,omitempty" doc:"it has found an error in its ledger, and cosigns nothing"`
	Incomplete   bool   `json:"incomplete,omitempty" doc:"its journal has a gap, or a part that cannot be read"`
	VotesOnly    bool   `json:"votes_only,omitempty" doc:"it votes and cosigns, and only its incomplete journal keeps it from being ready"`
}

// Digest is a hash of the replicated state.
type Digest struct {
	Index  Uint64 `json:"index" doc:"the last log entry that the state reflects"`
	Digest string `json:"digest" doc:"SHA-256 of the state image"`
}

// Receipt is a journal leaf that states one outcome.
type Receipt struct {
	Leaf  Uint64          `json:"leaf"`
	Kind  string          `json:"kind,omitempty"`
	Final bool            `json:"final" doc:"whether a cosigned checkpoint covers the leaf, so that a proof exists"`
	Body  json.RawMessage `json:"body,omitempty"`
}

// OneReceipt is the answer about a single receipt.
type OneReceipt struct {
	Receipt
	Index      Uint64 `json:"index" doc:"the last log entry that the response reflects"`
	Checkpoint Uint64 `json:"checkpoint" doc:"size of the newest cosigned checkpoint"`
	Proof      string `json:"proof,omitempty" doc:"path of the proof file, if the receipt is final"`

	Happened *Happening `json:"happened,omitempty" doc:"what the receipt states; absent for other leaves"`
}
