package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

const (
	// maxWalked bounds the settlements of one walk.
	maxWalked = 4096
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
	return c.walk(ctx, leaf, whole, false, false)
}

// WalkWithNotices is like [Client.Walk], and adds the notices that say why an agreement has cut a settlement.
// Verifiers that know only rules 1 may refuse such a walk.
func (c *Client) WalkWithNotices(ctx context.Context, leaf uint64, whole bool) (receipt.Walk, error) {
	return c.walk(ctx, leaf, whole, true, false)
}

// WalkWithPrices is like [Client.WalkWithNotices], and adds the evidence for mean prices: the notices of the steps and
// the gaps, and the agreements that the key may read. Verifiers before v1.4.0 refuse a walk with such evidence.
func (c *Client) WalkWithPrices(ctx context.Context, leaf uint64, whole bool) (receipt.Walk, error) {
	return c.walk(ctx, leaf, whole, true, true)
}

func (c *Client) walk(ctx context.Context, leaf uint64, whole, notices, prices bool) (receipt.Walk, error) {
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
	found, err := c.settledWithOriginals(ctx, settlements)
	if err != nil {
		return w, err
	}
	files, err := c.allReceipts(ctx, found.leaves(notices))
	if err != nil {
		return w, err
	}
	w.Receipts = append(w.Receipts, files...)
	if prices {
		if files, err = c.priceReceipts(ctx, found); err != nil {
			return w, err
		}
		w.Receipts = append(w.Receipts, files...)
	}
	return w, found.addReadings(&w, whole)
}

func (c *Client) openReceipt(ctx context.Context, leaf uint64) (file string, body any, err error) {
	text, err := c.Receipt(ctx, leaf)
	if err != nil {
		return "", nil, err
	}
	body, err = bodyIn(text)
	return string(text), body, err
}

// bodyIn returns the receipt in a file without verifying it, or nil for another leaf.
func bodyIn(file []byte) (any, error) {
	p, err := proof.ParseProof(file)
	if err != nil {
		return nil, err
	}
	var content receipt.Content
	if len(p.Leaf) > 0 && p.Leaf[0] == fsm.LeafReceipt {
		content, err = receipt.Parse(p.Leaf)
	}
	return content.Body, err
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

// settled is the evidence of the settlements of a walk, apart from their proofs.
type settled struct {
	order       []string                  // keys of the settlements
	settlements map[string]api.Settlement // by fsm.NumberKey
	readings    []api.Reading
	commands    []api.SignedCommand
	hasCommand  map[string]bool // by payload
}

func (s *settled) add(part api.SettledTogether) {
	for _, set := range part.Settlements {
		s.settlements[fsm.NumberKey(set.Market, uint64(set.Number))] = set
	}
	s.readings = append(s.readings, part.Readings...)
	for _, signed := range part.Commands {
		if !s.hasCommand[signed.Signed.Payload] {
			s.hasCommand[signed.Signed.Payload] = true
			s.commands = append(s.commands, signed)
		}
	}
}

// settledWithOriginals collects the evidence of settlements. For restored units that includes the settlement
// from which they had been excluded, since it has the readings.
func (c *Client) settledWithOriginals(ctx context.Context, keys []string) (*settled, error) {
	s := &settled{order: slices.Clone(keys), settlements: map[string]api.Settlement{}, hasCommand: map[string]bool{}}
	if err := c.addSettled(ctx, s, keys); err != nil {
		return nil, err
	}
	for _, key := range keys {
		set := s.settlements[key]
		if original := fsm.NumberKey(set.Market, uint64(set.Restores)); set.Restores != 0 && !slices.Contains(s.order, original) {
			s.order = append(s.order, original)
		}
	}
	return s, c.addSettled(ctx, s, s.order[len(keys):])
}

// addSettled requests many settlements together. It requests those one by one that a node leaves out, or all from a node
// of v1.1.1.
func (c *Client) addSettled(ctx context.Context, s *settled, keys []string) error {
	add := func(_ int, part api.SettledTogether) error {
		s.add(part)
		return nil
	}
	routes := routesOfSettled(keys)
	err := transfer.InOrder(len(routes), func(i int) (api.SettledTogether, error) { return Read(ctx, c, routes[i], nil) }, add)
	if err != nil && !isUnknownRoute(err) {
		return fmt.Errorf("requesting the settlements: %w", err)
	}
	rest := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return s.settlements[key].Number != 0 })
	return transfer.InOrder(len(rest), func(i int) (part api.SettledTogether, err error) {
		if part, err = c.oneSettled(ctx, rest[i]); err != nil {
			err = fmt.Errorf("settlement %s: %w", rest[i], err)
		}
		return part, err
	}, add)
}

// routesOfSettled divides settlements among requests. Neighbours stay together, since they share their commands.
func routesOfSettled(keys []string) (routes []api.Route[api.SettledTogether]) {
	byMarket := map[string][]string{}
	for _, key := range keys {
		market, number, _ := strings.Cut(key, "/")
		byMarket[market] = append(byMarket[market], number)
	}
	for _, market := range slices.Sorted(maps.Keys(byMarket)) {
		for numbers := range slices.Chunk(byMarket[market], namedTogether) {
			query := url.Values{"settlements": {strings.Join(numbers, ",")}}
			routes = append(routes, api.GetSettledTogether.Of(market)+api.Route[api.SettledTogether]("?"+query.Encode()))
		}
	}
	return routes
}

func (c *Client) oneSettled(ctx context.Context, key string) (part api.SettledTogether, err error) {
	market, number, _ := strings.Cut(key, "/")
	set, err := Read(ctx, c, api.GetSettlement.Of(market, number), nil)
	if err != nil {
		return part, err
	}
	if fsm.NumberKey(set.Market, uint64(set.Number)) != key {
		return part, fmt.Errorf("%w: it sent another settlement", ErrFalseAnswer)
	}
	part.Settlements = []api.Settlement{set.Settlement}
	for query := (url.Values{}); ; {
		page, err := Read(ctx, c, api.GetSettledReadings.Of(market, number), query)
		if err != nil {
			return part, err
		}
		part.Readings = append(part.Readings, page.Readings...)
		part.Commands = append(part.Commands, page.Commands...)
		if page.Next == "" {
			return part, nil
		}
		if page.Next == query.Get("after") {
			return part, errors.New("the node repeats a page")
		}
		query.Set("after", page.Next)
	}
}

// leaves returns those of the receipts of all settlements, and perhaps of their notices.
func (s *settled) leaves(notices bool) (leaves []uint64) {
	for _, key := range s.order {
		receipts := s.settlements[key].Receipts
		if notices {
			receipts = slices.Concat(receipts, s.settlements[key].Notices)
		}
		for i, r := range receipts {
			if i == 0 || r.Kind != fsm.KindSettlement { // a second one only brings the payer's money
				leaves = append(leaves, uint64(r.Leaf))
			}
		}
	}
	return leaves
}

// addReadings adds the readings to a walk, as commands or as texts.
func (s *settled) addReadings(w *receipt.Walk, whole bool) error {
	meters := map[string]bool{}
	for _, key := range s.order {
		meters[s.settlements[key].Meter] = true
	}
	cited := map[string]bool{}
	for _, r := range s.readings {
		cited[r.Identity] = true
		if r.Text != "" {
			w.Readings = append(w.Readings, receipt.ReadingText{Command: r.Command, Position: r.Position, Text: r.Text})
		}
	}
	commands, err := receipt.VerifyCommands(s.commands)
	if err != nil {
		return fmt.Errorf("%w: the readings of the settlements: %w", ErrFalseAnswer, err)
	}
	for i, command := range commands {
		readings := command.Readings()
		isCited := func(r fsm.SignedReading) bool { return cited[r.Identity.String()] }
		if !slices.ContainsFunc(readings, isCited) { // of a settlement that did not fit an answer
			continue
		}
		if whole || !slices.ContainsFunc(readings, func(r fsm.SignedReading) bool { return !meters[r.Meter] }) {
			w.Commands = append(w.Commands, s.commands[i])
			continue
		}
		for _, r := range readings {
			if isCited(r) {
				w.Readings = append(w.Readings, receipt.ReadingText{Command: command.Identity().String(), Position: r.Position, Text: string(r.Text)})
			}
		}
	}
	return nil
}
