package payouts

import (
	"strings"
	"testing"
	"unicode"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

func TestEncode(t *testing.T) {
	for typed, want := range map[string]string{
		" Bank  18 Müller 5%": " Bank  18 Müller 5%",
		"СЧЁТ 7":              "%D1%81%D1%87%D1%91%D1%82 7",
		"счёт\u00a0 7":        "%D1%81%D1%87%D1%91%D1%82 7",
		"Łódź":                "%C5%82ód%C5%BA",
		"請求 1":                "%E8%AB%8B%E6%B1%82 1",
		"5 €":                 "5 %E2%82%AC",
	} {
		if got := Encode(typed); got != want {
			t.Errorf("%q: %q, want %q", typed, got, want)
		}
	}
	long := strings.Repeat("ü", 100)
	a, b := Encode(long+"a"), Encode(long+"b")
	if len(a) > treasury.MaxReference || a == b || !strings.HasPrefix(a, long[:100]) || Normal(a) != Normal(strings.ToUpper(long)+"A") {
		t.Errorf("long references: %q and %q", a, b)
	}
}

func FuzzEncode(f *testing.F) {
	f.Add("СЧЁТ 7")
	f.Add(strings.Repeat("aü×", 50))
	f.Add("\xff")
	f.Fuzz(func(t *testing.T, typed string) {
		got := Encode(typed)
		_, valid := treasury.NormalizeReference(got)
		printable := strings.TrimSpace(typed) != "" && !strings.ContainsFunc(typed, unicode.IsControl)
		if len(got) > treasury.MaxReference || printable && (!valid || Encode(got) != got) {
			t.Errorf("%q: %q", typed, got)
		}
	})
}

func TestWithdrawalsThatWereNotSentNeedRetry(t *testing.T) {
	const account = "Sun, AT61 1904 3002 3457 3201"
	list := []api.Withdrawal{withdrawal(1, "failed", "8000", account, ""), withdrawal(2, "requested", "5", account, "")}
	list[1].Registered = "AT48 3200 0000 1234 5864"
	if ready, apart := Plan(list, Bank{Books: Books{Money: euro}}); len(ready) != 0 || !strings.Contains(apart[0].Problem, "registered another account") || !strings.HasPrefix(apart[1].Problem, "not sent") {
		t.Errorf("ready %v, apart %v", ready, apart)
	}
	if ready, apart := Plan(list, Bank{Books: Books{Money: euro}, Retry: true}); len(ready) != 1 || ready[0].Cents != 8000 || len(apart) != 1 {
		t.Errorf("with retry: ready %v, apart %v", ready, apart)
	}
}

func TestRefundNamesItsPayee(t *testing.T) {
	for reference, want := range map[string]string{
		RefundFrom + "payee/acme B4":                           "payee/acme",
		"Refund  FROM payee/Acme.2 2027-01-31 4.90":            "payee/acme.2",
		CorrectionOf + RefundFrom + "payee/acme B4":            "payee/acme",
		RefundFrom + "payee/acme " + strings.Repeat("é€", 100): "payee/acme",
		ReturnOf + RefundFrom + "payee/acme B4":                "",
		RefundFrom + "payer/city B4":                           "",
		RefundFrom + "payee/ B4":                               "",
		RefundFrom + "payee/acme/held B4":                      "",
		"payee/acme B4":                                        "",
	} {
		if got := RefundedBy(reference); got != want {
			t.Errorf("RefundedBy(%q) = %q, want %q", reference, got, want)
		}
	}
}
