package market

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// disputeSigned disputes all settlements with readings that a key signed, the largest first. Before,
// it settles the provider's credited readings, since only settlements can be disputed. It lists
// the settlements that cannot be disputed any more.
func disputeSigned(c *cli.Context) error {
	if c.IsSet("owed") {
		return shell.Usage("--owed belongs to a single settlement")
	}
	whole, err := shell.WholeID(c, api.KindKey, c.String("signed-by"))
	if err != nil {
		return err
	}
	id, err := envelope.ParseKeyID(whole)
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	t, err := theftOf(ctx, c, node, id)
	if err != nil {
		return err
	}
	if err := shell.Confirm(c, fmt.Sprintf("Settle the credited readings of %s, and dispute all settlements with readings that key %s signed?", t.provider, id)); err != nil {
		return err
	}
	// The answer covers the commands below. They must be final, because only final receipts are read.
	if err := errors.Join(c.Set("yes", "true"), c.Set("wait-final", "true")); err != nil {
		return err
	}
	return t.dispute(ctx, c, node)
}

// dispute settles the provider's readings, disputes the settlements, and prints those that are left.
func (t theft) dispute(ctx context.Context, c *cli.Context, node *client.Client) error {
	open, err := t.settleMeters(ctx, c, node)
	if err != nil {
		return err
	}
	found, late, err := t.settlements(ctx, node)
	if err != nil {
		return err
	}
	shell.PrintMessage(c, "The key signed readings in %s that can be disputed.\n", phrase.Count(uint64(len(found)), "settlement"))
	left := disputeInParts(c, found)
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return err
	}
	printSettlements(c, money, "Not disputed, because the dispute window is over", late)
	printSettlements(c, money, "Refused", left)
	if open > 0 {
		shell.PrintMessage(c, "\n%s of %s are not decided yet. Run this command again when they are.\n", phrase.Count(open, "reading"), t.provider)
	}
	if len(left) > 0 {
		return shell.ExitStatus(shell.ExitRefused)
	}
	return nil
}

// theft is a stolen key with the time from which on others used it.
type theft struct {
	key      envelope.KeyID
	provider string
	since    int64 // unix ms
}

func theftOf(ctx context.Context, c *cli.Context, node *client.Client, key envelope.KeyID) (t theft, err error) {
	if t.since, err = timeIn(c, "since", node.Now(), 0); err != nil {
		return t, err
	}
	keys, err := client.Read(ctx, node, api.GetKeys, url.Values{"key": {key.String()}})
	if err != nil {
		return t, fmt.Errorf("requesting key %s: %w", key, err)
	}
	if len(keys.Keys) == 0 {
		return t, fmt.Errorf("the cluster does not know key %s", key)
	}
	t.key, t.provider = key, keys.Keys[0].Principal
	return t, nil
}

// settleMeters settles the credited readings of the provider's meters, and returns the number of its
// readings that oracles have not decided.
func (t theft) settleMeters(ctx context.Context, c *cli.Context, node *client.Client) (open uint64, err error) {
	meters, err := client.ReadAll(ctx, node, api.GetMeters, url.Values{"provider": {t.provider}})
	if err != nil {
		return 0, fmt.Errorf("requesting the meters of %s: %w", t.provider, err)
	}
	for _, m := range meters {
		open += uint64(m.Pending)
		if m.Span == nil {
			continue
		}
		if err := signing.RunSingle(c, "settle", func(h fsm.Header) (any, error) { return fsm.Settle{Header: h, Meter: m.Meter}, nil }); err != nil {
			return open, fmt.Errorf("settling the readings of meter %s: %w", m.Meter, err)
		}
	}
	return open, nil
}

const statusReleased = "released"

// disputeInParts disputes settlements with as few commands as possible, and returns those that the
// cluster refuses. After a refusal it tries each half alone, so that one settlement does not protect
// the others.
func disputeInParts(c *cli.Context, found []api.Settlement) (left []api.Settlement) {
	for len(found) > 0 && c.Context.Err() == nil {
		n := 1
		for n < min(len(found), fsm.MaxDisputesPerCommand) && found[n].Market == found[0].Market {
			n++
		}
		left = append(left, disputeTogether(c, found[:n])...)
		found = found[n:]
	}
	return append(left, found...)
}

func disputeTogether(c *cli.Context, part []api.Settlement) (left []api.Settlement) {
	numbers := words.Each(part, func(set api.Settlement) uint64 { return uint64(set.Number) })
	slices.Sort(numbers)
	switch err := openDisputes(c, part[0].Market, numbers); {
	case err == nil:
		return nil
	case len(part) == 1 || c.Context.Err() != nil || errors.Is(err, shell.ExitStatus(shell.ExitUnknown)):
		return part
	}
	half := len(part) / 2
	return append(disputeTogether(c, part[:half]), disputeTogether(c, part[half:])...)
}

func printSettlements(c *cli.Context, money phrase.Money, title string, list []api.Settlement) {
	if len(list) == 0 {
		return
	}
	t := words.Table{Header: []string{"settlement", "meter", "gross", "status"}}
	for _, set := range list {
		t.Rows = append(t.Rows, []string{fmt.Sprintf("%s/%d", set.Market, set.Number), set.Meter, money.Amount(set.Gross), set.Status})
	}
	shell.PrintMessage(c, "\n%s:\n%s", title, t.Fit(terminal.WidthOf(c.App.ErrWriter)))
}

// settlements returns the settlements that have a reading of the thief, the largest amounts first, and
// those whose dispute window is over. It goes through the provider's settlements in the journal.
func (t theft) settlements(ctx context.Context, node *client.Client) (found, late []api.Settlement, err error) {
	size, err := node.FinalSize(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("requesting the newest checkpoint: %w", err)
	}
	seen := map[string]bool{}
	filter := client.EventFilter{Kinds: []string{fsm.KindSettlement, api.EventCheckpoint}, Provider: t.provider}
	for e, err := range node.Follow(ctx, filter, 0) {
		if err != nil {
			return nil, nil, fmt.Errorf("reading the settlements of %s: %w", t.provider, err)
		}
		if e.Checkpoint != nil && uint64(e.Checkpoint.Size) >= size {
			break
		}
		if e.Kind != fsm.KindSettlement {
			continue
		}
		content, err := receipt.Parse(e.Receipt)
		if err != nil {
			return nil, nil, fmt.Errorf("reading the settlement in leaf %d: %w", e.Leaf, err)
		}
		b, is := content.Body.(*fsm.SettlementReceipt)
		if !is || b.At < t.since || seen[fsm.NumberKey(b.Market, b.Settlement)] {
			continue
		}
		seen[fsm.NumberKey(b.Market, b.Settlement)] = true
		set, err := t.stolen(ctx, node, b)
		if err == nil {
			err = decimal.Check(set.Gross)
		}
		switch {
		case err != nil:
			return nil, nil, err
		case set.Status == statusReleased:
			late = append(late, set)
		case set.Status != "" && uint64(*set.Delta) > 0 && set.Disputed != set.Gross:
			found = append(found, set)
		}
	}
	slices.SortStableFunc(found, func(a, b api.Settlement) int {
		return cmp.Or(decimal.MustSum(b.Gross).Cmp(decimal.MustSum(a.Gross)), cmp.Compare(a.Number, b.Number))
	})
	return found, late, nil
}

// stolen returns a settlement if it has a reading that the key signed since the theft, and otherwise
// an empty one.
func (t theft) stolen(ctx context.Context, node *client.Client, b *fsm.SettlementReceipt) (api.Settlement, error) {
	for query := (url.Values{}); ; {
		page, err := client.Read(ctx, node, api.GetSettledReadings.Of(b.Market, b.Settlement), query)
		if err != nil {
			return api.Settlement{}, fmt.Errorf("requesting the readings of settlement %s/%d: %w", b.Market, b.Settlement, err)
		}
		signed := map[string]bool{} // the commands that the key signed
		for _, s := range page.Commands {
			e, err := s.Signed.Decode()
			if err != nil || !slices.ContainsFunc(e.Signatures, func(s envelope.Signature) bool { return s.KeyID == t.key }) {
				continue
			}
			command, refusal := fsm.FromEnvelope(e)
			signed[e.Identity().String()] = refusal == nil && command.Header() != nil && command.Header().IssuedAt >= t.since
		}
		if slices.ContainsFunc(page.Readings, func(r api.Reading) bool { return signed[r.Command] }) {
			return oneSettlement(ctx, node, b.Market, b.Settlement)
		}
		if page.Next == "" {
			return api.Settlement{}, nil
		}
		query.Set("after", page.Next)
	}
}
