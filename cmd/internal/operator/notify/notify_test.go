package notify

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/internal/wait"
)

func secretsOf(t *testing.T, text string) ([][]byte, error) {
	path := filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return ReadSecrets(path)
}

// The values are those of the tests of the libraries of Standard Webhooks.
func TestSignatureOfStandardWebhooks(t *testing.T) {
	const secret, want = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
	secrets, err := secretsOf(t, secret+"\r\n"+secret)
	must(t, err)
	if got := signatures(secrets, "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`)); got != want+" "+want {
		t.Errorf("got %s", got)
	}
	for _, wrong := range []string{"", "hunter2", secret[6:], secret[:30], secret + "!", secret + "\nwords"} {
		if _, err := secretsOf(t, wrong); err == nil || strings.Contains(err.Error(), secret[6:20]) {
			t.Errorf("%q: %v", wrong, err)
		}
	}
}

func TestWebhook(t *testing.T) {
	for _, wrong := range []string{"http://books.example.org/", "books.example.org", "ftp://127.0.0.1/", "https:///x", "http://127.0.0.1.example.org/"} {
		if _, err := Webhook(wrong, nil); err == nil {
			t.Errorf("%s is accepted", wrong)
		}
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "/taken")
		w.Header().Set("Retry-After", "90")
		if r.URL.Path == "/closed" {
			w.Header().Set("Date", "Sun, 06 Nov 1994 08:49:00 GMT")
			w.Header().Set("Retry-After", "Sun Nov  6 08:51:00 1994")
		}
		w.WriteHeader(map[string]int{"/taken": 204, "/moved": 302, "/busy": 429, "/closed": 503, "/gone": 410}[r.URL.Path])
	}))
	send := func(path string) error {
		hook, err := Webhook(server.URL+path+"?token=SECRET", nil)
		must(t, err)
		return hook(t.Context(), Message{})
	}
	must(t, send("/taken"))
	if send("/moved") == nil {
		t.Error("a redirect counts as delivered")
	}
	if pause := pauseAfter(send("/busy"), time.Second, 1); pause != 90*time.Second {
		t.Errorf("the pause is %s, not that of Retry-After", pause)
	}
	if pause := pauseAfter(send("/closed"), time.Second, 1); pause != 2*time.Minute {
		t.Errorf("the pause is %s, and does not end at the date in Retry-After", pause)
	}
	if !IsGone(send("/gone")) || IsGone(send("/closed")) {
		t.Error("only the status 410 means that a webhook is gone")
	}
	if server.Close(); send("/taken") == nil || strings.Contains(send("/taken").Error(), "SECRET") {
		t.Errorf("a server that is down: %v", send("/taken"))
	}
	if pause := pauseAfter(io.EOF, time.Hour, 1000); pause != longestPause {
		t.Errorf("the pause grows to %s", pause)
	}
}

// attempts notes when each message is tried. Those whose ids begin with "bad" fail, and take the whole time.
type attempts struct {
	mu    sync.Mutex
	begun time.Time
	at    map[string][]time.Duration
}

func (a *attempts) receive(ctx context.Context, m Message) error {
	a.mu.Lock()
	a.at[m.ID] = append(a.at[m.ID], time.Since(a.begun))
	a.mu.Unlock()
	if !strings.HasPrefix(m.ID, "bad") {
		return nil
	}
	_ = wait.Sleep(ctx, attemptTimeout)
	return errors.New("no answer")
}

func TestNotifier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &attempts{begun: time.Now(), at: map[string][]time.Duration{}}
		n := NewNotifier(a.receive, 5*time.Second, func(Message, error, time.Duration) {})
		for i := range atOnce {
			n.Send(t.Context(), fmt.Sprint("disk ", i), Message{ID: fmt.Sprint("bad ", i)})
		}
		n.Send(t.Context(), "quorum", Message{ID: "behind eight that hang"})
		_ = wait.Sleep(t.Context(), 70*time.Second) // all of them hang in their second attempt
		for _, id := range []string{"cleared", "raised again", "cleared again"} {
			n.Send(t.Context(), "disk 0", Message{ID: id})
		}
		n.Send(t.Context(), "payer", Message{ID: "other"})
		n.Wait()
		for id, want := range map[string][]time.Duration{
			"behind eight that hang": {hangsAfter}, "other": {70 * time.Second}, "bad 0": {0, 65 * time.Second}, "cleared": nil, "cleared again": {125 * time.Second},
		} {
			if !slices.Equal(a.at[id], want) {
				t.Errorf("%s was tried at %v, want %v", id, a.at[id], want)
			}
		}
		if at := a.at["bad 1"]; len(at) != MaxAttempts || at[2]-at[1] != 70*time.Second || at[9]-at[8] != attemptTimeout+longestPause {
			t.Errorf("a condition that lasts was tried at %v", at)
		}
	})
}

// Retry-After and 410 hold for other conditions too, and for the message that replaces the refused one.
func TestNotifierObeysTheWebhook(t *testing.T) {
	const pause = 3 * time.Minute
	for name, tt := range map[string]struct {
		answer *statusError
		want   map[string][]time.Duration
	}{
		"Retry-After": {
			&statusError{status: http.StatusTooManyRequests, retryAfter: pause},
			map[string][]time.Duration{"raised": {0}, "cleared": {pause}, "other": {pause}},
		},
		"410": {&statusError{status: http.StatusGone}, map[string][]time.Duration{"raised": {0}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := &attempts{begun: time.Now(), at: map[string][]time.Duration{}}
			receive := func(ctx context.Context, m Message) error {
				if err := a.receive(ctx, m); m.ID != "raised" {
					return err
				}
				return tt.answer
			}
			n := NewNotifier(receive, time.Second, func(Message, error, time.Duration) {})
			n.Send(t.Context(), "disk", Message{ID: "raised"})
			_ = wait.Sleep(t.Context(), time.Minute)
			n.Send(t.Context(), "disk", Message{ID: "cleared"})
			n.Send(t.Context(), "payer", Message{ID: "other"})
			n.Wait()
			if !reflect.DeepEqual(a.at, tt.want) {
				t.Errorf("%s: the attempts were at %v, want %v", name, a.at, tt.want)
			}
		})
	}
}

// The reader of the output sees its end only when the child has ended too.
func TestProgramEndsWithItsChildren(t *testing.T) {
	in, out, err := os.Pipe()
	must(t, err)
	defer in.Close()
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		_, _ = in.Read(make([]byte, 1))
		stop()
	}()
	if err := Program("(printf x; sleep 60; echo late) | cat", out)(ctx, Message{}); err == nil {
		t.Error("a program that was ended counts as delivered")
	}
	must(t, out.Close())
	if rest, _ := io.ReadAll(in); len(rest) > 0 {
		t.Errorf("the child went on: %q", rest)
	}
}
