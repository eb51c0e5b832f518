package welcome

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

func TestFirstAndLaterStarts(t *testing.T) {
	b := firstStart(t)
	b.takeGenesis(oneGenesis)
	var clicks sync.WaitGroup
	for range 2 {
		r := b.form("create", newKey(nil))
		clicks.Go(func() { b.steps.ServeHTTP(httptest.NewRecorder(), r) })
	}
	clicks.Wait()
	wantFiles(t, "genesis.json provider-kivu.json provider-kivu.key context.json")
	key := saved(t).Key
	content := read(t, key)
	b.get(prefix + startPath)
	b.sees("You are not registered yet.", key, "Kivu Solar")
	public := b.get(prefix + publicPath).Body.String()

	b = start(t)
	b.press("unlock", fields{"passphrase": secret + "x"}, wrongPassphrase)
	b.press("unlock", fields{"passphrase": secret}, "You are not registered yet.")
	b.get(prefix + publicPath)
	b.sees(public, `"principal": "kivu"`)
	b.refusal = nil
	b.get(prefix + startPath)
	b.sees("You are registered.", "provider kivu")
	again := b.form("enter", nil)
	b.press("enter", nil, "normal page /SECRET/first")
	b.send(again)
	b.sees("normal page /SECRET/first")

	b = start(t)
	b.refusal = nil
	b.press("unlock", fields{"passphrase": secret}, "normal page /SECRET/first")

	b = start(t) // she has forgotten the passphrase
	b.press("other-key", nil)
	b.press("create", newKey(nil), "provider-kivu-2.key")
	if read(t, key) != content || saved(t).Key == key {
		t.Errorf("the first key has changed, or is still saved: %+v", saved(t))
	}
	b.press("other-key", nil)
	b.press("stored", fields{"stored": key}, "Type your passphrase.", "provider-kivu.key")

	b = firstStart(t) // on another computer
	b.takeGenesis(oneGenesis)
	b.press("choose", fields{"file": public}, "It looks like a public key file.")
	b.press("choose", fields{"file": content}, wrongPassphrase)
	wantFiles(t, "genesis.json")
	b.refusal = nil
	b.press("choose", fields{"file": content, "passphrase": secret}, "You are registered.")
	if read(t, saved(t).Key) != content {
		t.Error("the copy differs from the encrypted key")
	}
}

func TestGuards(t *testing.T) {
	b := firstStart(t)
	file := read(t, oneGenesis)
	for name, c := range map[string]struct {
		typed         fields
		header, value string
		want          string
	}{
		"no cookie":    {fields{"file": file}, "Cookie", "", "can only read"},
		"wrong cookie": {fields{"file": file}, "Cookie", b.cookie.Name + "=x", "can only read"},
		"other origin": {fields{"file": file}, "Origin", "http://127.0.0.1:1", "not from this web UI"},
		"other port":   {fields{"file": file}, "Sec-Fetch-Site", "same-site", "not from this web UI"},
		"no token":     {typed: fields{"file": file, "token": ""}, want: "not from this web UI"},
		"huge":         {typed: fields{"file": strings.Repeat("x", maxForm)}, want: "at most 2 MiB"},
	} {
		r := b.form("genesis", c.typed)
		if c.header != "" {
			r.Header.Set(c.header, c.value)
		}
		refused := b.send(r)
		b.sees(c.want)
		if refused.Code < http.StatusBadRequest {
			t.Errorf("%s: status %d", name, refused.Code)
		}
		for _, h := range []http.Header{refused.Header(), b.get(prefix + startPath).Header()} {
			if !strings.Contains(h.Get("Content-Security-Policy"), "frame-ancestors 'none'") || h.Get("Cache-Control") != "no-store" {
				t.Errorf("%s: headers %v", name, h)
			}
		}
		b.sees("Choose the genesis.")
	}
	for _, path := range []string{"/", startPath, publicPath} {
		if w := b.send(httptest.NewRequest(http.MethodGet, prefix+path, nil)); w.Code != http.StatusForbidden || strings.Contains(b.page, "token") {
			t.Errorf("another browser gets %s with status %d", path, w.Code)
		}
	}
}

func TestFormsWorkOnlyInTheirState(t *testing.T) {
	b := firstStart(t)
	b.press("genesis", fields{"do": "enter"}, "Choose the genesis.")
	b.press("genesis", fields{"file": read(t, oneGenesis)})
	oldTab := b.form("same", nil)
	b.press("other-genesis", nil)
	b.press("genesis", fields{"file": read(t, otherGenesis)})
	b.send(oldTab)
	b.sees("Compare the short hash.")
	wantFiles(t, "")
}

func TestWrongGenesis(t *testing.T) {
	var envelope map[string]any
	must(t, json.Unmarshal([]byte(read(t, oneGenesis)), &envelope))
	envelope["signatures"] = []any{}
	unsigned, err := json.Marshal(envelope)
	must(t, err)
	b := firstStart(t)
	t.Setenv("TMPDIR", os.Getenv(settings.DirVariable)) // an upload on disk would show there
	b.press("genesis", nil, "No file was chosen.")
	for file, want := range map[string]string{
		"":                                     "cannot be used as a genesis",
		"%PDF\xff":                             "cannot be used as a genesis",
		plainKey(t, keyfile.Ed25519):           "It looks like a private key.",
		string(unsigned):                       "not signed by all its nodes",
		strings.Repeat("x", genesis.MaxFile+1): "too large",
	} {
		b.press("genesis", fields{"file": file}, want)
	}
	wantFiles(t, "")
}

func TestWrongKey(t *testing.T) {
	b := firstStart(t)
	b.takeGenesis(oneGenesis)
	b.press("create", newKey(fields{"principal": "../Kivu"}), "want a lower-case letter", `value="../Kivu"`, `"provider" selected`)
	b.press("create", newKey(fields{"display-name": "<b>Solar"}), `display name "<b>Solar"`)
	if strings.Contains(b.page, "<b>Solar") {
		t.Error("the display name became markup")
	}
	b.press("create", newKey(fields{"role": "king"}), "want admin, oracle")
	b.press("create", newKey(fields{"repeated": "other"}), "The two passphrases differ.")
	b.press("create", newKey(fields{"new-passphrase": "", "repeated": ""}), "The passphrase is empty.")
	b.press("choose", fields{"file": read(t, oneGenesis)}, "It looks like a genesis.")
	b.press("choose", fields{"file": plainKey(t, keyfile.X25519)}, "This key cannot sign.")
	b.press("choose", fields{"file": plainKey(t, keyfile.Ed25519)[:40]}, "cannot be used as a private key")
	b.press("choose", fields{"do": "stored", "stored": oneGenesis}, "no longer on this computer")
	wantFiles(t, "genesis.json")
}

func TestAnswersOfTheNodes(t *testing.T) {
	b := firstStart(t)
	b.takeGenesis(oneGenesis)
	b.press("choose", fields{"file": plainKey(t, keyfile.Ed25519)}, "This key is not registered yet.", "It has no passphrase")
	b.press("name", fields{"principal": "Kivu", "role": "oracle"}, "want a lower-case letter")
	b.press("name", fields{"principal": "kivu", "role": "oracle"}, "Save kivu.json")
	public, err := publickey.Parse(b.get(prefix + publicPath).Body.Bytes())
	must(t, err)
	must(t, public.For(b.steps.genesis.Cluster))

	b = start(t)
	for _, c := range []struct {
		refusal error
		want    string
		reloads bool
	}{
		{b.refusal, "You are not registered yet.", true},
		{explorer.ErrNoAnswer, "No node is reachable.", true},
		{&api.Problem{Cause: "The node is busy."}, "The node is busy.", true},
		{&client.Refused{Code: string(fsm.KeyRevoked)}, "This key is no longer valid.", false},
		{nil, "You are registered.", false},
	} {
		b.refusal = c.refusal
		if reloads := b.get(prefix+startPath).Header().Get("Refresh") != ""; reloads != c.reloads {
			t.Errorf("%s: reloads is %t", c.want, reloads)
		}
		b.sees("<h1>"+c.want, `value="other-key"`)
	}
}

func TestInterruptedStartAndOtherCluster(t *testing.T) {
	b := firstStart(t)
	b.takeGenesis(oneGenesis)
	key := filepath.Join(filepath.Dir(b.steps.genesisPath), "provider-kivu.key")
	must(t, keyfile.WriteSheet(key, plainKey(t, keyfile.Ed25519))) // the program ends after this file

	b = start(t)
	b.takeGenesis(oneGenesis)
	b.press("stored", fields{"stored": key}, "This key is not registered yet.")
	wantFiles(t, "genesis.json provider-kivu.key context.json")
	first := saved(t)

	b.press("other-key", nil)
	b.press("other-genesis", nil)
	b.takeGenesis(otherGenesis)
	if saved(t).Key != key {
		t.Error("the saved values have changed before there is another key")
	}
	b.press("choose", fields{"file": plainKey(t, keyfile.Ed25519)})
	if second := saved(t); second.GenesisHash == first.GenesisHash || second.Key == key || !exists(key) {
		t.Errorf("saved: %+v", second)
	}
}

func TestAFoundersNameAndACopiedKey(t *testing.T) {
	b := firstStart(t)
	b.takeGenesis(oneGenesis)
	founders := b.steps.genesis.Principals
	admin := founders[slices.IndexFunc(founders, func(p genesis.Principal) bool { return p.Role == genesis.RoleAdmin })]
	b.press("create", newKey(fields{"principal": admin.Principal}), "This name belongs to the admin")

	key := plainKey(t, keyfile.Ed25519)
	b.press("choose", fields{"file": "\ufeff" + strings.ReplaceAll(key, "\n", " \r\n") + "\r\n"})
	if read(t, saved(t).Key) != key {
		t.Error("the stored key is not the original")
	}
}
