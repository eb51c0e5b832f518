package sshkey

import (
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
)

var seed = [32]byte{7}

func keys(t *testing.T) (private ed25519.PrivateKey, public ssh.PublicKey, fido []byte) {
	private = ed25519.NewKeyFromSeed(seed[:])
	public, err := ssh.NewPublicKey(private.Public())
	if err != nil {
		t.Fatal(err)
	}
	return private, public, ssh.Marshal(struct{ Kind, Key, Application string }{ssh.KeyAlgoSKED25519, string(private[32:]), "ssh:"})
}

func TestPublicFiles(t *testing.T) {
	_, public, fido := keys(t)
	line := string(ssh.MarshalAuthorizedKey(public))
	curve, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	other, _ := ssh.NewPublicKey(&curve.PublicKey)
	for text, want := range map[string]string{
		line: "<nil>", "\n" + strings.TrimSpace(line) + " ann@example\r\n": "<nil>", "\ufeff" + line: "<nil>", "# my token\n" + line: "<nil>",
		line + line: "several", line[:40]: "corrupt", string(ssh.MarshalAuthorizedKey(other)): "of kind ecdsa-sha2-nistp256",
		ssh.KeyAlgoSKED25519 + " " + base64.StdEncoding.EncodeToString(fido): "FIDO key",
	} {
		if _, err := ParsePublic([]byte(text)); !IsPublic([]byte(text)) || IsPrivate([]byte(text)) || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func TestPrivateFiles(t *testing.T) {
	private, _, fido := keys(t)
	text := func(block *pem.Block, err error) string {
		if err != nil {
			t.Fatal(err)
		}
		return string(pem.EncodeToMemory(block))
	}
	plain := text(ssh.MarshalPrivateKey(private, ""))
	encrypted := text(ssh.MarshalPrivateKeyWithPassphrase(private, "", []byte("words")))
	curve, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	pkcs8, _ := x509.MarshalPKCS8PrivateKey(private)
	curved, _ := x509.MarshalPKCS8PrivateKey(curve)
	handle := append([]byte("openssh-key-v1\x00"), ssh.Marshal(struct {
		Cipher, KDF, Options string
		Keys                 uint32
		Public               []byte
	}{"none", "none", "", 1, fido})...)
	for i, tt := range []struct{ file, passphrase, want string }{
		{plain, "", "<nil>"},
		{strings.ReplaceAll(plain, "\n", "\r\n"), "", "<nil>"},
		{text(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}, nil), "", "<nil>"},
		{encrypted, "words", "<nil>"},
		{encrypted, "other", "wrong passphrase"},
		{plain[:200], "", "cannot be read"},
		{text(ssh.MarshalPrivateKey(append(make(ed25519.PrivateKey, 32), private[32:]...), "")), "", "corrupt"},
		{text(ssh.MarshalPrivateKeyWithPassphrase(curve, "", []byte("words"))), "", "of kind ecdsa"},
		{text(&pem.Block{Type: "PRIVATE KEY", Bytes: curved}, nil), "", "only Ed25519"},
		{text(&pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: handle}, nil), "", "FIDO key"},
	} {
		got, err := ParsePrivate([]byte(tt.file), func() (string, error) {
			return tt.passphrase, map[bool]error{true: errors.New("asked in vain")}[tt.passphrase == ""]
		})
		if !IsPrivate([]byte(tt.file)) || !strings.Contains(fmt.Sprint(err), tt.want) || err == nil && got != seed {
			t.Errorf("file %d: %v, want %s", i, err, tt.want)
		}
	}
}

// The tests with real agents are in cmd/systemtest/scripts. This one never answers, like a token that nobody touches.
func TestInterruptedWait(t *testing.T) {
	_, public, _ := keys(t)
	ctx, interrupt := context.WithCancel(t.Context())
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if _, err := (AgentKey{Context: ctx, Key: public, Socket: socket, Waiting: interrupt}).Sign(nil, nil, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
