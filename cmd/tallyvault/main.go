// Command tallyvault is the only program of the project: the node, the tools of
// operators, admins, providers and oracles, and the offline verifier. Package cli has its commands.
package main

import (
	"os"

	"github.com/tallyvault/tallyvault/cmd/internal/cli"
)

func main() {
	crashWithSignal()
	os.Exit(cli.Run(os.Args, os.Stdin, os.Stdout, os.Stderr))
}
