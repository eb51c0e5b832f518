package fsm

import (
	"reflect"
	"slices"
	"testing"
)

// withoutSignatures returns a command as a trial gets it.
func (r *rig) withoutSignatures(c *Command) *Command {
	r.t.Helper()
	bare, refusal := Unsigned(c.Envelope())
	if refusal != nil || bare.Identity() != c.Identity() || len(bare.Sigs) > 0 {
		r.t.Fatalf("%s without signatures: %+v, %v", c.Name(), bare, refusal)
	}
	return bare
}

// try applies a command to a new trial, and checks that the machine keeps its digest.
func (r *rig) try(c *Command) Tried {
	r.t.Helper()
	before := r.m.View()
	digest := before.Digest()
	tried := r.m.Trial(r.now).Apply(r.withoutSignatures(c))
	if before.Digest() != digest || r.m.View().Digest() != digest {
		r.t.Fatalf("the trial of %s has changed the state", c.Name())
	}
	return tried
}

func TestTrialGivesTheRefusalsOfTheRules(t *testing.T) {
	for delay := range uint64(2) {
		r := busy(t)
		r.must(r.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: delay}))
		for i, c := range append(agreementRefusals(r.now), r.moneyRefusals()...) {
			if got := summary(r.try(r.threshold(c.body)).Refusal); got != c.want {
				t.Errorf("delay %d, case %d: got %q, want %q", delay, i, got, c.want)
			}
		}
	}
}

// Threshold commands are tried and then sent. Most are accepted, and some conflict with an earlier one.
func TestTrialHasTheOutcomeOfApply(t *testing.T) {
	for delay := range uint64(2) {
		r := busy(t)
		r.must(r.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: delay}))
		commands := slices.DeleteFunc(r.oneOfEach(), func(c *Command) bool { return c.ThresholdHeader() == nil })
		for _, c := range commands {
			if tried := r.try(c); tried.Refusal != nil {
				t.Errorf("delay %d, %s: %v", delay, c.Name(), tried.Refusal)
			}
		}
		for _, body := range []any{
			&Unpause{Scope: "all"}, &SetProvider{Provider: "windy", Reason: "seal"}, &RaiseRules{Rules: 3, Release: "v9.0.0"},
			&RollbackMarket{Market: "energy"}, &SetWitnesses{}, &RemoveNodes{}, &AddNodes{}, &Resolve{Market: "energy"},
		} {
			commands = append(commands, r.threshold(body))
		}
		for _, c := range commands {
			tried := r.try(c)
			o := r.send(c)[0]
			if !reflect.DeepEqual(tried.Refusal, o.Refusal) || !reflect.DeepEqual(tried.Result, o.Result) {
				t.Errorf("delay %d, %s: the trial gives %+v, and Apply %+v", delay, c.Name(), tried, o)
			}
		}
	}
}

func TestTrialMakesTheChecksBeforeTheRule(t *testing.T) {
	r := world(t)
	deposit := func(change func(*rig, *[16]byte, *string, *int64, *int64)) *Command {
		return r.thresholdAs(&Deposit{Account: "payer/city", Asset: "BLOCK", Amount: amount(5), Reference: "tried"}, change, "alice")
	}
	spent := r.threshold(&Deposit{Account: "payer/city", Asset: "BLOCK", Amount: amount(5), Reference: "spent"})
	r.must(spent)
	for want, c := range map[string]*Command{
		"accepted":           deposit(nil),
		"WrongCluster":       deposit(func(_ *rig, cluster *[16]byte, _ *string, _, _ *int64) { cluster[0]++ }),
		"WrongEra":           deposit(func(_ *rig, _ *[16]byte, era *string, _, _ *int64) { *era += "0" }),
		"Expired":            deposit(func(_ *rig, _ *[16]byte, _ *string, issued, expires *int64) { *issued, *expires = 1, 2 }),
		"TimestampSkew":      deposit(func(_ *rig, _ *[16]byte, _ *string, issued, _ *int64) { *issued += hour / 2 }),
		"NonceReplay judged": spent,
		"NotActivated":       r.threshold(&SetAdminRules{Threshold: 2}),
		"MalformedPayload":   r.envelope(TypeDeposit, []byte("{}"), r.people["alice"]),
	} {
		if got := summary(r.try(c).Refusal); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	single := r.sign("sunny", &Withdraw{Amount: amount(1), Payee: "IBAN"})
	if _, refusal := Unsigned(single.Envelope()); refusal == nil || refusal.Code != MalformedPayload {
		t.Errorf("a command of one signer: %v", refusal)
	}
}

func TestTrialAppliesCommandsInOrder(t *testing.T) {
	r := world(t)
	trial := r.m.Trial(r.now)
	deposit := func() *Command {
		return r.threshold(&Deposit{Account: "payer/town", Asset: "BLOCK", Amount: amount(5), Reference: "first"})
	}
	second := deposit()
	for i, step := range []struct {
		command *Command
		want    Code
	}{
		{deposit(), InvalidTarget},
		{r.threshold(r.registration("town", "payer")), ""},
		{second, ""},
		{second, NonceReplay},
		{deposit(), InvalidTransition},
	} {
		got := trial.Apply(r.withoutSignatures(step.command)).Refusal
		if got == nil && step.want != "" || got != nil && got.Code != step.want {
			t.Errorf("step %d: got %v, want %q", i, got, step.want)
		}
	}
}

func TestTrialNamesRefusedRows(t *testing.T) {
	r := busy(t)
	pay := func(reference string, n Amount) PayoutRow {
		return PayoutRow{Reference: reference, PaymentTerms: PaymentTerms{"payer/city", n, cityIBAN}}
	}
	tooMuch := pay("wire 2", Amount{Hi: 1})
	tried := r.try(r.threshold(&Payout{Payouts: []PayoutRow{pay("wire 8", amount(1)), tooMuch}}))
	if tried.Refusal != nil || len(tried.Rows) != 1 || tried.Rows[0].Position != 1 || tried.Rows[0].Refusal.Code != InsufficientFunds {
		t.Errorf("one of two rows: %+v", tried)
	}
	if tried := r.try(r.threshold(&Payout{Payouts: []PayoutRow{tooMuch, tooMuch}})); tried.Refusal == nil || len(tried.Rows) != 2 {
		t.Errorf("both rows: %+v", tried)
	}
}

func TestTrialAfterTheDelay(t *testing.T) {
	r := busy(t)
	r.must(r.threshold(&SetAdminRules{Threshold: 2, DelayEpochs: 1}))
	debit := func() *Command {
		return r.threshold(&Debit{Account: "payer/city", Amount: r.m.state.balance("payer/city"), Reference: "by hand", Note: "x"})
	}
	pay := r.threshold(&Payout{Reference: "wire 9", PaymentTerms: PaymentTerms{"payer/city", amount(9), cityIBAN}})
	last := func(commands ...*Command) (now, later *Refusal) {
		trial := r.m.Trial(r.now)
		after := trial.AfterDelay(commands)
		for _, c := range commands {
			now, later = trial.Apply(c).Refusal, after.Apply(c).Refusal
		}
		return now, later
	}
	if now, later := last(debit(), pay); now != nil || later == nil || later.Code != InsufficientFunds {
		t.Errorf("behind a debit of the same list: %v, then %v", now, later)
	}
	r.must(debit())
	digest := r.m.View().Digest()
	if now, later := last(pay); now != nil || later == nil || later.Code != InsufficientFunds {
		t.Errorf("behind a waiting debit: %v, then %v", now, later)
	}
	if now, later := last(debit()); now != nil || later != nil {
		t.Errorf("a debit that replaces the waiting one: %v, then %v", now, later)
	}
	if r.m.View().Digest() != digest {
		t.Error("the trials have changed the state")
	}
}

// The last entry is older than the command, as on an idle cluster.
func TestTrialHasThePresentTime(t *testing.T) {
	r := busy(t)
	later := r.now + 500
	row := MeterRow{Meter: "late", Provider: "sunny", Payer: "city", Capacity: 1000, IntervalMs: 900_000, Decimals: 3, CountsFrom: later}
	c := r.withoutSignatures(r.threshold(&RegisterMeters{Market: "energy", Meters: []MeterRow{row}}))
	if tried := r.m.Trial(r.now).Apply(c); tried.Refusal == nil {
		t.Error("a meter counts from the future")
	}
	if tried := r.m.Trial(later).Apply(c); tried.Refusal != nil {
		t.Errorf("a meter that counts from now: %v", tried.Refusal)
	}
}
