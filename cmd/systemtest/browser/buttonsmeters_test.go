//go:build system

package browser

import "testing"

// The market counts MWh, and people enter kWh.
func TestButtonsOnThePagesOfObjects(t *testing.T) {
	fund := newFund(t, "", "")
	fund.play(t, "the life of a meter", addChangeAndRetire)
	fund.play(t, "a price", setPrice)
	fund.play(t, "a pause", pauseAndResume)
}

// beginsOn opens a form from the page of its object, and fills it in.
func (p *person) beginsOn(page, button, form string, fields ...string) {
	p.t.Helper()
	p.sees(page, button)
	p.begin(form, fields...)
	p.look(form + "-form")
}

func addChangeAndRetire(s scene) {
	s.byAdmins("provider register " + s.newKey("sola", "--principal sola --role provider"))
	ann := s.arrives("ann")
	ann.beginsOn("/markets/mwh", "Add a meter", "add-meter", "meter", "roof", "capacity", "8 kW", "interval", "1h", "decimals", "6")
	s.decides(ann, "add-meter", "8 kWh")
	ann.landedOn("markets/mwh")

	ann.beginsOn("/meters/roof", "Change the meter", "change-meter", "capacity", "9")
	s.decides(ann, "change-meter", "9 kWh")
	ann.landedOn("meters/roof")
	s.shows("meter show roof", `(?s)9 kWh.*interval +60 min`)

	ann.beginsOn("/meters/roof", "Correct the start", "start-meter", "start", "900.5", "counts-from", "2h ago")
	s.decides(ann, "start-meter", "900.5 kWh")

	ann.beginsOn("/meters/roof", "Retire the meter", "retire-meter", "until", "now")
	ann.press("retire-meter", "read on this computer")
	ann.press("cancel", "Nothing was signed.", "Retire the meter")
	ann.begin("retire-meter", "until", "now")
	s.decides(ann, "retire-meter", "roof")
	ann.sees("/meters/roof", "Retired")
}

func setPrice(s scene) {
	ann := s.arrives("ann")
	ann.beginsOn("/markets/mwh", "Set the price", "price", "unit-price", "0.09")
	s.decides(ann, "price", "90.00 EUR per MWh")
	ann.landedOn("markets/mwh")
}

func pauseAndResume(s scene) {
	ann := s.arrives("ann")
	ann.beginsOn("/treasury", "Pause payments", "pause", "scope", "all", "reason", "audit")
	ann.signs("pause", "audit", accepted)
	ann.beginsOn("/treasury", "Resume payments", "unpause")
	s.decides(ann, "unpause", "all")
	ann.landedOn("treasury")
}
