package explorer

import (
	"net/http"
	"net/url"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

type journalView struct {
	Frame    frame
	Kinds    string // the chosen filter
	Receipts []api.ListedReceipt
	Searched string // the entry down to which the page has searched, or "" for all
	Next     string // address of the next page
}

// journalFilters are the groups of receipts that a reader can choose from.
var journalFilters = []filter{
	{"Everything", ""},
	{"Earnings", "settlement,release,fine"},
	{"Payments", "disbursement,withdrawal,pause"},
	{"Readings that earned nothing", "reading"},
	{"Decisions of the admins", "threshold,policy"},
	{"Disputes", "dispute,evidence"},
	{"Cuts, delays, debts and the bank", fsm.KindNotice},
}

func journalPage(v *visit) any {
	query := v.request.URL.Query()
	out := journalView{Frame: v.frame("Journal", "Journal"), Kinds: query.Get("kind")}
	out.Receipts, out.Searched = v.receipts(out.Kinds, query.Get("before"), 50)
	out.Next = out.Frame.nextPage("/journal", "before", out.Searched, url.Values{"kind": {out.Kinds}})
	return out
}

// Filters lists the choices of the page.
func (j journalView) Filters() []choice {
	return j.Frame.filters("/journal", "kind", j.Kinds, journalFilters)
}

// searches is the number of reads for receipts that are rare. Each examines some thousand entries.
const searches = 6

// receipts reads a page of receipts, the newest first. It can be empty although there are older ones.
func (v *visit) receipts(kinds, before string, limit int) (list []api.ListedReceipt, next string) {
	reads := 0
	for next = before; ; {
		page, err := try(v, api.GetReceiptList, stale("kind", kinds, "before", next, "limit", decimalText(limit)))
		if kinds != fsm.KindNotice || !refusedWith(err, http.StatusNotFound) { // an older release has no notices
			v.fail(err)
		}
		reads++
		if list, next = page.All(), page.Next; len(list) > 0 || next == "" || reads == searches {
			return list, next
		}
	}
}

// Related returns the objects that the receipt is about, with their pages.
func (r receiptView) Related() []choice { return r.Frame.links(r.Why.Related) }

type checkView struct{ Frame frame }

// checkPage checks receipt files in the browser.
func checkPage(v *visit) any { return checkView{Frame: v.frame("Journal", "Check a receipt")} }

// proof serves the proof file of a receipt.
func (p *Pages) proof(w http.ResponseWriter, r *http.Request) {
	v := p.visit(r)
	p.send(w, v, "text/plain; charset=utf-8", read(v, api.GetReceiptProof.Of(r.PathValue("leaf")), nil))
}
