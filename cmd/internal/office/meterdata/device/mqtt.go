package device

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"time"

	mqtt "github.com/eclipse/paho.mqtt.golang"
	"github.com/eclipse/paho.mqtt.golang/packets"

	"github.com/tallyvault/tallyvault/internal/wait"
)

const (
	// maxPacket limits memory. A larger packet ends the connection, so the limit is far above MaxMessage.
	maxPacket = 16 << 20

	firstPause   = 500 * time.Millisecond
	longestPause = 15 * time.Second

	topicsPerRequest    = 100
	subscriptionRefused = 0x80
	protocol311         = 4
)

// broker subscribes to topics. It uses a clean session and QoS 0, so the broker queues nothing during an outage:
// a queued message would arrive with the wrong time, and the next value of a counter includes all earlier ones.
type broker struct {
	address url.URL
	login   credentials
	dialer  *dialer
	topics  []string
}

func newBroker(address *url.URL, login credentials, dialer *dialer, topics []string) *broker {
	b := &broker{address: url.URL{Scheme: address.Scheme, Host: address.Host}, login: login, dialer: dialer, topics: topics}
	if address.Port() == "" {
		port := "1883"
		if address.Scheme == "mqtts" {
			port = "8883"
		}
		b.address.Host = net.JoinHostPort(address.Hostname(), port)
	}
	return b
}

func (b *broker) String() string { return b.address.String() }

// Run connects again after every failure. The library could do that, but would not report the causes.
func (b *broker) Run(ctx context.Context, to Receiver) error {
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		began := time.Now()
		err := b.session(ctx, to)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the caller has ended ctx
		}
		to.State(err)
		if time.Since(began) > longestPause {
			pause = firstPause
		}
		_ = wait.Sleep(ctx, pause) // the next session notices the end of ctx
	}
}

// session delivers messages until the connection or ctx ends.
func (b *broker) session(ctx context.Context, to Receiver) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	lost := make(chan error, 1)
	options := b.options(ctx).
		SetConnectionLostHandler(func(_ mqtt.Client, err error) { lost <- err }).
		SetDefaultPublishHandler(func(_ mqtt.Client, m mqtt.Message) {
			to.Message(Message{Topic: m.Topic(), Payload: m.Payload(), Repeated: m.Retained() || m.Duplicate()})
		})
	client := mqtt.NewClient(options)
	defer client.Disconnect(uint(firstPause.Milliseconds()))
	if err := await(ctx, client.Connect()); err != nil {
		return b.connectError(err)
	}
	refused, err := b.subscribe(ctx, client)
	if err != nil {
		return fmt.Errorf("subscribing: %w", err)
	}
	if len(refused) > 0 { // the other topics still work
		to.State(fmt.Errorf("the broker refuses %d of the topics, such as %q: allow this user to read them", len(refused), refused[0]))
	} else {
		to.State(nil)
	}
	select {
	case err := <-lost:
		return fmt.Errorf("the connection ended: %w", err)
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (b *broker) options(ctx context.Context) *mqtt.ClientOptions {
	return mqtt.NewClientOptions().
		AddBroker(b.address.String()).
		SetClientID("tallyvault" + rand.Text()[:12]). // a broker disconnects the older of two clients with one ID
		SetUsername(b.login.user).
		SetPassword(b.login.password).
		SetCustomOpenConnectionFn(func(*url.URL, mqtt.ClientOptions) (net.Conn, error) {
			return b.dialer.dial(ctx, "tcp", b.address.Host) // the library would follow ALL_PROXY
		}).
		SetProtocolVersion(protocol311).
		SetCleanSession(true).
		SetAutoReconnect(false).
		SetConnectTimeout(requestTimeout).
		SetMaxIncomingPacketSize(maxPacket)
}

func (b *broker) connectError(err error) error {
	switch {
	case errors.Is(err, packets.ErrorRefusedNotAuthorised), errors.Is(err, packets.ErrorRefusedBadUsernameOrPassword):
		err = errors.New("the broker refuses the login: check USER:PASSWORD in the file of --credentials")
	case errors.Is(err, packets.ErrorNetworkError) && b.dialer.connected(err):
		return fmt.Errorf("%w; the port does not answer in MQTT: check it, and whether it needs mqtts://; for websockets, %s", err, websocketPipe)
	}
	return b.dialer.withAdvice(err)
}

// subscribe subscribes to all topics, and returns those that the broker refuses. It registers no handlers, because the
// library would compare each message with every topic.
func (b *broker) subscribe(ctx context.Context, client mqtt.Client) (refused []string, err error) {
	for topics := range slices.Chunk(b.topics, topicsPerRequest) {
		qos := map[string]byte{}
		for _, topic := range topics {
			qos[topic] = 0
		}
		token := client.SubscribeMultiple(qos, nil)
		if err := await(ctx, token); err != nil {
			return nil, err
		}
		codes := token.(*mqtt.SubscribeToken).Result()
		for _, topic := range slices.Sorted(maps.Keys(codes)) {
			if codes[topic] == subscriptionRefused {
				refused = append(refused, topic)
			}
		}
	}
	return refused, nil
}

func await(ctx context.Context, token mqtt.Token) error {
	select {
	case <-token.Done():
		return token.Error()
	case <-time.After(2 * requestTimeout):
		return errors.New("the broker does not respond")
	case <-ctx.Done():
		return ctx.Err()
	}
}
