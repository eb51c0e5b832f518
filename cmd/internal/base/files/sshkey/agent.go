package sshkey

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

// SocketEnv is the environment variable with the path of the agent's socket.
const SocketEnv = "SSH_AUTH_SOCK"

// Socket returns the socket or named pipe of the user's agent, or "" if she has none.
func Socket() string { return cmp.Or(os.Getenv(SocketEnv), usualSocket) }

const (
	// noticeAfter is the time from which an agent probably waits for its owner.
	noticeAfter = time.Second
	// answerWithin bounds the time for a PIN and a touch.
	answerWithin = 2 * time.Minute
	// longMessage is the size in bytes above which a refusal may be due to the length. Tokens hash the message
	// themselves, and must hold all of it; some take one short request only. An agent gives no reason for a refusal.
	longMessage = 255

	declined = "the touch, the PIN or the confirmation was declined or came too late, or the token is not plugged in"
)

// An AgentKey is a key in an ssh-agent. It connects for each signature, so the agent may restart in between.
type AgentKey struct {
	Context context.Context // ends the wait for the agent
	Key     ssh.PublicKey   // of kind Ed25519
	Socket  string
	Waiting func() // if set, it is called when a signature takes a while
}

// A RefusedError means that the agent has a key and did not sign with it.
type RefusedError struct{ Bytes int }

// Long reports whether the message may have been too long for a hardware token.
func (e *RefusedError) Long() bool { return e.Bytes > longMessage }

func (e *RefusedError) Error() string {
	if e.Long() {
		return fmt.Sprintf("ssh-agent did not sign a command of %d bytes: if the token did not ask for a touch or a PIN, "+
			"it is too long for the token; otherwise that was declined", e.Bytes)
	}
	return "ssh-agent did not sign: " + declined
}

// Public implements crypto.Signer.
func (k AgentKey) Public() crypto.PublicKey { return k.Key.(ssh.CryptoPublicKey).CryptoPublicKey() }

// Sign implements crypto.Signer. The message is not hashed.
func (k AgentKey) Sign(_ io.Reader, message []byte, _ crypto.SignerOpts) ([]byte, error) {
	if k.Socket == "" {
		return nil, errors.New("the key is an OpenSSH public key, so ssh-agent must sign, and " + SocketEnv + ` names none: start one with eval "$(ssh-agent)" and ssh-add, or pass the private key file`)
	}
	ctx, cancel := context.WithTimeout(k.Context, answerWithin)
	defer cancel()
	conn, err := dial(ctx, k.Socket)
	if err != nil {
		return nil, cmp.Or(k.Context.Err(), fmt.Errorf("no ssh-agent responds at %s: %s", k.Socket, startAgent))
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if k.Waiting != nil {
		defer time.AfterFunc(noticeAfter, k.Waiting).Stop()
	}
	keys := agent.NewClient(conn)
	sig, err := keys.Sign(k.Key, message)
	switch {
	case err == nil:
		return sig.Blob, nil
	case ctx.Err() != nil:
		return nil, cmp.Or(k.Context.Err(), fmt.Errorf("ssh-agent did not respond within %s: look for its prompt, or touch the token when it blinks", answerWithin))
	}
	return nil, k.explain(keys, len(message))
}

// explain finds out why the agent has not signed.
func (k AgentKey) explain(keys agent.Agent, size int) error {
	list, err := keys.List()
	switch {
	case err != nil && size <= longMessage: // a program that is no agent fails at the first request, which is short
		return fmt.Errorf("the program at %s does not respond like an ssh-agent: check it with ssh-add -l", k.Socket)
	case err != nil: // some agents hang up on a long message
	case len(list) == 0: // a locked agent lists nothing
		return errors.New("ssh-agent is locked or has no keys: unlock it with ssh-add -X, add the key with ssh-add, or plug in the token")
	case !slices.ContainsFunc(list, func(other *agent.Key) bool { return bytes.Equal(other.Blob, k.Key.Marshal()) }):
		return fmt.Errorf("ssh-agent does not have the key %s: add it with ssh-add, or plug in its token; ssh-add -l lists the others", ssh.FingerprintSHA256(k.Key))
	}
	return &RefusedError{size}
}
