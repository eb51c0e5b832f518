//go:build system

package payments

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/xml"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// cents is an amount of euros, below zero if it leaves the account.
type cents int

func (c cents) abs() cents { return max(c, -c) }

func (c cents) String() string {
	sign := ""
	if c < 0 {
		sign = "-"
	}
	return fmt.Sprintf("%s%d.%02d", sign, c.abs()/100, c.abs()%100)
}

// centsIn reads an amount with two decimals. An empty cell is zero.
func centsIn(text string) cents {
	n, err := strconv.Atoi(strings.Replace(cmp.Or(text, "0"), ".", "", 1))
	if err != nil {
		panic(err)
	}
	return cents(n)
}

// ibanOf returns an invented account with valid check digits.
func ibanOf(number int) string {
	account := fmt.Sprintf("99999%011d", number)
	n, _ := new(big.Int).SetString(account+"102900", 10)
	return fmt.Sprintf("AT%02d%s", 98-n.Mod(n, big.NewInt(97)).Int64(), account)
}

// A payment is money that moves between the account and one other party.
type payment struct {
	amount           cents
	name, iban, text string
	order            string   // the reference of the one who pays (EndToEndId)
	returns          *payment // the transfer that it brings back, or nil
	cameBack         bool
}

// An entry is a line of the account. A file that is booked as one sum has several payments.
type entry struct {
	day       time.Time
	reference string
	file      string
	payments  []*payment
}

func (e *entry) amount() (sum cents) {
	for _, p := range e.payments {
		sum += p.amount
	}
	return sum
}

// A bank has one account. Of the product it knows only pain.001 and the list. It executes a file as often as it gets it.
type bank struct {
	iban    string
	today   time.Time
	entries []*entry
}

func (b *bank) book(payments ...*payment) *entry {
	e := &entry{day: b.today, reference: fmt.Sprintf("B%s%05d", b.today.Format("060102"), len(b.entries)+1), payments: payments}
	b.entries = append(b.entries, e)
	return e
}

// balanceAfter returns the balance after the first n entries.
func (b *bank) balanceAfter(n int) (balance cents) {
	for _, e := range b.entries[:n] {
		balance += e.amount()
	}
	return balance
}

// before returns the number of entries before a day.
func (b *bank) before(day time.Time) int {
	n, _ := slices.BinarySearchFunc(b.entries, day, func(e *entry, day time.Time) int { return e.day.Compare(day) })
	return n
}

// execute books transfers. Their order does not depend on the random IDs by which a file may be sorted.
func (b *bank) execute(file string, transfers []*payment, asSum bool) {
	slices.SortStableFunc(transfers, func(p, q *payment) int { return strings.Compare(invoiceIn(p.text), invoiceIn(q.text)) })
	if asSum {
		b.book(transfers...).file = file
		return
	}
	for _, p := range transfers {
		b.book(p).file = file
	}
}

// giveBack books the return of a transfer, less a charge.
func (b *bank) giveBack(p *payment, charge cents) {
	p.cameBack = true
	b.book(&payment{amount: -p.amount - charge, name: p.name, iban: p.iban, text: "RETURN " + p.text, order: p.order, returns: p})
}

var invoiceNumber = regexp.MustCompile(`RE-\d+`)

func invoiceIn(text string) string { return invoiceNumber.FindString(text) }

// paidFor returns the transfers that name an invoice, and have not come back.
func (b *bank) paidFor(number string) (list []*payment) {
	for _, e := range b.entries {
		for _, p := range e.payments {
			if p.amount < 0 && !p.cameBack && invoiceIn(p.text) == number {
				list = append(list, p)
			}
		}
	}
	return list
}

// readSEPA returns the ID and the transfers of a pain.001.
func readSEPA(file []byte) (id string, transfers []*payment, err error) {
	var document struct {
		ID        string `xml:"CstmrCdtTrfInitn>GrpHdr>MsgId"`
		Transfers []struct {
			Order  string `xml:"PmtId>EndToEndId"`
			Amount string `xml:"Amt>InstdAmt"`
			Name   string `xml:"Cdtr>Nm"`
			IBAN   string `xml:"CdtrAcct>Id>IBAN"`
			Text   string `xml:"RmtInf>Ustrd"`
		} `xml:"CstmrCdtTrfInitn>PmtInf>CdtTrfTxInf"`
	}
	err = xml.Unmarshal(file, &document)
	for _, t := range document.Transfers {
		transfers = append(transfers, &payment{amount: -centsIn(t.Amount), name: t.Name, iban: t.IBAN, text: t.Text, order: t.Order})
	}
	return document.ID, transfers, err
}

// readList returns the transfers that a person types from a list, each with its reference before its text.
func readList(file []byte) (transfers []*payment, err error) {
	rows, err := readTable(file)
	for _, row := range rows {
		name, _, _ := strings.Cut(row["Pay to"], ",")
		text := row["Reference"] + " " + strings.TrimPrefix(row["Text"], row["Reference"]+" ")
		transfers = append(transfers, &payment{amount: -centsIn(row["Amount"]), name: name, iban: row["IBAN"], text: text})
	}
	return transfers, err
}

// readTable returns the rows of a CSV file, each with its cells by their titles.
func readTable(file []byte) (rows []map[string]string, err error) {
	all, err := csv.NewReader(bytes.NewReader(bytes.TrimPrefix(file, []byte("\ufeff")))).ReadAll()
	for _, cells := range all[min(1, len(all)):] {
		row := map[string]string{}
		for i, title := range all[0] {
			row[title] = cells[i]
		}
		rows = append(rows, row)
	}
	return rows, err
}
