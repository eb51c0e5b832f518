package quoted

import (
	"strconv"
	"strings"
	"testing"
)

var ordinary = []string{
	"", "Société d’Énergie n° 5, 3 m³ CO₂", "Socie\u0301te\u0301", "ТОВ «Сонячна енергія» Solar, буд. 12а, 2026р. СФ123", "обʼєкт IT-послуг",
	"شركة الطَّاقة ١٢٣", "می\u200cخواهم ۱۲", "सौर ऊर्जा कंपनी \u095bिला फ़ंड", "น้ำที่บริษัทABC", "東京ソーラーABC株式会社（2026年）", "SK에너지",
	"Nguyễn Vie\u0323\u0302t", "Ηλιακή Ενέργεια", "חברת חשמל", "Işık Łódź Straße", "ကျော်", "ኃይል", "DE89 3704 0044",
}

func TestOrdinaryTextStaysReadable(t *testing.T) {
	for _, text := range ordinary {
		if got := Text(text); got != `"`+text+`"` {
			t.Errorf("%s is shown as %s", text, got)
		}
	}
}

func TestMisleadingTextIsEscaped(t *testing.T) {
	for _, want := range []string{
		`a\n\x1b[2J\"\\\xff`, `a\u200bb\u200cc\u200d`, `\u202eabc\u2066`, `a\u00a0b\u3000\u2028`, `\u3164 \u115f \u2800`, `a\ufe0f\u034f\U000e0041`,
		`a \x20\x20b`, `a\u201d \uff02 \u2033 \u02ba '\x27`, `p\u0430ypal`, `Société\u0430`, `D\u041589`, `\u0412\u041568 5390`, `1\u041e0 10\u039f`,
		`1\u06650`, `g\u0e50od`, `\uff21BC \uff11 \U0001d400 \u212a \u2160 \ufb01`, `\u0261ood`, `\u0301a`, `1\u0336 a\u0336 a\u0e48`, `i\u0307`,
		"a\u0301\u0302" + `\u0303\u0304`, `é\u0301`, `ا\u200cب`, `p\u200b\u0430`, `1\u20245`,
	} {
		text, err := strconv.Unquote(`"` + want + `"`)
		if got := Text(text); err != nil || got != `"`+want+`"` {
			t.Errorf("%s, want %s: %v", got, want, err)
		}
	}
}

// Different texts are shown differently, because each can be read back.
func FuzzText(f *testing.F) {
	for _, text := range append(ordinary, "\xff\ufffd\xc3", `\u0430`, "\u200c") {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got := Text(text)
		if back, err := strconv.Unquote(got); err != nil || back != text || strings.ContainsAny(got, "\n\r\x1b\u202e") {
			t.Errorf("%+q is shown as %s: %v", text, got, err)
		}
	})
}
