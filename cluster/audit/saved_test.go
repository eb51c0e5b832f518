package audit

import (
	"crypto/sha256"
	"encoding/gob"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cluster/internal/priceaudit"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// layout describes a type, and fails for a field that package gob would leave out.
func layout(t *testing.T, of reflect.Type) string {
	switch {
	case reflect.PointerTo(of).Implements(reflect.TypeFor[gob.GobEncoder]()):
		return of.String()
	case of.Kind() == reflect.Map:
		return layout(t, of.Key()) + ":" + layout(t, of.Elem())
	case of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice || of.Kind() == reflect.Array:
		return layout(t, of.Elem())
	case of.Kind() != reflect.Struct:
		return of.Kind().String()
	}
	var fields []string
	for f := range of.Fields() {
		if !f.IsExported() {
			t.Errorf("%v.%s is not saved", of, f.Name)
		}
		fields = append(fields, f.Name+" "+layout(t, f.Type))
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

func TestAllOfTheBooksIsSaved(t *testing.T) {
	s := emptyBooks(new(genesis.Signed))
	saved, described := map[uintptr]reflect.Type{}, ""
	for _, part := range s.parts() {
		saved[reflect.ValueOf(part).Pointer()] = reflect.TypeOf(part).Elem()
		described += layout(t, reflect.TypeOf(part)) + "\n"
	}
	var left []string
	var walk func(name string, v reflect.Value)
	walk = func(name string, v reflect.Value) {
		switch v = reflect.Indirect(v); {
		case saved[v.UnsafeAddr()] == v.Type():
		case v.Kind() == reflect.Struct:
			for f, field := range v.Fields() {
				walk(f.Name, field)
			}
		default:
			left = append(left, name)
		}
	}
	walk("", reflect.ValueOf(s.Books))
	if want := []string{"balances", "epochBlocks", "OnTransfer", "Posted"}; !slices.Equal(left, want) {
		t.Errorf("not saved are %v, want only %v", left, want)
	}
	if sum := fmt.Sprintf("%d %.8x", savedVersion, sha256.Sum256([]byte(described))); sum != "1 5815bf7c080d4281" {
		t.Errorf("version and layout are %s. If the layout has changed, raise savedVersion:\n%s", sum, described)
	}
}

func TestLayoutOfSavedPrices(t *testing.T) {
	described := ""
	for f := range reflect.TypeFor[priceaudit.Book]().Fields() {
		if f.Name != "before" { // it comes from the saved state
			described += f.Name + " " + layout(t, f.Type) + "\n"
		}
	}
	if sum := fmt.Sprintf("%d %.8x", pricedVersion, sha256.Sum256([]byte(described))); sum != "2 b8120fb4475b6777" {
		t.Errorf("version and layout are %s. If the layout has changed, raise pricedVersion:\n%s", sum, described)
	}
}

func TestSettlementSetStaysSmall(t *testing.T) {
	const n, hole = 64*64*3 + 100, 5000
	s := settlementSet{}
	for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(n) {
		if i != hole {
			s.add("energy", uint64(i))
		}
	}
	for i := range uint64(n + 200) {
		if s.has("energy", i) != (i < n && i != hole) || s.has("heat", i) {
			t.Fatalf("wrong about %d", i)
		}
	}
	if len(s) > 5 {
		t.Errorf("it has %d words", len(s))
	}
}
