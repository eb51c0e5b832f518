package agent

import (
	"cmp"
	"context"
	"crypto"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Limits and intervals of the agent.
const (
	pageSize     = 1000             // readings in one request
	pollSeconds  = 10               // how long a node may delay an empty answer
	lifeOfVote   = 10 * time.Minute // of an attestation: long enough to outlive an election
	pauseOnError = time.Second
	longestPause = time.Minute // while nodes keep refusing

	waitingSeconds = 2 // instead of pollSeconds while readings wait for a reference
	quietTooLong   = 2 * time.Minute
	maxMarkets     = 16 // each has a lane of its own
)

// Config is the configuration of an agent.
type Config struct {
	Client    *client.Client
	Key       ed25519.PrivateKey // the oracle's private key
	Cluster   [16]byte
	Era       string // empty for the first era
	Policy    Policy
	Decisions *Decisions            // nil: no decision outlives the process
	Registry  prometheus.Registerer // nil: no metrics
	Logger    *slog.Logger

	// Signer takes the place of Key, for an Ed25519 key that is in a hardware token or in another program.
	Signer crypto.Signer
	// VotesPerCommand bounds the votes under one signature, for a token that takes only short commands. 0 means
	// as many as the cluster accepts.
	VotesPerCommand int
	// VoteAtOnce sends each vote without delay, also where a market settles in batches.
	VoteAtOnce bool
	// Tables reads the references that are no plain CSV. Without it, they are unreadable.
	Tables TableReader
}

// Agent attests to readings by a policy.
type Agent struct {
	config     Config
	signer     command.Signer
	metrics    *metrics
	references *SeriesCache
	blockMs    int64  // the cluster's time for a block
	oracle     string // the key's principal; empty until a node returns it

	mu         sync.Mutex
	lastAnswer map[string]time.Time // the last successful request for each market's readings
}

// New checks the configuration. It starts nothing.
func New(c Config) (*Agent, error) {
	if _, err := keysign.Public(keysign.Either(c.Key, c.Signer)); err != nil || c.Client == nil {
		return nil, errors.New("an oracle agent needs a client and the oracle's private key")
	}
	c.Policy.Default = cmp.Or(c.Policy.Default, Abstain)
	if err := c.Policy.Validate(); err != nil {
		return nil, fmt.Errorf("policy: %w", err)
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	m := newMetrics(c.Registry)
	m.begin(c.Policy)
	return &Agent{
		config: c, signer: command.Signer{Key: c.Key, External: c.Signer, Cluster: c.Cluster, Era: c.Era},
		metrics: m, references: newSeriesCache(c.Policy, c.Logger, m, c.Tables), lastAnswer: map[string]time.Time{},
	}, nil
}

// now is the cluster's time.
func (a *Agent) now() time.Time { return a.config.Client.Now() }

// Run attests until ctx ends. It logs and retries problems with nodes. An error
// means a problem on this machine, a key that does not belong to an oracle, or a policy that does not fit the cluster.
func (a *Agent) Run(ctx context.Context) error {
	a.config.Client.BeginAnywhere()
	a.config.Client.Connect(ctx) // each page of readings needs two nodes
	if err := a.references.Load(ctx); err != nil {
		a.config.Logger.Warn("some references cannot be read", "error", err)
	}
	owner := a.fetchOwner(ctx)
	if ctx.Err() != nil {
		return nil //nolint:nilerr // the caller ended it
	}
	if owner.Role != genesis.RoleOracle {
		return fmt.Errorf("starting the oracle agent: key %s belongs to %s %s, which cannot attest; use the key of an oracle", owner.Key, owner.Role, owner.Principal)
	}
	var status api.Status
	a.retry(ctx, "the rules of the committee", func() (err error) {
		status, err = a.config.Client.Status(ctx)
		return err
	})
	if err := a.checkRules(status); err != nil && ctx.Err() == nil {
		return err
	}
	if err := a.checkPolicy(ctx); err != nil {
		return err
	}
	a.oracle, a.blockMs = owner.Principal, status.BlockMs
	if log := a.config.Decisions; log != nil {
		if err := log.claim(hex.EncodeToString(a.config.Cluster[:]), a.oracle); err != nil {
			return err
		}
	}
	return a.runMarkets(ctx)
}

// Ready returns the reason why the agent is not attesting now, or nil.
func (a *Agent) Ready() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, market := range a.config.Policy.Markets() {
		last, ever := a.lastAnswer[market]
		switch {
		case !ever:
			return fmt.Errorf("no node has returned the readings of market %s yet", market)
		case time.Since(last) > quietTooLong:
			return fmt.Errorf("no node has returned the readings of market %s since %s", market, last.UTC().Format(time.RFC3339))
		}
	}
	return nil
}

// fetchOwner requests the principal of the key. Its earlier votes appear under that
// name.
func (a *Agent) fetchOwner(ctx context.Context) (owner api.Key) {
	a.retry(ctx, "the owner of the oracle's key", func() error {
		keys, err := client.Read(ctx, a.config.Client, api.GetKeys, url.Values{"key": {a.signer.KeyID().String()}})
		if err != nil || len(keys.Keys) != 1 {
			return cmp.Or(err, errors.New("the cluster does not know the key"))
		}
		owner = keys.Keys[0]
		return nil
	})
	return owner
}

// checkRules refuses a policy with reasons that the committee does not accept yet. It would refuse each attestation as a whole.
func (a *Agent) checkRules(status api.Status) error {
	at := slices.IndexFunc(a.config.Policy.Rules, func(r Rule) bool { return r.Exclude != "" })
	if at < 0 || status.Rules.Active >= 2 {
		return nil
	}
	return fmt.Errorf("starting the oracle agent: exclude in rule %d needs protocol version 2, but the committee runs version 1; the admins activate it with tallyvault rules raise", at+1)
}

// checkPolicy logs the warnings about the policy, and refuses quantities that its markets cannot count.
func (a *Agent) checkPolicy(ctx context.Context) error {
	policy := a.config.Policy
	for _, warning := range policy.Warnings() {
		a.config.Logger.Warn("the policy may be wrong", "explanation", warning)
	}
	if !slices.ContainsFunc(policy.Rules, func(r Rule) bool { return r.quantities != nil || r.MaxStaleness > 0 }) {
		return nil
	}
	var list api.Markets
	a.retry(ctx, "the units of the markets", func() (err error) {
		list, err = client.Read(ctx, a.config.Client, api.GetMarkets, url.Values{"limit": {strconv.Itoa(pageSize)}})
		return err
	})
	for _, warning := range policy.SeriesWarnings(list.Markets) {
		a.config.Logger.Warn("the policy may be wrong", "explanation", warning)
	}
	if err := policy.CheckUnits(list.Markets); err != nil {
		return fmt.Errorf("starting the oracle agent: %w", err)
	}
	return nil
}

// retry repeats a request until it succeeds or ctx ends.
func (a *Agent) retry(ctx context.Context, what string, request func() error) {
	for ctx.Err() == nil {
		err := request()
		if err == nil || ctx.Err() != nil {
			return
		}
		a.config.Logger.Warn("a request failed; retrying", "operation", what, "error", err)
		sleep(ctx, pauseOnError)
	}
}

// marketVoter attests in one market, on a lane of its own. A lane is a sequence of
// nonces of one key.
type marketVoter struct {
	agent     *Agent
	era       string // the newest era that the voter knows; "" for that of the configuration
	market    string
	lane      string
	log       *slog.Logger
	evaluator *Evaluator

	recoveries []client.Recovery // that the cursor belongs to

	warned map[warning]time.Time // when each was last logged

	sawClaim  bool              // it has warned of a reading with stated units
	sawNonce  bool              // it has requested the lane's nonce before
	caughtUp  bool              // with the readings that were live at the agent's start
	closed    uint64            // number up to which all readings were closed at the agent's start
	cursor    uint64            // number of the last processed reading
	nonce     uint64            // the lane's next nonce; 0 while it is unknown
	decided   map[uint64]ballot // the votes on readings that may have to be sent again
	held      []ballot          // votes that are gathered, by number
	heldSince time.Time         // when some were held and none was sent, or zero
	waiting   []api.Reading     // readings that wait for a reference
	// otherBases holds the bases on which two nodes disagreed, by number of the reading.
	otherBases map[uint64]*api.Base
	ahead      *pageAhead        // the page after the one in progress; nil if it was not requested
	dispute    error             // set by vote if a vote depends on such a base
	unlogged   []Decision        // decisions that are not on disk yet
	factsAt    time.Time         // when facts was last emptied
	facts      map[string]*Facts // by meter; nil for an unregistered one
	row        api.MarketRow     // the market's parameters
	rowAt      time.Time         // when they were requested
}

func (w *marketVoter) run(ctx context.Context) {
	defer w.dropAhead()
	for wait := time.Duration(0); ctx.Err() == nil; {
		err := w.step(ctx)
		if wait = pauseAfter(err, wait); err != nil && ctx.Err() == nil {
			w.agent.metrics.troubles.WithLabelValues(w.market).Inc()
			w.log.Warn("attesting failed; retrying", aboutCommand(err), "error", err, "again_in", wait)
			sleep(ctx, wait)
		} else if len(w.held) > 0 && w.ahead == nil {
			sleep(ctx, gatherPause)
		}
	}
}

// pauseAfter returns the pause before the next step, given the previous pause.
// People must fix the cause of a refusal, and a replicated refusal costs the
// committee a log entry. So the pause grows with each refusal.
func pauseAfter(err error, before time.Duration) time.Duration {
	switch _, refused := errors.AsType[*client.Refused](err); {
	case err == nil:
		return 0
	case refused, keysign.Failed(err):
		return min(max(2*before, pauseOnError), longestPause)
	}
	return pauseOnError
}

// step processes one page of new readings together with the waiting ones: it
// evaluates them and attests. The cursor moves only after each vote of the page
// has an outcome or is held, so no reading is missed while a node is down.
func (w *marketVoter) step(ctx context.Context) (err error) {
	defer func() {
		if err != nil {
			w.dropAhead() // the cursor has not moved
		}
	}()
	list, err := w.fetch(ctx)
	if err != nil {
		return err
	}
	page := list.Readings.Readings
	if len(page)+len(w.waiting) == 0 {
		w.cursor = max(w.cursor, uint64(list.Last))
		return w.sendDue(ctx, nil)
	}
	if err := w.prepare(ctx, page); err != nil {
		return err
	}
	w.evaluator.references = w.agent.references.Current()
	readings := page
	if len(w.waiting) > 0 {
		readings = slices.Concat(w.waiting, page)
	}
	ballots, waiting, decided := w.vote(readings)
	w.unlogged = append(w.unlogged, decided...)
	if err := errors.Join(w.writeDecisions(), w.dispute); err != nil {
		return err
	}
	if err := w.sendDue(ctx, ballots); err != nil {
		return err
	}
	w.finishPage(readings, page, waiting)
	return nil
}

// prepare requests, side by side, all that the votes on a page need.
func (w *marketVoter) prepare(ctx context.Context, page []api.Reading) error {
	var nonce sync.WaitGroup
	defer nonce.Wait()
	if w.nonce == 0 {
		nonce.Go(func() { _ = w.needNonce(ctx) }) // after a failure, submit requests it again
	}
	return w.fetchFacts(ctx, page)
}

// writeDecisions writes new decisions to disk. It runs before the votes are sent.
func (w *marketVoter) writeDecisions() error {
	if log := w.agent.config.Decisions; log != nil && len(w.unlogged) > 0 {
		if err := log.append(w.unlogged); err != nil {
			return err
		}
		w.warnOfShortLog(w.unlogged[0].At)
	}
	w.unlogged = nil
	return nil
}

// finishPage moves the cursor behind a finished page.
func (w *marketVoter) finishPage(readings, page, waiting []api.Reading) {
	for _, r := range readings {
		delete(w.decided, uint64(r.Number))
	}
	w.waiting = waiting
	if len(page) > 0 {
		w.cursor = max(w.cursor, uint64(page[len(page)-1].Number))
	}
	// Decisions from before a restart are needed only while their readings are
	// live.
	maps.DeleteFunc(w.decided, func(number uint64, _ ballot) bool { return number <= w.cursor })
	w.agent.metrics.processed.WithLabelValues(w.market).Set(float64(w.cursor))
	w.agent.metrics.waiting.WithLabelValues(w.market).Set(float64(len(waiting)))
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
