package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strconv"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// maxRebuilds bounds how often one attestation is signed again.
const maxRebuilds = 8

// errOutOfReach means that some readings of an attestation can no longer be voted
// on, or differ from those that a node returned.
var errOutOfReach = errors.New("the attestation names readings that cannot be voted on")

// maxParts bounds how many parts of one attestation are sent by themselves, if many of its readings
// are out of reach.
const maxParts = 256

// attest sends votes, in as few attestations as their limits allow, and waits for the outcomes.
func (w *marketVoter) attest(ctx context.Context, ballots []ballot) error {
	for len(ballots) > 0 {
		attestation, rest := w.pack(ballots)
		err := w.submit(ctx, attestation)
		if errors.Is(err, errOutOfReach) {
			err = w.attestOpen(ctx, ballots[:len(ballots)-len(rest)])
		}
		if err != nil {
			return err
		}
		ballots = rest
	}
	return nil
}

// pack packs the first votes, up to the configured number, and returns the others.
func (w *marketVoter) pack(ballots []ballot) (fsm.Attest, []ballot) {
	n := len(ballots)
	if most := w.agent.config.VotesPerCommand; most > 0 {
		n = min(n, most)
	}
	attestation, rest := pack(w.market, ballots[:n])
	return attestation, ballots[n-len(rest):]
}

// attestOpen sends the votes on readings that are still open. Many can have closed while they waited
// for a reference.
func (w *marketVoter) attestOpen(ctx context.Context, ballots []ballot) error {
	open, err := w.stillOpen(ctx, ballots)
	if closed := len(ballots) - len(open); err == nil && closed > 0 {
		w.log.Info("readings closed before this oracle voted", "first", ballots[0].number, "last", ballots[len(ballots)-1].number, "closed", closed)
	}
	for len(open) > 0 && err == nil {
		parts := maxParts
		open, err = w.attestSome(ctx, open, &parts)
	}
	return err
}

// stillOpen returns the votes on readings that are open according to two nodes.
func (w *marketVoter) stillOpen(ctx context.Context, ballots []ballot) ([]ballot, error) {
	ids, open := make([]string, 0, len(ballots)), map[string]bool{}
	for _, b := range ballots {
		ids = append(ids, b.identity.String())
	}
	request := func(ctx context.Context, _, except []string) (map[string]bool, []string, error) {
		return w.openFrom(ctx, ballots[0].number, ballots[len(ballots)-1].number, except)
	}
	if err := requestTwice(ctx, ids, request, func(id string, found *bool) { open[id] = found != nil }); err != nil {
		return nil, fmt.Errorf("requesting the open readings: %w", err)
	}
	return slices.DeleteFunc(slices.Clone(ballots), func(b ballot) bool { return !open[b.identity.String()] }), nil
}

// openFrom requests the identities of the open readings from one number to another.
func (w *marketVoter) openFrom(ctx context.Context, first, last uint64, except []string) (found map[string]bool, nodes []string, err error) {
	found = map[string]bool{}
	query := url.Values{"market": {w.market}, "limit": {strconv.Itoa(pageSize)}, "after": {decimal(first - 1)}}
	for {
		page, err := readFrom(ctx, w, api.GetReadings, query, except, &nodes)
		if err != nil {
			return nil, nodes, err
		}
		for _, r := range page.Readings {
			found[r.Identity] = true
		}
		if n := len(page.Readings); page.Next == "" || n == 0 || uint64(page.Readings[n-1].Number) >= last {
			return found, nodes, nil
		}
		query.Set("after", page.Next)
	}
}

// attestSome sends as many votes as one attestation can have, and returns the others. If some of the
// readings are out of reach, it sends each half by itself, down to single readings, so that the
// votes on the others still count.
func (w *marketVoter) attestSome(ctx context.Context, ballots []ballot, parts *int) (rest []ballot, err error) {
	attestation, rest := w.pack(ballots)
	err = w.submit(ctx, attestation)
	if !errors.Is(err, errOutOfReach) {
		return rest, err
	}
	ballots = ballots[:len(ballots)-len(rest)]
	if len(ballots) == 1 || *parts < 2 {
		w.agent.metrics.attested(w.market, "refused")
		w.log.Error("votes were refused", aboutCommand(err), "first", ballots[0].number, "last", ballots[len(ballots)-1].number, "error", err)
		return rest, nil
	}
	*parts -= 2
	half := len(ballots) / 2
	for _, part := range [][]ballot{ballots[:half], ballots[half:]} {
		if _, err := w.attestSome(ctx, part, parts); err != nil {
			return rest, err
		}
	}
	return rest, nil
}

// submit sends an attestation and waits for its outcome. After any error except
// errOutOfReach, the whole page must be retried.
func (w *marketVoter) submit(ctx context.Context, attestation fsm.Attest) error {
	for range maxRebuilds {
		if err := w.needNonce(ctx); err != nil {
			return err
		}
		signer := w.agent.signer
		signer.Era = cmp.Or(w.era, signer.Era)
		e, err := signer.Build(&attestation, w.lane, w.nonce, w.agent.now(), lifeOfVote)
		if err != nil {
			return fmt.Errorf("building an attestation: %w", err)
		}
		outcome, err := w.agent.config.Client.Submit(ctx, e)
		var refused *client.Refused
		if err != nil && !errors.As(err, &refused) {
			return &attestError{e.Identity(), fmt.Errorf("sending an attestation: %w", err)}
		}
		if refused == nil || refused.Logged {
			w.nonce++
		}
		if refused == nil {
			w.agent.metrics.attested(w.market, "accepted")
			w.log.Debug("attested", "identity", outcome.ID, "method", methodAttest, "ranges", len(attestation.Ranges), "rejects", len(attestation.Rejects))
			return nil
		}
		if refused.Code == string(fsm.WrongEra) {
			if w.era, err = w.agent.config.Client.Era(ctx); err != nil {
				return &attestError{e.Identity(), err}
			}
			continue // the nonces of the lane go on
		}
		if err := w.refused(refused); err != nil {
			return &attestError{e.Identity(), err}
		}
	}
	return fmt.Errorf("sending an attestation: it was refused %d times in a row", maxRebuilds)
}

// methodAttest is the name of the commands that an agent sends.
const methodAttest = "attest"

// attestError is an error about one attestation. It keeps the command's identity for the log.
type attestError struct {
	identity envelope.Identity
	err      error
}

func (e *attestError) Error() string { return e.err.Error() }
func (e *attestError) Unwrap() error { return e.err }

// aboutCommand returns the log attributes of the command that an error concerns, if there is one.
func aboutCommand(err error) slog.Attr {
	c, ok := errors.AsType[*attestError](err)
	if !ok {
		return slog.Attr{}
	}
	return slog.Attr{Value: slog.GroupValue(slog.String("identity", c.identity.String()), slog.String("method", methodAttest))}
}

// refused returns an error, or nil if the attestation should be signed again.
func (w *marketVoter) refused(r *client.Refused) error {
	code := fsm.Code(r.Code)
	if code == fsm.LimitExceeded && r.Fields["limit"] == "nonce_gap" {
		code = fsm.NonceReplay
	}
	if !code.Known() {
		return r // a code of a newer release: the votes may still be possible
	}
	switch code {
	case fsm.NonceReplay:
		w.nonce = 0 // another process uses the lane, or the agent's count is wrong
		return nil
	case fsm.Expired, fsm.TimestampSkew:
		return nil // the client has corrected its clock, if two nodes agree
	case fsm.UnknownKey, fsm.KeyRevoked, fsm.Unauthorized, fsm.WrongCluster, fsm.SignatureInvalid:
		// An admin can fix these while the readings are live.
		return r
	default:
		return fmt.Errorf("%w: %w", errOutOfReach, r)
	}
}

// needNonce requests the lane's next nonce if it is unknown.
func (w *marketVoter) needNonce(ctx context.Context) error {
	if w.nonce > 0 {
		return nil
	}
	next, err := w.agent.config.Client.NextNonce(ctx, w.agent.signer.KeyID(), w.lane)
	if err != nil {
		return fmt.Errorf("requesting the next nonce: %w", err)
	}
	w.nonce = next
	w.warnOfLostLog(next > 1)
	return nil
}
