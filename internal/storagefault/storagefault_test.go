package storagefault

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

var errFull = &fs.PathError{Op: "write", Path: "/secret/file", Err: syscall.ENOSPC}

// pass lets simulated time pass.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// Neither time nor the success of another operation ends a fault.
func TestOnlyTheSameOperationEndsAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		s, first := New(slog.New(slog.NewTextHandler(&log, nil))), Operation{Part: Inbox, Name: "first"}
		s.Report(first, errFull)
		pass(time.Hour)
		s.Report(first, errFull)
		s.Report(Operation{Part: Inbox, Name: "second"}, nil)
		s.Report(Operation{Part: Books, Name: "first"}, nil)
		want := Fault{Part: Inbox, Cause: syscall.ENOSPC.Error(), ForMs: time.Hour.Milliseconds()}
		if got := s.List(); len(got) != 1 || got[0] != want || s.Count(Inbox) != 2 {
			t.Errorf("%d errors: %+v", s.Count(Inbox), got)
		}
		s.Report(first, nil)
		if got := s.List(); got != nil {
			t.Errorf("after a success: %+v", got)
		}
		if lines := strings.Count(log.String(), "\n"); lines != 2 || !strings.Contains(log.String(), errFull.Path) {
			t.Errorf("the log is\n%s", &log)
		}
	})
}

// The set repeats an operation until it succeeds. A short fault stays visible for a while.
func TestRepeatedOperation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(slog.New(slog.DiscardHandler))
		go s.Run(t.Context(), time.Second)
		var attempts atomic.Int32
		s.Report(Operation{Part: Notes, Repeat: func() error {
			if attempts.Add(1) < 3 {
				return errFull
			}
			return nil
		}}, errFull)
		pass(shownFor - time.Second)
		if got := s.List(); len(got) != 1 || !got[0].Over || attempts.Load() != 3 {
			t.Errorf("after %d attempts: %+v", attempts.Load(), got)
		}
		pass(time.Second)
		if got := s.List(); got != nil {
			t.Errorf("later: %+v", got)
		}
	})
}

func TestOperationsAreLimited(t *testing.T) {
	s := New(slog.New(slog.DiscardHandler))
	for i := range maxOperations + 1 {
		s.Report(Operation{Part: Inbox, Name: fmt.Sprint(i), Repeat: func() error { return nil }}, errFull)
	}
	if kept := len(s.repeatable()); kept != maxOperations {
		t.Errorf("%d operations are kept", kept)
	}
}

func TestErrorsOfPeersAreNotOfFiles(t *testing.T) {
	if !OfFile(fmt.Errorf("receive: %w", errFull)) || OfFile(&net.OpError{Err: syscall.ECONNRESET}) || OfFile(errors.New("short read")) {
		t.Error("the errors are confused")
	}
}
