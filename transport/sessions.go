package transport

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

const (
	linkLife             = 5 * time.Minute
	sessionLife          = 8 * time.Hour
	sessionsPerPrincipal = 8
)

// sessions are the browsers that read pages of this node with the rights of a key. The key itself stays
// on the reader's computer: a program that has it requests a link, which works once, and the browser
// gets a cookie for it. The cookie opens pages only, never the API, so nobody can extend a session with it.
// A session ends with its key. A restart of the node ends all of them.
type sessions struct {
	mu     sync.Mutex
	links  map[string]session // by the last part of the link
	opened map[string]session // by the cookie
}

type session struct {
	key       envelope.KeyID
	principal string
	until     time.Time
}

func newSessions() *sessions {
	return &sessions{links: map[string]session{}, opened: map[string]session{}}
}

// add stores a session under a new secret. A principal with too many loses the one that ends first.
func add(all map[string]session, s session, now time.Time) (secret string) {
	var mine []string
	for name, other := range all {
		switch {
		case other.until.Before(now):
			delete(all, name)
		case other.principal == s.principal:
			mine = append(mine, name)
		}
	}
	if len(mine) >= sessionsPerPrincipal {
		delete(all, slices.MinFunc(mine, func(a, b string) int { return cmp.Compare(all[a].until.UnixNano(), all[b].until.UnixNano()) }))
	}
	secret = rand.Text()
	all[secret] = s
	return secret
}

// link returns the secret of a link that opens a session once.
func (l *sessions) link(key envelope.KeyID, principal string, now time.Time) (string, time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	until := now.Add(linkLife)
	return add(l.links, session{key, principal, until}, now), until
}

// linked returns the principal whose link has the secret, or "". The link stays valid.
func (l *sessions) linked(secret string, now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.links[secret]; now.Before(s.until) {
		return s.principal
	}
	return ""
}

// open turns the secret of a link into that of a session.
func (l *sessions) open(secret string, now time.Time) (string, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, known := l.links[secret]
	delete(l.links, secret)
	if !known || s.until.Before(now) {
		return "", false
	}
	s.until = now.Add(sessionLife)
	return add(l.opened, s, now), true
}

func (l *sessions) find(secret string) (session, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, known := l.opened[secret]
	return s, known
}

func (l *sessions) end(secret string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.opened, secret)
}

// cookieName differs from node to node, because browsers give all ports of a host the same cookies. Its
// beginning makes them refuse such a cookie from another host name, or without TLS.
func (srv *Server) cookieName() string { return "__Host-tallyvault-" + srv.config.Node.Name() }

// sessionOf returns the session of a browser, or nil. A page of another site can link to a page here, but not
// read or embed one with the rights of its visitor.
func (srv *Server) sessionOf(r *http.Request) *session {
	cookie, err := r.Cookie(srv.cookieName())
	if err != nil || fromOtherSite(r) && r.Header.Get("Sec-Fetch-Dest") != "document" {
		return nil
	}
	s, known := srv.sessions.find(cookie.Value)
	if !known {
		return nil
	}
	reader, ended := srv.sessionReader(&s)
	if ended != nil {
		srv.sessions.end(cookie.Value)
		return nil
	}
	srv.proofs.add(addressOf(r.RemoteAddr), reader.Principal, time.Now())
	return &s
}

// sessionReader returns the rights of a session, which are those that its key has now.
func (srv *Server) sessionReader(s *session) (rights.Reader, *api.Problem) {
	if s == nil || time.Now().After(s.until) {
		return rights.Reader{}, unauthenticated(fsm.Unauthorized, noToken)
	}
	v := srv.config.Node.View()
	key, known := v.Keys().Get(s.key)
	if !known {
		return rights.Reader{}, unauthenticated(fsm.UnknownKey, errUnknownTokenKey.Error())
	}
	r, p := checkReader(key, v.Height())
	r.Key, r.Until = s.key, s.until
	return r, p
}
