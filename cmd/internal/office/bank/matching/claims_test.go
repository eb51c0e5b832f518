package matching

import (
	"math/big"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

const claimFile = "TVC-5D41402ABC4B2A76B9719D91"

func ofClaim(provider string, part int) string {
	return claim.Name{Payer: "city", Provider: provider, Month: 2026*12 + 10}.Reference(part)
}

// withClaims puts the first payments of two claims into one file.
func withClaims(l Ledger) Ledger {
	l.Pairs = payouts.PairsOf([]api.Agreement{{Payer: "city", Provider: "sun"}, {Payer: "city", Provider: "sun-coop"}})
	l.Files = map[string]string{normal(ofClaim("sun", 1)): claimFile, normal(ofClaim("sun-coop", 1)): claimFile}
	return l
}

func TestFilesOfClaims(t *testing.T) {
	one, two := ofClaim("sun", 1), ofClaim("sun-coop", 1)
	sent := func() records { return records{payout(one, "sent", 60), payout(two, "sent", 40)} }
	const unknown = "file=TVC-00112233445566778899AABB"
	check(t, map[string]comparison{
		"rejected":               {sent(), moves{on(24, 0, "file="+claimFile)}, wants{"now: " + one + " is failed; " + two + " is failed"}},
		"one sum":                {sent(), moves{on(24, -100, "file="+claimFile)}, wants{"now: " + one + " is paid; " + two + " is paid"}},
		"another sum":            {sent(), moves{on(24, -90, "file="+claimFile)}, wants{"open: another amount for \"" + claimFile}},
		"a sum without its ID":   {sent(), moves{on(24, -100, "2 transfers")}, wants{"open: the sum of the payouts of " + claimFile}},
		"only the text":          {sent(), moves{on(24, -60, one+" Claim city/sun/2026-11")}, wants{"now: " + one + " is paid"}},
		"an unknown file":        {sent(), moves{on(24, -100, unknown)}, wants{"open: no record of it"}},
		"an unknown one refused": {sent(), moves{on(24, 0, unknown)}, wants{"open: rejected a transfer of this program"}},
	})
}

// mixedFile returns the payments of one command, of which SEPA cannot make the second.
func mixedFile() records {
	return records{paidTo(ofClaim("sun", 1), "sent", "provider/sun", ibanOfCity), payout(ofClaim("sun-coop", 1), "sent", 40)}
}

func TestFilesWithAPartOfACommand(t *testing.T) {
	one, two, later := ofClaim("sun", 1), ofClaim("sun-coop", 1), ofClaim("sun", 2)
	sent := func() records {
		return records{payout(one, "sent", 60), payout(two, "sent", 60), payout(later, "sent", 5)}
	}
	id := func(references ...string) string { return payouts.FileID(references) }
	rest := records{payout(lostOne, "failed", 60), payout(lostTwo, "sent", 60)}
	check(t, map[string]comparison{
		"one claim":       {sent(), moves{on(24, -60, "file="+id(two))}, wants{"now: " + two + " is paid"}},
		"a cut ID":        {sent(), moves{on(24, -60, id(two)[:payouts.ShortField])}, wants{"now: " + two + " is paid"}},
		"two commands":    {sent(), moves{on(24, -65, id(later, one))}, wants{"open: no record"}},
		"another sum":     {sent(), moves{on(24, -65, "file="+id(two))}, wants{"open: another amount"}},
		"recorded":        {records{payout(two, "paid", 60)}, moves{on(24, -60, "file="+id(two))}, wants{"before:"}},
		"the rest":        {rest, moves{on(24, -60, "file="+id(lostTwo))}, wants{"now: " + lostTwo + " is paid"}},
		"beside the list": {mixedFile(), moves{on(24, -30, "file="+claimFile)}, wants{"now: " + one + " is paid"}},
	})
}

func TestReferencesThatAreCut(t *testing.T) {
	for _, pair := range [][2]string{
		{lostOne, lostTwo}, {"TV2612233F9A-0001", "TV2612233F9A-0002"}, {ofClaim("sun", 2), ofClaim("sun", 3)}, {"sun for 2026-11, rest 1", "sun for 2026-11, rest 2"},
	} {
		one, two, cut := pair[0], pair[1], strings.TrimSpace(pair[0][:payouts.ShortField])
		check(t, map[string]comparison{
			one + " alone":          {records{payout(one, "sent", 60)}, moves{on(24, -60, cut)}, wants{"now: " + one + " is paid"}},
			one + " by its amount":  {records{payout(one, "sent", 60), payout(two, "sent", 40)}, moves{on(24, -40, cut)}, wants{"now: " + two + " is paid"}},
			one + " twice":          {records{payout(one, "sent", 60), payout(two, "sent", 60)}, moves{on(24, -60, cut)}, wants{"open: fits several payouts"}},
			one + " and a paid one": {records{payout(one, "paid", 60), payout(two, "sent", 60)}, moves{on(24, -60, cut)}, wants{"open: fits several payouts"}},
			one + " with a fee":     {records{payout(one, "sent", 60)}, moves{on(24, -61, cut)}, wants{"open: another amount"}},
			one + " and whole":      {records{payout(one, "sent", 60), payout(two, "sent", 60)}, moves{on(24, -60, cut, "order="+two)}, wants{"now: " + two + " is paid"}},
		})
	}
	file := records{payout(ofClaim("sun", 1), "sent", 60), payout(ofClaim("sun-coop", 1), "sent", 40)}
	part := ofClaim("sun", 2)
	check(t, map[string]comparison{
		"a file":             {file, moves{on(24, -100, claimFile[:payouts.ShortField])}, wants{"now: is paid; " + ofClaim("sun-coop", 1) + " is paid"}},
		"without a record":   {nil, moves{on(24, -60, part[:payouts.ShortField])}, wants{"open: no record of it"}},
		"beside a lost part": {records{payout(ofClaim("sun", 1), "paid", 60)}, moves{on(24, -60, part[:payouts.ShortField], "order="+part)}, wants{"open: no record of it"}},
	})
}

func TestLostPaymentsOnEveryWay(t *testing.T) {
	for reference, want := range map[string]string{lostOne: "now:", "TV2612233F9A-0001": "now:", ofClaim("sun", 1): "now:", "sun 2026-11": "open:"} {
		l := ledgerOf(nil)
		l.RecordLost, l.Addresses = true, map[string]string{"provider/sun": ibanOfCity}
		r := Match(statementOf(moves{on(23, -30, "order="+reference, "iban="+ibanOfCity)}), l)[0]
		if !strings.HasPrefix(r.String(), want) || !strings.Contains(r.Next, "--lost provider/sun --amount 30.00") || !strings.Contains(r.Next, reference) {
			t.Errorf("%s: %v", reference, r)
		}
	}
	// The reference of a claim names its company, and never pays a withdrawal of the same amount.
	l := ledgerOf(nil)
	l.RecordLost, l.Unsent = true, records{paidTo("", "unknown", "provider/sun-coop", ibanOfCity)}
	r := Match(statementOf(moves{on(23, -30, ofClaim("sun-coop", 1))}), l)[0]
	if len(r.Changes) != 1 || r.Changes[0].Payout.Account != "provider/sun-coop" || r.Changes[0].Payout.Withdrawal != "" {
		t.Errorf("a claim without an IBAN: %v", r)
	}
}

func TestAFeeNamesAnAccountWithMoney(t *testing.T) {
	l := ledgerOf(nil)
	l.Balances = map[string]*big.Int{"treasury": big.NewInt(700), "payer/city": big.NewInt(900), "payer/town": big.NewInt(600)}
	fees := statementOf(moves{on(1, -5, "fee"), on(2, -5, "fee"), on(3, -5, "fee"), on(4, -5, "fee")})
	for range 2 { // the ledger stays as it is
		for i, r := range Match(fees, l) {
			if want := []string{"treasury", "payer/city", "payer/town", "treasury"}[i]; !strings.Contains(r.Next, "--account "+want+" ") {
				t.Errorf("fee %d: %v", i+1, r)
			}
		}
	}
}
