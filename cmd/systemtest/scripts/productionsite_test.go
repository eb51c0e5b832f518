//go:build system

package scripts

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

const prometheusAddress = pageHost + ":9090"

// production is a committee with all its services. Their commands, settings and alert rules come from the runbooks and
// from deploy. Only the meter's device and the ntfy server belong to the test.
type production struct {
	*reader
	began     time.Time
	operators []*strings.Replacer
	phone     phone
	backup    string // the command of the backup's timer
}

func startProduction(t *testing.T) *production {
	p := &production{reader: newReader(t, "curl", "prometheus"), began: time.Now()}
	p.must("unset GOGC TALLYVAULT_RAFT_TIMEOUT")
	p.operators = p.bootstrap()
	p.typeSection("runbooks/register.md", "Register a provider or a payer")
	p.typeSection("runbooks/register.md", "Register meters", "30m", "5s", "30 min", "5 s")
	p.typeSection("runbooks/accounting.md", "Record a deposit")
	p.typeSection("runbooks/keys.md", "Create a gateway key")

	for i, oracle := range []string{"olga", "omar", "oda"} {
		p.startAgent(oracle, 9501+i)
	}
	p.startGateway()
	p.startWatch()
	p.backup = p.setUpService("tallyvault-backup", "runbooks/backup.md", "backup", []string{"auditor.key"})
	p.must(p.backup)
	p.startPrometheus()
	t.Logf("NOTICED all parts running, after %v", p.age())
	return p
}

func (p *production) age() time.Duration { return time.Since(p.began).Round(time.Second) }

func (p *production) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// typeSection types the commands below a heading, with pairs of old and new texts replaced.
func (p *production) typeSection(page, heading string, replaced ...string) {
	p.t.Helper()
	examples, err := pages.Read(repository, page)
	p.check(err)
	examples = slices.DeleteFunc(examples, func(e pages.Example) bool { return e.Inline || e.Heading != heading })
	if len(examples) == 0 {
		p.t.Fatalf("%s has no command below %q", page, heading)
	}
	for _, e := range examples {
		p.enterAs(strings.NewReplacer(replaced...), e)
	}
}

// setUpService gives a service a host with the settings of a page, the genesis and some other files. It returns the
// command of its unit. In both, pairs of old and new texts are replaced.
func (p *production) setUpService(service, page, host string, files []string, replaced ...string) string {
	p.t.Helper()
	root := pageHome + "/host-" + host
	names := strings.NewReplacer(append(replaced, "/etc/", root+"/etc/", "/var/lib/", root+"/lib/")...)
	etc, home := "/etc/"+service, "/var/lib/"+service
	config := etc + "/" + strings.TrimPrefix(service, "tallyvault-") + ".yaml"
	p.must(names.Replace(fmt.Sprintf("install -d -m 0700 %s %s && cp -p genesis.json %s %[1]s", etc, home, strings.Join(files, " "))))
	p.must(names.Replace(fmt.Sprintf("cat > %s <<'END'\n%sEND", config, p.settingsOnPage(page, config))))
	// A service has the variables of systemd, and knows nothing of the admin's "tallyvault use".
	environment := fmt.Sprintf("env -u XDG_CONFIG_HOME -u XDG_STATE_HOME -u XDG_DATA_HOME HOME=%s STATE_DIRECTORY=%[1]s ", home)
	return names.Replace(environment + p.commandOfUnit(service))
}

// startService starts a command, and waits until it is ready on its ops port.
func (p *production) startService(command string, port int) {
	p.t.Helper()
	p.terminals[command] = p.newTerminal(command)
	p.retry(command, fmt.Sprintf("curl --fail --silent http://%s:%d/readyz", pageHost, port), &pages.Console{})
}

func (p *production) startAgent(oracle string, port int) {
	if _, err := os.Stat(filepath.Join(p.dir, "policy.json")); err != nil {
		p.must("tallyvault oracle policy example basic --out policy.json")
	}
	files := []string{"olga.key", "policy.json"}
	command := p.setUpService("tallyvault-agent", "runbooks/install.md", oracle, files, "olga.key", oracle+".key", ":9501", fmt.Sprint(":", port))
	p.startService(command, port)
}

// startGateway connects a device that delivers 1.8 kW.
func (p *production) startGateway() {
	device := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"total": %d}`, 1_200_500+time.Since(p.began)/(2*time.Second))
	}))
	p.t.Cleanup(device.Close)
	meters := "meter,source,field,unit\nroof-1," + device.URL + ",total,Wh\n"
	p.check(os.WriteFile(filepath.Join(p.dir, "meters.csv"), []byte(meters), 0o600))
	p.startService(p.setUpService("tallyvault-gateway", "runbooks/gateway.md", "sunny", []string{"sunny-gateway.key", "meters.csv"}), 9601)
}

func (p *production) startWatch() {
	ntfy := httptest.NewServer(&p.phone)
	p.t.Cleanup(ntfy.Close)
	address := strings.Replace(ntfy.URL, pageHost, "localhost", 1) // the host of the pages stands for another one
	files := []string{"auditor.key", p.inRepository("deploy/notify/ntfy.sh")}
	command := p.setUpService("tallyvault-watch", "runbooks/monitoring.md", "watch", files, "https://ntfy.example.org", address)
	p.terminals[command] = p.newTerminal(command)
}

// startPrometheus starts it with the example configuration, in which an operator has entered all addresses.
func (p *production) startPrometheus() {
	example, err := os.ReadFile(p.inRepository("deploy/prometheus/prometheus.yml"))
	p.check(err)
	config, _, _ := strings.Cut(string(example), "\nalerting:")
	config = strings.NewReplacer(
		"tallyvault.rules.yml", p.inRepository("deploy/prometheus/tallyvault.rules.yml"),
		"[] # such as ", "",
		`"127.0.0.1:9401"`, `"127.0.0.1:9401", "127.0.0.1:9402", "127.0.0.1:9403"`,
		`"127.0.0.1:9501"`, `"127.0.0.1:9501", "127.0.0.1:9502", "127.0.0.1:9503"`,
	).Replace(config)
	p.must("cat > prometheus.yml <<'END'\n" + config + "\nEND")
	p.newTerminal("prometheus --config.file prometheus.yml --storage.tsdb.path tsdb --log.level warn --web.listen-address " + prometheusAddress)
	p.retry("Prometheus", "curl --fail --silent http://"+prometheusAddress+"/-/ready", &pages.Console{})
}

func (p *production) inRepository(file string) string {
	path, err := filepath.Abs(filepath.Join(repository, file))
	p.check(err)
	return path
}

// query returns the labels of each series that an expression has now.
func (p *production) query(expression string) (series []map[string]string) {
	p.t.Helper()
	response, err := http.Get("http://" + p.asInTest(prometheusAddress) + "/api/v1/query?query=" + url.QueryEscape(expression))
	p.check(err)
	defer response.Body.Close()
	var answer struct {
		Error string
		Data  struct {
			Result []struct{ Metric map[string]string }
		}
	}
	p.check(json.NewDecoder(response.Body).Decode(&answer))
	if answer.Error != "" {
		p.t.Fatalf("%s: %s", expression, answer.Error)
	}
	for _, result := range answer.Data.Result {
		series = append(series, result.Metric)
	}
	return series
}

func (p *production) awaitQuery(what, expression string) {
	p.t.Helper()
	rig.Await(p.t, what, func() error {
		if len(p.query(expression)) == 0 {
			return errors.New("no series for " + expression)
		}
		return nil
	})
}

// A phone receives the messages of deploy/notify/ntfy.sh.
type phone struct {
	mu       sync.Mutex
	received []string
}

func (p *phone) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.received = append(p.received, r.Header.Get("Title"))
}

func (p *phone) titles() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.received)
}
