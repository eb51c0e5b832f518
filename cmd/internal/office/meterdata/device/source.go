// Package device receives the messages of metering devices, and finds the number in each.
//
// A [Source] is an MQTT broker, an HTTP URL that is polled, or the lines of a stream. It passes every message to a
// [Receiver], and [Value] reads the counter from it. The package keeps nothing, and has no notion of a meter.
package device

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"time"
)

// Kind is the protocol of a source.
type Kind int

// The kinds of sources.
const (
	Lines Kind = iota
	MQTT
	HTTP
)

// Stdin is the address of standard input.
const Stdin = "stdin"

const (
	// MaxMessage limits the bytes of a message.
	MaxMessage = 64 << 10
	// requestTimeout limits a connection attempt, a subscription and an HTTP request.
	requestTimeout = 10 * time.Second
)

// Endpoint describes a source. Meters with equal endpoints share one connection.
type Endpoint struct {
	Address     string        // a URL, or [Stdin]
	Credentials string        // file with USER:PASSWORD or a bearer token
	CAFile      string        // certificates that replace those of the system
	Poll        time.Duration // between two HTTP requests
}

// Kind checks the address, and returns its protocol.
func (e Endpoint) Kind() (Kind, error) {
	kind, _, err := e.parse()
	return kind, err
}

// parse returns errors without the address, which may contain a password.
func (e Endpoint) parse() (Kind, *url.URL, error) {
	if e.Address == Stdin || e.Address == "-" {
		return Lines, nil, nil
	}
	address, err := url.Parse(e.Address)
	if err != nil || address.Hostname() == "" {
		return 0, nil, errAddress
	}
	if address.User != nil {
		return 0, nil, errors.New("the source has a user or password, which other users can see: put USER:PASSWORD into a file, and pass it as --credentials")
	}
	if address.Scheme == "ws" || address.Scheme == "wss" {
		return 0, nil, errors.New("the gateway lacks websockets: use the broker's port for mqtt:// or mqtts://, or " + websocketPipe)
	}
	if e.CAFile != "" && !usesTLS(address) {
		return 0, nil, errors.New("a CA file has no effect without TLS: begin the source with mqtts:// or https://")
	}
	switch address.Scheme {
	case "http", "https":
		return HTTP, address, nil
	case "mqtt", "mqtts":
		if address.Path != "" && address.Path != "/" {
			return 0, nil, errors.New("the address of a broker has no path: pass the topic as --topic")
		}
		return MQTT, address, nil
	}
	return 0, nil, errAddress
}

var errAddress = errors.New("the source must be mqtt://HOST, mqtts://HOST, an http:// or https:// URL, or " + Stdin)

// Message is a message of a device.
type Message struct {
	Topic   string // empty for HTTP, and for a line that begins with no topic
	Payload []byte // valid during the call of the receiver; at most a little longer than [MaxMessage]
	// Repeated means that the broker has retained the message, or delivers it again. Its age is unknown.
	Repeated bool
}

// Receiver gets the messages of a source, one at a time.
type Receiver struct {
	Message func(Message)
	// State gets nil whenever the source has worked, and otherwise the failure. The source then tries again.
	State func(error)
}

// Source delivers messages.
type Source interface {
	// Run delivers messages until ctx or the input ends.
	Run(ctx context.Context, to Receiver) error
	// String returns the address without secrets.
	String() string
}

// Open checks an endpoint and reads its files. It connects to nothing.
func Open(e Endpoint, topics []string, stdin io.Reader) (Source, error) {
	kind, address, err := e.parse()
	if err != nil {
		return nil, err
	}
	if kind == Lines {
		return newLines(stdin, topics), nil
	}
	login, err := readCredentials(e.Credentials)
	if err != nil {
		return nil, err
	}
	roots, err := readAuthorities(e.CAFile)
	if err != nil {
		return nil, err
	}
	if kind == HTTP {
		return newPoller(address, login, &dialer{secure: usesTLS(address), authorities: roots, pipe: urlPipe}, e.Poll), nil
	}
	if login.token != "" {
		return nil, fmt.Errorf("credentials %s: a broker needs USER:PASSWORD", e.Credentials)
	}
	return newBroker(address, login, &dialer{secure: usesTLS(address), authorities: roots, pipe: brokerPipe}, topics), nil
}
