//go:build system

package notify

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// run starts a program as tallyvault watch does.
func run(t *testing.T, program string, env ...string) {
	t.Helper()
	cmd := exec.Command("/bin/sh", "-c", "./"+program)
	cmd.Stdin = strings.NewReader(`{"condition": "disk_low"}`)
	cmd.Env = append(append(os.Environ(), "CONDITION=disk_low", "EVENT=raised", "SEVERITY=critical", "OBJECT=node-a",
		"SENTENCE=The disk of node-a has 4 % left.", "COMMAND=df -h DIR", "RUNBOOK=runbooks/node-down.md#disk-problems"), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, out)
	}
}

// request is what a program sent to a server.
type request struct {
	http.Header
	body string
}

// serve returns the URL of a server, and the requests that it gets.
func serve(t *testing.T) (string, <-chan request) {
	t.Helper()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("SKIPPED: no curl on this machine; the program was NOT tested")
	}
	got := make(chan request, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got <- request{r.Header, string(body)}
	}))
	t.Cleanup(server.Close)
	return server.URL, got
}

func TestSystemNtfy(t *testing.T) {
	url, got := serve(t)
	run(t, "ntfy.sh", "NTFY_URL="+url)
	if r := <-got; r.Get("Title") != "disk_low raised (node-a)" || r.Get("Priority") != "urgent" || r.body != "The disk of node-a has 4 % left.\n\ndf -h DIR\n" {
		t.Errorf("got %+v", r)
	}
}

// A message that a condition is over has no next step.
func TestSystemCleared(t *testing.T) {
	url, got := serve(t)
	run(t, "ntfy.sh", "NTFY_URL="+url, "EVENT=cleared", "SENTENCE=Over.")
	if r := <-got; r.Get("Title") != "disk_low cleared (node-a)" || r.Get("Priority") != "default" || r.body != "Over.\n" {
		t.Errorf("got %+v", r)
	}
}

func TestSystemWebhook(t *testing.T) {
	url, got := serve(t)
	run(t, "webhook.sh", "WEBHOOK_URL="+url)
	if r := <-got; r.Get("Content-Type") != "application/json" || r.body != `{"condition": "disk_low"}` {
		t.Errorf("got %+v", r)
	}
}

func TestSystemMail(t *testing.T) {
	dir := t.TempDir()
	standIn := "#!/bin/sh\nprintf '%s|' \"$@\" >\"$0.got\"\ncat >>\"$0.got\"\n"
	if err := os.WriteFile(filepath.Join(dir, "mail"), []byte(standIn), 0o700); err != nil { //nolint:gosec // it must run
		t.Fatal(err)
	}
	run(t, "mail.sh", "MAIL_TO=ann@example.org", "PATH="+dir+":"+os.Getenv("PATH"))
	got, err := os.ReadFile(filepath.Join(dir, "mail.got"))
	want := "-s|Tallyvault: disk_low raised (node-a)|ann@example.org|The disk of node-a has 4 % left.\n\nNext step: df -h DIR\nRunbook:   runbooks/node-down.md#disk-problems\n"
	if err != nil || string(got) != want {
		t.Errorf("got %q, %v", got, err)
	}
}
