package signing

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// inVerb returns the error of an action that runs with some arguments.
func inVerb(action cli.ActionFunc, arguments ...string) error {
	flags := []cli.Flag{&cli.BoolFlag{Name: "complete"}, &cli.DurationFlag{Name: "timeout", Value: time.Minute}, WaitFinalFlag()}
	app := &cli.App{Writer: io.Discard, ErrWriter: io.Discard, Flags: flags, ExitErrHandler: func(*cli.Context, error) {}}
	app.Action = func(c *cli.Context) error {
		shell.Begin(c)
		return action(c)
	}
	return app.Run(append([]string{"tallyvault"}, arguments...))
}

// The saved file has one command. Somebody who sends it must not believe that her whole sheet counts.
func TestAnUnknownOutcomeNamesTheRestOfItsRun(t *testing.T) {
	var list batch
	for i := range 3 {
		list = append(list, envelope.Envelope{Payload: fmt.Append(nil, i)})
	}
	for name, c := range map[string]struct {
		place, later int
		want         string
	}{
		"the first":            {0, 0, "2 commands after this one. Afterwards, " + repeatRun},
		"the last of its step": {2, 1, "1 command after this one. Afterwards, " + repeatRun},
		"the last of all":      {2, 0, "both could take effect."},
	} {
		e := list[c.place]
		j := &job{later: c.later, onward: repeatRun, files: map[string]string{}}
		for _, one := range list {
			j.addFromFile(one, "saved.json")
		}
		sent, _ := errors.AsType[*shell.SentError](j.unresolved(e, submitAgain, client.ErrUnknown))
		if !strings.Contains(sent.Advice, "tallyvault submit saved.json") || !strings.HasSuffix(sent.Advice, c.want) {
			t.Errorf("%s: %s", name, sent.Advice)
		}
	}
}

func TestAnUnknownOutcomeIsSaidOnce(t *testing.T) {
	var out strings.Builder
	err := inVerb(func(c *cli.Context) error {
		c.App.Writer = &out
		result, _ := submitResultOf(envelope.Envelope{}, api.Outcome{}, fmt.Errorf("%w: the line broke", client.ErrUnknown))
		return printOutcome(c, result)
	})
	if err != nil || strings.Count(out.String(), "not known") != 1 || !strings.Contains(out.String(), "the line broke") {
		t.Errorf("%s, %v", &out, err)
	}
}

func TestTheAdviceToDeclineNamesEachHeldCommandOnce(t *testing.T) {
	group := postedSheet()[:1] // the findings count only the commands of their kind
	for i := range 3 {
		group = append(group, client.Pending{Command: envelope.Envelope{Payload: fmt.Append(nil, i)}})
	}
	ids := doomedIDs(group, &review.Doomed{Name: "unknown", Reasons: []review.Finding{{Command: 2}, {Command: 1}, {Command: 2}}})
	if want := []string{review.ShortID(group[2].Command), review.ShortID(group[3].Command)}; !slices.Equal(ids, want) {
		t.Errorf("%v, want %v", ids, want)
	}
}

func TestACommandMayWaitAtASilentNode(t *testing.T) {
	for _, failed := range []client.NodeErrors{nil, {{URL: "https://node.test", Err: client.ErrUnavailable}}} {
		err := inVerb(func(c *cli.Context) error {
			_, err := namedIn(c, client.Inbox{Failed: failed})
			return err
		}, "9f3a61c2be04")
		if err == nil || strings.Contains(err.Error(), "at the nodes that responded") != (len(failed) > 0) {
			t.Errorf("with %d silent nodes: %v", len(failed), err)
		}
	}
}

func TestACompleteListNeedsTheDelayedCommands(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	defer server.Close()
	config := client.Config{URLs: []string{server.URL}, CA: x509.NewCertPool(), NoRetry: true}
	config.CA.AddCert(server.Certificate())
	node, err := client.Dial(config)
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	list := func(c *cli.Context) error { return printDelayed(t.Context(), c, node, words.Describer{}) }
	if err := inVerb(list); err != nil {
		t.Errorf("a plain list ends with %v", err)
	}
	if err := inVerb(list, "--complete"); err == nil || !strings.Contains(err.Error(), "incomplete") {
		t.Errorf("a complete list ends with %v", err)
	}
}
