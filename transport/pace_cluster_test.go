//go:build system

package transport_test

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/ratelimit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// attackers are the cases of TestSystemPaceBesideAttacker.
var attackers = map[string]func(t *testing.T, target attackTarget){
	"one key with 600 commands a second":        attackWithKey,
	"64 strangers with 1,000 requests a second": attackAsStrangers,
}

// TestSystemPaceBesideAttacker measures the pace of an honest provider, alternately alone and
// beside an attacker. The provider must keep at least half of it. TALLYVAULT_PACE_SECONDS
// is the length of each phase:
//
//	TALLYVAULT_PACE_SECONDS=6 go test -tags system ./transport -run PaceBesideAttacker -v
func TestSystemPaceBesideAttacker(t *testing.T) {
	seconds, err := strconv.Atoi(os.Getenv("TALLYVAULT_PACE_SECONDS"))
	if err != nil {
		t.Skip("TALLYVAULT_PACE_SECONDS is not set")
	}
	testrun.NeedsManyHosts(t)
	for _, attacker := range slices.Sorted(maps.Keys(attackers)) {
		// A test with a committee is parallel. The outer test waits for it, so that no provider
		// shares the processors with the committee and the attacker of another case.
		t.Run(attacker, func(t *testing.T) {
			t.Run("pace", func(t *testing.T) { comparePace(t, attacker, seconds) })
		})
	}
}

// comparePace runs three phases alone and three beside the attacker, each for some seconds.
func comparePace(t *testing.T, attacker string, seconds int) {
	// The provider's own limit would hide the effect of the attack.
	rates, err := ratelimit.Defaults().With(fsm.CommandNames(), "submit_reading=off")
	if err != nil {
		t.Fatal(err)
	}
	c := startWith(t, nil, nil, rates...)
	c.World()
	nonce := uint64(0)
	total := map[bool]int{}
	for range 3 {
		for _, attacked := range []bool{false, true} {
			if committees := len(running); committees != 1 {
				t.Fatalf("%d committees are running, which spoils the measurement", committees)
			}
			end := func() {}
			if attacked {
				end = c.attack(t, attacker)
			}
			before := c.requests()
			readings := c.provide(&nonce, time.Duration(seconds)*time.Second)
			others := c.requests() - before - float64(readings)
			end()
			total[attacked] += readings
			t.Logf("%d readings in %d s, beside %.0f other requests a second", readings, seconds, others/float64(seconds))
		}
	}
	t.Logf("the provider keeps %d%% of its pace", 100*total[true]/max(total[false], 1))
	if total[false] == 0 || 2*total[true] < total[false] {
		t.Errorf("%d readings beside the attacker, %d alone", total[true], total[false])
	}
}

// provide submits readings one after the other, and returns how many were judged. All have
// the same time, so only the first is accepted; the others cost as much, and the market
// never fills up. Other refusals, such as those for a limit, do not count.
func (c *threeNodes) provide(nonce *uint64, length time.Duration) (judged int) {
	for ends := time.Now().Add(length); time.Now().Before(ends); {
		*nonce++
		if _, err := c.Client("sunny").Submit(c.Context(), c.Reading(*nonce, *nonce, base)); err == nil || client.IsCode(err, string(fsm.SettlementConflict)) {
			judged++
		}
	}
	return judged
}

// requests returns how many requests the nodes have answered, and how many connections they
// have turned away.
func (c *threeNodes) requests() (total float64) {
	for _, n := range c.Nodes {
		total += sum(c.t, n.Registry, "tallyvault_http_requests_total", "")
		total += sum(c.t, n.Registry, "tallyvault_http_connections_turned_away_total", "")
	}
	return total
}

// attackEnv holds the case, the cluster and the URLs for the attacking process.
const attackEnv = "TALLYVAULT_TEST_ATTACK"

// attack starts an attacker as a process with the lowest priority, waits for its first
// requests, and returns a function that ends it.
func (c *threeNodes) attack(t *testing.T, name string) (end func()) {
	t.Helper()
	cmd := exec.Command("nice", "-n", "19", os.Args[0], "-test.run", "^TestSystemAttacker$")
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%s|%s|%s|%s|%s", attackEnv, name, c.Genesis.ClusterID(), c.Nodes[0].URL, c.Nodes[1].URL, c.Nodes[2].URL))
	before := c.requests()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	end = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if cmd.ProcessState.Exited() {
			t.Errorf("the attacker ended before its phase did: %v", cmd.ProcessState)
		}
	})
	t.Cleanup(end)
	c.Until("the attack to begin", func() bool { return c.requests() > before+100 })
	return end
}

type attackTarget struct {
	cluster string // hex
	urls    []string
}

// TestSystemAttacker is the process that TestSystemPaceBesideAttacker starts.
func TestSystemAttacker(t *testing.T) {
	settings := strings.Split(os.Getenv(attackEnv), "|")
	if len(settings) != 5 {
		t.Skip("only TestSystemPaceBesideAttacker starts this")
	}
	attackers[settings[0]](t, attackTarget{cluster: settings[1], urls: settings[2:]})
	<-t.Context().Done() // until the process is killed
}

// repeat sends requests at a steady rate until the process ends.
func repeat(web *http.Client, perSecond float64, request func(n int) (*http.Request, error)) {
	tick := time.NewTicker(time.Duration(float64(time.Second) / perSecond))
	for n := 0; ; n++ {
		<-tick.C
		r, err := request(n)
		if err != nil {
			panic(err)
		}
		if response, err := web.Do(r); err == nil {
			_, _ = io.Copy(io.Discard, response.Body)
			_ = response.Body.Close()
		}
	}
}

// forbidden returns commands of an auditor, who may not attest. Nodes refuse them before
// they use up a nonce, so they can be sent again and again.
func (target attackTarget) forbidden(t *testing.T) (commands [][]byte) {
	signer := command.Signer{Key: keyOf("ada"), Era: "0-" + strings.Repeat("0", 64)}
	if _, err := hex.Decode(signer.Cluster[:], []byte(target.cluster)); err != nil {
		t.Fatal(err)
	}
	for nonce := range uint64(64) {
		e, err := signer.Build(&fsm.Attest{Market: energy, Ranges: []fsm.AttestedRange{{From: 1, To: 1024}}}, fmt.Sprint(nonce%16), nonce+1, time.Now(), time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		commands = append(commands, e.JSON())
	}
	return commands
}

func attackWithKey(t *testing.T, target attackTarget) {
	const senders, perSecond = 60, 600
	commands, web := target.forbidden(t), insecure(t)
	for i := range senders {
		go repeat(web, perSecond/senders, func(n int) (*http.Request, error) {
			return http.NewRequest(http.MethodPost, target.urls[(i+n)%3]+"/v1/commands", bytes.NewReader(commands[(i+n)%len(commands)]))
		})
	}
}

// attackAsStrangers sends public reads, reads with a wrong token, and commands.
func attackAsStrangers(t *testing.T, target attackTarget) {
	const strangers, perSecond = 64, 1000
	commands := target.forbidden(t)
	paths := []string{"/v1/nodes", "/v1/genesis", "/v1/conditions", "/openapi.json", "/reference", "/v1/markets", "/v1/commands"}
	for i := range strangers {
		web := webFrom(t, fmt.Sprintf("127.0.1.%d", i+1))
		go repeat(web, float64(perSecond)/strangers, func(n int) (*http.Request, error) {
			path, url := paths[(i+n)%len(paths)], target.urls[n%3]
			if path == "/v1/commands" {
				return http.NewRequest(http.MethodPost, url+path, bytes.NewReader(commands[n%len(commands)]))
			}
			r, err := http.NewRequest(http.MethodGet, url+path, nil)
			if err == nil {
				r.Header.Set("Authorization", "Bearer wrong")
			}
			return r, err
		})
	}
}
