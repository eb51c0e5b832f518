package genesis

// Deprecated: use [Quorum].
type Floor = Quorum

// Deprecated: use [SignedNode].
type NodeStatement = SignedNode

// Deprecated: use [ReadSignedNode].
func ReadNodeStatement(file []byte) (SignedNode, Node, error) { return ReadSignedNode(file) }

// Deprecated: use [House.CheckVoters].
func (h House) Voters(role func(principal string) string) (string, bool) { return h.CheckVoters(role) }

// Deprecated: use [Genesis.MinDisputeWindow].
func (g *Genesis) LeastDisputeWindow() uint64 { return g.MinDisputeWindow() }

// Deprecated: use [Genesis.MinTreasuryWindow].
func (g *Genesis) LeastTreasuryWindow() uint64 { return g.MinTreasuryWindow() }

// Deprecated: use [Signed.MissingSigners].
func (s *Signed) Missing() []string { return s.MissingSigners() }

// Deprecated: use [Signed.Summary].
func (s *Signed) Words() string { return s.Summary() }
