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

	"github.com/tallyvault/tallyvault/internal/transfer"
)

// receiveFor is a transfer at the least rate.
func receiveFor(ctx context.Context, span time.Duration) {
	watch := transfer.Pace{Patience: 5 * time.Second, Rate: transfer.ClientRate}.Watch(ctx)
	defer watch.End()
	for range span / time.Second {
		<-time.After(time.Second)
		watch.Moved(transfer.ClientRate)
	}
}

func TestTimeLimitCountsSilence(t *testing.T) {
	for name, c := range map[string]struct {
		flags []cli.Flag
		every func(l *connectedLimit, round uint64) // ten seconds, for 100
		ends  time.Duration
		says  string
	}{
		"a long read":         {[]cli.Flag{StaleFlag()}, func(l *connectedLimit, _ uint64) { l.answered() }, 160, ""},
		"a command that acts": {nil, func(l *connectedLimit, _ uint64) { l.answered() }, 60, ""},
		"a slow transfer": {nil, func(l *connectedLimit, round uint64) {
			if round == 1 {
				go receiveFor(l.limit, 80*time.Second)
			}
		}, 140, ""},
		"an index that grows": {nil, func(l *connectedLimit, round uint64) { l.indexing(1000*round, 20_000) }, 160, "10,000 of 20,000 leaves"},
		"an index that hangs": {nil, func(l *connectedLimit, _ uint64) { l.indexing(5, 20_000) }, 70, "5 of 20,000 leaves"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var said bytes.Buffer
			action := func(ctx *cli.Context) error {
				connected := &connectedLimit{c: ctx}
				limit := connected.start()
				began := time.Now()
				var took time.Duration
				context.AfterFunc(limit, func() { took = time.Since(began) })
				for round := range uint64(10) {
					<-time.After(10 * time.Second)
					synctest.Wait()
					c.every(connected, round+1)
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
