package signing

import (
	"errors"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/transport/client"
)

// mayOffer reports whether a person is about to post new commands with one key. A script must get the command that it
// has built, and so must a file and a run that continues an interrupted one.
func (j *job) mayOffer() bool {
	onlyPosts := j.author && j.mode.Post && j.out == "" && len(j.c.StringSlice("key")) == 1
	return isAttended(j.c) && !j.c.Bool("json") && onlyPosts && len(j.stored) == 0
}

// signOrApprove signs the commands. If equivalent ones are posted, a person may sign those in their place, since
// signatures on two commands do not add up.
func (j *job) signOrApprove() error {
	if !j.mayOffer() {
		return j.sign()
	}
	var posted []client.Pending
	for _, kind := range words.GroupBy(j.list, CommandName) {
		report, err := j.review(kind, review.FindEquivalent)
		if err != nil {
			return err
		}
		posted = append(posted, report.Equivalent...)
	}
	if len(posted) != len(j.list) || len(batchesOf(posted)) != 1 {
		return j.sign()
	}
	own := j.list
	j.list, j.author = batchOf(posted), false
	id := j.list.id()
	shell.PrintMessage(j.c, "%s %s is already posted, and has the same effect. %s\nYour signature approves that command instead of posting a second one.\n",
		CommandName(own[0]), id, review.Signatures(posted[0]))
	err := j.signUnlessSigned(posted)
	if !errors.Is(err, shell.ErrDeclined) || shell.InPage(j.c) {
		return err
	}
	shell.PrintMessage(j.c, "\n%s is not approved. You can still post your own command:\n", id)
	j.list, j.author = own, true
	return j.sign()
}
