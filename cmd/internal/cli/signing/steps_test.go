package signing

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// postedSheet returns a batch whose steps have one, two and one commands.
func postedSheet() (list []client.Pending) {
	for i, expires := range []int64{10, 11, 11, 12} {
		h := fsm.ThresholdHeader{Era: genesis.FirstEra, Salt: [16]byte{byte(i)}, IssuedAt: 1, ExpiresAt: expires}
		e := command.Unsigned("set_account", &fsm.SetAccount{ThresholdHeader: h, Principal: "sola"})
		list = append(list, client.Pending{Command: e, Issued: time.UnixMilli(1), Expires: time.UnixMilli(expires)})
	}
	return list
}

func TestAnIDNamesExactlyItsCommandsInTheirSignedOrder(t *testing.T) {
	sheet := postedSheet()
	in := client.Inbox{Commands: []client.Pending{sheet[3], sheet[1], sheet[2], sheet[0]}}
	ids := func(list []client.Pending) []envelope.Identity {
		return words.Each(batchOf(list), envelope.Envelope.Identity)
	}
	for name, tt := range map[string]struct{ read, want []client.Pending }{
		"the batch":              {sheet, sheet},
		"a step":                 {sheet[1:3], sheet[1:3]},
		"a command":              {sheet[2:3], sheet[2:3]},
		"a batch that has grown": {sheet[:3], nil},
	} {
		var named []client.Pending
		err := inVerb(func(c *cli.Context) (err error) {
			named, err = namedIn(c, in)
			return err
		}, batchOf(tt.read).id())
		if !slices.Equal(ids(named), ids(tt.want)) || (err != nil) != (tt.want == nil) {
			t.Errorf("%s: %v, %v", name, ids(named), err)
		}
	}
}

func TestAFailedStepStopsTheLaterOnes(t *testing.T) {
	for want, failure := range map[string]error{"NOT sent: 1 command after step 2 of 3": nil, "1 command after this one": client.ErrUnknown} {
		var said strings.Builder
		var files []string
		err := inVerb(func(c *cli.Context) error {
			c.App.ErrWriter = &said
			j := &job{c: c, list: batchOf(postedSheet()), out: "set.json", onward: repeatRun}
			j.steps = []Step{{Title: "a", N: 1}, {Title: "b", N: 2}, {Title: "c", N: 1}}
			return j.finish(j.eachStep(func(n int, step *job) (Results, error) {
				files = append(files, step.out)
				if n == 0 {
					return Results{{}}, nil
				}
				said.WriteString(step.adviceOnRest(step.list[1]))
				return Results{{Failed: failure == nil}}, failure
			}))
		})
		if err == nil || failure != nil && !errors.Is(err, failure) {
			t.Errorf("the run ends with %v", err)
		}
		if !strings.Contains(said.String(), want) || !slices.Equal(files, []string{"set-1-a.json", "set-2-b.json"}) {
			t.Errorf("want %q, got %v and %s", want, files, &said)
		}
	}
}
