package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

const (
	// maxWalked bounds the settlements of one walk.
	maxWalked = 4096
	// walksAhead is the number of settlements that are requested at the same time.
	walksAhead = 8
	// firstSearch is the number of leaves in which the search for releases begins.
	firstSearch = 1 << 16
)

// Walk collects the evidence that leads from the receipt at a leaf back to readings. The receipt
// is that of a settlement, a release or a withdrawal. For a withdrawal, the walk has the newest
// releases before it that cover its amount.
//
// A provider can sign readings of many meters together. Such a command would reveal the other
// meters to every reader of the walk. So the walk contains only the text of the readings concerned,
// unless whole is set.
func (c *Client) Walk(ctx context.Context, leaf uint64, whole bool) (receipt.Walk, error) {
	return c.walk(ctx, leaf, whole, false)
}

// WalkWithNotices is like [Client.Walk], and adds the notices that say why an agreement has cut a settlement.
// Verifiers that know only rules 1 may refuse such a walk.
func (c *Client) WalkWithNotices(ctx context.Context, leaf uint64, whole bool) (receipt.Walk, error) {
	return c.walk(ctx, leaf, whole, true)
}

func (c *Client) walk(ctx context.Context, leaf uint64, whole, notices bool) (receipt.Walk, error) {
	w := receipt.Walk{Format: receipt.WalkFormat, Receipts: []string{}, Commands: []api.SignedCommand{}, Readings: []receipt.ReadingText{}}
	file, body, err := c.openReceipt(ctx, leaf)
	if err != nil {
		return w, err
	}
	var settlements []string
	switch b := body.(type) {
	case *fsm.SettlementReceipt:
		settlements = []string{fsm.NumberKey(b.Market, b.Settlement)}
	case *fsm.ReleaseReceipt:
		settlements = []string{fsm.NumberKey(b.Market, b.Settlement)}
	case *fsm.WithdrawalReceipt:
		w.Receipts = append(w.Receipts, file)
		if settlements, err = c.walkWithdrawal(ctx, &w, leaf, b); err != nil {
			return w, err
		}
	default:
		return w, fmt.Errorf("a walk begins with a settlement, a release or a withdrawal, but leaf %d is none of them", leaf)
	}
	parts, err := c.settledParts(ctx, settlements, notices)
	if err != nil {
		return w, err
	}
	return w, addParts(&w, parts, whole)
}

// settledParts collects the evidence of settlements. For restored units that includes the settlement
// from which they had been excluded, since it has the readings.
func (c *Client) settledParts(ctx context.Context, settlements []string, notices bool) ([]settledPart, error) {
	parts := make([]settledPart, len(settlements))
	group, inner := errgroup.WithContext(ctx)
	group.SetLimit(walksAhead)
	for i, key := range settlements {
		group.Go(func() (err error) {
			if parts[i], err = c.settledPart(inner, key, notices); err != nil {
				return fmt.Errorf("settlement %s: %w", key, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	for _, p := range parts {
		if p.restores == "" || slices.Contains(settlements, p.restores) {
			continue
		}
		original, err := c.settledPart(ctx, p.restores, notices)
		if err != nil {
			return nil, fmt.Errorf("settlement %s: %w", p.restores, err)
		}
		parts, settlements = append(parts, original), append(settlements, p.restores)
	}
	return parts, nil
}

func (c *Client) openReceipt(ctx context.Context, leaf uint64) (file string, body any, err error) {
	text, err := c.Receipt(ctx, leaf)
	if err != nil {
		return "", nil, err
	}
	p, err := proof.ParseProof(text)
	if err != nil {
		return "", nil, err
	}
	var content receipt.Content
	if len(p.Leaf) > 0 && p.Leaf[0] == fsm.LeafReceipt {
		content, err = receipt.Parse(p.Leaf)
	}
	return string(text), content.Body, err
}

// walkWithdrawal adds the receipt of the request, and returns the settlements whose releases cover
// the withdrawal.
func (c *Client) walkWithdrawal(ctx context.Context, w *receipt.Walk, leaf uint64, b *fsm.WithdrawalReceipt) ([]string, error) {
	provider, paid := strings.CutPrefix(b.Account, "provider/")
	if !paid {
		return nil, fmt.Errorf("the withdrawal is from %s, and only accounts of providers are paid for readings", b.Account)
	}
	if b.Step > 1 {
		var err error
		if leaf, err = c.requestOf(ctx, b.Withdrawal); err != nil {
			return nil, fmt.Errorf("requesting the first receipt of withdrawal %s: %w", b.Withdrawal, err)
		}
		file, err := c.Receipt(ctx, leaf)
		if err != nil {
			return nil, err
		}
		w.Receipts = append(w.Receipts, string(file))
	}
	for back := uint64(firstSearch); ; back *= 8 {
		from := leaf - min(back, leaf)
		found, covered, err := c.releases(ctx, provider, from, leaf, b.Amount)
		switch {
		case err != nil:
			return nil, err
		case len(found) > maxWalked:
			return nil, fmt.Errorf("the withdrawal covers more than %d settlements: walk through single ones", maxWalked)
		case covered || from == 0:
			return found, nil
		}
	}
}

// requestOf returns the leaf of a withdrawal's first receipt. A debit and a payout without a request have no command
// with their id.
func (c *Client) requestOf(ctx context.Context, withdrawal fsm.Identity) (uint64, error) {
	request, err := c.Outcome(ctx, withdrawal)
	if len(request.Receipts) > 0 {
		return uint64(request.Receipts[0]), err
	}
	if err != nil && !IsCode(err, codeNotFound) {
		return 0, err
	}
	steps, err := Read(ctx, c, api.GetReceiptList, url.Values{"kind": {fsm.KindWithdrawal}, "about": {"withdrawal " + withdrawal.String()}, "limit": {"200"}})
	if len(steps.Receipts) == 0 || steps.Next != "" {
		return 0, cmp.Or(err, errors.New("the node does not list it"))
	}
	return uint64(steps.Receipts[len(steps.Receipts)-1].Leaf), nil
}

// earning is an amount that a provider got of a settlement.
type earning struct {
	settlement string
	net        fsm.Amount
}

// earningOf returns what a receipt paid: a release, or the end of a dispute after it.
func earningOf(body any) earning {
	switch b := body.(type) {
	case *fsm.ReleaseReceipt:
		if !b.Rehearsal {
			return earning{fsm.NumberKey(b.Market, b.Settlement), b.Net}
		}
	case *fsm.DisputeReceipt:
		return earning{fsm.NumberKey(b.Market, b.Settlement), receipt.PaidByDispute(b)}
	}
	return earning{}
}

// releases finds the settlements whose newest payments to a provider between two leaves together
// cover an amount, the newest first.
func (c *Client) releases(ctx context.Context, provider string, from, to uint64, amount fsm.Amount) (found []string, covered bool, err error) {
	var sum fsm.Amount
	var list []earning
	filter := EventFilter{Kinds: []string{fsm.KindRelease, fsm.KindDispute, api.EventCheckpoint}, Provider: provider}
	for e, err := range c.Follow(ctx, filter, from) {
		if err != nil {
			return nil, false, fmt.Errorf("searching the releases to %s: %w", provider, err)
		}
		if uint64(e.Leaf) >= to {
			break
		}
		if e.Receipt == nil {
			continue
		}
		content, err := receipt.Parse(e.Receipt)
		if err != nil {
			return nil, false, fmt.Errorf("%w: leaf %d is no receipt", ErrFalseAnswer, e.Leaf)
		}
		paid := earningOf(content.Body)
		if paid.net.IsZero() {
			continue
		}
		list, sum = append(list, paid), sum.Add(paid.net)
		for len(list) > 1 && sum.Sub(list[0].net).Cmp(amount) >= 0 {
			list, sum = list[1:], sum.Sub(list[0].net)
		}
	}
	for _, paid := range slices.Backward(list) {
		if !slices.Contains(found, paid.settlement) {
			found = append(found, paid.settlement)
		}
	}
	return found, sum.Cmp(amount) >= 0, nil
}

// settledPart is the evidence of one settlement.
type settledPart struct {
	receipts []string
	restores string // key of the settlement from which its units had been excluded
	meter    string
	readings []api.Reading
	commands []api.SignedCommand
}

func (c *Client) settledPart(ctx context.Context, key string, notices bool) (settledPart, error) {
	market, number, _ := strings.Cut(key, "/")
	set, err := Read(ctx, c, api.GetSettlement.Of(market, number), nil)
	if err != nil {
		return settledPart{}, err
	}
	part := settledPart{meter: set.Meter}
	if set.Restores != 0 {
		part.restores = fsm.NumberKey(set.Market, uint64(set.Restores))
	}
	if notices {
		set.Receipts = append(set.Receipts, set.Notices...)
	}
	for i, r := range set.Receipts {
		if i > 0 && r.Kind == fsm.KindSettlement { // the payer lacked money at first
			continue
		}
		file, err := c.Receipt(ctx, uint64(r.Leaf))
		if err != nil {
			return part, err
		}
		part.receipts = append(part.receipts, string(file))
	}
	for query := (url.Values{}); ; {
		page, err := Read(ctx, c, api.GetSettledReadings.Of(market, number), query)
		if err != nil {
			return part, err
		}
		part.readings, part.commands = append(part.readings, page.Readings...), append(part.commands, page.Commands...)
		if page.Next == "" {
			return part, nil
		}
		if page.Next == query.Get("after") {
			return part, errors.New("the node repeats a page")
		}
		query.Set("after", page.Next)
	}
}

// addParts adds the evidence of all settlements to a walk, each command once.
func addParts(w *receipt.Walk, parts []settledPart, whole bool) error {
	meters, cited, seen := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, p := range parts {
		w.Receipts = append(w.Receipts, p.receipts...)
		meters[p.meter] = true
		for _, r := range p.readings {
			cited[r.Identity] = true
			if r.Text != "" {
				w.Readings = append(w.Readings, receipt.ReadingText{Command: r.Command, Position: r.Position, Text: r.Text})
			}
		}
	}
	for _, p := range parts {
		commands, err := receipt.VerifyCommands(p.commands)
		if err != nil {
			return fmt.Errorf("%w: readings of %s: %w", ErrFalseAnswer, p.meter, err)
		}
		for i, command := range commands {
			id := command.Identity().String()
			if seen[id] {
				continue
			}
			seen[id] = true
			readings := command.Readings()
			if whole || !slices.ContainsFunc(readings, func(r fsm.SignedReading) bool { return !meters[r.Meter] }) {
				w.Commands = append(w.Commands, p.commands[i])
				continue
			}
			for _, r := range readings {
				if cited[r.Identity.String()] {
					w.Readings = append(w.Readings, receipt.ReadingText{Command: id, Position: r.Position, Text: string(r.Text)})
				}
			}
		}
	}
	return nil
}
