package signing

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/commandstore"
	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A fate is the state of a stored command in the cluster.
type fate int

const (
	undecided fate = iota // it can still count, or the lookup has failed
	tookEffect
	void // it had no effect, and can never have one
)

// A leftover is a command that an interrupted run has stored.
type leftover struct {
	*commandstore.Record
	header  fsm.Header
	content envelope.Identity
	own     bool // it has the era and the signers of this run

	fate    fate
	expired bool // by this computer's clock and by the cluster's
}

// headerOf returns the header of a well-formed command. That of a multisig command has no lane.
func headerOf(e envelope.Envelope) fsm.Header {
	parsed, err := command.Parse(e)
	if err != nil {
		return fsm.Header{}
	}
	if h := parsed.ThresholdHeader(); h != nil {
		return fsm.Header{Cluster: h.Cluster, Era: h.Era, IssuedAt: h.IssuedAt, ExpiresAt: h.ExpiresAt}
	}
	return *parsed.Header()
}

func (l *leftover) name() string {
	return fmt.Sprintf("%s %s, which an interrupted run signed at %s", CommandName(l.Signed), review.ShortID(l.Signed), words.Time(l.header.IssuedAt))
}

// isOver reports whether an equal run signs a new command instead of adopting this one.
func (l *leftover) isOver() bool {
	if l.fate == tookEffect {
		return l.expired || setsState(CommandName(l.Signed))
	}
	return l.fate == void
}

// setsState reports whether a command asks for a state that may have changed again since. Its old outcome would then be
// a false success, and a second command duplicates nothing.
func setsState(name string) bool {
	return strings.HasPrefix(name, "set_") || slices.Contains([]string{"pause", "unpause", "amend", "settle", "raise_rules", "cancel_replacement"}, name)
}

// lookUp reads the fates of the run's own leftovers. After a failure they stay undecided, which is safe: an equal run
// then sends the same bytes.
func (j *job) lookUp(all []*leftover) {
	own := slices.DeleteFunc(slices.Clone(all), func(l *leftover) bool { return !l.own })
	if len(own) == 0 {
		return
	}
	node, err := shell.DialReader(j.c, shell.OneAttempt(j.c, j.c.StringSlice("api")...))
	if err != nil {
		return
	}
	defer node.Close()
	ctx, cancel := shell.OfflineLimit(j.c)
	defer cancel()
	status, err := node.Status(ctx)
	if err != nil {
		return
	}
	_, _ = narrow.Each(ctx, own, func(ctx context.Context, l *leftover) (fate, error) {
		l.expired = l.header.ExpiresAt < min(status.Now, time.Now().UnixMilli())
		l.fate = l.readFate(ctx, node)
		return l.fate, nil
	})
}

// readFate reads the outcome last, so that its absence is final if the nonce was used or the lifetime was over before.
func (l *leftover) readFate(ctx context.Context, node *client.Client) fate {
	closed := l.expired
	var entry uint64
	if l.header.Lane != "" {
		last, at, err := node.LastNonce(ctx, l.Signed.Signatures[0].KeyID, l.header.Lane)
		if err != nil {
			return undecided
		}
		entry = at
		closed = closed || last >= l.header.Nonce
	}
	outcome, err := node.OutcomeSince(ctx, l.Signed.Identity(), entry)
	switch {
	case outcome.Accepted:
		return tookEffect
	case outcome.ID != "", closed && client.IsCode(err, string(fsm.NotFound)):
		return void
	}
	return undecided
}
