package gateway

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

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
		{ID: "roof-1", Endpoint: flags.Endpoint, Topic: "tele/roof/SENSOR", Fields: []string{"ENERGY.Total"}, Unit: "kWh"},
		{ID: "m-10006414", Endpoint: device.Endpoint{Address: "http://device/rpc?id=0", Credentials: filepath.Join("etc", "login")}, Fields: []string{"Total"}, Unit: "Wh"},
		{ID: "total", Endpoint: flags.Endpoint, Topic: "sum", Unit: "kWh"},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestRowsOverrideSumAndRestarts(t *testing.T) {
	usual := flags
	usual.Fields, usual.Restarts = []string{"a", "b"}, true
	got, err := parseMeters([]byte("meter,topic,field,Field 2,field-3,restarts\nx,x,,,,\ny,y,t1,t2,/t1,No\n"), "", usual)
	if err != nil || fmt.Sprint(got[0].Fields, got[0].Restarts, got[1].Fields, got[1].Restarts) != "[a b] true [t1 t2] false" {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestFieldFlag(t *testing.T) {
	t.Setenv("FIELD", "from, variable")
	for want, args := range map[string][]string{
		`["from, variable"]`: nil,
		`["a, b " "c"]`:      {"--field", "a, b ", "--field", "c"},
	} {
		app := cli.App{Flags: []cli.Flag{&fieldFlag{cli.StringFlag{Name: "field", EnvVars: []string{"FIELD"}}}}, Action: func(c *cli.Context) error {
			if got := fmt.Sprintf("%q", fieldsOf(c)); got != want {
				t.Errorf("%s, want %s", got, want)
			}
			return nil
		}}
		if err := app.Run(append([]string{"gateway"}, args...)); err != nil {
			t.Error(err)
		}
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
		{"meter,topic,field,field 2\na,t,t1,t2\nb,t,t2,\n", "paid twice"},
		{"meter,topic,field,field-2\na,t,,t2\n", "line 2: the sum lacks its first part"},
		{"meter,topic,restarts\na,t,daily\n", `line 2: restarts is "daily"`},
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
