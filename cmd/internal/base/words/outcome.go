package words

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// followUps are what happens after some commands were accepted.
var followUps = map[string]string{
	"vote":     "if this vote decides, the status changes within seconds",
	"withdraw": "the money is reserved; next, the admins record a reference and make the bank transfer under it",
}

// NextCommand returns the line with the command that follows an accepted step of a disbursement, or "".
func NextCommand(o api.Outcome) string {
	id := o.Result["disbursement"]
	if !o.Accepted || id == "" {
		return ""
	}
	id = fmt.Sprintf("%.12s", id)
	switch o.Command {
	case "propose", "amend":
		return "Next: tallyvault treasury open " + phrase.Quote(id) + "\n"
	case "open":
		return "Next, to vote: tallyvault treasury vote " + phrase.Quote(id) + " --verdict approve\n"
	case "vote", "queue", "execute":
		return "Next: tallyvault treasury status " + phrase.Quote(id) + "\n"
	}
	return ""
}

// BriefOutcome describes the outcome of a command for people, normally in one line.
func BriefOutcome(money phrase.Money, o api.Outcome) string {
	if !o.Accepted {
		return fmt.Sprintf("%s  command %.12s\n", result(money, o), o.ID)
	}
	shown := map[string]string{}
	for name, value := range o.Result {
		if name == "disbursement" || name == "withdrawal" || name == "identity" {
			value = fmt.Sprintf("%.12s", value)
		}
		shown[name] = quoted.Name(value)
	}
	if o.Command == "vote" { // its status would be that before the count
		return fmt.Sprintf("accepted: vote; command %.12s\n", o.ID)
	}
	return fmt.Sprintf("accepted: %s%s; command %.12s\n%s", o.Command, unit.Beside(facts(money, shown)), o.ID, remarks(o))
}

// result describes what a command did, or why it was refused.
func result(money phrase.Money, o api.Outcome) string {
	if !o.Accepted {
		return Refusal(money, o.Code, o.Cause, o.Recovery, o.Fields)
	}
	text := "accepted: " + o.Command + "\n"
	if len(o.Result) > 0 {
		text += "  " + facts(money, o.Result) + "\n"
	}
	return text + remarks(o)
}

// remarks lists the refused parts of an accepted command, and what follows it.
func remarks(o api.Outcome) string {
	var b strings.Builder
	for _, r := range o.Refused {
		fmt.Fprintf(&b, "  but %s refused with %s: %s %s\n", refusedPositions(o.Command, r.Positions), strings.TrimSpace(r.Code+" "+r.Reason), r.Cause, r.Recovery)
	}
	if next := followUps[o.Command]; next != "" {
		fmt.Fprintf(&b, "  %s\n", next)
	}
	return b.String()
}

// Outcome describes the outcome of a command.
func Outcome(money phrase.Money, o api.Outcome) string {
	var b strings.Builder
	b.WriteString(result(money, o))
	fmt.Fprintf(&b, "  in log entry %d at height %d, %s; journal leaf %d\n", o.Entry, o.Height, Time(o.At), o.Leaf)
	if len(o.Receipts) > 0 {
		fmt.Fprintf(&b, "  receipts at %s (tallyvault receipt get)\n", numbers(o.Receipts, maxPositions))
	}
	if o.Final {
		b.WriteString("  final: covered by a checkpoint that the committee has cosigned\n")
	} else {
		b.WriteString("  committed, but not final yet: the next cosigned checkpoint covers it, normally within seconds\n")
	}
	fmt.Fprintf(&b, "  identity %s\n", o.ID)
	return b.String()
}

// maxPositions limits how many refused readings are listed for one reason.
const maxPositions = 10

// refusedPositions names readings, payments or lines of a command by their place in it, from 1.
func refusedPositions(command string, positions []int) string {
	noun := cmp.Or(map[string]string{"submit_readings": "reading", "record_statement": "line"}[command], "payment")
	list := Each(positions[:min(len(positions), maxPositions)], func(i int) string { return strconv.Itoa(i + 1) })
	text := strings.Join(list, ", ")
	if more := len(positions) - len(list); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	if len(positions) == 1 {
		return noun + " " + text + " was"
	}
	return noun + "s " + text + " were"
}

// RefusedLines names the lines of a statement that the cluster has refused, in their order.
func RefusedLines(money phrase.Money, b *fsm.RecordStatement, refused []api.RefusedReadings) (text string) {
	for i, n := range StatementLines(b) {
		if slices.ContainsFunc(refused, func(r api.RefusedReadings) bool { return slices.Contains(r.Positions, i) }) {
			text += fmt.Sprintf("REFUSED: line %d, %s\n", i+1, BankLine(money, n))
		}
	}
	return text + "Nothing of a refused line is booked. A known one stays as it was, and a new one is normally kept as undecided.\n"
}

// Refusal describes a refusal: its code, cause and next step.
func Refusal(money phrase.Money, code, cause, recovery string, fields map[string]string) string {
	text := fmt.Sprintf("refused: %s: %s\n", code, cause)
	if len(fields) > 0 {
		text += "  " + facts(money, fields) + "\n"
	}
	return text + "  " + recovery + "\n"
}

// Problem describes a refusal within a line.
func Problem(money phrase.Money, p *api.Problem) string {
	if len(p.Fields) == 0 {
		return fmt.Sprintf("%s: %s %s", p.Code, p.Cause, p.Recovery)
	}
	return fmt.Sprintf("%s (%s): %s %s", p.Code, facts(money, p.Fields), p.Cause, p.Recovery)
}

// facts lists named values, sorted by name.
func facts(money phrase.Money, fields map[string]string) string {
	list := make([]fsm.Field, 0, len(fields))
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		value := fields[name]
		if name == "line" || name == "meter" && fields["meters"] != "" { // an outcome has only the last of a list
			continue
		}
		if at, err := strconv.ParseInt(value, 10, 64); err == nil && isMoment(name, fields) {
			value = Time(at)
		}
		list = append(list, fsm.Field{Name: name, Value: value})
	}
	return fsm.Facts(money, list)
}

// isMoment reports whether one of some values is a time in unix ms.
func isMoment(name string, fields map[string]string) bool {
	switch name {
	case "until": // elsewhere it is a height or an epoch
		ofStep := fields["highest"] != "" && fields["unit_price"] != ""
		return ofStep || fields["measured_at"] != "" || fields["closed_until"] != ""
	case "max":
		return fields["limit"] == oracle.LimitPricedUntil
	case "earliest":
		return fields["priced_until"] != ""
	case "priced_until": // it is 0 without a series
		return fields[name] != "0"
	}
	return moments[name]
}

// moments are the names of values that are always times.
var moments = map[string]bool{
	"now": true, "measured_at": true, "issued_at": true, "expires_at": true, "closed_until": true, "settled_until": true, "oldest": true, "other": true,
}
