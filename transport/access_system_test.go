//go:build system

package transport_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// TestSystemWhoMayRead reads through every route as every role and as nobody, and checks that no
// answer names another household. A route, event or receipt that it does not know fails it.
func TestSystemWhoMayRead(t *testing.T) {
	s := twoHouseholds(t)
	commands := map[string]string{} // newest reading of each provider
	for i, registers := range [][2]uint64{{1_111_000, 2_222_000}, {1_111_777, 2_222_888}} {
		for k, p := range []struct{ provider, meter string }{{"sunny", meterA}, {"windy", meterB}} {
			commands[p.provider] = s.accepted(t, p.provider, "m/"+p.meter, &fsm.SubmitReading{
				Market: energy, Meter: p.meter, Register: registers[k], MeasuredAt: base.Add(time.Duration(i) * time.Hour).UnixMilli(),
				Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"},
			}).ID
		}
	}
	s.accepted(t, "sunny", "1", &fsm.Withdraw{Amount: fsm.Amount{Lo: 10}, Payee: "IBAN-OF-SUNNY"})
	withdrawal := s.accepted(t, "windy", "1", &fsm.Withdraw{Amount: fsm.Amount{Lo: 10}, Payee: "IBAN-OF-WINDY"}).ID
	paid := s.accepted(t, "alice", "1", &fsm.Propose{DisbursementBody: fsm.DisbursementBody{Title: "inverter", Destination: "provider/windy", Amount: fsm.Amount{Lo: 7}}}).ID
	s.attest(t)
	var settlements [3]api.OneSettlement
	for n := 1; n <= 2; n++ {
		s.Until(fmt.Sprintf("settlement %d being final", n), func() bool {
			return s.Client("ada", 0).Get(s.Context(), fmt.Sprintf("/v1/settlements/%s/%d", energy, n), nil, &settlements[n]) == nil && settlements[n].Final
		})
	}
	s.dispute(t, "sunny", "city", meterA)
	s.dispute(t, "windy", "town", meterB) // an open dispute keeps its settlement in the lists
	number := s.dispute(t, "windy", "town", meterB)
	s.accepted(t, "windy", "3", &fsm.Agree{Market: energy, Disputes: []uint64{number}}) // with a fine
	s.privateRules2(t)
	s.Threshold(&fsm.SetProvider{Provider: "windy", Reason: "SEAL-OF-WINDY"})
	t.Run("routes", func(t *testing.T) { s.routesByRole(t, commands, paid) })
	t.Run("leaves", s.leavesByRole)
	t.Run("events", s.eventsByRole)
	t.Run("receipts", func(t *testing.T) { s.receiptsByRole(t, settlements) })
	t.Run("guessed commands", s.guessedCommand)
	t.Run("hidden ids", func(t *testing.T) { s.hiddenIDs(t, withdrawal, commands["windy"]) })
	t.Run("pages", func(t *testing.T) { s.pagesByRole(t, paid, withdrawal) })
	t.Run("sessions", s.sessionAttacks)
	// Otherwise the test would look for texts that no answer can contain.
	answers := bytes.Join(s.answers.bodies, nil)
	for secret := range secrets {
		if !bytes.Contains(answers, []byte(secret)) {
			t.Errorf("not even an auditor has seen %q", secret)
		}
	}
}
