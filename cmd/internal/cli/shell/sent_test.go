package shell

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/transport/client"
)

// Once a command counts, no failure of the run advises to run the verb again.
func TestFailuresAfterSending(t *testing.T) {
	const safe = "Do not sign it again."
	timeout := fmt.Errorf("reading the claim: %w", context.DeadlineExceeded)
	for name, tt := range map[string]struct {
		sent   bool
		err    error
		status int
		advice string
	}{
		"a timeout before":  {false, timeout, ExitRefused, "Run the same command again"},
		"a timeout":         {true, timeout, ExitUnknown, safe},
		"no node":           {true, client.ErrUnavailable, ExitUnknown, safe},
		"Ctrl-C":            {true, context.Canceled, ExitUnknown, safe},
		"a full disk":       {true, fmt.Errorf("writing: %w", syscall.ENOSPC), ExitRefused, safe},
		"the verb's advice": {true, WithAdvice(timeout, "It continues."), ExitUnknown, "It continues."},
		"the verb's result": {true, errors.New("one claim is open"), ExitRefused, "one claim is open"},
		"an open outcome":   {true, &SentError{Status: ExitUnknown, Advice: "Send it again."}, ExitUnknown, "Send it again."},
	} {
		c := cli.NewContext(cli.NewApp(), flag.NewFlagSet("verb", flag.ContinueOnError), nil)
		Begin(c)
		if tt.sent {
			NoteSent(c, safe)
		}
		var out strings.Builder
		status := Report(ExplainError(c, tt.err), &out)
		advisesAgain := strings.Contains(strings.ToLower(out.String()), "same command again")
		if status != tt.status || !strings.Contains(out.String(), tt.advice) || tt.sent && advisesAgain {
			t.Errorf("%s: status %d, %s", name, status, &out)
		}
	}
}
