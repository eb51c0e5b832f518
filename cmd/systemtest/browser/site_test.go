//go:build system

package browser

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/log"
	cdpruntime "github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

var (
	pictures = flag.String("pictures", "", "directory for pictures of every page")
	running  = flag.String("demo", "", "directory of a running demo, instead of a new one")
	days     = flag.String("days", "14", "length of the past of a new demo")
)

const (
	patience = time.Minute // for something to appear on a page
	tabLife  = 20 * time.Minute
)

// Names of the demo.
const (
	admin    = "admin-ann"
	provider = "sun-coop"
	payer    = "city-utility"
)

// site is a demo with its pages.
type site struct {
	dir      string
	logs     string // directory
	checked  string // what "genesis verify" prints
	browser  context.Context
	programs []*rig.Process // run until the site ends

	mu      sync.Mutex
	readers map[string]string // address of the first page, by the name of a key
}

var shared *site

func TestMain(m *testing.M) {
	flag.Parse()
	path := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if found, err := exec.LookPath(name); err == nil && path == "" {
			path = found
		}
	}
	if path == "" {
		fmt.Println("SKIPPED: no chromium, so nobody looks at the pages")
		return
	}
	os.Exit(testWith(m, path))
}

func testWith(m *testing.M, chromium string) int {
	dir, err := os.MkdirTemp("", "browser")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir) //nolint:errcheck // the system removes it otherwise
	cleanUp, err := rig.Prepare()
	if err != nil {
		panic(err)
	}
	defer cleanUp()
	shared = &site{dir: *running, logs: dir, readers: map[string]string{}}
	defer func() {
		for _, p := range shared.programs {
			p.Kill()
		}
	}()
	if err := shared.begin(dir, chromium); err != nil {
		fmt.Println(err)
		return 1
	}
	defer chromedp.Cancel(shared.browser) //nolint:errcheck // all tests have ended
	status := m.Run()
	if unused := unusedForms(); status == 0 && len(unused) > 0 {
		fmt.Println("FAIL: no test has used the forms", unused)
		return 1
	}
	return status
}

// begin starts a demo and a browser.
func (s *site) begin(dir, chromium string) error {
	if s.dir == "" {
		s.dir = filepath.Join(dir, "trial")
		if _, err := s.start(`settled [1-9]`, "demo", "--stay", "--days", *days, "--dir", s.dir, "--households", "6", "--pv", "2"); err != nil {
			return err
		}
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(chromium), chromedp.UserDataDir(filepath.Join(dir, "profile")),
		chromedp.DisableGPU, chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("disable-lcd-text", true)) // pictures have no coloured edges
	if os.Geteuid() == 0 { // Chromium refuses to start as root otherwise
		options = append(options, chromedp.NoSandbox)
	}
	allocator, _ := chromedp.NewExecAllocator(context.Background(), options...)
	s.browser, _ = chromedp.NewContext(allocator)
	return chromedp.Do(s.browser)
}

// ownSite starts a demo for one test, with these flags, and waits until it prints a text.
func ownSite(t *testing.T, wanted string, flags ...string) *site {
	t.Helper()
	s := &site{dir: filepath.Join(t.TempDir(), "demo"), logs: t.TempDir(), readers: map[string]string{}}
	t.Cleanup(func() {
		for _, p := range s.programs {
			if p.Running() {
				p.Signal(t, syscall.SIGTERM) // a demo stops its nodes before their directories are removed
				_ = p.Wait(t)                // other tests check how the programs end
			}
			p.CleanUp(t)
		}
	})
	_, err := s.start(wanted, append([]string{"demo", "--stay", "--dir", s.dir}, flags...)...)
	must(t, err)
	return s
}

// start runs the program until the site ends, and returns the first text of its messages that matches.
func (s *site) start(wanted string, args ...string) (string, error) {
	command := exec.Command(rig.Program(), args...)
	command.Stdout = io.Discard
	p, err := rig.Launch(command, filepath.Join(s.logs, fmt.Sprint(len(s.programs), ".log")))
	if err != nil {
		return "", err
	}
	s.programs = append(s.programs, p)
	return p.Printed(wanted)
}

// open runs "tallyvault open" until the test ends, and returns the address that it prints.
func open(t *testing.T, in rig.Shell, flags ...string) (string, *rig.Process) {
	t.Helper()
	p := in.Start("open --genesis genesis.json", flags...)
	address, err := p.Printed(`http://\S+`)
	must(t, err)
	return address, p
}

func (s *site) shell(t *testing.T, env ...string) rig.Shell {
	return rig.Shell{TB: t, Dir: s.dir, Env: env}
}

// pagesOf returns the address of the first page with the rights of a key.
func (s *site) pagesOf(t *testing.T, who string) string {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.readers[who] == "" {
		address, err := s.start(`http://\S+`, "open", "--no-browser", "--genesis", s.dir+"/genesis.json", "--key", s.dir+"/keys/"+who+".key")
		if err != nil {
			t.Fatal(err)
		}
		s.readers[who] = address
	}
	return s.readers[who]
}

// run returns what a command prints with the rights of a key, without line breaks.
func (s *site) run(t *testing.T, who, command string) string {
	t.Helper()
	args := append(strings.Fields(command), "--genesis", s.dir+"/genesis.json", "--key", s.dir+"/keys/"+who+".key")
	out, err := exec.CommandContext(t.Context(), rig.Program(), args...).Output()
	if err != nil {
		t.Fatalf("tallyvault %s: %v", command, err)
	}
	return strings.Join(strings.Fields(string(out)), " ")
}

// get reads an address without a browser.
func get(t *testing.T, address string) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, string(body)
}

// tab opens a new tab. A script that fails in it, and a resource that the page's policy forbids, fail the test.
func (s *site) tab(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := chromedp.NewContext(s.browser)
	t.Cleanup(cancel)
	var mu sync.Mutex
	var faults []string
	err := chromedp.Listen(ctx, func(event any) {
		mu.Lock()
		defer mu.Unlock()
		switch e := event.(type) {
		case *cdpruntime.EventExceptionThrown:
			fault := e.ExceptionDetails.Text + " " + e.ExceptionDetails.URL
			if e.ExceptionDetails.Exception != nil {
				fault += " " + e.ExceptionDetails.Exception.Description
			}
			faults = append(faults, fault)
		case *log.EventEntryAdded:
			if e.Entry.Source == log.EntrySourceSecurity || e.Entry.Source == log.EntrySourceJavascript {
				faults = append(faults, e.Entry.Text)
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, end := context.WithTimeout(ctx, tabLife)
	t.Cleanup(end)
	t.Cleanup(func() {
		mu.Lock()
		defer mu.Unlock()
		for _, f := range faults {
			t.Error("the browser reports:", f)
		}
	})
	return ctx
}

// do runs steps in a tab.
func do(t *testing.T, ctx context.Context, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	if err := chromedp.Do(ctx, steps...); err != nil {
		t.Fatal(err)
	}
}

// value runs a script in a tab, waits for its promise, and returns the result.
func value[T any](t *testing.T, ctx context.Context, script string) T {
	t.Helper()
	out, err := chromedp.Run(ctx, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// until waits for a condition in the page.
func until(t *testing.T, ctx context.Context, condition string) {
	t.Helper()
	if _, err := chromedp.Run(ctx, chromedp.Poll[bool](condition, chromedp.WithPollingInterval(50*time.Millisecond), chromedp.WithPollingTimeout(patience))); err != nil {
		t.Fatalf("%s: %v\n%s", condition, err, value[string](t, ctx, `document.body.innerText.slice(0, 1000)`))
	}
}
