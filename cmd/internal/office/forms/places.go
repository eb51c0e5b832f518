package forms

import (
	"net/url"
	"slices"
)

// places has the forms that a page always offers, by the name of the page. Those that depend on the state of an
// object come from the commands that its page suggests.
var places = map[string][]string{
	"meter":      {"exchange", "change-meter", "retire-meter"},
	"meters":     {"add-meter", "meters"},
	"market":     {"price", "add-meter", "weight"},
	"provider":   {"add-meter", "account", "agreements"},
	"payer":      {"add-meter", "account", "agreements", "reverse"},
	"treasury":   {"propose", "payee", "deposit", "reverse", "pause"},
	"transfers":  {"deposit-statement", "debit", "reopen-line", "void-line"},
	"agreements": {"agreements", "meters"},
	"claims": {
		"template", "submit", "request-sample", "answer-sample", "draw-sample", "visits", "sign-sheet", "approve-claim",
		"rows", "contest-sheet", "decide-sheet", "correct-sheet", "pay", "transfers", "sepa", "report", "results", "chain",
	},
}

// OnPage returns the forms that a page offers. They are filled with its objects, which are names by their kind.
func OnPage(page string, objects url.Values) (list []Prefilled) {
	for _, id := range places[page] {
		form, _ := Named(id)
		values := url.Values{}
		for _, field := range form.Fields {
			if name := field.among(objects); name != "" && field.IsRequired() {
				values.Set(field.Name, name)
			}
		}
		list = append(list, Prefilled{Form: form, Values: values})
	}
	return list
}

// among returns the object of a page that the field asks for, or "".
func (f Field) among(objects url.Values) string {
	for kind := range objects {
		name, isParty := objects.Get(kind), slices.Contains([]string{"provider", "payer"}, kind)
		switch {
		case f.Suggests == kind, f.Kind == Given && f.Name == kind, f.Suggests == "party" && isParty:
			return name
		case f.Suggests == "account" && isParty:
			return kind + "/" + name
		}
	}
	return ""
}
