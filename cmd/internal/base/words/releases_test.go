package words

import (
	"encoding/base64"
	"os"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

func olderLines(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile("../../../../internal/e62c18a4/testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

func TestLeavesOfOlderRelease(t *testing.T) {
	for _, leaf := range olderLines(t, "receipts.jsonl") {
		text, err := Describer{}.Leaf([]byte(leaf))
		if err != nil || !strings.Contains(text, "receipt of release v0.1.0") || strings.Contains(text, "Keyed") || strings.Contains(text, "NOT UNDERSTOOD") {
			t.Errorf("%s: %v\n%s", leaf, err, text)
		}
	}
	for _, line := range olderLines(t, "commands.base64") {
		leaf, _ := base64.StdEncoding.DecodeString(line)
		c, err := fsm.ParseFrame(leaf[1:])
		if err != nil {
			t.Fatal(err)
		}
		if text, err := (Describer{Release: "e62c18a4"}).Leaf(leaf); err != nil || !strings.Contains(text, c.Name()+", of release v0.1.0\n  payload = "+string(c.Payload)) {
			t.Errorf("%v\n%s", err, text)
		}
		// A policy file does not name the release.
		if text, err := (Describer{}).Leaf(leaf); err != nil || !strings.Contains(text, "the signed command "+c.Name()) {
			t.Errorf("%v\n%s", err, text)
		}
	}
}

func TestLeavesOfNewerRelease(t *testing.T) {
	head := func(kind string) fsm.ReceiptHead { return fsm.ReceiptHead{Kind: kind, Entry: 4} }
	for leaf, want := range map[string]string{
		string(strict.Encode(head("gift"))): `NOT UNDERSTOOD by this program: kind = "gift"`,
		string(strict.Encode(fsm.SettlementReceipt{ReceiptHead: head(fsm.KindSettlement), Status: "escrowed"})): ": status escrowed.",
		"\x02\x03\xe7\x01": "a signed command of type 999",
	} {
		if text, err := (Describer{}).Leaf([]byte(leaf)); err != nil || !strings.Contains(text, want) {
			t.Errorf("%v\n%s", err, text)
		}
	}
	walked := receipt.Walked{Unknown: []receipt.Proven{{Leaf: 7, Unknown: []receipt.Unknown{{Path: "tax", Value: "1"}}}}}
	if text := (Describer{}).Walk(walked); !strings.Contains(text, "leaf 7") || !strings.Contains(text, "tax = 1") {
		t.Error(text)
	}
}
