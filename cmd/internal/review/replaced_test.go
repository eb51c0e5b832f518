package review

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

func TestLostTerms(t *testing.T) {
	account := &fsm.SetAccount{Principal: "sola", Address: "Sola, 1"}
	both := &fsm.SetAgreement{Lines: []fsm.AgreementLine{{Market: "mwh"}, {Market: "connections"}}}
	one := &fsm.SetAgreement{Lines: both.Lines[:1]}
	for _, c := range []struct {
		before, after any
		want          string
	}{
		{nil, account, ""},
		{account, account, ""},
		{account, &fsm.SetAccount{Principal: "sola", Address: "Other, 2"}, `sola CHANGES from "Sola, 1" to "Other, 2"`},
		{one, both, ""},
		{both, one, "no line for market connections"},
	} {
		if got := strings.Join(lostTerms(c.before, c.after), "\n"); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
