package forms

import (
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/advice"
)

// Prefilled is a form with the values of a printed command.
type Prefilled struct {
	Form
	Values url.Values

	uploaded url.Values
}

// Match returns the forms that do the work of a printed command. A form must have a field for each of its words, so
// no part of a command is lost. Only the key and the name of a written file are the form's own.
func Match(command string) (found []Prefilled) {
	line := advice.Parse(command)
	if len(line) < 2 || line[0] != advice.Program {
		return nil
	}
	for _, form := range All() {
		if values, fits := form.valuesIn(line[1:]); fits {
			found = append(found, Prefilled{Form: form, Values: values})
		}
	}
	return found
}

// placeholders stand in printed commands for the values that the reader must fill in.
var placeholders = []string{
	"ACCOUNT", "ADDRESS", "AMOUNT", "DAY", "FILE", "FIRST_VALUE", "IBAN", "MONTH", "NAME", "NUMBER", "REASON", "REFERENCE", "REGISTER",
	"RESULT", "SETTLEMENT", "TEXT", "TIME", "WITHDRAWAL",
}

// valuesIn returns the values that a command gives to the fields, and whether it is this form's command.
func (f Form) valuesIn(command []string) (values url.Values, fits bool) {
	values = url.Values{}
	var constant []string // flags
	for word := range strings.FieldsSeq(f.Words) {
		switch {
		case word == "--":
		case strings.HasPrefix(word, "--"):
			constant = append(constant, word)
		case len(command) > 0 && f.takeVerb(word, command[0], values):
			command = command[1:]
		default:
			return nil, false
		}
	}
	if (f.Out != "") != slices.Contains(command, "--out") {
		return nil, false
	}
	others := f.takeFields(command, values)
	slices.Sort(others)
	slices.Sort(constant)
	if !slices.Equal(others, constant) {
		return nil, false
	}
	for _, field := range f.Fields {
		isNeedless := values.Has(field.Unless)
		mayStayOpen := field.Kind == Month || field.Kind == Choice
		switch has := values.Has(field.Name); {
		case has && isNeedless, !has && field.IsRequired() && !mayStayOpen:
			return nil, false
		}
		if field.IsUpload() || slices.Contains(placeholders, values.Get(field.Name)) {
			values.Del(field.Name)
		}
	}
	return values, true
}

// takeVerb reports whether a word of a command is a word of the form's verb, or a choice in its place.
func (f Form) takeVerb(own, word string, values url.Values) bool {
	for _, field := range f.Fields {
		if own == "{"+field.Name+"}" && field.offers(word) {
			values.Set(field.Name, word)
			return true
		}
	}
	return own == word
}

// takeFields moves arguments and flags into values. It returns the other words, with each flag joined to its value.
func (f Form) takeFields(command []string, values url.Values) (others []string) {
	for len(command) > 0 {
		word, value := command[0], command[0]
		command = command[1:]
		name, isFlag := strings.CutPrefix(word, "--")
		if isFlag {
			value = On
			if len(command) > 0 && !strings.HasPrefix(command[0], "--") {
				value, command = command[0], command[1:]
				word += "=" + value
			}
		}
		at := slices.IndexFunc(f.Fields, func(field Field) bool {
			if isFlag {
				return field.Use == Flag && field.Name == name && field.takes(value, values)
			}
			return field.Use == Argument && field.takes(value, values)
		})
		isOwn := isFlag && (name == "key" || name == "out")
		if at >= 0 {
			values.Set(f.Fields[at].Name, value)
		} else if !isOwn {
			others = append(others, word)
		}
	}
	return others
}

// takes reports whether a field is still free, and can show a value.
func (f Field) takes(value string, values url.Values) bool {
	switch {
	case values.Has(f.Name):
		return false
	case f.Kind == Choice:
		return f.offers(value) || slices.Contains(placeholders, value)
	}
	return (f.Kind == Switch) == (value == On)
}
