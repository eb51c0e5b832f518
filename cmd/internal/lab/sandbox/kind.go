package sandbox

import (
	"context"

	"github.com/tallyvault/tallyvault/transport/client"
)

// A kind has the parts in which the sandbox of a fund differs from the usual one.
type kind interface {
	committee() Committee
	// agents returns the oracles for whom an agent votes.
	agents() []string
	// populate registers providers and meters with a new committee, and funds the payer.
	populate(ctx context.Context, sh Shell) error
	// people names the owners of the keys, except for the admins and the auditor.
	people() string
	// nextSteps returns commands that work in the present state of the cluster.
	nextSteps(ctx context.Context, sh Shell, node *client.Client) (steps, error)
}

// steps are commands to try, without the name of the program.
type steps struct {
	purpose  string
	commands []string
}

// lookAround works in every state.
func lookAround() steps {
	return steps{"Then look around:", []string{"status", "meter list", "treasury balance"}}
}

// Every sandbox has these two people. The admin's key is the saved one. The auditor's key reads for the web UI
// and for this package, so the person can rotate or revoke the others.
const (
	firstAdmin = "ann"
	auditor    = "audrey"
)

// windows are the flags of genesis create that leave a person time to act, and keep her waits short.
const windows = "--profile trial --epoch 10s --dispute-window 2m --dispute-time 1h --treasury " + treasuryFile

const treasuryFile = "treasury-rules.json"

// treasuryRules leave a day for a vote. An approved payment is final within a minute.
const treasuryRules = `{
  "grace_epochs": "7d",
  "brackets": [
    {
      "from_amount": "0",
      "quorum": [{"house": "operators", "ppm": 600000}],
      "vote_window_epochs": "1d",
      "timelock_epochs": "20s",
      "rollback_window_epochs": "20s"
    }
  ]
}
`
