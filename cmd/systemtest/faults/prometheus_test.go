//go:build system && linux

package faults

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/readiness"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// prometheus is a process that evaluates the committed rules every second.
type prometheus struct {
	*process
	address string
	client  http.Client
}

// newPrometheus starts a Prometheus that scrapes these ops addresses. Its files are below dir. It returns
// nil if this machine does not have the program.
func newPrometheus(t *testing.T, dir string, targets ...string) *prometheus {
	t.Helper()
	program, err := exec.LookPath("prometheus")
	if err != nil {
		t.Log("SKIPPED: no prometheus on this machine; its alerts and figures were NOT checked")
		return nil
	}
	free, err := trial.FreeAddresses(1)
	if err != nil {
		t.Fatal(err)
	}
	rules, err := filepath.Abs(filepath.Join(repository, "deploy/prometheus/tallyvault.rules.yml"))
	if err != nil {
		t.Fatal(err)
	}
	if dir, err = os.MkdirTemp(dir, "prometheus-"); err != nil {
		t.Fatal(err)
	}
	scraped, err := json.Marshal(targets)
	if err != nil {
		t.Fatal(err)
	}
	config := fmt.Sprintf(`{"global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": [%q],
		"scrape_configs": [{"job_name": "tallyvault", "static_configs": [{"targets": %s}]}]}`, rules, scraped)
	file := filepath.Join(dir, "prometheus.yml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	p := &prometheus{address: free[0], client: http.Client{Timeout: answerWithin}}
	p.process = newProcess(t, dir+".log", program, "--config.file", file, "--storage.tsdb.path", filepath.Join(dir, "data"),
		"--web.listen-address", p.address, "--log.level", "warn")
	p.endWith(t)
	p.start()
	rig.AwaitWithin(t, readyWithin, "the watchdog alert fires", func() error { return p.firing("", "") })
	return p
}

// query evaluates an expression now, and returns the number of its values that are numbers.
func (p *prometheus) query(expr string) (values int, err error) {
	return readiness.QueryPrometheus(p.t.Context(), "http://"+p.address, expr)
}

// alert is a part of Prometheus' description of an alert.
type alert struct {
	Labels, Annotations map[string]string
	State               string
	KeepFiringSince     string // when its expression became false
}

// about returns the alert about a condition, or the watchdog, which has none. It returns nil if there is
// no alert, or if it only fires a little longer than its reason lasts.
func (p *prometheus) about(condition string) (*alert, error) {
	response, err := p.client.Get("http://" + p.address + "/api/v1/alerts")
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var list struct{ Data struct{ Alerts []alert } }
	if err := json.NewDecoder(response.Body).Decode(&list); err != nil {
		return nil, err
	}
	for _, a := range list.Data.Alerts {
		if a.Labels["condition"] == condition && a.KeepFiringSince == "" {
			return &a, nil
		}
	}
	return nil, nil
}

// firing returns an error unless the alert about a condition fires and names who can act.
func (p *prometheus) firing(condition, actor string) error {
	a, err := p.about(condition)
	switch {
	case err != nil:
		return err
	case a == nil:
		return errors.New("there is no alert")
	case a.State != "firing" || a.Annotations["who_can_act"] != actor:
		return fmt.Errorf("the alert is %+v", *a)
	}
	return nil
}

// silent returns an error if the alert about a condition still has a reason.
func (p *prometheus) silent(condition string) error {
	a, err := p.about(condition)
	if err == nil && a != nil {
		err = fmt.Errorf("the alert is %s", a.State)
	}
	return err
}
