package matching

import (
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/treasury"
)

// findReported adds the rejections and holds of a report (pain.002) to the stories of their payouts.
func (m *matcher) findReported() {
	for _, r := range m.pending(0) {
		for _, p := range m.reportedBy(r) {
			s := m.storyOf(p)
			if r.Hold != nil && s.hold == nil {
				s.hold = r
			}
			if r.Hold == nil && s.rejection == nil {
				s.rejection = r
			}
		}
	}
}

// reportedBy returns the payouts that a rejection or a hold names.
func (m *matcher) reportedBy(r *Result) []*Record {
	list := m.payoutIndex.records[bare(r.Order)]
	if r.Batch {
		list = m.payoutsOfFile(r.File)
	}
	what := "the bank has rejected a transfer"
	if r.Hold != nil {
		what = "the bank holds a transfer"
		if len(list) == 0 {
			list = m.payoutIndex.records[bare(payouts.Mentioned(r.Text))]
		}
	}
	switch {
	case len(list) > 0:
	case payouts.Mentioned(r.Order+" "+r.File) != "":
		r.lost = payouts.Mentioned(r.Order)
		r.settle(Open, what+" of this program"+r.because()+", and no payout has its reference",
			"ask the bank which transfers it means, and record each result: tallyvault treasury record-payout --help")
	case r.Hold != nil:
		r.settle(Open, what+r.because()+", and no payout has its reference",
			"ask the bank which transfer it means. If it is a payout, record its result: tallyvault treasury record-payout --help")
	default:
		r.settle(Foreign, what+", and no payout has its reference", "")
	}
	return list
}

// concludeReport decides what a report means for a payout. debited says that the file also has a debit that stands.
func (m *matcher) concludeReport(s *story, debited bool) {
	p := s.payout
	if r := s.rejection; r != nil {
		r.reported = append(r.reported, p)
		m.concludeRejected(r, p, debited)
	}
	r := s.hold
	if r == nil || s.rejection != nil {
		return
	}
	r.reported = append(r.reported, p)
	switch {
	case !p.underWay() && (r.Hold.BeforeDebit || !p.Booked()):
		r.note(Before, "the bank held it"+r.because()+", and its result is recorded", "")
	case p.Booked():
		r.choices = append(r.choices, p.withRecipient()+" is recorded as paid: ask the bank. If it comes back, give that statement")
		r.note(Open, r.Problem+r.because(), "")
	case s.back != nil || debited && r.Hold.BeforeDebit:
		r.note(Before, "the bank held it"+r.because()+", and the statement has its result", "")
	default:
		s.disturbed = true
		r.askForResult(p)
	}
}

func (m *matcher) concludeRejected(r *Result, p *Record, debited bool) {
	switch {
	case r.Problem != "" && p.Booked():
		r.note(Before, r.Problem+r.because()+"; it is recorded as paid", "")
	case debited:
		r.note(Open, "the bank has rejected the payout "+p.Reference+", and has debited it too", "ask the bank")
	case !p.Booked() && !p.underWay():
		r.note(Before, "a rejected payout, recorded as failed", "")
	case r.Problem != "":
		r.askForResult(p)
	case p.Booked():
		r.note(Open, "the bank has rejected the payout "+p.Reference+", which is recorded as paid", "ask the bank")
	default:
		r.change(p, treasury.Failed, "the bank has rejected it"+r.because(), fromFile)
	}
}

// askForResult asks for a decision on a payout of which a report does not say whether the bank makes it.
func (r *Result) askForResult(p *Record) {
	if r.choices == nil {
		r.choices = []string{"ask the bank, and check the recipient before you release a transfer there. The statement then records it"}
	}
	r.choices = append(r.choices,
		"if the bank will never pay "+p.withRecipient()+": "+resultCommand(p, treasury.Failed),
		"if it has paid that: "+resultCommand(p, treasury.Paid))
	r.note(Open, r.Problem+r.because(), "")
}
