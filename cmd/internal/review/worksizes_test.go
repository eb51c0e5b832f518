package review

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

var (
	onLimitsPage    = map[string]int{"auditor": 582, "payer": 582, "oracle": 722, "admin": 828, "provider": 755}
	newOnLimitsPage = map[string]int{"auditor": 364, "payer": 547, "oracle": 722, "admin": 828, "provider": 755}
)

// The commands are made by the library that the verbs use, with ids of the greatest length.
func TestNeededBytesCoverRealCommands(t *testing.T) {
	id := "plant-" + strings.Repeat("7", 58)
	if !oracle.ValidID(id) || oracle.ValidID(id+"7") {
		t.Fatal("the id has not the greatest length")
	}
	key, now := ed25519.NewKeyFromSeed(make([]byte, 32)), time.Date(2090, 1, 1, 0, 0, 0, 0, time.UTC)
	signer := command.Signer{Era: "12" + genesis.FirstEra[1:], Key: key}
	must := func(e envelope.Envelope, err error) int {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return len(e.PAE())
	}
	single := func(payload any) int { return must(signer.Build(payload, "14", 1<<60, now, time.Hour)) }
	quality := claim.Stating(1 << 62)
	reading := command.Reading{
		Market: id, Meter: id, Register: 1 << 62, MeasuredAt: now,
		ClockSync: quality.ClockSync, MeterStatus: quality.MeterStatus, Supersedes: new(envelope.Identity),
	}
	address := strings.Repeat("Cooperative ", 8) + "AT61 1904 3002 3457 3201"
	h := fsm.ThresholdHeader{Era: signer.Era, IssuedAt: now.UnixMilli(), ExpiresAt: now.UnixMilli()}
	terms := fsm.PaymentTerms{Account: "provider/" + id, Amount: fsm.Amount{Lo: 1 << 50}, Payee: address}
	ofAdmins := func(name string, payload any) int { return len(command.Unsigned(name, payload).PAE()) }
	rotation := must(signer.Rotation(id, genesis.RoleAuditor, key, 10_000_000, "14", 1<<60, now, time.Hour))
	withdrawal := single(&fsm.Withdraw{Amount: terms.Amount, Payee: address})

	for role, sizes := range map[string][]int{
		genesis.RoleAuditor:  {rotation, single(&fsm.RevokeKey{})},
		genesis.RolePayer:    {rotation, withdrawal, single(&fsm.Agree{Market: id, Disputes: []uint64{1 << 40}}), single(&fsm.Settle{Meter: id})},
		genesis.RoleProvider: {rotation, withdrawal, must(signer.Readings([]command.Reading{reading}, "14", 1<<60, now, time.Hour))},
		genesis.RoleOracle: {rotation, single(&fsm.Attest{
			Market: id, Ranges: []fsm.AttestedRange{{From: 1 << 40, To: 1 << 40}},
			Exclusions: []fsm.Exclusion{{Number: 1 << 40, Total: 1 << 62, Reason: "no_evidence"}},
		})},
		genesis.RoleAdmin: {
			rotation, single(&fsm.Veto{Reason: "this is not the account of the company"}),
			ofAdmins("payout", fsm.Payout{ThresholdHeader: h, Payouts: []fsm.PayoutRow{{Reference: id, PaymentTerms: terms}}}),
			ofAdmins("set_account", fsm.SetAccount{ThresholdHeader: h, Principal: id, Address: address}),
			ofAdmins("deposit", fsm.Deposit{ThresholdHeader: h, Account: terms.Account, Asset: "EUR", Amount: terms.Amount, Reference: id}),
			ofAdmins("set_meters", fsm.SetMeters{ThresholdHeader: h, Meters: []fsm.MeterChange{{Meter: id, Until: &h.IssuedAt}, {
				Meter: id, Market: &id, Provider: &id, Payer: &id, Decimals: new(uint8(6)), CountsFrom: &h.IssuedAt,
				Start: new(uint64(1 << 50)), Capacity: new(uint64(1 << 40)), IntervalMs: new(int64(1 << 32)),
			}}}),
			ofAdmins("register_meters", fsm.RegisterMeters{ThresholdHeader: h, Market: id, Meters: []fsm.MeterRow{
				{Meter: id, Provider: id, Payer: id, Capacity: 1 << 50, IntervalMs: 1 << 35, Decimals: 6, CountsFrom: h.IssuedAt},
			}}),
		},
	} {
		needed := NeededBytes(WorkAfterRotation(fsm.RoleScopes(role)))
		if want := onLimitsPage[role]; needed != want {
			t.Errorf("%s: the probe has %d bytes, and docs/limits.md says %d", role, needed, want)
		}
		// The rotation comes first, and a new key does not need it.
		if first := NeededBytes(WorkOf(fsm.RoleScopes(role))); first != newOnLimitsPage[role] || first < slices.Max(sizes[1:]) {
			t.Errorf("%s: the probe of a new key has %d bytes, docs/limits.md says %d, and the commands have %v", role, first, newOnLimitsPage[role], sizes[1:])
		}
		// More would refuse tokens that can do the work.
		if longest := slices.Max(sizes); needed < longest || needed > longest+200 {
			t.Errorf("%s: the probe has %d bytes, and the commands %v", role, needed, sizes)
		}
	}
}

func TestRowsWithin(t *testing.T) {
	for _, w := range WorkOf(slices.Concat(fsm.RoleScopes(genesis.RoleAdmin), fsm.RoleScopes(genesis.RoleOracle), ofProvider)) {
		if w.Rows == 0 {
			continue
		}
		if three := w.bytesWith(3); w.RowsWithin(three) != 3 || w.RowsWithin(three-1) != 2 {
			t.Errorf("%s: %d rows fit into the length of 3", w.Name, w.RowsWithin(three))
		}
	}
}
