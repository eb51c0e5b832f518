package device

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"
)

const received = "=12.5 false"

// issue makes a certificate with its chain. Without an issuer it is self-signed.
func issue(t *testing.T, issuer *tls.Certificate, name string, changes ...func(*x509.Certificate)) *tls.Certificate {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-48 * time.Hour), NotAfter: time.Now().Add(48 * time.Hour)}
	for _, change := range changes {
		change(template)
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: private}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, public, issuer.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Certificate: append([][]byte{der}, issuer.Certificate...), PrivateKey: private, Leaf: leaf}
}

func authority(c *x509.Certificate) { c.IsCA, c.BasicConstraintsValid = true, true }
func expired(c *x509.Certificate)   { c.NotAfter = time.Now().Add(-24 * time.Hour) }

func named(host string) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.DNSNames = []string{host} }
}

func caFile(t *testing.T, certificate *tls.Certificate) string {
	if certificate == nil {
		return ""
	}
	return fileWith(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Leaf.Raw})))
}

// serve starts a broker or an HTTP server with the value 12.5, and returns its port. Without a config it has no TLS.
func serve(t *testing.T, protocol string, config *tls.Config) int {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if config != nil {
		listener = tls.NewListener(listener, config)
	}
	t.Cleanup(func() { listener.Close() })
	if strings.HasPrefix(protocol, "http") {
		value := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "12.5") })
		go (&http.Server{Handler: value, ErrorLog: log.New(io.Discard, "", 0), ReadHeaderTimeout: time.Minute}).Serve(listener)
	} else {
		value := &packets.PublishPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Publish}, TopicName: "roof", Payload: []byte("12.5")}
		go acceptAll(listener, func(conn net.Conn) { serveSession(conn, []*packets.PublishPacket{value}) })
	}
	return listener.Addr().(*net.TCPAddr).Port
}

func acceptAll(listener net.Listener, handle func(net.Conn)) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go handle(conn)
	}
}

// wantFirst checks the first message or failure of a source.
func wantFirst(t *testing.T, address, caFile, want string) {
	t.Helper()
	got := collect(t, Endpoint{Address: address, CAFile: caFile, Poll: 10 * time.Millisecond}, []string{"roof"}, "", 1)
	if len(got) != 1 || !strings.Contains(got[0], want) {
		t.Errorf("%s: %q, want %q", address, got, want)
	}
}

func TestPrivateCertificates(t *testing.T) {
	const local, ip = "localhost", "127.0.0.1"
	const otherHost, otherCA, renew = "use the certificate's name", "--ca-file must hold", "renew the certificate"
	ca, old := issue(t, nil, "CA", authority), issue(t, nil, "CA", authority, expired)
	limited := issue(t, nil, "CA", authority, func(c *x509.Certificate) {
		c.PermittedDNSDomains = []string{"lan"}
		c.PermittedIPRanges = []*net.IPNet{{IP: net.IP{127, 0, 0, 0}, Mask: net.CIDRMask(8, 32)}}
	})
	own, signed, ownOld, ownOther := issue(t, nil, local), issue(t, ca, local), issue(t, nil, local, expired), issue(t, nil, "other.lan")
	forClients := func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }
	for _, c := range []struct {
		name, host      string
		server, trusted *tls.Certificate
		want            string
	}{
		{"an alternative name", local, issue(t, ca, "broker", named(local)), ca, received},
		{"a Common Name", local, signed, ca, received},
		{"a Common Name in capitals", local, issue(t, ca, "LocalHost"), ca, received},
		{"an address as Common Name", ip, issue(t, ca, ip), ca, received},
		{"an intermediate", local, issue(t, issue(t, ca, "sub", authority), local), ca, received},
		{"self-signed and in the file", local, own, own, received},
		{"in the file without its authority", local, signed, signed, received},
		{"within name constraints", ip, issue(t, limited, ip), limited, received},
		{"outside name constraints", local, issue(t, limited, local), limited, "not permitted"},
		{"no CA file", local, signed, nil, "pass a private authority as --ca-file"},
		{"another host", local, issue(t, ca, "other.lan"), ca, otherHost},
		{"another address", ip, issue(t, ca, "127.0.0.2"), ca, otherHost},
		{"a name for an address", ip, signed, ca, otherHost},
		{"no name", local, issue(t, ca, ""), ca, otherHost},
		{"a Common Name beside another host", local, issue(t, ca, local, named("other.lan")), ca, otherHost},
		{"in the file for another host", local, ownOther, ownOther, received},
		{"another authority of the same name", local, signed, issue(t, nil, "CA", authority), otherCA},
		{"another self-signed one", local, issue(t, nil, local), own, otherCA},
		{"signed by a server", local, issue(t, signed, local), ca, otherCA},
		{"for clients only", local, issue(t, ca, local, forClients), ca, "key usage"},
		{"expired", local, issue(t, ca, local, expired), ca, renew},
		{"expired and in the file", local, ownOld, ownOld, renew},
		{"an expired authority", local, issue(t, old, local), old, renew},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, scheme := range []string{"mqtts", "https"} {
				port := serve(t, scheme, &tls.Config{Certificates: []tls.Certificate{*c.server}})
				wantFirst(t, fmt.Sprintf("%s://%s:%d", scheme, c.host, port), caFile(t, c.trusted), c.want)
			}
		})
	}
}

func TestClientCertificateNamesThePipe(t *testing.T) {
	own := issue(t, nil, "127.0.0.1")
	for scheme, pipe := range map[string]string{"mqtts": brokerPipe, "https": urlPipe} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			for policy, want := range map[tls.ClientAuthType]string{
				tls.RequireAnyClientCert: "client certificate, which the gateway cannot send: " + pipe,
				tls.RequestClientCert:    received,
			} {
				port := serve(t, scheme, &tls.Config{Certificates: []tls.Certificate{*own}, ClientAuth: policy, MaxVersion: version})
				wantFirst(t, fmt.Sprintf("%s://127.0.0.1:%d", scheme, port), caFile(t, own), want)
			}
		}
	}
}

func TestPortOfAnotherProtocol(t *testing.T) {
	own := issue(t, nil, "127.0.0.1")
	wantFirst(t, fmt.Sprintf("https://127.0.0.1:%d", serve(t, "http", nil)), caFile(t, own), "check that this port has TLS")

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go acceptAll(listener, func(conn net.Conn) { conn.Close() }) // as a port for websockets does
	wantFirst(t, "mqtt://"+listener.Addr().String(), "", "for websockets, pipe mosquitto_sub")
}

// Libraries read the variables only once, so the test runs in a process that has them from its start.
func TestNoProxy(t *testing.T) {
	const marker = "TALLYVAULT_TEST_WITH_PROXY"
	if os.Getenv(marker) == "" {
		proxy := fmt.Sprintf("socks5://127.0.0.1:%d", serve(t, "mqtt", nil)) // it knows no SOCKS
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestNoProxy$")
		child.Env = append(os.Environ(), marker+"=1", "ALL_PROXY="+proxy, "all_proxy="+proxy, "NO_PROXY=", "no_proxy=")
		if output, err := child.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, output)
		}
		return
	}
	own := issue(t, nil, "127.0.0.1")
	wantFirst(t, fmt.Sprintf("mqtt://127.0.0.1:%d", serve(t, "mqtt", nil)), "", received)
	port := serve(t, "mqtts", &tls.Config{Certificates: []tls.Certificate{*own}})
	wantFirst(t, fmt.Sprintf("mqtts://127.0.0.1:%d", port), caFile(t, own), received)
}
