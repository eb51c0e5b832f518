package claimproof

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// Drawn is a sample that was drawn again.
type Drawn struct {
	Meters   []string `json:"meters"`
	Of       int      `json:"of"`
	Struck   int      `json:"struck"`   // of the drawn meters, those with struck units
	Replaced int      `json:"replaced"` // readings of the draw that no settlement in the proof has
	// Known means that the genesis names the two keys, as those of an oracle and of the payer.
	Known bool `json:"known"`

	// These count drawn meters.
	Failed    int `json:"failed"`     // struck out for another reason than sample
	Restored  int `json:"restored"`   // of the failed ones, those with units that a contest restored
	TakenBack int `json:"taken_back"` // sent again after the draw, without units
	Resent    int `json:"resent"`     // sent again after the draw, with units
	Empty     int `json:"empty"`      // settled as drawn, but without units
	Undecided int `json:"undecided"`  // without a settlement in the proof

	Deductions []Deduction `json:"deductions"` // one for each market of the sample that no later one covers
	Later      int         `json:"later"`      // readings of rows with units in these markets that took part in no draw

	sample *claim.Sample
}

// addSamples counts the readings, and draws each sample again.
func (c *checker) addSamples(g *genesis.Signed, samples []*claim.Sample) error {
	settled, sampled := map[string]bool{}, map[string]bool{}
	for _, s := range c.walked.Settlements {
		for i, r := range s.Evidence {
			id := s.Meter + " " + s.Readings.List[i].Identity.String()
			if !settled[id] && r.Signer != nil {
				c.Signed++
			}
			settled[id], c.Oracles = true, append(c.Oracles, r.AcceptedBy...)
		}
	}
	c.Readings, c.Oracles, c.Samples = len(settled), slices.Compact(slices.Sorted(slices.Values(c.Oracles))), []Drawn{}
	if slices.ContainsFunc(samples, func(s *claim.Sample) bool { return s == nil || s.Claim != c.name.String() }) {
		return errors.New("a sample belongs to another claim")
	}
	rows := c.settledRows(samples)
	for _, s := range samples {
		d, err := Draw(g, s)
		if err != nil {
			return fmt.Errorf("the sample: %w", err)
		}
		for meter, ids := range s.Readings {
			for _, id := range ids {
				if settled[meter+" "+id] {
					sampled[meter+" "+id] = true
				} else {
					d.Replaced++
				}
			}
		}
		d.countVisits(rows)
		c.Samples = append(c.Samples, d)
	}
	c.addUpSamples(rows)
	c.Unsampled = len(settled) - len(sampled)
	return nil
}

// Draw draws a sample again. It refuses one whose keys the genesis gives to others than an oracle and the payer.
func Draw(g *genesis.Signed, s *claim.Sample) (d Drawn, err error) {
	d = Drawn{Of: len(s.Readings), sample: s}
	if d.Meters, err = s.Draw(); err != nil {
		return d, err
	}
	owner := func(by claim.Signed) genesis.Principal {
		i := slices.IndexFunc(g.Principals, func(p genesis.Principal) bool {
			return slices.ContainsFunc(p.Keys(), func(key [32]byte) bool { return fmt.Sprintf("%x", key) == by.Key })
		})
		if i < 0 {
			return genesis.Principal{}
		}
		return g.Principals[i]
	}
	verifier, payer := owner(s.Verifier), owner(s.Payer)
	if verifier.Principal != "" && verifier.Role != genesis.RoleOracle || payer.Principal != "" && !strings.HasPrefix(s.Claim, payer.Principal+"/") {
		return d, errors.New("its two keys are not those of an oracle and of the claim's payer")
	}
	d.Known = verifier.Principal != "" && payer.Principal != ""
	return d, nil
}

// sampleWords returns the lines about the samples of a proof.
func (r Report) sampleWords(d words.Describer) string {
	if len(r.Samples) == 0 {
		return "Sample: none is in this proof.\n"
	}
	var b strings.Builder
	for _, s := range r.Samples {
		fmt.Fprintf(&b, "Sample: %s %s\n", s.Words(d), strings.Join(s.results(), "\n  "))
		if s.Replaced > 0 {
			fmt.Fprintf(&b, "  Replaced or rejected later, or still open: %s of the draw.\n", phrase.Count(uint64(s.Replaced), "reading"))
		}
	}
	for _, market := range r.marketsWithoutSample() {
		fmt.Fprintf(&b, "  No sample in this proof covers %s.\n", market)
	}
	return b.String()
}

// Words describes a draw in one or two sentences.
func (s Drawn) Words(d words.Describer) string {
	text := fmt.Sprintf("%d of %s, drawn by %s and %s.", len(s.Meters), phrase.Count(uint64(s.Of), "meter"), d.Signer(s.sample.Verifier.KeyID()), d.Signer(s.sample.Payer.KeyID()))
	if s.sample.Earlier > 0 {
		text += fmt.Sprintf(" This was draw %d for the claim, so ask for the earlier ones.", s.sample.Earlier+1)
	}
	if !s.Known {
		text += " The genesis does not name both keys, so ask the committee whose they are."
	}
	return text
}

// SampleDoubts returns a clause for each fact that a reader must know beside the number of failed visits.
func (r Report) SampleDoubts() (clauses []string) {
	ifAny := func(clause string, applies func(Drawn) bool) {
		if slices.ContainsFunc(r.Samples, applies) {
			clauses = append(clauses, clause)
		}
	}
	ifAny("a sample was drawn again", func(s Drawn) bool { return s.sample.Earlier > 0 })
	ifAny("drawn rows were changed after the draw", func(s Drawn) bool { return s.TakenBack+s.Resent > 0 })
	ifAny("rows came after the draw", func(s Drawn) bool { return s.Later > 0 })
	ifAny("a sample has keys that the genesis lacks, so ask whose they are", func(s Drawn) bool { return !s.Known })
	if markets := r.marketsWithoutSample(); len(r.Samples) > 0 && len(markets) > 0 {
		clauses = append(clauses, "the proof has no sample of "+phrase.List(markets, "or"))
	}
	if r.LacksSample() {
		clauses = append(clauses, "units were deducted after a sample that the proof lacks")
	}
	if n := r.Visits.WithoutResult; n > 0 {
		clauses = append(clauses, "not counted as visits: "+phrase.Count(uint64(n), "drawn row")+" without a verdict or without units, which may have failed")
	}
	return clauses
}
