//go:build system

package payments

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A layout is a way in which the bank writes statements.
type layout struct {
	name                 string
	write                func(download) string
	balances, references bool
	parts                bool                  // it shows the payments of a sum
	order                func(a, b *entry) int // within a day, or nil for that of the booking
}

var (
	camt      = layout{name: "camt.053", write: writeCamt, balances: true, references: true, parts: true}
	mt940     = layout{name: "MT940", write: writeMT940, balances: true, references: true}
	bareTable = layout{name: "CSV", write: writeTable}

	layouts = []layout{
		camt, mt940, bareTable,
		{name: "camt.053 without the parts of sums", write: writeCamt, balances: true, references: true},
		{name: "MT940 without references", write: writeMT940, balances: true},
		{name: "CSV with balances", write: writeTable, balances: true},
		{name: "CSV with references", write: writeTable, references: true},
		{name: "CSV with balances, by amount", write: writeTable, balances: true, order: byAmount},
		{name: "CSV with balances and references, by name", write: writeTable, balances: true, references: true, order: byName},
	}
)

func byAmount(a, b *entry) int { return cmp.Compare(b.amount(), a.amount()) }

func byName(a, b *entry) int { return strings.Compare(a.shown().name, b.shown().name) }

// A download is a statement with some entries that follow each other.
type download struct {
	layout
	iban        string
	entries     []*entry
	from, until time.Time
	opening     cents
	closing     cents
}

// download returns the statement that has the entries from one position to that before another.
func (b *bank) download(l layout, from, to int) download {
	d := download{
		layout: l, iban: b.iban, entries: slices.Clone(b.entries[from:to]), from: b.entries[from].day, until: b.entries[to-1].day,
		opening: b.balanceAfter(from), closing: b.balanceAfter(to),
	}
	if l.order != nil {
		slices.SortStableFunc(d.entries, func(x, y *entry) int { return cmp.Or(x.day.Compare(y.day), l.order(x, y)) })
	}
	return d
}

// downloadMonth returns the statement of the month that begins on a day.
func (b *bank) downloadMonth(l layout, first time.Time) download {
	d := b.download(l, b.before(first), b.before(first.AddDate(0, 1, 0)))
	d.from, d.until = first, first.AddDate(0, 1, -1)
	return d
}

// shown returns an entry as one payment. The text of a hand payment without a name stays with the bank.
func (e *entry) shown() payment {
	p := *e.payments[0]
	switch {
	case len(e.payments) > 1:
		return payment{amount: e.amount(), text: "SEPA batch " + e.file}
	case p.name == "" && p.iban != "":
		return payment{amount: p.amount, text: "Online transfer"}
	}
	return p
}

func camtAmount(c cents) string {
	direction := "CRDT"
	if c < 0 {
		direction = "DBIT"
	}
	return fmt.Sprintf(`<Amt Ccy="EUR">%s</Amt><CdtDbtInd>%s</CdtDbtInd>`, c.abs(), direction)
}

func writeCamt(d download) string {
	var b strings.Builder
	fmt.Fprintf(&b, `<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><GrpHdr><MsgId>S</MsgId></GrpHdr>
<Stmt><Id>S</Id><Acct><Id><IBAN>%s</IBAN></Id><Ccy>EUR</Ccy></Acct>`, d.iban)
	const balance = "\n<Bal><Tp><CdOrPrtry><Cd>%s</Cd></CdOrPrtry></Tp>%s<Dt><Dt>%s</Dt></Dt></Bal>"
	fmt.Fprintf(&b, balance, "OPBD", camtAmount(d.opening), d.from.Format(time.DateOnly))
	fmt.Fprintf(&b, balance, "CLBD", camtAmount(d.closing), d.until.Format(time.DateOnly))
	for _, e := range d.entries {
		fmt.Fprintf(&b, "\n<Ntry>%s<Sts><Cd>BOOK</Cd></Sts><BookgDt><Dt>%s</Dt></BookgDt><AcctSvcrRef>%s</AcctSvcrRef><BkTxCd/><NtryDtls>",
			camtAmount(e.amount()), e.day.Format(time.DateOnly), e.reference)
		if len(e.payments) == 1 {
			b.WriteString(camtPayment(e.shown()))
		} else {
			fmt.Fprintf(&b, "<Btch><MsgId>%s</MsgId><PmtInfId>%[1]s</PmtInfId><NbOfTxs>%d</NbOfTxs></Btch>", e.file, len(e.payments))
		}
		for _, p := range e.payments {
			if d.parts && len(e.payments) > 1 {
				b.WriteString(camtPayment(*p))
			}
		}
		b.WriteString("</NtryDtls></Ntry>")
	}
	return b.String() + "\n</Stmt></BkToCstmrStmt></Document>\n"
}

func camtPayment(p payment) string {
	side, party, reason := "Dbtr", "", ""
	if p.amount < 0 || p.returns != nil {
		side = "Cdtr"
	}
	if p.name != "" {
		party = fmt.Sprintf("<RltdPties><%s><Pty><Nm>%s</Nm></Pty></%[1]s><%[1]sAcct><Id><IBAN>%[3]s</IBAN></Id></%[1]sAcct></RltdPties>", side, p.name, p.iban)
	}
	if p.returns != nil {
		reason = "<RtrInf><Rsn><Cd>AC04</Cd></Rsn></RtrInf>"
	}
	return fmt.Sprintf("<TxDtls><Refs><EndToEndId>%s</EndToEndId></Refs>%s%s<RmtInf><Ustrd>%s</Ustrd></RmtInf>%s</TxDtls>",
		cmp.Or(p.order, "NOTPROVIDED"), camtAmount(p.amount), party, p.text, reason)
}

func swiftAmount(c cents) (direction, digits string) {
	if direction = "C"; c < 0 {
		direction = "D"
	}
	return direction, strings.Replace(c.abs().String(), ".", ",", 1)
}

func writeMT940(d download) string {
	const short = "060102"
	balance := func(tag string, day time.Time, c cents) string {
		direction, digits := swiftAmount(c)
		return tag + direction + day.Format(short) + "EUR" + digits
	}
	lines := []string{":20:S", ":25:" + d.iban, ":28C:1/1", balance(":60F:", d.from, d.opening)}
	for _, e := range d.entries {
		p, kind, reference := e.shown(), "NTRF", ""
		if p.returns != nil {
			kind = "NRTI"
		}
		if d.references {
			reference = "//" + e.reference
		}
		direction, digits := swiftAmount(p.amount)
		lines = append(lines, ":61:"+e.day.Format(short+"0102")+direction+digits+kind+"NONREF"+reference)
		details := ":86:"
		for _, field := range [][2]string{{"EREF", p.order}, {"IBAN", p.iban}, {"NAME", p.name}, {"REMI", p.text}} {
			if field[1] != "" {
				details += "/" + field[0] + "/" + field[1]
			}
		}
		for part := range slices.Chunk([]byte(details), 65) {
			lines = append(lines, string(part))
		}
	}
	return strings.Join(append(lines, balance(":62F:", d.until, d.closing), "-\r\n"), "\r\n")
}

func writeTable(d download) string {
	var rows [][]string
	add := func(reference, balance string, cells ...string) {
		if d.references {
			cells = append(cells, reference)
		}
		if d.balances {
			cells = append(cells, balance)
		}
		rows = append(rows, cells)
	}
	add("Transaction ID", "Balance", "Date", "Name", "IBAN", "Description", "Amount")
	balance := d.opening
	for _, e := range d.entries {
		p := e.shown()
		if balance += p.amount; d.references { // the simple exports lack the order's reference too
			p.text = strings.TrimSpace(p.order + " " + p.text)
		}
		add(e.reference, balance.String(), e.day.Format(time.DateOnly), p.name, p.iban, p.text, p.amount.String())
	}
	var b strings.Builder
	_ = csv.NewWriter(&b).WriteAll(rows) // a builder never fails
	return b.String()
}
