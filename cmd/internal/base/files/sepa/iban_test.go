package sepa

import (
	"strings"
	"testing"
)

func TestFindRecipient(t *testing.T) {
	for address, want := range map[string]string{
		"AT61 1904 3002 3457 3201":                                                  "|AT611904300234573201",
		"Acme GmbH, IBAN AT61 1904 3002 3457 3201":                                  "Acme GmbH|AT611904300234573201",
		"iban: de89370400440532013000 (Sunny Meier)":                                "Sunny Meier|DE89370400440532013000",
		"DE89-3704-0044-0532-0130-00, BIC COBADEFF, Bäckerei Süß":                   "Bäckerei Süß|DE89370400440532013000",
		"NL91ABNA0417164300 and again NL91 ABNA 0417 1643 00":                       "and again|NL91ABNA0417164300",
		"AT61 1904 3002 3457 3202":                                                  "check digits",
		"AT61 1904 3002 3457":                                                       "16 characters, and one of AT has 20",
		"AT61 1904 3002 3457 32019":                                                 "too long",
		"AT61 1904 3002 3457 3201 or DE89 3704 0044 0532 0130 00":                   "more than one",
		"Acme, IBAN DE89/3704/0044/0532/0130/00, customer AT61 1904 3002 3457 3201": "typing error",
		"Acme, DE 89 3704 0044 0532 0130 00, customer AT61 1904 3002 3457 3201":     "another long number",
		"AT61 1904 3002 3457 3201, DE89 3704 0044 0532 0130 01":                     "check digits",
		"Acme, Hauptstr. 12, 4020 Linz, AT61 1904 3002 3457 3201":                   "Acme, Hauptstr. 12, 4020 Linz|AT611904300234573201",
		"US64 SVBK US6S 3300 9586 73":                                               "US is no country of SEPA",
		"IBAN of sunny":                                                             "names no IBAN",
		"Acme (Austria), AT61 1904 3002 3457 3201":                                  "Acme (Austria)|AT611904300234573201",
		"Acme S.A. (IBAN: AT61 1904 3002 3457 3201).":                               "Acme S.A.|AT611904300234573201",
		"AT61 1904 3002 3457 3201. (Re)Power S.A.":                                  "(Re)Power S.A.|AT611904300234573201",
		"Acme, London SW19 2AB, GB29 NWBK 6016 1331 9268 19":                        "Acme, London SW19 2AB|GB29NWBK60161331926819",
		"cash": "names no IBAN",
		"":     "names no IBAN",
	} {
		got, err := FindRecipient(address)
		text := got.Name + "|" + got.IBAN
		if err != nil {
			text = err.Error()
		}
		if text != want && (err == nil || !strings.Contains(text, want)) {
			t.Errorf("%q: %s, want %s", address, text, want)
		}
	}
}

func TestLatin(t *testing.T) {
	for text, want := range map[string]string{
		"Müller & Söhne":        "Mueller + Soehne",
		"Łódź, Šárka Čapková":   "Lodz, Sarka Capkova",
		"Mu\u0308ller":          "Mueller",
		"invoice\n77 «paid» €5": "invoice 77 paid 5",
		"Ελλάς":                 "",
		"Ħal Għarb":             "Hal Gharb",
		strings.Repeat("é", 99): strings.Repeat("e", 70),
	} {
		if got := latin(text, 70); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
