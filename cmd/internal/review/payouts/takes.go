package payouts

import (
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Takes has the takes that the cluster has recorded, by the references of their transfers in [Normal] form.
type Takes map[string]fsm.Take

// Add adds the take of a withdrawal's latest transfer, if it has one.
func (t Takes) Add(w api.Withdrawal) {
	if w.TakenBy != "" {
		t[Normal(w.Reference)] = fsm.Take{By: w.TakenBy, Document: w.Document}
	}
}

// Of returns the take of a reference, or the zero value.
func (t Takes) Of(reference string) fsm.Take { return t[Normal(reference)] }

// Kind returns the name that a take's document has among [Documents].
func Kind(document string) string {
	if bankname.IsList(document) {
		return bankname.AnyList
	}
	return document
}

// TakenFile returns the ID of the SEPA file into which an admin has taken a withdrawal's latest transfer, or "".
func TakenFile(w api.Withdrawal) string {
	if Kind(w.Document) == bankname.AnyList {
		return ""
	}
	return w.Document
}

// File returns the references of the file with a [FileID], or none unless they give that ID. A take has no order, and
// a repeated transfer leaves its take.
func (t Takes) File(id string, recorded []Recorded) (references []string) {
	for _, r := range recorded {
		if t[r.Reference].Document == id {
			references = append(references, r.Reference)
		}
	}
	if FileID(references) != id {
		return nil
	}
	return references
}

// WithTakes returns the documents of one computer together with those that the cluster knows, which count more. A take
// has neither an order nor terms, so the result is not for [Documents.SameFile].
func (d Documents) WithTakes(takes Takes, recorded []Recorded) Documents {
	all, void := Documents{}, takes.voidFiles(recorded)
	maps.Copy(all, d)
	for reference, take := range takes {
		if document := Kind(take.Document); document != d.Of(reference) && !void[document] {
			all[reference] = Written{Document: document}
		}
	}
	return all
}

// voidFiles returns the files of commands that have lost a transfer to another document. No command frees their other
// transfers, so those keep their take.
func (t Takes) voidFiles(recorded []Recorded) map[string]bool {
	void := map[string]bool{}
	for _, r := range recorded {
		if take := t[r.Reference]; take.By != "" && take.Document != r.File && !r.IsManual() {
			void[r.File] = true
		}
	}
	return void
}

// A Handover is the transfers of one take_transfers.
type Handover struct {
	Replaces   *fsm.Take
	References []string
}

// Handovers returns the commands that bring transfers into a take. A command replaces one earlier take, and has at most
// so many references. Their order is the same for all admins, so the first command decides between two who act at once.
func (t Takes) Handovers(list []Transfer, into fsm.Take, most int) (all []Handover) {
	references := words.Each(list, func(one Transfer) string { return one.Withdrawal.Reference })
	references = slices.DeleteFunc(references, func(reference string) bool {
		return t.Of(reference).By == into.By && Kind(t.Of(reference).Document) == Kind(into.Document)
	})
	slices.Sort(references)
	for _, group := range words.GroupBy(references, t.Of) {
		var replaces *fsm.Take
		if take := t.Of(group[0]); take.By != "" {
			replaces = &take
		}
		for part := range slices.Chunk(group, most) {
			all = append(all, Handover{replaces, part})
		}
	}
	return all
}
