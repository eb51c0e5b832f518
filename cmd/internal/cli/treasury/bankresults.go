package treasury

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// checkResult names a transfer that has ended, and refuses the rest of its file if the bank seems to have that.
func (w *writer) checkResult(id string, r payouts.Recorded) error {
	reference, written := strings.ToUpper(r.Reference), w.memory.Of(r.Reference)
	isInAnother := written != "" && written != id && payouts.IsClaim(reference)
	switch {
	case r.Waits():
		return nil
	case w.bank.ByHand:
		shell.PrintMessage(w.c, "Not in the list: %s, which is %s now.\n", reference, r.Withdrawal.State)
		return nil
	case r.Withdrawal.State == treasury.Unknown.String():
		return shell.WithAdvice(fmt.Errorf("the result of %s is unknown, so the bank may have this file already", reference),
			"Record its statement first: %s", statementCommand(w.recordsTakes))
	case isInAnother:
	case isPaid(r.Payout):
		if err := w.checkPaid(reference); err != nil {
			return err
		}
	case !w.c.Bool(notAtBank):
		return shell.WithAdvice(seemsAtBank(reference+" has a recorded result"),
			"If the admins have recorded it as failed and the bank never got the file, add --%s.", notAtBank)
	}
	shell.PrintMessage(w.c, "Not in the file: %s, which is closed.\n", reference)
	return nil
}

// checkUnanswered refuses to replace a file if the bank seems to have paid from it.
func (w *writer) checkUnanswered(id string) error {
	for _, p := range w.stated {
		if !isPaid(p) || w.memory.File(p.Reference) != id {
			continue
		}
		if err := w.checkPaid(p.Withdrawal.Reference + " of the SEPA file " + id); err != nil {
			return err
		}
	}
	return nil
}

// checkPaid refuses the rest of a file that has a paid transfer, unless the bank never got the file. A statement books
// a hand payment under the reference of its transfer, so the books cannot tell the two apart. Neither can a missing
// take, since older releases write files without one.
func (w *writer) checkPaid(transfer string) error {
	err, record := seemsAtBank(transfer+" is recorded as paid"), statementCommand(w.recordsTakes)
	switch {
	case !w.recordsTakes:
		return shell.WithAdvice(err, "Record its statement: %s", record)
	case !w.c.Bool(notAtBank):
		return shell.WithAdvice(err, "If that transfer was made by hand and the bank never got the file, add --%s. Otherwise record its statement: %s", notAtBank, record)
	case !w.warnedOfPaid:
		w.warnedOfPaid = true
		shell.CautionOfInput(w.c, "%s is recorded as paid. If the bank has paid it from a file, the others in that file will be paid twice.", transfer)
	}
	return nil
}

// statementCommand returns the command that records a statement. The bank's lines came with takes, in protocol version 4.
func statementCommand(recordsLines bool) string {
	if recordsLines {
		return "tallyvault treasury record-statement FILE --post"
	}
	return "tallyvault treasury record-payout --statement FILE --post"
}

func seemsAtBank(fact string) error {
	return fmt.Errorf("%s, which usually means that the bank has this file already", fact)
}

// isPaid reports whether a withdrawal was paid under this reference, and not under a later one.
func isPaid(p api.Payout) bool {
	return p.Withdrawal.State == treasury.Paid.String() && payouts.Normal(p.Withdrawal.Reference) == p.Reference
}
