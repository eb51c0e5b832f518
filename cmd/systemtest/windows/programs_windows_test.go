//go:build system

package windows

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
	"golang.org/x/sys/windows"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sshkey"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/notify"
)

// keyBehindPipe returns a key of an agent at a new named pipe. serve gets the first connection.
func keyBehindPipe(t *testing.T, serve func(agent.Agent, io.ReadWriter)) sshkey.AgentKey {
	secret := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	keys := agent.NewKeyring()
	must(t, keys.Add(agent.AddedKey{PrivateKey: secret}))
	public, err := ssh.NewPublicKey(secret.Public())
	must(t, err)
	name := `\\.\pipe\tallyvault-test-` + rand.Text()
	handle, err := windows.CreateNamedPipe(windows.StringToUTF16Ptr(name), windows.PIPE_ACCESS_DUPLEX, windows.PIPE_TYPE_BYTE, 1, 4096, 4096, 0, nil)
	must(t, err)
	go func() {
		_ = windows.ConnectNamedPipe(handle, nil) // it fails if the client was faster
		pipe := os.NewFile(uintptr(handle), name)
		defer pipe.Close()
		serve(keys, pipe)
	}()
	t.Setenv(sshkey.SocketEnv, name)
	return sshkey.AgentKey{Context: t.Context(), Key: public, Socket: sshkey.Socket()}
}

func TestAgentSignsThroughANamedPipe(t *testing.T) {
	key := keyBehindPipe(t, func(keys agent.Agent, pipe io.ReadWriter) { _ = agent.ServeAgent(keys, pipe) })
	signature, err := key.Sign(nil, []byte("message"), nil)
	must(t, err)
	if !ed25519.Verify(key.Public().(ed25519.PublicKey), []byte("message"), signature) {
		t.Error("the signature is wrong")
	}
	key.Socket += "-gone"
	if _, err := key.Sign(nil, nil, nil); err == nil || !strings.Contains(err.Error(), "start the service") {
		t.Errorf("without an agent: %v", err)
	}
}

func TestWaitForASilentAgentEnds(t *testing.T) {
	key := keyBehindPipe(t, func(_ agent.Agent, pipe io.ReadWriter) { _, _ = io.Copy(io.Discard, pipe) })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	key.Context, key.Waiting = ctx, cancel
	if _, err := key.Sign(nil, nil, nil); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestReceiverRunsInCmd(t *testing.T) {
	var out bytes.Buffer
	must(t, notify.Program(`echo "a b" %KIND%`, &out)(t.Context(), notify.Message{Env: []string{"KIND=paid"}}))
	if got := strings.TrimSpace(out.String()); got != `"a b" paid` {
		t.Errorf("it printed %q", got)
	}
	if notify.Program("exit 3", &out)(t.Context(), notify.Message{}) == nil {
		t.Error("a failure counts as a delivery")
	}
}

func TestErrorsHavePlainWords(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	_, taken := net.Listen("tcp", listener.Addr().String())
	must(t, listener.Close())
	_, refused := net.Dial("tcp", listener.Addr().String())
	_, missing := os.Open(filepath.Join(tempDir(t), "no", "file"))
	for want, err := range map[string]error{"uses this address": taken, "nothing listens": refused, "no such file": missing} {
		if text, next := words.Cause(err); !strings.Contains(text, want) || next == "" {
			t.Errorf("got %q and %q, want %q", text, next, want)
		}
	}
}
