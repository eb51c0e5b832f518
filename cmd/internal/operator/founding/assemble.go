package founding

import (
	"fmt"
	"io"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// Plan contains the decisions that people make about a new cluster.
type Plan struct {
	Name string
	// Preset is the result of genesis.Preset with the changes from the flags.
	Preset         genesis.Genesis
	Nodes          []genesis.Node
	Principals     []genesis.Principal
	OracleWeights  []genesis.OracleWeight
	AdminThreshold uint32
	// Faulty is the number of nodes that may lie. Nil means the most that the committee tolerates.
	Faulty *uint32
}

// DefaultThreshold returns the proposed number of admins who must sign: two if there are at
// least three, so that one of them can be away, and otherwise one.
func DefaultThreshold(principals []genesis.Principal) uint32 {
	admins := 0
	for _, p := range principals {
		if p.Role == genesis.RoleAdmin {
			admins++
		}
	}
	if admins >= 3 {
		return 2
	}
	return 1
}

// Assemble returns an unsigned genesis. It creates the log key, encrypts it for every node and
// keeps no copy. The genesis has passed [CheckRules].
func Assemble(p Plan, now time.Time, random io.Reader) (*genesis.Signed, error) {
	if len(p.Nodes) == 0 {
		return nil, fmt.Errorf("a genesis needs nodes: pass the node.json of each one")
	}
	g := p.Preset
	g.Name, g.CreatedAt = p.Name, now.UnixMilli()
	g.AdminThreshold = p.AdminThreshold
	g.Nodes, g.Principals, g.OracleWeights = p.Nodes, p.Principals, p.OracleWeights
	g.Faulty = genesis.DefaultFaulty(len(p.Nodes))
	if p.Faulty != nil {
		g.Faulty = *p.Faulty
	}
	if g.AdminThreshold > envelope.MaxSignatures {
		return nil, fmt.Errorf("a command holds at most %d signatures, so %d admins could never sign one: choose a lower admin threshold", envelope.MaxSignatures, g.AdminThreshold)
	}
	s, err := genesis.Assemble(random, g)
	if err != nil {
		return nil, err
	}
	if size := len(s.Envelope.Payload); size > envelope.MaxPayload {
		return nil, fmt.Errorf("it would have %d bytes, and at most %d are allowed: name fewer principals, and register the others after the bootstrap", size, envelope.MaxPayload)
	}
	return s, CheckRules(s)
}

// CheckRules builds the initial state of the cluster. This applies the rules for markets and
// weights, which the genesis format does not check.
func CheckRules(s *genesis.Signed) error {
	_, err := fsm.New(s)
	return err
}
