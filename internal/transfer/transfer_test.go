package transfer

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

var pace = Pace{Patience: 10 * time.Second, Rate: 1000}

// feed moves so many bytes each second, until the watch ends or the seconds are over.
func feed(w *Watch, bytes, seconds int) {
	for range seconds {
		select {
		case <-w.Done():
			return
		case <-time.After(time.Second):
			w.Moved(bytes)
		}
	}
}

func TestWatchEndsOnlyAStalledTransfer(t *testing.T) {
	for name, c := range map[string]struct {
		bytes, seconds int
		ends           time.Duration
		silent         bool
	}{
		"silent from the start":    {0, 0, 10 * time.Second, true},
		"an hour at the rate":      {1000, 3600, 3610 * time.Second, true},
		"a burst saves up no time": {1 << 20, 1, 11 * time.Second, true},
		"below the rate":           {400, 3600, 15999 * time.Millisecond, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				w := pace.Watch(t.Context())
				defer w.End()
				below, cancel := context.WithCancel(w)
				defer cancel()
				feed(w, c.bytes, c.seconds)
				<-below.Done()
				if took := time.Since(began); (took - c.ends).Abs() > time.Second {
					t.Errorf("ended after %v, want %v", took, c.ends)
				}
				stall, ok := errors.AsType[*StallError](context.Cause(below))
				if !ok || stall.Silent != c.silent || !errors.Is(below.Err(), context.DeadlineExceeded) {
					t.Errorf("error %v, cause %v", below.Err(), context.Cause(below))
				}
			})
		})
	}
}

func TestJobsTimeDoesNotPassWhileTransfersMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		outer, cancel := WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		inner, cancel := WithTimeout(outer, 20*time.Second)
		defer cancel()
		var transfers sync.WaitGroup
		for range 3 {
			transfers.Go(func() {
				w := pace.Watch(inner)
				defer w.End()
				feed(w, 5000, 100)
			})
		}
		transfers.Wait()
		if deadline, _ := Deadline(inner); deadline.Sub(began) != 105*time.Second {
			t.Errorf("the deadline is after %v", deadline.Sub(began))
		}
		<-inner.Done()
		if took := time.Since(began); took != 105*time.Second || !errors.Is(inner.Err(), context.DeadlineExceeded) {
			t.Errorf("ended after %v with %v", took, inner.Err())
		}
	})
}

func TestJobThatPollsEnds(t *testing.T) {
	for name, poll := range map[string]func(context.Context){
		"large answers with pauses": func(job context.Context) {
			w := pace.Watch(job)
			w.Moved(1 << 20)
			w.End()
			<-time.After(time.Second)
		},
		"long polls": func(job context.Context) {
			w := pace.Watch(job)
			defer w.End()
			w.Hold(30 * time.Second)
			<-time.After(30 * time.Second)
			w.Resume()
			w.Moved(1 << 20)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				job, cancel := WithTimeout(t.Context(), 100*time.Second)
				defer cancel()
				for began := time.Now(); job.Err() == nil; poll(job) {
					if time.Since(began) > 101*time.Second {
						t.Fatal("the job goes on")
					}
				}
			})
		})
	}
}

func TestLimitEndsWithItsParent(t *testing.T) {
	parent, stop := context.WithCancel(t.Context())
	job, cancel := WithTimeout(parent, time.Hour)
	defer cancel()
	stop()
	if err := job.Err(); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
	<-job.Done()
}

func TestConnKeepsADeadlineAheadOfItsBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		c := NewConn(near, pace.Rate)
		const size = 64 * Step
		go func() {
			for range size / Step {
				<-time.After(5 * time.Second)
				_, _ = io.CopyN(io.Discard, far, Step)
			}
		}()
		if err := c.SetDeadline(time.Now().Add(pace.Patience)); err != nil {
			t.Fatal(err)
		}
		if n, err := c.Write(make([]byte, size)); n != size || err != nil {
			t.Fatalf("wrote %d bytes: %v", n, err)
		}
		sent := time.Now()
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(sent) != pace.Patience {
			t.Errorf("the wait for an answer ended after %v with %v", time.Since(sent), err)
		}
	})
}

func TestSilenceBeginsWithTheLastByte(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := WithSilence(t.Context(), 2*time.Second)
		defer cancel()
		watch := pace.Watch(ctx)
		defer watch.End()
		feed(watch, 1, 5)
		<-ctx.Done()
		if took := time.Since(began); took != 7*time.Second {
			t.Errorf("it ends after %v", took)
		}
	})
}

func TestShortAnswersDoNotProlongASilenceForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := WithSilence(t.Context(), 2*time.Second)
		defer cancel()
		for ctx.Err() == nil && time.Since(began) < time.Hour {
			watch := pace.Watch(ctx)
			watch.Moved(20)
			watch.End()
			<-time.After(700 * time.Millisecond)
		}
		if took := time.Since(began); took.Truncate(time.Second) != 12*time.Second || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			t.Errorf("it ends after %v with %v", took, ctx.Err())
		}
	})
}

func TestShortenOnlyBringsTheDeadlineForward(t *testing.T) {
	for timeout, want := range map[time.Duration]time.Duration{time.Second: time.Second, time.Hour: time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			limit := NewLimit(t.Context(), time.Minute)
			limit.Shorten(timeout)
			if <-limit.Done(); time.Since(began) != want {
				t.Errorf("shortened to %s, it ends after %s", timeout, time.Since(began))
			}
		})
	}
}
