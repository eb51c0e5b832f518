package proof

// Deprecated: use [PolicyVersion].
type Term = PolicyVersion

// Deprecated: use [History.Versions].
func (h *History) Terms() []PolicyVersion { return h.Versions() }

// Deprecated: use [NewCosignature].
func MadeBy(name string, pub [32]byte, unixSeconds uint64, sig [64]byte) Cosignature {
	return NewCosignature(name, pub, unixSeconds, sig)
}
