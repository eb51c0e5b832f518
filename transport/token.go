package transport

import (
	stded25519 "crypto/ed25519"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

const noToken = "the request has none"

// clockSlack is the tolerated difference between the clocks of client and server.
const clockSlack = 30 * time.Second

// keyState is the state against which a token is checked.
type keyState struct {
	cluster string // hex
	height  uint64
	keys    *fsm.Keys
}

// readerOf checks an Authorization header. It returns status 401 if the token is invalid,
// and 403 if it proves a key that may not read.
func readerOf(authorization string, subject keyState, now time.Time) (rights.Reader, *api.Problem) {
	scheme, text, spaced := strings.Cut(authorization, " ")
	if text = strings.TrimLeft(text, " "); !strings.EqualFold(scheme, "Bearer") || !spaced {
		return rights.Reader{}, unauthenticated(fsm.Unauthorized, noToken)
	}
	if len(text) > maxTokenBytes {
		return rights.Reader{}, unauthenticated(fsm.MalformedPayload, fmt.Sprintf("it is longer than %d bytes", maxTokenBytes))
	}
	var found *fsm.Key
	var wrongKey error
	var claims api.Claims
	_, err := tokenParser(subject.cluster, now).ParseWithClaims(text, &claims, func(token *jwt.Token) (any, error) {
		if found, wrongKey = keyOf(token, subject.keys); wrongKey != nil {
			return nil, wrongKey
		}
		public := found.Public()
		return stded25519.PublicKey(public[:]), nil
	})
	if wrongKey != nil { // without the parser's words around it
		err = wrongKey
	}
	if err != nil {
		return rights.Reader{}, unauthenticated(tokenFault(err))
	}
	if claims.IssuedAt == nil {
		return rights.Reader{}, unauthenticated(fsm.MalformedPayload, "it lacks the claim iat")
	}
	if life := claims.ExpiresAt.Sub(claims.IssuedAt.Time); life > api.MaxTokenLife {
		return rights.Reader{}, unauthenticated(fsm.Expired, fmt.Sprintf("it is valid for %s; the maximum is %s", life, api.MaxTokenLife))
	}
	r, p := checkReader(found, subject.height)
	r.Key, r.Until = found.ID, claims.ExpiresAt.Time
	return r, p
}

// checkReader checks whether a key may read, after the caller has proven that it holds
// the key.
func checkReader(key *fsm.Key, height uint64) (rights.Reader, *api.Problem) {
	if !key.LiveAt(height) {
		return rights.Reader{}, query.Problem(fsm.KeyRevoked, fsm.Field{Name: "key", Value: key.ID.String()})
	}
	if !key.Has(fsm.ScopeRead) {
		return rights.Reader{}, query.Problem(fsm.Unauthorized,
			fsm.Field{Name: "key", Value: key.ID.String()}, fsm.Field{Name: "scope", Value: fsm.ScopeRead})
	}
	all := key.Role == genesis.RoleAdmin || key.Role == genesis.RoleAuditor
	return rights.Reader{Principal: key.Principal, Role: key.Role, All: all}, nil
}

// tokenParser accepts one algorithm only. Otherwise a token could choose how it is
// checked: with "none", or with an HMAC whose secret is the public key.
func tokenParser(cluster string, now time.Time) *jwt.Parser {
	return jwt.NewParser(
		jwt.WithValidMethods([]string{jwt.SigningMethodEdDSA.Alg()}),
		jwt.WithAudience(cluster),
		jwt.WithExpirationRequired(),
		jwt.WithIssuedAt(),
		jwt.WithLeeway(clockSlack),
		jwt.WithStrictDecoding(),
		jwt.WithTimeFunc(func() time.Time { return now }),
	)
}

var errUnknownTokenKey = errors.New("signed with an unregistered key")

func keyOf(token *jwt.Token, keys *fsm.Keys) (*fsm.Key, error) {
	kid, ok := token.Header["kid"].(string)
	if !ok {
		return nil, errors.New("the token's header has no kid")
	}
	id, err := envelope.ParseKeyID(kid)
	if err != nil {
		return nil, fmt.Errorf("kid: %w", err)
	}
	key, ok := keys.Get(id)
	if !ok {
		return nil, fmt.Errorf("%w, %s", errUnknownTokenKey, id)
	}
	return key, nil
}

// tokenFaults translates the errors of the token library. The first row that matches counts.
var tokenFaults = []struct {
	err  error
	code fsm.Code
	text string
}{
	{jwt.ErrTokenSignatureInvalid, fsm.SignatureInvalid, "its signature does not match the key that it names"},
	{jwt.ErrTokenRequiredClaimMissing, fsm.MalformedPayload, "it lacks one of the claims aud, iat and exp"},
	{jwt.ErrTokenInvalidAudience, fsm.WrongCluster, "it is for another cluster"},
	{jwt.ErrTokenExpired, fsm.Expired, "it has expired"},
	{jwt.ErrTokenUsedBeforeIssued, fsm.Expired, "its time of issue is in the future"},
	{jwt.ErrTokenNotValidYet, fsm.MalformedPayload, "it is not valid yet"},
	{jwt.ErrTokenMalformed, fsm.MalformedPayload, "it is not a JSON Web Token"},
}

// tokenFault returns the code and the text for an invalid token.
func tokenFault(err error) (fsm.Code, string) {
	if errors.Is(err, errUnknownTokenKey) {
		return fsm.UnknownKey, err.Error()
	}
	for _, f := range tokenFaults {
		if errors.Is(err, f.err) {
			return f.code, f.text
		}
	}
	return fsm.MalformedPayload, err.Error()
}

func unauthenticated(code fsm.Code, detail string) *api.Problem {
	p := query.Problem(code, fsm.Field{Name: "token", Value: detail})
	p.Status = http.StatusUnauthorized
	return p
}
