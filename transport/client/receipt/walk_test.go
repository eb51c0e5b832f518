package receipt

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/tlog"
	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// payout is a withdrawal of 90 with everything behind it: one settlement with a reading whose
// command is shown, and one with the text alone.
type payout struct {
	single, many envelope.Envelope
	settlement   fsm.SettlementReceipt
	release      fsm.ReleaseReceipt
	request      fsm.WithdrawalReceipt
	paid         fsm.WithdrawalReceipt
	walk         Walk // without receipts

	leaves func(*payout) [][]byte // the journal, if it differs from these four receipts
}

const hour = 3_600_000

func newPayout(t *testing.T, c cluster) *payout {
	t.Helper()
	now := time.UnixMilli(c.genesis.CreatedAt)
	signer := command.Signer{Key: keyOf("sunny"), Cluster: c.genesis.Cluster}
	build := func(payload any) (envelope.Envelope, *fsm.Command) {
		e, err := signer.Build(payload, "0", 1, now, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := command.Parse(e)
		if err != nil {
			t.Fatal(err)
		}
		return e, parsed
	}
	var p payout
	var one, two *fsm.Command
	p.single, one = build(&fsm.SubmitReading{Market: "energy", Meter: "roof", Register: 3_000, MeasuredAt: hour, Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"}})
	p.many, two = build(&fsm.SubmitReadings{Market: "energy", Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"}, Readings: []fsm.ReadingRow{
		{Meter: "neighbour", Register: 77, MeasuredAt: hour}, {Meter: "roof", Register: 5_000, MeasuredAt: 2 * hour},
	}})
	text := two.Readings()[1]
	p.settlement = fsm.SettlementReceipt{
		ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindSettlement}, Market: "energy", Settlement: 1, Status: fsm.StatusHeld, Meter: "roof", Provider: "sunny", Payer: "city",
		Readings: fsm.CitedReadings{Count: 2, From: 2, To: 4, List: []fsm.SettledReading{
			{Number: 2, Identity: one.Identity(), Accepted: 0b011}, {Number: 4, Identity: text.Identity, Accepted: 0b110},
		}},
		Oracles: []string{"olga", "omar", "otto"}, Weights: []uint64{1, 1, 2}, Required: 2,
		FromRegister: 1_000, ToRegister: 5_000, Delta: 4_000, Decimals: 3, ToMeasuredAt: 2 * hour, Asset: "BLOCK", UnitPrice: 25,
		Gross: uint128.From64(100), FeeBps: 100, Fee: uint128.From64(1), Net: uint128.From64(99),
	}
	p.release = fsm.ReleaseReceipt{ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindRelease}, Market: "energy", Settlement: 1, Provider: "sunny", Asset: "BLOCK", Net: uint128.From64(99), Fee: uint128.From64(1)}
	p.request = fsm.WithdrawalReceipt{ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindWithdrawal}, Step: 1, Action: "withdraw", State: "requested", Account: "provider/sunny", Asset: "BLOCK", Amount: uint128.From64(90)}
	p.paid = p.request
	p.paid.Step, p.paid.Action, p.paid.State, p.paid.Reference = 3, "paid", "paid", "bank 7"
	p.walk = Walk{Format: WalkFormat, Commands: []api.SignedCommand{signedCommand(t, p.single)}, Readings: []ReadingText{{Command: two.Identity().String(), Position: 1, Text: string(text.Text)}}}
	return &p
}

func signedCommand(t *testing.T, e envelope.Envelope) api.SignedCommand {
	t.Helper()
	key := publicOf(keyOf("sunny"))
	out := api.SignedCommand{SignerKey: fsm.Identity(key).String()}
	if err := json.Unmarshal(e.JSON(), &out.Signed); err != nil {
		t.Fatal(err)
	}
	return out
}

// file writes the walk with the receipts of a journal that the committee has signed.
func (p *payout) file(t *testing.T, c cluster, change func(w *Walk)) []byte {
	t.Helper()
	if p.settlement.Readings.Root == (tlog.Hash{}) {
		var hashes []tlog.Hash
		for _, r := range p.settlement.Readings.List {
			hashes = append(hashes, tlog.RecordHash(r.Identity[:]))
		}
		p.settlement.Readings.Root = proof.RootOf(hashes)
	}
	leaves := [][]byte{strict.Encode(p.settlement), strict.Encode(p.release), strict.Encode(p.request), strict.Encode(p.paid)}
	if p.leaves != nil {
		leaves = p.leaves(p)
	}
	for _, file := range c.receipts(t, 2, leaves...) {
		p.walk.Receipts = append(p.walk.Receipts, string(file))
	}
	if change != nil {
		change(&p.walk)
	}
	text, err := json.Marshal(p.walk)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestWalk(t *testing.T) {
	c := newCluster(t)
	v, err := TrustGenesis(c.genesis, "")
	if err != nil {
		t.Fatal(err)
	}
	w, err := v.VerifyWalk(newPayout(t, c).file(t, c, nil))
	if err != nil {
		t.Fatal(err)
	}
	if w.Withdrawal.Reference != "bank 7" || w.Covered != uint128.From64(99) || len(w.Settlements) != 1 || w.Settlements[0].Release == nil {
		t.Fatalf("%+v", w)
	}
	first, second := w.Settlements[0].Evidence[0], w.Settlements[0].Evidence[1]
	if first.Signer == nil || *first.Signer != (command.Signer{Key: keyOf("sunny")}).KeyID() || first.Register != 3_000 || first.Weight != 2 {
		t.Errorf("the reading with a command: %+v", first)
	}
	if second.Signer != nil || second.Register != 5_000 || second.Weight != 3 || !slices.Equal(second.AcceptedBy, []string{"omar", "otto"}) {
		t.Errorf("the reading without one: %+v", second)
	}
}

// TestChangedWalks changes each part of the file. The error names the contradiction.
func TestChangedWalks(t *testing.T) {
	remove := func(i int) func(w *Walk) {
		return func(w *Walk) { w.Receipts = slices.Delete(w.Receipts, i, i+1) }
	}
	c := newCluster(t)
	v, err := TrustGenesis(c.genesis, "")
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		change func(w *Walk)
		want   string
	}{
		"format":             {func(w *Walk) { w.Format = "tallyvault walk v2" }, `header: this is not a walk: its format is "tallyvault walk v2"`},
		"a receipt":          {func(w *Walk) { w.Receipts[1] = strings.Replace(w.Receipts[1], "index 1", "index 2", 1) }, "receipt 2 of the walk: inclusion"},
		"a leaf":             {func(w *Walk) { w.Receipts[0] = strings.Replace(w.Receipts[0], "extra e", "extra f", 1) }, "receipt 1 of the walk: inclusion"},
		"no settlement":      {remove(0), "the walk has no settlement"},
		"no release":         {remove(1), "settlement energy/1: the walk has no receipt of its release"},
		"no request":         {remove(2), "settlement energy/1: the walk has no receipt of the withdrawal's request"},
		"a settlement twice": {func(w *Walk) { w.Receipts = append(w.Receipts, w.Receipts[0]) }, "receipt 5 of the walk: settlement energy/1 is there twice"},
		"the signature": {func(w *Walk) {
			sig := &w.Commands[0].Signed.Signatures[0].Sig
			first := "A"
			if strings.HasPrefix(*sig, first) {
				first = "B"
			}
			*sig = first + (*sig)[1:]
		}, "signed command 0: the provider's signature is not valid"},
		"no signature":        {func(w *Walk) { w.Commands[0].Signed.Signatures = nil }, "signed command 0: "},
		"the signer":          {func(w *Walk) { w.Commands[0].SignerKey = fsm.Identity(publicOf(keyOf("windy"))).String() }, "is not the public key of its signer"},
		"the signed payload":  {func(w *Walk) { w.Commands[0].Signed.Payload = withRegister(t, w.Commands[0].Signed.Payload, "9000") }, "signed command 0: the provider's signature is not valid"},
		"no command":          {func(w *Walk) { w.Commands = nil }, "settlement energy/1: reading 2: the walk has no command or text with its identity"},
		"a register in text":  {func(w *Walk) { w.Readings[0].Text = strings.Replace(w.Readings[0].Text, "5000", "6000", 1) }, "settlement energy/1: reading 4: the walk has no command or text with its identity"},
		"the position":        {func(w *Walk) { w.Readings[0].Position = 0 }, "reading 4: the walk has no command or text"},
		"an absurd position":  {func(w *Walk) { w.Readings[0].Position = 512 }, "reading 1 of the walk: no command has a position 512"},
		"the text's command":  {func(w *Walk) { w.Readings[0].Command = strings.Repeat("00", 32) }, "reading 4: the walk has no command or text"},
		"text without a form": {func(w *Walk) { w.Readings[0].Text = "{}" }, "reading 1 of the walk: "},
	} {
		if _, err := v.VerifyWalk(newPayout(t, c).file(t, c, test.change)); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %q", name, err, test.want)
		}
	}
	file := newPayout(t, c).file(t, c, nil)
	for _, wrong := range []string{"", "{}", string(file) + "{}", strings.Replace(string(file), `"format"`, `"note":1,"format"`, 1)} {
		_, err := v.VerifyWalk([]byte(wrong))
		wantPart(t, err, proof.PartHeader)
	}
}

// withRegister changes the register 3000 in the payload of a command.
func withRegister(t *testing.T, payload, register string) string {
	t.Helper()
	text, err := base64.StdEncoding.DecodeString(payload)
	if err != nil {
		t.Fatal(err)
	}
	return base64.StdEncoding.EncodeToString(bytes.Replace(text, []byte("3000"), []byte(register), 1))
}

// TestFalseWalks has receipts that the committee has signed although they are wrong.
func TestFalseWalks(t *testing.T) {
	c := newCluster(t)
	v, err := TrustGenesis(c.genesis, "")
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		change func(p *payout)
		want   string
	}{
		"units":               {func(p *payout) { p.settlement.Delta++ }, "4001 units are credited"},
		"price":               {func(p *payout) { p.settlement.UnitPrice = 26 }, "gross is 100 with remainder 0, want 104"},
		"fee":                 {func(p *payout) { p.settlement.Fee = uint128.From64(2) }, "fee is 2"},
		"the root":            {func(p *payout) { p.settlement.Readings.Root[0] = 1 }, "it lists 2 readings with the root"},
		"another meter":       {func(p *payout) { p.settlement.Meter = "shed" }, "reading 2: its provider signed it for meter roof, but the settlement is for shed"},
		"too few votes":       {func(p *payout) { p.settlement.Readings.List[0].Accepted = 1 }, "reading 2: the weight 1 of olga accepted it, but 2 was required"},
		"an unknown vote":     {func(p *payout) { p.settlement.Readings.List[0].Accepted = 0b1011 }, "does not name all oracles"},
		"an earlier reading":  {func(p *payout) { p.settlement.FromMeasuredAt = hour }, "reading 2: it was measured at 1970-01-01 01:00:00 UTC, not after"},
		"another end":         {func(p *payout) { p.settlement.ToMeasuredAt++ }, "its last reading is 5000 at"},
		"the released amount": {func(p *payout) { p.release.Net = uint128.From64(98) }, "its release pays 98"},
		"the account":         {func(p *payout) { p.paid.Account = "provider/windy" }, "it paid provider sunny, but the withdrawal is from provider/windy"},
		"two withdrawals":     {func(p *payout) { p.paid.Withdrawal[0] = 1 }, "receipt 4 of the walk: it belongs to a second withdrawal"},
	} {
		p := newPayout(t, c)
		test.change(p)
		if _, err := v.VerifyWalk(p.file(t, c, nil)); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %q", name, err, test.want)
		}
	}
}

func TestNoticeMustBeAboutASettlementOfTheWalk(t *testing.T) {
	c := newCluster(t)
	v, err := TrustGenesis(c.genesis, "")
	if err != nil {
		t.Fatal(err)
	}
	for settlement, fits := range map[string]bool{"energy/1": true, "energy/2": false} {
		p := newPayout(t, c)
		p.leaves = func(p *payout) [][]byte {
			notice := fsm.NoticeReceipt{ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindNotice}, Event: fsm.NoticeCut, Facts: []fsm.Field{{Name: "settlement", Value: settlement}}}
			return [][]byte{strict.Encode(p.settlement), strict.Encode(notice)}
		}
		w, err := v.VerifyWalk(p.file(t, c, nil))
		if (err == nil) != fits || fits && (len(w.Settlements[0].Notices) != 1 || w.Settlements[0].Notices[0].Body.(*fsm.NoticeReceipt).Event != fsm.NoticeCut) {
			t.Errorf("%s: %v, %+v", settlement, err, w.Settlements)
		}
	}
}
