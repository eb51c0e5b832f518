//go:build system

package scripts

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/script"
	"github.com/tallyvault/tallyvault/transport/api"
)

// commands are the commands that only scripts with nodes have.
var commands = script.Commands{
	"serve":      serveProcess,
	"pages":      servePages,
	"crash":      crash,
	"killat":     killAt,
	"ends":       ends,
	"halt":       halt,
	"hangup":     hangup,
	"await":      await,
	"leader":     leader,
	"sum":        sum,
	"fetch":      fetch,
	"put":        put,
	"logs":       logs,
	"findlines":  findLines,
	"summaries":  summaries,
	"follow":     follow,
	"manyvalues": manyValues,
}

// bound ends a wait for a state that never comes. It must not measure the machine: a node needs seconds of
// processor time to decrypt its keys, and 18 s to notice that a peer is silent.
const bound = 2 * time.Minute

// between is the pause between two looks at a state. Most looks start a process.
const between = 250 * time.Millisecond

// calmRaft is the Raft timeout of nodes, unless a script is about elections. With less, a busy machine
// changes the leader between two commands.
const calmRaft = "3s"

// sum TOTAL PART...: checks that the parts add up to the total.
func sum(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: sum TOTAL PART...")
	}
	left := 0
	for i, arg := range args {
		n, err := strconv.Atoi(arg)
		ts.Check(err)
		if i > 0 {
			n = -n
		}
		left += n
	}
	if left != 0 {
		ts.Fatalf("%s is not the sum of %s", args[0], strings.Join(args[1:], " and "))
	}
}

type processKey struct{}

// process is a node that runs in the background of a script.
type process struct {
	cmd   *exec.Cmd
	ended chan error
}

func processes(ts *testscript.TestScript) map[string]*process {
	return ts.Value(processKey{}).(map[string]*process)
}

// serve NAME FLAG...: runs tallyvault serve in the background and returns when it has printed
// its addresses. Its output is in NAME.out, its log in NAME.log.
func serveProcess(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 {
		ts.Fatalf("usage: serve NAME FLAG...")
	}
	name := args[0]
	program, err := exec.LookPath("tallyvault")
	ts.Check(err)
	log, err := os.OpenFile(ts.MkAbs(name+".log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	ts.Check(err)
	defer log.Close()
	cmd := exec.Command(program, append([]string{"serve"}, args[1:]...)...)
	cmd.Dir, cmd.Stderr = ts.MkAbs("."), log
	cmd.Env = append(os.Environ(), "TALLYVAULT_RAFT_TIMEOUT="+calmRaft)
	stdout, err := cmd.StdoutPipe()
	ts.Check(err)
	ts.Check(cmd.Start())
	p := &process{cmd: cmd, ended: make(chan error, 1)}
	processes(ts)[name] = p
	ts.Defer(func() {
		_ = cmd.Process.Kill()
		<-p.ended
	})
	said := make(chan string, 1)
	go func() {
		text := ""
		for scan := bufio.NewScanner(stdout); scan.Scan(); {
			if text += scan.Text() + "\n"; strings.HasPrefix(scan.Text(), "ops ") {
				said <- text
			}
		}
		p.ended <- cmd.Wait()
		close(p.ended)
	}()
	select {
	case text := <-said:
		ts.Check(os.WriteFile(ts.MkAbs(name+".out"), []byte(text), 0o644))
	case err := <-p.ended:
		ts.Fatalf("%s ended: %v\n%s", name, err, ts.ReadFile(name+".log"))
	case <-time.After(bound):
		ts.Fatalf("%s does not say where it listens\n%s", name, ts.ReadFile(name+".log"))
	}
}

// pages NAME FLAG...: runs tallyvault open in the background, and sets a variable to the address of its pages.
func servePages(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 {
		ts.Fatalf("usage: pages NAME FLAG...")
	}
	program, err := exec.LookPath("tallyvault")
	ts.Check(err)
	cmd := exec.Command(program, append([]string{"open", "--no-browser"}, args[1:]...)...)
	cmd.Dir = ts.MkAbs(".")
	cmd.Env = []string{"HOME=" + ts.Getenv("HOME"), "TALLYVAULT_GENESIS=" + ts.Getenv("TALLYVAULT_GENESIS")}
	stderr, err := cmd.StderrPipe()
	ts.Check(err)
	ts.Check(cmd.Start())
	ts.Defer(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	for said := bufio.NewScanner(stderr); said.Scan(); {
		if _, address, found := strings.Cut(said.Text(), "The pages are at "); found {
			ts.Setenv(args[0], strings.TrimSuffix(address, "/"))
			return
		}
	}
	ts.Fatalf("tallyvault open does not say where the pages are")
}

// crash NAME: kills a node.
func crash(ts *testscript.TestScript, neg bool, args []string) {
	p := processes(ts)[args[0]]
	ts.Check(p.cmd.Process.Kill())
	<-p.ended
}

// hangup NAME: sends SIGHUP to a node.
func hangup(ts *testscript.TestScript, neg bool, args []string) {
	ts.Check(processes(ts)[args[0]].cmd.Process.Signal(syscall.SIGHUP))
}

// halt NAME...: stops nodes with SIGTERM and checks that they exit without an error.
func halt(ts *testscript.TestScript, neg bool, args []string) {
	for _, name := range args {
		ts.Check(processes(ts)[name].cmd.Process.Signal(syscall.SIGTERM))
	}
	for _, name := range args {
		select {
		case err := <-processes(ts)[name].ended:
			if err != nil {
				ts.Fatalf("%s: %v\n%s", name, err, ts.ReadFile(name+".log"))
			}
		case <-time.After(bound):
			ts.Fatalf("%s does not stop\n%s", name, ts.ReadFile(name+".log"))
		}
	}
}

// await REGEXP COMMAND...: repeats a command until it succeeds and its output matches.
func await(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: await REGEXP COMMAND...")
	}
	want := regexp.MustCompile("(?m)" + args[0])
	for deadline := time.Now().Add(bound); ; {
		out, err := quietly(ts, args[1:])
		if err == nil && want.MatchString(out) {
			return
		}
		if time.Now().After(deadline) {
			ts.Fatalf("waited %s for %s; the last answer was (%v)\n%s", bound, args[0], err, out)
		}
		<-time.After(between)
	}
}

// quietly runs a command without writing to the log of the script.
func quietly(ts *testscript.TestScript, args []string) (string, error) {
	program, err := exec.LookPath(args[0])
	ts.Check(err)
	cmd := exec.Command(program, args[1:]...)
	cmd.Dir = ts.MkAbs(".")
	for _, name := range []string{"PATH", "XDG_CONFIG_HOME", "HOME", "TALLYVAULT_GENESIS", "TALLYVAULT_KEY", "TALLYVAULT_API"} {
		if value := ts.Getenv(name); value != "" {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// leader NAME: sets a variable to the name of the leader.
func leader(ts *testscript.TestScript, neg bool, args []string) {
	deadline := time.Now().Add(bound)
	for {
		out, err := quietly(ts, []string{"tallyvault", "status", "--json"})
		var s struct {
			Nodes []struct{ Status *api.Status }
		}
		if err == nil {
			ts.Check(json.Unmarshal([]byte(out), &s))
		}
		for _, n := range s.Nodes {
			if n.Status != nil && n.Status.Role == "leader" {
				ts.Setenv(args[0], n.Status.Node)
				return
			}
		}
		if time.Now().After(deadline) {
			ts.Fatalf("nobody leads: %v\n%s", err, out)
		}
		<-time.After(between)
	}
}

// fetch URL FILE [TEXT]: downloads a file from a local server. The status must be 200. With TEXT, it repeats that
// until the file has the text.
func fetch(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 || len(args) > 3 {
		ts.Fatalf("usage: fetch URL FILE [TEXT]")
	}
	client := http.Client{Timeout: bound}
	for deadline := time.Now().Add(bound); ; {
		response, err := client.Get(args[0])
		ts.Check(err)
		body, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		ts.Check(err)
		ts.Check(os.WriteFile(ts.MkAbs(args[1]), body, 0o644))
		if response.StatusCode != http.StatusOK {
			ts.Fatalf("%s answered %s: %s", args[0], response.Status, body)
		}
		if len(args) == 2 || bytes.Contains(body, []byte(args[2])) {
			return
		}
		if time.Now().After(deadline) {
			ts.Fatalf("waited %s for %q in %s: %s", bound, args[2], args[0], body)
		}
		<-time.After(between)
	}
}

// put URL TEXT: sends a text to a local server, which must accept it.
func put(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: put URL TEXT")
	}
	request, err := http.NewRequest(http.MethodPut, args[0], strings.NewReader(args[1]))
	ts.Check(err)
	client := http.Client{Timeout: bound}
	response, err := client.Do(request)
	ts.Check(err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		ts.Fatalf("%s answered %s", args[0], response.Status)
	}
}

// manyvalues FILE METERS HOURS: writes 0.5 kWh of an hour that ended so many hours ago, for the meters k0, k1 and so on.
func manyValues(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: manyvalues FILE METERS HOURS")
	}
	meters, err := strconv.Atoi(args[1])
	ts.Check(err)
	ago, err := time.ParseDuration(args[2] + "h")
	ts.Check(err)
	text, end := []byte("meter,start,end,kwh\n"), time.Now().UTC().Truncate(time.Minute).Add(-ago)
	for m := range meters {
		text = fmt.Appendf(text, "k%d,%s,%s,0.5\n", m, end.Add(-time.Hour).Format(time.RFC3339), end.Format(time.RFC3339))
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), text, 0o600))
}
