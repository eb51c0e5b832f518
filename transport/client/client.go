package client

import (
	"cmp"
	"context"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

const (
	defaultTimeout = 20 * time.Second
	// defaultPatience is longer than a busy cluster needs to answer, and shorter than an
	// election takes.
	defaultPatience = time.Second
	// defaultLane avoids 14 and 15, which the CLI uses, and the low lanes of oracle agents.
	defaultLane = "13"
)

// Config names a cluster and sets how the client talks to it.
type Config struct {
	// URLs are those of the nodes' APIs; the client uses all of them and no others. Without any, it follows the
	// committee from Genesis on: it uses the members that the newest policy chain proves.
	URLs    []string
	Genesis *genesis.Signed // of the cluster: the client checks certificates against its node keys
	CA      *x509.CertPool  // certificate authorities, used without Genesis; nil means the system's
	// ChainFile is the file in which the client remembers the changes of the committee. It saves the nodes' pins beside
	// it, in the same name with .pins appended. Several programs may share both.
	ChainFile string
	// Via are further URLs at which a client that follows the committee requests the policy chain, if it cannot reach
	// the members that it knows. They are trusted for nothing.
	Via []string
	// Cluster is the cluster's id in hex, for tokens. With a Genesis it may be empty.
	Cluster string
	// Key signs the tokens for reads that need one, and the commands of [Client.SignAndSend]. Without it only
	// public data can be read.
	Key ed25519.PrivateKey
	// Signer takes the place of Key, for an Ed25519 key that is in a hardware token or in another
	// program. It signs once for each token or command. If it fails, a read ends with its error.
	Signer crypto.Signer
	// Lane is the sequence of nonces that [Client.SignAndSend] and [Client.Sign] use. Programs that share a key
	// are faster with a lane each. Default "13".
	Lane string
	// Tokens keeps the token. Nil means a cache of this client's own.
	Tokens *TokenCache
	// Connections keeps connections and pins. Nil means this client's own.
	Connections *Connections
	// Timeout ends a request to one node when nothing has moved for so long. Default 20 s.
	Timeout time.Duration
	// Patience is the time after which the client sends a request to the next node, too, if the first has
	// not begun to answer. Two round trips are added to it. Default 1 s.
	Patience time.Duration
	// Clock reads the local time, which nodes then correct; see [Client.Now]. Default
	// time.Now. Only times with a monotonic part show that the clock was set.
	Clock func() time.Time
	// NoRetry ends a read with an error when no node could answer. Without it the client
	// retries until the context ends. Use it to examine a node.
	NoRetry bool
	// Stuck, if set, is called after each round in which no node could answer a read. Its error ends
	// the read. If it returns true, the client accepts the last state that one node knows.
	Stuck func(ctx context.Context) (stale bool, err error)

	// OnIndexing, if set, is called when a read must wait because all nodes that answer are behind with their index
	// of statements. The best of them has read so many leaves of its journal.
	OnIndexing func(indexed, leaves uint64)
	// OnAnswer, if set, is called for each answer to a read, and for each part of a stream. With it, a time limit
	// can count silence.
	OnAnswer func()
	// OnNoMember, if set, is called every few seconds while a client that follows the committee reaches no member.
	// It gets the reasons, as a [*NoMemberError].
	OnNoMember func(reason error)
	// OneRound has the effect of NoRetry.
	//
	// Deprecated: Use NoRetry.
	OneRound bool
}

// Client sends commands to a cluster and reads from it. It is safe for concurrent use.
type Client struct {
	config         Config
	ownConnections bool // whether no other client shares config.Connections

	committee *committee   // nil without a genesis
	last      atomic.Int64 // index of the endpoint that answered last
	feedAfter atomic.Int64 // unix ns before which [Client.Feed] reads the list of readings
	shortened atomic.Int64 // bytes of a request with commands; 0 means the most

	clock correctedClock

	listing   sync.Mutex
	listed    []*endpoint // see endpoints
	listedFor version     // of the committee

	searching chan struct{} // has a value during a search for members
	searches  pacer
	viaFailed atomic.Pointer[NodeErrors] // in the last search

	signing  chan struct{} // has a value while a call signs or sends with a nonce of config.Lane
	reserved uint64        // the last nonce that [Client.Sign] has used; guarded by signing
	unknown  unknownCommands
}

// ParseGenesis is [genesis.Parse] for a file that a person has named. Its errors begin with the name.
// For a genesis of release e62c18a4, whose cluster no client can use, the error names the next step.
func ParseGenesis(name string, file []byte) (*genesis.Signed, error) {
	g, err := genesis.Parse(file)
	switch {
	case err == nil:
		return g, nil
	case e62c18a4.IsGenesis(file):
		return nil, &e62c18a4.DataError{Name: name}
	}
	return nil, fmt.Errorf("%s: %w", name, err)
}

// Open makes a client from the cluster's genesis file and a key file without a passphrase. They replace the
// Genesis and the Key of c, whose other fields are optional. If keyFile is "", the client uses the Key or the
// Signer of c. The client connects when it makes the first request.
func Open(genesisFile, keyFile string, c Config) (*Client, error) {
	text, err := limited.ReadFile(genesisFile, genesis.MaxFile)
	if err != nil {
		return nil, fmt.Errorf("reading the genesis file: %w", err)
	}
	if _, err := keytext.ParseSigningKey(string(text)); err == nil {
		return nil, fmt.Errorf("%s is a key file: pass the genesis file first, and then the key file", genesisFile)
	}
	if c.Genesis, err = ParseGenesis(genesisFile, text); err != nil {
		return nil, err
	}
	if keyFile == "" {
		return Dial(c)
	}
	if c.Signer != nil {
		return nil, errors.New("connecting to a cluster: pass a key file or a Signer, not both")
	}
	if c.Key, err = keytext.ReadSigningKey(keyFile); err != nil {
		return nil, err
	}
	return Dial(c)
}

// Dial makes a client. The client connects when it makes the first request.
func Dial(c Config) (*Client, error) {
	if len(c.URLs) == 0 && c.Genesis == nil {
		return nil, errors.New("connecting to a cluster: no node URL given")
	}
	c.NoRetry = c.NoRetry || c.OneRound
	c.Lane = cmp.Or(c.Lane, defaultLane)
	c.Timeout, c.Patience = cmp.Or(c.Timeout, defaultTimeout), cmp.Or(c.Patience, defaultPatience)
	if c.Clock == nil {
		c.Clock = time.Now
	}
	if c.OnAnswer == nil {
		c.OnAnswer = func() {}
	}
	if c.OnNoMember == nil {
		c.OnNoMember = func(error) {}
	}
	if c.Timeout < 0 || c.Patience < 0 {
		return nil, errors.New("connecting to a cluster: timeout and patience must not be negative")
	}
	if c.Genesis != nil {
		c.Cluster = c.Genesis.ClusterID()
	}
	c.Signer, c.Tokens = keysign.Either(c.Key, c.Signer), cmp.Or(c.Tokens, &TokenCache{})
	if _, err := keysign.Public(c.Signer); err != nil && c.Signer != nil {
		return nil, fmt.Errorf("connecting to a cluster: %w", err)
	}
	if c.Signer != nil && c.Cluster == "" {
		return nil, errors.New("connecting to a cluster: tokens need the cluster's id; give its genesis or its id")
	}
	return newClient(c)
}

// newClient makes a client with a complete Config.
func newClient(c Config) (*Client, error) {
	client := &Client{ownConnections: c.Connections == nil, searching: make(chan struct{}, 1), signing: make(chan struct{}, 1)}
	if client.ownConnections {
		c.Connections = &Connections{}
	}
	client.config, client.clock.local = c, c.Clock
	if c.Genesis != nil {
		client.committee = newCommittee(c.Genesis)
		client.committee.connections = c.Connections
		client.committee.pins = c.Connections.pinsOf(c.Genesis.Cluster, c.ChainFile)
		client.committee.configured, client.committee.now = c.URLs, client.Now
	}
	if c.Genesis != nil && c.ChainFile != "" {
		client.committee.memory = &chainFile{path: c.ChainFile, genesis: c.Genesis}
		client.committee.recall()
	}
	for _, raw := range c.Via {
		if _, err := parseNodeURL(raw); err != nil {
			return nil, err
		}
	}
	for _, raw := range c.URLs {
		e, err := newEndpoint(raw, c, client.committee, client.Now)
		if err != nil {
			return nil, err
		}
		client.listed = append(client.listed, e)
	}
	if len(client.endpoints()) == 0 {
		return nil, errors.New("connecting to a cluster: its genesis has no URL of a node")
	}
	client.last.Store(int64(max(slices.IndexFunc(client.endpoints(), c.Connections.isPreferred), 0)))
	return client, nil
}
