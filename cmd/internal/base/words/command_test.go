package words

import (
	"bytes"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

const hour = 3_600_000

var (
	single = fsm.Header{
		Cluster: [16]byte{0xc1}, Era: "0-00", Lane: "m/m-1", Nonce: 7, IssuedAt: 1_760_000_000_000, ExpiresAt: 1_760_000_000_000 + hour,
		Signer: &replaced,
	}
	threshold = fsm.ThresholdHeader{
		Cluster: [16]byte{0xc1}, Era: "0-00", Salt: [16]byte{1}, IssuedAt: 1_760_000_000_000, ExpiresAt: 1_760_000_000_000 + 72*hour,
	}
	replaced = [16]byte{0xab, 0xcd}
	earlier  = [32]byte{0x5e}
)

// example is a command with the text that its signer must see.
type example struct {
	payload any
	want    []string
}

// examples has one command of each kind; those of the treasury are in treasuryExamples.
var examples = map[string]example{
	"submit_reading": {
		fsm.SubmitReading{
			Header: single, Market: "energy", Meter: "m-1", Register: 1_234_567, MeasuredAt: 1_759_999_999_500,
			Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"}, Supersedes: &earlier,
		},
		[]string{"meter m-1 of market energy showed 1,234,567 register units", "2025-10-09 08:53:19.500 UTC", `clock "ntp"`, "5e00", "lane m/m-1, nonce 7; takes one signature, by key abcd"},
	},
	"submit_readings": {
		fsm.SubmitReadings{Header: single, Market: "energy", Readings: []fsm.ReadingRow{
			{Meter: "m-1", Register: 1_000, MeasuredAt: 1_759_999_999_500},
			{Meter: "m-1", Register: 2_000, MeasuredAt: 1_760_000_000_000, Supersedes: &earlier},
			{Meter: "m-2", Register: 7, MeasuredAt: 1_759_999_999_500},
		}},
		[]string{"Submits 3 readings of market energy", "m-1: 1,000 register units on", "to 2,000 on", "(2 readings)", "m-2: 7 register units", "Replaces 1 pending reading."},
	},
	"attest": {
		fsm.Attest{
			Header: single, Market: "energy", Ranges: []fsm.AttestedRange{{From: 3, To: 9}, {From: 12, To: 12}},
			Rejects: []uint64{4, 5}, Values: []fsm.ObservedValue{{Number: 3, Register: 1000}},
		},
		[]string{"8 readings of market energy", "3 to 9", "12 to 12", "Rejects 4, 5.", "reading 3 at 1,000"},
	},
	"settle": {
		fsm.Settle{Header: single, Meter: "m-1", MeasuredAt: 1_759_999_999_500},
		[]string{"Settles the credited readings of meter m-1 now", "The reading of 2025-10-09 08:53:19.500 UTC must be one of them."},
	},
	"dispute": {
		fsm.Dispute{Header: single, Market: "energy", Reason: "false_reading", Note: "photo", Disputes: []fsm.DisputedSettlement{{Settlement: 7, Owed: 12_000}}},
		[]string{"Disputes 1 settlement of market energy: a reading was too high", "Settlement 7: only 12,000 register units are owed", "bond", `Note: "photo"`},
	},
	"agree": {fsm.Agree{Header: single, Market: "energy", Disputes: []uint64{5, 6}}, []string{"Agrees with the openers of disputes 5, 6 of market energy", "upheld"}},
	"resolve": {
		fsm.Resolve{ThresholdHeader: threshold, Market: "energy", Resolutions: []fsm.Resolution{{Dispute: 5}, {Dispute: 6, Upheld: 2_500}}},
		[]string{"Decides 2 disputes of market energy", "Dispute 5 is dismissed", "Dispute 6: the opener is right about 2,500 register units"},
	},
	"set_agreement": {
		fsm.SetAgreement{ThresholdHeader: threshold, Payer: "grant", Provider: "sola", Version: 2, Ceiling: &fsm.Amount{Lo: 50_000}, Document: earlier, Lines: []fsm.AgreementLine{
			{Market: "energy", From: 1_760_000_000_000, Until: 1_760_000_000_000 + hour, UnitPrice: new(uint64(12))}, {Market: "storage", From: 1_760_000_000_000},
		}},
		[]string{
			"payer grant and provider sola, as version 2", "energy after 2025-10-09 08:53:20 UTC: 0.12 EUR", "per unit of the market, until 2025-10-09 09:53:20 UTC",
			"the market's price, without an end", "ceiling: 500.00 EUR", "contract: SHA-256 5e00", "settlement with fewer units",
		},
	},
	"set_admin_rules": {
		fsm.SetAdminRules{ThresholdHeader: threshold, Threshold: 3, DelayEpochs: 48},
		[]string{"3 admins must sign", "wait for 48 epochs", "while it still waits"},
	},
	"revoke_principal": {fsm.RevokePrincipal{ThresholdHeader: threshold, Principal: "cleo"}, []string{"Revokes all keys of cleo at once"}},
	"set_account": {
		fsm.SetAccount{ThresholdHeader: threshold, Principal: "sola", Address: "Sola, AT61 1904 3002 3457 3201"},
		[]string{"the only payment address of sola", "AT611904300234573201"},
	},
	"take_transfers": {
		fsm.TakeTransfers{Header: single, Document: "TV-2", References: []string{"TV-1-0001"}, Replaces: &fsm.Take{By: "ann", Document: "TV-1"}},
		[]string{`takes 1 transfer to the bank, in the document "TV-2"`, `"TV-1-0001"`, `TAKES THEM OVER from ann and the document "TV-1"`},
	},
	"record_statement": {
		fsm.RecordStatement{ThresholdHeader: threshold, BankAccount: "giro 1", Closing: &fsm.BankBalance{Day: "2027-01-31", Amount: "-5"}, Lines: []fsm.StatementLine{
			{Day: "2027-01-04", Amount: fsm.Amount{Lo: 490}, Text: "Fee", Bookings: []fsm.Booking{{Kind: "noted_out", Amount: fsm.Amount{Lo: 490}}}},
			{Day: "2027-01-05", Amount: fsm.Amount{Lo: 700}, Seen: 2, Accounts: []string{"payee/acme"}},
		}},
		[]string{`"giro 1"`, `"Fee"`, "WITHOUT a record", "in place of its revision 2", "holds back all transfers of payee/acme", "on 2027-01-31"},
	},
	"correct": {
		fsm.Correct{ThresholdHeader: threshold, Payer: "grant", Provider: "sola", Number: 2, Note: "no such house", Rows: []fsm.CorrectionRow{
			{Meter: "house-1", Settlement: 7, Units: 1, Amount: fsm.Amount{Lo: 35_000}},
			{Meter: "m-002", Settlement: 9, Units: 40_000, Amount: fsm.Amount{Lo: 500}},
		}},
		[]string{
			"Corrects 2 released settlements: sola must return 355.00 EUR", "to grant. It is correction 2 of",
			"house-1, settlement 7: takes back 1 register unit, for 350.00 EUR", "m-002, settlement 9: takes back 40,000 register units, for 5.00 EUR",
			"no such house", "show each row as a dispute",
		},
	},
	"rollback_market": {
		fsm.RollbackMarket{ThresholdHeader: threshold, Market: "energy", ActivationEpoch: 17},
		[]string{"Undoes the change of market energy that applies from epoch 17 on", "return with the next epoch"},
	},
	"rotate_key": {fsm.RotateKey{Header: single, PublicKey: [32]byte{9}, OverlapBlocks: 3600}, []string{"Replaces the signing key", "3,600 blocks"}},
	"revoke_key": {fsm.RevokeKey{Header: single, Key: replaced}, []string{"own key abcd", "cannot be undone"}},
	"register_principal": {
		fsm.RegisterPrincipal{ThresholdHeader: threshold, Principal: "pv-1", Role: "provider", PublicKey: [32]byte{9}},
		[]string{"Registers pv-1 as provider", "all rights of its role", "in 3 days"},
	},
	"register_key": {
		fsm.RegisterKey{ThresholdHeader: threshold, Principal: "pv-1", Scopes: []string{"read"}, Replaces: &replaced},
		[]string{"Gives pv-1 another key", "these rights only: read", "Revokes key abcd", "at once"},
	},
	"revoke_principal_key": {fsm.RevokePrincipalKey{ThresholdHeader: threshold, Key: replaced}, []string{"Revokes key abcd"}},
	"register_meters": {
		fsm.RegisterMeters{ThresholdHeader: threshold, Market: "energy", Meters: []fsm.MeterRow{
			{Meter: "m-1", Provider: "pv-1", Payer: "grid", Capacity: 6000, IntervalMs: 900_000, Decimals: 3},
		}},
		[]string{"1 meter of market energy", "m-1: pv-1 is paid by grid", "at most 6.000 units per hour", "every 15 min"},
	},
	"set_prices": {
		fsm.SetPrices{ThresholdHeader: threshold, Highest: 90_000, PriceSteps: fsm.PriceSteps{
			Market: "spot", From: 1_760_000_400_000, UnitPrices: []uint64{8_000, 0, 4_000, 4_000, 50_000},
			Until: []int64{1_760_022_000_000, 1_760_043_600_000, 1_760_065_200_000, 1_760_086_800_000, 1_760_108_400_000},
		}},
		[]string{
			"all prices of market spot after 2025-10-09 09:00:00 UTC", "first day: lowest 0", "mean 40.00", "highest 80.00",
			"5 steps: lowest 0", "mean 132.00", "highest 500.00", "and 1 more step", "above 900.00", "never ends", "votes on prices are dropped",
		},
	},
	"attest_prices": {
		fsm.AttestPrices{Header: single, PriceSteps: fsm.PriceSteps{Market: "spot", From: 1_760_000_400_000, Until: []int64{1_760_001_300_000}}},
		[]string{"Votes on the prices of market spot", "NOT VALID"},
	},
	"rebase_meter": {
		fsm.RebaseMeter{ThresholdHeader: threshold, Meter: "m-1", Register: 12, MeasuredAt: 1_760_000_000_000, Reason: "swap"},
		[]string{"Restarts the register of meter m-1 at 12 register units", `"swap"`, "never paid"},
	},
	"set_meters": {
		fsm.SetMeters{ThresholdHeader: threshold, Meters: []fsm.MeterChange{
			{Meter: "m-1", Until: new(int64(1_760_000_000_000)), Highest: new(uint64(0)), Capacity: new(uint64(6000))},
			{Meter: "m-2", Payer: new("grid"), Decimals: new(uint8(3)), Start: new(uint64(12_500))},
		}},
		[]string{"m-1: capacity 6,000 register units per hour; until 2025-10-09 08:53:20 UTC; highest none", "m-2: payer grid; decimals 3; start 12.500 units"},
	},
	"set_oracle_weight": {
		fsm.SetOracleWeight{ThresholdHeader: threshold, OracleWeight: genesis.OracleWeight{Market: "energy", Oracle: "oracle-a", Weight: 0}},
		[]string{"Oracle oracle-a has no vote in market energy"},
	},
	"set_market": {
		fsm.SetMarket{ThresholdHeader: threshold, ActivationEpoch: 17, Market: genesis.Market{
			Market: "energy", Noun: "meter", Unit: "kWh", Asset: "BLOCK", UnitPrice: 2500, FeeBps: 125, QuorumThresholdPpm: 670_000,
			DeviationPpm: 20_000, ExpiryBlocks: 3600, DisputeWindowBlocks: 100, SkewMs: 300_000, MaxReadingAgeMs: 7 * 24 * hour,
			MaxGapMs: 7 * 24 * hour, Mode: "real_time", Stage: "live",
		}},
		[]string{"market energy", "epoch 17", "25.00 EUR (2,500 minor units) per kWh", "a fee of 1.25 %", "67 % of the oracle weight", "differ by 2 %", "clock error up to 5 min", "gaps of up to 7 days", "Stage live"},
	},
	"set_provider": {
		fsm.SetProvider{ThresholdHeader: threshold, Provider: "pv-1", Reason: "opened meter"},
		[]string{"Suspends provider pv-1", `"opened meter"`, "accepted already"},
	},
	"deposit": {
		fsm.Deposit{ThresholdHeader: threshold, Account: "payer/grid", Asset: "BLOCK", Amount: uint128.From64(1_500_000), Reference: "bank 17"},
		[]string{"15,000.00 EUR (1,500,000 minor units) to account payer/grid", `"bank 17"`, "in 3 days"},
	},
	"set_display_name": {
		fsm.SetDisplayName{ThresholdHeader: threshold, Kind: fsm.NamedPrincipal, ID: "green", DisplayName: "Green Credit Union"},
		[]string{`Names principal green: people read "Green Credit Union" beside the id`, "really theirs"},
	},
	"raise_rules": {
		fsm.RaiseRules{ThresholdHeader: threshold, Rules: 2, Release: "v1.1.0", FromHeight: 5_000},
		[]string{"Activates rules 2", "from height 5,000 on", "release v1.1.0 or a newer one", "older release stop", "cannot be undone"},
	},
	"set_asset": {
		fsm.SetAsset{ThresholdHeader: threshold, Asset: genesis.Asset{Name: "Euro", Symbol: "EUR", Decimals: 2}},
		[]string{`"Euro"`, "writes EUR behind amounts", "1,250 minor units is written 12.50", "never change again"},
	},
	"replace_node": {
		fsm.ReplaceNode{ThresholdHeader: threshold, Old: "node-2", Node: nodeStatement(), SealedLogKey: genesis.SealedKey{Node: "node-4"}},
		[]string{
			"Replaces node node-2 by a new node", "The new node is node-4.", "node key     8a88e3dd", "cosigner key 8139770e",
			"peers at     10.0.0.4:7101", "https://node-4.example:7100", "encrypted for node-4",
		},
	},
	"cancel_replacement": {fsm.CancelReplacement{ThresholdHeader: threshold, Node: "node-4"}, []string{"Cancels the change in which node node-4 joins", "cannot be used again"}},
	"add_nodes": {
		fsm.AddNodes{ThresholdHeader: threshold, Nodes: []fsm.Newcomer{{Node: nodeStatement(), SealedLogKey: genesis.SealedKey{Node: "node-4"}}}, Faulty: new(uint32(1))},
		[]string{"Adds 1 node", "The new node is node-4.", "node key     8a88e3dd", "f is 1. One node that lies can delay commands", "all nodes of the new committee"},
	},
	"set_witnesses": {
		fsm.SetWitnesses{ThresholdHeader: threshold, Required: 1, Witnesses: []fsm.NamedWitness{namedWitness("one.example", 1), namedWitness("two.example", 2)}},
		[]string{"one.example+", "at https://two.example", "1 of 2 must cosign", "not more than half"},
	},
	"remove_nodes": {
		fsm.RemoveNodes{ThresholdHeader: threshold, Nodes: []string{"node-4", "node-5"}, Faulty: new(uint32(0))},
		[]string{"Removes the nodes node-4 and node-5", "NO node may lie"},
	},
}

func namedWitness(name string, seed byte) fsm.NamedWitness {
	key := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, 32))
	return fsm.NamedWitness{Key: proof.CosignerVKey(name, [32]byte(key[32:])), URL: "https://" + name}
}

func nodeStatement() genesis.SignedNode {
	node, cosigner := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, 32)), ed25519.NewKeyFromSeed(bytes.Repeat([]byte{2}, 32))
	recovery := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{4}, 32))
	e, err := genesis.SignNode(genesis.Node{
		Name: "node-4", NodeKey: [32]byte(node.Public().(ed25519.PublicKey)), CosignerKey: [32]byte(cosigner.Public().(ed25519.PublicKey)),
		SealingKey: [32]byte{3}, RecoveryKey: [32]byte(recovery.Public().(ed25519.PublicKey)), PeerAddress: "10.0.0.4:7101", APIAddress: "https://node-4.example:7100",
	}, node, cosigner)
	if err != nil {
		panic(err)
	}
	return genesis.SignedNode{Payload: e.Payload, NodeSignature: e.Signatures[0].Sig, CosignerSignature: e.Signatures[1].Sig}
}

func TestHighestPriceAloneNamesNoTime(t *testing.T) {
	set := fsm.SetPrices{ThresholdHeader: threshold, Highest: 90_000, PriceSteps: fsm.PriceSteps{Market: "spot", From: Forever}}
	text, err := reader().Command(draft(t, "set_prices", set))
	if err != nil || !strings.Contains(text, "changes no step") || strings.Contains(text, "9999") {
		t.Errorf("%v:\n%s", err, text)
	}
}

// An invalid node file is reported in a single line, even if it contains line ends.
func TestInvalidNodeFileIsReported(t *testing.T) {
	b := fsm.ReplaceNode{ThresholdHeader: threshold, Old: "node-2", Node: nodeStatement()}
	b.Node.CosignerSignature[1] ^= 1
	text, err := reader().Command(draft(t, "replace_node", b))
	if err != nil || !strings.Contains(text, "not valid") || !strings.Contains(text, "would refuse") {
		t.Errorf("%v\n%s", err, text)
	}
}

// A bare number below rows of readings would be taken for more readings.
func TestSummaryCountsLines(t *testing.T) {
	b := fsm.SubmitReadings{Header: single, Market: "energy"}
	for meter := range strings.FieldsSeq("m-1 m-2 m-3 m-4 m-5 m-6 m-7") {
		b.Readings = append(b.Readings, fsm.ReadingRow{Meter: meter, MeasuredAt: single.IssuedAt})
	}
	d := reader()
	d.Summary = true
	if text, err := d.Command(draft(t, "submit_readings", b)); err != nil || !strings.Contains(text, "and 2 more lines\n") {
		t.Errorf("%v\n%s", err, text)
	}
}

// reader describes amounts as one node writes them.
func reader() Describer {
	return Describer{Now: time.UnixMilli(1_760_000_000_000), Money: phrase.Money{Symbol: "EUR", Decimals: 2}}
}

func draft(t *testing.T, name string, payload any) envelope.Envelope {
	t.Helper()
	_, tag, ok := fsm.NewPayload(name)
	if !ok {
		t.Fatalf("no command %q", name)
	}
	return envelope.Envelope{PayloadType: tag.PayloadType(), Payload: strict.Encode(payload)}
}

// Every command needs a description: without one, it cannot be signed.
func TestEveryCommandHasWords(t *testing.T) {
	for _, name := range fsm.CommandNames() {
		example, ok := examples[name]
		if !ok {
			example, ok = treasuryExamples[name]
		}
		if !ok {
			t.Errorf("%s: no example in this test", name)
			continue
		}
		text, err := reader().Command(draft(t, name, example.payload))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for _, want := range append(example.want, name, "c1000000", "valid until", "identity") {
			if !strings.Contains(text, want) {
				t.Errorf("%s: no %q in\n%s", name, want, text)
			}
		}
	}
}

func TestOlderProgramsTakeOneLine(t *testing.T) {
	remark := regexp.MustCompile(`(?i).*\bolder\b.*`)
	variants := map[string]any{
		"set_admin_rules": fsm.SetAdminRules{ThresholdHeader: threshold, Threshold: 2},
		"set_meters":      fsm.SetMeters{ThresholdHeader: threshold, Meters: []fsm.MeterChange{{Meter: "m", Highest: new(uint64(9))}}},
		"raise_rules":     fsm.RaiseRules{ThresholdHeader: threshold, Rules: 3, Release: "v1.2.0"},
	}
	for _, name := range fsm.CommandNames() {
		example, ok := examples[name]
		if !ok {
			example = treasuryExamples[name]
		}
		list := []envelope.Envelope{draft(t, name, example.payload)}
		if other, has := variants[name]; has {
			list = append(list, draft(t, name, other))
		}
		text, err := reader().Commands(list, make([]byte, 32))
		if err != nil {
			t.Fatal(err)
		}
		if lines := remark.FindAllString(text, -1); len(lines) > 1 || len(strings.Join(lines, "")) > 80 {
			t.Errorf("%s: want at most one line of 80 columns, found %q", name, lines)
		}
	}
}

func TestGenesisGivesNames(t *testing.T) {
	key := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, 32))
	g := &genesis.Signed{Cluster: [16]byte{0xc1}, Genesis: genesis.Genesis{
		Name: "north", AdminThreshold: 2,
		Principals: []genesis.Principal{{Principal: "alice", Role: "admin", PublicKey: [32]byte(key.Public().(ed25519.PublicKey))}},
	}}
	e := draft(t, "deposit", examples["deposit"].payload)
	e.Signatures = []envelope.Signature{envelope.Sign(key, e.PayloadType, e.Payload)}
	r := reader()
	r.Genesis = g
	text, err := r.Command(e)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"north"`, "2 are needed", "signed by    admin alice"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	e.Signatures[0].Sig[0] ^= 1
	e.Signatures = append(e.Signatures, envelope.Signature{KeyID: replaced})
	text, err = r.Command(e)
	if err != nil || strings.Contains(text, "  signed by") {
		t.Errorf("forged signatures: %v\n%s", err, text)
	}
	for _, want := range []string{
		"claims to be signed by admin alice, key " + e.Signatures[0].KeyID.String() + ", not verified: the signature is wrong",
		"claims to be signed by key abcd0000000000000000000000000000, not verified: the genesis does not have this key",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	g.Cluster[0]++
	text, err = r.Command(e)
	if err != nil || !strings.Contains(text, "NOT that of the given genesis") {
		t.Errorf("another cluster's command: %v\n%s", err, text)
	}
}

// Strings in a payload must not be able to imitate the text that the signer reads.
func TestFreeTextCannotFinishASentence(t *testing.T) {
	for _, evil := range []string{"alice as auditor.\n  signed by    admin bob", "a\x1b[2Jb", "al\u202eice", "", "al ice"} {
		b := examples["register_principal"].payload.(fsm.RegisterPrincipal)
		b.Principal = evil
		text, err := reader().Command(draft(t, "register_principal", b))
		if err != nil {
			t.Fatal(err)
		}
		if strings.ContainsAny(text, "\x1b\u202e") || strings.Contains(text, "\n  signed by") {
			t.Errorf("%q got through:\n%s", evil, text)
		}
		if !strings.Contains(text, `Registers "`) {
			t.Errorf("%q is not quoted:\n%s", evil, text)
		}
	}
}

func TestWhatCannotBeExplainedIsRefused(t *testing.T) {
	if _, err := reader().Body(struct{}{}); !errors.Is(err, ErrNoWords) {
		t.Errorf("error %v", err)
	}
	e := draft(t, "deposit", examples["deposit"].payload)
	e.Payload = bytes.Replace(e.Payload, []byte(`"amount"`), []byte(`"Amount"`), 1)
	if _, err := reader().Command(e); err == nil || !strings.Contains(err.Error(), "MalformedPayload") {
		t.Errorf("error %v", err)
	}
	e.PayloadType = "application/vnd.tallyvault.transfer_all.v1+json"
	if _, err := reader().Command(e); err == nil || !strings.Contains(err.Error(), "is not a command") {
		t.Errorf("error %v", err)
	}
}

func TestExpiredIsSaid(t *testing.T) {
	r := reader()
	r.Now = time.UnixMilli(single.ExpiresAt).Add(3 * time.Hour)
	text, err := r.Command(draft(t, "revoke_key", examples["revoke_key"].payload))
	if err != nil || !strings.Contains(text, "expired 3 h ago") {
		t.Errorf("%v\n%s", err, text)
	}
}
