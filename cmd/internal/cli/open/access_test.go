package open

import (
	"crypto/ed25519"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/internal/testrun/touchkey"
	"github.com/tallyvault/tallyvault/transport/client"
)

func TestOnlyTheReaderRepeatsADeclinedTouch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := &touchkey.Key{PrivateKey: ed25519.NewKeyFromSeed(make([]byte, 32)), Declines: 1}
		node, err := client.Dial(client.Config{URLs: []string{"https://127.0.0.1:1"}, Cluster: "00", Signer: key}) // it makes no request
		if err != nil {
			t.Fatal(err)
		}
		a := &access{node: node}
		pages := a.watch(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { err = a.renew() }))
		for i, from := range []string{"document", "empty", "empty", "document"} {
			r := httptest.NewRequest(http.MethodGet, "/", nil)
			r.Header.Set("Sec-Fetch-Dest", from)
			if pages.ServeHTTP(nil, r); (err == nil) != (i == 3) || key.Touches != 1+i/3 {
				t.Errorf("request %d: %d touches, %v", i, key.Touches, err)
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
