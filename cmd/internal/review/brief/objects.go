package brief

import (
	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Objects has what nodes report about the things that commands refer to. Writing a review notes those that are
// missing, so the caller can read them and write it again.
type Objects struct {
	Disbursements Table[envelope.Identity, api.OneDisbursement]
	Withdrawals   Table[string, api.Withdrawal]
	Keys          Table[envelope.KeyID, api.Key]
	Markets       Table[string, api.Market]
	Meters        Table[string, api.Meter]
	Readings      Table[Numbered, api.Reading]
	Settlements   Table[Numbered, api.Settlement]
	Disputes      Table[Numbered, api.Dispute]
	// Clock is a node's status, which gives an epoch its date.
	Clock Table[struct{}, api.Status]
	// Changes has what some payloads change, by their pointers.
	Changes map[any]Changes
	// Proposed has the proposals that are signed in the same run.
	Proposed map[envelope.Identity]bool
}

// Numbered names a reading, a settlement or a dispute.
type Numbered struct {
	Market string
	Number uint64
}

// A Table has the objects of one kind. Its zero value is empty.
type Table[K comparable, V any] struct {
	asked   map[K]*V // nil for an object that is not known
	missing []K
}

// Set adds an object.
func (t *Table[K, V]) Set(key K, object V) { t.put(key, &object) }

// TakeMissing returns the keys that reviews have looked up in vain, in that order. It returns each only once.
func (t *Table[K, V]) TakeMissing() []K {
	missing := t.missing
	t.missing = nil
	return missing
}

func (t *Table[K, V]) put(key K, object *V) {
	if t.asked == nil {
		t.asked = map[K]*V{}
	}
	t.asked[key] = object
}

func (t *Table[K, V]) get(key K) (object V, known bool) {
	found, asked := t.asked[key]
	if !asked {
		t.put(key, nil)
		t.missing = append(t.missing, key)
	}
	if found == nil {
		return object, false
	}
	return *found, true
}

// unresolved returns the warning for an object of which the signer sees only the ID.
func unresolved(kind string) []screen.Warning {
	return []screen.Warning{{
		Serious: true,
		Text:    "no node has shown the " + kind + ", so you see only its ID. Check it before you sign: tallyvault explain ID",
	}}
}

// reportedAmount parses an amount of a node. It returns nil if that is no number.
func reportedAmount(minor string) *fsm.Amount {
	amount, err := decimal.Amount(minor)
	if err != nil {
		return nil
	}
	return &amount
}

func (w Writer) reportedMoney(minor string) string {
	if amount := reportedAmount(minor); amount != nil {
		return w.Words.Amount(*amount)
	}
	return "an unknown amount"
}

// A scale converts the integers of a register to quantities. Its zero value is unknown.
type scale struct {
	known    bool
	decimals uint8
	unit     string
}

func (w Writer) scaleOfMeter(id string) scale {
	m, known := w.Objects.Meters.get(id)
	return scale{known, m.Decimals, m.Unit}
}

func (w Writer) scaleIn(market string, decimals uint8) scale {
	m, _ := w.Objects.Markets.get(market)
	return scale{true, decimals, m.Unit}
}

func (s scale) of(n uint64) string {
	if !s.known {
		return phrase.Count(n, "register unit")
	}
	return unit.Quantity(n, s.decimals, s.unit)
}

// report says that the quantities among the signed facts rest on a node's word.
func (s scale) report() []screen.Fact {
	return facts("Unit", when(s.unit != "", "the register counts in steps of "+s.of(1)))
}
