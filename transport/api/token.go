package api

import (
	"crypto"
	"fmt"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/golang-jwt/jwt/v5"

	"github.com/tallyvault/tallyvault/internal/keysign"
)

// MaxTokenLife is the longest allowed time from iat to exp.
const MaxTokenLife = 5 * time.Minute

// Claims are the claims of a reading token: the cluster for which it is (aud) and its
// period of validity. The header names the signing key (kid).
type Claims = jwt.RegisteredClaims

// SignToken returns a token that lets its bearer read as the owner of key. The server
// accepts it while the key is valid and may read.
func SignToken(key ed25519.PrivateKey, cluster string, now time.Time, life time.Duration) (string, error) {
	return SignTokenWith(key, cluster, now, life)
}

// SignTokenWith is [SignToken] for any signer with an Ed25519 key.
func SignTokenWith(key crypto.Signer, cluster string, now time.Time, life time.Duration) (string, error) {
	if life <= 0 || life > MaxTokenLife {
		return "", fmt.Errorf("the life of a token must be more than 0 and at most %[2]s, not %[1]s", life, MaxTokenLife)
	}
	token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, Claims{
		Audience:  jwt.ClaimStrings{cluster},
		IssuedAt:  jwt.NewNumericDate(now),
		ExpiresAt: jwt.NewNumericDate(now.Add(life)),
	})
	token.Header["kid"] = keysign.ID(key).String()
	text, err := token.SigningString()
	if err != nil {
		return "", fmt.Errorf("encoding a token: %w", err)
	}
	sig, err := keysign.Sign(key, []byte(text))
	if err != nil {
		return "", fmt.Errorf("signing an access token: %w", err)
	}
	return text + "." + token.EncodeSegment(sig[:]), nil
}
