package open

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// withOpenFlags runs an action with the flags of open, and without a terminal.
func withOpenFlags(t *testing.T, flags string, action cli.ActionFunc) {
	t.Helper()
	app := &cli.App{Writer: io.Discard, ErrWriter: io.Discard, Flags: Command(nil).Flags, Action: func(c *cli.Context) error {
		shell.Begin(c)
		return action(c)
	}}
	if err := app.RunContext(t.Context(), strings.Fields("open "+flags)); err != nil {
		t.Fatal(err)
	}
}

func TestScriptsGetNoFirstStart(t *testing.T) {
	const acts = "--no-browser --act"
	for _, flags := range []string{acts, "", "--act", "--no-browser", acts + " --link", acts + " --read-only", acts + " --api x", acts + " --key x", acts + " --genesis x"} {
		withOpenFlags(t, flags, func(c *cli.Context) error {
			if got := isFirstStart(c); got != (flags == acts) {
				t.Errorf("open %s: a first start is %t", flags, got)
			}
			return nil
		})
	}
}

// writeKey writes a new key, and returns its path and its id.
func writeKey(t *testing.T, passphrase string) (path, id string) {
	path = filepath.Join(t.TempDir(), "ann.key")
	key, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if err := keyfile.Write(path, key, passphrase); err != nil {
		t.Fatal(err)
	}
	return path, fmt.Sprintf("%x", key.PublicHalf().ID())
}

func TestOpenGoesOnWithAnotherKey(t *testing.T) {
	t.Setenv(settings.DirVariable, t.TempDir())
	node := httptest.NewTLSServer(http.NotFoundHandler()) // only for the early handshake
	defer node.Close()
	old, _ := writeKey(t, "")
	next, id := writeKey(t, "of the page")
	withOpenFlags(t, "--api "+node.URL, func(c *cli.Context) error {
		c = shell.As(c, shell.Identity{Genesis: "../../../../deploy/journals/93d27a25/genesis.json", Key: old, Passphrase: "of the page"})
		own := newOwnPages(c, "/SECRET", nil)
		defer own.close()
		if err := shell.SaveKey(c); err != nil {
			return err
		}
		if err := own.connect(c); err != nil {
			return err
		}
		if err := own.useKey(next+".missing", ""); err == nil || own.present.Load().c != c {
			t.Errorf("a missing file has replaced the key: %v", err)
		}
		if err := own.useKey(next, ""); err != nil {
			return err
		}
		token, err := own.present.Load().access.node.Token()
		if err != nil {
			return err
		}
		if header, err := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[0]); !strings.Contains(string(header), id) {
			t.Errorf("it reads with %s, want key %s: %v", header, id, err)
		}
		if saved, err := settings.ReadSaved(); saved.Key != next {
			t.Errorf("the saved key is %s: %v", saved.Key, err)
		}
		if got, err := shell.NewPassphrase(nestedIn(own.present.Load().c), ""); got != "of the page" {
			t.Errorf("a nested verb has the passphrase %q: %v", got, err)
		}
		return nil
	})
}

// nestedIn returns a command as a form begins it.
func nestedIn(outer *cli.Context) *cli.Context {
	c := cli.NewContext(outer.App, flag.NewFlagSet("", flag.ContinueOnError), nil)
	c.Context = shell.WithDialog(shell.Within(c.Context, outer), dialog{})
	shell.Begin(c)
	return c
}

func TestNestedVerbNeverPrompts(t *testing.T) {
	withOpenFlags(t, "", func(c *cli.Context) error {
		if _, err := shell.Passphrases(nestedIn(c)).AskNew(""); err == nil || err.Error() != "none was given" {
			t.Errorf("without a passphrase: %v", err)
		}
		return nil
	})
}

func TestPageNamesTheProxyAndTheNextStep(t *testing.T) {
	wantsLogin := fmt.Errorf("%w: %w", client.ErrUnavailable, client.NodeErrors{{
		URL: "https://node-a", Err: &proxy.Error{Proxy: "http://proxy.test", Stage: proxy.Tunnelling, Status: 407},
	}})
	read := func(context.Context, string, url.Values) ([]byte, error) { return nil, noAnswerOnPage(wantsLogin) }
	page := httptest.NewRecorder()
	explorer.New(explorer.Config{Clock: time.Now, Read: read}).ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/", nil))
	text := page.Body.String()
	for _, want := range []string{"<h1>No node is reachable.", "wants a login", "NAME:PASSWORD"} {
		if !strings.Contains(text, want) || strings.Contains(text, "no node answer") {
			t.Errorf("want %q, and no raw error, in %s", want, text)
		}
	}
}
