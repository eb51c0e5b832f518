package reference

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// components is the path of the schemas in an OpenAPI document.
const components = "#/components/schemas/"

// typeText describes a type in words, with a link to its schema if it has one.
type typeText struct {
	Before, Link, After string
	Values              []string // all allowed values
	Pattern             string
}

var hex = regexp.MustCompile(`^\^\[0-9a-f\]\{(\d+)\}\$$`)

// describe returns the type of a schema in words.
func describe(s *schema) typeText {
	if name, ok := strings.CutPrefix(s.Ref, components); ok {
		return typeText{Link: name}
	}
	var p typeText
	for _, v := range s.Enum {
		p.Values = append(p.Values, fmt.Sprint(v))
	}
	switch {
	case s.Const != "":
		p.Before, p.Values = "always", []string{s.Const}
	case len(s.AllOf) == 1:
		return describe(&s.AllOf[0])
	case len(s.AnyOf) > 0:
		p.Before = "one of the receipts"
	case s.Type == "array":
		p = describe(s.Items)
		p.Before = strings.TrimSpace("list of " + p.Before)
	case s.Type == "integer":
		p.Before = integer(s)
	case s.Type == "string":
		p.Before, p.Pattern = text(s)
	case s.Type == "object" && len(s.Properties) == 0:
		p.Before = "object"
		if strings.HasPrefix(string(s.AdditionalProperties), "{") {
			p.Before = "object of strings"
		}
	case s.Type == "":
		p.Before = "any"
	default:
		p.Before = s.Type
	}
	return p
}

func integer(s *schema) string {
	switch {
	case s.Minimum == "" || strings.HasPrefix(string(s.Minimum), "-"):
		return "integer"
	case s.Maximum != "":
		return fmt.Sprintf("integer %s to %s", s.Minimum, s.Maximum)
	}
	return "integer from " + string(s.Minimum)
}

// text returns the form of a string: in words if it is a known one, as a pattern
// otherwise.
func text(s *schema) (form, pattern string) {
	if digits := hex.FindStringSubmatch(s.Pattern); digits != nil {
		n, _ := strconv.Atoi(digits[1]) // the pattern guarantees digits
		return fmt.Sprintf("hex, %d bytes", n/2), ""
	}
	if s.Pattern == `^([0-9a-f]{2})*$` {
		return "hex", ""
	}
	if s.MaxLength > 0 {
		return fmt.Sprintf("string of at most %d bytes", s.MaxLength), s.Pattern
	}
	return "string", s.Pattern
}

// row is one line in a table of members.
type row struct {
	Name, About string
	Type        typeText
	Required    bool
	Depth       int
	Default     string
}

// rows lists the members of an object; the members of nested objects follow their parent.
func rows(s *schema, depth int) []row {
	var out []row
	for _, m := range s.members() {
		r := row{Name: m.name, About: m.schema.Description, Type: describe(m.schema), Required: slices.Contains(s.Required, m.name), Depth: depth}
		out = append(append(out, r), rows(cmp.Or(m.schema.Items, m.schema), depth+1)...)
	}
	return out
}
