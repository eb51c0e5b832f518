//go:build system

package meters

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/unit"
)

const (
	roofTopic = "tele/roof/SENSOR"
	roofStart = 1_000_000 // Wh, in a new sandbox
)

// roof is a Tasmota device behind a broker, with its gateway.
type roof struct {
	sandbox
	broker  *broker
	gateway *rig.Process
	ops     string

	counter, produced uint64 // Wh; the second one survives a reset
}

func (r *roof) startGateway() {
	r.Helper()
	r.gateway = r.Start("energy gateway --meter roof-1 --source mqtts://"+r.broker.secure+" --topic "+roofTopic+
		" --field ENERGY.Total --unit kWh --credentials login --key gateway.key --ops-addr 127.0.0.1:0", "--ca-file", r.broker.path("cert.pem"))
	r.ops = strings.TrimPrefix(await(r, r.gateway, `ops http://\S+`), "ops ")
	await(r, r.gateway, "connected to the source")
}

func (r *roof) produce(wh uint64) { r.counter, r.produced = r.counter+wh, r.produced+wh }

// report publishes the counter. It is retained, as with Tasmota's SensorRetain.
func (r *roof) report() {
	r.broker.publish(roofTopic, `{"Time":"2026-11-23T10:00:00","ENERGY":{"Total":`+unit.Plain(r.counter, 3)+`,"Power":450}}`, true)
}

// runUntil lets the device produce and report until a check passes.
func (r *roof) runUntil(what string, check func() error) {
	r.Helper()
	rig.Await(r, what, func() error {
		r.gateway.MustRun(r)
		r.produce(13)
		r.report()
		return check()
	})
}

// runUntilMetric lets the device run until a metric of the gateway has grown by some amount.
func (r *roof) runUntilMetric(name string, more int) {
	r.Helper()
	want := metric(r, r.ops, name) + more
	r.runUntil(name, func() error {
		if got := metric(r, r.ops, name); got < want {
			return fmt.Errorf("it is %d, want %d", got, want)
		}
		return nil
	})
}

func get(t testing.TB, url string) (status int, body string) {
	t.Helper()
	response, err := http.Get(url)
	must(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(t, err)
	return response.StatusCode, string(text)
}

func metric(t testing.TB, ops, name string) int {
	t.Helper()
	_, text := get(t, ops+"/metrics")
	found := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(name) + ` (\S+)$`).FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("no metric %s in\n%s", name, text)
	}
	value, err := strconv.ParseFloat(found[1], 64)
	must(t, err)
	return int(value)
}

const (
	stored  = `gateway_readings_total{stage="stored"}`
	settled = `gateway_readings_total{stage="settled"}`
	values  = `gateway_messages_total{result="value"}`
)

func (s sandbox) registerGatewayKey() {
	s.Expect(0, "key new --principal sunny --role provider --genesis genesis.json --out gateway.key")
	s.Expect(0, "key register gateway.json --gateway"+asAdmins)
}

func TestEveryWhIsPaidThroughFaults(t *testing.T) {
	t.Parallel()
	r := &roof{broker: newBroker(t), sandbox: newSandbox(t), counter: roofStart}
	r.holdForAWeek("")
	r.registerGatewayKey()
	r.write("login", "sunny:"+password+"\r\n")

	r.broker.publish(roofTopic, `{"ENERGY":{"Total":1900}}`, true) // of unknown age, and too high
	r.startGateway()
	for _, junk := range []string{`{"ENERGY":{"Total":null}}`, "unavailable", `{"ENERGY":{"Tot`, `{"Time":"x"}`, strings.Repeat(" ", 70_000) + "0"} {
		r.broker.publish(roofTopic, junk, false)
	}
	r.runUntilMetric(settled, 2)
	for result, want := range map[string]int{"repeated": 1, "unavailable": 2, "malformed": 1, "no_field": 1, "oversized": 1} {
		if got := metric(t, r.ops, `gateway_messages_total{result="`+result+`"}`); got != want {
			t.Errorf("%d messages are counted as %s, want %d", got, result, want)
		}
		await(t, r.gateway, "ignored a message.*reason="+result)
	}

	r.broker.process.Kill()
	await(t, r.gateway, "the source fails")
	if status, body := get(t, r.ops+"/readyz"); status != http.StatusServiceUnavailable {
		t.Errorf("without its broker, /readyz is %d: %s", status, body)
	}
	r.produce(700)
	r.broker.start()
	r.runUntilMetric(settled, 2)

	r.killNodes()
	r.runUntilMetric(stored, 2)
	r.gateway.Kill()
	r.produce(450)
	r.startGateway()
	r.runUntilMetric(stored, 2)
	r.Expect(0, "dev --revive")
	r.runUntilMetric(settled, 4)

	lost := r.reset()
	r.report()
	var paid uint64
	rig.Await(t, "the payment of all energy", func() error {
		paid = 0
		for _, s := range r.settlements() {
			paid += uint64(*s.Delta)
		}
		if paid+lost != r.produced {
			return fmt.Errorf("%d Wh are paid and %d reported as lost, of %d", paid, lost, r.produced)
		}
		return nil
	})
	t.Logf("the device counted %d Wh: %d are paid, and %d reported as lost at the reset", r.produced, paid, lost)
	if log := r.gateway.Output(); strings.Contains(log, "reading refused") || strings.Contains(log, password) {
		t.Errorf("the log has a refusal or the password:\n%s", log)
	}
}

// reset sets the counter to zero, and follows the gateway's advice after another kill. It returns the Wh that the
// advice reports as lost.
func (r *roof) reset() (lost uint64) {
	r.produce(13)
	r.report()
	r.counter = 0
	r.report()
	r.runUntil("the advice", func() error { return rig.Lacks(r.gateway.Output(), "are not paid.*\n") })
	r.gateway.Kill()
	r.startGateway()
	r.runUntil("the repeated advice", func() error { return rig.Lacks(r.gateway.Output(), "are not paid.*\n") })
	if held, sent := metric(r, r.ops, "gateway_held_meters"), metric(r, r.ops, stored); held != 1 || sent != 0 {
		r.Fatalf("before the exchange, %d meters are held and %d readings stored", held, sent)
	}
	if showed := regexp.MustCompile(`the old counter showed (\S+) kWh`).FindStringSubmatch(r.gateway.Output()); showed != nil {
		var err error
		lost, err = strconv.ParseUint(unit.Shift(showed[1], 3), 10, 64)
		must(r, err)
	}
	exchange := strings.TrimPrefix(await(r, r.gateway, `(?m)^  tallyvault meter exchange --meter roof-1 --register 0 .* --post$`), "  tallyvault ")
	posted := r.Expect(0, exchange+" --key ann.key --yes")
	r.Expect(0, regexp.MustCompile(`command approve \w+`).FindString(posted)+" --key ben.key --yes")
	r.runUntilMetric(settled, 2)
	return lost
}

func TestSourcesAndMistakes(t *testing.T) {
	t.Parallel()
	b, s := newBroker(t), newSandbox(t)
	s.holdForAWeek("")

	// One command leads from a broker to a settlement.
	gateway := s.Start("energy gateway --meter roof-1 --source mqtt://" + b.plain + " --topic roof --unit kWh --key sunny.key")
	await(t, gateway, "connected to the source")
	b.publish("roof", "1001.5", false)
	await(t, gateway, "reading settled")
	const roof = "energy gateway --meter roof-1 --source stdin "
	s.pipe("1002\n", 1, roof+"--unit kWh --key sunny.key", "another gateway is using the outbox")
	rig.Stop(t, gateway)

	s.pipe("1002000.9\r\n", 0, roof+"--unit Wh --key sunny.key", `value="1,002 kWh"`, "reading accepted")
	s.pipe("1003\n1,004\n", 1, roof+"--unit kWh --key sunny.key", "reading accepted", "1 line had no usable value")
	s.pipe("", 1, roof+"--unit kWh --key sunny.key", "it had no value")
	s.pipe("1003000\n5\n", 0, roof+"--unit kWh --key sunny.key --dry-run", "above the meter's capacity", "below the cluster's 1,003 kWh")
	s.pipe("1004\n", 2, roof+"--unit kW --key sunny.key", `counts kWh, not "kW"`)
	s.pipe("1004\n", 2, roof+"--unit kWh --key ann.key", "belongs to the provider sunny, but the key to ann")
	s.pipe("1004\n", 2, "energy gateway --meter roof-2 --source stdin --unit kWh --key sunny.key", "sunny has no meter roof-2")
	s.pipe("1004\n", 2, "storage gateway --meter roof-1 --source stdin --unit kWh --key sunny.key", "use tallyvault energy gateway")
	s.pipe("1004\n", 2, roof+"--key sunny.key", "--unit")

	s.write("login", "sunny:wrong\n")
	secure := "energy gateway --dry-run --meter roof-1 --topic roof --unit kWh --credentials login --source mqtts://" + b.secure
	await(t, s.Start(secure), "pass a private authority as --ca-file")
	await(t, s.Start(secure, "--ca-file", b.path("cert.pem")), "the broker refuses the login")

	// A file describes a polled meter and two in one message.
	homeAssistant := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer secret" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, `{"entity_id":"sensor.pv","state":"0.25","attributes":{"unit_of_measurement":"kWh"}}`)
	}))
	defer homeAssistant.Close()
	s.write("token", "secret\n")
	s.write("register.csv", "meter,provider,payer,capacity,interval,decimals,start\n"+
		"pv,sunny,city,10000,1s,3,0\nfeed-in,sunny,city,10000,1s,3,0\ndraw,sunny,city,10000,1s,3,0\n")
	s.Expect(0, "meter register --file register.csv"+asAdmins)
	s.write("meters.csv", "meter,source,topic,field,unit,credentials\npv,"+homeAssistant.URL+",,state,kWh,token\n"+
		"feed-in,,em/status/emdata:0,total_act_ret,,\ndraw,,em/status/emdata:0,total_act,,\n")
	gateway = s.Start("energy gateway --file meters.csv --unit Wh --poll 200ms --key sunny.key --source mqtt://" + b.plain)
	await(t, gateway, `connected to the source" address=mqtt`)
	want := "map[draw:1234 feed-in:78 pv:250 roof-1:3000]"
	rig.Await(t, "the settlements", func() error {
		b.publish("em/status/emdata:0", `{"id":0,"total_act":1234.56,"total_act_ret":78.9}`, false)
		paid := map[string]uint64{}
		for _, set := range s.settlements() {
			paid[set.Meter] += uint64(*set.Delta)
		}
		return rig.Lacks(fmt.Sprint(paid), regexp.QuoteMeta(want))
	})
	rig.Stop(t, gateway)

	s.pipe("90000\n", 1, "energy gateway --meter pv --source stdin --unit kWh --key sunny.key", "more than the meter's capacity", "not all readings may count")
	s.Expect(0, "meter retire --meter draw"+asAdmins)
	s.pipe("2\n", 1, "energy gateway --meter draw --source stdin --unit kWh --key sunny.key", "meter draw is retired", "reading refused")
	s.Expect(0, "key rotate --overlap 0s --key sunny.key --yes")
	s.pipe("1005\n", 1, roof+"--unit kWh --key sunny.key", "KeyRevoked")

	s.killNodes()
	s.pipe("1005\n", 3, roof+"--unit kWh --key sunny-2.key --timeout 5s", "the outbox keeps 1 unsent reading")
}
