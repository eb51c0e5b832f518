package e62c18a4

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func stored(name string) []byte { return must(os.ReadFile("testdata/" + name)) }

func TestStoredFilesVerify(t *testing.T) {
	g := must(ParseGenesis(stored("genesis.json")))
	if g.ClusterID() != "bfc3ca4bc4a19b274edda442d9f7b4a6" || g.ShortHash() != "bfc3 ca4b c4a1 9b27" || !bytes.Equal(g.Policy().Format(), stored("policy")) {
		t.Errorf("cluster %s (%s) has the policy\n%s", g.ClusterID(), g.ShortHash(), g.Policy().Format())
	}
	for name, want := range map[string]string{"settlement-1.tlog-proof": "release", "reading-2.tlog-proof": "settlement"} {
		leaf := must(proof.VerifyProof(g.Policy(), stored(name))).Leaf
		kind, body, err := ParseReceipt(leaf)
		if err != nil || kind != want || !bytes.Equal(strict.Encode(body), leaf) {
			t.Errorf("%s: got %s, %+v, %v", name, kind, body, err)
		}
	}
}

func TestOnlyThisReleaseIsRecognized(t *testing.T) {
	leaf := func(name string) []byte { return must(proof.ParseProof(stored(name))).Leaf }
	for name, c := range map[string]struct {
		data []byte
		want [3]bool
	}{
		"genesis":       {stored("genesis.json"), [3]bool{true, false, false}},
		"node":          {stored("node.json"), [3]bool{false, true, false}},
		"receipt":       {leaf("settlement-1.tlog-proof"), [3]bool{false, false, true}},
		"later genesis": {data: stored("dbe36273/genesis.json")},
		"later node":    {data: stored("dbe36273/node.json")},
		"later receipt": {data: leaf("dbe36273/settlement-energy.tlog-proof")},
		"nothing":       {},
	} {
		if got := [3]bool{IsGenesis(c.data), IsNodeFile(c.data), IsReceipt(c.data)}; got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestAlteredGenesisIsRefused(t *testing.T) {
	for want, alter := range map[string]func(*envelope.Envelope){
		"not signed by node node-a": func(e *envelope.Envelope) {
			e.Payload = bytes.Replace(e.Payload, []byte("feeder-7"), []byte("feeder-8"), 1)
		},
		"not signed by node node-c": func(e *envelope.Envelope) { e.Signatures = e.Signatures[:2] },
		"4 signatures for 3 nodes":  func(e *envelope.Envelope) { e.Signatures = append(e.Signatures, envelope.Signature{}) },
		"not a valid committee": func(e *envelope.Envelope) {
			e.Payload = bytes.Replace(e.Payload, []byte(`"cosigners":2`), []byte(`"cosigners":1`), 1)
		},
	} {
		e := must(envelope.Parse(stored("genesis.json")))
		alter(&e)
		if _, err := ParseGenesis(e.JSON()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestDataErrorNamesReleaseAndNextStep(t *testing.T) {
	text := (&DataError{Name: "genesis.json"}).Error()
	for _, want := range []string{"genesis.json was written by release v0.1.0", "not corrupt", "migrate --help"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q lacks %q", text, want)
		}
	}
}
