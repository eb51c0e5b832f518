//go:build system

package compat

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
)

// schema is the part of a JSON schema that programs depend on.
type schema struct {
	Ref                  string `json:"$ref"`
	Type, Const          any
	Enum                 []any
	Required             []string
	Properties           map[string]*schema
	Items                *schema
	AdditionalProperties *schema
	AllOf, AnyOf, OneOf  []*schema

	isBool, allows bool // the schemas true and false
}

func (s *schema) UnmarshalJSON(text []byte) error {
	if s.isBool = json.Unmarshal(text, &s.allows) == nil; s.isBool {
		return nil
	}
	type plain schema
	return json.Unmarshal(text, (*plain)(s))
}

func (s *schema) shape() string {
	switch {
	case s.Ref != "":
		return path.Base(s.Ref)
	case s.Type == nil:
		return "any"
	}
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(s.Type), "[]"), " ", "|")
}

// fields returns the lines of a schema and of all its parts.
func (s *schema) fields(name string) []string {
	if s == nil || s.isBool {
		return nil
	}
	all := []string{"field " + name + " " + s.shape()}
	for _, word := range append(slices.Clone(s.Enum), s.Const) {
		if word != nil {
			all = append(all, fmt.Sprintf("word %s %v", name, word))
		}
	}
	// Only inputs and signed texts refuse unknown members. A new required member breaks all that exist.
	if others := s.AdditionalProperties; others != nil && others.isBool && !others.allows {
		for _, member := range s.Required {
			all = append(all, "required field "+name+"."+member)
		}
	}
	for member, part := range s.Properties {
		all = append(all, part.fields(name+"."+member)...)
	}
	for _, part := range slices.Concat(s.AllOf, s.AnyOf, s.OneOf) {
		all = append(all, part.fields(name)...)
	}
	return slices.Concat(all, s.Items.fields(name+"[]"), s.AdditionalProperties.fields(name+"{}"))
}

type body struct {
	Content map[string]struct{ Schema *schema }
}

func (b body) fields(name string) (all []string) {
	for media, content := range b.Content {
		all = append(all, content.Schema.fields(name+":"+media)...)
	}
	return all
}

type operation struct {
	Parameters []struct {
		Name     string
		Required bool
		Schema   *schema
	}
	RequestBody body
	Responses   map[string]body
	Payloads    map[string]any `json:"x-payloads"`
}

func (o operation) lines(route string) []string {
	all := append(o.RequestBody.fields(route+":request"), "route "+route)
	for _, p := range o.Parameters {
		all = append(all, p.Schema.fields(route+"."+p.Name)...)
		if p.Required {
			all = append(all, "required route "+route+"."+p.Name)
		}
	}
	for status, response := range o.Responses {
		all = append(all, response.fields(route+":"+status)...)
	}
	for payloadType := range o.Payloads {
		all = append(all, "payload "+route+" "+payloadType)
	}
	return all
}

// routeSurface returns the routes of an OpenAPI document, with their parameters and JSON members.
func routeSurface(t *testing.T, text []byte) (all []string) {
	t.Helper()
	var document struct {
		Paths      map[string]map[string]operation
		Components struct{ Schemas map[string]*schema }
	}
	must(t, json.Unmarshal(text, &document))
	for address, methods := range document.Paths {
		for method, o := range methods {
			all = append(all, o.lines(strings.ToUpper(method)+":"+address)...)
		}
	}
	for name, s := range document.Components.Schemas {
		all = append(all, s.fields(name)...)
	}
	return all
}

// withOldSchemaNames adds lines to today's surface wherever an object has another schema than it had.
// The members of the new schema then count for the old one, because JSON has no names of schemas.
func withOldSchemaNames(released, today []string) []string {
	all := slices.Clone(today)
	for added := true; added; {
		added = false
		for _, line := range without(released, all) {
			words := strings.Fields(line)
			if words[0] != "field" || !slices.Contains(released, "field "+words[2]+" object") {
				continue
			}
			member, old := "field "+words[1]+" ", words[2]
			i := slices.IndexFunc(all, func(now string) bool { return strings.HasPrefix(now, member) })
			if i < 0 {
				continue
			}
			renamed := strings.TrimPrefix(all[i], member)
			if !slices.Contains(today, "field "+renamed+" object") {
				continue
			}
			all, added = append(all, line), true
			for _, now := range today {
				if kind, rest, _ := strings.Cut(now, " "); strings.HasPrefix(rest, renamed+".") {
					all = append(all, kind+" "+old+strings.TrimPrefix(rest, renamed))
				}
			}
		}
	}
	return all
}
