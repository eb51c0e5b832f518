package review

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// A Deadline is the time by which a multisig command needs its last signature.
type Deadline struct {
	At time.Time // zero if it has passed
	// Cause is a clause about the object, such as "the rollback window ends". It is empty if the command expires first.
	Cause string
	// Unknown means that the object could not be read, so At is only the expiry.
	Unknown bool
}

// Passed reports whether the object can no longer accept the command.
func (d Deadline) Passed() bool { return d.Cause != "" && d.At.IsZero() }

// String returns the deadline as a sentence.
func (d Deadline) String() string { return d.Sentence(true) }

// Sentence rounds the time for people. Scripts get its released form.
func (d Deadline) Sentence(forPeople bool) string {
	ms := max(time.Until(d.At).Milliseconds(), 0)
	left := phrase.Duration(ms)
	if forPeople {
		left = span.Rounded(ms)
	}
	switch {
	case d.Unknown:
		return "Expires in " + left + " at the latest; the deadline of its object could not be read."
	case d.Cause == "":
		return "Expires in " + left + "."
	case d.Passed():
		return "It is too late: " + d.Cause + "."
	}
	return fmt.Sprintf("Deadline: %s in %s, at %s.", d.Cause, left, words.Time(d.At.Truncate(time.Second).UnixMilli()))
}

// Deadline returns the first deadline of a batch: its expiry, or an earlier time that its object sets. The commands
// need not have their payloads.
func (l Lookup) Deadline(ctx context.Context, batch ...client.Pending) Deadline {
	var list []*fsm.Command
	for _, parsed := range postedIn(client.Inbox{Commands: batch}) {
		list = append(list, parsed)
	}
	if len(list) == 0 {
		return Deadline{At: batch[0].Expires}
	}
	return l.deadlineOf(ctx, list...)
}

// deadlineOf is [Lookup.Deadline] for multisig commands that need not be posted.
func (l Lookup) deadlineOf(ctx context.Context, batch ...*fsm.Command) Deadline {
	// A batch can decide thousands of disputes, so only the oldest is read.
	first := slices.MinFunc(batch, func(a, b *fsm.Command) int { return cmp.Compare(oldestDispute(a), oldestDispute(b)) })
	expiry := time.UnixMilli(first.ThresholdHeader().ExpiresAt)
	var d Deadline
	var err error
	switch b := first.Body().(type) {
	case *fsm.Rollback:
		d, err = l.rollbackDeadline(ctx, b)
	case *fsm.Resolve:
		d, err = l.disputeDeadline(ctx, b.Market, oldestDispute(first))
	case *fsm.SetMarket:
		d, err = l.epochDeadline(ctx, b.Market.Market, b.ActivationEpoch, "the epoch of the change begins")
	case *fsm.RollbackMarket:
		d, err = l.epochDeadline(ctx, b.Market, b.ActivationEpoch+oracle.RollbackEpochs+1, "the rollback window ends")
	case *fsm.SetPrices:
		d, err = l.pricesDeadline(ctx, b)
	}
	if err != nil || d.Cause == "" || d.At.After(expiry) {
		return Deadline{At: expiry, Unknown: err != nil}
	}
	return d
}

func oldestDispute(c *fsm.Command) uint64 {
	if b, decides := c.Body().(*fsm.Resolve); decides && len(b.Resolutions) > 0 {
		return b.Resolutions[0].Dispute
	}
	return 0
}

// withoutLeader is the query of a deadline, since admins can collect signatures while there is no leader.
func withoutLeader() url.Values { return url.Values{"consistency": {"stale"}} }

func (l Lookup) rollbackDeadline(ctx context.Context, b *fsm.Rollback) (Deadline, error) {
	d, err := client.Read(ctx, l.Node, api.GetDisbursement.Of(hex.EncodeToString(b.Disbursement[:])), withoutLeader())
	switch {
	case err != nil:
		return Deadline{}, err
	case d.Transfer != nil && d.Transfer.State == treasury.Requested.String():
		return Deadline{Cause: "the disbursement is finalized, but treasury recall can still stop its transfer"}, nil
	case d.Waits == nil:
		return Deadline{Cause: "the disbursement is " + words.Line(d.Status)}, nil
	case d.Earliest == nil || d.Earliest.Finalized.At == 0: // a pause suspends the window
		return Deadline{}, nil
	}
	return Deadline{At: time.UnixMilli(d.Earliest.Finalized.At), Cause: "the rollback window ends"}, nil
}

func (l Lookup) disputeDeadline(ctx context.Context, market string, number uint64) (Deadline, error) {
	d, err := client.Read(ctx, l.Node, api.GetDispute.Of(market, number), withoutLeader())
	if err != nil || d.Correction {
		return Deadline{}, err
	}
	name := "dispute " + fsm.NumberKey(market, number)
	if d.Status != fsm.DisputeOpen {
		return Deadline{Cause: name + " has ended"}, nil
	}
	s, err := l.Node.Status(ctx)
	if err != nil {
		return Deadline{}, err
	}
	blocks := int64(d.Ends) - int64(s.Height)
	return Deadline{At: time.UnixMilli(s.Now + blocks*s.BlockMs), Cause: name + " is dismissed"}, nil
}

// epochDeadline returns the start of an epoch. Epoch 0 and a new market have no deadline.
func (l Lookup) epochDeadline(ctx context.Context, market string, epoch uint64, cause string) (Deadline, error) {
	if l.Genesis == nil {
		return Deadline{}, errNotAsked
	}
	m, err := ReadMarket(ctx, l.Node, words.Describer{Genesis: l.Genesis}, market)
	if err != nil || !m.Exists || epoch == 0 {
		return Deadline{}, err
	}
	if epoch <= uint64(m.Cluster.Epoch) {
		return Deadline{Cause: fmt.Sprintf("epoch %d has begun", epoch)}, nil
	}
	if at, known := m.epochTime(epoch); known {
		return Deadline{At: time.UnixMilli(at), Cause: cause}, nil
	}
	return Deadline{}, nil
}

// pricesDeadline returns the time from which a reading could be measured after the start of some prices. Prices that
// continue a series have no deadline, nor have those of a market without readings.
func (l Lookup) pricesDeadline(ctx context.Context, b *fsm.SetPrices) (Deadline, error) {
	m, err := ReadMarket(ctx, l.Node, words.Describer{}, b.Market)
	if err != nil || !m.Exists || (m.Series != nil && b.From >= m.Series.PricedUntil) {
		return Deadline{}, err
	}
	if m.Uncredited {
		open, err := client.Read(ctx, l.Node, api.GetReadings, url.Values{"market": {b.Market}, "limit": {"1"}})
		if err != nil || len(open.Readings) == 0 {
			return Deadline{}, err
		}
	}
	if last := b.From - m.SkewMs; last >= m.Cluster.Now {
		return Deadline{At: time.UnixMilli(last), Cause: "the time to change these prices ends"}, nil
	}
	return Deadline{Cause: "the time to change these prices has ended"}, nil
}

// remarkDeadline states a deadline that comes before the expiry of the commands. A pipe gets it only if more admins must sign.
func (r *reviewer) remarkDeadline(ctx context.Context) {
	if r.Node == nil || r.last && !r.OnScreen || r.Goal == ToRead || r.list[0].ThresholdHeader() == nil {
		return
	}
	lookup := Lookup{Node: r.Node, Genesis: r.Words.Genesis}
	switch d := lookup.deadlineOf(ctx, r.list...); {
	case d.Cause == "":
	case !r.OnScreen:
		r.remark("%s", d)
	case d.Passed():
		r.add(Warning, "%s", d)
	default:
		r.deadline = d
	}
}
