//go:build system

package meters

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	mqtt "github.com/eclipse/paho.mqtt.golang"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// broker is a mosquitto with a plain listener for anybody, and one with TLS for the user sunny.
type broker struct {
	testing.TB
	dir, plain, secure string
	process            *rig.Process
	client             mqtt.Client
}

const password = "a pass:word"

func newBroker(t testing.TB) *broker {
	t.Helper()
	if mosquitto() == "" {
		t.Skip("SKIPPED: no mosquitto here")
	}
	addresses, err := trial.FreeAddresses(2)
	must(t, err)
	b := &broker{TB: t, dir: t.TempDir(), plain: addresses[0], secure: addresses[1]}
	plainHost, plainPort, _ := net.SplitHostPort(b.plain)
	host, port, _ := net.SplitHostPort(b.secure)
	b.writeCertificate(host)
	if out, err := exec.CommandContext(t.Context(), "mosquitto_passwd", "-c", "-b", b.path("passwords"), "sunny", password).CombinedOutput(); err != nil {
		t.Fatalf("mosquitto_passwd: %v\n%s", err, out)
	}
	// Started by root, it would become a user who cannot read these files. For other users the setting has no effect.
	must(t, os.WriteFile(b.path("mosquitto.conf"), fmt.Appendf(nil, `user root
per_listener_settings true
listener %s %s
allow_anonymous true
listener %s %s
password_file %s
certfile %s
keyfile %s
`, plainPort, plainHost, port, host, b.path("passwords"), b.path("cert.pem"), b.path("key.pem")), 0o600))
	b.start()
	return b
}

// mosquitto returns the program, which Debian installs outside the PATH of ordinary users.
func mosquitto() string {
	for _, name := range []string{"mosquitto", "/usr/sbin/mosquitto"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
}

func (b *broker) path(name string) string { return filepath.Join(b.dir, name) }

func (b *broker) writeCertificate(host string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(b, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), IPAddresses: []net.IP{net.ParseIP(host)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(b, err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	must(b, err)
	must(b, os.WriteFile(b.path("cert.pem"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600))
	must(b, os.WriteFile(b.path("key.pem"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}), 0o600))
}

func (b *broker) start() {
	b.Helper()
	b.process = rig.Start(b, exec.CommandContext(b.Context(), mosquitto(), "-c", b.path("mosquitto.conf")))
	rig.Await(b, "the broker", func() error {
		b.process.MustRun(b)
		b.client = mqtt.NewClient(mqtt.NewClientOptions().AddBroker("mqtt://" + b.plain).SetAutoReconnect(false))
		token := b.client.Connect()
		token.Wait()
		return token.Error()
	})
}

// publish returns when the broker has the message.
func (b *broker) publish(topic, payload string, retained bool) {
	b.Helper()
	token := b.client.Publish(topic, 1, retained, payload)
	token.Wait()
	must(b, token.Error())
}
