package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

var laterEra = "1-" + strings.Repeat("ab", 32)

// sendNode is a node with one lane. It logs each command whose nonce is free.
type sendNode struct {
	mu       sync.Mutex
	last     uint64
	log      map[string]*fsm.Command
	refusal  string // if set, the response to every command, also a logged one
	overtake int    // commands before which another program uses the nonce
	lose     func() // if set, it is called in place of the response to a command
}

func (n *sendNode) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *sendNode) serve(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	id, refusal := filepath.Base(r.URL.Path), "NotFound"
	switch {
	case id == "status":
		fmt.Fprintf(w, `{"era":%q}`, laterEra)
		return
	case id == "lanes":
		fmt.Fprintf(w, `{"index":"9","lanes":[{"lane":%q,"last_nonce":"%d"}]}`, r.FormValue("lane"), n.last)
		return
	case submits(r):
		id, refusal = n.apply(r.Body)
		if n.lose != nil {
			n.lose()
			panic(http.ErrAbortHandler)
		}
	}
	if n.log[id] == nil {
		w.WriteHeader(http.StatusConflict)
		fmt.Fprintf(w, `{"code":%q,"status":409}`, refusal)
		return
	}
	fmt.Fprintf(w, `{"id":%q,"accepted":true}`, id)
}

// apply returns the ID of a command, and the refusal for the case that the log lacks that ID.
func (n *sendNode) apply(body io.Reader) (id, refusal string) {
	if n.refusal != "" {
		return "", n.refusal
	}
	text, _ := io.ReadAll(body)
	e, err := command.Read(text)
	if err != nil {
		panic(err)
	}
	c, _ := command.Parse(e) // Read has parsed it
	if n.overtake > 0 {
		n.overtake--
		n.last++
	}
	if c.Header().Nonce > n.last {
		n.last = c.Header().Nonce
		n.log[e.Identity().String()] = c
	}
	return e.Identity().String(), "NonceReplay"
}

// newSender returns a client of a sendNode and of other nodes.
func newSender(t *testing.T, others ...http.HandlerFunc) (*client.Client, *sendNode) {
	t.Helper()
	node := &sendNode{log: map[string]*fsm.Command{}}
	config := client.Config{Key: ed25519.NewKeyFromSeed(make([]byte, 32)), Cluster: strings.Repeat("07", 16)}
	return clientOfAll(t, config, append([]http.HandlerFunc{node.serve}, others...)...), node
}

func withdrawal(amount uint64) *fsm.Withdraw {
	return &fsm.Withdraw{Amount: fsm.Amount{Lo: amount}, Payee: "DE89370400440532013000"}
}

func twoReadings() *fsm.SubmitReadings {
	return &fsm.SubmitReadings{Market: "energy", Readings: []fsm.ReadingRow{{Meter: "a", MeasuredAt: 1}, {Meter: "b", MeasuredAt: 1}}}
}

func TestSignAndSendFillsInTheHeader(t *testing.T) {
	c, node := newSender(t)
	node.change(func() { node.last, node.overtake = 4, 1 })
	payload := twoReadings()
	outcome, err := c.SignAndSend(t.Context(), payload)
	if err != nil || len(node.log) != 1 {
		t.Fatalf("%d commands, %v", len(node.log), err)
	}
	sent := node.log[outcome.ID].Body().(*fsm.SubmitReadings)
	life := time.Duration(sent.ExpiresAt-sent.IssuedAt) * time.Millisecond
	if sent.Cluster[15] != 7 || sent.Era != laterEra || sent.Lane != "13" || sent.Nonce != 6 || *sent.Signer != c.Signer().KeyID() {
		t.Errorf("header %+v", sent.Header)
	}
	if life < 9*time.Minute || life > 10*time.Minute || sent.Salt == [16]byte{} {
		t.Errorf("life %s, salt %x", life, sent.Salt)
	}
	if payload.Header != (fsm.Header{}) || payload.Salt != [16]byte{} {
		t.Errorf("the caller's payload has changed: %+v", payload)
	}
}

func TestConcurrentEqualCommandsAllTakeEffect(t *testing.T) {
	c, node := newSender(t)
	var calls sync.WaitGroup
	for range 8 {
		calls.Go(func() {
			if _, err := c.SignAndSend(t.Context(), withdrawal(1)); err != nil {
				t.Error(err)
			}
		})
	}
	calls.Wait()
	if len(node.log) != 8 {
		t.Errorf("%d commands", len(node.log))
	}
}

func TestUnknownOutcomeIsNeverSignedTwice(t *testing.T) {
	for _, payload := range []any{withdrawal(1), twoReadings()} {
		c, node := newSender(t)
		ctx, cancel := context.WithCancel(t.Context())
		node.change(func() { node.lose = cancel })
		_, err := c.SignAndSend(ctx, payload)
		unknown, ok := errors.AsType[*client.UnknownError](err)
		if !ok || !errors.Is(err, client.ErrUnknown) {
			t.Fatalf("a lost response: %v", err)
		}
		if _, err := c.Send(ctx, unknown.Command); !errors.Is(err, client.ErrUnknown) || errors.Is(err, client.ErrUnavailable) {
			t.Errorf("a retry that reaches no node: %v", err)
		}
		node.change(func() { node.lose = nil })
		_, err = c.SignAndSend(t.Context(), payload)
		if pending, ok := errors.AsType[*client.PendingError](err); !ok || pending.Earlier.Identity() != unknown.Command.Identity() {
			t.Errorf("an equal call: %v", err)
		}
		if _, err := c.SignAndSend(t.Context(), withdrawal(2)); err != nil {
			t.Errorf("another command: %v", err)
		}

		node.change(func() { node.refusal = "Expired" })
		if outcome, err := c.Send(t.Context(), unknown.Command); err != nil || !outcome.Accepted {
			t.Errorf("the log has the command, but the retry returns %v", err)
		}
		node.change(func() { node.refusal = "" })
		if _, err := c.SignAndSend(t.Context(), payload); err != nil || len(node.log) != 3 {
			t.Errorf("an equal call after the outcome: %d commands, %v", len(node.log), err)
		}
	}
}

func TestOnlyAConfirmedRefusalEndsACommand(t *testing.T) {
	c, node := newSender(t)
	node.change(func() { node.refusal = "Expired" })
	for range 2 {
		if _, err := c.SignAndSend(t.Context(), withdrawal(1)); !client.IsCode(err, "Expired") {
			t.Errorf("the only node refuses: %v", err)
		}
	}
	c, node = newSender(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	node.change(func() { node.refusal = "Expired" })
	if _, err := c.SignAndSend(t.Context(), withdrawal(1)); !errors.Is(err, client.ErrUnknown) || client.IsCode(err, "Expired") {
		t.Errorf("one of two nodes refuses: %v", err)
	}
}

func TestSignReservesNonces(t *testing.T) {
	c, _ := newSender(t)
	var signed [3]envelope.Envelope
	for i := range signed {
		var err error
		if signed[i], err = c.Sign(t.Context(), withdrawal(1)); err != nil {
			t.Fatal(err)
		}
	}
	for _, i := range []int{0, 2} {
		if _, err := c.Send(t.Context(), signed[i]); err != nil {
			t.Errorf("command %d: %v", i, err)
		}
	}
	if _, err := c.Send(t.Context(), signed[1]); !client.IsCode(err, "NonceReplay") {
		t.Errorf("an overtaken command: %v", err)
	}
}

func TestSigningStopsAtTooManyUnknownOutcomes(t *testing.T) {
	c, _ := newSender(t)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for i := range uint64(1024) {
		e, err := c.Signer().Build(withdrawal(i+2), "1", i+1, time.Now(), 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Send(ended, e); !errors.Is(err, client.ErrUnknown) {
			t.Fatal(err)
		}
	}
	_, err := c.Sign(t.Context(), withdrawal(1))
	pending, ok := errors.AsType[*client.PendingError](err)
	if !ok {
		t.Fatalf("at the limit: %v", err)
	}
	if _, err := c.Send(t.Context(), pending.Earlier); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Sign(t.Context(), withdrawal(1)); err != nil {
		t.Errorf("below the limit: %v", err)
	}
}

func TestInvalidPayloadsAreNotSent(t *testing.T) {
	c, node := newSender(t)
	for want, payload := range map[string]any{
		"<nil> is not a pointer":        nil,
		"fsm.Withdraw is not a pointer": *withdrawal(1),
		"nil *fsm.Withdraw":             (*fsm.Withdraw)(nil),
		"multisig":                      &fsm.Deposit{},
		"approve":                       &fsm.Vote{Verdict: "yes"},
		"not well-formed":               &fsm.SubmitReadings{Market: "energy"},
		"UTF-8":                         &fsm.Withdraw{Amount: fsm.Amount{Lo: 1}, Payee: "\xff"},
	} {
		if _, err := c.SignAndSend(t.Context(), payload); !strings.Contains(fmt.Sprint(err), want) || len(node.log) > 0 {
			t.Errorf("want an error with %q, got %v", want, err)
		}
	}
	if _, err := clientOf(t, node.serve).SignAndSend(t.Context(), withdrawal(1)); !strings.Contains(fmt.Sprint(err), "no key") {
		t.Errorf("without a key: %v", err)
	}
}

func TestOpen(t *testing.T) {
	const genesisFile = "../../deploy/examples/vectors/genesis.json"
	key, err := keytext.FromSeed(keytext.Ed25519, [32]byte{1})
	if err != nil {
		t.Fatal(err)
	}
	plain, encrypted := filepath.Join(t.TempDir(), "plain.key"), filepath.Join(t.TempDir(), "encrypted.key")
	for name, text := range map[string]string{plain: key.Text("ann"), encrypted: "-----BEGIN AGE ENCRYPTED FILE-----\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	external := client.Config{Signer: key.Ed25519()}
	for _, test := range []struct {
		genesis, key string
		config       client.Config
		want         string
	}{
		{genesisFile, plain, client.Config{}, "<nil>"},
		{genesisFile, "", external, "<nil>"},
		{genesisFile, plain, external, "not both"},
		{genesisFile, encrypted, client.Config{}, "passphrase"},
		{plain, genesisFile, client.Config{}, "the genesis file first"},
		{"missing.json", plain, client.Config{}, "missing.json"},
	} {
		c, err := client.Open(test.genesis, test.key, test.config)
		if !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s, %s: want %q, got %v", test.genesis, test.key, test.want, err)
		}
		if err != nil {
			continue
		}
		if s := c.Signer(); s.KeyID() != key.ID() || s.Cluster == [16]byte{} {
			t.Errorf("key %s, cluster %x", s.KeyID(), s.Cluster)
		}
		c.Close()
	}
}
