package device

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"
)

func fileWith(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// collect returns the first messages and failures of a source.
func collect(t *testing.T, e Endpoint, topics []string, stdin string, most int) []string {
	t.Helper()
	source, err := Open(e, topics, strings.NewReader(stdin))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	events, ended := make(chan string, 100), make(chan error)
	go func() {
		ended <- source.Run(ctx, Receiver{
			Message: func(m Message) {
				number, wrong := Value(m.Payload, "")
				if wrong != nil {
					number = string(wrong.Fault)
				}
				events <- fmt.Sprintf("%s=%s %t", m.Topic, number, m.Repeated)
			},
			State: func(err error) {
				if err != nil {
					events <- source.String() + ": " + err.Error()
				}
			},
		})
	}()
	var got []string
	for len(got) < most && ctx.Err() == nil {
		select {
		case e := <-events:
			got = append(got, e)
		case <-ctx.Done():
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	return got
}

func TestOpenRefuses(t *testing.T) {
	for want, e := range map[string]Endpoint{
		"must be mqtt://":     {Address: "broker:1883"},
		"or stdin":            {Address: "ftp://broker"},
		"pipe mosquitto_sub":  {Address: "ws://broker"},
		"lacks websockets":    {Address: "wss://broker/mqtt?secret", CAFile: "ca.pem"},
		"pass it as --cred":   {Address: "mqtt://sunny:secret@broker"},
		"pass the topic":      {Address: "mqtt://broker/tele/roof"},
		"without TLS":         {Address: "mqtt://broker", CAFile: "ca.pem"},
		"no certificate":      {Address: "mqtts://broker", CAFile: fileWith(t, "secret")},
		"needs USER:PASSWORD": {Address: "mqtt://broker", Credentials: fileWith(t, "secret\n")},
		"want one line":       {Address: "http://device", Credentials: fileWith(t, "user: sunny\npassword: secret\n")},
		"reading the cred":    {Address: "http://device", Credentials: filepath.Join(t.TempDir(), "none")},
	} {
		if _, err := Open(e, nil, nil); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%+v: %v, want %q and no secret", e, err, want)
		}
	}
}

func TestLines(t *testing.T) {
	long := strings.Repeat(" ", 3*MaxMessage)
	input := "1\r\n\n  \nroof 2\nother 3\n4" + long + "5\nroof 6" + long + "7\n8"
	want := []string{"=1 false", "roof=2 false", "=malformed false", "=oversized false", "roof=oversized false", "=8 false"}
	if got := collect(t, Endpoint{Address: Stdin}, []string{"roof"}, input, len(want)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPoll(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		switch {
		case r.URL.Path == "/moved":
			http.Redirect(w, r, "/", http.StatusFound)
		case r.URL.Path == "/broken":
			panic(http.ErrAbortHandler)
		case r.URL.Path == "/digest":
			w.Header().Set("WWW-Authenticate", `Digest qop="auth", realm="shelly", nonce="1", algorithm=SHA-256`)
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/websocket":
			w.WriteHeader(http.StatusUpgradeRequired)
		case r.URL.Path == "/large":
			fmt.Fprint(w, "1"+strings.Repeat(" ", 2*MaxMessage))
		case user+"|"+password == "sunny|a:b", r.Header.Get("Authorization") == "Bearer token":
			fmt.Fprint(w, "12.5")
		default:
			http.Error(w, "0", http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	for _, c := range []struct{ path, login, want string }{
		{"/", "\ufeffsunny:a:b\r\n", "=12.5 false"},
		{"/", "token\n", "=12.5 false"},
		{"/?password=secret", "wrong", "status 401: check --credentials"},
		{"/broken?password=secret", "token", "EOF"},
		{"/moved", "token", "redirects are not followed"},
		{"/digest", "sunny:secret", "pipe curl --digest | jq into --source stdin"},
		{"/websocket", "token", "such as websockets"},
		{"/large", "token", "=oversized false"},
	} {
		got := collect(t, Endpoint{Address: server.URL + c.path, Credentials: fileWith(t, c.login), Poll: 10 * time.Millisecond}, nil, "", 2)
		if len(got) != 2 || !strings.Contains(got[1], c.want) || strings.Contains(got[1], "secret") {
			t.Errorf("%s: %q, want %q twice and no secret", c.path, got, c.want)
		}
	}
}

// A broker cannot be made to redeliver on request, so this one is scripted. The system tests use mosquitto.
func TestBrokerMarksRepeatsAndReconnects(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	message := func(payload string, header packets.FixedHeader) *packets.PublishPacket {
		header.MessageType = packets.Publish
		return &packets.PublishPacket{FixedHeader: header, TopicName: "roof", MessageID: 1, Payload: []byte(payload)}
	}
	sessions := [][]*packets.PublishPacket{
		{message(strings.Repeat("9", maxPacket), packets.FixedHeader{})},
		{message("1", packets.FixedHeader{Retain: true}), message("2", packets.FixedHeader{Dup: true, Qos: 1}), message("3", packets.FixedHeader{})},
	}
	go func() {
		for _, messages := range sessions {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			serveSession(conn, messages)
		}
	}()
	got := collect(t, Endpoint{Address: "mqtt://" + listener.Addr().String()}, []string{"roof"}, "", 4)
	if len(got) != 4 || !strings.Contains(got[0], "exceeds") || !slices.Equal(got[1:], []string{"roof=1 true", "roof=2 true", "roof=3 false"}) {
		t.Errorf("got %q", got)
	}
}

func serveSession(conn net.Conn, messages []*packets.PublishPacket) {
	defer conn.Close()
	for {
		packet, err := packets.ReadPacket(conn)
		if err != nil {
			return
		}
		switch p := packet.(type) {
		case *packets.ConnectPacket:
			packets.NewControlPacket(packets.Connack).Write(conn)
		case *packets.SubscribePacket:
			(&packets.SubackPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Suback}, MessageID: p.MessageID, ReturnCodes: []byte{0}}).Write(conn)
			for _, m := range messages {
				m.Write(conn)
			}
		}
	}
}
