package oracle

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// checkDisputable refuses disputes that would rest on a doubtful file, or give away the signer's money.
func (r *checkReport) checkDisputable() error {
	if r.RowsRefused > 0 { // of two values for one time, the reader keeps the first
		return shell.WithAdvice(errors.New("nothing is disputed, because the file has unusable rows"), "Correct or delete them, and run the check again.")
	}
	for _, m := range r.Meters {
		if len(m.Surpluses) > 0 && m.terms.Provider == r.reader {
			return shell.WithAdvice(fmt.Errorf("meter %s is your own, so a dispute would refund its surplus immediately", m.Meter),
				"Pass an oracle's key. To refund a settlement yourself, use tallyvault dispute open.")
		}
	}
	return nil
}

// disputable returns the surpluses and claims, except the claims that the signer pays: they would be upheld at once.
func (r *checkReport) disputable() (list []*checkedDifference) {
	for _, m := range r.Meters {
		list = append(list, m.Surpluses...)
		if m.terms.Payer != r.reader {
			list = append(list, m.Claims...)
		}
	}
	return list
}

// disputeDifferences opens the disputes for which the signer has room, the largest first, and marks them in the report.
func disputeDifferences(c *cli.Context, report *checkReport) error {
	list := report.disputable()
	if err := report.checkDisputable(); len(list) > 0 && err != nil {
		return err
	}
	if room := max(0, oracle.MaxOpenDisputes-report.openByReader); len(list) > room {
		shell.WarnOfInput(c, "you can have %d open disputes, so the %d smallest are omitted. Run the check again when the admins have decided some, or as another oracle.",
			oracle.MaxOpenDisputes, len(list)-room)
		slices.SortStableFunc(list, func(a, b *checkedDifference) int { return b.gross.Cmp(a.gross) })
		list = list[:room]
	}
	parts := commandParts(list, shell.MostRows(c, fsm.MaxDisputesPerCommand))
	commands := signing.Singles("dispute", len(parts), func(i int, h fsm.Header) any {
		reason := parts[i][0].Reason
		note := fmt.Sprintf("%s in the file %.40s", parts[i][0].finding(), phrase.Escape(filepath.Base(c.Args().First())))
		return fsm.Dispute{Header: h, Market: report.Market, Reason: reason, Note: note, Disputes: words.Each(parts[i], (*checkedDifference).objection)}
	})
	return signing.Sequence{Commands: commands, Repeatable: true, Quiet: c.Bool("json"), Accepted: func(i int, _ api.Outcome) error {
		for _, d := range parts[i] {
			d.Opened = true
		}
		return nil
	}}.Run(c)
}

// finding says what the file shows, for those who decide the dispute.
func (d *checkedDifference) finding() string {
	switch {
	case d.Reason == oracle.WronglyExcluded:
		return "measured the excluded units"
	case d.OfValue:
		return "measured energy of less value"
	}
	return "measured less"
}

// commandParts divides disputes into commands. Each has one reason, and its settlements in order. False readings come
// first, since the dispute about a settlement's value takes all that is left above its owed units.
func commandParts(list []*checkedDifference, size int) (parts [][]*checkedDifference) {
	slices.SortFunc(list, func(a, b *checkedDifference) int { return cmp.Compare(a.Settlement, b.Settlement) })
	type kind struct {
		reason  string
		ofValue bool
	}
	for _, k := range []kind{{oracle.FalseReading, false}, {oracle.NotOwed, false}, {oracle.NotOwed, true}, {oracle.WronglyExcluded, false}} {
		same := slices.DeleteFunc(slices.Clone(list), func(d *checkedDifference) bool { return kind{d.Reason, d.OfValue} != k })
		parts = slices.AppendSeq(parts, slices.Chunk(same, size))
	}
	return parts
}
