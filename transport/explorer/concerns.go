package explorer

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// concern is a condition with all objects that have it.
type concern struct {
	api.Condition
	Objects []string
	Others  []api.Condition // whose sentences say something else than the first one
	Link    string          // the page of the object, or ""
}

// commandWaiting is the condition of a command that waits for the admins' delay.
const commandWaiting = "command_waiting"

// Concerns joins the conditions of one kind, so that three full disks take one row. Each waiting command keeps its own, or
// a harmless one could hide the others.
func (f frame) Concerns(list []api.Condition) (out []concern) {
	rows := map[string]int{}
	for _, c := range list {
		i, known := rows[c.Condition]
		if !known || c.Condition == commandWaiting {
			rows[c.Condition] = len(out)
			out = append(out, concern{Condition: c, Objects: []string{c.Object}, Link: f.pageOf(c)})
			continue
		}
		row := &out[i]
		if row.Who != c.Who {
			row.Who, row.WhoName = "", "" // several can act
		}
		if alike(row.Condition, c) {
			row.Objects = append(row.Objects, c.Object)
		} else {
			row.Others = append(row.Others, c)
		}
	}
	for i := range out {
		if remedy := f.remedyOf(out[i].Condition); remedy.HasForm {
			out[i].Command = remedy.Text
		}
		if c := &out[i]; c.Link != "" && f.HasButtons() && !f.offer(c.Command).HasForm {
			c.Command = "" // its page has the buttons
		}
		if c := &out[i]; len(c.Objects) > 1 {
			c.Sentence += " The same is true of " + phrase.List(c.Objects[1:], "and") + "."
		}
	}
	return out
}

// remedyOf returns the step that ends a condition whose own command only shows more. It counts if it has a form.
func (f frame) remedyOf(c api.Condition) *suggestion {
	switch c.Condition {
	case "agreement_near_ceiling", "agreement_ending", "units_waiting":
		if payer, provider, isOne := strings.Cut(c.Object, "/"); isOne {
			return f.Command("tallyvault agreement set --payer %s --provider %s --ceiling AMOUNT --post", payer, provider)
		}
	case "payer_low", "payer_without_money":
		return f.Command("tallyvault deposit --account payer/%s --amount AMOUNT --reference TEXT --post", c.Object)
	case commandWaiting:
		return f.Command("tallyvault command veto %s --reason REASON", c.Object)
	case "rules_inactive":
		return f.Command("tallyvault rules raise --newest --post")
	}
	return &suggestion{}
}

// pageOf returns the page with the details of a condition, or "".
func (f frame) pageOf(c api.Condition) string {
	switch c.Condition {
	case "agreement_near_ceiling", "agreement_ending", "units_waiting":
		if strings.Contains(c.Object, "/") { // otherwise it only counts further ones
			return f.object(api.KindAgreement, c.Object)
		}
	case api.ProviderDisputed:
		if strings.Contains(c.Object, "/") {
			return f.object(api.KindDispute, c.Object)
		}
	case api.ClaimOverdue:
		return f.Link("/claims")
	case "paused", "treasury_without_money":
		if f.Reader.Treasury && !strings.Contains(c.Runbook, "recover") { // after a recovery, its runbook comes first
			return f.Link("/treasury")
		}
	case commandWaiting:
		if f.Reader.Treasury {
			return f.Link("/treasury#delayed")
		}
	}
	return ""
}

// alike reports whether two conditions differ only in their objects, and name them.
func alike(a, b api.Condition) bool {
	plain := func(c api.Condition, text string) string { return strings.ReplaceAll(text, c.Object, "\x00") }
	return strings.Contains(a.Sentence, a.Object) && plain(a, a.Sentence) == plain(b, b.Sentence) && a.Command == b.Command && a.Actor == b.Actor
}

// conditionsFor reads the conditions of meters on which a provider or payer can act. Its list of meters shows the silent ones.
func (v *visit) conditionsFor(party string) []api.Condition {
	return slices.DeleteFunc(read(v, api.GetConditions, nil).Conditions, func(c api.Condition) bool {
		return c.Who != party || c.Market == "" || c.Condition == api.MeterSilent
	})
}
