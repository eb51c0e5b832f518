package signing

import (
	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm/envelope"
)

// ReportRecorded prints that the first command is needless. record describes the cluster's record.
func (m Multisig) ReportRecorded(c *cli.Context, record string) error {
	j, err := m.job(c)
	if err != nil {
		return err
	}
	return j.reportRecorded(record)
}

// reportRecorded prints JSON with the members of a posted command, and writes the file of --out too, because scripts read both.
func (j *job) reportRecorded(record string) error {
	if !j.mode.Check {
		if err := checkAdmins(j.c, j.g); err != nil {
			return err
		}
	}
	shell.PrintMessage(j.c, "Recorded already, in the same form: %s.\n", record)
	if j.mode.Check {
		return nil
	}
	if err := j.write(); err != nil {
		return err
	}
	result := waiting{ID: j.list[0].Identity().String(), Command: CommandName(j.list[0]), Recorded: true}
	return shell.PrintProse(j.c, result, result.Command+" is already recorded: nothing was posted, and nobody has to approve it\n")
}

// PostAgain gives waiting commands to the nodes once more, with the output of their first posting.
func PostAgain(c *cli.Context, list []envelope.Envelope) error {
	j, err := newJob(c, list...)
	if err != nil || j.mode.Check {
		return err
	}
	return j.finish(j.deliver())
}

// warnIfRecorded is for a command that is signed already. It is posted in any case: if it made the record itself,
// the cluster answers with its outcome.
func (j *job) warnIfRecorded() {
	if record, _ := j.findRecord(); record != "" { // the posting reports a failure
		shell.PrintMessage(j.c, "warning: recorded already, in the same form: %s. Nobody has to approve it again\n", record)
	}
}

// findRecord describes the cluster's record that has the form of the only command, or returns "".
func (j *job) findRecord() (string, error) {
	if len(j.list) > 1 || !j.mode.MayRepeat() || !review.MayBeRecorded(j.list[0]) {
		return "", nil
	}
	if j.isDone(j.list[0]) { // the record is its own
		return "", nil
	}
	report, err := j.review(j.list, review.FindRecord)
	j.print(report.Findings)
	return report.Record, err
}
