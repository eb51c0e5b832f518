package words

import (
	"strings"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"
	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
)

func head(kind string) fsm.ReceiptHead {
	return fsm.ReceiptHead{Kind: kind, Entry: 5, Height: 17, At: 1_760_000_000_000}
}

// noticeOf returns a notice with facts, given as names and values.
func noticeOf(event string, facts ...string) fsm.NoticeReceipt {
	b := fsm.NoticeReceipt{ReceiptHead: head(fsm.KindNotice), Event: event}
	for i := 0; i < len(facts); i += 2 {
		b.Facts = append(b.Facts, fsm.Field{Name: facts[i], Value: facts[i+1]})
	}
	return b
}

func TestReceiptsInWords(t *testing.T) {
	for _, test := range []struct {
		body any
		want []string
	}{
		{fsm.SettlementReceipt{
			ReceiptHead: head(fsm.KindSettlement), Market: "energy", Settlement: 3, Status: fsm.StatusHeld, Meter: "m-1", Provider: "pv-1", Payer: "grid",
			Readings: fsm.CitedReadings{Count: 1, From: 7, To: 7}, FromRegister: 1000, ToRegister: 1500, Delta: 500, Decimals: 3,
			Asset: "BLOCK", UnitPrice: 2500, Gross: uint128.From64(1250), FeeBps: 100, Fee: uint128.From64(12), Net: uint128.From64(1238), ReleaseHeight: 4000,
		}, []string{"Settlement 3 of market energy", "payer grid owes for 0.500 units", "Gross 12.50 EUR at 25.00 EUR a unit", "fee 0.12 EUR (1 %), net 12.38 EUR", "until height 4,000", "log entry 5 at height 17"}},
		{
			fsm.DisputeReceipt{
				ReceiptHead: head(fsm.KindDispute), Market: "energy", Dispute: 5, Settlement: 3, Status: fsm.DisputeUpheld, By: "agreement", Meter: "m-1", Opener: "grid",
				Reason: "false_reading", Units: 500, Asset: "BLOCK", Gross: uint128.From64(1250), Upheld: 500, Refund: uint128.From64(1250), Fine: uint128.From64(625),
			},
			[]string{"Dispute 5 of market energy, about settlement 3 of meter m-1: upheld, because provider and payer agreed", "grid disputes 500 register units that cost 12.50 EUR", "Refund 12.50 EUR, fine 6.25 EUR"},
		},
		{fsm.FineReceipt{ReceiptHead: head(fsm.KindFine), Provider: "pv-1", Asset: "BLOCK", Market: "energy", Dispute: 5, Imposed: uint128.From64(625), Owed: uint128.From64(625)}, []string{"Provider pv-1 is fined 6.25 EUR", "It owes 6.25 EUR now"}},
		{fsm.ReleaseReceipt{ReceiptHead: head(fsm.KindRelease), Market: "energy", Settlement: 3, Provider: "pv-1", Asset: "BLOCK", Net: uint128.From64(1238)}, []string{"12.38 EUR are available to provider pv-1"}},
		{fsm.ReadingReceipt{ReceiptHead: head(fsm.KindReading), Market: "energy", Number: 7, Meter: "m-1", Status: "quorum_failed", Required: 2, Actual: 1}, []string{"Reading 7 of market energy expired without quorum: weight 1 of the required 2"}},
		{fsm.ReadingReceipt{ReceiptHead: head(fsm.KindReading), Market: "energy", Number: 7, Meter: "m-1", Status: "rejected", Reason: "deviation"}, []string{"was rejected (deviation)"}},
		{fsm.ThresholdReceipt{ReceiptHead: head(fsm.KindThreshold), Command: "deposit", Signers: []string{"alice", "bob"}, Facts: []fsm.Field{{Name: "account", Value: "payer/grid"}, {Name: "amount", Value: "2000000"}}}, []string{"deposit was executed: account payer/grid, amount 20,000.00 EUR.", "Signed by alice, bob"}},
		{fsm.EvidenceReceipt{ReceiptHead: head(fsm.KindEvidence), Market: "energy", Oracle: "oracle-a", Number: 9, First: "accept", Second: "reject"}, []string{`contradicted itself about reading 9 of market energy: "accept", then "reject"`}},
		{noticeOf(fsm.NoticePrices, "market", "spot", "from", "1760000400000", "until", "1760001300000 1760002200000", "unit_prices", "8000 0", "oracles", "ada bo"), []string{
			"Oracles ada and bo attested the prices of market spot from 2025-10-09 09:00:00 UTC to 2025-10-09 09:30:00 UTC: 2 steps between 0.00 EUR and 80.00 EUR per unit.",
		}},
		{noticeOf(fsm.NoticePrices, "market", "spot", "from", "1760000400000", "until", "1760001300000", "unit_prices", "8000"), []string{"The admins set the prices", "1 step at 80.00 EUR per unit."}},
		{noticeOf(fsm.NoticePrices, "market", "spot", "from", "1760000400000"), []string{"price series of market spot, which now ends on 2025-10-09 09:00:00 UTC."}},
		{noticeOf(fsm.NoticePrices, "market", "spot", "from", "1760000400000", "until", "1760001300000"), []string{"NOT UNDERSTOOD"}},
		{
			noticeOf(fsm.NoticeGap, "market", "spot", "reading", "9", "meter", "m-1", "from", "1760000400000", "until", "1760007600000", "units", "8000", "decimals", "6", "unit_price", "0", "mean", "6012"),
			[]string{"Meter m-1 has a gap from 2025-10-09 09:00:00 UTC to 2025-10-09 11:00:00 UTC. So the 0.008000 units of reading 9 get the lowest price of that time, 0.00 EUR per unit, instead of the mean of 60.12 EUR."},
		},
		{fsm.CutReceipt{ReceiptHead: head(fsm.KindCut), Cut: 4, Size: 1234, Digest: &fsm.CutDigest{Cut: 2}}, []string{"Cut 4: the journal had 1,234 leaves", "Hash of the whole state at cut 2"}},
		{
			fsm.PolicyReceipt{
				ReceiptHead: head(fsm.KindPolicy), Change: 1, Standing: proof.PolicyEffective, Old: "node-2", New: "node-4", Decided: 9, Cosigners: 2,
				Nodes: []proof.PolicyNode{{Node: "node-1"}, {Node: "node-3"}, {Node: "node-4"}}, Transition: &proof.Transition{Cut: 7, Size: 1234},
			},
			[]string{"Change 1 of the committee, node node-4 replaces node-2: in effect", "cosigned cut 7: 1,234 leaves", "2 of node-1, node-3, node-4"},
		},
	} {
		text, err := reader().Leaf(strict.Encode(test.body))
		if err != nil {
			t.Errorf("%T: %v", test.body, err)
		}
		for _, want := range test.want {
			if !strings.Contains(text, want) {
				t.Errorf("%T: no %q in\n%s", test.body, want, text)
			}
		}
	}
}

func TestOtherLeaves(t *testing.T) {
	e := draft(t, "revoke_key", examples["revoke_key"].payload)
	e.Signatures = []envelope.Signature{envelope.Sign(ed25519.NewKeyFromSeed(make([]byte, 32)), e.PayloadType, e.Payload)}
	c, refusal := fsm.FromEnvelope(e)
	if refusal != nil {
		t.Fatal(refusal)
	}
	text, err := reader().Leaf(append([]byte{fsm.LeafCommand}, c.Frame()...))
	if err != nil || !strings.Contains(text, "the signed command revoke_key") {
		t.Errorf("%v\n%s", err, text)
	}
	for _, bad := range [][]byte{nil, {fsm.LeafCommand, 1}, []byte(`{"kind":"gift"}`), []byte("?")} {
		if text, err := reader().Leaf(bad); err == nil {
			t.Errorf("%q was said to be %s", bad, text)
		}
	}
}

var euro = phrase.Money{Symbol: "EUR", Decimals: 2}

func TestOutcomes(t *testing.T) {
	partly := Outcome(euro, api.Outcome{Command: "submit_readings", Accepted: true, Result: map[string]string{"first": "energy/7"}, Refused: []api.RefusedReadings{
		{Code: "SettlementConflict", Reason: "duplicate", Cause: "It is there.", Recovery: "Leave it.", Positions: []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}},
		{Code: "ProviderInactive", Cause: "No.", Recovery: "Wait.", Positions: []int{20}},
	}})
	for _, want := range []string{"first energy/7", "but readings 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 and 2 more were refused with SettlementConflict duplicate: It is there. Leave it.", "but reading 21 was refused with ProviderInactive: No."} {
		if !strings.Contains(partly, want) {
			t.Errorf("%q is missing in\n%s", want, partly)
		}
	}
	text := Outcome(euro, api.Outcome{Command: "submit_reading", Accepted: true, Result: map[string]string{"number": "7", "market": "energy"}, Entry: 3, Leaf: 9, Receipts: []api.Uint64{10}})
	for _, want := range []string{"accepted: submit_reading", "market energy, number 7", "receipts at 10", "not final yet"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	text = Outcome(euro, api.Outcome{Code: "NonceReplay", Cause: "Used.", Recovery: "Take another.", Fields: map[string]string{"last_nonce": "7", "needed": "9999900"}, Final: true})
	for _, want := range []string{"needed 99,999.00 EUR", "refused: NonceReplay: Used.", "last_nonce 7", "Take another.", "final: covered by"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

func TestReceiptHasOnlyTheUnitOfTheGenesis(t *testing.T) {
	g := &genesis.Signed{Genesis: genesis.Genesis{Markets: []genesis.Market{{Market: "energy", Unit: "kWh"}, {Market: "bulk", Unit: "MWh"}}}}
	for _, c := range []struct {
		reader       Describer
		market, want string
	}{
		{Describer{Genesis: g, Terminal: true}, "energy", "3.5 kWh"},
		{Describer{Genesis: g}, "bulk", "3.500 units"},
		{Describer{Genesis: g, Terminal: true}, "bulk", "3,500 kWh"},
		{Describer{Genesis: g, Terminal: true}, "later", "3.5 units"},
		{Describer{Terminal: true}, "energy", "3.5 units"},
	} {
		got := c.reader.settlement(&fsm.SettlementReceipt{Market: c.market, Delta: 3500, Decimals: 3})[0]
		if !strings.Contains(got, "for "+c.want) || strings.Contains(got, "from the genesis") == strings.HasSuffix(c.want, "units") {
			t.Errorf("%s, want %s", got, c.want)
		}
	}
}
