package explorer

import (
	"cmp"
	"regexp"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/transport/api"
)

// listOf is the input of a template that several pages share.
type listOf struct {
	Frame frame
	List  any
}

// List passes a list to a shared template.
func (f frame) List(list any) listOf { return listOf{f, list} }

// Navigation lists the entries at the top of each page: those that the reader may open, and the cluster uses.
func (f frame) Navigation() []choice { return f.entries(true) }

// OtherPages lists the entries that the menu leaves out, for the end of each page.
func (f frame) OtherPages() []choice { return f.entries(false) }

func (f frame) entries(used bool) (out []choice) {
	r := f.Reader
	for _, e := range []struct {
		name, path  string
		opens, used bool
	}{
		{"Now", "/", true, true},
		{"Claims", "/claims", f.IsFund(), true},
		{"Agreements", "/agreements", f.IsFund(), true},
		{"Markets", "/markets", r.Everything || r.Principal != "", f.ShowsGateways()},
		{members, "/members", r.Everything || r.Principal != "", true},
		{"Treasury", "/treasury", r.Treasury, f.showsTreasury()},
		{"Journal", "/journal", true, true},
		{"Nodes", "/nodes", true, true},
		{"All forms", ActPath, f.HasButtons(), false},
	} {
		if e.opens && e.used == used {
			out = append(out, choice{Name: e.name, Link: f.Link(e.path)})
		}
	}
	return out
}

// Party names a provider or payer, with a link if the reader may open its page.
func (f frame) Party(kind, name string) choice {
	out := choice{Name: f.Person(name)}
	if f.Reader.Everything || f.Reader.Role == kind && f.Reader.Principal == name {
		out.Link = f.object(kind, name)
	}
	return out
}

// Called is Party with the name for people.
func (f frame) Called(kind, id, displayName string) choice {
	out := f.Party(kind, id)
	out.Name = cmp.Or(displayName, f.Person(id))
	return out
}

// runbooks is where people read the project's documentation.
const runbooks = "https://github.com/tallyvault/tallyvault/blob/main/"

// runbook matches a page of the documentation. A node could otherwise name a page of somebody else.
var runbook = regexp.MustCompile(`^runbooks/[a-z0-9-]+\.md(#[a-z0-9-]+)?$`)

// Runbook returns the address of a page of the documentation that a node names.
func (f frame) Runbook(page string) string {
	if !runbook.MatchString(page) {
		return runbooks + "runbooks"
	}
	return runbooks + page
}

// Bytes writes a size.
func (f frame) Bytes(n api.Uint64) string { return phrase.Bytes(uint64(n)) }

// Clock says how far a clock is from that of the committee.
func (f frame) Clock(ms int64) string {
	switch {
	case ms >= 1000:
		return span.Rounded(ms) + " ahead"
	case ms <= -1000:
		return span.Rounded(-ms) + " behind"
	}
	return "right"
}

// Share writes parts per million.
func (f frame) Share(ppm uint32) string { return phrase.Percent(uint64(ppm)) }

// Duration writes milliseconds in words.
func (f frame) Duration(ms int64) string { return span.Exact(ms) }

// InTime writes the share of readings on which an oracle voted in time.
func (f frame) InTime(r *api.MarketRecord) string {
	all := r.InTime + r.Late + r.Outvoted + r.Silent
	if all == 0 {
		return "no reading yet"
	}
	return phrase.Decimal(uint64(r.InTime)*1000/uint64(all), 1) + " %"
}

// Blocks writes a number of heights as the time that they take.
func (f frame) Blocks(n api.Uint64) string {
	if f.blockMs == 0 {
		return phrase.Count(uint64(n), "block")
	}
	return span.Exact(int64(n) * f.blockMs)
}
