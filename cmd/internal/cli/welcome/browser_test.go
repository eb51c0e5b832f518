package welcome

import (
	"bytes"
	"context"
	"crypto/rand"
	"html"
	"io"
	"io/fs"
	"maps"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/desk"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/client"
)

const (
	prefix       = "/SECRET"
	secret       = "five unrelated words at least"
	oneGenesis   = "../../../../deploy/journals/93d27a25/genesis.json"
	otherGenesis = "../../../../deploy/journals/dbe36273/genesis.json"
)

// A browser is the admitted browser of one start.
type browser struct {
	t       *testing.T
	steps   *Steps
	cookie  *http.Cookie
	page    string // the last one
	refusal error  // of the nodes
}

type fields map[string]string

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	return string(content)
}

// firstStart starts with an empty folder of settings.
func firstStart(t *testing.T) *browser {
	t.Setenv(settings.DirVariable, t.TempDir())
	return start(t)
}

// start starts with the saved values.
func start(t *testing.T) *browser {
	b := &browser{t: t, refusal: &client.Refused{Code: string(fsm.UnknownKey)}}
	config := Config{
		Guard: desk.NewGuard(prefix), Prefix: prefix, First: prefix + "/first",
		Connect: func(*cli.Context) error { return nil },
		Read: func(context.Context, string, url.Values) ([]byte, error) {
			return []byte(`{"principal": "kivu", "role": "provider"}`), b.refusal
		},
		Pages: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, "normal page "+r.URL.Path) }),
	}
	app := &cli.App{ErrWriter: io.Discard, Flags: shell.ReadFlags(), Action: func(c *cli.Context) (err error) {
		shell.Begin(c)
		must(t, shell.Configure(c))
		if c.IsSet("key") && !TakesSavedKey(c) {
			t.Error("a later start skips the steps")
		}
		b.steps, err = New(c, config)
		return err
	}}
	must(t, app.RunContext(t.Context(), []string{"open"}))
	entrance := httptest.NewRecorder()
	config.Guard.Admit(entrance)
	b.cookie = entrance.Result().Cookies()[0]
	b.get(prefix + "/")
	return b
}

// send sends a request, and follows redirects.
func (b *browser) send(r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	b.steps.ServeHTTP(w, r)
	if w.Code == http.StatusSeeOther {
		return b.get(w.Header().Get("Location"))
	}
	b.page = w.Body.String()
	if strings.Contains(b.page, secret) {
		b.t.Errorf("the page has the passphrase:\n%s", b.page)
	}
	return w
}

func (b *browser) get(path string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, path, nil)
	r.AddCookie(b.cookie)
	return b.send(r)
}

// form returns the request of a button on the last page.
func (b *browser) form(button string, typed fields) *http.Request {
	b.t.Helper()
	b.sees(`name="do" value="` + button + `"`)
	all := fields{"do": button}
	for _, hidden := range regexp.MustCompile(`type="hidden" name="(\w+)" value="(.*?)"`).FindAllStringSubmatch(b.page, -1) {
		all[hidden[1]] = hidden[2]
	}
	maps.Copy(all, typed)
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for name, value := range all {
		if name != "file" {
			must(b.t, form.WriteField(name, value))
			continue
		}
		file, err := form.CreateFormFile(name, "chosen")
		must(b.t, err)
		_, _ = io.WriteString(file, value)
	}
	must(b.t, form.Close())
	r := httptest.NewRequest(http.MethodPost, prefix+startPath, &body)
	r.Header.Set("Content-Type", form.FormDataContentType())
	r.AddCookie(b.cookie)
	return r
}

func (b *browser) press(button string, typed fields, texts ...string) {
	b.t.Helper()
	b.send(b.form(button, typed))
	b.sees(texts...)
}

func (b *browser) sees(texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		if !strings.Contains(html.UnescapeString(b.page), text) {
			b.t.Fatalf("the page lacks %q:\n%s", text, b.page)
		}
	}
}

func (b *browser) takeGenesis(path string) {
	b.t.Helper()
	g, err := shell.ReadGenesisFile(path)
	must(b.t, err)
	b.press("genesis", fields{"file": read(b.t, path)}, g.ShortHash())
	b.press("same", nil, "Create or choose your key.")
}

// newKey returns a correct form for a new key, with some changes.
func newKey(changes fields) fields {
	form := fields{"principal": "kivu", "display-name": "Kivu Solar", "role": "provider", "new-passphrase": secret, "repeated": secret}
	maps.Copy(form, changes)
	return form
}

// plainKey returns a key file without a passphrase.
func plainKey(t *testing.T, kind keyfile.Kind) string {
	key, err := keyfile.Generate(kind, rand.Reader)
	must(t, err)
	return key.Text("kivu")
}

func saved(t *testing.T) settings.Saved {
	values, err := settings.ReadSaved()
	must(t, err)
	return values
}

// wantFiles checks the names of all files in the folder of settings.
func wantFiles(t *testing.T, want string) {
	t.Helper()
	var names []string
	must(t, filepath.WalkDir(os.Getenv(settings.DirVariable), func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			names = append(names, entry.Name())
		}
		return err
	}))
	if got := strings.Join(names, " "); got != want {
		t.Errorf("the folder has %q, want %q", got, want)
	}
}
