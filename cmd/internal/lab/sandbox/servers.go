package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"sync"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/child"
)

// Servers are the commands that run until they are stopped: nodes, agents and the web UI.
// Each has the files logs/NAME.log and, while it runs, NAME.pid.
type Servers struct {
	Shell Shell
	// Spare is the number of servers that may fail to start. A new committee needs all its nodes.
	Spare int
	list  []*server
}

type server struct {
	*child.Process
	name  string
	probe string // a URL that responds with 200 when it is ready, or ""
}

const logDir = "logs"

func (s *server) logFile() string { return logDir + "/" + s.name + ".log" }

func pidFile(name string) string { return name + ".pid" }

// start starts a server unless it is running. variables are further ones of its environment.
func (s *Servers) start(name, line, probe string, variables ...string) (err error) {
	s.list = slices.DeleteFunc(s.list, func(one *server) bool { return one.name == name && !one.Running() })
	if slices.ContainsFunc(s.list, func(one *server) bool { return one.name == name }) {
		return nil
	}
	if err := os.MkdirAll(s.Shell.path(logDir), 0o700); err != nil {
		return err
	}
	cmd := s.Shell.command(line)
	cmd.Env = append(cmd.Env, variables...)
	started := &server{name: name, probe: probe}
	started.Process, err = child.StartLogged(cmd, s.Shell.path(started.logFile()))
	if err != nil {
		return fmt.Errorf("starting %s: %w", name, err)
	}
	s.list = append(s.list, started)
	return s.Shell.write(pidFile(name), fmt.Sprintln(started.Pid()))
}

// awaitReady waits until every running server with a probe is ready. It fails at once if more than Spare have ended.
func (s *Servers) awaitReady(ctx context.Context) error {
	err := await(ctx, func(ctx context.Context) error {
		if len(s.ended()) > s.Spare {
			return nil
		}
		for _, one := range s.list {
			if one.probe == "" || !one.Running() {
				continue
			}
			if err := probe(ctx, one.probe); err != nil {
				return fmt.Errorf("%s is not ready: %w", one.name, err)
			}
		}
		return nil
	})
	if ended := s.ended(); len(ended) > s.Spare {
		return s.notStarted(ended)
	}
	return err
}

// notStarted returns an error that names each of these servers, or nil for none.
func (s *Servers) notStarted(ended []*server) error {
	var failures []error
	for _, one := range ended {
		failures = append(failures, fmt.Errorf("%s did not start. The reason is at the end of\n  %s", one.name, s.Shell.path(one.logFile())))
	}
	return errors.Join(failures...)
}

// ended returns the servers with a probe that have ended.
func (s *Servers) ended() []*server {
	return slices.DeleteFunc(slices.Clone(s.list), func(one *server) bool { return one.probe == "" || one.Running() })
}

// maxReasons bounds the part of a response that says why a server is not ready.
const maxReasons = 512

func probe(ctx context.Context, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // only read
	if response.StatusCode != http.StatusOK {
		reasons, _ := io.ReadAll(io.LimitReader(response.Body, maxReasons)) // the status is the result
		return fmt.Errorf("%s: %s", response.Status, reasons)
	}
	return nil
}

// takeEnded returns the servers that have ended since the last call.
func (s *Servers) takeEnded() (ended []*server) {
	var running []*server
	for _, one := range s.list {
		if one.Running() {
			running = append(running, one)
			continue
		}
		ended = append(ended, one)
		_ = os.Remove(s.Shell.path(pidFile(one.name))) // the person may have removed it
	}
	s.list = running
	return ended
}

// stop stops a server if it runs, so that it can be started again.
func (s *Servers) stop(name string) {
	for _, one := range s.list {
		if one.name == name {
			_ = one.Stop() // it has ended either way
		}
	}
}

// Stop stops all servers, and returns when their processes have ended.
func (s *Servers) Stop() error {
	s.takeEnded()
	failures := make([]error, len(s.list))
	var all sync.WaitGroup
	for i, one := range s.list {
		all.Go(func() {
			if err := one.Stop(); err != nil {
				failures[i] = fmt.Errorf("stopping %s: %w; see %s", one.name, err, s.Shell.path(one.logFile()))
			}
		})
	}
	all.Wait()
	s.takeEnded()
	return errors.Join(failures...)
}
