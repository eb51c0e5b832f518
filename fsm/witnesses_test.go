package fsm

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

func namedWitness(name string) NamedWitness {
	return NamedWitness{Key: proof.CosignerVKey(name, publicOf(testKey(name))), URL: "https://w.example/" + name}
}

func TestSetWitnesses(t *testing.T) {
	r := world(t)
	var most []NamedWitness
	for i := range MaxOutsideWitnesses {
		most = append(most, namedWitness(fmt.Sprint("w", i)))
	}
	r.must(r.threshold(&SetWitnesses{Witnesses: most, Required: 2}))
	named := r.m.View().Witnessing()
	if restored := restore(t, r, r.m.View()).View().Witnessing(); len(named.Witnesses) != len(most) || named.Required != 2 || !reflect.DeepEqual(restored, named) {
		t.Fatalf("%+v is restored as %+v", named, restored)
	}

	one := most[0]
	for name, b := range map[string]*SetWitnesses{
		"too many":           {Witnesses: append(most[:len(most):len(most)], namedWitness("more"))},
		"more than all":      {Witnesses: most[:1], Required: 2},
		"twice":              {Witnesses: []NamedWitness{one, {one.Key, "https://other.example"}}},
		"one key, two names": {Witnesses: []NamedWitness{one, {proof.CosignerVKey("other", publicOf(testKey("w0"))), one.URL}}},
		"a node's key":       {Witnesses: []NamedWitness{{proof.CosignerVKey("other", r.m.state.members[0].CosignerKey), one.URL}}},
		"a node's name":      {Witnesses: []NamedWitness{namedWitness(r.m.state.genesis.ClusterID() + "/node-x")}},
		"a log's key":        {Witnesses: []NamedWitness{{proof.LogVKey("w0", publicOf(testKey("w0"))), one.URL}}},
		"a weak key":         {Witnesses: []NamedWitness{{proof.CosignerVKey("weak", [32]byte{1}), one.URL}}},
		"no web address":     {Witnesses: []NamedWitness{{one.Key, "file:///etc/passwd"}}},
		"a password":         {Witnesses: []NamedWitness{{one.Key, "https://me:secret@w.example"}}},
		"a second line":      {Witnesses: []NamedWitness{{one.Key, "https://w.example\nquorum none"}}},
		"a long address":     {Witnesses: []NamedWitness{{one.Key, "https://" + strings.Repeat("a", maxWitnessURL)}}},
	} {
		if o := r.send(r.threshold(b))[0]; o.Refusal == nil || o.Refusal.Field("reason") != reasonWitnesses || !reflect.DeepEqual(r.m.View().Witnessing(), named) {
			t.Errorf("%s: %v", name, o.Refusal)
		}
	}
	r.must(r.threshold(&SetWitnesses{Witnesses: []NamedWitness{{proof.CosignerVKey("w", publicOf(testKey("node-d cosigner"))), one.URL}}}))
	if o := r.send(r.threshold(r.replacement("node-c", newNode("node-d", 9))))[0]; o.Refusal == nil || o.Refusal.Field("field") != "cosigner_key" {
		t.Errorf("a node with the key of a witness: %v", o.Refusal)
	}
	r.must(r.threshold(&SetWitnesses{}))
	if left := restore(t, r, r.m.View()).View().Witnessing(); len(left.Witnesses) > 0 || left.Required > 0 {
		t.Errorf("%+v is left", left)
	}
}

func TestMLDSAWitnessesNeedRules2(t *testing.T) {
	r := world(t)
	var most []NamedWitness
	for i := range byte(MaxOutsideWitnesses) {
		most = append(most, NamedWitness{proof.NewMLDSACosigner(fmt.Sprint("w", i), [32]byte{i}).VKey(), "https://w.example"})
	}
	if o := r.send(r.threshold(&SetWitnesses{Witnesses: most}))[0]; o.Refusal == nil || o.Refusal.Code != InvalidTarget || o.Refusal.Field("reason") != reasonWitnesses {
		t.Errorf("under rules 1: %v", o.Refusal)
	}
	r.activate(rules2)
	for name, second := range map[string]NamedWitness{
		"both keys of one witness": namedWitness("w0"),
		"one key, two names":       {proof.NewMLDSACosigner("other", [32]byte{}).VKey(), most[0].URL},
		"a node's name":            {proof.NewMLDSACosigner(r.m.state.genesis.ClusterID()+"/node-x", [32]byte{9}).VKey(), most[0].URL},
	} {
		if o := r.send(r.threshold(&SetWitnesses{Witnesses: []NamedWitness{most[0], second}}))[0]; o.Refusal == nil || o.Refusal.Field("reason") != reasonWitnesses {
			t.Errorf("%s: %v", name, o.Refusal)
		}
	}
	r.must(r.threshold(&SetWitnesses{Witnesses: most, Required: 5}))
	named := r.m.View().Witnessing()
	if restored := restore(t, r, r.m.View()).View().Witnessing(); !named.HasMLDSA() || named.Witnesses[7].VKey() != most[7].Key || !reflect.DeepEqual(restored, named) {
		t.Errorf("%d witnesses are restored as %d", len(named.Witnesses), len(restored.Witnesses))
	}
}
