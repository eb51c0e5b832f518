//go:build system

package scripts

import (
	"crypto/ed25519"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

// smallToken is an ssh-agent for a card that signs only short messages.
type smallToken struct {
	agent.Agent
	limit atomic.Int64
}

func (s *smallToken) Sign(key ssh.PublicKey, data []byte) (*ssh.Signature, error) {
	if int64(len(data)) > s.limit.Load() {
		return nil, errors.New("too long")
	}
	return s.Agent.Sign(key, data)
}

// withSmallToken serves an agent with one key, whose public half is in card.pub.
func withSmallToken(t *testing.T, f *fund) (*fund, *smallToken) {
	token := &smallToken{Agent: agent.NewKeyring()}
	f.must(token.Add(agent.AddedKey{PrivateKey: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}))
	keys, err := token.List()
	f.must(err)
	f.put("card.pub", keys[0].String()+"\n", 0o644)
	socket := filepath.Join(socketDir(t), "socket")
	listener, err := new(net.ListenConfig).Listen(t.Context(), "unix", socket)
	f.must(err)
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_ = agent.ServeAgent(token, conn) // it ends when the program hangs up
			_ = conn.Close()
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		serving.Wait()
	})
	return f.as("SSH_AUTH_SOCK=" + socket), token
}

// smallTokens moves the key of a payer to a card, on each way that the program has.
func smallTokens(t *testing.T, f *fund) {
	owner, token := withSmallToken(t, f)
	f.run("key new --principal tess --role payer --out tess.key")
	f.run("payer register tess.json" + desk)
	f.run("deposit --account payer/tess --amount 1.00 --reference tess-1" + desk)
	token.limit.Store(500)
	owner.expect(1, "key rotate --key tess.key --ssh card.pub --yes", "signs at most 500 bytes", "the rotation to another key", "your key stays valid")
	owner.expect(1, "key new --principal tess --role payer --ssh card.pub --out card.json", "signs at most 500 bytes")
	if _, err := os.Stat(f.path("card.json")); err == nil {
		t.Error("a refused token has a public key file")
	}

	token.limit.Store(461)
	owner.expect(0, "key new --principal uma --role auditor --ssh card.pub", "CAUTION: the rotation to another key")
	token.limit.Store(1000)
	owner.expect(0, "key new --principal wim --role admin --ssh card.pub", "CAUTION: the replacement of a node", "no node's key rotated")
	owner.expect(0, "key rotate --key tess.key --ssh card.pub --yes", `a dispute with more than \d+ rows`, "card.json is the public key file")
	token.limit.Store(461)
	owner.expect(1, "key prove card.json --key card.pub", "signs at most 461 bytes")
	token.limit.Store(400)
	owner.expect(1, "treasury withdraw --amount 0.01 --key card.pub --yes --payee "+strings.Repeat("x", 120), "key rotate --key token.pub")
	owner.expect(1, "key rotate --key card.pub --yes", "too long for the token", "key register FILE --replaces KEY")
	token.limit.Store(1000)
	owner.expect(0, "key rotate --key card.pub --yes", "now signs with card-2.key")
}
