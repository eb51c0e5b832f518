package shell

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/proxy"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Dial returns a client for the cluster that ClusterFlags select. key may be nil.
func Dial(c *cli.Context, key *keyfile.Signer) (*client.Client, error) {
	return DialWith(c, client.Config{URLs: c.StringSlice("api")}, key)
}

// DialWith is [Dial] with settings. Without URLs in them, it follows the committee.
func DialWith(c *cli.Context, config client.Config, key *keyfile.Signer) (*client.Client, error) {
	if c.IsSet("api") && c.IsSet("via") {
		return nil, viaError(c)
	}
	config.Connections = stateOf(c).connections
	if c.IsSet("genesis") {
		g, err := ReadGenesis(c)
		if err != nil {
			return nil, err
		}
		if err := g.CheckSigned(); err != nil {
			return nil, err
		}
		config.Genesis = g
		config.ChainFile = settings.ChainFile(g.Hash)
		config.Via = c.StringSlice("via")
	}
	if len(config.URLs) == 0 && config.Genesis == nil {
		return nil, NoNodeError()
	}
	if key != nil {
		if config.Genesis == nil {
			return nil, Usage("--genesis must be given with --key: a request is signed for one cluster")
		}
		tokens := stateOf(c).tokens
		if tokens[key.ID()] == nil {
			tokens[key.ID()] = &client.TokenCache{}
		}
		config.Signer, config.Tokens = key.Signer, tokens[key.ID()]
	}
	api, err := client.Dial(config)
	if err != nil {
		return nil, Usage("%v", err)
	}
	warnOfIgnoredProxy(c, config)
	if own := stateOf(c); c.Bool("post") && !own.connected { // the first reads go to one node, and the command to all
		own.connected = true
		api.Connect(c.Context)
	}
	if _, err := api.Token(); err != nil { // the time for a touch counts for no request
		return nil, err
	}
	if own := stateOf(c); key != nil && own.scopes == nil {
		own.scopes = lazyScopes(c.Context, config, key.ID())
	}
	return api, nil
}

// warnOfIgnoredProxy says once in a run that the nodes are reached directly although HTTPS_PROXY is set.
func warnOfIgnoredProxy(c *cli.Context, config client.Config) {
	addresses := config.URLs
	if len(addresses) == 0 {
		addresses = words.Each(config.Genesis.Nodes, func(n genesis.Node) string { return n.APIAddress })
	}
	ignored := slices.ContainsFunc(addresses, func(address string) bool {
		target, err := url.Parse(address)
		return err == nil && proxy.IsIgnored(target)
	})
	if ignored {
		stateOf(c).proxyWarning.Do(func() {
			WarnOfInput(c, "HTTPS_PROXY is not a valid URL, so this command connects directly. Percent-encode special characters in its name and password.")
		})
	}
}

// TrustsOneNode reports whether --api names a single node, so that no other node confirms its answers.
func TrustsOneNode(c *cli.Context) bool { return c.IsSet("api") && len(c.StringSlice("api")) == 1 }

func NoNodeError() error {
	return Usage(`no node to talk to: pass --genesis FILE or --api URL, or save them once with "tallyvault use"`)
}

func viaError(c *cli.Context) error {
	err := Usage("--via has no effect with --api, because then only the addresses in --api are used")
	if IsSaved(c, "api") {
		return WithAdvice(err, "They are saved. To follow the committee instead, run tallyvault use --clear, and save the rest again without --api.")
	}
	return WithAdvice(err, "Omit --api to follow the committee.")
}

// noMemberEvery is the time after which a service says again that it reaches no member.
const noMemberEvery = 10 * time.Minute

// WhenNoMember returns a function for [client.Config].OnNoMember, for commands that go on without any node. It passes
// the reason to tell, and does not repeat one with the same next step soon.
func WhenNoMember(tell func(reason error)) func(error) {
	var mu sync.Mutex
	told := map[string]time.Time{}
	return func(reason error) {
		_, next := words.Cause(reason)
		mu.Lock()
		defer mu.Unlock()
		if time.Since(told[next]) >= noMemberEvery {
			told[next] = time.Now()
			tell(reason)
		}
	}
}

// Online is the work of a command that has connected to the cluster.
type Online func(ctx context.Context, c *cli.Context, node *client.Client) error

// Connected returns an action that connects as [Connect] does, and then does the work.
func Connected(work Online) cli.ActionFunc {
	return func(c *cli.Context) error {
		ctx, node, done, err := Connect(c)
		if err != nil {
			return err
		}
		defer done()
		return work(ctx, c, node)
	}
}

// Anonymously is [Connected] for work that needs no key, so it asks for no passphrase.
func Anonymously(work Online) cli.ActionFunc {
	return func(c *cli.Context) error {
		node, err := Dial(c, nil)
		if err != nil {
			return err
		}
		defer node.Close()
		ctx, cancel := TimeLimit(c.Context, c)
		defer cancel()
		return work(ctx, c, node)
	}
}

// Connect returns a client that signs its requests with the first --key, if there is one, and a
// context that ends after --timeout. The caller must call done.
func Connect(c *cli.Context) (ctx context.Context, api *client.Client, done func(), err error) {
	return ConnectTo(c, c.StringSlice("api"))
}

func ConnectTo(c *cli.Context, urls []string) (ctx context.Context, api *client.Client, done func(), err error) {
	limit := &connectedLimit{c: c}
	config := client.Config{URLs: urls, Stuck: whenStuck(c, urls), OnIndexing: limit.indexing, OnAnswer: limit.answered}
	if api, err = DialReader(c, config); err != nil {
		return nil, nil, nil, err
	}
	running := limit.start()
	return running, api, func() { running.End(); api.Close() }, nil
}

// DialReader returns a client with the key in --key, or the saved one.
func DialReader(c *cli.Context, config client.Config) (*client.Client, error) {
	path := ReadingKey(c)
	if path == "" {
		return DialWith(c, config, nil)
	}
	key, err := ReadKey(c, path)
	if err != nil {
		return nil, err
	}
	return DialWith(c, config, &key)
}

// A PageRefusal is a refusal that the pages understand too.
type PageRefusal struct{ *client.Refused }

// Unwrap returns the refusal as the client and as the pages know it.
func (r PageRefusal) Unwrap() []error {
	no := r.Refused
	return []error{no, &api.Problem{Status: no.Status, Code: no.Code, Detail: no.Detail, Cause: no.Cause, Recovery: no.Recovery, Runbook: no.Runbook, Fields: no.Fields}}
}

// OneAttempt returns the settings of a client that reports a failure instead of repeating the read. It waits longer than
// usual for a silent node only if the user has asked for that.
func OneAttempt(c *cli.Context, urls ...string) client.Config {
	config := client.Config{URLs: urls, NoRetry: true}
	if c.IsSet("timeout") {
		config.Timeout = c.Duration("timeout")
	}
	return config
}

// IsNotForKey reports whether a node has refused its inbox because the key may not read it, or because its release has none.
// Nothing is unknown then.
func IsNotForKey(err error) bool {
	refused, ok := errors.AsType[*client.Refused](err)
	return ok && (refused.Status == http.StatusForbidden || refused.Status == http.StatusNotFound)
}
