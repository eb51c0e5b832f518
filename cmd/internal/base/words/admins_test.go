package words

import (
	"encoding/base64"
	"reflect"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
)

func hasAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, want := range parts {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

func TestValuesBeforeAndAfter(t *testing.T) {
	rules := func(timelock uint64, limit uint64) any {
		return &fsm.SetTreasury{Treasury: genesis.Treasury{GraceEpochs: 9, EpochCap: fsm.Amount{Lo: limit}, Brackets: []genesis.Bracket{{VoteWindowEpochs: 3, TimelockEpochs: timelock}}}}
	}
	house := func(members ...genesis.Member) any {
		return &fsm.SetHouse{House: genesis.House{House: "board", Members: members}}
	}
	agreement := func(price uint64, ceiling *fsm.Amount) any {
		return &fsm.SetAgreement{Ceiling: ceiling, Lines: []fsm.AgreementLine{{Market: "mwh", From: 1_760_000_000_000, UnitPrice: &price}}}
	}
	d := reader()
	d.Genesis = &genesis.Signed{Genesis: genesis.Genesis{Asset: genesis.Asset{Name: "euro", Symbol: "EUR", Decimals: 2}}}
	d.Units = map[string]string{"mwh": "MWh"}
	for _, test := range []struct {
		before, after any
		want          [][]string
	}{
		{rules(1440, 500), rules(1440, 500), nil},
		{rules(1440, 500), rules(1, 0), [][]string{{"limit per epoch", "5.00 EUR", "none"}, {"timelock from 0.00 EUR", "1,440 epochs", "1 epoch"}}},
		{house(genesis.Member{Principal: "ann", Weight: 1}), house(genesis.Member{Principal: "ben", Weight: 2}), [][]string{{"weight of ann in board", "1", "none"}, {"weight of ben in board", "none", "2"}}},
		{nil, &fsm.SetBudget{Amount: fsm.Amount{Lo: 100}, Epochs: 24}, [][]string{{"budget for all", "none", "1.00 EUR in 24 epochs"}}},
		{&fsm.SetAccount{Principal: "sola", Address: "a\x1bb"}, &fsm.SetAccount{Principal: "sola"}, [][]string{{"account of sola", `"a\x1bb"`, "none"}}},
		{agreement(8120, &fsm.Amount{}), agreement(8120, nil), [][]string{{"ceiling", "0.00 EUR", "no limit"}}},
		{agreement(8120, nil), agreement(9000, nil), [][]string{{
			"mwh after 2025-10-09 08:53:20 UTC", "81.20 EUR per MWh (0.0812 EUR per kWh), without an end", "90.00 EUR per MWh (0.09 EUR per kWh), without an end",
		}}},
	} {
		if got := Changes(d.Values(test.before), d.Values(test.after)); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%T: %q, want %q", test.after, got, test.want)
		}
	}
}

func TestThresholdOfTheStateCountsFirst(t *testing.T) {
	d := reader()
	d.Genesis = &genesis.Signed{Cluster: threshold.Cluster, Genesis: genesis.Genesis{AdminThreshold: 2}}
	for n, want := range map[uint32]string{0: "(2 are needed by the genesis)", 3: "(3 are needed)"} {
		d.Threshold = n
		text, _ := d.Command(draft(t, "deposit", examples["deposit"].payload))
		hasAll(t, text, want)
	}
}

func TestConsequencesOfABatchAreSaidOnce(t *testing.T) {
	removes := draft(t, "set_account", fsm.SetAccount{ThresholdHeader: threshold, Principal: "sola"})
	sets := draft(t, "set_account", examples["set_account"].payload)
	text, err := reader().Commands([]envelope.Envelope{removes, sets, sets}, make([]byte, 32))
	if err != nil || strings.Count(text, "Withdrawals to another address are refused") != 1 {
		t.Errorf("%v\n%s", err, text)
	}
}

func TestOnlyPayoutsWithoutARequestNeedRules2(t *testing.T) {
	terms := fsm.PaymentTerms{Account: "provider/sola", Amount: fsm.Amount{Lo: 1}, Payee: "x"}
	requested := fsm.PayoutRow{Withdrawal: earlier, PaymentTerms: terms}
	for b, want := range map[*fsm.Payout]bool{
		{Withdrawal: earlier, PaymentTerms: terms}:                   false,
		{PaymentTerms: terms}:                                        true,
		{Payouts: []fsm.PayoutRow{requested}}:                        false,
		{Payouts: []fsm.PayoutRow{requested, {PaymentTerms: terms}}}: true,
	} {
		if needs := RulesNeeded(b) == 2; needs != want {
			t.Errorf("%+v: want %t", b, want)
		}
	}
}

// A node chooses the list of waiting commands, so the words of a veto rest on the hash of the payload.
func TestVetoShowsOnlyTheCommandWithItsIdentity(t *testing.T) {
	e := draft(t, "set_account", examples["set_account"].payload)
	d := reader()
	d.Waiting = []api.WaitingCommand{{ID: fsm.Identity(earlier).String(), PayloadType: e.PayloadType, Payload: base64.StdEncoding.EncodeToString(e.Payload)}}
	for id, shows := range map[[32]byte]bool{e.Identity(): true, earlier: false} {
		text, err := d.Command(draft(t, "veto", fsm.Veto{Header: single, Disbursement: id, Reason: "no"}))
		if err != nil || strings.Contains(text, "only payment address of sola") != shows {
			t.Errorf("%v\n%s", err, text)
		}
	}
}

func TestOutcomeOfAWaitingCommand(t *testing.T) {
	d := Describer{Genesis: &genesis.Signed{Genesis: genesis.Genesis{BlockMs: 1000}}}
	o := api.Outcome{ID: "abcdef0123456789", Height: 100, At: 1_760_000_000_000, Result: map[string]string{"waits_until": "3700"}, Notices: []api.Uint64{7}}
	hasAll(t, d.Delay(o), "NOT IN EFFECT YET", "height 3,700, about 2025-10-09 09:53:20 UTC", "tallyvault command veto abcdef012345 --reason")
	o.Notices = append(o.Notices, 9)
	hasAll(t, d.Delay(o), "that has ended")
	if text := d.Delay(api.Outcome{}); text != "" {
		t.Errorf("without a wait: %q", text)
	}
}

func TestLinesOfAnAgreementInItsReceipt(t *testing.T) {
	text, _ := reader().Leaf(strict.Encode(fsm.ThresholdReceipt{ReceiptHead: head(fsm.KindThreshold), Command: "set_agreement", Signers: []string{"ann"}, Facts: []fsm.Field{
		{Name: "line", Value: "energy 1760000000000 0 12"}, {Name: "line", Value: "ad 1760000000000 1760003600000 market"}, {Name: "line", Value: "a b"},
	}}))
	hasAll(t, text, "line energy after 2025-10-09 08:53:20 UTC (0.12 EUR per unit of the market, without an end)", "(the market's price, until 2025-10-09 09:53:20 UTC)", `line "a b"`)
}

func TestNoticesInWords(t *testing.T) {
	for _, test := range []struct{ event, facts, want string }{
		{
			fsm.NoticeCut, "agreement=grant/sola settlement=mwh/3 decimals=3 outside=1500 waiting=20 used=900 ceiling=1000",
			"Agreement grant/sola cuts settlement mwh/3: 1.500 units lie outside its dates and are never paid and 0.020 units wait above its ceiling. It has used 9.00 EUR of 10.00 EUR.",
		},
		{fsm.NoticeWaiting, "identity=abcdef0123456789 command=debit waits_until=4000", "The command debit, abcdef012345, has its signatures and waits until height 4,000."},
		{fsm.NoticeLapsed, "command=debit cause=a\x1bb", `cause "a\x1bb"`},
		{fsm.NoticeOwed, "account=treasury amount=1250 reference=fee", `Account treasury owes 12.50 EUR under the reference "fee".`},
		{fsm.NoticeDropped, "account=payer/city amount=5 reference=fee", "Account payer/city no longer owes 0.05 EUR"},
		{fsm.NoticeTaken, "reference=w1 by=ben document=f1 replaces_by=ann replaces=f0", `Admin ben takes the transfer "w1" to the bank, in the document "f1". It is taken over from ann and the document "f0".`},
		{fsm.NoticeLine, "bank_account=giro day=2027-01-31 credit=false amount=490 state=void", `The bank's debit of 4.90 EUR on 2027-01-31, in the account "giro", is void.`},
		{fsm.NoticeLine, "credit=true amount=5 state=decided paid=17", "credit true, amount 0.05 EUR, state decided, paid 17."},
		{"gift", "colour=red", "NOT UNDERSTOOD by this program: install a newer release to have it explained.\n  Facts: colour red."},
	} {
		b := fsm.NoticeReceipt{ReceiptHead: head(fsm.KindNotice), Event: test.event}
		for fact := range strings.FieldsSeq(test.facts) {
			name, value, _ := strings.Cut(fact, "=")
			b.Facts = append(b.Facts, fsm.Field{Name: name, Value: value})
		}
		text, err := reader().Leaf(strict.Encode(b))
		if err != nil {
			t.Errorf("%s: %v", test.event, err)
		}
		hasAll(t, text, test.want)
	}
}
