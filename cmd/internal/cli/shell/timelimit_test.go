package shell

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/urfave/cli/v2"
)

func TestTimeLimitCountsSilence(t *testing.T) {
	for name, c := range map[string]struct {
		flags []cli.Flag
		every func(l *timeLimit, round uint64) // ten seconds, for 100
		ends  time.Duration
		says  string
	}{
		"a long read":         {[]cli.Flag{StaleFlag()}, func(l *timeLimit, _ uint64) { l.answered() }, 160, ""},
		"a command that acts": {nil, func(l *timeLimit, _ uint64) { l.answered() }, 60, ""},
		"an index that grows": {nil, func(l *timeLimit, round uint64) { l.indexing(1000*round, 20_000) }, 160, "10,000 of 20,000 leaves"},
		"an index that hangs": {nil, func(l *timeLimit, _ uint64) { l.indexing(5, 20_000) }, 70, "5 of 20,000 leaves"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var said bytes.Buffer
			action := func(ctx *cli.Context) error {
				limit, began := newTimeLimit(ctx), time.Now()
				limit.start()
				if _, fixed := limit.Deadline(); fixed != (c.flags == nil) {
					t.Errorf("%s: it has a deadline: %t", name, fixed)
				}
				var took time.Duration
				context.AfterFunc(limit, func() { took = time.Since(began) })
				for round := range uint64(10) {
					<-time.After(10 * time.Second)
					synctest.Wait()
					c.every(limit, round+1)
				}
				<-limit.Done()
				if synctest.Wait(); took != c.ends*time.Second || !errors.Is(limit.Err(), context.DeadlineExceeded) || !strings.Contains(said.String(), c.says) {
					t.Errorf("%s: it ends after %v with %v: %s", name, took, limit.Err(), &said)
				}
				return nil
			}
			app := cli.App{ErrWriter: &said, Commands: []*cli.Command{{Name: "c", Flags: append(c.flags, ClusterFlags()...), Action: action}}}
			if err := app.Run([]string{"tallyvault", "c"}); err != nil {
				t.Error(err)
			}
		})
	}
}
