package sandbox

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/wait"
)

const (
	// reviveFile is the request of another terminal to start the processes that have ended. They then
	// belong to the sandbox again, which stops them with the others.
	reviveFile = "revive"
	// failureFile has the reason why the last request failed, or nothing. It is written before reviveFile is removed.
	failureFile = logDir + "/revive.log"
	// reviveWithin bounds the wait for a node that hangs.
	reviveWithin = time.Minute
	// agentsFailWithin is the time in which an agent, which has no probe, ends if it cannot start.
	agentsFailWithin = time.Second
)

// Revive lets the sandbox that runs in a directory start its ended processes, and restart its agents.
// It returns nil if all run then.
func Revive(ctx context.Context, dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	sh := Shell{Dir: dir}
	if !sh.has(recordFile) || !isRunning(dir) {
		return fmt.Errorf("no sandbox is running in %s\nOmit --revive to start it, or name another one with --dir", phrase.Quote(dir))
	}
	if err := sh.write(reviveFile, ""); err != nil {
		return err
	}
	err = await(ctx, func(context.Context) error {
		if sh.has(reviveFile) {
			return errors.New("the sandbox does not respond")
		}
		return nil
	})
	if err != nil {
		return err
	}
	failure, err := limited.ReadSmall(sh.path(failureFile))
	if len(failure) > 0 {
		return errors.New(string(failure))
	}
	return err
}

func isRunning(dir string) bool {
	held, err := lock(dir)
	if err == nil {
		_ = held.Close() // the lock also ends with the process
	}
	return errors.Is(err, errRunning)
}

// reviveOnRequest serves a request of [Revive], if there is one.
func (s *sandbox) reviveOnRequest(ctx context.Context) error {
	if !s.sh.has(reviveFile) {
		return nil
	}
	failure := ""
	if err := s.revive(ctx); err != nil {
		failure = err.Error()
	} else {
		s.print("All processes are running.")
	}
	return errors.Join(s.sh.write(failureFile, failure), os.Remove(s.sh.path(reviveFile)))
}

func (s *sandbox) revive(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reviveWithin)
	defer cancel()
	if err := s.start(ctx); err != nil {
		return err
	}
	if err := wait.Sleep(ctx, agentsFailWithin); err != nil {
		return err
	}
	return s.servers.notStarted(s.servers.takeEnded())
}
