package sepa

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding/charmap"
)

// kindReturn is the code of a transfer that came back, for banks that state no reason.
const kindReturn = "RRTN"

const (
	maxDepth    = 64
	maxBookings = 100_000
)

// Booking is one transaction on a bank account, or the sum of a file of transfers.
type Booking struct {
	Account   string // IBAN of the account
	Date      string // 2026-11-30
	Pending   bool   // not booked yet
	Credit    bool   // money came in
	Amount    string // without sign, with a point; empty if the bank does not state it
	Currency  string
	Reference string // of the one who pays: EndToEndId, or ""
	File      string // the ID of the file of transfers, if the bank repeats it
	BankID    string // the bank's own reference, the same in a statement and a notification, or ""
	Party     string // name of the other side
	Text      string
	Returned  string // reason why a transfer came back
	Sum       bool   // of a whole file, without its transfers
}

// The elements of camt.053 and camt.054. Their names are the same in all versions, apart from some that
// moved one level down: both places are read.
type (
	account struct {
		IBAN string `xml:"Id>IBAN"`
	}
	entry struct {
		Amount   money     `xml:"Amt"`
		Sign     string    `xml:"CdtDbtInd"`
		Reversal string    `xml:"RvslInd"`
		Status   status    `xml:"Sts"`
		Date     string    `xml:"BookgDt>Dt"`
		DateTime string    `xml:"BookgDt>DtTm"`
		BankID   string    `xml:"AcctSvcrRef"`
		Details  []details `xml:"NtryDtls"`
		Text     string    `xml:"AddtlNtryInf"`
		Kind     string    `xml:"BkTxCd>Domn>Fmly>SubFmlyCd"`
	}
	money struct {
		Currency string `xml:"Ccy,attr"`
		Value    string `xml:",chardata"`
	}
	status struct {
		Text string `xml:",chardata"`
		Code string `xml:"Cd"`
	}
	details struct {
		File         string        `xml:"Btch>PmtInfId"`
		Message      string        `xml:"Btch>MsgId"`
		Transactions []transaction `xml:"TxDtls"`
	}
	transaction struct {
		Reference   string   `xml:"Refs>EndToEndId"`
		File        string   `xml:"Refs>PmtInfId"`
		BankID      string   `xml:"Refs>AcctSvcrRef"`
		Amount      money    `xml:"Amt"`
		Older       money    `xml:"AmtDtls>TxAmt>Amt"`
		Sign        string   `xml:"CdtDbtInd"`
		Debtor      string   `xml:"RltdPties>Dbtr>Nm"`
		DebtorNow   string   `xml:"RltdPties>Dbtr>Pty>Nm"`
		Creditor    string   `xml:"RltdPties>Cdtr>Nm"`
		CreditorNow string   `xml:"RltdPties>Cdtr>Pty>Nm"`
		Text        []string `xml:"RmtInf>Ustrd"`
		Invoice     []string `xml:"RmtInf>Strd>CdtrRefInf>Ref"`
		Reason      string   `xml:"RtrInf>Rsn>Cd"`
		OwnReason   string   `xml:"RtrInf>Rsn>Prtry"`
		Explanation []string `xml:"RtrInf>AddtlInf"`
		Kind        string   `xml:"BkTxCd>Domn>Fmly>SubFmlyCd"`
	}
)

// guard passes on the tokens of a text, and refuses what an answer of a bank never has.
type guard struct {
	text  *xml.Decoder
	depth int
	count map[string]int // of the elements that make a transaction
}

// Token implements [xml.TokenReader].
func (g *guard) Token() (xml.Token, error) {
	token, err := g.text.Token()
	switch t := token.(type) {
	case xml.Directive:
		return nil, errors.New("it declares a document type or entities, which no bank does")
	case xml.StartElement:
		if g.depth++; g.depth > maxDepth {
			return nil, fmt.Errorf("its elements are nested more than %d levels deep", maxDepth)
		}
		switch t.Name.Local {
		case "Ntry", "NtryDtls", "TxDtls", "Bal": // counted here, before they take memory
			if g.count[t.Name.Local]++; g.count[t.Name.Local] > maxBookings {
				return nil, fmt.Errorf("it has more than %d transactions", maxBookings)
			}
		}
	case xml.EndElement:
		g.depth--
	}
	return token, err
}

// ReadXML reads one answer.
func ReadXML(input io.Reader) (answer Answer, err error) {
	text := xml.NewDecoder(input)
	text.CharsetReader = func(name string, in io.Reader) (io.Reader, error) {
		if !strings.EqualFold(name, "iso-8859-1") {
			return nil, fmt.Errorf("the encoding %.40q is not supported: save the file as UTF-8", name)
		}
		return charmap.ISO8859_1.NewDecoder().Reader(in), nil
	}
	decoder := xml.NewTokenDecoder(&guard{text: text, count: map[string]int{}})
	known, iban := false, ""
	for {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) && known {
			return answer, nil
		}
		if errors.Is(err, io.EOF) {
			err = errors.New("want a statement (camt.053) or a notification (camt.054)")
		}
		if err != nil {
			return Answer{}, fmt.Errorf("reading the answer of a bank: %w", err)
		}
		start, ok := token.(xml.StartElement)
		if !ok {
			continue
		}
		switch start.Name.Local {
		case "BkToCstmrStmt", "BkToCstmrDbtCdtNtfctn":
			known = true
		case "BkToCstmrAcctRpt":
			return Answer{}, errors.New("it is a report during the day (camt.052), which can still change: take camt.053 or camt.054")
		case "Acct":
			var a account
			err = decoder.DecodeElement(&a, &start)
			iban = a.IBAN
		case "Bal":
			var b balance
			err = decoder.DecodeElement(&b, &start)
			answer.Balances = append(answer.Balances, b.balances()...)
		case "Ntry":
			var e entry
			err = decoder.DecodeElement(&e, &start)
			answer.Bookings = append(answer.Bookings, e.bookings(iban)...)
		}
		if err != nil {
			return Answer{}, fmt.Errorf("reading the answer of a bank: %w", err)
		}
	}
}

// bookings returns the transactions of an entry, or the entry as one.
func (e entry) bookings(iban string) (list []Booking) {
	whole := Booking{
		Account: iban, Date: first(e.Date, e.DateTime), Pending: strings.TrimSpace(e.Status.Text)+e.Status.Code != "BOOK", Credit: e.Sign == "CRDT",
		Amount: strings.TrimSpace(e.Amount.Value), Currency: e.Amount.Currency, BankID: bankID(e.BankID), Text: e.Text,
	}
	whole.Date = whole.Date[:min(len(whole.Date), len("2006-01-02"))]
	if reversed := strings.TrimSpace(e.Reversal); reversed == "true" || reversed == "1" {
		whole.Returned = "the bank took its booking back"
	} else if e.Kind == kindReturn {
		whole.Returned = kindReturn
	}
	count, place := 0, 0
	for _, d := range e.Details {
		count += len(d.Transactions)
	}
	for _, d := range e.Details {
		for _, t := range d.Transactions {
			b := t.booking(whole, count == 1)
			b.File = first(b.File, d.File, d.Message)
			if place++; whole.BankID == "" {
				b.BankID = bankID(t.BankID)
			} else if count > 1 {
				b.BankID = fmt.Sprintf("%s/%d", whole.BankID, place)
			}
			list = append(list, b)
		}
		if len(d.Transactions) == 0 && first(d.File, d.Message) != "" {
			sum := whole
			sum.File, sum.Sum = first(d.File, d.Message), true
			list = append(list, sum)
		}
	}
	if len(list) == 0 {
		return []Booking{whole}
	}
	return list
}

// bankID returns the bank's reference. Some banks write a word instead.
func bankID(text string) string {
	if text = strings.TrimSpace(text); strings.EqualFold(text, "NONREF") || strings.EqualFold(text, "NOTPROVIDED") {
		return ""
	}
	return text
}

// booking returns a transaction of an entry. A single one has the amount of the entry.
func (t transaction) booking(whole Booking, single bool) Booking {
	b := whole
	if t.Sign != "" {
		b.Credit = t.Sign == "CRDT"
	}
	switch {
	case strings.TrimSpace(t.Amount.Value) != "":
		b.Amount, b.Currency = strings.TrimSpace(t.Amount.Value), t.Amount.Currency
	case strings.TrimSpace(t.Older.Value) != "":
		b.Amount, b.Currency = strings.TrimSpace(t.Older.Value), t.Older.Currency
	case !single:
		b.Amount, b.Currency = "", ""
	}
	if b.Reference = strings.TrimSpace(t.Reference); b.Reference == "NOTPROVIDED" {
		b.Reference = ""
	}
	b.File = t.File
	b.Party = first(t.Creditor, t.CreditorNow)
	if b.Credit {
		b.Party = first(t.Debtor, t.DebtorNow)
	}
	b.Text = first(strings.Join(append(t.Text, t.Invoice...), " "), whole.Text)
	b.Returned = first(strings.TrimSpace(strings.Join(append([]string{first(t.Reason, t.OwnReason)}, t.Explanation...), " ")), whole.Returned)
	if b.Returned == "" && t.Kind == kindReturn {
		b.Returned = kindReturn
	}
	return b
}

// first returns the first text that is not empty.
func first(texts ...string) string {
	for _, text := range texts {
		if text = strings.TrimSpace(text); text != "" {
			return text
		}
	}
	return ""
}
