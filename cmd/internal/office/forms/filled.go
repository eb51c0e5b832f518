package forms

import (
	"errors"
	"fmt"
	"mime/multipart"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// A Line is a command line without the flags for the cluster and the key.
type Line struct {
	Words     []string // the verb and its flags
	Arguments []string // from a person or a node: they must never count as flags

	Passphrase string // for a new key, or ""
}

// Filled is a form with a person's values and files.
type Filled struct {
	Form
	Values url.Values // without the files
	Line   Line
	Files  *userfiles.Memory

	uploaded url.Values // the names of the files, by field
	digests  []string   // of the uploads
}

// Read turns the values and files of a request into a command line. Its error is a [*Mistake]. The result has
// her values even then.
func Read(form Form, values url.Values, uploads map[string][]*multipart.FileHeader) (*Filled, error) {
	f := &Filled{Form: form, Values: url.Values{}, uploaded: url.Values{}, Files: userfiles.NewMemory(maxFiles)}
	for _, field := range form.FieldsFor(values) {
		if value := strings.TrimSpace(values.Get(field.Name)); value != "" && !field.IsUpload() && field.Kind != Secret {
			if field.lacksUnit(value) {
				value += values.Get(field.Name + "-unit") // a page sends it if the label has a unit
			}
			f.Values.Set(field.Name, value)
		}
	}
	f.Line.Words = form.Verb(f.Values)
	if end := slices.Index(f.Line.Words, "--"); end >= 0 {
		f.Line = Line{Words: slices.Clone(f.Line.Words[:end]), Arguments: f.Line.Words[end+1:]}
	}
	for _, field := range form.FieldsFor(f.Values) {
		if field.Kind == Secret {
			f.Line.Passphrase = values.Get(field.Name)
			if f.Line.Passphrase != values.Get(field.Name+"-again") {
				return f, &Mistake{field.Name, field.Title() + ": the two differ, so type both again."}
			}
		}
		if field.lacksUnit(f.Values.Get(field.Name)) {
			return f, &Mistake{field.Name, field.Title() + ": this has no unit, so write one after the number."}
		}
		if err := f.add(field, uploads[field.Name]); err != nil {
			return f, &Mistake{field.Name, field.Title() + ": " + sentence.End(err.Error())}
		}
	}
	if form.Out != "" {
		f.Line.Words = append(f.Line.Words, "--out="+plainName(form.expand(form.Out, f.Values)))
	}
	return f, nil
}

// lacksUnit reports whether a value of the field depends on a unit of quantity that it does not name.
func (f Field) lacksUnit(value string) bool {
	number, typed := unit.Split(value)
	if !unit.IsNumber(value) || strings.Trim(number, "0.") == "" {
		return false
	}
	if f.Measure == Price {
		return !entered.NamesDivisor(value)
	}
	return f.Measure == Quantity && typed == ""
}

// add adds the words of one field to the line.
func (f *Filled) add(field Field, uploads []*multipart.FileHeader) (err error) {
	values := f.Values[field.Name]
	if field.IsUpload() {
		if values, err = f.receive(field, uploads); err != nil {
			return err
		}
		f.uploaded[field.Name] = values
	}
	if len(values) == 0 && field.IsRequired() {
		return errors.New("this is missing")
	}
	for _, value := range values {
		switch {
		case field.Kind == Choice && !field.offers(value), field.Kind == Switch && value != On:
			return fmt.Errorf("%.40q is none of its choices", value)
		case field.Use == Argument:
			f.Line.Arguments = append(f.Line.Arguments, value)
		case field.Use == Flag:
			f.Line.Words = append(f.Line.Words, "--"+field.Name+"="+value)
		}
	}
	return nil
}

// Entered returns the form without the content of its files.
func (f *Filled) Entered() Prefilled {
	return Prefilled{Form: f.Form, Values: f.Values, uploaded: f.uploaded}
}

// On is the value of a switch that is on.
const On = "true"

// Digest is the same for the same command line and files.
func (f *Filled) Digest() string {
	return fmt.Sprintf("%q %q %q", f.Line.Words, f.Line.Arguments, f.digests)
}

// plainName returns a name for a file that each system takes.
func plainName(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) || c == '.' || c == '_' {
			return c
		}
		return '-'
	}, text)
}
