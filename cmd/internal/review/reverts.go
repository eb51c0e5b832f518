package review

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// The admins give their sheets again to add rows. An old sheet then builds commands that undo later changes, and nothing in
// such a command says so. The cautions of this file compare it with the receipts of its object.

const (
	oldSheet        = "If this comes from an old sheet, do not sign: correct the sheet."
	receiptsPerPage = "200"
)

// A history has the receipts of one kind of command, the newest first.
type history []*fsm.ThresholdReceipt

// historyOf is readHistory with a note for the signer if it fails.
func (r *reviewer) historyOf(ctx context.Context, fact, value string) (history, error) {
	h, err := r.readHistory(ctx, fact, value)
	if err != nil {
		r.add(Note, "NOT COMPARED with earlier values: %s. Check that this does not come from an old sheet.", words.Reason(err))
	}
	return h, err
}

// readHistory reads the receipts of the reviewed kind of command that have a fact.
func (r *reviewer) readHistory(ctx context.Context, fact, value string) (h history, err error) {
	query := url.Values{"kind": {fsm.KindThreshold}, "about": {fact + " " + value}, "limit": {receiptsPerPage}}
	for {
		page, err := client.Read(ctx, r.Node, api.GetReceiptList, query)
		if err != nil {
			return nil, err
		}
		receipts, err := r.readThresholdReceipts(ctx, page.Receipts)
		if err != nil {
			return nil, err
		}
		for _, b := range receipts {
			if b.Command == r.list[0].Name() {
				h = append(h, b)
			}
		}
		if page.Next == "" {
			return h, nil
		}
		query.Set("before", page.Next)
	}
}

func (r *reviewer) readThresholdReceipts(ctx context.Context, list []api.ListedReceipt) ([]*fsm.ThresholdReceipt, error) {
	return narrow.Each(ctx, list, func(ctx context.Context, listed api.ListedReceipt) (*fsm.ThresholdReceipt, error) {
		return readThresholdReceipt(ctx, r.Node, listed)
	})
}

// readHistories reads several histories side by side, so that historyOf finds them.
func (r *reviewer) readHistories(ctx context.Context, fact string, values []string) {
	readEach(ctx, values, func(ctx context.Context, value string) error {
		_, err := r.readHistory(ctx, fact, value)
		return err
	})
}

// valuesOf returns the values of all facts with a name, in order of value.
func valuesOf(facts []fsm.Field, name string) (values []string) {
	for _, f := range facts {
		if f.Name == name {
			values = append(values, f.Value)
		}
	}
	slices.Sort(values)
	return values
}

// replacer returns the receipt of the command that last replaced these values of a fact, or one of them. It returns nil
// if they are in force, or never were.
func (h history) replacer(name string, values []string) *fsm.ThresholdReceipt {
	had := words.Each(h, func(b *fsm.ThresholdReceipt) []string { return valuesOf(b.Facts, name) })
	if at := slices.IndexFunc(had, func(old []string) bool { return slices.Equal(old, values) }); at > 0 {
		return h[at-1]
	}
	for _, value := range values {
		if at := slices.IndexFunc(had, func(old []string) bool { return slices.Contains(old, value) }); at > 0 {
			return h[at-1]
		}
	}
	return nil
}

// byCommand names the command of a receipt, with its signers and its time.
func byCommand(b *fsm.ThresholdReceipt) string {
	return fmt.Sprintf("%s %.12s of %s on %s", b.Command, b.Identity, phrase.List(b.Signers, "and"), words.Time(b.At-b.At%1000))
}

// accountCautions warns of an account that is shared, or that was replaced before.
func (r *reviewer) accountCautions(ctx context.Context) error {
	if err := r.sharedAccounts(ctx); err != nil {
		return err
	}
	ledger, err := client.ReadAll(ctx, r.Node, api.GetAccounts, nil)
	if err != nil {
		return err
	}
	var known []*fsm.SetAccount
	var accounts []string
	for _, b := range bodies[fsm.SetAccount](r) {
		at := slices.IndexFunc(ledger, func(a api.Account) bool {
			return a.Account == "provider/"+b.Principal || a.Account == "payer/"+b.Principal
		})
		if at >= 0 {
			known = append(known, b)
			accounts = append(accounts, ledger[at].Account)
		}
	}
	r.readHistories(ctx, "account", accounts)
	for i, b := range known {
		h, err := r.historyOf(ctx, "account", accounts[i])
		if err != nil {
			return err
		}
		if by := h.replacer("address", []string{b.Address}); by != nil && b.Address != "" {
			r.add(Caution, "this PUTS BACK an earlier account of %s, %s, which was replaced by %s. %s", b.Principal, quoted.Text(b.Address), byCommand(by), oldSheet)
		}
	}
	return nil
}

// revertedAgreements warns of a ceiling, lines or a document that an amendment has replaced.
func (r *reviewer) revertedAgreements(ctx context.Context) error {
	// Up to version 2, an agreement has no amendment to undo.
	amended := slices.DeleteFunc(bodies[fsm.SetAgreement](r), func(b *fsm.SetAgreement) bool { return b.Version <= 2 })
	names := words.Each(amended, func(b *fsm.SetAgreement) string { return b.Payer + "/" + b.Provider })
	r.readHistories(ctx, "agreement", names)
	for i, b := range amended {
		name := names[i]
		h, err := r.historyOf(ctx, "agreement", name)
		if err != nil {
			return err
		}
		for _, term := range [][2]string{{"ceiling", "an earlier ceiling"}, {"line", "earlier prices and dates"}, {"document", "an earlier document"}} {
			if by := h.replacer(term[0], valuesOf(b.Facts(), term[0])); by != nil {
				r.add(Caution, "this PUTS BACK %s of %s, replaced by %s. %s", term[1], name, byCommand(by), oldSheet)
			}
		}
	}
	return nil
}

// revertedMeters warns of changes to meters that an earlier command has changed or exchanged. Receipts do not have the terms of
// meters, so the signer must compare them.
func (r *reviewer) revertedMeters(ctx context.Context, k MeterComparison, list []fsm.MeterChange) error {
	var changed []string
	for _, ch := range list {
		m, known := k.meters[ch.Meter]
		if !known {
			continue
		}
		ch = WithoutEqual(ch, m)
		if ch.Start != nil && m.Fresh && m.RebasedAt > m.CountsFrom {
			r.add(Caution, "meter %s has had another register since %s, and this PUTS BACK a start. %s", m.Meter, words.Time(m.RebasedAt), oldSheet)
		}
		if m.Until == 0 {
			ch.Until = nil // a first retirement undoes nothing
		}
		if ch != (fsm.MeterChange{Meter: ch.Meter}) {
			changed = append(changed, ch.Meter)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	h, err := r.historyOf(ctx, "command", r.list[0].Name())
	if err != nil {
		return err
	}
	if amended, by := h.amended(changed); len(amended) > 0 {
		r.add(Caution, "this may PUT BACK earlier terms of %s. Meter %s was last changed by %s. %s",
			phrase.Count(uint64(len(amended)), "meter"), amended[0], byCommand(by), oldSheet)
	}
	return nil
}

// amended returns those meters that more than one command names, and the newest command of the first.
func (h history) amended(meters []string) (amended []string, by *fsm.ThresholdReceipt) {
	named := map[string]history{}
	for _, b := range h {
		for _, id := range valuesOf(b.Facts, "meter") {
			named[id] = append(named[id], b)
		}
	}
	for _, id := range meters {
		if len(named[id]) > 1 {
			amended = append(amended, id)
		}
	}
	if len(amended) == 0 {
		return nil, nil
	}
	return amended, named[amended[0]][0]
}
