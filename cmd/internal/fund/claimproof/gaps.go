package claimproof

import (
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// Gaps are the receipts that other parts of a proof point to, and that it lacks.
type Gaps struct {
	// Unsettled are meters of a sample or a signed reading. In a complete proof, their rows are open or returned.
	Unsettled   []string `json:"unsettled,omitempty"`
	NoAgreement bool     `json:"no_agreement,omitempty"`
	// NoNotice are meters whose settlements end below a reading, without the notice of a cut.
	NoNotice []string `json:"no_notice,omitempty"`
}

func (c *checker) findGaps(samples []*claim.Sample) Gaps {
	return Gaps{Unsettled: c.unsettledMeters(samples), NoAgreement: c.agreement == nil, NoNotice: cutsWithoutNotice(c.walked.Settlements)}
}

func (c *checker) unsettledMeters(samples []*claim.Sample) []string {
	meters := map[string]bool{}
	for _, s := range samples {
		for meter := range s.Readings {
			meters[meter] = true
		}
	}
	for _, reading := range c.walked.Uncited {
		if claim.MonthOf(reading.MeasuredAt) == c.name.Month {
			meters[reading.Meter] = true
		}
	}
	for _, s := range c.walked.Settlements {
		delete(meters, s.Meter)
	}
	return slices.Sorted(maps.Keys(meters))
}

// cutsWithoutNotice takes settlements in the order of the journal. Of those of one reading, the last one reaches its
// register or has a notice.
func cutsWithoutNotice(settlements []receipt.WalkedSettlement) []string {
	short := map[fsm.Identity]string{} // meters, by reading
	for _, s := range settlements {
		last := len(s.Evidence) - 1
		if last < 0 {
			continue
		}
		reading := s.Readings.List[last].Identity
		if s.ToRegister < s.Evidence[last].Register && len(s.Notices) == 0 {
			short[reading] = s.Meter
		} else {
			delete(short, reading)
		}
	}
	return slices.Compact(slices.Sorted(maps.Values(short)))
}
