package brief

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/treasury"
)

const (
	now     = 1_760_000_400_000
	hour    = 3_600_000
	address = "Société Lumière, AT61 1904 3002 3457 3201"
)

var (
	ann, ben   = keyOf(1), keyOf(2)
	roof, wire = [32]byte{0x5e}, [32]byte{0x77}
	roofBody   = fsm.DisbursementBody{Title: "Réparation du toit", Destination: "provider/sunny", Amount: cents(73_125)}
	toSunny    = fsm.PaymentTerms{Account: "provider/sunny", Amount: cents(619_656), Payee: address}
	toWindy    = fsm.PaymentTerms{Account: "provider/windy", Amount: cents(900_000), Payee: "Windy, account 42"}
)

func keyOf(seed byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, 32))
}
func public(key ed25519.PrivateKey) [32]byte { return [32]byte(key[32:]) }
func idOf(key ed25519.PrivateKey) [16]byte   { return envelope.KeyIDOf(key[32:]) }
func cents(n uint64) fsm.Amount              { return fsm.Amount{Lo: n} }

func roofContent() [32]byte {
	content, _ := roofBody.Content()
	return content
}

// writer knows the objects of the examples.
func writer() Writer {
	o := &Objects{}
	content := roofContent()
	o.Disbursements.Set(roof, api.OneDisbursement{Disbursement: api.Disbursement{
		Title: roofBody.Title, Destination: roofBody.Destination, Amount: "73125", Status: "voting", Proposer: "ann",
		Content: hex.EncodeToString(content[:]), Tallies: []api.HouseTally{{House: "board", Required: 2}},
	}})
	o.Withdrawals.Set(hex.EncodeToString(wire[:]), api.Withdrawal{Account: "provider/sunny", Amount: "619656", Payee: address, State: "requested"})
	o.Markets.Set("energy", api.Market{MarketRow: api.MarketRow{Unit: "kWh", DisputeBond: 100, SlashingRateBps: 5_000}})
	o.Markets.Set("spot", api.Market{MarketRow: api.MarketRow{Unit: "MWh"}})
	o.Meters.Set("m-1", api.Meter{Market: "energy", Unit: "kWh", Decimals: 3})
	for number := range uint64(9) {
		o.Readings.Set(Numbered{"energy", number}, api.Reading{Meter: "m-1", Register: new(api.Uint64(1_000 * number)), MeasuredAt: now})
	}
	o.Settlements.Set(Numbered{"energy", 7}, api.Settlement{Meter: "m-1", Provider: "sunny", Payer: "city", Gross: "480", Delta: new(api.Uint64(40_000))})
	o.Disputes.Set(Numbered{"energy", 5}, api.Dispute{Meter: "m-1", Provider: "sunny", Payer: "city", Opener: "city", Bond: "100", Fee: "4", Settlement: 7, Gross: "336", Units: 28_000, Decimals: 3, Reason: "not_owed"})
	o.Clock.Set(struct{}{}, api.Status{Now: now, BlockMs: 1_000})
	g := &genesis.Signed{Cluster: [16]byte{0xc1}, Genesis: genesis.Genesis{
		Name: "north", BlockMs: 1_000, EpochBlocks: 3_600, Asset: genesis.Asset{Name: "Euro", Symbol: "EUR", Decimals: 2},
		Principals: []genesis.Principal{{Principal: "ann", Role: "admin", PublicKey: public(ann)}, {Principal: "ben", Role: "admin", PublicKey: public(ben)}},
	}}
	return Writer{Words: words.Describer{Genesis: g, Now: time.UnixMilli(now), Threshold: 2}, Objects: o}
}

// examples returns payloads that together use every field of every command.
func examples() []any {
	var all []any
	for _, list := range [][]any{treasuryExamples(), marketExamples(), memberExamples()} {
		all = append(all, words.Each(list, withHeader)...)
	}
	return all
}

func treasuryExamples() []any {
	quorum := func() []genesis.Quorum { return []genesis.Quorum{{House: "board", Ppm: 670_000}} }
	body := func() fsm.DisbursementBody {
		return fsm.DisbursementBody{
			Title: "Монтаж інвертора", Summary: "as decided in June", Destination: "payee/lumiere", Payee: address, Amount: cents(1_500_000),
			Memo: "invoice 12", Deps: [][32]byte{roof}, ScheduledEpoch: 90, Quorum: quorum(), VoteWindowEpochs: 48,
			ExpectedReceipts: []fsm.ExpectedReceipt{{Account: "hardware", Amount: cents(1_500_000)}},
		}
	}
	return []any{
		&fsm.Propose{DisbursementBody: body()},
		&fsm.Amend{Disbursement: roof, DisbursementBody: body()},
		&fsm.Open{Disbursement: roof},
		&fsm.Cancel{Disbursement: roof},
		&fsm.Vote{Disbursement: roof, Content: roofContent(), Verdict: "approve"},
		&fsm.Queue{Disbursement: roof},
		&fsm.Execute{Disbursement: roof},
		&fsm.Veto{Disbursement: roof, Reason: "no invoice"},
		&fsm.Rollback{Disbursement: roof, Reason: "paid twice"},
		&fsm.Pause{Scope: "all", Reason: "audit"},
		&fsm.Unpause{Scope: "treasury"},
		&fsm.Deposit{Account: "payer/city", Asset: treasury.Asset, Amount: cents(1_500_000), Reference: "bank 17"},
		&fsm.Debit{Account: "payer/city", Amount: cents(490), Reference: "return of B4", Note: "typed twice"},
		&fsm.Withdraw{Amount: cents(5_000), Payee: address},
		&fsm.CancelWithdrawal{Withdrawal: wire},
		&fsm.Recall{Withdrawals: [][32]byte{wire}},
		&fsm.Payout{Withdrawal: wire, Reference: "wire 1", PaymentTerms: toSunny},
		&fsm.Payout{Payouts: []fsm.PayoutRow{{Withdrawal: wire, Reference: "wire 1", PaymentTerms: toSunny}, {Reference: "wire 2", PaymentTerms: toWindy}}},
		&fsm.RecordPayout{Withdrawal: wire, Reference: "wire 1", Result: "paid", PaymentTerms: toSunny},
		&fsm.RecordPayout{Results: []fsm.PayoutResult{
			{Withdrawal: roof, Reference: "wire 2", Result: "paid", PaymentTerms: toWindy},
			{Withdrawal: wire, Reference: "wire 1", Result: "failed", PaymentTerms: toSunny},
		}},
		&fsm.TakeTransfers{Document: "TV-1", References: []string{"wire 1", "wire 2"}},
		&fsm.TakeTransfers{Document: "TV-1", References: []string{"wire 1"}, Replaces: &fsm.Take{By: "ben", Document: "TV-1"}},
		&fsm.RecordStatement{
			BankAccount: "DE89370400440532013000",
			Opening:     &fsm.BankBalance{Day: "2027-01-04", Amount: "-100"}, Closing: &fsm.BankBalance{Day: "2027-01-31", Amount: "27410"},
			Lines: []fsm.StatementLine{
				{Day: "2027-01-04", Credit: true, Amount: fsm.Amount{Lo: 100_000}, ID: "B1", Text: "Gift", Bookings: []fsm.Booking{
					{Kind: "deposit", Amount: fsm.Amount{Lo: 100_000}, Reference: "B1", Account: "treasury"},
				}},
				{Day: "2027-01-05", Amount: fsm.Amount{Lo: 71_500}, Text: "Panels", Bookings: []fsm.Booking{
					{Kind: "paid", Amount: fsm.Amount{Lo: 70_000}, Reference: "wire 1", Account: "payee/acme", Withdrawal: wire},
					{Kind: "debit", Amount: fsm.Amount{Lo: 1_500}, Reference: "debit 2027-01-05 15.00", Account: "treasury"},
				}},
				{Day: "2027-01-06", Amount: fsm.Amount{Lo: 990}, Number: 1, Accounts: []string{"payee/acme"}},
				{Day: "2027-01-07", Amount: fsm.Amount{Lo: 500}, Seen: 1, Void: true},
			},
		},
		&fsm.SetAccount{Principal: "sunny", Address: address},
		&fsm.SetPayee{Payee: "lumiere", Address: address},
		&fsm.SetBudget{Destination: "payee/lumiere", Amount: cents(500_000), Epochs: 720},
		&fsm.SetHouse{House: genesis.House{House: "board", Members: []genesis.Member{{Principal: "ann", Weight: 2}}}},
		&fsm.SetTreasury{Treasury: genesis.Treasury{GraceEpochs: 9, EpochCap: cents(70_000), Brackets: []genesis.Bracket{
			{Quorum: quorum(), VoteWindowEpochs: 72, TimelockEpochs: 48, RollbackWindowEpochs: 24},
		}}},
		&fsm.SetAsset{Asset: genesis.Asset{Name: "Euro", Symbol: "EUR", Decimals: 2}},
	}
}

func marketExamples() []any {
	quality := fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"}
	return []any{
		&fsm.SubmitReading{Market: "energy", Meter: "m-1", Register: 40_000, MeasuredAt: now, Quality: quality, Supersedes: new(roof)},
		&fsm.SubmitReadings{Market: "energy", Quality: quality, Readings: []fsm.ReadingRow{
			{Meter: "m-1", Register: 3_500, MeasuredAt: now - hour},
			{Meter: "m-1", Register: 40_000, MeasuredAt: now, Quality: &fsm.Quality{ClockSync: "none", MeterStatus: "ok"}, Supersedes: new(roof)},
		}},
		&fsm.Attest{
			Market: "energy", Ranges: []fsm.AttestedRange{{From: 3, To: 8}}, Rejects: []uint64{4},
			Values: []fsm.ObservedValue{{Number: 3, Register: 2_990}}, Exclusions: []fsm.Exclusion{{Number: 6, Total: 500, Reason: "night"}},
		},
		&fsm.Settle{Meter: "m-1", MeasuredAt: now},
		&fsm.Dispute{Market: "energy", Reason: "false_reading", Note: "photo", Disputes: []fsm.DisputedSettlement{{Settlement: 7, Owed: 12_000}}},
		&fsm.Agree{Market: "energy", Disputes: []uint64{5}},
		&fsm.Resolve{Market: "energy", Resolutions: []fsm.Resolution{{Dispute: 5, Upheld: 2_500}}},
		&fsm.Correct{Payer: "city", Provider: "sunny", Number: 2, Note: "no such house", Rows: []fsm.CorrectionRow{{Meter: "m-1", Settlement: 7, Units: 40_000, Amount: cents(480)}}},
		&fsm.SetAgreement{Payer: "city", Provider: "sunny", Version: 2, Ceiling: new(cents(50_000)), Document: roof, Lines: []fsm.AgreementLine{
			{Market: "energy", From: now, Until: now + 8_760*hour, UnitPrice: new(uint64(12))},
		}},
		&fsm.RegisterMeters{Market: "energy", Meters: []fsm.MeterRow{{Meter: "m-2", Provider: "sunny", Payer: "city", Capacity: 6_000, IntervalMs: 900_000, Decimals: 3}}},
		&fsm.SetMeters{Meters: []fsm.MeterChange{
			{Meter: "m-1", Until: new(int64(now)), Highest: new(uint64(0)), Capacity: new(uint64(6_000)), IntervalMs: new(int64(hour))},
			{Meter: "m-2", Market: new("energy"), Provider: new("sunny"), Payer: new("city"), Decimals: new(uint8(3)), Start: new(uint64(12_500)), CountsFrom: new(int64(now))},
		}},
		&fsm.SetPrices{Highest: 100_000, PriceSteps: fsm.PriceSteps{Market: "spot", From: now}},
		&fsm.SetPrices{Highest: 100_000, PriceSteps: fsm.PriceSteps{
			Market: "spot", From: now, Until: []int64{now + 12*hour, now + 24*hour, now + 30*hour}, UnitPrices: []uint64{8_000, 0, 12_000},
		}},
		&fsm.AttestPrices{PriceSteps: fsm.PriceSteps{Market: "spot", From: now, Until: []int64{now + hour, now + 2*hour}, UnitPrices: []uint64{8_120, 4_050}}},
		&fsm.RebaseMeter{Meter: "m-1", Register: 12, MeasuredAt: now, Reason: "swap"},
		&fsm.SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: "energy", Oracle: "oracle-a", Weight: 2}},
		&fsm.SetMarket{ActivationEpoch: 17, Market: genesis.Market{
			Market: "energy", Noun: "meter", Unit: "kWh", Asset: treasury.Asset, UnitPrice: 12, FeeBps: 125, QuorumThresholdPpm: 670_000,
			DeviationPpm: 20_000, ExpiryBlocks: 3_600, DisputeWindowBlocks: 604_800, DisputeEpochs: 48, SkewMs: 300_000,
			MaxReadingAgeMs: 168 * hour, MaxGapMs: 168 * hour, MaxPendingPerMeter: 8, MaxLiveReadings: 9_000, Mode: "real_time", Stage: "live",
		}},
		&fsm.RollbackMarket{Market: "energy", ActivationEpoch: 17},
	}
}

func memberExamples() []any {
	sealed := func() genesis.SealedKey {
		return genesis.SealedKey{Node: "node-4", Enc: []byte{1}, Ciphertext: []byte{2}}
	}
	witness := fsm.NamedWitness{Key: proof.CosignerVKey("one.example", public(keyOf(7))), URL: "https://one.example"}
	return []any{
		&fsm.RegisterPrincipal{Principal: "sunny", Role: "provider", DisplayName: "Société Lumière"},
		&fsm.RegisterPrincipal{Principal: "cleo", Role: "admin", Scopes: []string{"pause", "veto"}},
		&fsm.RegisterKey{Principal: "ann", Scopes: []string{"vote"}, Replaces: new(idOf(ann))},
		&fsm.RotateKey{OverlapBlocks: 604_800},
		&fsm.RevokeKey{Key: idOf(ben)},
		&fsm.RevokePrincipalKey{Key: idOf(ann)},
		&fsm.RevokePrincipal{Principal: "cleo"},
		&fsm.SetProvider{Provider: "sunny", Reason: "opened meter"},
		&fsm.SetDisplayName{Kind: fsm.NamedPrincipal, ID: "sunny", DisplayName: "Société Lumière"},
		&fsm.SetAdminRules{Threshold: 3, DelayEpochs: 48},
		&fsm.RaiseRules{Rules: 3, Release: "v1.2.0", FromHeight: 5_000},
		&fsm.ReplaceNode{Old: "node-2", Node: nodeFile(), SealedLogKey: sealed()},
		&fsm.CancelReplacement{Node: "node-4"},
		&fsm.AddNodes{Nodes: []fsm.Newcomer{{Node: nodeFile(), SealedLogKey: sealed()}}, Faulty: new(uint32(1))},
		&fsm.RemoveNodes{Nodes: []string{"node-4", "node-5"}, Faulty: new(uint32(0))},
		&fsm.SetWitnesses{Required: 1, Witnesses: []fsm.NamedWitness{witness}},
	}
}

func nodeFile() genesis.SignedNode {
	node, cosigner := keyOf(4), keyOf(5)
	e, err := genesis.SignNode(genesis.Node{
		Name: "node-4", NodeKey: public(node), CosignerKey: public(cosigner), SealingKey: [32]byte{3}, RecoveryKey: public(keyOf(6)),
		PeerAddress: "node-4.example:7101", APIAddress: "https://node-4.example:7100",
	}, node, cosigner)
	if err != nil {
		panic(err)
	}
	return genesis.SignedNode{Payload: e.Payload, NodeSignature: e.Signatures[0].Sig, CosignerSignature: e.Signatures[1].Sig}
}

func withHeader(payload any) any {
	switch h := reflect.ValueOf(payload).Elem().Field(0).Addr().Interface().(type) {
	case *fsm.Header:
		*h = fsm.Header{Cluster: [16]byte{0xc1}, Era: "0-00", Lane: "14", Nonce: 7, IssuedAt: now, ExpiresAt: now + hour, Signer: new(idOf(ben))}
	case *fsm.ThresholdHeader:
		*h = fsm.ThresholdHeader{Cluster: [16]byte{0xc1}, Era: "0-00", IssuedAt: now, ExpiresAt: now + 168*hour}
	}
	return payload
}

func nameOf(payload any) string {
	for _, name := range fsm.CommandNames() {
		if empty, _, _ := fsm.NewPayload(name); reflect.TypeOf(empty) == reflect.TypeOf(payload) {
			return name
		}
	}
	return ""
}

func parsed(t *testing.T, payload any) (envelope.Envelope, *fsm.Command) {
	t.Helper()
	e := command.Unsigned(nameOf(payload), payload)
	c, err := command.Parse(e)
	if err != nil {
		t.Fatalf("%T: %v", payload, err)
	}
	return e, c
}

// reviewed returns the review that ben reads. ann has signed a multisig command before.
func reviewed(t *testing.T, w Writer, payload any) screen.Review {
	t.Helper()
	e, c := parsed(t, payload)
	if c.ThresholdHeader() != nil {
		e.Signatures = append(e.Signatures, envelope.Sign(ann, e.PayloadType, e.Payload))
	}
	r := screen.Join(w.Parts([]*fsm.Command{c}))
	r.Signers = w.Signers(e, c, []envelope.KeyID{idOf(ben)})
	return r
}
