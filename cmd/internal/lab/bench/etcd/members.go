package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/server/v3/etcdmain"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/bench"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/child"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/wait"
)

// healthyWithin bounds the first election.
const healthyWithin = time.Minute

// memberName is the name under which this program runs itself as a member.
const memberName = "etcd-member"

// serveIfMember runs etcd's own main function, and exits, if this process was started as a member.
func serveIfMember() {
	if os.Args[0] == memberName {
		etcdmain.Main(os.Args)
		os.Exit(0)
	}
}

// members are the processes of an etcd cluster on this machine. They have etcd's default settings, but take a whole
// batch in one transaction.
type members struct {
	urls       []string       // for clients
	listening  []string       // addresses for other members
	advertised []string       // the same, or those of the links
	links      *slowlink.Mesh // nil without links

	processes  []*child.Process
	relays     sync.WaitGroup
	disconnect context.CancelFunc
}

// startMembers starts a member for each node of the configuration, with the same links, and waits for a leader. An
// empty program means this one.
func startMembers(ctx context.Context, program string, config bench.Config) (*members, error) {
	program, err := memberProgram(program)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(config.Dir, 0o700); err != nil {
		return nil, err
	}
	if err := trial.CheckEmpty(config.Dir); err != nil {
		return nil, err
	}
	addresses, err := trial.LoopbackAddresses(config.Nodes)
	if err != nil {
		return nil, err
	}
	m := &members{}
	for _, a := range addresses {
		m.urls = append(m.urls, "http://"+a.API)
		m.listening = append(m.listening, a.Peer)
	}
	if err := m.start(ctx, program, config); err != nil {
		m.stop()
		return nil, fmt.Errorf("starting etcd in %s: %w", config.Dir, err)
	}
	return m, nil
}

// memberProgram returns the path of a program, or of this one if the name is empty.
func memberProgram(name string) (string, error) {
	if name == "" {
		return os.Executable()
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("correct -etcd, or omit it to use the built-in etcd: %w", err)
	}
	return path, nil
}

func (m *members) start(ctx context.Context, program string, config bench.Config) error {
	if err := m.connect(ctx, config.Link); err != nil {
		return err
	}
	var all []string
	for i, address := range m.advertised {
		all = append(all, fmt.Sprintf("etcd-%d=http://%s", i, address))
	}
	for i := range m.advertised {
		name := fmt.Sprintf("etcd-%d", i)
		dir := filepath.Join(config.Dir, name)
		cmd := exec.Command(program, "--name", name, "--data-dir", dir, "--initial-cluster", strings.Join(all, ","),
			"--listen-peer-urls", "http://"+m.listening[i], "--initial-advertise-peer-urls", "http://"+m.advertised[i],
			"--listen-client-urls", m.urls[i], "--advertise-client-urls", m.urls[i], "--max-txn-ops", strconv.Itoa(bench.MaxBatch))
		cmd.Args[0] = memberName
		process, err := child.StartLogged(cmd, dir+".log")
		if err != nil {
			return err
		}
		m.processes = append(m.processes, process)
	}
	return m.awaitHealthy(ctx)
}

func (m *members) awaitHealthy(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, healthyWithin)
	defer cancel()
	for _, url := range m.urls {
		for !healthy(ctx, url) {
			if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
				return fmt.Errorf("waiting for %s: %w", url, err)
			}
		}
	}
	return nil
}

func healthy(ctx context.Context, url string) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/health", nil)
	if err != nil {
		return false
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// stop ends the members and their links.
func (m *members) stop() {
	for _, p := range m.processes {
		_ = p.Kill() // their data is not needed again
	}
	m.disconnect()
	m.relays.Wait()
}
