//go:build system && linux

package faults

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// "make observe" loads the rules, scrapes all nodes, and leaves nothing behind.
func TestObserve(t *testing.T) {
	requireFull(t)
	if _, err := exec.LookPath("prometheus"); err != nil {
		t.Skip("SKIPPED: no prometheus on this machine; observe.sh was NOT tested")
	}
	scratch := t.TempDir()
	cmd := exec.Command("../../../deploy/prometheus/observe.sh", rig.Program())
	cmd.Env = append(os.Environ(), "TMPDIR="+scratch)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	text := untilLine(out, "Press Ctrl-C")
	address := regexp.MustCompile(`http://[0-9.:]+`).FindString(text)
	if address == "" {
		t.Errorf("the script names no address:\n%s", text)
	} else {
		checkPrometheus(t, address)
		for _, page := range regexp.MustCompile(`http://[0-9.:]+/\S+`).FindAllString(text, -1) {
			if status := fromOtherSite(t, http.MethodGet, page).StatusCode; status != http.StatusOK { // as after a click
				t.Errorf("%s: %d", page, status)
			}
		}
		if readers := fromOtherSite(t, http.MethodGet, address+"/api/v1/alerts").Header.Get("Access-Control-Allow-Origin"); readers != "" {
			t.Errorf("pages of these sites may read Prometheus: %s", readers)
		}
	}
	if _, err := exec.LookPath("prometheus-alertmanager"); err == nil {
		checkSentAlerts(t, text)
		checkSilences(t, text)
	}
	// A terminal sends Ctrl-C to all processes of the group.
	if err := syscall.Kill(-cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Error(err)
	}
	if err := cmd.Wait(); err != nil || complaints.Len() > 0 {
		t.Errorf("after Ctrl-C: %v\n%s", err, complaints.String())
	}
	if left, err := os.ReadDir(scratch); err != nil || len(left) > 0 {
		t.Errorf("left over: %v, %v", left, err)
	}
	if _, err := http.Get(address); err == nil { //nolint:bodyclose // there must be none
		t.Errorf("Prometheus still runs at %s", address)
	}
}

// untilLine returns the output up to a line that begins like this, or all of it.
func untilLine(out interface{ Read([]byte) (int, error) }, begins string) string {
	var text strings.Builder
	for lines := bufio.NewScanner(out); lines.Scan() && !strings.HasPrefix(lines.Text(), begins); {
		text.WriteString(lines.Text() + "\n")
	}
	return text.String()
}

// checkSentAlerts runs the command that lists the alerts which Alertmanager received.
func checkSentAlerts(t *testing.T, text string) {
	t.Helper()
	command := regexp.MustCompile(`amtool .*`).FindString(text)
	if command == "" {
		t.Errorf("no command lists the alerts that were sent:\n%s", text)
		return
	}
	rig.AwaitWithin(t, noticedWithin, "the watchdog was sent", func() error {
		out, err := exec.Command("bash", "-c", command).CombinedOutput()
		if err == nil && !bytes.Contains(out, []byte("Watchdog")) {
			err = errors.New("it was not")
		}
		if err != nil {
			err = fmt.Errorf("%s: %w\n%s", command, err, out)
		}
		return err
	})
}

// checkSilences tries to silence alerts as a web page in the operator's browser would.
func checkSilences(t *testing.T, text string) {
	t.Helper()
	address := regexp.MustCompile(`--alertmanager.url=http://(?:.*@)?([0-9.:]+)`).FindStringSubmatch(text)
	if address == nil {
		t.Errorf("no address of Alertmanager:\n%s", text)
		return
	}
	for _, method := range []string{http.MethodOptions, http.MethodPost} {
		if status := fromOtherSite(t, method, "http://"+address[1]+"/api/v2/silences").StatusCode; status != http.StatusUnauthorized {
			t.Errorf("%s of a web page to Alertmanager: %d", method, status)
		}
	}
}

// fromOtherSite sends a request as a page of another site would, and returns the answer without its body.
func fromOtherSite(t *testing.T, method, address string) *http.Response {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, address, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Origin", "https://evil.example")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close() // only the head matters
	return response
}

// checkPrometheus waits until three nodes are up, and checks that all rules are loaded.
func checkPrometheus(t *testing.T, address string) {
	t.Helper()
	within, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for _, c := range []struct {
		path string
		want *regexp.Regexp
	}{
		{"/api/v1/query?query=" + url.QueryEscape(`sum(up{job="tallyvault"})`), regexp.MustCompile(`"3"`)},
		{"/api/v1/query?query=" + url.QueryEscape(`count(tallyvault_condition{condition="paused"})`), regexp.MustCompile(`"3"`)},
		{"/api/v1/alerts", regexp.MustCompile(`"alertname":"Watchdog"`)},
	} {
		var body json.RawMessage
		for tick := time.Tick(100 * time.Millisecond); !c.want.Match(body) && within.Err() == nil; <-tick {
			response, err := http.Get(address + c.path)
			if err != nil {
				t.Fatal(err)
			}
			err = json.NewDecoder(response.Body).Decode(&body)
			_ = response.Body.Close() // it was read
			if err != nil {
				t.Fatal(err)
			}
		}
		if !c.want.Match(body) {
			t.Errorf("%s: %s", c.path, body)
		}
	}
}
