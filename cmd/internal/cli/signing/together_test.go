package signing

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A refusingNode refuses the first command that it gets, and accepts all others.
type refusingNode struct {
	mu       sync.Mutex
	requests [][]string // the notes of their disputes
}

func (n *refusingNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	body, _ := io.ReadAll(r.Body)
	var notes []string
	for line := range bytes.Lines(body) {
		e, _ := envelope.Parse(bytes.TrimSpace(line))
		var dispute struct{ Note string }
		_ = json.Unmarshal(e.Payload, &dispute)
		outcome := api.Outcome{ID: e.Identity().String(), Command: "dispute", Accepted: true}
		if len(n.requests)+len(notes) == 0 {
			outcome.Accepted = false
			outcome.Code, outcome.Cause = string(fsm.LimitExceeded), "too many open disputes"
		}
		notes = append(notes, dispute.Note)
		if strings.HasSuffix(r.URL.Path, ":batch") {
			_ = json.NewEncoder(w).Encode(api.BatchLine{Line: len(notes), Outcome: &outcome})
		} else {
			_ = json.NewEncoder(w).Encode(outcome)
		}
	}
	if len(notes) > 0 {
		n.requests = append(n.requests, notes)
	}
}

// disputeRun returns a run with a command for each note METER/MONTH.
func disputeRun(t *testing.T, c *cli.Context, notes ...string) *sequenceRun {
	key, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	r := &sequenceRun{key: keyfile.SignerOf(key), accepted: map[int]bool{}, job: &job{c: c}}
	r.Commands = make([]Single, len(notes))
	r.Subjects = func(i int) []string { return strings.Split(notes[i], "/")[:1] }
	signer := envelope.KeyID(r.key.ID())
	for i, note := range notes {
		h := command.Headers{Now: time.Now(), Life: time.Hour}.Single(ownLane, uint64(i+1), &signer)
		disputes := []fsm.DisputedSettlement{{Settlement: uint64(i + 1)}}
		e, err := Unsigned("dispute", &fsm.Dispute{Header: h, Market: "mwh", Disputes: disputes, Reason: oracle.WronglyExcluded, Note: note})
		if err != nil {
			t.Fatal(err)
		}
		r.list = append(r.list, e)
		r.places = append(r.places, i)
	}
	return r
}

// sendDisputes sends a [disputeRun], and returns the output and the error.
func sendDisputes(t *testing.T, node *client.Client, notes ...string) (string, error) {
	var said bytes.Buffer
	err := inVerb(func(c *cli.Context) error {
		c.App.Writer, c.App.ErrWriter = &said, &said
		r := disputeRun(t, c, notes...)
		r.quiet = true
		r.Resume = func(int) string { return "Run it again." }
		failure := r.sendList(node)
		r.reportProgress(failure)
		return failure
	})
	return said.String(), err
}

// dialHandler returns the client of a node that the handler plays.
func dialHandler(t *testing.T, handler http.Handler) *client.Client {
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)
	config := client.Config{URLs: []string{server.URL}, CA: x509.NewCertPool()}
	config.CA.AddCert(server.Certificate())
	node, err := client.Dial(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	return node
}

func TestARefusalHoldsBackTheLaterMonthOfItsMeter(t *testing.T) {
	refusing := &refusingNode{}
	node := dialHandler(t, refusing)

	said, err := sendDisputes(t, node, "roof/1", "barn/1", "roof/2")
	if sent, ok := errors.AsType[*shell.SentError](err); !ok || sent.Status != shell.ExitRefused {
		t.Errorf("the first run ends with %v", err)
	}
	for _, want := range []string{"too many open disputes", "1 of 3 commands took effect", "Run it again."} {
		if !strings.Contains(said, want) {
			t.Errorf("want %q in: %s", want, said)
		}
	}
	if said, err := sendDisputes(t, node, "roof/1", "roof/2"); err != nil || !strings.Contains(said, "2 of 2 commands") {
		t.Errorf("the second run ends with %v: %s", err, said)
	}
	refusing.mu.Lock()
	defer refusing.mu.Unlock()
	if got := fmt.Sprint(refusing.requests); got != "[[roof/1 barn/1] [roof/1] [roof/2]]" {
		t.Errorf("the requests have %s", got)
	}
}
