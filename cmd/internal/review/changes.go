package review

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/brief"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// object is something that a command replaces. The receipts of its changes have all of these facts.
type object []fsm.Field

func named(fact, value string) []object { return []object{{{Name: fact, Value: value}}} }

// theOnlyObject is for commands that replace the one object of their kind.
func theOnlyObject(any) []object { return []object{nil} }

func objectsOfAccount(b *fsm.SetAccount) []object {
	return append(named("account", "provider/"+b.Principal), named("account", "payer/"+b.Principal)...)
}

func objectsOfWeight(b *fsm.SetOracleWeight) []object {
	return []object{{{Name: "market", Value: b.OracleWeight.Market}, {Name: "oracle", Value: b.Oracle}}}
}

func objectsOfMeters(b *fsm.SetMeters) (list []object) {
	for _, m := range b.Meters {
		list = append(list, named("meter", m.Meter)...)
	}
	return list
}

// keyOf names the object of a payload that replaces only one.
func (r *reviewer) keyOf(body any) string { return fmt.Sprint(r.row.replaces(body)[0]) }

// replaces reports whether one of the commands replaces the object that has these facts.
func (r *reviewer) replaces(facts []fsm.Field) bool {
	return slices.ContainsFunc(r.list, func(one *fsm.Command) bool {
		return slices.ContainsFunc(r.row.replaces(one.Body()), func(o object) bool {
			return !slices.ContainsFunc(o, func(f fsm.Field) bool { return !slices.Contains(facts, f) })
		})
	})
}

// changes describes the values that the commands replace, and later changes that they would undo.
func (r *reviewer) changes(ctx context.Context) string {
	if r.row.replaces == nil {
		return ""
	}
	if r.Node == nil {
		return fmt.Sprintf("  NOT COMPARED with the values in force, because %v. It may undo a later change: check all values yourself.\n", r.unasked)
	}
	table, tableErr := r.table(ctx)
	since, sinceErr := r.changedSince(ctx)
	if err := errors.Join(tableErr, sinceErr); err != nil {
		since += "  NOT COMPARED in full with the values in force, so check them yourself: " + words.Reason(err) + "\n"
	}
	return table + since
}

// table lists the values before and after. It leaves out a new agreement, and the new objects of a batch: the
// description has all of their values.
func (r *reviewer) table(ctx context.Context) (string, error) {
	if r.row.inForce == nil {
		return "", nil
	}
	all, err := r.row.inForce(r, ctx)
	if err != nil {
		return "", err
	}
	before := map[string]any{}
	for _, body := range all {
		before[r.keyOf(body)] = body
	}
	table, known := [][]string{{"  changes", "before", "after"}}, false
	for _, one := range r.list {
		old := r.Words.Values(before[r.keyOf(one.Body())])
		if len(old) == 0 && (len(r.list) > 1 || one.Type == fsm.TypeSetAgreement) {
			continue
		}
		known = true
		if text := changedAccount(before[r.keyOf(one.Body())], one.Body()); text != "" && r.OnScreen {
			r.remark("CAUTION: %s", text)
		}
		next := r.Words.Values(one.Body())
		if _, isStated := r.stated[one.Body()]; !isStated && len(old) > 0 && len(next) > 0 {
			r.stated[one.Body()] = brief.Changes{List: words.Each(words.Changes(old, next), statedChange)}
		}
		for _, row := range words.Changes(old, next) {
			if b, is := one.Body().(*fsm.SetAgreement); is && len(r.list) > 1 {
				row[0] = b.Payer + "/" + b.Provider + ": " + row[0]
			}
			table = append(table, append([]string{"    " + row[0]}, row[1:]...))
		}
	}
	switch {
	case !known:
		return "", nil
	case len(table) == 1:
		return "  This changes nothing: these values are in force already.\n", nil
	case r.OnScreen:
		r.reported = append(r.reported, screen.Section{Facts: words.Each(table[1:], changeOf)})
		return "", nil
	}
	return words.Columns(table), nil
}

// changeOf converts a name with its values before and after.
func changeOf(row []string) screen.Fact {
	return screen.Fact{Label: strings.TrimSpace(row[0]), Before: quoted.Readable(row[1]), Value: quoted.Readable(row[2])}
}

// statedChange converts such a row for a headline.
func statedChange(row []string) brief.Change {
	f := changeOf(row)
	return brief.Change{Verb: "Change", Subject: f.Label, Before: f.Before, After: f.Value}
}

// changeLine writes such a row for a screen. A table would be too wide for the column of a page.
func changeLine(row []string) string { return changeOf(row).String() + "\n" }

// changedSince warns of each change of the objects that took effect after the commands were issued.
func (r *reviewer) changedSince(ctx context.Context) (text string, err error) {
	if r.admins.Threshold == 0 {
		return "  The release of this node cannot tell whether the object has changed since the command was issued.\n", nil
	}
	names, issued := []string{r.list[0].Name()}, r.list[0].ThresholdHeader().IssuedAt
	if r.list[0].Type == fsm.TypeSetMarket {
		names = append(names, fsm.TypeRollbackMarket.String())
	}
	for _, name := range names {
		page, err := client.Read(ctx, r.Node, api.GetReceiptList, url.Values{"kind": {fsm.KindThreshold}, "about": {"command " + name}, "limit": {"200"}})
		if err != nil {
			return text, err
		}
		later := slices.DeleteFunc(page.Receipts, func(l api.ListedReceipt) bool { return l.At < issued })
		receipts, err := r.readThresholdReceipts(ctx, later)
		if err != nil {
			return text, err
		}
		for _, b := range receipts {
			if b.Command == name && r.replaces(b.Facts) {
				text += fmt.Sprintf("  CAUTION: CHANGED SINCE this command was issued, by %s. This command may undo that.\n", byCommand(b))
			}
		}
		if len(later) == 200 {
			return text, fmt.Errorf("more than 200 commands %s took effect since this one was issued", name)
		}
	}
	return text, nil
}

// delay describes the wait of the commands, and names the waiting ones that they replace.
func (r *reviewer) delay() string {
	if !r.list[0].IsDelayed() || slices.ContainsFunc(r.admins.Waiting, func(w api.WaitingCommand) bool { return w.ID == r.list[0].Identity().String() }) {
		return ""
	}
	var b strings.Builder
	if r.admins.DelayEpochs > 0 {
		fmt.Fprintf(&b, "  After the last signature it waits for %s. Any admin can veto it meanwhile.\n", r.Words.Count(uint64(r.admins.DelayEpochs), "epoch"))
	}
	for _, old := range Waiting(r.admins) {
		if old.Type == r.list[0].Type && r.row.replaces != nil && slices.ContainsFunc(r.row.replaces(old.Body()), func(o object) bool { return r.replaces(o) }) {
			fmt.Fprintf(&b, "  CAUTION: it replaces the waiting command %.12s, which then never takes effect: tallyvault command show %.12[1]s\n", old.Identity())
		}
	}
	return b.String()
}
