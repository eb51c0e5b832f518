package lineplan

import (
	"slices"
	"strings"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/treasury"
)

func (g *group) freeEntries() []*entry {
	return slices.DeleteFunc(slices.Clone(g.entries), func(e *entry) bool { return e.stored != nil })
}

func (g *group) free(lines []*treasury.Line) []*treasury.Line {
	return slices.DeleteFunc(slices.Clone(lines), func(n *treasury.Line) bool { return g.paired[n] })
}

// pair gives each entry without a line the first free one that fits.
func (g *group) pair(lines []*treasury.Line, fits func(*entry, *treasury.Line) bool) {
	for _, e := range g.freeEntries() {
		for len(lines) > 0 && g.paired[lines[0]] { // so a file in the stored order takes linear time
			lines = lines[1:]
		}
		if at := slices.IndexFunc(lines, func(n *treasury.Line) bool { return !g.paired[n] && fits(e, n) }); at >= 0 {
			e.stored, g.paired[lines[at]] = lines[at], true
		}
	}
}

// pairAll pairs some lines that the file has, those with the best evidence first.
func (g *group) pairAll(lines []*treasury.Line) {
	g.pair(lines, (*entry).isCopyOf)
	g.pair(lines, (*entry).hasReferenceOf)
	g.pair(lines, func(e *entry, n *treasury.Line) bool { return e.hasBalanceOf(n) && e.isInOrderWith(n) && !wasUnsure(n) })
	g.pair(lines, (*entry).hasID)
	for before := -1; len(g.paired) > before; {
		before = len(g.paired)
		named := g.namedBy(g.free(lines))
		g.pair(lines, func(e *entry, n *treasury.Line) bool { return named[n] != "" && named[n] == e.line.Evidence.Text })
	}
	g.pairInOrder(g.free(lines))
}

// pairPlaces pairs as many lines as have their places in the file. A table may have exchanged the places of equal
// lines, so the file may have others than these. Only the bank's references then show which.
func (g *group) pairPlaces(inside []*treasury.Line) {
	isOfTable := func(n *treasury.Line) bool { return bankstatement.IsTable(n.Evidence.Format) }
	if len(inside) == len(g.live) || !slices.ContainsFunc(g.live, isOfTable) {
		g.pairAll(inside)
		return
	}
	missing := func() int { return len(inside) - len(g.live) + len(g.free(g.live)) }
	g.pair(g.live, func(e *entry, n *treasury.Line) bool { return missing() > 0 && e.hasReferenceOf(n) })
	for _, e := range g.pairInOrder(g.free(inside)[:max(0, missing())]) {
		e.isUnsure = true
	}
}

// pairInOrder pairs lines without evidence, and returns their entries. That counts them right, but if the free entries
// differ, each of them is unsure.
func (g *group) pairInOrder(lines []*treasury.Line) []*entry {
	if len(lines) == 0 {
		return nil
	}
	free := g.freeEntries()
	g.pair(lines, (*entry).hasBalanceOf)
	g.pair(lines, func(*entry, *treasury.Line) bool { return true })
	texts := slices.Compact(slices.Sorted(slices.Values(words.Each(free, func(e *entry) string { return e.line.Evidence.Text }))))
	oneOf := plain("one of: "+strings.Join(texts, " or "), textBytes)
	for _, e := range free {
		if e.isUnsure = len(texts) > 1; e.isUnsure && e.stored == nil {
			e.line.Evidence.ID, e.line.Evidence.Text = "", oneOf
		}
	}
	return slices.DeleteFunc(free, func(e *entry) bool { return e.stored == nil })
}

// wasUnsure reports whether a line was recorded as one of several entries.
func wasUnsure(n *treasury.Line) bool { return n.Evidence.ID == "" }

// passBalances gives a new entry the balance of a paired one, if that one's line has its own. The two have changed
// places, and the stored balances must still follow each other.
func (g *group) passBalances() {
	paired := map[string]*entry{} // by the balances of their lines
	for _, e := range g.entries {
		if e.stored != nil && !e.lacksBalance(e.stored) && !e.hasBalanceOf(e.stored) {
			paired[e.stored.Evidence.Balance] = e
		}
	}
	for _, e := range g.freeEntries() {
		for balance := &e.line.Evidence.Balance; paired[*balance] != nil; {
			other := paired[*balance]
			delete(paired, *balance)
			*balance = other.line.Evidence.Balance
		}
	}
}

// namedBy returns for each line the text of the free entries with which it has the most words in common, if only one
// text has that many. The words of a line are in its text and its bookings.
func (g *group) namedBy(lines []*treasury.Line) map[*treasury.Line]string {
	textsWith := map[string][]string{}
	for _, alike := range words.GroupBy(g.freeEntries(), func(e *entry) string { return e.line.Evidence.Text }) {
		for _, word := range wordsIn(alike[0].line.Evidence.Text) {
			textsWith[word] = append(textsWith[word], alike[0].line.Evidence.Text)
		}
	}
	named := map[*treasury.Line]string{}
	for _, n := range lines {
		own := n.Evidence.Text
		if wasUnsure(n) {
			own = ""
		}
		for _, k := range n.Bookings {
			own += " " + k.Reference + " " + string(k.Account)
		}
		shared, most := map[string]int{}, 0
		for _, word := range wordsIn(own) {
			for _, text := range textsWith[word] {
				if shared[text]++; shared[text] > most {
					most, named[n] = shared[text], text
				} else if shared[text] == most {
					named[n] = ""
				}
			}
		}
	}
	return named
}

// wordsIn returns the different words of a text. A reference or an account is one word.
func wordsIn(text string) []string {
	list := strings.FieldsFunc(strings.ToLower(text), func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("-/", c)
	})
	const shortest = 4
	return slices.Compact(slices.Sorted(slices.Values(slices.DeleteFunc(list, func(word string) bool { return len(word) < shortest }))))
}

func (e *entry) lacksBalance(n *treasury.Line) bool {
	return e.line.Evidence.Balance == "" || n.Evidence.Balance == ""
}

func (e *entry) hasBalanceOf(n *treasury.Line) bool {
	return !e.lacksBalance(n) && e.line.Evidence.Balance == n.Evidence.Balance
}

// isCopyOf reports whether an entry has the ID of a line, and no other balance.
func (e *entry) isCopyOf(n *treasury.Line) bool {
	return (e.hasBalanceOf(n) || e.lacksBalance(n)) && e.hasID(n)
}

// isInOrderWith reports whether an entry and a line are from files in the order of booking. A table may be sorted otherwise.
func (e *entry) isInOrderWith(n *treasury.Line) bool {
	return !bankstatement.IsTable(e.line.Evidence.Format) && !bankstatement.IsTable(n.Evidence.Format)
}

// hasID reports whether an entry has the reference of a line, or is the same row of a table.
func (e *entry) hasID(n *treasury.Line) bool {
	if n.Evidence.ID == e.line.Evidence.ID || e.hasReferenceOf(n) {
		return true
	}
	row, isRow := bankstatement.ParseIdentity(n.Evidence.ID)
	return isRow && n.Evidence.Format == e.line.Evidence.Format && row.Compare(e.parts[0].Identity()) == bankstatement.Same
}

// hasReferenceOf reports whether an entry and a line share a reference of the bank.
func (e *entry) hasReferenceOf(n *treasury.Line) bool {
	m, id := e.parts[0], n.Evidence.ID
	if row, isRow := bankstatement.ParseIdentity(id); isRow {
		return row.HasReferenceOf(m)
	}
	return id != "" && (slices.Contains(e.references(), id) || slices.Contains(m.Texts, id))
}

// isOtherPayment reports whether one kind of file tells an entry from a line: by the cells of their rows, or by
// their IDs in files with balances.
func (e *entry) isOtherPayment(n *treasury.Line) bool {
	row, isRow := bankstatement.ParseIdentity(n.Evidence.ID)
	if isRow && row.Compare(e.parts[0].Identity()) == bankstatement.Different {
		return true
	}
	isComparable := !wasUnsure(n) && isRow == (len(e.references()) == 0) // a file may lack the references that another has
	return isComparable && n.Evidence.Format == e.line.Evidence.Format && !e.hasID(n) && !e.lacksBalance(n)
}
