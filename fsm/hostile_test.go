package fsm

import (
	"math"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

const (
	maxLeaf    = 65_535
	maxReceipt = 32 << 10 // only the notice of a line with hundreds of references is longer
)

// Commands may contain any signed strings. Leaves and receipts stay within the
// journal's limits, and outcomes quote only the beginning of a string.
func TestForeignStringsAreQuotedBriefly(t *testing.T) {
	long := strings.Repeat("é\u0001\"<x", 40)
	r := world(t)
	r.must(r.sign("sunny", r.reading("m-1", 1, r.now)))
	vote := r.attestation(1, 1)
	vote.Market = long
	lane := r.reading("m-1", 1, r.now)
	lane.Lane = "m/" + long
	other := r.reading(long, 1, r.now)
	other.Lane = "3"
	market := r.reading("m-1", 1, r.now)
	market.Market = long
	quality := r.reading("m-1", 1, r.now)
	quality.Quality.MeterStatus = long
	registration := r.registration("dora", "provider")
	registration.Principal = long
	role := r.registration("dora", long)
	scope := r.keyRegistration("sunny", testKey("sunny 2"), long)
	meters := &RegisterMeters{Market: long, Meters: []MeterRow{{Meter: "m-3", Provider: "sunny", Payer: "city", Capacity: 1, IntervalMs: 1}}}
	payer := &RegisterMeters{Market: "energy", Meters: []MeterRow{{Meter: "m-3", Provider: "sunny", Payer: long, Capacity: 1, IntervalMs: 1}}}
	row := r.genesis.Markets[0]
	row.Noun = long
	asset := r.genesis.Markets[0]
	asset.Asset = long
	commands := []*Command{
		r.sign("oracle-a", vote), r.sign("sunny", lane), r.sign("sunny", other), r.sign("sunny", market), r.sign("sunny", quality),
		r.threshold(registration), r.threshold(role), r.threshold(scope), r.threshold(meters), r.threshold(payer),
		r.threshold(&RebaseMeter{Meter: long, Reason: "swap"}), r.threshold(&RebaseMeter{Meter: "m-1", Reason: long}),
		r.threshold(&SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: long, Oracle: "oracle-a", Weight: 1}}),
		r.threshold(&SetOracleWeight{OracleWeight: genesis.OracleWeight{Market: "energy", Oracle: long, Weight: 1}}),
		r.threshold(&SetMarket{Market: row, ActivationEpoch: 9}), r.threshold(&SetMarket{Market: asset, ActivationEpoch: 9}),
		r.threshold(&Deposit{Account: long, Asset: "BLOCK", Amount: amount(1), Reference: "x"}),
		r.threshold(&Deposit{Account: "external/" + long, Asset: "BLOCK", Amount: amount(1), Reference: "x"}),
		r.threshold(&Deposit{Account: "treasury", Asset: long, Amount: amount(1), Reference: "x"}),
		r.threshold(&Deposit{Account: "treasury", Asset: "BLOCK", Amount: amount(1), Reference: long}),
		r.threshold(&ReplaceNode{Old: long}), r.threshold(&ReplaceNode{Old: "node-c", Node: genesis.SignedNode{Payload: []byte(long)}}),
		r.threshold(&CancelReplacement{Node: long}),
	}
	for _, c := range commands {
		o := r.send(c)[0]
		if o.Refusal == nil {
			t.Errorf("%s: accepted", c.Name())
			continue
		}
		if c.Malformed() != nil {
			t.Errorf("%s never reaches its rule: %v", c.Name(), c.Malformed())
		}
		if strings.Contains(string(o.Record()), long[:maxQuoted+1]) {
			t.Errorf("%s: the outcome %s quotes too much", c.Name(), o.Refusal.Code)
		}
		o.JSON() // panics on what is not UTF-8
		checkLeaves(t, r.last)
	}
}

func checkLeaves(t *testing.T, result *Result) {
	t.Helper()
	for i, leaf := range result.Leaves {
		if len(leaf) > maxLeaf || leaf[0] == LeafReceipt && len(leaf) > maxReceipt {
			t.Errorf("leaf %d (kind %q) of %d bytes", i, leaf[0], len(leaf))
		}
	}
}

// The largest threshold receipt fits: with the maximum number of signers, the longest
// names, and the longest reference in the characters that JSON escapes most.
func TestLargestReceiptFits(t *testing.T) {
	var names []string
	r := newRig(t, func(g *genesis.Genesis) {
		for i := range 64 {
			name := strings.Repeat("a", 60) + string(rune('a'+i%26)) + string(rune('a'+i/26))
			names = append(names, name)
			possession := genesis.Possession{Principal: name, Role: "admin", Key: publicOf(testKey(name))}
			g.Principals = append(g.Principals, genesis.Principal{
				Principal: name, Role: "admin", PublicKey: possession.Key, Proof: possession.Prove(testKey(name)),
			})
		}
	})
	for _, name := range names {
		r.people[name] = testKey(name)
	}
	r.tick()
	reference := strings.Repeat("\"", maxReference)
	c := r.thresholdBy(&Deposit{Account: "treasury", Asset: "BLOCK", Amount: Amount{Lo: 1<<64 - 1, Hi: 1}, Reference: reference}, names...)
	r.must(c)
	checkLeaves(t, r.last)
}

// An oracle cannot fill entries by naming more readings than its rule accepts, and
// expensive commands cost more units.
func TestWorkBoundsTheCost(t *testing.T) {
	r := world(t)
	greedy := r.sign("oracle-a", &Attest{Market: "energy", Ranges: []AttestedRange{{From: 1, To: 1 << 63}, {From: 1, To: 1<<64 - 1}}})
	if got := greedy.Work(); got != oracle.MaxAttested+1 {
		t.Errorf("an attestation to everything costs %d units, want %d", got, oracle.MaxAttested+1)
	}
	empty := r.sign("oracle-a", &Attest{Market: "energy", Ranges: []AttestedRange{{From: 5, To: 4}}})
	if got := empty.Work(); got != 1 {
		t.Errorf("an empty range costs %d units", got)
	}
	if got := r.sign("sunny", r.rotation("sunny", testKey("x"), 0)).Work(); got != keyWork {
		t.Errorf("a rotation costs %d units, want %d", got, keyWork)
	}
}

// A base in the future is refused, since it would make the meter refuse every reading.
func TestRebaseIsNotInTheFuture(t *testing.T) {
	r := world(t)
	r.must(r.sign("sunny", r.reading("m-1", 1_000, r.now)))
	r.must(r.sign("oracle-a", r.attestation(1, 1)), r.sign("oracle-b", r.attestation(1, 1)))
	b := &RebaseMeter{Meter: "m-1", Register: 5, MeasuredAt: r.now * 1_000, Reason: "swap"}
	r.mustRefuse(TimestampSkew, r.threshold(b))
	b.MeasuredAt = r.now + 1_000
	r.must(r.threshold(b))
}

// Deposits go only to accounts whose owner can spend from them.
func TestDepositTargets(t *testing.T) {
	r := world(t)
	deposit := func(account, reference string) *Command {
		return r.threshold(&Deposit{Account: account, Asset: "BLOCK", Amount: amount(1), Reference: reference})
	}
	for _, account := range []string{"treasury/held", "provider/sunny/held"} {
		if refusal := r.mustRefuse(InvalidTarget, deposit(account, "x")); refusal.Field("reason") != "held" {
			t.Error(refusal)
		}
	}
	// People read the reference before they sign, so it must not contain control characters.
	// Letters that look alike are refused, since they would make another reference.
	for _, reference := range []string{"bank\n12", "\x1b[2Jbank", "bank \u202e21", "\u0085", "b\u0430nk 12", "bank\u00a012", " "} {
		r.mustRefuse(MalformedPayload, deposit("treasury", reference))
	}
	r.must(deposit("treasury", "Überweisung 12 / Bank 3"), deposit("provider/sunny", "y"))
	for _, reference := range []string{"y", "Y", " y ", "überweisung 12 /  BANK 3"} {
		r.mustRefuse(InvalidTransition, deposit("treasury", reference))
	}
}

// A payer that never pays cannot fill the state. Once very many settlements wait for
// money, readings of its meters are refused, and those of other payers are not.
func TestDebtorsReadingsAreRefused(t *testing.T) {
	r := world(t)
	r.must(r.sign("windy", r.reading("m-2", 0, r.now-2*hour)), r.sign("windy", r.reading("m-2", 5_000, r.now-hour)))
	r.must(r.sign("oracle-a", r.attestation(1, 2)), r.sign("oracle-b", r.attestation(1, 2)))
	if !r.m.state.hasReceivables("village") {
		t.Fatal("village owes nothing")
	}
	for i := range MaxReceivables {
		r.m.state.receivables.Set("zoe\x00"+ordered(uint64(i), ""), receivable{"energy", uint64(i)})
	}
	refusal := r.mustRefuse(LimitExceeded, r.sign("windy", r.reading("m-2", 6_000, r.now)))
	if refusal.Field("limit") != "receivables" {
		t.Error(refusal)
	}
	r.must(r.sign("sunny", r.reading("m-1", 1, r.now)))
}

// A market row cannot shorten the windows that genesis guarantees.
func TestProductionWindowsStayLong(t *testing.T) {
	production := func(g *genesis.Genesis) {
		g.Profile, g.Markets[0].DisputeWindowBlocks = genesis.ProfileProduction, 86_400
	}
	r := world(t, production)
	row := r.genesis.Markets[0]
	row.DisputeWindowBlocks--
	r.mustRefuse(LimitExceeded, r.threshold(&SetMarket{Market: row, ActivationEpoch: 9}))
	row.Market = "storage"
	r.mustRefuse(LimitExceeded, r.threshold(&SetMarket{Market: row, ActivationEpoch: 9}))
	row.DisputeWindowBlocks++
	r.must(r.threshold(&SetMarket{Market: row, ActivationEpoch: 9}))
	r = world(t)
	row.DisputeWindowBlocks = 1
	r.must(r.threshold(&SetMarket{Market: row, ActivationEpoch: 9}))
}

// A digest that is supplied when none is owed, or a second one, must not be used for a
// later cut.
func TestStrayDigestIsIgnored(t *testing.T) {
	r := world(t)
	twin := r.twin()
	for range 12 {
		if twin.frozen == nil {
			twin.SupplyDigest([32]byte{1})
		}
		r.pass(1)
		raw := r.log[len(r.log)-1]
		e, _ := DecodeEntry(raw)
		if twin.NeedsDigest(e) {
			twin.SupplyDigest(twin.frozen.Digest())
			twin.SupplyDigest([32]byte{2})
		}
		twin.Apply(raw, e)
	}
	if twin.View().Root() != r.m.View().Root() {
		t.Error("a stray digest is in a receipt")
	}
}

// The largest receipt of a settlement fits a leaf of the journal.
func TestLargestSettlementReceipt(t *testing.T) {
	id := strings.Repeat("a", 64)
	receipt := &SettlementReceipt{ReceiptHead: ReceiptHead{Kind: KindSettlement}, Market: id, Meter: id, Provider: id, Payer: id, Asset: id}
	for range oracle.MaxOracles {
		receipt.Oracles = append(receipt.Oracles, id)
	}
	for range oracle.MaxSpan {
		receipt.Readings.List = append(receipt.Readings.List, SettledReading{
			Number: math.MaxUint64, Accepted: math.MaxUint64, Excluded: math.MaxUint64, ExcludedBy: math.MaxUint64, Reason: "night",
		})
	}
	if n := len(encodeReceipt(receipt)); n > math.MaxUint16-1_000 {
		t.Errorf("it has %d bytes", n)
	}
}
