package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// Get reads a JSON document, e.g. Get(ctx, "/v1/meters", query, &meters). It tries one node
// after the other until one answers or ctx ends; a refusal is a *Refused.
func (c *Client) Get(ctx context.Context, path string, query url.Values, out any) error {
	body, err := c.GetBytes(ctx, path, query)
	if err != nil {
		return err
	}
	if err := decode(body, out); err != nil {
		return fmt.Errorf("reading the response to %s: %w", path, err)
	}
	return nil
}

// decode replaces the value behind out. Nothing of an earlier answer stays, and a faulty answer changes nothing.
func decode(body []byte, out any) error {
	fresh := reflect.New(reflect.TypeOf(out).Elem())
	if err := json.Unmarshal(body, fresh.Interface()); err != nil {
		return err
	}
	reflect.ValueOf(out).Elem().Set(fresh.Elem())
	return nil
}

// GetFrom is like Get, and returns the node that answered or refused: its name, or without a genesis its
// URL. A second call with that node in except reads the same from another one, since a single node may
// lie. If no other node answers at once, node is empty and the error is [ErrUnavailable].
func (c *Client) GetFrom(ctx context.Context, path string, query url.Values, out any, except ...string) (node string, err error) {
	a, err := c.getFrom(ctx, path, query, func(body []byte) error { return decode(body, out) }, except)
	if a == nil {
		return "", err
	}
	return a.answer.by, err
}

// getFrom is GetFrom with another decoder. It returns nil if no node answers.
func (c *Client) getFrom(ctx context.Context, path string, query url.Values, decode func(body []byte) error, except []string) (*attempt, error) {
	r := getRequest(path, query)
	r.except = except
	a, err := c.read(ctx, r)
	if err != nil {
		return a, err
	}
	if err := decode(a.answer.body); err != nil {
		return a, fmt.Errorf("reading the response of %s to %s: %w", a.answer.by, path, err)
	}
	return a, nil
}

// GetBytes reads a document without decoding it.
func (c *Client) GetBytes(ctx context.Context, path string, query url.Values) ([]byte, error) {
	a, err := c.read(ctx, getRequest(path, query))
	if err != nil {
		return nil, err
	}
	return a.answer.body, nil
}

func getRequest(path string, query url.Values) request {
	r := request{method: http.MethodGet, path: path}
	if len(query) > 0 {
		r.path += "?" + query.Encode()
	}
	if query.Has("wait") {
		r.timeout = timeToAnswer
		r.delay = delayOf(query.Get("wait"))
		r.holds = query.Get("wait") != waitFinal
	}
	return r
}

// delayOf returns how long a node may delay its answer: some seconds, or its longest delay.
func delayOf(wait string) time.Duration {
	seconds, err := strconv.Atoi(wait)
	if err != nil {
		return longestWait
	}
	return min(time.Duration(seconds)*time.Second, longestWait)
}

// read returns the answer of the first node that answers. After a refusal it returns both.
func (c *Client) read(ctx context.Context, r request) (*attempt, error) {
	type result struct {
		won *attempt
		err error
	}
	got := readonce.Do(ctx, c.keyOf("one", r), func() (result, bool) {
		won, err := c.readAnew(ctx, r)
		return result{won, err}, won != nil
	})
	return got.won, got.err
}

// A readKey is the same for reads that may share an answer, also of different clients.
type readKey struct {
	reader                          *TokenCache
	nodes, from, except, path, body string
}

// keyOf returns the key of a read from some nodes, such as "one" or "all".
func (c *Client) keyOf(from string, r request) readKey {
	return readKey{
		reader: c.config.Tokens, nodes: strings.Join(c.config.URLs, " "), from: from,
		except: strings.Join(r.except, " "), path: r.path, body: string(r.body),
	}
}

// readAnew is read without the memory of the context.
func (c *Client) readAnew(ctx context.Context, r request) (*attempt, error) {
	var failed NodeErrors
	for round := 0; ; round++ {
		won, all := c.tryNodes(ctx, r, func(t attempt) bool {
			p := t.answer.problem
			return p == nil || t.answer.status < 500 && p.Code != codeRateLimited
		})
		if won != nil && won.succeeded() {
			c.config.OnAnswer()
			return won, nil
		}
		if won != nil {
			return won, refused(won.answer.problem)
		}
		if err := signerFailure(all); err != nil {
			return nil, err
		}
		failed = failed.with(ctx, all)
		indexing := c.reportIndexing(all)
		repeats := len(r.except) == 0 || r.awaitsIndex && indexing
		if c.config.NoRetry || !repeats || !pauseAfter(ctx, round, all) {
			return nil, fmt.Errorf("%w: %w", ErrUnavailable, c.unanswered(failed.or(errors.New("there is no other node"))))
		}
		if c.config.Stuck == nil {
			continue
		}
		stale, err := c.config.Stuck(ctx)
		if err != nil {
			return nil, err
		}
		if stale {
			r.acceptStale()
		}
	}
}

// reportIndexing passes on the progress of the nodes that are reading their journal, and reports whether there is one.
func (c *Client) reportIndexing(all []attempt) bool {
	var best, of uint64
	for _, t := range all {
		if indexed, leaves := t.answer.problem.Indexing(); leaves > 0 && indexed >= best {
			best, of = indexed, leaves
		}
	}
	if of > 0 && c.config.OnIndexing != nil {
		c.config.OnIndexing(best, of)
	}
	return of > 0
}

// acceptStale lets a node answer without its leader.
func (r *request) acceptStale() {
	path, text, _ := strings.Cut(r.path, "?")
	query, _ := url.ParseQuery(text) // the client has encoded it
	query.Set("consistency", "stale")
	r.path = path + "?" + query.Encode()
}

// Outcome reads the outcome of a command. If the cluster logged
// the command and refused it, Outcome returns both the outcome and a *Refused. If the command
// is not in the log, it returns a *Refused with the code NotFound and an empty outcome. The same
// happens if the client's key neither belongs to the signer nor reads everything.
func (c *Client) Outcome(ctx context.Context, id envelope.Identity) (Outcome, error) {
	o, _, err := c.outcomeFrom(ctx, id, nil)
	return o, err
}

// OutcomeSince is like [Client.Outcome], but the answering nodes must have applied the given
// log entry. NotFound then proves that no entry up to it contains the command, and the caller can
// sign another one. So two nodes must agree on it, and on every refusal, also of single readings;
// otherwise the error is [ErrUnknown]. With one URL, that node is trusted.
func (c *Client) OutcomeSince(ctx context.Context, id envelope.Identity, entry uint64) (Outcome, error) {
	query := url.Values{"min_index": {strconv.FormatUint(entry, 10)}}
	first, node, err := c.outcomeFrom(ctx, id, query)
	_, refused := errors.AsType[*Refused](err)
	if !refused && len(first.Refused) == 0 || len(c.endpoints()) == 1 {
		return first, err
	}
	second, other, again := c.outcomeFrom(ctx, id, query, node)
	stated, repeated := refusalIn(Result{first, err}), refusalIn(Result{second, again})
	switch {
	case refused && again == nil && len(second.Refused) == 0:
		return second, nil
	case other == "":
		return Outcome{}, fmt.Errorf("%w: only %s has answered: %w", ErrUnknown, node, again)
	case stated == repeated:
		return first, err
	}
	// The error must not contain a refusal, because IsCode would find it.
	return Outcome{}, fmt.Errorf("%w: %s and %s disagree: %s; %s", ErrUnknown, node, other, stated, repeated)
}

// outcomeFrom is Outcome with a query. It also returns the node that answered; see GetFrom.
func (c *Client) outcomeFrom(ctx context.Context, id envelope.Identity, query url.Values, except ...string) (o Outcome, node string, err error) {
	if node, err = c.GetFrom(ctx, string(api.GetOutcome.Of(id)), query, &o, except...); err != nil {
		return Outcome{}, node, err
	}
	if err := checkIdentity(o, id); err != nil {
		return Outcome{}, node, err
	}
	if !o.Accepted {
		return o, node, refusedOutcome(o)
	}
	return o, node, nil
}

// Checkpoint reads the newest final checkpoint, a signed note. It does not wait for outside witnesses.
func (c *Client) Checkpoint(ctx context.Context) ([]byte, error) {
	return Read(ctx, c, api.GetFinalCheckpoint, nil)
}

// FinalSize reads the number of final leaves of the journal: 0 before the first checkpoint.
// It does not verify the checkpoint.
func (c *Client) FinalSize(ctx context.Context) (uint64, error) {
	note, err := c.Checkpoint(ctx)
	if IsCode(err, codeNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	checkpoint, err := proof.ReadCheckpoint(note)
	return checkpoint.Size, err
}

// Policy reads the policy for the newest checkpoint: the keys of the committee and how many
// of them must sign. The result is text in the C2SP format.
func (c *Client) Policy(ctx context.Context) ([]byte, error) {
	return c.GetBytes(ctx, string(api.GetPolicy), url.Values{"format": {"text"}})
}

// Verifier fetches the policy chain and returns a verifier of receipts that trusts the
// genesis in the client's Config.
func (c *Client) Verifier(ctx context.Context) (*receipt.Verifier, error) {
	if c.config.Genesis == nil {
		return nil, errors.New("verifying receipts takes a genesis: set Config.Genesis")
	}
	chain, err := Read(ctx, c, api.GetPolicy, nil)
	if err != nil {
		return nil, err
	}
	v, err := receipt.TrustGenesis(c.config.Genesis, chain.Chain)
	if witnesses := cmp.Or(chain.AllWitnesses, chain.Witnesses); err == nil && witnesses != "" {
		err = v.Require([]byte(witnesses), "the node's list of witnesses")
	}
	return v, err
}

// Genesis reads the signed genesis file. It does not verify it.
func (c *Client) Genesis(ctx context.Context) ([]byte, error) {
	return c.GetBytes(ctx, string(api.GetGenesis), nil)
}

// Explain reads a description of an object: its state, its open conditions and the people
// that can act on it. id is the identity of a command, KIND/NAME, MARKET/NUMBER for a reading,
// or a bare name.
func (c *Client) Explain(ctx context.Context, id string) (api.Explanation, error) {
	path := url.URL{Path: string(api.GetExplain.Of("")) + id} // slashes stay, because some proxies refuse escaped ones
	return Read(ctx, c, api.Route[api.Explanation](path.EscapedPath()), nil)
}

// Reputation reads the reputation of a provider.
func (c *Client) Reputation(ctx context.Context, provider string) (api.Reputation, error) {
	return Read(ctx, c, api.GetReputation.Of(provider), nil)
}

// OracleRecord reads how an oracle has voted, by market.
func (c *Client) OracleRecord(ctx context.Context, oracle string) (api.OracleRecord, error) {
	return Read(ctx, c, api.GetOracleRecord.Of(oracle), nil)
}

// Status reads the status of the answering node.
func (c *Client) Status(ctx context.Context) (api.Status, error) {
	return Read(ctx, c, api.GetStatus, nil)
}

// Conditions reads everything that needs somebody, as the answering node sees it.
func (c *Client) Conditions(ctx context.Context) (api.Conditions, error) {
	return Read(ctx, c, api.GetConditions, nil)
}

// Digest reads the digest of the answering node's current state.
func (c *Client) Digest(ctx context.Context) (api.Digest, error) {
	return Read(ctx, c, api.GetDigest, nil)
}

// Lanes reads the last nonce of each lane that a key has used. A lane is a sequence of
// nonces of one key.
func (c *Client) Lanes(ctx context.Context, key envelope.KeyID) ([]api.Lane, error) {
	lanes, err := ReadAll(ctx, c, api.GetLanes, url.Values{"key": {key.String()}})
	return append([]api.Lane(nil), lanes...), err // nil if there are none
}

// NextNonce reads the lowest nonce that a key can use next on a lane.
func (c *Client) NextNonce(ctx context.Context, key envelope.KeyID, lane string) (uint64, error) {
	last, _, err := c.LastNonce(ctx, key, lane)
	return last + 1, err
}

// LastNonce reads the last nonce that a key has used on a lane, or 0, and the log entry up to
// which that holds. The read is linearizable: it includes every command whose outcome any
// node had reported before the call.
func (c *Client) LastNonce(ctx context.Context, key envelope.KeyID, lane string) (nonce, entry uint64, err error) {
	query := url.Values{"key": {key.String()}, "lane": {lane}, "consistency": {"linearizable"}}
	l, err := Read(ctx, c, api.GetLanes, query)
	if err != nil {
		return 0, 0, err
	}
	for _, row := range l.Lanes {
		if row.Lane == lane {
			nonce = uint64(row.LastNonce)
		}
	}
	return nonce, uint64(l.Index), nil
}
