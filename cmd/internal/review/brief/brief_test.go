package brief

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
)

var update = flag.Bool("update", false, "write "+golden+" anew")

const golden = "testdata/reviews.txt"

func TestReviewOfEveryCommand(t *testing.T) {
	var got strings.Builder
	for _, payload := range examples() {
		fmt.Fprintf(&got, "=== %s\n%s\n", nameOf(payload), terminal.Width(80).Fold(reviewed(t, writer(), payload).Terminal(false)))
	}
	if strings.Contains(got.String(), "without rows") {
		t.Error("a command has no case in this package")
	}
	if *update {
		if err := os.WriteFile(golden, []byte(got.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(golden); err != nil || got.String() != string(want) {
		t.Errorf("the reviews have changed (%v): run this test with -update, and read the diff of %s", err, golden)
	}
}

func TestEmptyPayloadsHaveAHeadline(t *testing.T) {
	for _, name := range fsm.CommandNames() {
		empty, _, _ := fsm.NewPayload(name)
		if shown := shownFor(t, Writer{Objects: &Objects{}}, withHeader(empty)); strings.HasPrefix(shown, ".") {
			t.Errorf("%s has none", name)
		}
	}
}

// A node that understates an amount must not get its text among the signed facts.
func TestVoteShowsOnlyBoundTextAsSigned(t *testing.T) {
	vote := withHeader(&fsm.Vote{Disbursement: roof, Content: roofContent(), Verdict: "approve"})
	w := writer()
	d, _ := w.Objects.Disbursements.get(roof)
	d.Amount = "100"
	w.Objects.Disbursements.Set(roof, d)
	r := reviewed(t, w, vote)
	if !r.Unproven || len(r.Warnings) != 1 || !r.Warnings[0].Serious || strings.Contains(fmt.Sprint(r.Signed), d.Title) {
		t.Error(r.Terminal(false))
	}
}

func TestUnknownObjectIsAskedForOnce(t *testing.T) {
	w := writer()
	for _, want := range [][]envelope.Identity{{wire}, nil} {
		r := reviewed(t, w, withHeader(&fsm.Rollback{Disbursement: wire}))
		if got := w.Objects.Disbursements.TakeMissing(); !slices.Equal(got, want) || !r.Warnings[0].Serious {
			t.Errorf("missing %v\n%s", got, r.Terminal(false))
		}
	}
}

func TestLongListsShowTheOddRowFirst(t *testing.T) {
	meters, payouts := &fsm.RegisterMeters{Market: "energy"}, &fsm.Payout{}
	for i := range 200 {
		meters.Meters = append(meters.Meters, fsm.MeterRow{Meter: fmt.Sprint("m-", i), Provider: "sunny", Payer: "city", Capacity: 6})
		payouts.Payouts = append(payouts.Payouts, fsm.PayoutRow{Reference: fmt.Sprint(i), PaymentTerms: toSunny})
	}
	meters.Meters[117].Provider = "windy"
	meters.Meters[40].Capacity = 6_000
	payouts.Payouts[117].PaymentTerms = toWindy

	list := reviewed(t, writer(), withHeader(meters)).Signed[0]
	if len(list.Facts) != 2 || !strings.Contains(list.Facts[0].Value, "windy") || !strings.Contains(list.Facts[1].Value, "largest is m-40") || len(list.More) != 200 {
		t.Errorf("meters: %v", list.Facts)
	}
	r := reviewed(t, writer(), withHeader(payouts))
	list = r.Signed[0]
	if r.Headline != "Pay 200 bank transfers, 1,242,115.44 EUR in all" || !strings.Contains(list.Facts[1].Value, "windy") || len(list.More) > 0 {
		t.Errorf("%s: %v", r.Headline, list.Facts[:2])
	}
}

func TestEarlierSignaturesAreVerified(t *testing.T) {
	w := writer()
	e, _ := parsed(t, withHeader(&fsm.Unpause{Scope: "all"}))
	rotated, stranger := keyOf(8), keyOf(9)
	for _, id := range []envelope.KeyID{idOf(rotated), idOf(stranger)} {
		w.Objects.Keys.Set(id, api.Key{Role: "admin", Principal: "ann", PublicKey: fmt.Sprintf("%x", public(rotated))})
	}
	for want, s := range map[string]envelope.Signature{
		"admin ann (as a node reports)":              envelope.Sign(rotated, e.PayloadType, e.Payload),
		"(NOT VERIFIED)":                             envelope.Sign(stranger, e.PayloadType, e.Payload),
		"a WRONG signature in the name of admin ann": {KeyID: idOf(ann)},
	} {
		if got := w.signature(e, s); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnAdmissionStatesItsCost(t *testing.T) {
	w := writer()
	w.Words.Genesis.Principals[1].Role, w.Words.Genesis.Principals[1].Principal = "provider", "sunny"
	r := reviewed(t, w, withHeader(&fsm.Dispute{Market: "energy", Reason: "not_owed", Disputes: []fsm.DisputedSettlement{{Settlement: 7, Owed: 10_000}}}))
	if len(r.Warnings) != 1 || !r.Warnings[0].Serious || !strings.Contains(r.Warnings[0].Text, "30 kWh, about 3.60 EUR") {
		t.Error(r.Terminal(false))
	}
}

func TestASecondClaimStatesOnlyTheRest(t *testing.T) {
	w, id := writer(), Numbered{"energy", 7}
	s, _ := w.Objects.Settlements.get(id)
	s.ExcludedAfter, s.ReclaimedUnits = 300_000, 200_000
	w.Objects.Settlements.Set(id, s)
	r := reviewed(t, w, withHeader(&fsm.Dispute{Market: "energy", Reason: "excluded", Disputes: []fsm.DisputedSettlement{{Settlement: 7, Owed: 340_000}}}))
	if got := r.Terminal(false); !strings.Contains(got, "100 kWh, about 12.00 EUR") {
		t.Error(got)
	}
}

func TestAgreeingStatesWhoPays(t *testing.T) {
	for reason, want := range map[string]string{
		"excluded":      "city pays sunny up to 3.36 EUR more",
		"not_owed":      "warning: dispute energy/5: sunny is also FINED at least the fee of 0.04 EUR",
		"false_reading": "CAUTION: dispute energy/5: sunny is also FINED at least the fee of 0.04 EUR. Agreeing halves the fine for a false reading, which is 1.68 EUR",
	} {
		w, id := writer(), Numbered{"energy", 5}
		d, _ := w.Objects.Disputes.get(id)
		d.Reason = reason
		w.Objects.Disputes.Set(id, d)
		got := reviewed(t, w, withHeader(&fsm.Agree{Market: "energy", Disputes: []uint64{5}})).Terminal(false)
		if !strings.Contains(got, want) || strings.Contains(got, "FINED") != strings.Contains(want, "FINED") {
			t.Errorf("%s: no %q in\n%s", reason, want, got)
		}
	}
}

func TestAWrongSignatureIsACautionAndDoesNotCount(t *testing.T) {
	w := writer()
	e, c := parsed(t, withHeader(&fsm.Unpause{Scope: "all"}))
	e.Signatures = []envelope.Signature{{KeyID: idOf(ann)}}
	if got := fmt.Sprint(w.Signers(e, c, []envelope.KeyID{idOf(ben)})); !strings.Contains(got, "1 of 2 with yours") {
		t.Error(got)
	}
	if got := w.WrongSignatures(e); len(got) != 1 || !got[0].Serious {
		t.Error(got)
	}
}

func TestAHighReadingBetweenOthersIsShown(t *testing.T) {
	rows := []fsm.ReadingRow{{Meter: "m-1", Register: 1_000}, {Meter: "m-1", Register: 900_000}, {Meter: "m-1", Register: 3_000}}
	if got := writer().firstAndLast(rows).Value; !strings.Contains(got, "but 900 kWh") {
		t.Error(got)
	}
}

func TestWholeAndPartialDecisionsHaveOneTotal(t *testing.T) {
	w := writer()
	d, _ := w.Objects.Disputes.get(Numbered{"energy", 5})
	w.Objects.Disputes.Set(Numbered{"energy", 6}, d)
	r := reviewed(t, w, withHeader(&fsm.Resolve{Market: "energy", Resolutions: []fsm.Resolution{{Dispute: 5, Upheld: 28_000}, {Dispute: 6, Upheld: 7_000}}}))
	if r.Headline != "Uphold 2 disputes, about 4.20 EUR in all" {
		t.Error(r.Headline)
	}
}
