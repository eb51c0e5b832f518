package feed

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"strings"
	"testing"
)

func sample() Page {
	return Page{
		Last: 9, More: true, Reader: "me", Commands: []string{"frame"},
		Readings: []Reading{{Number: 7, Identity: [32]byte{0xab}, AcceptedAt: 5, Accepted: true, HasBase: true, Register: 1, Excluded: 2, Refunded: 3, MeasuredAt: 4}},
	}
}

func TestPageIsAsDescribed(t *testing.T) {
	page := sample()
	u64 := func(low string) string { return "00000000000000" + low }
	want := u64("09") + "01" + "00026d65" + "0001" + u64("07") + "ab" + strings.Repeat("00", 31) + u64("05") + "00010001" + u64("01") + u64("02") + u64("03") + u64("04") +
		"0001" + "00056672616d65"
	if got := hex.EncodeToString(page.Encode()); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
	if back, err := Decode(page.Encode()); err != nil || !reflect.DeepEqual(back, page) {
		t.Errorf("%+v, %v", back, err)
	}
}

func FuzzDecode(f *testing.F) {
	page := sample()
	f.Add(page.Encode())
	f.Add(page.Encode()[:40])
	f.Fuzz(func(t *testing.T, data []byte) {
		if p, err := Decode(data); err == nil && !bytes.Equal(p.Encode(), data) {
			t.Errorf("%x is read as %+v", data, p)
		}
	})
}
