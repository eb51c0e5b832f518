package desk

import (
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/transport/api"
)

const cookieName = "tallyvault-act"

// A Guard tells the requests of one browser from all others. The desk shares it with the pages that come before
// a key is known, so the browser is admitted once.
type Guard struct {
	prefix        string
	cookie, token string
}

// NewGuard returns a guard for the pages below a secret prefix.
func NewGuard(prefix string) *Guard {
	return &Guard{prefix: prefix, cookie: rand.Text(), token: rand.Text()}
}

// Admit gives the receiver of an answer the right to act. The path of the cookie is secret, so other servers
// on this computer never get it.
func (g *Guard) Admit(w http.ResponseWriter) {
	http.SetCookie(w, &http.Cookie{Name: cookieName, Value: g.cookie, Path: g.prefix + "/", HttpOnly: true, SameSite: http.SameSiteLaxMode}) //nolint:gosec // loopback has no TLS
}

func equal(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

func (g *Guard) admits(r *http.Request) bool {
	return slices.ContainsFunc(r.CookiesNamed(cookieName), func(c *http.Cookie) bool { return equal(c.Value, g.cookie) })
}

// FormToken returns the token for the forms of one page, or "" if the browser cannot act.
func (g *Guard) FormToken(r *http.Request) string {
	if !g.admits(r) {
		return ""
	}
	return g.token + "." + rand.Text()
}

// Check refuses a request of another browser, and a form of another page. It reads the form into memory.
// limit is a whole number of MiB, in bytes, of which one MiB is for the fields beside the files.
func (g *Guard) Check(w http.ResponseWriter, r *http.Request, limit int64) *api.Problem {
	foreign := &api.Problem{Status: http.StatusForbidden, Cause: "This form is not from this web UI.", Recovery: "Nothing was signed. Open the page again, and use its own button."}
	switch {
	case !g.admits(r):
		return &api.Problem{Status: http.StatusForbidden, Cause: "This browser can only read.", Recovery: "Nothing was signed. To act, use the browser that tallyvault open has started, or start it again."}
	case r.Method != http.MethodPost:
		return nil
	case new(http.CrossOriginProtection).Check(r) != nil:
		return foreign
	}
	r.Body = http.MaxBytesReader(w, r.Body, limit)
	if err := r.ParseMultipartForm(limit); err != nil && !errors.Is(err, http.ErrNotMultipart) { //nolint:gosec // the body is bounded
		return &api.Problem{Status: http.StatusBadRequest, Cause: "The form cannot be read.", Recovery: fmt.Sprintf("Nothing was signed. Its files may have at most %d MiB.", limit>>20-1), Detail: err.Error()}
	}
	if token, _, _ := strings.Cut(r.PostFormValue("token"), "."); !equal(token, g.token) {
		return foreign
	}
	return nil
}
