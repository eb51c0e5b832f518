package fsm

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// Every closed list of every command is checked, so that a later command cannot be forgotten.
func TestCheckWordsCoversAllCommands(t *testing.T) {
	lists := 0
	for _, spec := range CommandSpecs() {
		payload := spec.New()
		eachClosed(reflect.ValueOf(payload).Elem(), func(v reflect.Value, allowed []string, _ bool) {
			lists++
			v.SetString(allowed[0])
		})
		if wrong := CheckWords(payload); wrong != nil {
			t.Errorf("%s with allowed words: %v", spec.Name, wrong)
		}
		eachClosed(reflect.ValueOf(payload).Elem(), func(v reflect.Value, allowed []string, optional bool) {
			for _, word := range []string{"", "nonsense", strings.ToUpper(allowed[0])} {
				if word == "" && optional {
					continue
				}
				v.SetString(word)
				wrong := CheckWords(payload)
				if wrong == nil || wrong.Word != word || !strings.Contains(wrong.Error(), allowed[len(allowed)-1]) {
					t.Errorf("%s, %v with %q: %v", spec.Name, allowed, word, wrong)
				}
			}
			v.SetString(allowed[0])
		})
	}
	if lists < 8 {
		t.Errorf("found only %d closed lists", lists)
	}
}

// eachClosed yields the strings with the tag enum in a payload.
func eachClosed(v reflect.Value, yield func(v reflect.Value, allowed []string, optional bool)) {
	for i := range v.NumField() {
		field, f := v.Type().Field(i), v.Field(i)
		allowed := strings.Split(field.Tag.Get("enum"), ",")
		switch {
		case field.Tag.Get("enum") != "" && f.Kind() == reflect.String:
			yield(f, allowed, strings.HasSuffix(field.Tag.Get("json"), ",optional"))
		case field.Type.Kind() == reflect.Struct:
			eachClosed(f, yield)
		}
	}
}

func TestScopesAreClosedLists(t *testing.T) {
	var all []string
	for _, role := range []string{genesis.RoleProvider, genesis.RolePayer, genesis.RoleOracle, genesis.RoleAdmin, genesis.RoleAuditor} {
		all = append(all, RoleScopes(role)...)
	}
	all = append(all, ScopeRead)
	slices.Sort(all)
	all = slices.Compact(all)
	for _, payload := range []any{RegisterPrincipal{}, RegisterKey{}} {
		field, _ := reflect.TypeOf(payload).FieldByName("Scopes")
		listed := strings.Split(field.Tag.Get("enum"), ",")
		slices.Sort(listed)
		if !slices.Equal(listed, all) {
			t.Errorf("%T lists %v, the roles have %v", payload, listed, all)
		}
	}
	for _, test := range []struct {
		payload any
		want    string
	}{
		{&RegisterKey{Scopes: []string{"vote", "sell"}}, `scopes "sell" is not supported`},
		{&RegisterKey{Scopes: []string{"vote", "read"}}, ""},
		{&RegisterPrincipal{Role: "provider", Scopes: []string{"vote"}}, `scopes "vote" is not supported: it must be read, submit_reading, withdraw, settle or dispute`},
		{&RegisterPrincipal{Role: "oracle", Scopes: []string{"vote"}}, ""},
	} {
		said := ""
		if wrong := CheckWords(test.payload); wrong != nil {
			said = wrong.Error()
		}
		if test.want == "" && said != "" || !strings.Contains(said, test.want) {
			t.Errorf("%+v: %q, want %q", test.payload, said, test.want)
		}
	}
}

// eachChange sets each text and number of a payload to odd values, one at a time, and restores it.
func eachChange(v reflect.Value, path string, try func(path string)) {
	set := func(values ...any) {
		old := reflect.ValueOf(v.Interface())
		for _, value := range values {
			v.Set(reflect.ValueOf(value).Convert(v.Type()))
			try(fmt.Sprintf("%s = %.20v", path, value))
		}
		v.Set(old)
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() && !strings.HasSuffix(field.Name, "Header") {
				eachChange(v.Field(i), path+"."+field.Name, try)
			}
		}
	case reflect.Slice:
		if v.Len() > 0 && v.Type().Elem().Kind() != reflect.Uint8 {
			eachChange(v.Index(0), path, try)
			set(reflect.AppendSlice(v.Slice3(0, 1, 1), v).Interface(), v.Slice(0, 0).Interface())
		}
	case reflect.String:
		set("", "Barn 2", "Wpłata", "a\u202eb", strings.Repeat("a", 300), "other", "payer/city/held", "payee/x")
	case reflect.Uint8, reflect.Uint32, reflect.Uint64, reflect.Int64:
		set(0, 200, 1<<62)
	default:
	}
}

// CheckForm refuses nothing that the cluster accepts, and finds every malformed member of a command that people write.
func TestCheckFormAgreesWithApply(t *testing.T) {
	r := busy(t)
	all := append(r.oneOfEach(),
		r.threshold(&SetProvider{Provider: "sunny", Reason: "why"}), r.threshold(&SetDisplayName{Kind: NamedPrincipal, ID: "sunny", DisplayName: "Sun"}),
		r.threshold(&SetAsset{Asset: r.genesis.Money()}), r.threshold(&SetPayee{Payee: "smith", Address: "DE02120300000000202051"}))
	// Programs write these, from what the cluster has told them.
	generated := []Type{TypeSubmitReading, TypeSubmitReadings, TypeAttest, TypeReplaceNode, TypeRegisterKey, TypeRebaseMeter, TypeRecordPayout}
	flaws := 0
	for _, sample := range all {
		if flaw := CheckForm(sample.Body(), r.genesis); flaw != nil {
			t.Errorf("%s: %v", sample.Name(), flaw)
		}
		eachChange(reflect.ValueOf(sample.Body()).Elem(), sample.Name(), func(change string) {
			c, ok := r.signedBy(sample.Type, strict.Encode(sample.Body()))
			if !ok || c.Malformed() != nil {
				return
			}
			m := r.twin()
			raw := (&Entry{Number: m.Number() + 1, At: r.now, Commands: []*Command{c}}).Encode()
			e, err := DecodeEntry(raw)
			if err != nil {
				t.Fatal(err)
			}
			outcome, flaw := m.Apply(raw, e).Outcomes[0], CheckForm(c.Body(), r.genesis)
			switch refused := outcome.Refusal; {
			case flaw != nil && refused == nil && outcome.RefusedPayments() == nil && c.Type != TypeSubmitReadings:
				t.Errorf("%s is accepted, but has the flaw %v", change, flaw)
			case flaw != nil:
				flaws++
			case refused != nil && refused.Code == MalformedPayload && !slices.Contains(generated, c.Type):
				t.Errorf("%s has no flaw, but is refused: %v", change, refused)
			}
		})
	}
	if flaws < 200 {
		t.Errorf("only %d flaws", flaws)
	}
}

func TestFlawNamesRowAndValue(t *testing.T) {
	good := MeterRow{Meter: "a", Provider: "p", Payer: "q", Capacity: 1, IntervalMs: 1}
	bad := good
	bad.Meter = "Barn 2"
	for want, payload := range map[string]any{
		"2 Barn 2 malformed_id": &RegisterMeters{Market: "m", Meters: []MeterRow{good, bad}},
		"2 a twice":             &RegisterMeters{Market: "m", Meters: []MeterRow{good, good}},
		"2 Wpłata characters":   &Payout{Payouts: []PayoutRow{{Reference: "a"}, {Reference: "Wpłata"}}},
		"0 Wpłata characters":   &Deposit{Account: "treasury", Reference: "Wpłata"},
	} {
		if f := CheckForm(payload, nil); f == nil || fmt.Sprint(f.Row, " ", f.Value, " ", f.Field("reason")) != want {
			t.Errorf("got %+v, want %s", f, want)
		}
	}
}
