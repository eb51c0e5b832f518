// Command tallyvault is the only program of the project: the node, the tools of
// operators, admins, providers and oracles, and the offline verifier.
//
// This package parses flags, reads files, handles signals and connects the other
// packages. It holds no rules of the cluster. Each file implements one noun of the
// command line, such as meter or treasury.
//
// A setting comes from its flag, else from its environment variable (TALLYVAULT_ and the
// flag's name), else from the file named by --config, else from the values that
// "tallyvault use" has saved. Results go to standard output, messages for people to
// standard error. The exit status is 0 for success, 1 for a refusal or a failure, 2 for a
// mistake in the command line, and 3 when it is unknown whether a command took effect. A panic
// ends the program with SIGABRT.
package main

import (
	"os"

	"github.com/tallyvault/tallyvault/cmd/internal/cli"
)

func main() {
	crashWithSignal()
	os.Exit(cli.Run(os.Args, os.Stdin, os.Stdout, os.Stderr))
}
