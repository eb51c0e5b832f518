package fsm

import (
	"errors"
	"fmt"
	"testing"
)

func prints(t *testing.T, want string, got ...any) {
	t.Helper()
	if text := fmt.Sprintln(got...); text != want+"\n" {
		t.Errorf("got %q, want %q", text, want)
	}
}

// A list begins behind its cursor, keeps to its owner, and ends when the reader has enough.
func TestListsOfAView(t *testing.T) {
	r := busy(t)
	v, sunny := r.m.View(), keyIDFor(r.people["sunny"])
	var page []string
	add := func(item string) bool { page = append(page, item); return len(page) < 2 }
	next := func() (full []string) { full, page = page, nil; return full }

	v.Principals("ada", func(p Principal) bool { return add(p.Name) })
	prints(t, "[alice bob]", next())
	v.DepositReferences("", add)
	prints(t, "[bank 1 sunny's] true false", next(), v.HasDeposit("bank 1"), v.HasDeposit("bank 2"))
	v.DepositReferences("sunny's", add)
	prints(t, "[treasury]", next())
	for after, want := range map[string]string{"": "[0=2 m/m-1=4]", "0": "[m/m-1=4]"} {
		v.Lanes(sunny, after, func(lane string, nonce uint64) bool { return add(fmt.Sprint(lane, "=", nonce)) })
		prints(t, want, next())
	}
	for payer, want := range map[string]string{"city": "[]", "village": "[energy/2]"} {
		v.Receivables(payer, func(market string, n uint64) bool { return add(NumberKey(market, n)) })
		prints(t, want, next())
	}
}

func TestViewOfPendingChanges(t *testing.T) {
	r := world(t)
	before := r.m.View()
	r.tick()
	v := r.m.View()
	_, pending := v.Pending()
	_, raised := v.Raise()
	prints(t, "false false false", pending, raised, v.MembersChanged(before))
	prints(t, "3 false true false", v.NextCut(), before.IsFinal(before.TreeSize()), v.IsFinal(v.Cut().Size), v.IsFinal(v.Cut().Size-1))

	r.must(r.threshold(r.replacement("node-c", newNode("node-d", 2))), r.threshold(&RaiseRules{Rules: 2, Release: "v1.1.0"}))
	v = r.m.View()
	change, pending := v.Pending()
	_, raised = v.Raise()
	prints(t, "true true true node-c node-d", pending, raised, v.MembersChanged(before), v.NamesOf(change.Old), v.NamesOf(change.New))
}

func TestViewOfProviders(t *testing.T) {
	r := world(t)
	r.must(
		r.threshold(&SetDisplayName{Kind: NamedPrincipal, ID: "sunny", DisplayName: "Sun Farm"}),
		r.threshold(&RevokePrincipalKey{Key: keyIDFor(r.people["windy"])}),
	)
	r.pass(1)
	status := func(id string) string {
		p, _ := r.m.View().Oracle().Provider(id)
		return r.m.View().Called(id) + " " + r.m.View().ProviderStatus(p)
	}
	prints(t, "Sun Farm (sunny) "+ProviderActive+" windy "+ProviderKeyless, status("sunny"), status("windy"))
	r.must(r.threshold(&SetProvider{Provider: "windy", Reason: "why"}))
	prints(t, "windy "+ProviderSuspended, status("windy"))
}

func TestPlanEra(t *testing.T) {
	r := world(t)
	r.pass(2)
	want := r.nextEra()
	got, err := r.m.View().PlanEra([]byte(want.Checkpoint), nil)
	if err != nil || got.Number != 1 || got.Start != want.Start || got.Previous != want.Previous {
		t.Errorf("got %+v: %v", got, err)
	}
	_, err = r.m.View().PlanEra([]byte("no checkpoint"), nil)
	if refused, is := errors.AsType[*EraError](err); !is || refused.Fault != EraOtherCheckpoint {
		t.Errorf("without a checkpoint: %v", err)
	}
}

func TestNamesOfCommandsAndRefusals(t *testing.T) {
	prints(t, "deposit unknown "+payloadPrefix+"unknown"+payloadSuffix, TypeDeposit, Type(255), Type(255).PayloadType())
	prints(t, "true false", NotFound.Known(), Code("Lost").Known())
	reason, known := refuse(Expired, Field{"reason", reasonThresholdChanged}).Reason()
	_, ofAnotherCode := refuse(NotFound, Field{"reason", reasonThresholdChanged}).Reason()
	prints(t, reasonThresholdChanged+" true false", reason.Name, known, ofAnotherCode)
}
