// Package forms has the forms of "tallyvault open". Each one is a command line whose values a person fills in, so it has
// the checks and the review of its verb, and no rule of its own.
//
// One table serves three jobs: it describes the page of a form, turns a filled form into a command line ([Read]), and finds
// the form for a command that a page would otherwise print ([Match]). A browser can set only the flags that the table names.
package forms

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
)

// A Form is a command line that a browser can run.
type Form struct {
	ID    string // the value of its button
	Title string
	About string // what the person must know before
	Then  string // what she does after it has succeeded
	Next  string // the form for that, if it is hers
	// Example shows the first rows of its sheet.
	Example [][]string
	// FundAbout and FundExample, if set, take the place of About and Example where claims are used.
	FundAbout   string
	FundExample [][]string

	// Roles get a button for it. The verb and the cluster decide what a key may do.
	Roles []string
	// Group is its heading on the page All forms. Without one, only the pages of objects lead to it.
	Group string
	// Rules is the protocol version that it needs. Once that of Successor is active, that form is offered in its place.
	Rules     uint32
	Successor string

	// Words are the verb with the flags that never change, and Out is the file or folder that it writes.
	// In both, {name} stands for the value of a field.
	Words, Out string
	Fields     []Field
	OnlyReads  bool // it asks no question, and signs at most the take of the transfers that it writes
}

// Kind is the type of a field.
type Kind string

// The kinds of fields.
const (
	Text    Kind = ""
	Month   Kind = "month"
	Choice  Kind = "choice"
	Switch  Kind = "switch"
	Given   Kind = "given"  // by the page that leads to the form; it is shown if it has a value
	Secret  Kind = "secret" // a new passphrase, which is typed twice and is in no line, address or page
	File    Kind = "file"
	Files   Kind = "files"
	Samples Kind = "samples" // files or zip archives, which become one folder
)

// Use is the place of a field in the command line.
type Use int

// The uses of fields.
const (
	Flag Use = iota // of the field's name
	Argument
	Aside // it stands in [Form.Words] or [Form.Out], or another file names it
)

// Measure marks the fields whose number means nothing without a unit of quantity. That is the one which the person
// writes, or else the one in the label. If the label names none, she must write one.
type Measure int

// The measures of fields.
const (
	Quantity Measure = iota + 1
	Price
)

// A Field is a value that a person gives.
type Field struct {
	Name, Label, Hint string
	Kind              Kind
	Use               Use
	Measure           Measure
	Optional          bool
	Seldom            bool     // it is optional, and folded away. Without a label it has the words of its flag
	Saved             bool     // it is optional only if "tallyvault use" has saved its value
	Unless            string   // a field whose value makes this one needless
	Options           []Option // of a choice; the first is the usual one
	Suggests          string   // the kind of object whose names the browser proposes
}

// Option is one value of a choice.
type Option struct{ Value, Label string }

// Title returns the label of the field, or else its flag.
func (f Field) Title() string { return cmp.Or(f.Label, "--"+f.Name) }

// IsUpload reports whether the field takes files.
func (f Field) IsUpload() bool { return f.Kind == File || f.Kind == Files || f.Kind == Samples }

// IsRequired reports whether the field must have a value.
func (f Field) IsRequired() bool { return !f.Optional && !f.Seldom && f.Kind != Switch }

func (f Field) offers(value string) bool {
	return slices.ContainsFunc(f.Options, func(o Option) bool { return o.Value == value })
}

// All returns all forms, in the order of the page All forms.
func All() []Form {
	return slices.Concat(companyForms(), verifierForms(), decidingForms(), payingForms(), moneyForms(), lineForms(), bankRowForms(),
		treasuryForms(), treasuryRuleForms(), agreementForms(), meterForms(), marketForms(), peopleForms(),
		reportForms(), keyForms(), disputeForms(), decisionForms())
}

// Named returns the form with an id.
func Named(id string) (Form, bool) {
	for _, f := range All() {
		if f.ID == id {
			return f, true
		}
	}
	return Form{}, false
}

// At returns the form that does this one's work under a protocol version.
func (f Form) At(rules uint32) Form {
	if next, has := Named(f.Successor); has && next.Rules <= rules {
		return next
	}
	return f
}

// IsCurrent reports whether the form is the one to offer under a protocol version.
func (f Form) IsCurrent(rules uint32) bool { return f.Rules <= rules && f.At(rules).ID == f.ID }

// IsFor reports whether a role gets a button for the form.
func (f Form) IsFor(role string) bool { return slices.Contains(f.Roles, role) }

// FieldsFor returns the fields that count beside some values.
func (f Form) FieldsFor(values url.Values) []Field {
	return slices.DeleteFunc(slices.Clone(f.Fields), func(field Field) bool {
		isAbsent := field.Kind == Given && field.Optional && values.Get(field.Name) == ""
		return isAbsent || field.Unless != "" && values.Get(field.Unless) != ""
	})
}

// Verb returns the words of the verb and its constant flags. A choice without a value has its usual one.
func (f Form) Verb(values url.Values) []string { return strings.Fields(f.expand(f.Words, values)) }

// expand puts the values of the fields into a pattern.
func (f Form) expand(pattern string, values url.Values) string {
	var pairs []string
	for _, field := range f.Fields {
		value := values.Get(field.Name)
		if field.Kind == Choice && !field.offers(value) {
			value = field.Options[0].Value
		}
		pairs = append(pairs, "{"+field.Name+"}", value)
	}
	return strings.NewReplacer(pairs...).Replace(pattern)
}
