package transport

import (
	"context"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// sessionPath is the beginning of a link, which ends with its secret.
const sessionPath = "/session/"

func (srv *Server) sessionRoutes() {
	op := huma.Operation{
		OperationID: "session-link", Method: http.MethodPost, Path: "/v1/sessions", Tags: []string{"documents"},
		Summary:     "A link that opens this node's web UI in a browser, with the permissions of your key",
		Description: "The link works once, for 5 minutes. The browser then has a cookie for 8 hours, until the key ends or the node restarts.",
	}
	huma.Register(srv.api, srv.declare(rights.AnyKey, op), func(_ context.Context, in *struct{ Credentials }) (*struct{ Body api.SessionLink }, error) {
		r, err := srv.reader(op.OperationID, &in.Credentials)
		if err != nil {
			return nil, srv.httpError(err)
		}
		if r.Principal == "" {
			return nil, srv.httpError(unauthenticated(fsm.Unauthorized, noToken))
		}
		secret, until := srv.sessions.link(r.Key, r.Principal, time.Now())
		return &struct{ Body api.SessionLink }{api.SessionLink{Path: sessionPath + secret, Until: until.UnixMilli()}}, nil
	})
	srv.mux.HandleFunc("GET "+sessionPath+"{secret}", srv.offerSession)
	srv.mux.HandleFunc("POST "+sessionPath+"{secret}", srv.openSession)
	srv.mux.HandleFunc("POST "+sessionPath+"end", srv.endSession)
}

// offerSession shows a button that opens the session. A mere look at the link does not use it up, since mail
// scanners and chats fetch every link before its reader does.
func (srv *Server) offerSession(w http.ResponseWriter, r *http.Request) {
	if srv.refuseLoopback(w, r) {
		return
	}
	srv.pages().SignIn(w, srv.forPage(r), srv.sessions.linked(r.PathValue("secret"), time.Now()))
}

// openSession gives a browser its cookie. Another site cannot cause this, or its visitor would read pages as
// somebody else without knowing.
func (srv *Server) openSession(w http.ResponseWriter, r *http.Request) {
	if srv.refuseLoopback(w, r) {
		return
	}
	if fromOtherSite(r) {
		srv.offerSession(w, r)
		return
	}
	secret, ok := srv.sessions.open(r.PathValue("secret"), time.Now())
	if !ok {
		srv.pages().SignIn(w, srv.forPage(r), "")
		return
	}
	srv.setCookie(w, secret, sessionLife)
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// refuseLoopback refuses to sign in a browser that reached this node through its own computer. Browsers send a
// cookie to all ports of a host, and there every program of every user can have one.
func (srv *Server) refuseLoopback(w http.ResponseWriter, r *http.Request) bool {
	local := api.IsLoopback(hostOnly(r.Host))
	if local {
		srv.pages().Refuse(w, srv.forPage(r), &api.Problem{
			Status: http.StatusForbidden, Cause: "Browsers cannot sign in at this address.",
			Detail:   "It leads to the browser's own computer, where other programs would receive the session too.",
			Recovery: "On this computer, run: tallyvault open. For another one, request a link with the name of the node: tallyvault open --link --api https://NAME:PORT",
		})
	}
	return local
}

// endSession signs a browser out.
func (srv *Server) endSession(w http.ResponseWriter, r *http.Request) {
	if cookie, err := r.Cookie(srv.cookieName()); err == nil && !fromOtherSite(r) {
		srv.sessions.end(cookie.Value)
		srv.setCookie(w, "", -time.Second)
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

func (srv *Server) setCookie(w http.ResponseWriter, secret string, life time.Duration) {
	w.Header().Set("Cache-Control", "no-store")
	http.SetCookie(w, &http.Cookie{
		Name: srv.cookieName(), Value: secret, Path: "/", MaxAge: int(life.Seconds()), HttpOnly: true, Secure: true, SameSite: http.SameSiteLaxMode,
	})
}

func (srv *Server) readerRights(ctx context.Context, r rights.Reader, _ *struct{ Credentials }) (api.Reader, error) {
	s := srv.stateFor(ctx)
	return api.Reader{
		Principal: r.Principal, DisplayName: s.DisplayName(r.Principal), Role: r.Role,
		Everything: r.All, Treasury: r.ReadsTreasury(s.View), Uses: query.Uses(s, r),
	}, nil
}
