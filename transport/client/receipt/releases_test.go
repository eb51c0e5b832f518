package receipt

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/transport/api"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func older(name string) []byte {
	return must(os.ReadFile("../../../internal/e62c18a4/testdata/" + name))
}

// with adds members to the end of an object.
func with(object []byte, members string) []byte {
	return slices.Concat(object[:len(object)-1], []byte(","+members+"}"))
}

func TestOlderCommitteeWithReplacedNode(t *testing.T) {
	file, chain := older("replaced/genesis.json"), older("replaced/chain.json")
	hash := must(e62c18a4.ParseGenesis(file)).Hash
	for _, v := range []*Verifier{must(TrustGenesisFile(file, chain)), must(TrustGenesisHash(hash, chain))} {
		for _, name := range []string{"before", "after"} {
			text := older("replaced/" + name + ".tlog-proof")
			if p, err := v.Verify(text); err != nil || p.Release != "e62c18a4" || p.Body == nil || len(p.Unknown) > 0 {
				t.Errorf("%s: %+v, %v", name, p, err)
			}
			p := must(proof.ParseProof(text))
			_, err := v.Verify(proof.FormatProof(bytes.Replace(p.Leaf, []byte(`"at":1`), []byte(`"at":2`), 1), p.Index, p.Path, p.Note))
			wantPart(t, err, proof.PartInclusion)
		}
		_, err := v.Verify(older("replaced/by-replaced-node.proof"))
		wantPart(t, err, proof.PartPolicy)
	}
	_, err := must(TrustGenesisFile(file, nil)).Verify(older("replaced/after.tlog-proof"))
	wantPart(t, err, proof.PartPolicy)

	var c api.PolicyChain
	if err := json.Unmarshal(chain, &c); err != nil {
		t.Fatal(err)
	}
	steps := must(proof.ParseChain([]byte(c.Chain)))
	p := must(proof.ParseProof(steps[0].Decided))
	steps[0].Decided = proof.FormatProof(with(p.Leaf, `"note":1`), p.Index, p.Path, p.Note)
	c.Chain = string(proof.FormatChain(steps))
	for _, files := range [][2][]byte{{file, must(json.Marshal(c))}, {older("genesis.json"), chain}, {file, []byte("{}")}, {file, {}}, {chain, nil}} {
		_, err := TrustGenesisFile(files[0], files[1])
		wantPart(t, err, proof.PartPolicy)
	}
	_, err = TrustGenesisHash([32]byte{1}, chain)
	wantPart(t, err, proof.PartPolicy)
}

func TestGenesisFileOfToday(t *testing.T) {
	v := must(TrustGenesisFile(older("dbe36273/genesis.json"), nil))
	if p, err := v.Verify(older("dbe36273/settlement-energy.tlog-proof")); err != nil || p.Release != "" || len(p.Unknown) > 0 || v.Genesis == nil {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestEveryOlderLeaf(t *testing.T) {
	c := newCluster(t)
	byPolicy, byGenesis := must(TrustPolicy(c.genesis.Policy().Format(), "policy")), must(TrustGenesis(c.genesis, ""))
	absent := regexp.MustCompile(`,"(salt|recovery_key)":"0+"`)
	kinds := map[string]bool{}
	for _, leaf := range bytes.Split(bytes.TrimSpace(older("receipts.jsonl")), []byte("\n")) {
		file := c.receipt(t, leaf, 2)
		p := must(byPolicy.Verify(file))
		if kinds[p.Kind] = true; p.Release != "e62c18a4" || len(p.Unknown) > 0 || !bytes.Equal(absent.ReplaceAll(strict.Encode(p.Body), nil), leaf) {
			t.Errorf("%s: %+v", leaf, p)
		}
		_, err := byGenesis.Verify(file)
		wantPart(t, err, proof.PartLeaf)
	}
	if len(kinds) != 10 {
		t.Errorf("kinds: %v", kinds)
	}
	for line := range strings.FieldsSeq(string(older("commands.base64"))) {
		leaf := must(base64.StdEncoding.DecodeString(line))
		if p := must(byPolicy.Verify(c.receipt(t, leaf, 2))); !bytes.Equal(p.Body.(*fsm.Command).Frame(), leaf[1:]) {
			t.Errorf("%s: %+v", line, p)
		}
	}
}

func TestLeavesOfANewerRelease(t *testing.T) {
	c := newCluster(t)
	v := must(TrustGenesis(c.genesis, ""))
	head := func(kind string) []byte { return strict.Encode(fsm.ReceiptHead{Kind: kind}) }
	for leaf, want := range map[string]string{
		string(with(release, `"tax":{"rate":7},"Net":"\u202e"`)):                                                  `release *fsm.ReleaseReceipt [tax = {"rate":7} Net = "\u202e"]`,
		string(with(release, "\"a\\nb\":\"\u202e\"")):                                                             `release *fsm.ReleaseReceipt ["a\nb" = "\"\u202e\""]`,
		string(with(head("gift"), `"event":"x"`)):                                                                 `gift <nil> [kind = "gift" event = "x"]`,
		string(strict.Encode(fsm.PauseReceipt{ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindPause}, Scope: "bank"})): `pause *fsm.PauseReceipt [scope = "bank"]`,
		"\x02\x03\xe7\x01": `unknown command <nil> [type = 999]`,
	} {
		p, err := v.Verify(c.receipt(t, []byte(leaf), 2))
		if got := fmt.Sprintf("%s %T %v", p.Kind, p.Body, p.Unknown); err != nil || got != want || string(p.Text) != leaf {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
		if _, _, err := fsm.ParseReceipt([]byte(leaf)); err == nil && p.Kind != fsm.KindPause {
			t.Errorf("nodes accept %s", leaf)
		}
	}
	for _, leaf := range [][]byte{
		with(release, `"tax":1,"net":"5"`), with(release, `"tax":1,"rehearsal":"no"`), with(head("release"), `"tax":1`),
		head(KindCommand), head("a\nb"), []byte(`{"kind":"gift"}`), append([]byte("{ "), release[1:]...),
	} {
		_, err := v.Verify(c.receipt(t, leaf, 2))
		wantPart(t, err, proof.PartLeaf)
	}
}

func TestWalkOfOtherReleases(t *testing.T) {
	c := newCluster(t)
	v, p := must(TrustPolicy(c.genesis.Policy().Format(), "policy")), newPayout(t, c)
	p.leaves = func(p *payout) [][]byte {
		return [][]byte{with(strict.Encode(p.settlement), `"tax":"1"`), strict.Encode(p.release), strict.Encode(fsm.ReceiptHead{Kind: "gift"})}
	}
	if w, err := v.VerifyWalk(p.file(t, c, nil)); err != nil || len(w.Unknown) != 2 || w.Unknown[0].Unknown[0].Path != "tax" || w.Unknown[1].Kind != "gift" {
		t.Errorf("%+v, %v", w.Unknown, err)
	}
	file := must(json.Marshal(Walk{Format: WalkFormat, Receipts: []string{string(older("reading-2.tlog-proof"))}}))
	if _, err := must(TrustGenesisFile(older("genesis.json"), nil)).VerifyWalk(file); err == nil || !strings.Contains(err.Error(), "of release v0.1.0") {
		t.Errorf("a walk of older receipts: %v", err)
	}
}
