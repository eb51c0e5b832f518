package notify

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// maxKnownClaims bounds the memory of a claimFinder.
const maxKnownClaims = 1 << 14

// fresh is the consistency of all reads: a node that is behind would not know the claim of a new receipt.
const fresh = "linearizable"

// claimFinder finds the claims of receipts. No receipt names one, so it asks a node. Only its method of may be called
// from several goroutines.
type claimFinder struct {
	client   *client.Client
	disputed map[string]claim.Name // the claims of some settlements, by fsm.NumberKey

	mu     sync.Mutex // held during the request, which other receipts of the same claim would only repeat
	exists map[claim.Name]bool
}

func newClaimFinder(node *client.Client) *claimFinder {
	return &claimFinder{client: node, disputed: map[string]claim.Name{}, exists: map[claim.Name]bool{}}
}

// forget is for the time when an agreement may have begun.
func (f *claimFinder) forget() { clear(f.exists) }

// readDisputed reads the unreleased settlements of the disputes among some receipts together. A settlement that it misses
// is read by itself later.
func (f *claimFinder) readDisputed(ctx context.Context, list []provenLeaf) {
	clear(f.disputed)
	spans := map[string][]narrow.Span{}
	for _, p := range list {
		if r, is := p.content.Body.(*fsm.DisputeReceipt); is {
			spans[r.Market] = append(spans[r.Market], narrow.Span{First: r.Settlement, Last: r.Settlement})
		}
	}
	for market, some := range spans {
		query := url.Values{"market": {market}, "consistency": {fresh}}
		found, _ := narrow.Spans(ctx, f.client, api.GetSettlements, query, some, func(s api.Settlement) uint64 { return uint64(s.Number) })
		for _, s := range found {
			f.disputed[fsm.NumberKey(market, uint64(s.Number))] = claimOf(s)
		}
	}
}

func claimOf(s api.Settlement) claim.Name {
	return claim.Name{Payer: s.Payer, Provider: s.Provider, Month: claim.MonthOf(s.ToMeasuredAt)}
}

// of returns the name of a receipt's claim, or "".
func (f *claimFinder) of(ctx context.Context, body any) (name string, err error) {
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		if r.Restores > 0 {
			name, err = f.ofSettlement(ctx, r.Market, r.Restores)
		} else {
			name, err = f.named(ctx, claim.Name{Payer: r.Payer, Provider: r.Provider, Month: claim.MonthOf(r.ToMeasuredAt)})
		}
	case *fsm.DisputeReceipt:
		name, err = f.ofDispute(ctx, r)
	case *fsm.WithdrawalReceipt:
		name, err = f.ofPayment(ctx, r)
	case *fsm.ThresholdReceipt:
		name, err = f.ofReturn(ctx, r)
	}
	if hidden(err) {
		return "", nil
	}
	return name, err
}

// hidden reports whether an error means that the key sees no such thing.
func hidden(err error) bool {
	return client.IsCode(err, string(fsm.NotFound)) || client.IsCode(err, string(fsm.Unauthorized))
}

func (f *claimFinder) named(ctx context.Context, n claim.Name) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, known := f.exists[n]; !known {
		_, err := client.Read(ctx, f.client, api.GetClaim.Of(n.Payer, n.Provider, n.Month), url.Values{"consistency": {fresh}})
		if err != nil && !hidden(err) {
			return "", err
		}
		if len(f.exists) == maxKnownClaims {
			clear(f.exists)
		}
		f.exists[n] = err == nil
	}
	if !f.exists[n] {
		return "", nil
	}
	return n.String(), nil
}

func (f *claimFinder) ofSettlement(ctx context.Context, market string, number uint64) (string, error) {
	if n, known := f.disputed[fsm.NumberKey(market, number)]; known {
		return f.named(ctx, n)
	}
	s, err := client.Read(ctx, f.client, api.GetSettlement.Of(market, number), url.Values{"consistency": {fresh}})
	if err != nil {
		return "", err
	}
	return f.named(ctx, claimOf(s.Settlement))
}

// ofDispute returns the claim of a dispute's settlement. A correction that contradicts its settlement has none.
func (f *claimFinder) ofDispute(ctx context.Context, r *fsm.DisputeReceipt) (string, error) {
	if r.IsCorrection() {
		d, err := client.Read(ctx, f.client, api.GetDispute.Of(r.Market, r.Dispute), url.Values{"consistency": {fresh}})
		if err != nil || d.Mistake != "" {
			return "", err
		}
	}
	return f.ofSettlement(ctx, r.Market, r.Settlement)
}

// ofPayment finds the claim from whose name the id of a withdrawal follows.
func (f *claimFinder) ofPayment(ctx context.Context, r *fsm.WithdrawalReceipt) (string, error) {
	name, _, err := f.findTransfer(ctx, r.Account, func(n claim.Name, p api.ClaimPayment) bool {
		return slices.Contains(n.PaymentIDs(p.Part), r.Withdrawal)
	})
	return name, err
}

// ofReturn finds the claim whose transfer a deposit brings back. That must have been paid by then.
func (f *claimFinder) ofReturn(ctx context.Context, r *fsm.ThresholdReceipt) (string, error) {
	d, account, returns := claim.ReturnIn(0, r)
	if !returns {
		return "", nil
	}
	name, payment, err := f.findTransfer(ctx, account, func(_ claim.Name, p api.ClaimPayment) bool {
		return p.State == treasury.Paid.String() && d.Names(p.Reference)
	})
	if name == "" {
		return "", err
	}
	query := url.Values{"reference": {strings.ToLower(payment.Reference)}, "limit": {"1"}, "consistency": {fresh}}
	found, err := client.Read(ctx, f.client, api.GetPayouts, query)
	if err != nil && !hidden(err) { // a key may read the claim, but not its withdrawal
		return "", err
	}
	for _, p := range found.Payouts {
		if p.Withdrawal.ID == payment.Withdrawal && p.Withdrawal.Changed.At > r.At {
			return "", nil
		}
	}
	return name, nil
}

// findTransfer returns the first matching transfer of an account's claims, also one that came back, and its claim.
func (f *claimFinder) findTransfer(ctx context.Context, account string, matches func(claim.Name, api.ClaimPayment) bool) (string, api.ClaimPayment, error) {
	provider, is := strings.CutPrefix(account, string(treasury.Provider("")))
	if !is {
		return "", api.ClaimPayment{}, nil
	}
	claims, err := client.ReadAll(ctx, f.client, api.GetClaims, url.Values{"provider": {provider}, "consistency": {fresh}})
	for _, c := range claims {
		n, _ := claim.ParseName(c.Name()) // a wrong one has other references
		for _, p := range c.Transfers() {
			if matches(n, p) {
				return n.String(), p, nil
			}
		}
	}
	return "", api.ClaimPayment{}, err
}
