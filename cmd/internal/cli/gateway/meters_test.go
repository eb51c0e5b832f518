package gateway

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/device"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/gateway"
)

var flags = gateway.Meter{Endpoint: device.Endpoint{Address: "mqtt://broker"}, Unit: "kWh"}

const goodList = "\ufeffMeter;Source;Topic;Field;Unit;Credentials\r\n" +
	"Roof-1;;tele/roof/SENSOR;ENERGY.Total;;\r\n" +
	"10006414;http://device/rpc?id=0;;Total;Wh;login\r\n" +
	"total;;sum;;;\r\n"

func TestParseMeters(t *testing.T) {
	got, err := parseMeters([]byte(goodList), "etc", flags)
	want := []gateway.Meter{
		{ID: "roof-1", Endpoint: flags.Endpoint, Topic: "tele/roof/SENSOR", Field: "ENERGY.Total", Unit: "kWh"},
		{ID: "m-10006414", Endpoint: device.Endpoint{Address: "http://device/rpc?id=0", Credentials: filepath.Join("etc", "login")}, Field: "Total", Unit: "Wh"},
		{ID: "total", Endpoint: flags.Endpoint, Topic: "sum", Unit: "kWh"},
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestParseMetersRefuses(t *testing.T) {
	long := "meter,topic\n"
	for i := range importer.MaxListedMeters + 1 {
		long += fmt.Sprintf("m%d,t%[1]d\n", i)
	}
	for _, c := range []struct{ file, want string }{
		{"meter,topic\n", "no meters"},
		{"meter,topic,einheit\na,t,Wh\n", `unknown columns ["einheit"]`},
		{"meter,topic,unit\na,t,Wh\nb,u", "line 3 has fewer cells"},
		{"meter,topic\na,t\n,u\n", "line 3: invalid meter name"},
		{"meter,topic\na,t\nA,u\n", "meter a is listed twice"},
		{"meter,topic\na,t\nb,t\n", "paid twice"},
		{"meter,source,topic,field\na,,t,E.Total\nb,mqtt://broker/,t,/E/Total\n", "paid twice"},
		{"meter,topic\na,tele/+/SENSOR\n", "line 2: the topic \"tele/+/SENSOR\" has a wildcard"},
		{"meter,field\na,total\n", "line 2: a broker needs a topic"},
		{"meter,source,topic\na,http://device,t\n", "line 2: a URL has no topic"},
		{long, "split it"},
	} {
		if _, err := parseMeters([]byte(c.file), "", flags); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.60q: %v, want %q", c.file, err, c.want)
		}
	}
	if _, err := parseMeters([]byte("meter,source\na,stdin\n"), "", gateway.Meter{}); err == nil || !strings.Contains(err.Error(), "unit") {
		t.Errorf("without a unit: %v", err)
	}
}

func FuzzParseMeters(f *testing.F) {
	f.Add([]byte(goodList))
	f.Fuzz(func(t *testing.T, file []byte) {
		meters, err := parseMeters(file, "", flags)
		if err == nil && slices.ContainsFunc(meters, func(m gateway.Meter) bool { return m.Check() != nil }) {
			t.Errorf("%+v", meters)
		}
	})
}
