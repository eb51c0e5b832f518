package device

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/unit"
)

var valueCases = []struct{ payload, field, want string }{
	{"1234.5", "", "1234.5"},
	{"\ufeff 0012.500\r\n", "", "12.5"},
	{`"412.637"`, "", "412.637"},
	{"0", "", "0"},
	{"1.2345678901234567e4", "", "12345.678901234567"},
	{"9007199254740993", "", "9007199254740993"}, // no float holds it
	{`{"Time":"2026-11-23T10:00:00","ENERGY":{"Total":3.185,"Power":12}}`, "ENERGY.Total", "3.185"},
	{`{"ENERGY":{"Total":[1.5,2.5]}}`, "ENERGY.Total.1", "2.5"},
	{`{"emdata:0":{"total_act_ret":78.9}}`, "emdata:0.total_act_ret", "78.9"},
	{`{"SML":{"1.8.0":7}}`, "/SML/1.8.0", "7"},
	{`{"state":"412.637"}`, "state", "412.637"},

	{"", "", "unavailable"},
	{"unavailable", "", "unavailable"},
	{"NaN", "", "unavailable"},
	{"Offline", "ENERGY.Total", "unavailable"},
	{`{"state":"unknown"}`, "state", "unavailable"},
	{`{"state":""}`, "state", "unavailable"},
	{`{"state":null}`, "state", "unavailable"},
	{`{"ENERGY":null}`, "ENERGY.Total", "unavailable"},

	{`{"energy":{"Total":1}}`, "ENERGY.Total", "no_field"},
	{`{"Total":[1]}`, "Total.1", "no_field"},
	{`{"Total":[1]}`, "Total.-1", "no_field"},

	{"1,234", "", "malformed"},
	{"1 234", "", "malformed"},
	{"12 kWh", "", "malformed"},
	{"-0.5", "", "malformed"},
	{"0x10", "", "malformed"},
	{"1e999999", "", "malformed"},
	{`"12`, "", "malformed"},
	{"12", "state", "malformed"},
	{`{"state":12}`, "", "malformed"},
	{`{"state":false}`, "state", "malformed"},
	{`{"state":[1,2]}`, "state", "malformed"},
	{`{"state":12`, "state", "malformed"},
	{`{"state":12}{"state":13}`, "state", "malformed"},
	{`{"state":12,"state":13}`, "state", "malformed"},

	{strings.Repeat(" ", MaxMessage-1) + "7", "", "7"},
	{strings.Repeat(" ", MaxMessage) + "7", "", "oversized"},
}

func TestValue(t *testing.T) {
	for _, c := range valueCases {
		got, wrong := Value([]byte(c.payload), c.field)
		if wrong != nil {
			got += string(wrong.Fault)
		}
		if got != c.want {
			t.Errorf("field %q of %.60q is %s (%v), want %s", c.field, c.payload, got, wrong, c.want)
		}
	}
}

func FuzzValue(f *testing.F) {
	for _, c := range valueCases[:len(valueCases)-2] {
		f.Add([]byte(c.payload), c.field)
	}
	f.Fuzz(func(t *testing.T, payload []byte, field string) {
		got, wrong := Value(payload, field)
		if number, _ := unit.Split(got); (wrong == nil) != (unit.IsNumber(got) && number == got) {
			t.Errorf("%q, %v", got, wrong)
		}
	})
}
