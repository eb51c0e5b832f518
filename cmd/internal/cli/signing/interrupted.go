package signing

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// repeatRun is the step that completes most runs.
const repeatRun = "repeat this run for the rest."

// noteSent records that a command counts, for the advice after any later failure of the run.
func (j *job) noteSent(e envelope.Envelope, state string) {
	advice := j.resume
	if advice == "" {
		advice = fmt.Sprintf("The command %s %s, so do not sign it again. This shows it: tallyvault explain %s", CommandName(e), state, phrase.Quote(review.ShortID(e)))
		advice += j.adviceOnRest(e)
	}
	shell.NoteSent(j.c, advice)
}

// unresolved returns the error for a command that may count. The only safe step is to send the same bytes again, so it
// saves them unless a file has them. again writes that step.
func (j *job) unresolved(e envelope.Envelope, again func(path string) string, cause error) error {
	warning := "Do not sign a new one instead: both could take effect." + j.adviceOnRest(e)
	if j.storedAs(e) != nil && !j.signed {
		warning += fmt.Sprintf("\nOr just repeat this run unchanged, on this computer and before %s: an equal command is not signed again.", words.Time(headerOf(e).ExpiresAt))
	}
	failure := &shell.SentError{Status: shell.ExitUnknown, Cause: cause, Advice: j.resume}
	if j.resume != "" {
		return failure
	}
	path, saved := j.files[textOf(e)]
	if saved {
		failure.Advice = "Send it again: " + again(path) + "\n" + warning
		return failure
	}
	path = fmt.Sprintf("%s-%s.json", CommandName(e), e.Identity().String()[:16])
	if whole, err := filepath.Abs(path); err == nil && shell.InPage(j.c) {
		path = whole
	}
	failure.Advice = fmt.Sprintf("The signed command is in %s. Send it again: %s\n%s", path, again(path), warning)
	if err := shell.CreateFile(path, []byte(textOf(e))); err != nil && !j.isWritten(e, path) {
		failure.Advice = fmt.Sprintf("The signed command could not be saved (%v). %s It is:\n%s", err, warning, e.JSON())
	}
	return failure
}

func postAgain(path string) string   { return "tallyvault command post " + phrase.Quote(path) }
func submitAgain(path string) string { return "tallyvault submit " + phrase.Quote(path) }
func awaitAgain(path string) string  { return submitAgain(path) + " --wait-final" }

// adviceOnRest returns a further line of advice if a command is not the last one of its run. Without it, a person who
// has dealt with that command would take a part of her sheet for the whole.
func (j *job) adviceOnRest(e envelope.Envelope) string {
	place := slices.IndexFunc(j.list, func(one envelope.Envelope) bool { return bytes.Equal(one.Payload, e.Payload) })
	rest := len(j.list) - 1 - place + j.later
	if rest == 0 || j.onward == "" {
		return ""
	}
	return fmt.Sprintf("\nThat is NOT ALL: the run has %s after this one. Afterwards, %s", phrase.Count(uint64(rest), "command"), j.onward)
}
