package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/internal/dryrun"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Intervals of checking the certificate files and of signing the pins again.
const (
	certificateCheck = 2 * time.Second
	pinsRefresh      = 24 * time.Hour
	// pinsAhead is how far in the future the pins may be signed before they are signed
	// again. A node whose clock was ahead corrects its time with the first log entry, and
	// its pins must not last longer than those of other nodes.
	pinsAhead = time.Minute
)

// identity provides the server's TLS certificate, which comes from the operator or is
// self-signed, and the signed pins of its key.
type identity struct {
	config identityConfig

	mu     sync.Mutex // held while files are read and fields replaced
	stamps [2]fileStamp
	signed time.Time

	served atomic.Pointer[servedTLS]
}

type identityConfig struct {
	certFile, keyFile string // both or none
	dir               string // directory of a self-signed certificate
	disk              dryrun.Disk
	hosts             []string
	cluster           [16]byte
	node              string
	nodeKey           ed25519.PrivateKey
	log               *slog.Logger
	storage           *storagefault.Set
}

// servedTLS is replaced as a whole, so that a handshake never sees a mixture of old and
// new.
type servedTLS struct {
	certificate *tls.Certificate
	pins        json.RawMessage
}

// fileStamp detects a replaced file without reading it.
type fileStamp struct {
	modified time.Time
	size     int64
}

func newIdentity(c identityConfig, now time.Time) (*identity, error) {
	if (c.certFile == "") != (c.keyFile == "") {
		return nil, fmt.Errorf("a TLS certificate and its key must be configured together")
	}
	i := &identity{config: c}
	if err := i.refresh(now); err != nil {
		return nil, err
	}
	return i, nil
}

// current returns the certificate and pins in use.
func (i *identity) current() *servedTLS { return i.served.Load() }

// operatorsEnd returns when the operator's certificate ends, in unix ms. It returns 0 for a self-signed
// certificate, which is renewed in time.
func (i *identity) operatorsEnd() int64 {
	served := i.served.Load()
	if i.config.certFile == "" || served == nil || served.certificate.Leaf == nil {
		return 0
	}
	return served.certificate.Leaf.NotAfter.UnixMilli()
}

func (i *identity) tlsConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return i.current().certificate, nil
		},
	}
}

// watch reloads replaced certificate files until ctx ends, and keeps the pins valid by
// the given clock. If a pair does not load, for example because only one of the files is
// written yet, the old pair stays in use.
func (i *identity) watch(ctx context.Context, clock func() time.Time) {
	ticker := time.NewTicker(certificateCheck)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			i.config.storage.Report(storagefault.Operation{Part: storagefault.Certificate}, i.refresh(clock()))
		}
	}
}

// reload loads the certificate even if its files look unchanged.
func (i *identity) reload(now time.Time) error {
	i.mu.Lock()
	i.stamps = [2]fileStamp{{size: -1}}
	i.mu.Unlock()
	return i.refresh(now)
}

// refresh loads the certificate if its files have changed or if it ends soon, and signs
// new pins if the certificate is new or the pins are old.
func (i *identity) refresh(now time.Time) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	stamps, err := i.stampFiles()
	if err != nil {
		return err
	}
	old := i.served.Load()
	renewed := old == nil || stamps != i.stamps || i.nearEnd(old.certificate.Leaf, now)
	age := now.Sub(i.signed)
	if !renewed && age > -pinsAhead && age < pinsRefresh {
		return nil
	}
	certificate := (*tls.Certificate)(nil)
	if !renewed {
		certificate = old.certificate
	} else if certificate, err = i.load(now); err != nil {
		return err
	}
	i.served.Store(&servedTLS{certificate: certificate, pins: i.signPins(certificate.Leaf, now)})
	if old != nil && renewed {
		i.config.log.Info("TLS certificate replaced", "ends", certificate.Leaf.NotAfter)
	}
	// Creating a certificate changes its file: read the stamps again, or it would be
	// loaded twice.
	i.stamps, err = i.stampFiles()
	i.signed = now
	return err
}

func (i *identity) nearEnd(leaf *x509.Certificate, now time.Time) bool {
	return i.config.certFile == "" && now.Add(renewBefore).After(leaf.NotAfter)
}

func (i *identity) load(now time.Time) (*tls.Certificate, error) {
	if i.config.certFile == "" {
		return selfSigned(i.config, now)
	}
	var pair tls.Certificate
	chain, err := limited.ReadSmall(i.config.certFile)
	key, failed := limited.ReadSmall(i.config.keyFile)
	if err = cmp.Or(err, failed); err == nil {
		pair, err = tls.X509KeyPair(chain, key)
	}
	if err != nil {
		return nil, fmt.Errorf("loading the TLS certificate %s with key %s: %w", i.config.certFile, i.config.keyFile, err)
	}
	return &pair, nil
}

// stampFiles reads the stamps of the operator's files. Only the node itself changes its
// own files.
func (i *identity) stampFiles() ([2]fileStamp, error) {
	var stamps [2]fileStamp
	if i.config.certFile == "" {
		return stamps, nil
	}
	for n, file := range []string{i.config.certFile, i.config.keyFile} {
		info, err := os.Stat(file) // follows links, since certificate tools replace the targets
		if err != nil {
			return stamps, fmt.Errorf("checking the TLS files: %w", err)
		}
		stamps[n] = fileStamp{modified: info.ModTime(), size: info.Size()}
	}
	return stamps, nil
}

// signPins signs the pin of the key in use. An operator's certificate gets a pin too, so
// that a client that trusts the genesis needs no certificate authority.
func (i *identity) signPins(leaf *x509.Certificate, now time.Time) json.RawMessage {
	pins := api.NewPins(i.config.cluster, i.config.node, []api.Pin{api.PinOf(leaf)}, now)
	return pins.Sign(i.config.nodeKey).JSON()
}
