package client_test

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	stded25519 "crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// device is a key of the standard library that counts its signatures.
type device struct {
	stded25519.PrivateKey
	touches atomic.Int32
	err     error
	faulty  bool
}

func newDevice() *device { return &device{PrivateKey: stded25519.NewKeyFromSeed(make([]byte, 32))} }

func (d *device) Sign(random io.Reader, message []byte, opts crypto.SignerOpts) ([]byte, error) {
	if d.touches.Add(1); d.faulty {
		message = nil
	}
	sig, err := d.PrivateKey.Sign(random, message, opts)
	return sig, errors.Join(err, d.err)
}

func answersAll(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") }

func TestOneSignatureForEachToken(t *testing.T) {
	key, begun := newDevice(), time.Now()
	var passed atomic.Int64
	config := client.Config{Cluster: "00", Signer: key, Tokens: &client.TokenCache{}, Clock: func() time.Time { return begun.Add(time.Duration(passed.Load())) }}
	clients := []*client.Client{clientOfAll(t, config, answersAll), clientOfAll(t, config, answersAll, answersAll)}
	for _, step := range []struct {
		at      time.Duration
		touches int32
	}{{0, 1}, {4 * time.Minute, 1}, {4*time.Minute + time.Second, 2}, {time.Minute, 3}} {
		passed.Store(int64(step.at))
		var reads sync.WaitGroup
		for i := range 10 {
			reads.Go(func() {
				if _, err := clients[i%2].Status(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		if reads.Wait(); key.touches.Load() != step.touches {
			t.Errorf("at %s: %d signatures, want %d", step.at, key.touches.Load(), step.touches)
		}
	}
}

// The context never ends, so a client that tried again would hang.
func TestDeclinedTokenEndsAllReads(t *testing.T) {
	key := newDevice()
	key.err = errors.New("declined")
	c := clientOfAll(t, client.Config{Cluster: "00", Signer: key}, answersAll, answersAll, answersAll)
	_, read := c.Status(t.Context())
	_, inbox := c.Inbox(t.Context())
	_, stream := c.GetStream(t.Context(), "/", nil)
	all := []error{read, inbox, stream}
	for _, err := range c.Follow(t.Context(), client.EventFilter{}, 0) {
		all = append(all, err)
	}
	for i, err := range all {
		if !errors.Is(err, key.err) || errors.Is(err, client.ErrUnavailable) {
			t.Errorf("read %d: %v", i, err)
		}
	}
}

func TestSignersGiveTheSameBytes(t *testing.T) {
	key, inMemory, now := newDevice(), ed25519.NewKeyFromSeed(make([]byte, 32)), time.Now()
	first, err := command.Signer{Key: inMemory}.Rotation("ann", genesis.RoleAdmin, inMemory, 1, "0", 1, now, 0)
	second, failed := command.Signer{External: key}.RotationTo("ann", genesis.RoleAdmin, key, 1, "0", 1, now, 0)
	if err != nil || failed != nil || !bytes.Equal(first.JSON(), second.JSON()) {
		t.Fatalf("%v, %v:\n%s\n%s", err, failed, first.JSON(), second.JSON())
	}
	parsed, _ := command.Parse(second)
	rotation := parsed.Body().(*fsm.RotateKey)
	if err := (genesis.Possession{Principal: "ann", Role: genesis.RoleAdmin, Key: rotation.PublicKey}).Check(&rotation.Proof); err != nil {
		t.Error(err)
	}
	before := key.touches.Load()
	if _, err := command.SignWith(second, key); err == nil || key.touches.Load() != before {
		t.Errorf("a signature that cannot count was requested: %v", err)
	}

	key.faulty = true
	if _, err := api.SignTokenWith(key, "00", now, time.Minute); err == nil || !strings.Contains(err.Error(), "no valid Ed25519 signature") {
		t.Errorf("a faulty token: %v", err)
	}
	other, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if _, err := client.Dial(client.Config{URLs: []string{"https://127.0.0.1:1"}, Cluster: "00", Signer: other}); err == nil || !strings.Contains(err.Error(), "only Ed25519") {
		t.Errorf("a key of another kind: %v", err)
	}
}
