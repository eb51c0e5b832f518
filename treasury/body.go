package treasury

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Limits of a disbursement's body.
const (
	MaxTitle    = 200
	MaxSummary  = 2_000
	MaxMemo     = 8_192
	MaxPayee    = 512
	MaxDeps     = 100
	MaxExpected = 64
	maxExpected = 128 // bytes of one account name
	// MaxAhead bounds the scheduled epoch, counted from the current one.
	MaxAhead = 1_000_000
)

// ID identifies a disbursement or a withdrawal: the identity of the command that
// created it. A payment to a payee becomes a withdrawal under its disbursement's
// id.
type ID [32]byte

// String returns the id in hex.
func (id ID) String() string { return hex.EncodeToString(id[:]) }

// ExpectedReceipt is a receipt that the recipient will present for the money.
type ExpectedReceipt struct {
	Account string
	Amount  Amount
}

// Body is the content that people vote on.
type Body struct {
	Title       string
	Summary     string
	Destination AccountID
	// Payee is the payment address outside the ledger. Only a payee account has
	// one.
	Payee  string
	Amount Amount
	Memo   string
	Deps   []ID // in any order, without duplicates
	// ScheduledEpoch is the first epoch for the execution; 0 means as soon as
	// possible.
	ScheduledEpoch uint64
	Expected       []ExpectedReceipt
	// Terms may be stricter than the bracket's. The bracket's apply where they are
	// zero.
	Terms
}

// contentPrefix separates this hash from all others.
const contentPrefix = "tallyvault disbursement v1\n"

// Content returns the hash that votes name. The package documentation describes the
// hashed bytes.
func (b Body) Content() [32]byte {
	b.Terms = b.synced()
	var w coder
	w.Begin([]byte(contentPrefix)...)
	w.body(&b)
	return sha256.Sum256(w.Row())
}

// Validate does all checks that need only the body.
func (b Body) Validate() *Refusal {
	for _, f := range [...]struct {
		name        string
		value       string
		least, most int
	}{
		{"title", b.Title, 1, MaxTitle},
		{"summary", b.Summary, 0, MaxSummary},
		{"memo", b.Memo, 0, MaxMemo},
		{"payee", b.Payee, 0, MaxPayee},
	} {
		if len(f.value) < f.least || len(f.value) > f.most || !utf8.ValidString(f.value) {
			return malformed(f.name, ReasonOutOfRange)
		}
	}
	if !b.Destination.isDestination() {
		return refuse(InvalidTarget, Field{"reason", ReasonMalformedAccount}, Field{"account", string(b.Destination)})
	}
	if b.Destination.IsPayee() != (b.Payee != "") {
		return malformed("payee", ReasonPayee)
	}
	if b.Amount.IsZero() || b.Amount.Cmp(maxMoney) > 0 {
		return refuse(InvalidTarget, Field{"reason", ReasonAmount}, Field{"account", string(b.Destination)})
	}
	return cmp.Or(b.validateDeps(), b.validateExpected(), b.Terms.validate("terms"))
}

func (b Body) validateDeps() *Refusal {
	if len(b.Deps) > MaxDeps {
		return limitExceeded(LimitDeps, MaxDeps)
	}
	seen := make(map[ID]bool, len(b.Deps))
	for _, dep := range b.Deps {
		if seen[dep] {
			return malformed("deps", ReasonTwice)
		}
		seen[dep] = true
	}
	return nil
}

func (b Body) validateExpected() *Refusal {
	if len(b.Expected) > MaxExpected {
		return limitExceeded(LimitExpected, MaxExpected)
	}
	var sum Amount
	for _, e := range b.Expected {
		if e.Account == "" || len(e.Account) > maxExpected || !utf8.ValidString(e.Account) || e.Amount.IsZero() || !fits(sum, e.Amount) {
			return malformed("expected_receipts", ReasonOutOfRange)
		}
		sum = sum.Add(e.Amount)
	}
	if len(b.Expected) > 0 && sum != b.Amount {
		return refuse(MalformedPayload, Field{"field", "expected_receipts"}, Field{"reason", ReasonSum}, Field{"sum", sum.String()})
	}
	return nil
}

// Invoice identifies what a payment is for. The API's list of disbursements has a filter for it.
// It is a hash of the destination, the amount and the text, separated by line feeds. The text is
// the memo, or the title of a payment without one. Only its letters and digits count, without upper
// and lower case. No rule uses it: the same invoice may be right.
func (b Body) Invoice() [sha256.Size]byte {
	text := cmp.Or(plainText(b.Memo), plainText(b.Title))
	return sha256.Sum256([]byte(string(b.Destination) + "\n" + b.Amount.String() + "\n" + text))
}

// InvoiceFilter selects the payments that may be for the same invoice, since they are under way or were
// made, and have the same recipient and amount. They are if their [Body.Invoice] is equal, too.
func (b Body) InvoiceFilter() Filter {
	return Filter{
		Destination: b.Destination, MinAmount: b.Amount, MaxAmount: b.Amount,
		Statuses: []Status{Draft, Voting, Queued, Timelocked, Executed, Finalized},
	}
}

func plainText(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) {
			return unicode.ToLower(c)
		}
		return -1
	}, text)
}
