package api

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Headers with which a client follows the committee.
const (
	// HeaderPolicyChanges is in every response. It has the number of changes of the committee in this era that the
	// node's policy chain proves. A client that has verified fewer requests the chain.
	HeaderPolicyChanges = "Tallyvault-Policy-Changes"
	// HeaderFollow, with the value [FollowCommittee] in a request for events, ends the stream when that number rises.
	HeaderFollow    = "Tallyvault-Follow"
	FollowCommittee = "committee"
)

// PolicyChain contains everything needed to verify evidence, starting from the genesis
// hash.
type PolicyChain struct {
	Facts
	Genesis json.RawMessage `json:"genesis" doc:"the signed genesis envelope, as a DSSE document"`
	Hash    string          `json:"genesis_hash" doc:"SHA-256 of the genesis payload"`
	Changes []PolicyChange  `json:"changes" doc:"every change of the committee in this era, oldest first; this list is not signed, the chain is"`
	Chain   string          `json:"chain" doc:"proof of the effective changes that a checkpoint covers, in the format tallyvault-policy-chain v1"`
	Policy  string          `json:"policy" doc:"the newest policy of the chain, as text"`
	// The chain cannot prove the witnesses: the nodes against which they protect could leave them out.
	Witnesses     string `json:"witnesses,omitempty" doc:"the outside witnesses that the committee requires, as a policy without a log; only Ed25519 keys, and as many as every receipt has. This is not signed, so keep a copy of your own"`
	WitnessesFrom Uint64 `json:"witnesses_from,omitempty" doc:"the size of the journal from which on they are required"`
	AllWitnesses  string `json:"all_witnesses,omitempty" doc:"like witnesses, with those that have ML-DSA-44 keys; absent if there are none"`
}

// Outside returns the outside witnesses with Ed25519 keys that the node names as required. It has none if the committee
// requires none.
func (c PolicyChain) Outside() (proof.PolicyFile, error) { return parseWitnesses(c.Witnesses) }

// AllOutside is like Outside, with the witnesses that have ML-DSA-44 keys.
func (c PolicyChain) AllOutside() (proof.PolicyFile, error) {
	return parseWitnesses(cmp.Or(c.AllWitnesses, c.Witnesses))
}

func parseWitnesses(text string) (proof.PolicyFile, error) {
	if text == "" {
		return proof.PolicyFile{Quorum: proof.NoQuorum}, nil
	}
	return proof.ParseWitnesses([]byte(text))
}

// PolicyChange is a change of the committee and its status.
type PolicyChange struct {
	Change   Uint64  `json:"change" doc:"number of the change, from 1"`
	Old      string  `json:"old" doc:"the nodes that leave, separated by commas"`
	New      string  `json:"new" doc:"the nodes that join, separated by commas"`
	Standing string  `json:"standing" enum:"pending,effective,cancelled,superseded"`
	Decided  Uint64  `json:"decided" doc:"leaf of the receipt that records the decision"`
	Ended    *Uint64 `json:"ended,omitempty" doc:"leaf of the receipt that ended the pending state. If the change took effect, the new policy applies to checkpoints that include this leaf"`
}

// History verifies the chain, starting from a genesis.
func (c PolicyChain) History(g *genesis.Signed) (*proof.History, error) {
	steps, err := proof.ParseChain([]byte(c.Chain))
	if err != nil {
		return nil, err
	}
	return g.VerifyChain(steps)
}

// NodeKeys returns the node key of a member of the committee.
type NodeKeys func(node string) ([32]byte, bool)

// KeysOf returns the node keys that a genesis names.
func KeysOf(g *genesis.Signed) NodeKeys {
	return func(node string) ([32]byte, bool) {
		n, ok := g.NodeNamed(node)
		return n.NodeKey, ok
	}
}

// UnknownNodeError reports pins of a node that is not in the known committee.
type UnknownNodeError struct{ Node string }

func (e *UnknownNodeError) Error() string {
	return fmt.Sprintf("the pins are for node %q, which is not in the known committee", e.Node)
}
