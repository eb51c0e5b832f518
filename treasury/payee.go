package treasury

import (
	"slices"
	"strings"
)

// Limits of payees. An address is at most MaxAddress bytes long.
const (
	MaxPayees  = 1 << 16
	MaxAddress = 128
)

// Payee is a recipient outside the ledger with its one payment address, such as a
// bank account. Its account is payee/<Name>.
type Payee struct {
	Name    string
	Address string // as registered
}

// Validate checks the name and the address by themselves. An empty address removes a payee.
func (p Payee) Validate() *Refusal {
	if !ValidID(p.Name) {
		return malformed("payee", ReasonMalformedID)
	}
	return ValidateAddress(p.Address)
}

// ValidateAddress checks a payment address that is to be registered. It accepts the empty one.
func ValidateAddress(address string) *Refusal {
	if _, valid := normalizeAddress(address); address != "" && (!valid || len(address) > MaxAddress) {
		return malformed("address", ReasonCharacters)
	}
	return nil
}

// NormalizeReference returns the form in which references of bank transfers are
// compared: without spaces at either end, with single spaces inside, in lower case.
// It refuses characters beyond printable ASCII and the letters of Latin-1. So letters
// that merely look alike cannot make two references out of one, and the result does
// not depend on the Unicode version of a library.
func NormalizeReference(reference string) (string, bool) {
	for _, c := range reference {
		if c < ' ' || c > '~' && c < 'À' || c > 'ÿ' || c == '×' || c == '÷' {
			return "", false
		}
	}
	normal := strings.ToLower(strings.Join(strings.Fields(reference), " "))
	return normal, normal != ""
}

// normalizeAddress returns the form in which payment addresses are compared: the first
// valid IBAN, without the name beside it. Other addresses are compared by their letters
// and digits in lower case, without a leading "IBAN", so that spaces, dots and dashes
// make no difference.
func normalizeAddress(address string) (string, bool) {
	reference, _ := NormalizeReference(address)
	for _, n := range IBANs(reference) {
		if n.Problem == "" {
			return strings.ToLower(n.Number), true
		}
	}
	normal := strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c > '~' {
			return c
		}
		return -1
	}, reference)
	if rest, named := strings.CutPrefix(normal, "iban"); named && rest != "" {
		normal = rest
	}
	return normal, normal != ""
}

// SameAddress reports whether two payment addresses name one recipient. Those that have no normal form are compared
// letter by letter.
func SameAddress(a, b string) bool {
	first, valid := normalizeAddress(a)
	second, _ := normalizeAddress(b)
	return a == b || valid && first == second
}

// IsRegisteredAddress reports whether a withdrawal may state an address if its owner has registered one. The name beside
// an IBAN may differ, but cannot bring other digits: somebody who pays by hand could take them for the account.
func IsRegisteredAddress(stated, registered string) bool {
	digits := func(text string) string {
		return string(slices.DeleteFunc([]byte(text), func(c byte) bool { return !isDigit(c) }))
	}
	normal, _ := normalizeAddress(registered)
	return SameAddress(stated, registered) && (digits(stated) == digits(registered) || digits(stated) == digits(normal))
}

// IsPaidTo reports whether a payment to the account may state an address, given the registered one. That to a payee
// can have the number of an invoice beside it, since people have voted on its text.
func (id AccountID) IsPaidTo(stated, registered string) bool {
	return IsRegisteredAddress(stated, registered) || id.IsPayee() && SameAddress(stated, registered)
}

// SetPayoutAddress registers the only address to which a payer or a provider is paid. An empty one removes it.
// Two accounts may share an address.
func (b *Book) SetPayoutAddress(account AccountID, address string) *Refusal {
	if !account.isDestination() || account.IsPayee() {
		return refuse(InvalidTarget, Field{"reason", ReasonMalformedAccount}, Field{"account", string(account)})
	}
	if address != "" {
		if refused := ValidateAddress(address); refused != nil {
			return refused
		}
		b.payoutAddresses.Set(account, address)
	} else if _, known := b.payoutAddresses.Delete(account); !known {
		return notFound(KindPayoutAddress, string(account))
	}
	return nil
}

// PayoutAddress returns the registered payment address of a payer, a provider or a payee, or "".
func (b *Book) PayoutAddress(account AccountID) string {
	if name, payee := strings.CutPrefix(string(account), payeePrefix); payee {
		p, _ := b.payees.Get(name)
		return p.Address
	}
	address, _ := b.payoutAddresses.Get(account)
	return address
}

// checkPayoutAddress refuses another address than the one that a payer or a provider has registered.
func (b *Book) checkPayoutAddress(account AccountID, address string) *Refusal {
	if registered, has := b.payoutAddresses.Get(account); has && !IsRegisteredAddress(address, registered) {
		return refuse(InvalidTarget, Field{"reason", ReasonOtherAddress}, Field{"account", string(account)}, Field{"registered", registered})
	}
	return nil
}

// SetPayee registers a payee, or replaces its payment address. An empty address
// removes it. An address belongs to one payee. It cannot change in an epoch in which
// the payee was paid, since caps and four eyes add up the payments of that epoch.
func (b *Book) SetPayee(c Clock, name, address string) *Refusal {
	if refused := (Payee{name, address}).Validate(); refused != nil {
		return refused
	}
	old, known := b.payees.Get(name)
	if address == "" && !known {
		return notFound(KindPayee, name)
	}
	normal, _ := normalizeAddress(address)
	if owner, taken := b.addresses.Get(normal); taken && owner != name {
		return refuse(InvalidTarget, Field{"reason", ReasonAddressTaken}, Field{"payee", owner})
	}
	if !known && b.payees.Len() >= MaxPayees {
		return limitExceeded(LimitPayees, MaxPayees)
	}
	before, _ := normalizeAddress(old.Address)
	if paid := b.spent.to(b.epoch(c), PayeeAccount(name)); known && before != normal && !paid.IsZero() {
		return refuse(InvalidTransition, Field{"payee", name}, Field{"current", "paid_in_epoch"}, Field{"allowed", "none"},
			Field{"next_epoch", u64(b.epoch(c) + 1)})
	}

	b.addresses.Delete(before)
	if address == "" {
		b.payees.Delete(name)
		return nil
	}
	b.putPayee(Payee{name, address})
	return nil
}

func (b *Book) putPayee(p Payee) {
	normal, _ := normalizeAddress(p.Address)
	b.payees.Set(p.Name, p)
	b.addresses.Set(normal, p.Name)
}

// Payees yields the registered payees with names above after, in order of name.
func (b *Book) Payees(after string, yield func(Payee) bool) {
	b.payees.Ascend(after, func(name string, p Payee) bool { return name == after || yield(p) })
}

// checkPayee returns the failure of a payment to a payee that is not registered, or
// that has another payment address than the body states. Voters decide on the
// address in the body, so a later registration cannot redirect the money.
func (b *Book) checkPayee(body Body) Failure {
	if !body.Destination.IsPayee() {
		return Failure{}
	}
	p, known := b.payees.Get(strings.TrimPrefix(string(body.Destination), payeePrefix))
	if !known {
		return Failure{Code: InvalidTarget, Detail: DetailNoPayee, Subject: string(body.Destination)}
	}
	if !SameAddress(body.Payee, p.Address) {
		return Failure{Code: InvalidTarget, Detail: DetailOtherAddress, Subject: string(body.Destination)}
	}
	return Failure{}
}

// checkAddress refuses a body with another address than its payee has. As for a provider,
// the proposal and the vote may come before the registration of the recipient.
func (b *Book) checkAddress(body Body) *Refusal {
	why := b.checkPayee(body)
	if why.Code == "" || why.Detail == DetailNoPayee {
		return nil
	}
	return refuse(why.Code, Field{"reason", why.Detail}, Field{"account", why.Subject})
}
