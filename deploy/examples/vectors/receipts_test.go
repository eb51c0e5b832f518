package vectors

import (
	"bytes"
	"encoding/hex"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// receiptsFile is receipts.json: receipt files under the policy of genesis.
type receiptsFile struct {
	Policy string        `json:"policy"`
	Good   []goodReceipt `json:"good"`
	Bad    []badReceipt  `json:"bad"`
}

type goodReceipt struct {
	Name      string   `json:"name"`
	Index     uint64   `json:"index"`
	Size      uint64   `json:"size"`
	Root      string   `json:"root_hex"`
	Leaf      string   `json:"leaf_hex"`
	LeafText  string   `json:"leaf_text,omitempty"` // if it is a receipt
	Cosigners []string `json:"cosigners"`
	Reading   string   `json:"cited_reading,omitempty"` // identity of the single reading that a settlement cites
	File      string   `json:"file"`
}

type badReceipt struct {
	Name string     `json:"name"`
	Part proof.Part `json:"part"`
	File string     `json:"file"`
}

func (w *world) goodReceipt(name string, leaf uint64, nodes ...string) goodReceipt {
	w.t.Helper()
	file := w.receipt(leaf, nodes...)
	v, err := proof.VerifyProof(w.genesis.Policy(), file)
	if err != nil {
		w.t.Errorf("%s: %v", name, err)
	}
	g := goodReceipt{
		Name: name, Index: v.Index, Size: v.Checkpoint.Size, Root: hex.EncodeToString(v.Checkpoint.Root[:]), Leaf: hex.EncodeToString(v.Leaf),
		Cosigners: v.Cosigners, File: string(file),
	}
	if v.Leaf[0] == fsm.LeafReceipt {
		g.LeafText = string(v.Leaf)
	}
	return g
}

func TestVectorsReceipts(t *testing.T) {
	w := newWorld(t)
	settlement := w.leafOf(fsm.KindSettlement)
	first := w.goodReceipt("settlement, two of three cosigned", settlement, "node-a", "node-c")
	first.Reading = w.readingNumbered(2).Identity().String()
	cases := receiptsFile{Policy: string(w.genesis.Policy().Format()), Good: []goodReceipt{
		first,
		w.goodReceipt("baseline, all cosigned", w.leafOf(fsm.KindReading), "node-a", "node-b", "node-c"),
		w.goodReceipt("threshold command", w.leafOf(fsm.KindThreshold), "node-b", "node-c"),
		w.goodReceipt("first leaf, an entry header", 0, "node-a", "node-b"),
		w.goodReceipt("last leaf", w.cut.Size-1, "node-a", "node-b"),
	}}
	good := w.receipt(settlement, "node-a", "node-c")
	for _, c := range badReceipts(w, settlement, string(good)) {
		_, err := proof.VerifyProof(w.genesis.Policy(), []byte(c.File))
		refused, ok := errors.AsType[*proof.Error](err)
		if !ok || refused.Part != c.Part {
			t.Errorf("%s: %v, want %s", c.Name, err, c.Part)
		}
		cases.Bad = append(cases.Bad, c)
	}
	file(t, "receipt.tlog-proof", good)
	document(t, "receipts.json", cases)
}

func badReceipts(w *world, leaf uint64, good string) []badReceipt {
	lines := strings.SplitAfter(good, "\n")
	gap := slices.Index(lines, "\n") // between path and note
	note := gap + 1
	edit := func(change func(l []string) []string) string { return strings.Join(change(slices.Clone(lines)), "") }
	replace := func(i int, line string) string {
		return edit(func(l []string) []string { l[i] = line; return l })
	}
	drop := func(i int) string { return edit(func(l []string) []string { return slices.Delete(l, i, i+1) }) }
	richer := bytes.Replace(w.leaves[leaf], []byte(`"net":"37"`), []byte(`"net":"97"`), 1)
	if bytes.Equal(richer, w.leaves[leaf]) {
		w.t.Errorf("no net amount to change in %s", richer)
	}
	forged := string(proof.FormatProof(richer, leaf, nil, nil))
	forgedExtra := strings.SplitAfter(forged, "\n")[1]
	number := decimal(leaf)
	return []badReceipt{
		{"another header", proof.PartHeader, replace(0, "c2sp.org/tlog-proof@v2\n")},
		{"empty", proof.PartHeader, ""},
		{"no leaf", proof.PartLeaf, drop(1)},
		{"leaf is no base64", proof.PartLeaf, replace(1, "extra ?\n")},
		{"no index", proof.PartIndex, drop(2)},
		{"index with leading zero", proof.PartIndex, replace(2, "index 0"+number+"\n")},
		{"index beyond the checkpoint", proof.PartIndex, replace(2, "index "+decimal(w.cut.Size)+"\n")},
		{"path too short", proof.PartPath, drop(3)},
		{"path too long", proof.PartPath, edit(func(l []string) []string { return slices.Insert(l, 3, l[3]) })},
		{"path is no base64", proof.PartPath, replace(3, "="+lines[3][1:])},
		{"higher amount", proof.PartInclusion, replace(1, forgedExtra)},
		{"another index", proof.PartInclusion, replace(2, "index "+decimal(leaf^1)+"\n")},
		{"path in another order", proof.PartInclusion, edit(func(l []string) []string { l[3], l[4] = l[4], l[3]; return l })},
		{"no checkpoint", proof.PartCheckpoint, strings.Join(lines[:note], "")},
		{"an extension line", proof.PartCheckpoint, edit(func(l []string) []string { return slices.Insert(l, note+3, "extension\n") })},
		{"size with leading zero", proof.PartCheckpoint, replace(note+1, "0"+lines[note+1])},
		{"another size", proof.PartSignature, replace(note+1, decimal(w.cut.Size+1)+"\n")},
		{"the log has not signed", proof.PartSignature, drop(note + 4)},
		{"a cosignature changed", proof.PartSignature, replace(note+5, flipBase64(lines[note+5]))},
		{"a cosignature is moved to another time", proof.PartSignature, replace(note+5, moved(w, lines[note+5]))},
		{"one cosignature", proof.PartPolicy, string(w.receipt(leaf, "node-b"))},
		{"one cosignature twice", proof.PartPolicy, edit(func(l []string) []string { return append(l[:note+6:note+6], l[note+5]) })},
		{"a stranger's in place of one", proof.PartPolicy, edit(func(l []string) []string {
			key := keyOf("stranger")
			c := proof.Cosign(w.genesis.ClusterID()+"/node-c", key, uint64(w.now/1000), w.checkpoint())
			return append(l[:note+6:note+6], c.Line())
		})},
		{"another cluster's", proof.PartPolicy, elsewhere(w, leaf)},
	}
}

// flipBase64 changes the signature in a signature line and keeps name and key.
func flipBase64(line string) string {
	at := len(line) - 10
	changed := byte('A')
	if line[at] == 'A' {
		changed = 'B'
	}
	return line[:at] + string(changed) + line[at+1:]
}

// moved is a cosignature with another time than the signed one.
func moved(w *world, line string) string {
	c, err := proof.ParseCosignature(line)
	if err != nil {
		w.t.Fatal(err)
	}
	c.Time += 3600
	return c.Line()
}

// elsewhere is a receipt of another journal, signed with the same keys.
func elsewhere(w *world, leaf uint64) string {
	log, err := w.genesis.OpenLogKey("node-a", seedOf("node-a sealing"))
	if err != nil {
		w.t.Fatal(err)
	}
	cp := w.checkpoint()
	cp.Origin = strings.Repeat("0", 32) + "/0"
	line, err := proof.SignLog(cp.Origin, log, cp)
	if err != nil {
		w.t.Fatal(err)
	}
	p, err := proof.ParseProof(w.receipt(leaf, "node-a", "node-b"))
	if err != nil {
		w.t.Fatal(err)
	}
	var list []proof.Cosignature
	for _, n := range w.genesis.Nodes {
		list = append(list, proof.Cosign(w.genesis.CosignerName(n), keyOf(n.Name+" cosigner"), uint64(w.now/1000), cp))
	}
	return string(proof.FormatProof(p.Leaf, p.Index, p.Path, proof.Assemble(cp, line, list)))
}

// policiesFile is policies.json.
type policiesFile struct {
	Good      []string        `json:"good"`
	Bad       []badText       `json:"bad"`
	Witnessed []witnessedCase `json:"witnessed"`
}

// A witnessedCase is a receipt under a policy that requires an outside witness.
type witnessedCase struct {
	Name      string   `json:"name"`
	Policy    string   `json:"policy"`
	File      string   `json:"file"`
	Part      string   `json:"part,omitempty"` // the invalid part
	Index     uint64   `json:"index,omitempty"`
	Cosigners []string `json:"cosigners,omitempty"`
}

// witnessedCases adds cosignatures of outside witnesses to the example receipt. One of two is required.
func witnessedCases(t *testing.T, g *genesis.Signed) (cases []witnessedCase) {
	t.Helper()
	file, err := os.ReadFile("receipt.tlog-proof")
	if err != nil {
		t.Fatal(err)
	}
	plain, err := proof.VerifyProof(g.Policy(), file)
	if err != nil {
		t.Fatal(err)
	}
	outside, key := proof.Outside{Required: 1}, ed25519.PrivateKey(nil)
	for i, name := range []string{"one.example", "two.example"} {
		key = ed25519.NewKeyFromSeed(slices.Repeat([]byte{byte(200 + i)}, 32))
		w, err := proof.OutsideWitness(proof.CosignerVKey(name, [32]byte(key[32:])), "https://"+name)
		if err != nil {
			t.Fatal(err)
		}
		outside.Witnesses = append(outside.Witnesses, w)
	}
	other := plain.Checkpoint
	other.Root[0]++
	policy, line := g.Policy().FormatWith(outside.File()), proof.Cosign("two.example", key, 1_760_000_000, plain.Checkpoint).Line()
	withoutNodes, _, _ := strings.Cut(string(file), "— "+g.ClusterID()+"/node-")
	cases = []witnessedCase{
		{Name: "with a witness", File: string(file) + line},
		{Name: "without a witness", File: string(file), Part: string(proof.PartPolicy)},
		{Name: "without the nodes", File: withoutNodes + line, Part: string(proof.PartPolicy)},
		{Name: "the witness has cosigned another root", File: string(file) + proof.Cosign("two.example", key, 1_760_000_000, other).Line(), Part: string(proof.PartSignature)},
	}
	cases = append(cases, witnessedCase{
		Name: "with a cosignature of ML-DSA-44 that the policy does not name",
		File: string(file) + proof.NewMLDSACosigner("three.example", [32]byte{5}).Cosign(1_760_000_000, plain.Checkpoint) + line,
	})
	trust, err := proof.ParsePolicy(policy)
	if err != nil {
		t.Fatal(err)
	}
	for i := range cases {
		c := &cases[i]
		v, err := trust.VerifyProof([]byte(c.File))
		if refused, _ := errors.AsType[*proof.Error](err); (err == nil) != (c.Part == "") || err != nil && string(refused.Part) != c.Part {
			t.Errorf("%s: %v", c.Name, err)
		}
		c.Policy, c.Index, c.Cosigners = string(policy), v.Index, v.Cosigners
	}
	return cases
}

func TestVectorsPolicies(t *testing.T) {
	g := found(t)
	good := string(g.Policy().Format())
	_, plain, _ := strings.Cut(good, "\n")
	edit := func(old, changed string) string { return string(text(plain).with(t, old, changed)) }
	lines := strings.SplitAfter(plain, "\n")
	without := func(i int) string { return strings.Join(slices.Delete(slices.Clone(lines), i, i+1), "") }
	cases := policiesFile{Good: []string{
		good, plain, "# any\n# comments\n\n" + strings.ReplaceAll(plain, "\n", "\t# and spaces\r\n"), strings.TrimSuffix(plain, "\n"),
		edit("group committee 2 node-a node-b node-c", "group some any node-b node-c\ngroup committee all node-a some"),
		// Keys and names of other authors, which the quorum does not need.
		"witness zürich " + proof.NewMLDSACosigner("wítness.example", [32]byte{1}).VKey() + " https://zürich.example/#top\n" +
			"witness a#b+c " + proof.CosignerVKey("wítness.example", [32]byte{2}) + "\n" + edit("committee 2", "committee 02"),
		"log " + proof.LogVKey(g.Origin(), [32]byte{3}) + "\nlog " + proof.NewMLDSACosigner("other.example", [32]byte{4}).VKey() + "\n" + plain,
	}, Bad: []badText{
		{"no log", "a policy names a log", without(0)},
		{"the log twice", "each key of a log stands once", lines[0] + plain},
		{"key hash of another key", "the hash in a key does not follow from name and key", edit("/node-a+", "/node-a+0")},
		{"group of one who is not", "an earlier line defines each member", edit("node-a node-b node-c", "node-a node-b node-d")},
		{"a member twice", "no key may count twice", edit("node-a node-b node-c", "node-a node-a")},
		{"a member of two groups", "no key may count twice", edit("group committee 2 node-a node-b node-c", "group one any node-a\ngroup committee 2 one node-a")},
		{"more than all", "the threshold is at most the number of members", edit("committee 2", "committee 4")},
		{"none needed", "the threshold is at least one", edit("committee 2", "committee 0")},
		{"no quorum", "a line names the quorum", without(5)},
		{"two quorums", "only one line names the quorum", plain + "quorum none\n"},
		{"witness twice", "two witnesses have one name", strings.Join(slices.Insert(slices.Clone(lines), 2, lines[1]), "")},
	}, Witnessed: witnessedCases(t, g)}
	for _, p := range cases.Good {
		if _, err := proof.ParsePolicy([]byte(p)); err != nil {
			t.Error(err)
		}
	}
	for _, c := range cases.Bad {
		if _, err := proof.ParsePolicy([]byte(c.Text)); err == nil {
			t.Errorf("policy %q is taken for good", c.Name)
		}
	}
	document(t, "policies.json", cases)
}
