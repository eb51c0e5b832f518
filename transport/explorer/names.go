package explorer

import (
	"cmp"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// displayNames has the display names of principals by ID. Many responses have only the ID, so a visit collects the names
// from all its responses. A principal then has the same name everywhere on a page.
type displayNames map[string]string

// learn adds the names in a response.
func (d displayNames) learn(value reflect.Value) {
	switch value.Kind() { //nolint:exhaustive // the other kinds contain no records
	case reflect.Pointer:
		d.learn(value.Elem())
	case reflect.Slice:
		if value.Type().Elem().Kind() != reflect.Struct {
			return
		}
		for i := range value.Len() {
			d.learn(value.Index(i))
		}
	case reflect.Struct:
		if !value.CanInterface() {
			return
		}
		d.learnRecord(value.Interface())
		for i := range value.NumField() {
			d.learn(value.Field(i))
		}
	}
}

func (d displayNames) learnRecord(record any) {
	switch r := record.(type) {
	case api.Reader:
		d.add(r.Principal, r.DisplayName)
	case api.Name:
		d.addObject(r.Object, r.DisplayName)
	case api.Key:
		d.add(r.Principal, r.DisplayName)
	case api.HouseMember:
		d.add(r.Principal, r.DisplayName)
	case api.OracleWeight:
		d.add(r.Oracle, r.DisplayName)
	case api.Provider:
		d.add(r.Provider, r.DisplayName)
	case api.Payer:
		d.add(r.Payer, r.DisplayName)
	case api.Statement:
		d.add(r.Account, r.DisplayName)
	case api.Withdrawal:
		d.addObject(r.Account, r.DisplayName)
	case api.Disbursement:
		d.add(r.Proposer, r.ProposerName)
		d.addObject(r.Destination, r.DestinationName)
	case api.Dispute:
		d.add(r.Opener, r.OpenerName)
	case api.Meter:
		d.add(r.Provider, r.ProviderDisplayName)
		d.add(r.Payer, r.PayerDisplayName)
	case api.Agreement:
		d.add(r.Provider, r.ProviderDisplayName)
		d.add(r.Payer, r.PayerDisplayName)
	case api.Claim:
		d.add(r.Provider, r.ProviderDisplayName)
		d.add(r.Payer, r.PayerDisplayName)
	}
}

func (d displayNames) add(id, name string) {
	if name != "" {
		d[id] = name
	}
}

// addObject adds the name of an object such as provider/sunny. A payee is no principal, and may have the ID of one.
func (d displayNames) addObject(object, name string) {
	kind, id, _ := strings.Cut(object, "/")
	if kind == api.KindProvider || kind == api.KindPayer || kind == genesis.RoleAdmin {
		d.add(id, name)
	}
}

// meterWithParties reads a meter, if the reader may see it. The page then has the names of its provider and its payer.
func (v *visit) meterWithParties(meter string) (api.Meter, bool) {
	found := allowed(v, api.GetMeters, stale("meter", meter)).Meters
	if len(found) == 0 {
		return api.Meter{}, false
	}
	return found[0], true
}

// Person returns the display name of a principal, or the ID.
func (f frame) Person(id string) string { return cmp.Or(f.names[id], id) }

// Names returns the ID of a principal who has a display name, for the lists in which people look it up.
func (f frame) Names(id string) string {
	if f.names[id] == "" {
		return ""
	}
	return id
}

// partyAccount matches the account of a provider or payer as a word of a sentence.
var partyAccount = regexp.MustCompile(` (provider|payer)/[\w.-]*\w`)

// withOwners returns a sentence with the display names of some accounts' owners in their place.
func (f frame) withOwners(text string) string {
	return partyAccount.ReplaceAllStringFunc(text, func(account string) string {
		if _, id, _ := strings.Cut(account, "/"); f.names[id] != "" {
			return " " + f.names[id]
		}
		return account
	})
}

// Named returns a node's sentence without the IDs that it has behind display names.
func (f frame) Named(text string) string {
	if !strings.Contains(text, " (") {
		return text
	}
	for _, id := range slices.Sorted(maps.Keys(f.names)) {
		text = strings.ReplaceAll(text, phrase.Called(f.names[id], id), f.names[id])
	}
	return text
}
