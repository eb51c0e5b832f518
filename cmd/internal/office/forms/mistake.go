package forms

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A Mistake is the reason why a form was not accepted.
type Mistake struct {
	Field string // its name, or "" for the form as a whole
	Text  string
}

// Error implements error.
func (m *Mistake) Error() string { return m.Text }

var (
	lastMessage = regexp.MustCompile(`.*(\n .*)*$`)
	// notTheCause matches quotations and suggested commands, whose flags are not those that the verb has refused.
	notTheCause = regexp.MustCompile(`"(\\.|[^"\\])*"|tallyvault .*`)
	namedField  = regexp.MustCompile(`(--|\bfield )([a-z-]+)`)
	flagOrOther = regexp.MustCompile(`--[a-z-]+|` + notTheCause.String())
)

// MistakeIn finds the field whose flag, value or file is in the last message of a verb that has refused the form.
// Without such a field, it returns nil unless the person has typed a text that she could correct.
func (f Prefilled) MistakeIn(messages string) *Mistake {
	fields := slices.DeleteFunc(f.FieldsFor(f.Values), func(field Field) bool { return field.Kind == Given })
	refusal := lastMessage.FindString(messages)
	messages = withLabels(messages, fields)
	for _, named := range namedField.FindAllStringSubmatch(notTheCause.ReplaceAllString(refusal, ""), -1) {
		switch i := slices.IndexFunc(fields, func(field Field) bool { return field.Name == named[2] }); {
		case i < 0:
		case fields[i].Seldom && !f.Values.Has(named[2]) && len(f.uploaded[named[2]]) == 0: // the message only offers it
			return &Mistake{Text: messages}
		default:
			return &Mistake{named[2], messages}
		}
	}
	var general *Mistake
	for _, field := range fields {
		if slices.ContainsFunc(f.uploaded[field.Name], func(file string) bool { return strings.HasPrefix(refusal, file+":") }) {
			return &Mistake{field.Name, messages}
		}
		value := f.Values.Get(field.Name)
		if field.Kind != Text || value == "" {
			continue
		}
		quotation := fmt.Sprintf("%.30s", `"`+value+`"`) // a message cuts a long one
		if strings.Contains(refusal, quotation) || strings.HasPrefix(refusal, value+" ") {
			return &Mistake{field.Name, messages}
		}
		if !field.Seldom {
			general = &Mistake{Text: messages}
		}
	}
	return general
}

// withLabels replaces the flags of fields with their labels, except in quotations and commands.
func withLabels(messages string, fields []Field) string {
	return flagOrOther.ReplaceAllStringFunc(messages, func(found string) string {
		if i := slices.IndexFunc(fields, func(field Field) bool { return "--"+field.Name == found }); i >= 0 {
			return fields[i].Title()
		}
		return found
	})
}
