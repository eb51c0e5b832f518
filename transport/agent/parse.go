package agent

import (
	"bytes"
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Limits of a policy file. A valid one has fewer levels.
const (
	maxPolicyBytes = 1 << 20
	maxPolicyDepth = 16
)

// PolicyError is an error in a policy with its position.
type PolicyError struct {
	Member       string // like "rule 2: night.from"; empty for the whole file
	Line, Column int    // counted from 1; 0 if the policy did not come from a file
	Reason       string

	pointer jsontext.Pointer
}

func (f *PolicyError) Error() string {
	var b strings.Builder
	if f.Line > 0 {
		fmt.Fprintf(&b, "line %d, column %d: ", f.Line, f.Column)
	}
	if f.Member != "" {
		fmt.Fprintf(&b, "%.200s: ", f.Member)
	}
	return fmt.Sprintf("%s%.500s", &b, f.Reason)
}

// ReadPolicy reads a policy file.
func ReadPolicy(file string) (Policy, error) {
	text, err := limited.ReadFile(file, maxPolicyBytes)
	if err != nil {
		return Policy{}, fmt.Errorf("reading the policy: %w", err)
	}
	p, err := ParsePolicy(text)
	if err != nil {
		return Policy{}, fmt.Errorf("policy %s: %w", file, err)
	}
	for name, source := range p.References {
		if source.File != "" && !filepath.IsAbs(source.File) {
			source.File = filepath.Join(filepath.Dir(file), source.File)
			p.References[name] = source
		}
	}
	return p, nil
}

// ParsePolicy parses a policy. It rejects unknown members, since a misspelt limit
// would not limit anything. The error is a *[PolicyError], or several joined ones.
func ParsePolicy(text []byte) (Policy, error) {
	if len(text) > maxPolicyBytes {
		return Policy{}, &PolicyError{Reason: fmt.Sprintf("the policy has more than %d bytes", maxPolicyBytes)}
	}
	places, err := locate(text)
	if err != nil {
		return Policy{}, policyErrorOf(text, err)
	}
	p, err := decode(text)
	if err != nil {
		return Policy{}, policyErrorOf(text, err)
	}
	p.Default = cmp.Or(p.Default, Abstain)
	var in validation
	in.requireMembers(places, reflect.ValueOf(p), "")
	found := in.errors
	if len(found) == 0 {
		found = p.check()
	}
	for _, f := range found {
		f.Line, f.Column = position(text, places.nearest(f.pointer))
	}
	if len(found) > 0 {
		return Policy{}, joinErrors(found)
	}
	return p, nil
}

// decode reads the members of a policy, and keeps the units of each rule's limits.
func decode(text []byte) (p Policy, err error) {
	quantities := map[string][]quantity{} // by index of the rule
	readLimit := func(in *jsontext.Decoder, field *api.Uint64) error {
		if in.PeekKind() != jsontext.KindString {
			return errors.ErrUnsupported // the default decoder reports it
		}
		token, err := in.ReadToken()
		if err != nil {
			return err
		}
		value := token.String()
		rule, member, _ := strings.Cut(strings.TrimPrefix(string(in.StackPointer()), "/rules/"), "/")
		if err := field.UnmarshalText([]byte(value)); err == nil || strings.HasSuffix(member, "_ppm") {
			return err
		}
		q, err := parseQuantity(member, value)
		*field, quantities[rule] = q.parsed, append(quantities[rule], q)
		return err
	}
	err = json.Unmarshal(text, &p, json.RejectUnknownMembers(true), json.WithUnmarshalers(json.UnmarshalFromFunc(readLimit)))
	for i := range p.Rules {
		if found := quantities[strconv.Itoa(i)]; found != nil {
			p.Rules[i].quantities = &found
		}
	}
	return p, err
}

// requireMembers adds an error for every missing member that is not optional. The
// tags define which are.
func (in *validation) requireMembers(found offsets, v reflect.Value, at jsontext.Pointer) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			in.requireMembers(found, v.Elem(), at)
		}
	case reflect.Slice:
		for i := range v.Len() {
			in.requireMembers(found, v.Index(i), at.AppendToken(strconv.Itoa(i)))
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			in.requireMembers(found, v.MapIndex(key), at.AppendToken(key.String()))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if !v.Type().Field(i).IsExported() {
				continue
			}
			name, rest, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
			member := at.AppendToken(name)
			if _, there := found[member]; !there && rest == "" {
				in.add(member, "this member is missing")
			}
			in.requireMembers(found, v.Field(i), member)
		}
	default: // has no members
	}
}

func joinErrors(found []*PolicyError) error {
	errs := make([]error, 0, len(found))
	for _, f := range found {
		errs = append(errs, f)
	}
	return errors.Join(errs...)
}

// offsets are the positions of a text's members and elements.
type offsets map[jsontext.Pointer]int64

// locate finds the position of every member. It rejects invalid JSON, and also
// null, which would have the effect of an absent member.
func locate(text []byte) (offsets, error) {
	found := offsets{}
	in := jsontext.NewDecoder(bytes.NewReader(text))
	for {
		token, err := in.ReadToken()
		if errors.Is(err, io.EOF) && len(found) > 0 {
			return found, nil
		}
		if err != nil {
			return nil, err
		}
		at, pointer := in.InputOffset()-int64(len(token.String())), in.StackPointer()
		if token.Kind() == jsontext.KindString {
			at -= 2 // its quotes
		}
		if token.Kind() == jsontext.KindNull {
			return nil, &PolicyError{pointer: pointer, Reason: "null is not allowed; omit the member", Line: int(at)}
		}
		if in.StackDepth() > maxPolicyDepth {
			return nil, &PolicyError{Reason: fmt.Sprintf("it is nested more than %d levels deep, which no policy is", maxPolicyDepth), Line: int(at)}
		}
		if _, known := found[pointer]; !known {
			found[pointer] = max(at, 0)
		}
	}
}

// nearest returns the position of a member, or of the nearest enclosing one that
// exists.
func (p offsets) nearest(pointer jsontext.Pointer) int64 {
	for ; pointer != ""; pointer = pointer.Parent() {
		if at, ok := p[pointer]; ok {
			return at
		}
	}
	return p[""]
}

// policyErrorOf converts an error of the decoder.
func policyErrorOf(text []byte, err error) *PolicyError {
	var mine *PolicyError
	var wrongForm *jsontext.SyntacticError
	var wrongValue *json.SemanticError
	at, f := int64(len(text)), &PolicyError{Reason: err.Error()}
	switch {
	case errors.As(err, &mine):
		at, f = int64(mine.Line), mine
	case errors.As(err, &wrongForm):
		at, f = wrongForm.ByteOffset, &PolicyError{pointer: wrongForm.JSONPointer, Reason: wrongForm.Err.Error()}
	case errors.As(err, &wrongValue):
		at, f = wrongValue.ByteOffset, &PolicyError{pointer: wrongValue.JSONPointer, Reason: semantic(wrongValue)}
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		f.Reason = "the policy is incomplete"
	}
	if at < int64(len(text)) {
		at += int64(len(text[at:]) - len(bytes.TrimLeft(text[at:], " \t\r\n,:")))
	}
	f.Member = memberOf(f.pointer)
	f.Line, f.Column = position(text, at)
	return f
}

// semantic explains why a value does not fit.
func semantic(e *json.SemanticError) string {
	switch {
	case errors.Is(e.Err, json.ErrUnknownName):
		return "unknown member"
	case e.JSONKind != 0 && e.JSONKind != jsontext.KindString && e.GoType != nil && reflect.PointerTo(e.GoType).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		return fmt.Sprintf("expected a string in quotes, found %s", kinds[e.JSONKind])
	case e.Err != nil:
		return e.Err.Error()
	case e.JSONKind != 0 && e.GoType != nil:
		return fmt.Sprintf("%s is not allowed here", kinds[e.JSONKind])
	}
	return e.Error()
}

var kinds = map[jsontext.Kind]string{
	jsontext.KindNull: "null", jsontext.KindTrue: "true", jsontext.KindFalse: "false", jsontext.KindString: "a string",
	jsontext.KindNumber: "a number", jsontext.KindBeginObject: "an object", jsontext.KindBeginArray: "a list",
}

// memberOf names a member for people: rules are counted from 1.
func memberOf(pointer jsontext.Pointer) string {
	var rule string
	var path []string
	for token := range pointer.Tokens() {
		if len(path) == 1 && path[0] == "rules" && rule == "" {
			if n, err := strconv.Atoi(token); err == nil {
				rule, path = fmt.Sprintf("rule %d", n+1), nil
				continue
			}
		}
		path = append(path, token)
	}
	if rule != "" && len(path) > 0 {
		rule += ": "
	}
	return rule + strings.Join(path, ".")
}

// position returns the line and column of an offset, counted from 1.
func position(text []byte, at int64) (line, column int) {
	before := text[:min(at, int64(len(text)))]
	return bytes.Count(before, []byte("\n")) + 1, len(before) - bytes.LastIndexByte(before, '\n')
}
