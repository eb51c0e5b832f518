//go:build system

package browser

import "testing"

func TestButtonsForAFalseReading(t *testing.T) {
	fund := newFund(t, "--with-oracle otto", "--quorum-ppm 1000000 --dispute-window 1h --dispute-time 1h")
	fund.play(t, "the payer disputes it", disputeFalseReading)
}

func disputeFalseReading(s scene) {
	s.heldClaim("sola", 1)
	grant := s.arrives("grant")
	grant.goesTo("meters/sola-1", "100.00 EUR")
	grant.begin("dispute-false", "owed", "70 kWh", "note", "the display shows 70")
	grant.signsAlone("dispute-false", "only 70,000 register units are owed")

	ann := s.arrives("ann")
	ann.goesTo("/", "Decide the dispute of grant")
	s.decides(ann, "uphold", "FINED")
}
