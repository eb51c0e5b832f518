package claim

import "github.com/tallyvault/tallyvault/fsm"

// Books keep the values that [Add] changes. The first call for a key returns a zero value.
type Books interface {
	// Sums returns those of a meter, or of its market if meter is "".
	Sums(n Name, market, meter string) *Sums
	Terms(market string, settlement uint64) *Terms
	Waiting(meter string) *Waiting
	Mistake(market string, dispute uint64) *Mistake
	// Cite records that the proof of a claim needs a leaf.
	Cite(n Name, leaf uint64)
	// CiteMore is Cite for a leaf that the verifiers of older releases would refuse or misread.
	CiteMore(n Name, leaf uint64)
}

// A Mistake is a row of a correction that contradicts its settlement. It is in no claim.
type Mistake struct {
	Leaf    uint64 // of the receipt that opened it; 0 if the row is no mistake
	Dropped bool
}

// Memory is the [Books] of an offline verifier. It records no citations. The zero value is empty.
type Memory struct {
	markets, meters map[Name]*map[string]*Sums
	terms           map[string]*Terms
	waiting         map[string]*Waiting
	mistakes        map[string]*Mistake
}

// entry returns the value for a key, and adds a zero value if there is none.
func entry[K comparable, V any](values *map[K]*V, key K) *V {
	if *values == nil {
		*values = map[K]*V{}
	}
	if (*values)[key] == nil {
		(*values)[key] = new(V)
	}
	return (*values)[key]
}

// Markets returns the sums of a claim by market.
func (m *Memory) Markets(n Name) map[string]*Sums { return *entry(&m.markets, n) }

// Sums implements [Books].
func (m *Memory) Sums(n Name, market, meter string) *Sums {
	if meter == "" {
		return entry(entry(&m.markets, n), market)
	}
	return entry(entry(&m.meters, n), meter)
}

// Terms implements [Books].
func (m *Memory) Terms(market string, settlement uint64) *Terms {
	return entry(&m.terms, fsm.NumberKey(market, settlement))
}

// Waiting implements [Books].
func (m *Memory) Waiting(meter string) *Waiting { return entry(&m.waiting, meter) }

// Mistake implements [Books].
func (m *Memory) Mistake(market string, dispute uint64) *Mistake {
	return entry(&m.mistakes, fsm.NumberKey(market, dispute))
}

// Cite implements [Books].
func (*Memory) Cite(Name, uint64) {}

// CiteMore implements [Books].
func (*Memory) CiteMore(Name, uint64) {}
