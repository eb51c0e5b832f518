package bankstatement

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// The elements of camt.052, camt.053 and camt.054. Their names are the same in all versions, apart from some that
// moved one level down: both places are read.
type (
	report struct {
		XMLName  xml.Name
		ID       string    `xml:"Id"`
		IBAN     string    `xml:"Acct>Id>IBAN"`
		Number   string    `xml:"Acct>Id>Othr>Id"`
		Balances []balance `xml:"Bal"`
		Entries  []booking `xml:"Ntry"`
	}
	balance struct {
		Kind   string `xml:"Tp>CdOrPrtry>Cd"`
		Amount amount `xml:"Amt"`
		Sign   string `xml:"CdtDbtInd"`
		Date   moment `xml:"Dt"`
	}
	booking struct {
		Amount    amount    `xml:"Amt"`
		Sign      string    `xml:"CdtDbtInd"`
		Reversal  string    `xml:"RvslInd"`
		Status    status    `xml:"Sts"`
		Booked    moment    `xml:"BookgDt"`
		Valued    moment    `xml:"ValDt"`
		Reference string    `xml:"AcctSvcrRef"`
		Details   []details `xml:"NtryDtls"`
		Text      string    `xml:"AddtlNtryInf"`
		Kind      string    `xml:"BkTxCd>Domn>Fmly>SubFmlyCd"`
	}
	amount struct {
		Currency string `xml:"Ccy,attr"`
		Value    string `xml:",chardata"`
	}
	moment struct {
		Day  string `xml:"Dt"`
		Time string `xml:"DtTm"`
	}
	status struct {
		Text string `xml:",chardata"`
		Code string `xml:"Cd"`
		Own  string `xml:"Prtry"`
	}
	details struct {
		File         string        `xml:"Btch>PmtInfId"`
		Message      string        `xml:"Btch>MsgId"`
		Count        string        `xml:"Btch>NbOfTxs"`
		Total        amount        `xml:"Btch>TtlAmt"`
		Transactions []transaction `xml:"TxDtls"`
	}
	transaction struct {
		Order       string   `xml:"Refs>EndToEndId"`
		File        string   `xml:"Refs>PmtInfId"`
		Reference   string   `xml:"Refs>AcctSvcrRef"`
		Amount      amount   `xml:"Amt"`
		Older       amount   `xml:"AmtDtls>TxAmt>Amt"`
		Converted   amount   `xml:"AmtDtls>CntrValAmt>Amt"`
		Ordered     amount   `xml:"AmtDtls>InstdAmt>Amt"`
		Sign        string   `xml:"CdtDbtInd"`
		Debtor      string   `xml:"RltdPties>Dbtr>Nm"`
		DebtorNow   string   `xml:"RltdPties>Dbtr>Pty>Nm"`
		Creditor    string   `xml:"RltdPties>Cdtr>Nm"`
		CreditorNow string   `xml:"RltdPties>Cdtr>Pty>Nm"`
		IBAN        string   `xml:"RltdPties>CdtrAcct>Id>IBAN"`
		Text        []string `xml:"RmtInf>Ustrd"`
		Invoice     []string `xml:"RmtInf>Strd>CdtrRefInf>Ref"`
		Remark      []string `xml:"RmtInf>Strd>AddtlRmtInf"`
		BankText    string   `xml:"AddtlTxInf"`
		Reason      string   `xml:"RtrInf>Rsn>Cd"`
		OwnReason   string   `xml:"RtrInf>Rsn>Prtry"`
		Explanation []string `xml:"RtrInf>AddtlInf"`
		Kind        string   `xml:"BkTxCd>Domn>Fmly>SubFmlyCd"`

		batch bool // it stands for several
	}
)

// returnKinds are the codes of transactions that came back, for banks that state no reason.
var returnKinds = []string{"RRTN", "RPCR", "UPDD", "PRDD", "RCDD", "ARET"}

const maxDepth = 64

// guard passes on the tokens of a text, and refuses what a file of a bank never has.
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
		case "Stmt", "Rpt", "Ntfctn", "Ntry", "NtryDtls", "TxDtls", "Bal", "OrgnlPmtInfAndSts", "TxInfAndSts": // counted here, before they take memory
			if g.count[t.Name.Local]++; g.count[t.Name.Local] > maxBookings {
				return nil, errTooMany
			}
		}
	case xml.EndElement:
		g.depth--
	}
	return token, err
}

// readXML reads a message of ISO 20022.
func readXML(text string, money phrase.Money) (pages []page, err error) {
	plain := xml.NewDecoder(strings.NewReader(text))
	plain.CharsetReader = func(_ string, decoded io.Reader) (io.Reader, error) { return decoded, nil }
	decoder := xml.NewTokenDecoder(&guard{text: plain, count: map[string]int{}})
	for {
		token, err := decoder.Token()
		if start, ok := token.(xml.StartElement); ok {
			switch start.Name.Local {
			case "Stmt", "Rpt", "Ntfctn":
				var r report
				err = decoder.DecodeElement(&r, &start)
				pages = append(pages, r.page(money))
			case "CstmrPmtStsRpt":
				var r statusReport
				err = decoder.DecodeElement(&r, &start)
				pages = append(pages, r.page())
			case "CstmrCdtTrfInitn":
				return nil, errors.New("it is a file of transfers for the bank (pain.001), not the bank's response: " + wanted)
			}
		}
		_, broken := errors.AsType[*xml.SyntaxError](err)
		switch {
		case errors.Is(err, io.EOF) && len(pages) > 0:
			return pages, nil
		case errors.Is(err, io.EOF):
			return nil, errors.New("it is XML, but no statement: " + wanted)
		case broken:
			return nil, fmt.Errorf("it is corrupt or truncated, download it again: %w", err)
		case err != nil:
			return nil, err
		}
	}
}

func (m moment) day() (time.Time, bool) {
	text := first(m.Day, m.Time)
	day, err := time.Parse(time.DateOnly, text[:min(len(text), len(time.DateOnly))])
	return day, err == nil
}

func (r report) page(money phrase.Money) page {
	p := page{kind: r.XMLName.Local, name: fmt.Sprintf("statement %.70q", strings.TrimSpace(r.ID)), account: first(r.IBAN, r.Number)}
	opening, closing := r.ends()
	if b := opening; b != nil {
		p.Opening = p.takeBalance(b.Amount.Value, b.Amount.Currency, first(b.Sign) == "DBIT", money)
		p.from, _ = b.Date.day()
	}
	if b := closing; b != nil {
		p.Closing = p.takeBalance(b.Amount.Value, b.Amount.Currency, first(b.Sign) == "DBIT", money)
		p.until, _ = b.Date.day()
	}
	for i, e := range r.Entries {
		list, err := e.movements(money)
		if err != nil {
			cells := filled(first(e.Booked.Day, e.Booked.Time), e.Amount.Value, e.Amount.Currency, e.Sign)
			for _, t := range e.transactions() {
				cells = filled(append(cells, t.movement(e, Movement{Amount: new(big.Int)}).Texts...)...)
			}
			p.leaveOut(i+1, cells, err)
		}
		p.Movements = append(p.Movements, list...)
	}
	return p
}

// ends returns the booked balances before and after the entries. A page of a long statement has interim ones.
func (r report) ends() (opening, closing *balance) {
	kinds := map[string][]*balance{}
	for i, b := range r.Balances {
		kinds[first(b.Kind)] = append(kinds[first(b.Kind)], &r.Balances[i])
	}
	if list := slices.Concat(kinds["OPBD"], kinds["PRCD"]); len(list) > 0 {
		opening = list[0]
	}
	ending := slices.Concat(kinds["ITBD"], kinds["CLBD"])
	if len(ending) > 0 {
		closing = ending[len(ending)-1]
	}
	if opening == nil && len(ending) > 1 && len(kinds["ITBD"]) > 0 {
		opening = ending[0]
	}
	return opening, closing
}

// transactions returns those of an entry. A batch without them counts as one, and so does an entry without details.
func (e booking) transactions() (list []transaction) {
	for _, d := range e.Details {
		own := d.Transactions
		if len(own) == 0 && first(d.File, d.Message, d.Count) != "" {
			own = []transaction{{Amount: d.Total}}
		}
		for _, t := range own {
			count := strings.TrimLeft(first(d.Count), "0")
			t.File = first(t.File, d.File, d.Message)
			t.batch = len(own) == 1 && count != "1" && (count != "" || len(d.Transactions) == 0)
			list = append(list, t)
		}
	}
	if len(list) == 0 {
		return []transaction{{}}
	}
	return list
}

// movements returns the transactions of a booked entry, or the entry as one.
func (e booking) movements(money phrase.Money) (list []Movement, err error) {
	switch word := first(e.Status.Text, e.Status.Code, e.Status.Own); word {
	case "BOOK":
	case "PDNG", "INFO", "FUTR":
		return nil, fmt.Errorf("%w: its status is %s", errUnbooked, word)
	default:
		return nil, fmt.Errorf("its status %.40q does not say whether it is booked", word)
	}
	var whole Movement
	if whole.Amount, err = e.Amount.signed(e.Sign, money); err != nil || whole.Amount.Sign() == 0 {
		return nil, err
	}
	known := false
	if whole.Date, known = e.Booked.day(); !known {
		if whole.Date, known = e.Valued.day(); !known {
			return nil, errors.New("it has no date")
		}
	}
	own, parts := filled(reference(e.Reference)), e.transactions()
	if len(parts) == 1 {
		whole.References = own
		whole.Plain = !slices.ContainsFunc(e.Details, func(d details) bool { return len(d.Transactions) > 0 })
		for _, a := range []amount{parts[0].Amount, parts[0].Older, parts[0].Ordered} {
			if sent, err := a.signed(e.Sign, money); err == nil && sent.Cmp(whole.Amount) != 0 {
				whole.Sent = sent
			}
		}
		return []Movement{parts[0].movement(e, whole)}, nil
	}
	amounts, sum := e.split(parts, whole.Amount, money), &Sum{own, whole.Amount}
	if amounts == nil {
		whole.References, whole.Batch, whole.File = own, true, parts[0].File
		whole.Problem = fmt.Sprintf("its %d transactions do not add up to the amount that the bank booked", len(parts))
		for _, t := range parts {
			whole.Texts = append(whole.Texts, t.movement(e, Movement{Amount: whole.Amount}).Texts...)
		}
		whole.Texts = append(whole.Texts, own...)
		return []Movement{whole}, nil
	}
	for i, t := range parts {
		part := Movement{Date: whole.Date, Amount: amounts[i], Sum: sum}
		if len(own) > 0 {
			part.References = []string{fmt.Sprintf("%s/%d", own[0], i+1)}
		}
		if part.Amount.Sign() != 0 {
			list = append(list, t.movement(e, part))
		}
	}
	return list, nil
}

// split returns the amounts of transactions, from the first of their elements with which they add up, or nil.
func (e booking) split(parts []transaction, whole *big.Int, money phrase.Money) []*big.Int {
	const elements = 4
	for preferred := range elements {
		amounts, left := make([]*big.Int, 0, len(parts)), new(big.Int).Set(whole)
		for _, t := range parts {
			for _, a := range []amount{t.Amount, t.Older, t.Converted, t.Ordered}[preferred:] {
				if minor, err := a.signed(first(t.Sign, e.Sign), money); err == nil {
					amounts = append(amounts, minor)
					left.Sub(left, minor)
					break
				}
			}
		}
		if len(amounts) == len(parts) && left.Sign() == 0 {
			return amounts
		}
	}
	return nil
}

// signed returns minor units, below zero for a debit.
func (a amount) signed(sign string, money phrase.Money) (*big.Int, error) {
	minor, err := parseDecimal(a.Value, a.Currency, money)
	switch sign = first(sign); {
	case err != nil || sign == "CRDT":
		return minor, err
	case sign == "DBIT":
		return minor.Neg(minor), nil
	}
	return nil, fmt.Errorf("%.40q does not say whether money came in or went out", sign)
}

// movement adds what a transaction says to a movement that has the day, the amount and the references of its entry.
func (t transaction) movement(e booking, m Movement) Movement {
	m.References = filled(append([]string{reference(t.Reference)}, m.References...)...)
	m.Order, m.File, m.Batch, m.IBAN = reference(t.Order), reference(t.File), t.batch, onlyIBAN(t.IBAN)
	m.Text = first(strings.Join(slices.Concat(t.Text, t.Invoice, t.Remark), " "), t.BankText, e.Text)
	m.Returned = strings.Join(filled(append([]string{first(t.Reason, t.OwnReason)}, t.Explanation...)...), " ")
	if kind := first(t.Kind, e.Kind); slices.Contains(returnKinds, kind) {
		m.Returned = cmp.Or(m.Returned, kind)
	}
	m.Reversal = m.Returned != "" || first(e.Reversal) == "true" || first(e.Reversal) == "1"
	debtor, creditor := first(t.Debtor, t.DebtorNow), first(t.Creditor, t.CreditorNow)
	if m.Party = cmp.Or(creditor, debtor); m.Amount.Sign() > 0 != m.Reversal { // a reversal keeps the parties of its original
		m.Party = cmp.Or(debtor, creditor)
	}
	m.Texts = filled(slices.Concat([]string{m.Party, m.Text, m.Order, m.File}, m.References, []string{m.Returned})...)
	return m
}
