package schema

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
)

// Named is the schema of a payload or of a kind of receipt.
type Named struct {
	Name   string // of the component, for example SubmitReadingPayload or SettlementReceipt
	Schema *Schema
}

// titles are the schema titles that differ from the name of their command, with their meaning.
var titles = map[string]struct{ title, meaning string }{
	"set_market": {"EnergySettlementPayload", "Its title is EnergySettlementPayload: the terms on which readings of a market are settled, such as mode, quorum and expiry. All markets have the same members."},
}

// PayloadName returns the name of a command's schema.
func PayloadName(command string) string { return camel(command) + "Payload" }

// ReceiptName returns the name of the schema of a kind of receipt.
func ReceiptName(kind string) string { return camel(kind) + "Receipt" }

// Payloads returns the schemas of all commands' payloads, in the order of the table.
func Payloads() []Named {
	var all []Named
	for _, f := range fsm.CommandSpecs() {
		name, s := PayloadName(f.Name), Of(f.Shape)
		s.Title = name
		if known, ok := titles[f.Name]; ok {
			s.Title, s.Description = known.title, s.Description+" "+known.meaning
		}
		all = append(all, Named{name, s})
	}
	return all
}

// Receipts returns the schemas of all kinds of receipts, in the order of the table.
func Receipts() []Named {
	var all []Named
	for _, f := range fsm.ReceiptSpecs() {
		name, s := ReceiptName(f.Kind), Of(f.Shape)
		s.Title = name
		for _, p := range s.Properties {
			if p.Name == "kind" {
				p.Schema.Const = f.Kind
			}
		}
		all = append(all, Named{name, s})
	}
	return all
}

// camel converts submit_reading to SubmitReading.
func camel(name string) string {
	var b strings.Builder
	for word := range strings.SplitSeq(name, "_") {
		b.WriteString(strings.ToUpper(word[:1]) + word[1:])
	}
	return b.String()
}

// ID returns the $id of a self-contained schema.
func ID(name string) string { return "urn:tallyvault:schema:" + name }

var reference = regexp.MustCompile(`"\$ref":\s*"` + regexp.QuoteMeta(Components) + `([A-Za-z0-9]+)"`)

// Standalone converts a component of an OpenAPI document to a self-contained document.
// Its $defs contain everything that it refers to, directly or indirectly.
func Standalone(name string, components map[string]json.RawMessage) (json.RawMessage, error) {
	body, ok := components[name]
	if !ok {
		return nil, fmt.Errorf("there is no component %s", name)
	}
	needed := []string{}
	for todo := []string{string(body)}; len(todo) > 0; todo = todo[1:] {
		for _, found := range reference.FindAllStringSubmatch(todo[0], -1) {
			if slices.Contains(needed, found[1]) {
				continue
			}
			target, ok := components[found[1]]
			if !ok {
				return nil, fmt.Errorf("schema %s refers to %s, which is not a component", name, found[1])
			}
			needed, todo = append(needed, found[1]), append(todo, string(target))
		}
	}
	head := fmt.Sprintf(`{"$schema":%q,"$id":%q,`, Dialect, ID(name))
	text := head + strings.TrimPrefix(strings.TrimSpace(string(body)), "{")
	if len(needed) > 0 {
		slices.Sort(needed)
		var defs []string
		for _, n := range needed {
			defs = append(defs, fmt.Sprintf("%q:%s", n, components[n]))
		}
		text = strings.TrimSuffix(text, "}") + `,"$defs":{` + strings.Join(defs, ",") + "}}"
	}
	return json.RawMessage(strings.ReplaceAll(text, `"`+Components, `"#/$defs/`)), nil
}
