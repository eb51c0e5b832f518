package fund

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// CorrectionColumns are the columns that [Correct] reads of a sheet from [SheetOf].
var CorrectionColumns = claimColumns(shareColumn("eligible"), table.Column{Title: "reason", Optional: true})

// CorrectionFacts are the inputs of [Correct] beside its [Answers].
type CorrectionFacts struct {
	// Receipts are the decoded receipts of the claims in Answers.Rows, each once and those of a settlement in the order of
	// the journal. Others do no harm.
	Receipts   []any
	Agreements []api.Agreement
	Delayed    bool           // the admins have a delay
	Waiting    []*fsm.Command // the commands that wait for it
}

// A correction collects the rows of the commands.
type correction struct {
	Plan[*fsm.Correct]
	money       phrase.Money
	facts       CorrectionFacts
	settlements map[claimMeter][]*settled
	rows        map[string][]fsm.CorrectionRow // by pair
	reasons     map[string]bool
	removed     map[claimMeter]uint64 // the units by which the sheet lowers a row
	pooled      map[string][]string   // by meter: the claims that left units waiting, and that the sheet does not lower
}

// Correct plans the corrections of a sheet with [CorrectionColumns], at most so many rows in one command.
//
// Eligible is the number of units that count in the end. The plan takes back the difference to the verdict, less
// all that disputes and corrections have taken. So the same sheet plans nothing a second time. Left has the next step for
// each row that it does not settle, such as the dispute for money that is still held.
//
// It needs the answers Money and Rows. Units that waited above a ceiling are paid with a later claim of the pair. They are taken
// back there if Rows has that claim, and the other claims of the pair that left units waiting.
func Correct(a Answers, sheet Sheet, note string, facts CorrectionFacts, most int) Plan[*fsm.Correct] {
	k := correction{money: a.Money, facts: facts, settlements: settlementsIn(facts), rows: map[string][]fsm.CorrectionRow{}, reasons: map[string]bool{}}
	filled := map[claim.Name][]row{}
	for _, rows := range k.match(a, sheet) {
		filled[rows[0].claim] = rows
	}
	k.readRows(a, filled)
	k.noteRounding()
	unpaid := map[string]uint64{} // by meter: false units that were not paid in their own claim
	for _, n := range slices.SortedFunc(maps.Keys(a.Rows), compareNames) {
		if rows, inSheet := filled[n]; inSheet {
			k.addClaim(rows, unpaid)
		} else if len(unpaid) > 0 {
			k.addClaim(a.rowsOf(n), unpaid)
		}
	}
	for _, meter := range slices.Sorted(maps.Keys(unpaid)) {
		k.caution("warning: meter %s has false units above the ceiling, which were never paid. If they still wait, its next reading credits them: "+
			`drop them with "meter retire" or "meter exchange", or correct this sheet again then.`, meter)
	}
	for _, pair := range slices.Sorted(maps.Keys(k.rows)) {
		k.addCommands(pair, note, min(most, oracle.MaxCorrectionRows))
	}
	return k.Plan
}

func compareNames(a, b claim.Name) int {
	return cmp.Or(strings.Compare(a.Pair(), b.Pair()), cmp.Compare(a.Month, b.Month))
}

// readRows notes which rows the sheet lowers, and which it does not.
func (k *correction) readRows(a Answers, filled map[claim.Name][]row) {
	k.removed, k.pooled = map[claimMeter]uint64{}, map[string][]string{}
	for _, n := range slices.SortedFunc(maps.Keys(a.Rows), compareNames) {
		rows, inSheet := filled[n]
		if !inSheet {
			rows = a.rowsOf(n)
		}
		for _, w := range rows {
			if removed := k.removedUnits(w); removed > 0 {
				k.removed[claimMeter{n, w.Meter}] = removed
			} else if w.unitsOf(w.Cut) > 0 && k.hasLostOwnUnits(w) {
				k.pooled[w.Meter] = append(k.pooled[w.Meter], n.String())
			}
		}
	}
}

// hasLostOwnUnits reports whether nothing is left of a row in its own claim. Only then does a correction take those
// of its units that a later claim has paid.
func (k *correction) hasLostOwnUnits(w row) bool {
	paid := divide(w, k.settlements[claimMeter{w.claim, w.Meter}])
	return goneOf(paid.own) >= paid.ownUnits
}

// leavePooled names the credited units that are gone already, if another month may have lost them. No receipt says which.
func (k *correction) leavePooled(w row, units uint64) {
	if others := k.pooled[w.Meter]; units > 0 && len(others) > 0 {
		k.leave(w, "it paid the units that waited in several months, and %s of them were clawed back before. If that was for this sheet's month, nothing is left to do. "+
			"If it was for %s, write one sheet with both claims, and lower Eligible in both to the units that count in the end",
			w.quantity(units), phrase.List(others, "or"))
	}
}

// addClaim adds the rows of one claim. The claims of a pair must come in the order of their months.
func (k *correction) addClaim(rows []row, unpaid map[string]uint64) {
	for _, w := range rows {
		removed := k.removed[claimMeter{w.claim, w.Meter}]
		if removed == 0 && unpaid[w.Meter] == 0 {
			continue
		}
		settlements := k.settlements[claimMeter{w.claim, w.Meter}]
		if len(settlements) == 0 && removed > 0 {
			k.Problem(w.line, "the node has sent no receipt of meter %s: run this again, or ask another node with --api URL", w.Meter)
		}
		paid := divide(w, settlements)
		ofEarlier := min(unpaid[w.Meter], paid.earlierUnits)
		ofOwn := paid.payable(removed)
		inOwn := min(ofOwn, paid.ownUnits)
		waited := ofOwn > inOwn
		unpaid[w.Meter] = unpaid[w.Meter] - ofEarlier + ofOwn - inOwn
		if unpaid[w.Meter] == 0 {
			delete(unpaid, w.Meter)
		}
		inCredits := min(ofEarlier, deltaOf(paid.credits))
		k.leavePooled(w, min(goneOf(paid.credits), inCredits))
		taken := k.take(w, paid.credits, inCredits) + k.take(w, paid.own, inOwn+ofEarlier-inCredits)
		if goneOf(paid.credits) > inCredits && ofEarlier > 0 {
			k.noteSettled(w, paid, goneOf(paid.credits)-inCredits)
		}
		undecided := slices.Concat(undecidedIn(paid.credits, inCredits), undecidedIn(paid.own, inOwn+ofEarlier-inCredits))
		if len(undecided) > 0 {
			k.leaveUndecided(w, undecided)
		} else if gone := goneOf(paid.own); taken == 0 && removed > 0 && !waited && gone >= inOwn {
			k.noteSettled(w, paid, gone-inOwn)
		}
	}
}

// removedUnits returns the units by which a line of the sheet is below its verdict.
func (k *correction) removedUnits(w row) uint64 {
	if w.line == 0 || w.Stage == api.ClaimReturned {
		return 0
	}
	verdict := w.verdict()
	counting := w.claimed - verdict.struck
	eligible, ok := k.quantity(w, "eligible", w.claimed)
	if isAll(w.cells["eligible"]) { // it takes nothing back
		eligible = counting
	}
	reason := strings.Join(strings.Fields(strings.ToLower(strings.ReplaceAll(w.cells["reason"], "-", " "))), "_")
	switch {
	case !ok:
	case eligible > counting:
		k.Problem(w.line, "meter %s has %s as eligible, but its verdict accepts only %s, and a correction can only lower that: write the sheet again",
			w.Meter, w.quantity(eligible), w.quantity(counting))
	case eligible == counting && reason != "" && verdict.reason == "" && counting > 0:
		k.Problem(w.line, "meter %s has the reason %.30q, but all its units are eligible: lower Eligible, or delete the reason", w.Meter, w.cells["reason"])
	case eligible < counting && w.Stage == api.ClaimVerifying:
		k.leave(w, "it has no verdict yet, so its verifier can strike the units out: tallyvault claim sheet %s --out FILE", phrase.Quote(w.claim.String()))
	case eligible < counting:
		if oracle.ValidExclusionReason(reason) { // any other text could name a customer
			k.reasons[reason] = true
		}
		if counting-eligible == w.restored {
			k.caution("warning: %s, meter %s: this claws back exactly the %s that a contest has restored. If the sheet is older than that, write it again. They are worth %s.",
				w.claim, w.Meter, w.quantity(w.restored), k.money.Amount(w.Restored.Amount))
		}
		return counting - eligible
	}
	return 0
}

// noteSettled explains a lowered row of which nothing is to be taken. more units than the sheet says are gone.
func (k *correction) noteSettled(w row, paid division, more uint64) {
	switch {
	case paid.rehearsed:
		k.Note("%s, meter %s: a rehearsal moved no money, so nothing is clawed back.", w.claim, w.Meter)
	case more > 0:
		k.Note("warning: %s, meter %s: disputes and corrections take %s more than this sheet, and a correction gives nothing back. See tallyvault explain %s",
			w.claim, w.Meter, w.quantity(more), phrase.Quote(api.KindAgreement+"/"+w.claim.Pair()))
	default:
		k.Note("%s, meter %s: nothing is left to claw back, so it is skipped.", w.claim, w.Meter)
	}
}

// take plans that some settlements of a row lose so many units in all. It returns the units that they had not lost before.
func (k *correction) take(w row, list []*settled, total uint64) (taken uint64) {
	for i, units := range sharesOf(list, total) {
		if units > 0 {
			k.takeFrom(w, list[i], units)
			taken += units
		}
	}
	return taken
}

// takeFrom plans a row for a settlement, or names the step that takes its place.
func (k *correction) takeFrom(w row, s *settled, units uint64) {
	name := fsm.NumberKey(s.Market, s.Settlement)
	amount := s.Rest.Amount(s.waiting + units)
	switch {
	case !s.Released && s.Restores == 0:
		owed := w.typed(s.Delta - s.gone() - units)
		k.leave(w, "its money is not released, so dispute it: tallyvault dispute open %s --owed %s --reason not_owed", phrase.Quote(name), phrase.Quote(owed))
	case !s.HasLeft():
		k.leave(w, "its settlement has not ended. Run this again then: tallyvault explain %s", phrase.Quote(api.KindSettlement+"/"+name))
	case amount.IsZero():
		k.Note("warning: %s, meter %s: %s of settlement %s cost less than the smallest amount, so they stay.", w.claim, w.Meter, w.quantity(units), name)
	default:
		pair := w.claim.Pair()
		k.rows[pair] = append(k.rows[pair], fsm.CorrectionRow{Meter: w.Meter, Settlement: s.Settlement, Units: s.waiting + units, Amount: amount})
	}
}

func (k *correction) leave(w row, format string, args ...any) {
	k.Left = append(k.Left, fmt.Sprintf("%s, meter %s: ", w.claim, w.Meter)+fmt.Sprintf(format, args...))
}

// leaveUndecided names the disputes on whose decision a row depends.
func (k *correction) leaveUndecided(w row, disputes []string) {
	k.leave(w, "dispute %s is not decided, and claws nothing back until it is upheld. Fill in Upheld, and run tallyvault claim decide FILE --post. "+
		"Then run this again", strings.Join(disputes, ", "))
}

// addCommands divides the rows of a pair into commands with consecutive numbers.
func (k *correction) addCommands(pair, note string, most int) {
	at := slices.IndexFunc(k.facts.Agreements, func(a api.Agreement) bool { return a.Name() == pair })
	if at < 0 {
		k.Problem(0, "there is no agreement %s that your key may read", pair)
		return
	}
	agreement, rows := k.facts.Agreements[at], k.rows[pair]
	if note == "" {
		note = cmp.Or(strings.Join(slices.Sorted(maps.Keys(k.reasons)), ", "), "not eligible")
	}
	if old := claim.WaitingCorrection(k.facts.Waiting, agreement.Payer, agreement.Provider); old != nil {
		waiting := old.Body().(*fsm.Correct)
		k.Note("Agreement %s: this replaces the waiting command %.12s, and includes its %s. The delay begins again.", pair, old.Identity(), counted(len(waiting.Rows), "row"))
		rows = withWaiting(waiting.Rows, rows)
		most = max(most, len(waiting.Rows))
		note = joinNotes(waiting.Note, note)
	}
	if k.facts.Delayed && len(rows) > most { // the next number is refused until this one has taken effect
		k.Left = append(k.Left, fmt.Sprintf("%s: no room is left for %s. Run this again when the waiting command has taken effect", pair, counted(len(rows)-most, "row")))
		rows = rows[:most]
	}
	number := uint64(agreement.Corrections)
	for some := range slices.Chunk(rows, most) {
		number++
		if !k.waits(agreement, some) {
			k.Payloads = append(k.Payloads, &fsm.Correct{Payer: agreement.Payer, Provider: agreement.Provider, Number: number, Rows: some, Note: note})
		}
	}
}

// waits reports whether the waiting command has exactly these rows. Replacing it would only begin its delay again.
func (k *correction) waits(a api.Agreement, rows []fsm.CorrectionRow) bool {
	old := claim.WaitingCorrection(k.facts.Waiting, a.Payer, a.Provider)
	return old != nil && slices.Equal(old.Body().(*fsm.Correct).Rows, rows)
}

// withWaiting returns the rows of a waiting command, followed by the new ones. A new row of the same settlement has the
// units of both, and takes the old one's place.
func withWaiting(waiting, more []fsm.CorrectionRow) []fsm.CorrectionRow {
	rows := slices.Clone(waiting)
	for _, row := range more {
		if at := slices.IndexFunc(rows[:len(waiting)], sameSettlement(row)); at >= 0 {
			rows[at] = row
		} else {
			rows = append(rows, row)
		}
	}
	return rows
}

func sameSettlement(row fsm.CorrectionRow) func(fsm.CorrectionRow) bool {
	return func(other fsm.CorrectionRow) bool {
		return other.Meter == row.Meter && other.Settlement == row.Settlement
	}
}

// maxNote is the length up to which the notes of two commands are joined. The rules accept so many bytes.
const maxNote = 256

// joinNotes keeps the note of a replaced command, as far as there is room.
func joinNotes(old, note string) string {
	both := old + "; " + note
	switch {
	case strings.Contains(old, note):
		return old
	case len(both) > maxNote:
		return note
	}
	return both
}
