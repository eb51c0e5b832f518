package matching

import (
	"strings"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/treasury"
)

// derivedRecords are the deposits and debits whose references are derived from the day and the amount of a movement.
// That beginning is their family. The identity of the movement may follow it.
type derivedRecords struct {
	exact      map[string][]*Record // by the reference without its ordinal
	identified map[string][]*Record // those with an identity, by family
}

func newDerivedRecords() derivedRecords {
	return derivedRecords{exact: map[string][]*Record{}, identified: map[string][]*Record{}}
}

// add adds a record, if it is a fee or has an identity.
func (x derivedRecords) add(r *Record) {
	if !strings.Contains(r.name(), " ~") && (r.State == Deposited || !feeForm.MatchString(normal(r.Reference))) {
		return
	}
	name := ordinal.ReplaceAllString(normal(r.name()), "")
	x.exact[name] = append(x.exact[name], r)
	family, rest, _ := strings.Cut(name, " ~")
	if identity, valid := bankstatement.ParseIdentity("~" + rest); valid {
		r.identity = &identity
		x.identified[family] = append(x.identified[family], r)
	}
}

// ownIdentity returns the identity of a movement.
func (r *Result) ownIdentity() bankstatement.Identity {
	if r.identity == nil {
		identity := r.Identity()
		r.identity = &identity
	}
	return *r.identity
}

// identified returns a family with the identity of a movement, if there is room for that and an ordinal.
func (r *Result) identified(family string) string {
	reference := family + " " + r.ownIdentity().String()
	if len(reference)+len(" #100000") > treasury.MaxReference {
		return family
	}
	return reference
}

// saysMoreThanAccount reports whether a credit has anything to tell it from another one of its payer. The text of one
// that names no account does not count, since the admins decide on each of those.
func (r *Result) saysMoreThanAccount() bool {
	if len(r.Marks) > 0 {
		return true
	}
	rest := strings.Replace(strings.ToLower(r.Text+r.Party+r.Order), r.account, "", 1)
	return r.account != "" && strings.ContainsFunc(rest, func(c rune) bool { return unicode.IsLetter(c) || unicode.IsDigit(c) })
}

// isOfOther reports whether the identity of a record proves that it stands for another movement with the same amount.
func (r *Record) isOfOther(movement *Result) bool {
	return r.identity != nil && r.Amount.Cmp(movement.Amount) == 0 && r.identity.Compare(movement.ownIdentity()) == bankstatement.Different
}

// hasOwnReference reports whether a movement is a credit whose deposit gets the bank's reference, and no derived one.
func (r *Result) hasOwnReference() bool {
	return r.Amount.Sign() == credit && r.rest == nil && len(usable(r.References)) > 0
}

// exactRecord returns a free record of a family with the very identity of a movement, or nil.
func (m *matcher) exactRecord(r *Result, family string) *Record {
	if m.derivedRecords.identified[normal(family)] == nil || r.hasOwnReference() {
		return nil
	}
	return m.firstFree(normal(r.identified(family)))
}

// firstFree returns a record with a reference, apart from its ordinal, that stands for no movement yet.
func (m *matcher) firstFree(name string) *Record {
	list := m.derivedRecords.exact[name]
	for len(list) > 0 && m.taken[list[0]] {
		list = list[1:]
	}
	m.derivedRecords.exact[name] = list
	if len(list) == 0 {
		return nil
	}
	return list[0]
}

// likeRecord returns a free record of a family whose movement is this one in another download, or nil. A credit with
// a reference of the bank needs more than nothing against that: the record must have its reference as a code.
func (m *matcher) likeRecord(r *Result, family string) *Record {
	list := m.derivedRecords.identified[normal(family)]
	needsReference := len(list) > 0 && r.hasOwnReference()
	for _, record := range list {
		switch {
		case m.taken[record]:
		case needsReference && !record.identity.HasReferenceOf(r.Movement):
		case needsReference, record.identity.Compare(r.ownIdentity()) == bankstatement.Same:
			return record
		}
	}
	return nil
}
