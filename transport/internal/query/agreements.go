package query

import (
	"cmp"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

type agreementsInput struct {
	ListInput
	Payer    string `query:"payer" maxLength:"64" doc:"only agreements of this payer"`
	Provider string `query:"provider" maxLength:"64" doc:"only agreements of this provider"`
}

func Agreements(s State, r rights.Reader, in *agreementsInput) (api.Agreements, error) {
	var out api.Agreements
	p := listOf(s, &out.Page, &out.Agreements, in.Limit)
	payer, provider, _ := strings.Cut(in.After, "/")
	s.Oracle().Agreements(payer, provider, func(a oracle.Agreement) bool {
		if in.Payer != "" && a.Payer != in.Payer || in.Provider != "" && a.Provider != in.Provider || !r.ReadsAgreement(s.View, a) {
			return p.skip()
		}
		return p.add(a.Payer+"/"+a.Provider, agreementOf(s, a))
	})
	s.OweRows(p.skipped)
	return out, nil
}

type agreementInput struct {
	Input
	Payer    string `path:"payer" maxLength:"64"`
	Provider string `path:"provider" maxLength:"64"`
}

func Agreement(s State, r rights.Reader, in *agreementInput) (api.OneAgreement, error) {
	a, known := s.Oracle().Agreement(in.Payer, in.Provider)
	if !known || !r.ReadsAgreement(s.View, a) {
		return api.OneAgreement{}, Missing("agreement", in.Payer+"/"+in.Provider)
	}
	return api.OneAgreement{Facts: s.Facts(), Agreement: agreementOf(s, a)}, nil
}

func agreementOf(s State, a oracle.Agreement) api.Agreement {
	out := waiting.Agreement(s.View, a)
	out.Monthly = isMonthly(s, claim.Name{Payer: a.Payer, Provider: a.Provider})
	s.OweRows(int(out.WaitingMeters))
	return out
}

// CutOf returns the units that an agreement took out of a settlement, with the notices. Both are nil if it took none.
// Units that a dispute restores can be cut later, and are added.
func CutOf(s State, market string, settlement uint64) (cut *api.Cut, notices []api.Receipt, err error) {
	found, err := ReceiptsAbout(s, fsm.RefSubject, fsm.Subject("settlement", fsm.NumberKey(market, settlement)))
	for _, f := range found {
		if b, is := f.Body.(*fsm.NoticeReceipt); is && b.Event == fsm.NoticeCut {
			cut, notices = cutIn(b, cmp.Or(cut, new(api.Cut))), append(notices, f.Shown)
		}
	}
	return cut, notices, err
}

// cutIn returns the cut that a notice states, with the units of an earlier one.
func cutIn(b *fsm.NoticeReceipt, earlier *api.Cut) *api.Cut {
	units := func(name string) api.Uint64 { return api.Uint64(ParseNumber(b.Fact(name))) }
	return &api.Cut{
		Outside: earlier.Outside + units("outside"), Waiting: earlier.Waiting + units("waiting"), Lost: earlier.Lost + units("lost"),
		Decimals: uint8(units("decimals")), Used: b.Fact("used"), Ceiling: b.Fact("ceiling"),
	}
}
