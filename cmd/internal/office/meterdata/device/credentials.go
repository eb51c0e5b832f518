package device

import (
	"crypto/x509"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/internal/limited"
)

// credentials are a user with a password, a bearer token, or empty.
type credentials struct{ user, password, token string }

// byteOrderMark begins the text files of some Windows editors.
const byteOrderMark = "\ufeff"

// readCredentials reads a file with one line. Its errors never quote the content.
func readCredentials(path string) (credentials, error) {
	if path == "" {
		return credentials{}, nil
	}
	text, err := limited.ReadSmall(path)
	if err != nil {
		return credentials{}, fmt.Errorf("reading the credentials: %w", err)
	}
	line := strings.TrimRight(strings.TrimPrefix(string(text), byteOrderMark), "\r\n")
	if strings.TrimSpace(line) == "" || strings.ContainsAny(line, "\r\n\x00") {
		return credentials{}, fmt.Errorf("credentials %s: want one line of UTF-8 text, with USER:PASSWORD or a bearer token", path)
	}
	if user, password, found := strings.Cut(line, ":"); found {
		return credentials{user: user, password: password}, nil
	}
	return credentials{token: strings.TrimSpace(line)}, nil
}

// readAuthorities reads certificates in PEM. Without a path it returns nil, which stands for those of the system.
func readAuthorities(path string) (*x509.CertPool, error) {
	if path == "" {
		return nil, nil
	}
	text, err := limited.ReadSmall(path)
	if err != nil {
		return nil, fmt.Errorf("reading the CA file: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("CA file %s has no certificate in PEM format", path)
	}
	return roots, nil
}
