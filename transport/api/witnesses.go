package api

// Witnesses describes the witnesses outside the committee, as one node sees them.
type Witnesses struct {
	Facts
	Node      string       `json:"node" doc:"the responding node"`
	LogKey    string       `json:"log_key" doc:"verifier key (vkey) of this cluster's journal, which the operator of a witness needs; its name is the origin"`
	Required  int          `json:"required" doc:"how many witnesses must cosign a checkpoint before nodes serve receipts under it"`
	FinalSize Uint64       `json:"final_size" doc:"leaves under the newest final checkpoint"`
	Witnesses []Witness    `json:"witnesses"`
	AsWitness *WitnessRole `json:"as_witness,omitempty" doc:"present if this node is a witness for other logs"`
}

// Witness is one outside witness.
type Witness struct {
	Name    string `json:"name" doc:"the name in its key"`
	Key     string `json:"key" doc:"its verifier key (vkey)"`
	URL     string `json:"url"`
	Size    Uint64 `json:"size" doc:"leaves under the newest checkpoint that it has cosigned, as far as this node knows"`
	At      int64  `json:"at,omitempty" doc:"when it did, unix ms"`
	Failure string `json:"failure,omitempty" doc:"why the last attempt of this node failed, unless any node has had success since"`
	EveryMs int64  `json:"every_ms,omitempty" doc:"least time between two checkpoints that this node sends to it"`
	Asks    bool   `json:"asks,omitempty" doc:"this node received its latest cosignature, and keeps polling it for the committee"`
}

// WitnessRole describes a node as a witness for other logs.
type WitnessRole struct {
	Key      string         `json:"key" doc:"the verifier key (vkey) with which it cosigns"`
	URL      string         `json:"url" doc:"the address that /add-checkpoint follows"`
	Logs     []WitnessedLog `json:"logs"`
	MLDSAKey string         `json:"ml_dsa_key,omitempty" doc:"its verifier key for ML-DSA-44, if it also cosigns with one"`
}

// WitnessedLog is another log that a node witnesses.
type WitnessedLog struct {
	Origin string `json:"origin"`
	Size   Uint64 `json:"size" doc:"leaves under the newest checkpoint that the node has cosigned"`
}
