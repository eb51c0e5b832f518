package signature

import (
	"io"

	"github.com/oasisprotocol/curve25519-voi/curve"
	"github.com/oasisprotocol/curve25519-voi/curve/scalar"
)

// Batch verifies many signatures together. It accepts exactly the signatures that
// Verify accepts.
type Batch struct {
	claims  []claim // signatures that could be decoded
	indexes []int   // for each claim, the index of its signature
	count   int
}

// NewBatch returns a batch with room for n signatures.
func NewBatch(n int) *Batch {
	return &Batch{claims: make([]claim, 0, n), indexes: make([]int, 0, n)}
}

// Add adds one signature to the batch.
func (b *Batch) Add(k *PublicKey, message []byte, sig *[Size]byte) {
	if c, ok := open(k, message, sig); ok {
		b.claims = append(b.claims, c)
		b.indexes = append(b.indexes, b.count)
	}
	b.count++
}

// Verify returns one result for each signature in the order of Add. The random bytes
// are the factors of the linear combination. They change a result only with a
// probability of 2^-128.
func (b *Batch) Verify(random io.Reader) []bool {
	valid := make([]bool, b.count)
	together := len(b.claims) > 1 && b.combined(random)
	for i := range b.claims {
		valid[b.indexes[i]] = together || b.claims[i].holds()
	}
	return valid
}

// blindSize is the length of a random factor in bytes.
const blindSize = 16

// combined verifies a random combination of all claims.
func (b *Batch) combined(random io.Reader) bool {
	blinds := make([]byte, blindSize*len(b.claims))
	if _, err := io.ReadFull(random, blinds); err != nil {
		return false // Verify then checks each claim separately
	}
	factors := make([]scalar.Scalar, 1+len(b.claims)) // of B, then of each R
	scalars := make([]*scalar.Scalar, len(factors))
	points := make([]*curve.EdwardsPoint, len(factors))
	scalars[0], points[0] = &factors[0], curve.ED25519_BASEPOINT_POINT
	keys := newKeySum()
	var product scalar.Scalar
	for i := range b.claims {
		c, z := &b.claims[i], &factors[1+i]
		var bits [scalar.ScalarSize]byte
		copy(bits[:blindSize], blinds[blindSize*i:])
		if _, err := z.SetBits(bits[:]); err != nil {
			return false
		}
		scalars[1+i], points[1+i] = z, &c.r
		factors[0].Add(&factors[0], product.Mul(z, &c.s))
		keys.add(c.key, product.Mul(z, &c.k))
	}
	factors[0].Neg(&factors[0])
	for _, sum := range keys.scalars {
		sum.Neg(sum) // the table has the multiples of -A
	}
	var off curve.EdwardsPoint
	return off.ExpandedMultiscalarMulVartime(keys.scalars, keys.points, scalars, points).IsSmallOrder()
}

// keySum adds up the factors of each distinct key.
type keySum struct {
	indexes map[*PublicKey]int
	last    *PublicKey
	at      int // the index of last
	scalars []*scalar.Scalar
	points  []*curve.ExpandedEdwardsPoint
}

func newKeySum() *keySum { return &keySum{indexes: make(map[*PublicKey]int)} }

// add adds a factor to the sum of a key. Neighbouring signatures usually have the same
// key.
func (s *keySum) add(key *PublicKey, factor *scalar.Scalar) {
	if key != s.last {
		s.last, s.at = key, s.index(key)
	}
	sum := s.scalars[s.at]
	sum.Add(sum, factor)
}

// index returns the position of a key's sum, which it creates if needed.
func (s *keySum) index(key *PublicKey) int {
	at, known := s.indexes[key]
	if !known {
		at = len(s.scalars)
		s.indexes[key] = at
		s.scalars = append(s.scalars, scalar.New())
		s.points = append(s.points, key.minus)
	}
	return at
}
