package transport

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/internal/dryrun"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// Files of the node's self-signed certificate, in its data directory.
const (
	selfSignedKeyFile         = "api.key"
	selfSignedCertificateFile = "api.crt"
)

// When less than renewBefore is left, the node creates a new self-signed certificate for
// the same key. The key stays because clients pin it.
const (
	selfSignedLife = 397 * 24 * time.Hour
	renewBefore    = 60 * 24 * time.Hour
)

// selfSigned returns the node's self-signed certificate for the hosts at which clients
// reach its API. It creates the key at the first start. It creates a new certificate if
// there is none, if the old one ends soon, or if it lacks a host.
func selfSigned(c identityConfig, now time.Time) (*tls.Certificate, error) {
	key, err := loadOrCreateKey(c.disk, filepath.Join(c.dir, selfSignedKeyFile))
	if err != nil {
		return nil, err
	}
	certFile := filepath.Join(c.dir, selfSignedCertificateFile)
	chain, err := limited.ReadSmall(certFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading the node's self-signed API certificate: %w", err)
	}
	leaf, usable := usableCertificate(chain, key, c.hosts, now)
	if !usable {
		c.log.Info("making a new self-signed certificate for the API", "file", certFile)
		if leaf, err = newCertificate(key, c.hosts, now); err != nil {
			return nil, err
		}
		if err := c.disk.Replace(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leaf.Raw}), 0o644); err != nil {
			return nil, fmt.Errorf("storing the node's self-signed API certificate: %w", err)
		}
	}
	return &tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key, Leaf: leaf}, nil
}

// loadOrCreateKey reads the API key, or creates it at the first start. It is a P-256 key
// because browsers reject Ed25519 certificates.
func loadOrCreateKey(disk dryrun.Disk, file string) (*ecdsa.PrivateKey, error) {
	text, err := limited.ReadSmall(file)
	if err == nil {
		block, _ := pem.Decode(text)
		if block == nil {
			return nil, fmt.Errorf("%s contains no PEM block: remove the file, and the node creates a new API key", file)
		}
		key, err := x509.ParseECPrivateKey(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s is corrupt: %w; remove the file, and the node creates a new API key", file, err)
		}
		return key, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading the API key: %w", err)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("creating an API key: %w", err)
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encoding the API key: %w", err)
	}
	if err := disk.Replace(file, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), 0o600); err != nil {
		return nil, fmt.Errorf("storing the API key: %w", err)
	}
	return key, nil
}

// usableCertificate returns a stored certificate if it belongs to the key, names every
// host and does not end soon.
func usableCertificate(text []byte, key *ecdsa.PrivateKey, hosts []string, now time.Time) (*x509.Certificate, bool) {
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, false
	}
	leaf, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, false
	}
	current := !now.Before(leaf.NotBefore) && !now.Add(renewBefore).After(leaf.NotAfter)
	lacksHost := slices.ContainsFunc(hosts, func(host string) bool { return leaf.VerifyHostname(host) != nil })
	return leaf, key.PublicKey.Equal(leaf.PublicKey) && current && !lacksHost
}

// newCertificate creates a self-signed certificate. It starts one hour in the past, so
// that a client whose clock is slightly behind accepts it.
func newCertificate(key *ecdsa.PrivateKey, hosts []string, now time.Time) (*x509.Certificate, error) {
	template := &x509.Certificate{ // the library draws the serial number
		Subject:               pkix.Name{CommonName: "tallyvault node API"},
		NotBefore:             now.Add(-time.Hour),
		NotAfter:              now.Add(selfSignedLife),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		BasicConstraintsValid: true,
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, fmt.Errorf("creating the node's self-signed API certificate: %w", err)
	}
	return x509.ParseCertificate(der)
}
