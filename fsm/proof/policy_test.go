package proof

import (
	"bytes"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestPolicyGolden(t *testing.T) {
	for name, f := range map[string]*fixture{
		"policy-1.golden": newFixture(1, 1, 1), "policy-3.golden": newFixture(3, 2, 1), "policy-7.golden": newFixture(7, 5, 1),
	} {
		text := f.policy.Format()
		golden(t, filepath.Join("testdata", name), text)
		trust, err := ParsePolicy(text)
		if p, _ := trust.Committee(); err != nil || !reflect.DeepEqual(p, f.policy) {
			t.Errorf("%s: parsed %v, %v", name, p, err)
		}
	}
}

func TestLayoutOfPolicyMeansNothing(t *testing.T) {
	want := newFixture(3, 2, 1).policy.File()
	bare := string(want.Format())
	for _, text := range []string{
		bare, "#\n\n" + bare + "\n# more", strings.TrimSuffix(bare, "\n"), strings.ReplaceAll(bare, "\n", " # why\r\n"), strings.ReplaceAll(bare, " ", " \t"),
	} {
		if got, err := ParsePolicy([]byte(text)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

func TestGroupsOfGroups(t *testing.T) {
	f := newFixture(5, 1, 9)
	head, _, _ := strings.Cut(string(f.policy.Format()), "group ")
	trust, err := ParsePolicy([]byte(head + "group inner any node-a node-b\ngroup outer 2 inner node-c node-d\ngroup top all outer node-e\nquorum top\n"))
	if err != nil {
		t.Fatal(err)
	}
	if got := trust.Words(); got != "(2 of (1 of node-a, node-b), node-c, node-d) and node-e" {
		t.Error(got)
	}
	for set := range 1 << 5 {
		var signers []int
		for i := range 5 {
			if set>>i&1 == 1 {
				signers = append(signers, i)
			}
		}
		want := min(set&3, 1)+set>>2&1+set>>3&1 >= 2 && set>>4 == 1
		if _, _, err := trust.VerifyCheckpoint(f.note(t, signers...)); (err == nil) != want {
			t.Errorf("signed by %v: %v", signers, err)
		}
	}
	_, _, err = trust.VerifyCheckpoint(f.note(t, 0, 1, 4))
	if err == nil || err.Error() != "policy: cosignatures of outer: 2 of 3 needed, 1 valid: inner" {
		t.Errorf("too few: %v", err)
	}
}

func TestOutsideWitnesses(t *testing.T) {
	f, key := newFixture(3, 2, 9), testKey(50)
	w, err := OutsideWitness(CosignerVKey("w.example", publicKey(key)), "https://w.example")
	if err != nil {
		t.Fatal(err)
	}
	line := Cosign("w.example", key, 1, f.checkpoint()).Line()
	for required := range 2 {
		outside := Outside{[]Witness{w}, required}.File()
		whole, err := ParsePolicy(f.policy.FormatWith(outside))
		if committee, _ := whole.Committee(); err != nil || !reflect.DeepEqual(committee, f.policy) {
			t.Fatalf("%v, %v", committee, err)
		}
		alone, err := ParseWitnesses(outside.Format())
		if err != nil {
			t.Fatal(err)
		}
		for _, trust := range []PolicyFile{whole, alone} {
			if _, _, err := trust.VerifyCheckpoint(f.note(t, 0, 1, 2)); (err == nil) != (required == 0) {
				t.Errorf("%d required, without the witness: %v", required, err)
			}
			if _, names, err := trust.VerifyCheckpoint(append(f.note(t, 0, 1), line...)); err != nil || !slices.Contains(names, "witness:w.example") {
				t.Errorf("%d required, with the witness: %v, %v", required, names, err)
			}
		}
		if _, _, err := whole.VerifyCheckpoint(append(f.note(t, 0), line...)); err == nil {
			t.Error("the witness counts as a node")
		}
	}
	if _, err := ParseWitnesses(f.policy.Format()); err == nil {
		t.Error("a whole policy is taken for a list of witnesses")
	}
}

// badPolicy is a policy file that must be refused.
type badPolicy struct{ text, says string }

func badPolicies() map[string]badPolicy {
	p := newFixture(3, 2, 1).policy
	lines := strings.Split(strings.TrimSpace(string(p.File().Format())), "\n")
	edit := func(change func(l []string) []string) string {
		return strings.Join(change(append([]string(nil), lines...)), "\n") + "\n"
	}
	replace := func(i int, line string) string {
		return edit(func(l []string) []string { l[i] = line; return l })
	}
	return map[string]badPolicy{
		"empty":                    {"", "quorum"},
		"no log":                   {edit(func(l []string) []string { return l[1:] }), "log"},
		"two logs":                 {edit(func(l []string) []string { return append(l[:1], l...) }), "line 2"},
		"short ML-DSA key":         {replace(2, "witness node-b "+noteKey{"w", algMLDSA, "short"}.String()), "want 1312"},
		"control character":        {replace(2, strings.Replace(lines[2], "node-b ", "node\x1b ", 1)), "control character"},
		"log with something":       {replace(0, lines[0]+" x y"), "line 1"},
		"log key hash in capitals": {replace(0, strings.Replace(lines[0], "+fd8fb37d+", "+FD8FB37D+", 1)), "line 1"},
		"wrong key hash":           {replace(0, strings.Replace(lines[0], "+fd8fb37d+", "+fd8fb37e+", 1)), "line 1"},
		"witness key of a log":     {replace(2, "witness node-b "+LogVKey("cosigner.node-b", p.Witnesses[1].Key)+" https://x"), "line 3"},
		"witness called none":      {replace(2, strings.Replace(lines[2], "node-b ", "none ", 1)), "reserved"},
		"witness twice":            {edit(func(l []string) []string { l[2] = l[1]; return l }), "taken"},
		"key twice":                {replace(2, strings.Replace(lines[1], "node-a ", "node-b ", 1)), "the key is"},
		"same key, other names":    {replace(2, "witness node-b "+CosignerVKey("other", p.Witnesses[0].Key)+" https://x"), "the key is"},
		"threshold 0":              {replace(4, strings.Replace(lines[4], " 2 ", " 0 ", 1)), "line 5"},
		"threshold above n":        {replace(4, strings.Replace(lines[4], " 2 ", " 4 ", 1)), "4 of 3"},
		"two groups":               {edit(func(l []string) []string { return append(l[:5], l[4], l[5]) }), "line 6"},
		"no group":                 {edit(func(l []string) []string { return append(l[:4], l[5]) }), "no group"},
		"no quorum":                {edit(func(l []string) []string { return l[:5] }), "quorum"},
		"member twice":             {replace(4, "group committee 2 node-a node-a"), "twice"},
		"member of two groups":     {replace(4, "group one any node-a\ngroup committee 2 one node-a"), "twice"},
		"group in itself":          {replace(4, "group committee any committee"), "no earlier line"},
		"two quorums":              {replace(5, "quorum committee\nquorum none"), "line 7"},
		"unknown keyword":          {replace(5, "quorum committee\nquorom none"), "line 7"},
		"too long":                 {strings.Repeat("#\n", maxPolicySize), "bytes"},
	}
}

func TestParsePolicyRefuses(t *testing.T) {
	for name, c := range badPolicies() {
		_, err := ParsePolicy([]byte(c.text))
		if err == nil {
			t.Errorf("%s was accepted", name)
		} else if !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %q does not say %q", name, err, c.says)
		}
	}
}

func TestErrorLinesCountComments(t *testing.T) {
	text := append([]byte("# a\n# b\n"), newFixture(3, 2, 1).policy.Format()...)
	_, err := ParsePolicy(append(text, "more\n"...))
	if err == nil || !strings.Contains(err.Error(), "line 10") {
		t.Errorf("got %v, want a complaint about line 10", err)
	}
}

func TestPolicyLimits(t *testing.T) {
	full := newFixture(MaxWitnesses, MaxWitnesses, 1).policy
	if _, err := ParsePolicy(full.Format()); err != nil {
		t.Errorf("the largest policy: %v", err)
	}
	over := newFixture(MaxWitnesses+1, 1, 1).policy
	if over.Validate() == nil {
		t.Error("a policy with too many witnesses is valid")
	}
	if _, err := ParsePolicy(over.Format()); err == nil {
		t.Error("a policy with too many witnesses was parsed")
	}
}

// A policy is a trust anchor without a signature, so a changed digit can give another valid policy. But keys have
// checksums: after any flipped bit the policy is refused, or has no key that it did not have before.
func TestPolicyMangled(t *testing.T) {
	want := newFixture(3, 2, 1).policy.File()
	text := want.Format()
	for i := range text {
		for bit := range 8 {
			mangled := bytes.Clone(text)
			mangled[i] ^= 1 << bit
			got, err := ParsePolicy(mangled)
			sameKey := func(a, b Witness) bool { return a.VKey() == b.VKey() }
			if err == nil && (!slices.Equal(got.Logs, want.Logs) || !slices.EqualFunc(got.Witnesses, want.Witnesses, sameKey) || got.Quorum != want.Quorum) {
				t.Errorf("byte %d, bit %d: accepted as\n%s", i, bit, got.Format())
			}
		}
	}
}

func FuzzParsePolicy(f *testing.F) {
	f.Add(newFixture(1, 1, 1).policy.Format())
	f.Add(newFixture(4, 3, 1).policy.Format())
	f.Add([]byte("log x\nquorum none\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		p, err := ParsePolicy(text)
		if err != nil {
			return
		}
		if len(p.Format()) > maxPolicySize {
			return
		}
		if again, err := ParsePolicy(p.Format()); err != nil || !reflect.DeepEqual(again, p) {
			t.Errorf("%q does not come back: %v", p.Format(), err)
		}
	})
}

// The parser accepts every policy that C2SP allows. A key of an unknown type never counts.
func TestPoliciesOfOtherAuthors(t *testing.T) {
	f := newFixture(3, 2, 9)
	ours, pq := string(f.policy.File().Format()), NewMLDSACosigner("w.example", [32]byte{1})
	ed, unknown := testKey(50), noteKey{"w.example", 0x42, "of the future"}
	var many string
	for i := range byte(MaxWitnesses - 3) {
		many += fmt.Sprintf("log %s\nwitness w%d %[1]s\n", NewMLDSACosigner(fmt.Sprint("w", i), [32]byte{i}).VKey(), i)
	}
	requiring := func(lines, name string) string {
		return lines + strings.Replace(ours, "quorum committee", "quorum "+name, 1)
	}
	both := requiring("witness old "+CosignerVKey("w.example", publicKey(ed))+"\nwitness new "+pq.VKey()+"\ngroup w 02 old new\n", "w")
	pqLine, edLine := pq.Cosign(7, f.checkpoint()), Cosign("w.example", ed, 7, f.checkpoint()).Line()
	other := f.checkpoint()
	other.Size++
	for name, c := range map[string]struct {
		policy, lines string
		refused       Part
	}{
		"ML-DSA":                       {requiring("witness w "+pq.VKey()+"\n", "w"), pqLine, ""},
		"ML-DSA is missing":            {requiring("witness w "+pq.VKey()+"\n", "w"), edLine, PartPolicy},
		"ML-DSA of another tree":       {requiring("witness w "+pq.VKey()+"\n", "w"), pq.Cosign(7, other), PartSignature},
		"two keys with one name":       {both, pqLine + edLine, ""},
		"and only one has signed":      {both, pqLine + pqLine, PartPolicy},
		"opaque names":                 {requiring("witness \xffzü+rich "+pq.VKey()+" https://zürich.example\n", "\xffzü+rich"), pqLine, ""},
		"a name with #":                {requiring(" # why\nwitness w "+CosignerVKey("w#1", publicKey(ed))+"\nwitness w#2 "+pq.VKey()+"\n", "w#2"), pqLine, ""},
		"and the name before it":       {requiring("witness w "+pq.VKey()+"\nwitness w#2 "+unknown.String()+"\n", "w#2"), pqLine, PartPolicy},
		"an unknown type":              {"witness w " + unknown.String() + "\n" + ours, sigLine("w.example", unknown.hash(), []byte("anything")), ""},
		"and it is required":           {requiring("witness w "+unknown.String()+"\n", "w"), sigLine("w.example", unknown.hash(), []byte("anything")), PartPolicy},
		"a second key of the log":      {"log " + LogVKey(f.policy.Origin, publicKey(ed)) + "\n" + ours, "", ""},
		"logs with ECDSA and RFC 6962": {"log " + noteKey{"a", algECDSA, "der"}.String() + "\nlog " + noteKey{"b", algRFC6962, "der"}.String() + "\n" + ours, "", ""},
		"many long keys":               {many + ours, "", ""},
	} {
		trust, err := ParsePolicy([]byte(c.policy))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if _, _, err := trust.VerifyCheckpoint(append(f.note(t, 0, 1), c.lines...)); part(err) != c.refused {
			t.Errorf("%s: %v, want %q", name, err, c.refused)
		}
	}
}

func TestMessagesAboutLongPoliciesAreShort(t *testing.T) {
	f, long := newFixture(3, 2, 9), "\u202e"+strings.Repeat("g", 2_000)
	text, inner := strings.Replace(string(f.policy.Format()), "quorum committee\n", "", 1), "committee"
	for i := range MaxWitnesses - 1 {
		text, inner = text+fmt.Sprintf("group %s%d all %s\n", long, i, inner), fmt.Sprint(long, i)
	}
	trust, err := ParsePolicy([]byte(text + "witness " + long + " " + CosignerVKey("w", [32]byte{1}) + "\nquorum " + long))
	if err != nil {
		t.Fatal(err)
	}
	_, _, err = trust.VerifyCheckpoint(f.note(t, 0))
	for _, message := range []string{trust.Words(), err.Error()} {
		if len(message) > 200 || strings.Contains(message, "\u202e") {
			t.Errorf("%q", message)
		}
	}
}

// Every checkpoint with enough of all witnesses has as many of the Ed25519 ones as their part demands.
func TestEd25519PartOfWitnesses(t *testing.T) {
	ed, pq := Witness{Key: [32]byte{1}}, Witness{OtherKey: "\x06key"}
	for required, want := range []int{0, 0, 1, 2} {
		if got := (Outside{[]Witness{ed, pq, ed}, required}).Ed25519(); got.Required != want || len(got.Witnesses) != 2 || got.HasMLDSA() {
			t.Errorf("%d of 3: %+v", required, got)
		}
	}
}

func TestVerifiedNoteHasOnlyVerifiedLines(t *testing.T) {
	f := newFixture(3, 2, 9)
	good := f.note(t, 0, 1)
	_, note, err := f.policy.File().VerifiedNote(append(slices.Clip(good), sigLine("stranger", 7, []byte("false"))...))
	if err != nil || !bytes.Equal(note, good) {
		t.Errorf("%s, %v", note, err)
	}
}
