package keys

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sshkey"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// probeForRole is [probe] for a key that is to get all rights of its owner's role.
func probeForRole(c *cli.Context, key keyfile.Signer, owner publickey.File) error {
	if err := owner.CheckOwner(); err != nil { // before the first touch
		return shell.Usage("%v", err)
	}
	return probe(c, key, review.WorkOf(fsm.RoleScopes(owner.Role)), "Nothing was written.")
}

// probe returns an error if a key of ssh-agent cannot sign the needed commands of its work, and warns of other
// commands that are too long for it. The program signs with a private key file itself, so that has no limit.
// unchanged describes the state after an error.
func probe(c *cli.Context, key keyfile.Signer, work []review.Work, unchanged string) error {
	if !key.InAgent {
		return nil
	}
	needed := review.NeededBytes(work)
	shell.PrintMessage(c, "Testing whether the key in ssh-agent signs %d bytes, and more. These probes grant nothing; allow each of them.\n", needed)
	limit, err := sshkey.Measure(key.Signer, needed, fsm.MaxCommandBytes)
	switch {
	case err != nil && limit.Signs >= needed && c.Context.Err() == nil:
		shell.WarnOfInput(c, "the token signs the commands of your daily work, but its limit is not known: %v", err)
	case err != nil:
		return shell.WithAdvice(err, "%s", unchanged)
	case limit.Signs < needed:
		err := fmt.Errorf("the token signs at most %d bytes, and the work of this key needs %d", limit.Signs, needed)
		return shell.WithAdvice(err, "With the longest names, these commands do not fit:%s\n  %s Use a key file, or a token and an agent that take longer messages.",
			tooLong(work, limit.Signs), unchanged)
	case limit.Refuses > 0:
		shell.WarnOfInput(c, "the token signs %s bytes, but not %s. That is enough for your daily work. With the longest names, these do not fit:%s",
			phrase.Number(uint64(limit.Signs)), phrase.Number(uint64(limit.Refuses)), tooLong(work, limit.Signs))
		printLosses(c, work, limit.Signs)
	}
	return nil
}

// printLosses prints a caution for each rare command that does not fit into so many bytes.
func printLosses(c *cli.Context, work []review.Work, bytes int) {
	for _, w := range work {
		if w.Loss != "" && w.Bytes() > bytes {
			shell.PrintMessage(c, "CAUTION: %s may be too long for this token. %s\n", w.Name, w.Loss)
		}
	}
}

// tooLong lists the work that does not fit into so many bytes, each on a line.
func tooLong(work []review.Work, bytes int) (lines string) {
	for _, w := range work {
		switch rows := w.RowsWithin(bytes); {
		case w.Bytes() > bytes && w.Rows > 0:
			lines += fmt.Sprintf("\n    %s, even with one row: %d bytes", w.Name, w.Bytes())
		case w.Bytes() > bytes:
			lines += fmt.Sprintf("\n    %s: %d bytes", w.Name, w.Bytes())
		case rows < w.Rows:
			lines += fmt.Sprintf("\n    %s with more than %s: pass --rows-per-command %d", w.Name, phrase.Count(uint64(rows), "row"), rows)
		}
	}
	return lines + "\n    any other command that is longer"
}
