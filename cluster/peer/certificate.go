package peer

import (
	stded25519 "crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
)

// The ALPN names of the protocols. Releases up to 1.1.1 know only the first two, which have no frames.
const (
	protocolRaft        = "tallyvault-raft/1"
	protocolCalls       = "tallyvault-peer/1"
	protocolFramedRaft  = "tallyvault-raft/2"
	protocolFramedCalls = "tallyvault-peer/2"
	protocolShared      = "tallyvault-shared/1"
)

func isRaft(protocol string) bool { return protocol == protocolRaft || protocol == protocolFramedRaft }

func hasFrames(protocol string) bool { return protocol != protocolRaft && protocol != protocolCalls }

// protocols returns those that this port accepts, the preferred ones first.
func (p *Port) protocols() []string {
	always := []string{protocolFramedRaft, protocolRaft, protocolFramedCalls, protocolCalls}
	if p.shares.Load() {
		return append([]string{protocolShared}, always...)
	}
	return always
}

// certificate returns a certificate that carries a node key. It never expires, because
// no peer checks its validity (see the package documentation).
func certificate(name string, key ed25519.PrivateKey) (tls.Certificate, error) {
	if len(key) != ed25519.PrivateKeySize {
		return tls.Certificate{}, errors.New("the node key is not an Ed25519 private key")
	}
	// The standard library signs handshakes with its own key type, which has the same
	// bytes as circl's.
	private := stded25519.PrivateKey(key)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		Subject:      pkix.Name{CommonName: name},
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		KeyUsage:     x509.KeyUsageDigitalSignature,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("create a certificate from the node key: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, nil
}

// serverName returns the TLS server name of a cluster.
func serverName(cluster [16]byte) string { return hex.EncodeToString(cluster[:]) }

// presentedKey returns the public key whose possession the other side proved.
func presentedKey(state tls.ConnectionState) ([32]byte, error) {
	if len(state.PeerCertificates) == 0 {
		return [32]byte{}, errors.New("the peer presented no certificate")
	}
	key, ok := state.PeerCertificates[0].PublicKey.(stded25519.PublicKey)
	if !ok || len(key) != stded25519.PublicKeySize {
		return [32]byte{}, errors.New("the peer's certificate has no Ed25519 key")
	}
	return [32]byte(key), nil
}

// serverTLS returns the configuration of the listening side. It accepts clients of this
// cluster that hold a member's key.
func (p *Port) serverTLS() *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{p.certificate},
		ClientAuth:             tls.RequireAnyClientCert,
		SessionTicketsDisabled: true,
		NextProtos:             p.protocols(),
		VerifyConnection: func(state tls.ConnectionState) error {
			if state.ServerName != serverName(p.cluster) {
				return &refusal{reasonCluster}
			}
			key, err := presentedKey(state)
			if err != nil {
				return err
			}
			if _, ok := p.memberByKey(key); !ok {
				return &refusal{reasonUnknown}
			}
			return nil
		},
	}
}

// clientTLS returns the configuration for dialling a member. It accepts only that
// member's key.
func (p *Port) clientTLS(member Member, protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{p.certificate},
		ServerName:             serverName(p.cluster),
		SessionTicketsDisabled: true,
		NextProtos:             protocols,
		// VerifyConnection pins the key instead of a chain and names, and the handshake
		// itself proves that the peer holds the key.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			key, err := presentedKey(state)
			if err != nil {
				return err
			}
			if key != member.Key {
				return fmt.Errorf("the node at %s does not hold the node key of %s", member.Address, member.Name)
			}
			if !slices.Contains(protocols, state.NegotiatedProtocol) {
				return fmt.Errorf("%s does not speak %s", member.Name, protocols[0])
			}
			return nil
		},
	}
}
