//go:build system

package scripts

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/script"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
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
	"interrupt":  interrupt,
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

// await REGEXP COMMAND...: repeats a command until it succeeds and its output matches.
// With "!", it waits until the command succeeds and its output no longer matches.
func await(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) < 2 {
		ts.Fatalf("usage: [!] await REGEXP COMMAND...")
	}
	rig.Await(runOf(ts), args[0], func() error {
		out, err := quietly(ts, args[1:])
		if err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		lacks := rig.Lacks(out, "(?m)"+args[0])
		if !neg {
			return lacks
		}
		if lacks == nil {
			return fmt.Errorf("the output still matches:\n%s", out)
		}
		return nil
	})
}

// quietly runs a command without writing to the log of the script.
func quietly(ts *testscript.TestScript, args []string) (string, error) {
	out, err := scriptProcess(ts, args[0], args[1:]...).CombinedOutput()
	return string(out), err
}

// leader NAME: sets a variable to the name of the leader.
func leader(ts *testscript.TestScript, neg bool, args []string) {
	rig.Await(runOf(ts), "a leader", func() error {
		out, err := quietly(ts, []string{"tallyvault", "status", "--json"})
		if err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		var s struct {
			Nodes []struct{ Status *api.Status }
		}
		ts.Check(json.Unmarshal([]byte(out), &s))
		for _, n := range s.Nodes {
			if n.Status != nil && n.Status.Role == "leader" {
				ts.Setenv(args[0], n.Status.Node)
				return nil
			}
		}
		return fmt.Errorf("nobody leads:\n%s", out)
	})
}

// fetch URL FILE [TEXT]: downloads a file from a local server. The status must be 200. With TEXT, it repeats that
// until the file has the text.
func fetch(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 || len(args) > 3 {
		ts.Fatalf("usage: fetch URL FILE [TEXT]")
	}
	client := http.Client{Timeout: rig.Patience}
	rig.Await(runOf(ts), args[0], func() error {
		response, err := client.Get(args[0])
		ts.Check(err)
		body, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		ts.Check(err)
		ts.Check(os.WriteFile(ts.MkAbs(args[1]), body, 0o644))
		if response.StatusCode != http.StatusOK {
			ts.Fatalf("%s answered %s: %s", args[0], response.Status, body)
		}
		if len(args) == 3 && !bytes.Contains(body, []byte(args[2])) {
			return fmt.Errorf("the answer lacks %q: %s", args[2], body)
		}
		return nil
	})
}

// put URL TEXT: sends a text to a local server, which must accept it.
func put(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: put URL TEXT")
	}
	request, err := http.NewRequest(http.MethodPut, args[0], strings.NewReader(args[1]))
	ts.Check(err)
	client := http.Client{Timeout: rig.Patience}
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
