package explorer

import (
	"fmt"
	"html/template"
	"maps"
	"net/url"
	"reflect"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Link returns the address of another page.
func (f frame) Link(path string) string { return f.prefix + path }

// nextPage returns the address of a list from a cursor on, or "" without one. The cursor is a parameter beside the others.
func (f frame) nextPage(path, parameter, cursor string, others url.Values) string {
	if cursor == "" {
		return ""
	}
	query := url.Values{parameter: {cursor}}
	maps.Copy(query, others)
	return f.Link(path + "?" + query.Encode())
}

// Amount writes minor units with the symbol of the money.
func (f frame) Amount(minor string) string { return f.money.Amount(minor) }

// Now is the time at which the page was made, for the template.
func (f frame) Now() template.HTML { return f.Time(f.now.UnixMilli()) }

// Time writes unix milliseconds in UTC. The script changes it to the reader's zone.
func (f frame) Time(ms int64) template.HTML {
	if ms == 0 {
		return ""
	}
	at := time.UnixMilli(ms).UTC()
	return template.HTML(`<time datetime="` + at.Format("2006-01-02T15:04:05Z") + `">` + at.Format("2 Jan 2006, 15:04 UTC") + `</time>`) //nolint:gosec // only digits and names of months
}

// Symbol is written behind amounts, and Decimals are the digits behind their point.
func (f frame) Symbol() string { return f.money.Symbol }

// Decimals returns the digits behind the point.
func (f frame) Decimals() uint8 { return f.money.Decimals }

// Count writes a number with its noun: "1 node", "3 nodes".
func (f frame) Count(n any, noun string) string {
	v := reflect.ValueOf(n)
	if v.CanUint() {
		return phrase.Count(v.Uint(), noun)
	}
	return phrase.Count(uint64(max(v.Int(), 0)), noun)
}

// Number writes a number with separators.
func (f frame) Number(n api.Uint64) string { return phrase.Number(uint64(n)) }

// Command writes a command with values, each as one word for a shell.
func (f frame) Command(format string, values ...string) *suggestion {
	quoted := make([]any, len(values))
	for i, value := range values {
		quoted[i] = phrase.Quote(value)
	}
	out := f.offer(fmt.Sprintf(format, quoted...))
	out.Lines = f.lines(out.Text)
	return out
}

// lines completes a command for the reader and splits it at its flags, so that lines break between them.
func (f frame) lines(text string) []string {
	if f.complete != nil {
		text = f.complete(text)
	}
	parts := strings.Split(text, " --")
	for i := range parts[1:] {
		parts[i+1] = "--" + parts[i+1]
	}
	return parts
}

// objectPages are the kinds of objects that have pages of their own.
var objectPages = map[string]string{
	api.KindDisbursement: "/payments/", api.KindProvider: "/providers/", api.KindPayer: "/payers/", api.KindReceipt: "/journal/", api.KindMeter: "/meters/",
	api.KindWithdrawal: "/transfers/", api.KindDispute: "/disputes/", oracle.KindMarket: "/markets/", api.KindAgreement: "/agreements/",
	api.KindSettlement: "/settlements/",
}

// object returns the page of an object that answers name, such as node-a, energy/17 or disbursement/ID.
func (f frame) object(kind, name string) string {
	page := objectPages[kind]
	if page == "" {
		return f.Link("/find?q=" + template.URLQueryEscaper(kind+"/"+name))
	}
	return f.Link(page + name)
}

// Account returns the page of the owner of a ledger account, or "" if the reader may open none.
func (f frame) Account(id string) string {
	kind, name, _ := strings.Cut(id, "/")
	name, _, _ = strings.Cut(name, "/")
	switch kind {
	case api.KindProvider, api.KindPayer:
		return f.Party(kind, name).Link
	case "treasury":
		if f.Reader.Everything || f.Reader.Treasury {
			return f.Link("/treasury")
		}
	}
	return ""
}
