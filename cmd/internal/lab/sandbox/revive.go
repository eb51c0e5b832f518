package sandbox

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// reviveFile is the request of another terminal to start the processes that have ended. They then
// belong to the sandbox again, which stops them with the others.
const reviveFile = "revive"

// Revive lets the sandbox that runs in a directory start its ended processes. It returns when the sandbox has tried that.
func Revive(ctx context.Context, dir string) error {
	sh := Shell{Dir: dir}
	if !sh.has(recordFile) || !isRunning(dir) {
		return fmt.Errorf("no sandbox is running in %s.\nConnect this terminal to yours, or leave out --revive to start one", phrase.Quote(dir))
	}
	if err := sh.write(reviveFile, ""); err != nil {
		return err
	}
	return await(ctx, func(context.Context) error {
		if sh.has(reviveFile) {
			return errors.New("the sandbox does not respond")
		}
		return nil
	})
}

func isRunning(dir string) bool {
	held, err := lock(dir)
	if err == nil {
		_ = held.Close() // the lock also ends with the process
	}
	return errors.Is(err, errRunning)
}

// reviveOnRequest serves a request of [Revive], if there is one.
func (s *sandbox) reviveOnRequest(ctx context.Context) {
	if !s.sh.has(reviveFile) {
		return
	}
	err := s.start(ctx)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		s.print("%v", err)
	case len(s.servers.ended()) == 0:
		s.print("All processes are running.")
	}
	_ = os.Remove(s.sh.path(reviveFile)) // otherwise the next look serves it again
}
