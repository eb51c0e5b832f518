package query

import (
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

func stateForWords(t *testing.T) State {
	t.Helper()
	machine, err := fsm.New(testGenesis(t, "words"))
	if err != nil {
		t.Fatal(err)
	}
	return State{View: machine.View()}
}

// said returns the words of a receipt without the amount, which lists show in a column.
func said(s State, r rights.Reader, body any) string {
	h := s.Happened(r, body)
	return strings.TrimSpace(h.Headline + " " + h.Detail)
}

// notice returns a notice with facts, given as names and values.
func notice(event string, facts ...string) *fsm.NoticeReceipt {
	b := &fsm.NoticeReceipt{Event: event}
	for i := 0; i < len(facts); i += 2 {
		b.Facts = append(b.Facts, fsm.Field{Name: facts[i], Value: facts[i+1]})
	}
	return b
}

// Each kind of receipt has a sentence that people can read without the amount.
func TestReceiptsInWords(t *testing.T) {
	s, ten := stateForWords(t), fsm.Amount{Lo: 1_000}
	paid := fsm.DisbursementReceipt{By: "ann,ben,cleo", Destination: "provider/sunny", Title: "Roof", Amount: ten}
	step := func(action string) *fsm.DisbursementReceipt { b := paid; b.Action = action; return &b }
	settled := fsm.SettlementReceipt{Market: "energy", Provider: "sunny", Payer: "city", Meter: "roof-1", Delta: 24_800, Decimals: 3, Net: ten, Gross: fsm.Amount{Lo: 1_010}}
	owed := settled
	owed.Status = fsm.StatusReceivable
	night := fsm.SettlementReceipt{Market: "energy", Provider: "sunny", Payer: "city", Meter: "roof-1"}
	known := map[string]bool{}
	for _, tt := range []struct {
		kind string
		body any
		want string
	}{
		{fsm.KindSettlement, &settled, "sunny earned money for 24.8 kWh from meter roof-1, paid by city"},
		{fsm.KindSettlement, &owed, "city owes sunny for 24.8 kWh from meter roof-1"},
		{fsm.KindSettlement, &night, "sunny earned nothing for 0 kWh from meter roof-1"},
		{fsm.KindRelease, &fsm.ReleaseReceipt{Provider: "sunny", Market: "energy", Settlement: 12, Net: ten}, "sunny can withdraw what it earned with settlement energy/12"},
		{fsm.KindReading, &fsm.ReadingReceipt{Meter: "roof-1", Number: 3, Status: "baseline"}, "Meter roof-1 counts from reading 3 on"},
		{fsm.KindDispute, &fsm.DisputeReceipt{Opener: "city", Meter: "roof-1", Status: fsm.DisputeOpen, Gross: ten}, "city opened a dispute about a settlement of meter roof-1"},
		{fsm.KindFine, &fsm.FineReceipt{Provider: "sunny", Market: "energy", Dispute: 3, Imposed: ten}, "sunny was fined after dispute energy/3"},
		{fsm.KindFine, &fsm.FineReceipt{Provider: "sunny", Paid: ten}, "sunny paid for its fines"},
		{fsm.KindEvidence, &fsm.EvidenceReceipt{Oracle: "oracle-a", Market: "energy", Number: 7}, "Oracle oracle-a contradicted itself on reading energy/7"},
		{fsm.KindPause, &fsm.PauseReceipt{By: "ann", Reason: "a false invoice"}, "ann paused payments and gave the reason: a false invoice"},
		{fsm.KindCut, &fsm.CutReceipt{Size: 1_000}, "The committee signed the journal up to leaf 1,000"},
		{fsm.KindRules, &fsm.RulesReceipt{Rules: 2}, "The committee follows new rules with number 2"},
		{fsm.KindNotice, notice("cut", "settlement", "energy/3", "meter", "roof-1", "decimals", "3", "outside", "1500", "waiting", "20"), "An agreement cut settlement energy/3 of meter roof-1: 1.50 kWh outside its dates and 0.020 kWh waiting for room below its ceiling"},
		{fsm.KindNotice, notice("waiting", "command", "debit", "signers", "ann,ben", "waits_until", "9"), "ann and ben signed debit and it waits for their delay until height 9"},
		{fsm.KindNotice, notice("owed", "account", "treasury", "reference", "7"), "The treasury owes money that is gone from the bank, with reference 7"},
		{
			fsm.KindNotice, notice("prices", "market", "energy", "from", "1760000400000", "until", "1760001300000 1760002200000", "unit_prices", "8000 0", "oracles", "ada bo"),
			"ada and bo attested prices of market energy from 2025-10-09 09:00 UTC to 2025-10-09 09:30 UTC: 2 steps between 0 BLOCK and 8,000 BLOCK per kWh",
		},
		{fsm.KindNotice, notice("prices", "market", "energy", "from", "1760000400000"), "The admins set the price series of market energy, which now ends on 2025-10-09 09:00 UTC"},
		{
			fsm.KindNotice, notice("gap", "market", "energy", "reading", "9", "meter", "roof-1", "from", "1760000400000", "until", "1760007600000", "units", "8000", "decimals", "3", "unit_price", "0", "mean", "12"),
			"Meter roof-1 had a gap from 2025-10-09 09:00 UTC to 2025-10-09 11:00 UTC, so 8 kWh got the lowest price of that time, 0 BLOCK per kWh, instead of the mean of 12 BLOCK per kWh",
		},
		{
			fsm.KindThreshold, &fsm.ThresholdReceipt{Command: "set_prices", Signers: []string{"ann"}, Facts: []fsm.Field{{Name: "market", Value: "energy"}, {Name: "priced_until", Value: "1760000400000"}}},
			"ann changed the price series of market energy, which has prices until 2025-10-09 09:00 UTC",
		},
		{fsm.KindNotice, notice("of later rules"), "A notice of the event of later rules"},
		{fsm.KindWithdrawal, &fsm.WithdrawalReceipt{Action: "recall", By: "ann,ben", Account: "treasury", Payee: "GB29", Amount: ten}, "ann and ben recalled a payout, and its money returned to the treasury (account GB29)"},
		{fsm.KindPolicy, &fsm.PolicyReceipt{}, "The committee changed"},
		{fsm.KindDisbursement, step("propose"), "ann, ben and cleo proposed a payment to sunny for “Roof”"},
		{fsm.KindDisbursement, step("finalize"), "sunny was paid for “Roof”"},
		{fsm.KindDisbursement, step("count"), "“Roof”: votes counted"},
		{fsm.KindWithdrawal, &fsm.WithdrawalReceipt{Action: "withdraw", By: "sunny", Account: "provider/sunny", Payee: "GB29", Amount: ten}, "sunny asked for a payout (account GB29)"},
		{fsm.KindWithdrawal, &fsm.WithdrawalReceipt{Action: "payout", By: "ann,ben", Account: "provider/sunny", Payee: "GB29", Reference: "7", Amount: ten}, "ann and ben ordered the bank transfer to sunny (account GB29, reference 7)"},
		{fsm.KindThreshold, &fsm.ThresholdReceipt{Command: "deposit", Signers: []string{"ann"}, Facts: []fsm.Field{{Name: "account", Value: "payer/city"}, {Name: "amount", Value: "5"}, {Name: "reference", Value: "8"}}}, "city paid in money with reference 8"},
	} {
		known[tt.kind] = true
		if got := said(s, rights.Reader{All: true}, tt.body); got != tt.want {
			t.Errorf("%q, want %q", got, tt.want)
		}
	}
	for _, spec := range fsm.ReceiptSpecs() {
		if !known[spec.Kind] {
			t.Errorf("no sentence of kind %s is tested", spec.Kind)
		}
	}
	if got := s.Happened(rights.Reader{Principal: "city", Role: genesis.RolePayer}, &settled); got.Headline != "city paid sunny" || got.Amount != "1010" {
		t.Errorf("the payer reads %+v", got)
	}
}

// broken finds what is left of a sentence without one of its parts.
var broken = regexp.MustCompile(`“”|[{}]|  |\b(of|to|for|on|by|in|with|from|the) (of|to|for|on|by|in|with|from)\b|\b(of|to|for|on|by|in|with|from|the|and)$|[:,]$|^[:, ]`)

// Sentences stay whole without a title, an actor or a reason.
func TestSentencesWithoutSomeParts(t *testing.T) {
	s := stateForWords(t)
	var all []any
	for _, by := range []string{"", "ann"} {
		for _, action := range actions(fsm.DisbursementReceipt{}) {
			for _, to := range []string{"provider/sunny", "payee/acme", "treasury"} {
				all = append(all, &fsm.DisbursementReceipt{Action: action, By: by, Destination: to}, &fsm.DisbursementReceipt{Action: action, By: by, Destination: to, Title: "Roof"})
			}
		}
		for _, action := range actions(fsm.WithdrawalReceipt{}) {
			all = append(all, &fsm.WithdrawalReceipt{Action: action, By: by, Account: "payee/acme", Payee: "GB29"})
		}
	}
	fact := regexp.MustCompile(`{(\w+)}`)
	for command, words := range decisions {
		b := fsm.ThresholdReceipt{Command: command.String(), Signers: []string{"ann"}}
		for _, name := range fact.FindAllStringSubmatch(words, -1) {
			value := name[1]
			if value == "reason" || value == "display_name" {
				value = ""
			}
			b.Facts = append(b.Facts, fsm.Field{Name: name[1], Value: value})
		}
		all = append(all, &b)
	}
	for _, body := range append(all, &fsm.PauseReceipt{By: "ann"}) {
		if got := said(s, rights.Reader{All: true}, body); got == "" || broken.MatchString(got) {
			t.Errorf("%+v: %q", body, got)
		}
	}
}

// actions are the steps that a receipt can state.
func actions(receipt any) []string {
	field, _ := reflect.TypeOf(receipt).FieldByName("Action")
	return strings.Split(field.Tag.Get("enum"), ",")
}

// A dispute can restore units of a cut settlement, and the ceiling can cut those too.
func TestCutsOfOneSettlementAddUp(t *testing.T) {
	own := cutIn(notice("cut", "decimals", "3", "outside", "5", "waiting", "7", "used", "10"), new(api.Cut))
	got := cutIn(notice("cut", "decimals", "3", "outside", "0", "waiting", "2", "used", "11"), own)
	if want := (api.Cut{Decimals: 3, Outside: 5, Waiting: 9, Used: "11"}); *got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}
