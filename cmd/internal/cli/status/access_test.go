package status

import (
	"crypto"
	"crypto/ed25519"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/transport/client"
)

// token declines so many touches, and takes a while for each.
type token struct {
	ed25519.PrivateKey
	declines, touches int
}

func (k *token) Sign(random io.Reader, message []byte, opts crypto.SignerOpts) ([]byte, error) {
	<-time.After(8 * time.Second)
	if k.touches++; k.touches <= k.declines {
		return nil, errors.New("declined")
	}
	return k.PrivateKey.Sign(random, message, opts)
}

// clientWith returns a client that makes no request.
func clientWith(t *testing.T, declines int) (*client.Client, *token) {
	key := &token{PrivateKey: ed25519.NewKeyFromSeed(make([]byte, 32)), declines: declines}
	node, err := client.Dial(client.Config{URLs: []string{"https://127.0.0.1:1"}, Cluster: "00", Signer: key})
	if err != nil {
		t.Fatal(err)
	}
	return node, key
}

// A poll begins only with a token, so that a signer's failure never looks like silent nodes.
func TestPollWaitsForItsToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, key := clientWith(t, 2)
		var said strings.Builder
		poller := &statusPoller{c: cli.NewContext(&cli.App{ErrWriter: &said}, nil, nil), nodes: []*nodeStatus{{node: node}}}
		if poller.awaitToken(t.Context()); key.touches != 3 || strings.Count(said.String(), "Nothing is watched now: signing an access token: declined") != 2 {
			t.Errorf("%d touches, and it said: %s", key.touches, &said)
		}
	})
}

func TestOnlyTheReaderRepeatsADeclinedTouch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, key := clientWith(t, 1)
		a := &access{node: node}
		var err error
		pages := a.watch(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { err = a.renew() }))
		for i, from := range []string{"document", "empty", "empty", "document"} {
			r := httptest.NewRequest(http.MethodGet, "/", nil)
			r.Header.Set("Sec-Fetch-Dest", from)
			if pages.ServeHTTP(nil, r); (err == nil) != (i == 3) || key.touches != 1+i/3 {
				t.Errorf("request %d: %d touches, %v", i, key.touches, err)
			}
			<-time.After(time.Minute)
		}
	})
}

func TestEntranceInAPrivateFile(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	path, err := hideInFile("http://127.0.0.1:8080/DOOR")
	if err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if text, _ := os.ReadFile(path); err != nil || info.Mode().Perm() != 0o600 || !strings.Contains(string(text), "url=http://127.0.0.1:8080/DOOR") {
		t.Errorf("%v: %s", err, text)
	}
}
