package query

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/treasury"
)

func TestResultNamesWhyAPaymentWasCancelled(t *testing.T) {
	find := func(id string) (*treasury.Disbursement, error) {
		if status, known := treasury.ParseStatus(id); known {
			return &treasury.Disbursement{Status: status}, nil
		}
		return nil, Missing(treasury.KindDisbursement, id)
	}
	for _, test := range []struct{ detail, subject, want string }{
		{treasury.DetailEnded, "rolled_back", "had to come first and was rolled back"},
		{treasury.DetailEnded, "cancelled", "had to come first and was stopped"},
		{treasury.DetailEnded, "rejected", "had to come first and was rejected"},
		{treasury.DetailEnded, "expired", "had to come first and has expired"},
		{treasury.DetailEnded, "forgotten", "had to come first and has ended unpaid"},
		{treasury.DetailCycle, "", "would wait for each other"},
		{treasury.DetailDepth, "", "too many payments had to come first"},
		{treasury.DetailGraph, "", "too many payments had to come first"},
	} {
		if got := resultOf(treasury.EndError, test.detail, test.subject, find); !strings.HasSuffix(got, test.want) {
			t.Errorf("%s, %s: %q, want %q", test.detail, test.subject, got, test.want)
		}
	}
	if got := resultOf(treasury.EndVeto, treasury.DetailEnded, "", find); got != endingWords[treasury.EndVeto] {
		t.Errorf("a veto after a failure: %q", got)
	}
}
