package query

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

// pauseTexts describe the scopes of a pause.
var pauseTexts = map[string]string{
	treasury.ScopeTreasury: "payments from the treasury are paused",
	treasury.ScopeAll:      "payments from the treasury, withdrawals and payouts are paused",
}

// RecoveryRunbook has the steps that must precede the end of a recovery's pause.
const RecoveryRunbook = "runbooks/recover-committee.md#compare-the-bank-statement"

// Pauses returns the pauses in force. The state knows only the scopes; the newest receipt
// about a scope names the admin, the time and the reason. Only readers of the treasury's affairs
// get the name and the reason.
func Pauses(s State, r rights.Reader) []api.Pause {
	list := []api.Pause{}
	for _, scope := range s.Book().PausedScopes() {
		p := api.Pause{Scope: scope, Ends: fmt.Sprintf("when %d admins sign: tallyvault treasury unpause --scope %s --post", s.View.AdminRules().Threshold, phrase.Quote(scope))}
		if scope == treasury.ScopeAll && len(s.Alarms()) > 0 {
			p.Alarm = s.Alarms()[0]
			p.Ends = "when the alarm has been resolved, see " + AlarmsRunbook
		} else if b := lastPause(s, scope); b != nil {
			if scope == treasury.ScopeAll && s.RecoveryPaused() {
				p.Ends = "after a recovery only when the admins have compared the bank statement, see " + RecoveryRunbook
			}
			p.Since = b.At
			if r.ReadsTreasury(s.View) {
				p.By, p.Reason = b.By, b.Reason
			}
		}
		list = append(list, p)
	}
	return list
}

// lastPause returns the newest receipt of a pause, or nil if this node does not have it yet. A long
// history must not make the public conditions expensive, so it reads one leaf only.
func lastPause(s State, scope string) *fsm.PauseReceipt {
	f, _ := NewestReceipt(s, fsm.RefPause, scope)
	b, _ := f.Body.(*fsm.PauseReceipt)
	return b
}

// PausesClause describes pauses, or returns "" if there are none.
func PausesClause(pauses []api.Pause) (text string) {
	for i, p := range pauses {
		if i == 0 {
			text = pauseClause(p)
		} else {
			text += ". " + sentence.Capital(pauseClause(p))
		}
	}
	return text
}

// PauseText describes a pause in sentences.
func PauseText(p api.Pause) string { return sentence.Of(pauseClause(p)) }

func pauseClause(p api.Pause) string {
	text := pauseTexts[p.Scope]
	if p.Since > 0 {
		text += " since " + TimeText(p.Since)
	}
	switch {
	case p.Alarm != "":
		text += " because of the alarm " + p.Alarm
	case p.By != "":
		text += " by " + p.By
	}
	if p.Reason != "" {
		text += fmt.Sprintf(" (%+q)", p.Reason)
	}
	return text + ". The pause ends " + p.Ends
}

// ExplainPause replaces the general words of a refusal by the pause in force that caused it. Anybody
// can send a refused command again, so the words are those for a reader without rights.
func ExplainPause(s State, p *api.Problem) {
	cause := sentence.Of(PausesClause(Pauses(s, rights.Reader{})))
	if cause == "" {
		return // it has just ended
	}
	p.Cause, p.Detail, p.Recovery = cause, cause, "Send the command again after the pause."
	if p.Outcome != nil {
		p.Outcome.Cause, p.Outcome.Recovery = p.Cause, p.Recovery
	}
}

// AlarmsRunbook is the page about alarms.
const AlarmsRunbook = "runbooks/alarms.md"
