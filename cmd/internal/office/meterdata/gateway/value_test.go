package gateway

import (
	"strings"
	"testing"
)

func TestValuesAreReadAsStated(t *testing.T) {
	const assistant = `{"state":"41.2","attributes":{"unit_of_measurement":"MWh","total":7}}`
	for _, c := range []struct{ payload, fields, unit, want string }{
		{`{"t1":"0.0009","t2":2.0001}`, "t1 t2", "kWh", "2.001 kWh"},
		{`{"t1":1,"t2":2}`, "t1 /t1 t2", "kWh", "3 kWh"},
		{`{"t1":1}`, "t1 t2", "kWh", `the sum lacks "t2"`},
		{`{"t1":1,"t2":null}`, "t1 t2", "kWh", `the sum lacks "t2"`},

		{assistant, "state", "MWh", "41,200 kWh"},
		{assistant, "state", "kWh", `the unit "MWh", but --unit is "kWh"`},
		{assistant, "attributes.total", "kWh", "7 kWh"},
		{`{"new_state":` + assistant + `}`, "new_state.state", "Wh", `the unit "MWh", but --unit is "Wh"`},
		{`{"TOTAL":{"Unit":"Wh","Values":{"1":5}}}`, "TOTAL.Values.1", "kWh", `the unit "Wh"`},
		{`{"t1":{"value":1,"unit":"kWh"},"t2":{"value":1,"unit":"Wh"}}`, "t1.value t2.value", "kWh", `the unit "Wh"`},
		{`{"value":5,"unit":"W"}`, "value", "Wh", `the unit "W"`},
		{`{"value":5,"unit":"GJ"}`, "value", "kWh", `the unit "GJ"`},
		{`{"value":5,"unit":"mWh"}`, "value", "MWh", `the unit "mWh"`},
		{`{"total":5,"totalUnit":"Wh"}`, "total", "kWh", `the unit "Wh"`},
		{`{"total":5,"unit":"Wh"}`, "total", "kWh", `the unit "Wh"`},
		{`5 MWh`, "", "kWh", `the unit "MWh"`},

		{`{"value":5,"unit":"KWH"}`, "value", "kWh", "5 kWh"},
		{`{"value":5,"unit":"kilowatt-hours"}`, "value", "kWh", "5 kWh"},
		{`{"value":5,"unit":30}`, "value", "kWh", "5 kWh"},
		{`{"total":5,"power":700,"unit":"W"}`, "total", "kWh", "5 kWh"},
		{`5e3`, "", "Wh", "5 kWh"},
	} {
		m := Meter{Fields: DistinctFields(strings.Fields(c.fields)), Unit: c.unit}
		numbers, problem := m.numbers([]byte(c.payload))
		register, _ := m.register(sumOf(exact(numbers)), roofTerms())
		if problem == nil && quantity(register, roofTerms()) != c.want || problem != nil && !strings.Contains(problem.Detail, c.want) {
			t.Errorf("%s of %s: %d, %v; want %s", c.fields, c.payload, register, problem, c.want)
		}
	}
}

func TestMeterInMWhCountsWh(t *testing.T) {
	terms := roofTerms()
	terms.Unit, terms.Decimals = "MWh", 6
	for unit, number := range map[string]string{"Wh": "1200534.9", "kWh": "1200.5349", "MWh": "1.2005349", "Wmin": "72032099"} {
		register, problem := Meter{Unit: unit}.register(sumOf(exact([]string{number})), terms)
		if register != 1_200_534 || problem != nil {
			t.Errorf("%s %s: register %d, %v", number, unit, register, problem)
		}
	}
}
