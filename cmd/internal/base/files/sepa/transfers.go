package sepa

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// Limits of the scheme.
const (
	// MaxReference is the longest reference of a transfer.
	MaxReference = 35
	// MaxCents is the largest amount of a transfer.
	MaxCents = 999_999_999_99

	maxName = 70
	maxText = 140
)

// Account is the bank account that pays.
type Account struct {
	Holder  string
	IBAN    string
	BIC     string   // may be empty
	Address *Address // may be nil
}

var validBIC = lazyregexp.New(`^[A-Z0-9]{4}[A-Z]{2}[A-Z0-9]{2}([A-Z0-9]{3})?$`)

// NewAccount checks the data of an account that a person typed.
func NewAccount(holder, iban, bic, address string) (Account, error) {
	r, err := FindRecipient(iban)
	if err != nil {
		return Account{}, fmt.Errorf("the account %q: %w", iban, err)
	}
	a := Account{Holder: spelledOut(holder), IBAN: r.IBAN, BIC: strings.ToUpper(strings.Join(strings.Fields(bic), ""))}
	if a.Holder == "" || isForeign(holder) {
		return a, errors.New("the holder of the account needs a name in Latin letters")
	}
	if a.BIC != "" && !validBIC.MatchString(a.BIC) {
		return a, fmt.Errorf("%q is no BIC: want 8 or 11 letters and digits", bic)
	}
	if len(a.Holder) > maxName {
		return a, fmt.Errorf("the holder's name has %d characters, and banks take %d: write it as the bank does", len(a.Holder), maxName)
	}
	if address != "" {
		a.Address, err = parseAddress(address, a.IBAN)
	}
	return a, err
}

// Check returns why no bank accepts a transfer to the recipient.
func (r Recipient) Check() error {
	switch {
	case r.IBAN == "":
		return errors.New("it has no IBAN")
	case latin(r.Name, maxName) == "" || isForeign(r.Name):
		return fmt.Errorf("banks need the name %q in Latin letters", r.Name)
	case len(r.BankName()) > maxName:
		return fmt.Errorf("the name has more than the %d characters that banks take", maxName)
	}
	return nil
}

// Transfer is one credit transfer.
type Transfer struct {
	Reference string
	To        Recipient
	Cents     uint64
	Text      string // for the recipient
}

// Check returns why no bank accepts the transfer.
func (t Transfer) Check() error {
	switch err := t.To.Check(); {
	case err != nil:
		return err
	case t.Cents == 0 || t.Cents > MaxCents:
		return errors.New("one SEPA transfer has at least 0.01 and at most 999,999,999.99 EUR")
	case t.Reference == "" || len(t.Reference) > MaxReference || latin(t.Reference, MaxReference) != t.Reference:
		return fmt.Errorf("banks do not accept the reference %q", t.Reference)
	}
	return nil
}

// File is a file of transfers for the bank.
type File struct {
	ID        string
	Made      time.Time
	On        time.Time // day on which the bank pays: today or later
	From      Account
	Transfers []Transfer
}

// The elements of pain.001.001.09, in the order of its schema.
type (
	document struct {
		XMLName    xml.Name   `xml:"urn:iso:std:iso:20022:tech:xsd:pain.001.001.09 Document"`
		Initiation initiation `xml:"CstmrCdtTrfInitn"`
	}
	initiation struct {
		ID      string  `xml:"GrpHdr>MsgId"`
		Made    string  `xml:"GrpHdr>CreDtTm"`
		Count   int     `xml:"GrpHdr>NbOfTxs"`
		Sum     string  `xml:"GrpHdr>CtrlSum"`
		By      string  `xml:"GrpHdr>InitgPty>Nm"`
		Payment payment `xml:"PmtInf"`
	}
	payment struct {
		ID        string           `xml:"PmtInfId"`
		Method    string           `xml:"PmtMtd"`
		OneSum    bool             `xml:"BtchBookg"`
		Count     int              `xml:"NbOfTxs"`
		Sum       string           `xml:"CtrlSum"`
		Level     string           `xml:"PmtTpInf>SvcLvl>Cd"`
		On        string           `xml:"ReqdExctnDt>Dt"`
		Holder    party            `xml:"Dbtr"`
		IBAN      string           `xml:"DbtrAcct>Id>IBAN"`
		BIC       *string          `xml:"DbtrAgt>FinInstnId>BICFI"`
		NoBIC     *string          `xml:"DbtrAgt>FinInstnId>Othr>Id"`
		Charges   string           `xml:"ChrgBr"`
		Transfers []creditTransfer `xml:"CdtTrfTxInf"`
	}
	creditTransfer struct {
		Reference string  `xml:"PmtId>EndToEndId"`
		Amount    euros   `xml:"Amt>InstdAmt"`
		To        party   `xml:"Cdtr"`
		IBAN      string  `xml:"CdtrAcct>Id>IBAN"`
		Text      *string `xml:"RmtInf>Ustrd"`
	}
	party struct {
		Name    string   `xml:"Nm"`
		Address *Address `xml:"PstlAdr"`
	}
	euros struct {
		Currency string `xml:"Ccy,attr"`
		Value    string `xml:",chardata"`
	}
)

// ErrNoAddress refuses a transfer for which the scheme demands the address of the one who pays.
var ErrNoAddress = errors.New(`a transfer across the border of the EEA needs the postal address of the committee: add --holder-address "STREET, POSTCODE TOWN, COUNTRY"`)

// XML returns the file as the bank wants it.
func (f File) XML() ([]byte, error) {
	if len(f.Transfers) == 0 {
		return nil, errors.New("a file for the bank needs a transfer")
	}
	sum, holder := uint64(0), party{Name: f.From.Holder}
	list := make([]creditTransfer, 0, len(f.Transfers))
	for _, t := range f.Transfers {
		if err := t.Check(); err != nil {
			return nil, fmt.Errorf("the transfer %s: %w", t.Reference, err)
		}
		abroad := NeedsAddress(f.From.IBAN, t.To.IBAN)
		if abroad {
			if holder.Address = f.From.Address; holder.Address == nil {
				return nil, fmt.Errorf("the transfer %s: %w", t.Reference, ErrNoAddress)
			}
		}
		sum += t.Cents
		list = append(list, creditTransfer{
			Reference: t.Reference, Amount: euros{"EUR", decimal(t.Cents)}, To: t.To.party(abroad), IBAN: t.To.IBAN, Text: optional(latin(t.Text, maxText)),
		})
	}
	p := payment{
		ID: f.ID, Method: "TRF", Count: len(list), Sum: decimal(sum), Level: "SEPA", On: f.On.Format(time.DateOnly),
		Holder: holder, IBAN: f.From.IBAN, BIC: optional(f.From.BIC), Charges: "SLEV", Transfers: list,
	}
	if p.BIC == nil {
		p.NoBIC = optional("NOTPROVIDED")
	}
	text, err := xml.MarshalIndent(document{Initiation: initiation{
		ID: f.ID, Made: f.Made.UTC().Format("2006-01-02T15:04:05Z"), Count: len(list), Sum: p.Sum, By: f.From.Holder, Payment: p,
	}}, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("writing the file for the bank: %w", err)
	}
	return append(append([]byte(xml.Header), text...), '\n'), nil
}

// optional returns nil for an empty text, so that its element is left out.
func optional(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

func decimal(cents uint64) string { return fmt.Sprintf("%d.%02d", cents/100, cents%100) }

var messageID = lazyregexp.New(`<MsgId>([^<]*)</MsgId>`)

// ID returns the identity of a file that XML has written, or "".
func ID(file []byte) string {
	found := messageID.FindSubmatch(file[:min(len(file), 1<<10)])
	if found == nil || !bytes.Contains(file[:min(len(file), 1<<10)], []byte("pain.001.")) {
		return ""
	}
	return string(found[1])
}

// CutsText reports whether a file has only the beginning of a text for a recipient.
func CutsText(text string) bool { return latin(text, maxText) != latin(text, 2*maxText) }
