package signing

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func SubmitCommand() *cli.Command {
	return &cli.Command{
		Name:      "submit",
		Usage:     "send signed commands and print their outcomes",
		ArgsUsage: "FILE...",
		Description: `Sends each file and retries with other nodes until the outcome is known. You can send a command
again at any time: it takes effect once, and you get the same outcome. Exit status 3 means that
the outcome is unknown: send the same file again. A refusal counts when two nodes agree; with a
single --api, you trust that node. A payout is first compared with the books, which requires the
key of an admin or an auditor.

   tallyvault submit deposit-2.json --genesis genesis.json
   tallyvault submit a.json b.json --api https://a.example:8443 --json --wait-final`,
		Flags:  append(shell.ClusterFlags(), shell.ReaderKeyFlag(), shell.JSONFlag(), WaitFinalFlag(), UsedReferencesFlag()),
		Action: submit,
	}
}

func submit(c *cli.Context) error {
	j, err := newJob(c)
	if err != nil {
		return err
	}
	for _, path := range c.Args().Slice() {
		e, err := ReadCommand(c, path)
		if err != nil {
			return err
		}
		if len(e.Signatures) == 0 {
			return shell.WithAdvice(fmt.Errorf("%s is not signed", path), "Sign it first: tallyvault sign %s --key FILE --submit.", phrase.Quote(path))
		}
		if err := checkCluster(e, j.g); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		j.addFromFile(e, path)
	}
	j.onward = repeatRun
	return j.finish(j.sendSigned())
}
