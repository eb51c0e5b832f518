// Package notify delivers messages about a cluster to other systems.
//
// A [Receiver] is a program or a webhook. A [Feed] gives it the events of the journal, in order and at
// least once. A [Notifier] gives it the changes of conditions, which matter only while they last.
package notify

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/internal/retryafter"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

// A Message is an event or a change of a condition.
type Message struct {
	ID    string   // the same in each attempt
	Title string   // for the report of a failure
	Body  []byte   // JSON
	Env   []string // for a program
}

// A Receiver makes one attempt to deliver a message.
type Receiver func(context.Context, Message) error

const (
	// attemptTimeout bounds one attempt.
	attemptTimeout = time.Minute
	// longestPause bounds the time between two attempts.
	longestPause = 5 * time.Minute
)

// Program runs a command line for the shell, with the body as its input. Exit status 0 means delivered.
func Program(line string, output io.Writer) Receiver {
	return func(ctx context.Context, m Message) error {
		ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		program := inShell(ctx, line)
		program.Stdin, program.Stdout, program.Stderr = bytes.NewReader(m.Body), output, output
		program.Env, program.WaitDelay = append(os.Environ(), m.Env...), time.Second
		err := program.Run()
		switch {
		case err == nil, errors.Is(err, exec.ErrWaitDelay):
			return nil
		case errors.Is(ctx.Err(), context.DeadlineExceeded):
			return fmt.Errorf("the program of --exec took more than %s", attemptTimeout)
		}
		return fmt.Errorf("the program of --exec failed: %w", err)
	}
}

// The form of a secret in Standard Webhooks: the prefix, and so many bytes in base64.
const (
	secretPrefix         = "whsec_"
	minSecret, maxSecret = 24, 64
)

// ReadSecrets reads a private file with a secret in each line. There are two while a receiver changes its secret.
func ReadSecrets(path string) (secrets [][]byte, err error) {
	text, err := keytext.Read(path, true)
	if err != nil {
		return nil, err
	}
	valid := true
	for _, word := range strings.Fields(string(text)) {
		secret, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(word, secretPrefix))
		secrets, valid = append(secrets, secret), valid && err == nil && len(secret) >= minSecret && len(secret) <= maxSecret && strings.HasPrefix(word, secretPrefix)
	}
	if !valid || len(secrets) == 0 {
		return nil, fmt.Errorf(`%s must have %s and %d to %d bytes in base64, such as the output of: echo "%[2]s$(openssl rand -base64 32)"`, path, secretPrefix, minSecret, maxSecret)
	}
	return secrets, nil
}

// signatures returns the header webhook-signature.
func signatures(secrets [][]byte, id, timestamp string, body []byte) string {
	var all []string
	for _, secret := range secrets {
		mac := hmac.New(sha256.New, secret)
		mac.Write(append([]byte(id+"."+timestamp+"."), body...))
		all = append(all, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	return strings.Join(all, " ")
}

// Webhook posts to an address as https://www.standardwebhooks.com specifies. A status from 200 to 299 means delivered.
func Webhook(address string, secrets [][]byte) (Receiver, error) {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.Scheme != "https" && (u.Scheme != "http" || !api.IsLoopback(u.Hostname())) {
		return nil, errors.New("want an https URL, since messages have names and accounts; http is only for this computer")
	}
	web := &http.Client{
		Transport: proxy.Web(), Timeout: attemptTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return func(ctx context.Context, m Message) error {
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(m.Body))
		if err != nil {
			return err
		}
		now := strconv.FormatInt(time.Now().Unix(), 10)
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Webhook-Id", m.ID)
		r.Header.Set("Webhook-Timestamp", now)
		r.Header.Set("Webhook-Signature", signatures(secrets, m.ID, now, m.Body))
		answer, err := web.Do(r)
		if failed, is := errors.AsType[*url.Error](err); is { // its text has the whole URL, which may be a secret
			return fmt.Errorf("the webhook at %s failed: %w", u.Host, failed.Err)
		} else if err != nil {
			return err
		}
		defer answer.Body.Close()
		_, _ = io.CopyN(io.Discard, answer.Body, 1<<16) // so that the connection is kept
		if answer.StatusCode/100 == 2 {
			return nil
		}
		return &statusError{u.Host, answer.StatusCode, retryafter.Pause(answer.Header, longestPause)}
	}, nil
}

// statusError is the answer of a webhook that did not take a message.
type statusError struct {
	host       string
	status     int
	retryAfter time.Duration
}

func (e *statusError) Error() string {
	return fmt.Sprintf("the webhook at %s responded with %d %s", e.host, e.status, http.StatusText(e.status))
}

// IsGone reports whether a webhook answered 410, with which it asks for no further message.
func IsGone(err error) bool {
	answer, is := errors.AsType[*statusError](err)
	return is && answer.status == http.StatusGone
}

// requestedPause returns the Retry-After of a failed attempt, or 0.
func requestedPause(err error) time.Duration {
	if answer, is := errors.AsType[*statusError](err); is {
		return answer.retryAfter
	}
	return 0
}

// pauseAfter returns the time until the next attempt. It begins with first, and doubles with each failure.
func pauseAfter(err error, first time.Duration, failures int) time.Duration {
	pause := min(first, longestPause) << min(failures-1, 16)
	return min(max(pause, requestedPause(err)), longestPause)
}
