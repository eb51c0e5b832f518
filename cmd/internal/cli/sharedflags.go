package cli

import (
	"slices"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
)

// sharedFlags are the flags that many commands take with the same meaning. "tallyvault help flags" describes the first of
// each name, and they may also stand before the subcommand.
var sharedFlags = sync.OnceValue(func() []cli.Flag {
	flags := slices.Concat(
		[]cli.Flag{shell.KeyFlag("the caller")},
		shell.ClusterFlags(),
		[]cli.Flag{shell.ConfigFlag(), shell.JSONFlag(), shell.TypedJSONFlag(), shell.VerboseFlag()},
		shell.ReadFlags(), signing.ThresholdFlags(), signing.SingleFlags(),
	)
	shell.AcceptDays(flags)
	return flags
})

// isShared reports whether a flag is one of [sharedFlags], and not a command's own flag of the same name.
func isShared(f cli.Flag) bool {
	return slices.ContainsFunc(sharedFlags(), func(shared cli.Flag) bool {
		return shared.Names()[0] == f.Names()[0] && usageOf(shared) == usageOf(f)
	})
}

func usageOf(f cli.Flag) string {
	if described, ok := f.(cli.DocGenerationFlag); ok {
		return described.GetUsage()
	}
	return ""
}

// sharedWords returns how many words a shared flag and its value take at the start of a line, or 0 for any other word.
func sharedWords(line []string) int {
	if !isFlag(line[0]) || flagNamed(sharedFlags(), line[0]) == nil {
		return 0
	}
	return wordsOfFlag(sharedFlags(), line)
}

// withoutSharedFlags returns the other words of a line.
func withoutSharedFlags(line []string) []string {
	var others []string
	for len(line) > 0 {
		n := sharedWords(line)
		if n == 0 {
			others, n = append(others, line[0]), 1
		}
		line = line[n:]
	}
	return others
}

// flagsTopic is the word behind "tallyvault help" for the shared flags.
const flagsTopic = "flags"

// settingsHelp has the rules that hold for the flags of all commands.
const settingsHelp = `Shared flags work before or after the subcommand. The help of a command lists those that it takes.

A flag that you omit comes from its environment variable (--ops-addr from TALLYVAULT_OPS_ADDR),
then from the file in --config, then from the values that "tallyvault use" saved. Flags that give
consent, such as --yes, count on the command line only.

Write durations as 90m or 14d. The first digits of an ID are enough.

Exit status: 0 success, 1 refused or failed, 2 wrong usage, 3 outcome unknown.`
