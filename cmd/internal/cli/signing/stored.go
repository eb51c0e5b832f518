package signing

import (
	"bytes"
	"crypto"
	"errors"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/commandstore"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A storedCommand is a command in the store that belongs to this run.
type storedCommand struct {
	*commandstore.Record
	done    bool // it took effect before this run
	inDoubt bool // this run or an earlier one may have sent it, and nobody has seen its end
	ended   bool // this run has its outcome, or has posted it
}

func storeDir() commandstore.Dir { return commandstore.Dir(settings.StatePath("sent")) }

// storedAs returns the record of a command of this run, signed or not, or nil.
func (j *job) storedAs(e envelope.Envelope) *storedCommand {
	for _, s := range j.stored {
		if s.Signed.PayloadType == e.PayloadType && bytes.Equal(s.Signed.Payload, e.Payload) {
			return s
		}
	}
	return nil
}

// store keeps signed commands before they are sent. A failure only warns, once.
func (j *job) store(signed ...envelope.Envelope) {
	for _, e := range signed {
		if j.storeFailed || j.storedAs(e) != nil {
			continue
		}
		record, err := storeDir().Put(e)
		if err != nil {
			j.storeFailed = true
			shell.PrintMessage(j.c, "warning: the signed command is not stored: %v. If this run is interrupted, check its outcome before you repeat it. "+
				"$%s names another directory.\n", err, settings.DirVariable)
			return
		}
		j.stored = append(j.stored, &storedCommand{Record: record})
	}
}

// claimStored takes over the records of commands that this run got with their signatures.
func (j *job) claimStored() {
	for _, e := range j.list {
		if record := storeDir().Record(e); record.Claim() {
			j.stored = append(j.stored, &storedCommand{Record: record, inDoubt: true})
		}
	}
}

// signOnce signs a command, unless an interrupted run has done so.
func (j *job) signOnce(e envelope.Envelope, keys ...crypto.Signer) (envelope.Envelope, error) {
	if s := j.storedAs(e); s != nil {
		shell.NoteSigned(j.c, nil)
		return s.Signed, nil
	}
	signed, err := command.SignWith(e, keys...)
	if err != nil || !shell.InPage(j.c) {
		return signed, err
	}
	parsed, err := command.Parse(e)
	if err == nil {
		shell.NoteSigned(j.c, review.ObjectsOf(parsed))
	}
	return signed, err
}

func (j *job) isDone(e envelope.Envelope) bool {
	s := j.storedAs(e)
	return s != nil && s.done
}

// checkRest runs a review and its question without the commands that took effect before, which the checks would count
// twice. Those are still sent, and the cluster responds with their outcome.
func (j *job) checkRest(check func() error) error {
	if slices.ContainsFunc(j.list, j.isDone) {
		whole := j.list
		defer func() { j.list = whole }()
		j.list = slices.DeleteFunc(slices.Clone(whole), j.isDone)
	}
	if len(j.list) == 0 {
		return nil
	}
	err := check()
	if doomed, is := errors.AsType[*review.Doomed](err); is {
		for _, f := range doomed.Reasons {
			if f.Refusal != nil && f.Refusal.Code == string(fsm.Expired) { // a lower threshold ends a command early
				j.forget(j.list.ofKind(doomed.Name)[f.Command])
			}
		}
	}
	return err
}

// forget removes the record of a command, so that a replacement can be signed.
func (j *job) forget(e envelope.Envelope) {
	if s := j.storedAs(e); s != nil {
		j.remove(s.Record)
		j.release(e)
	}
}

// release leaves the record of a command to a later adoption.
func (j *job) release(e envelope.Envelope) {
	if s := j.storedAs(e); s != nil {
		s.Release()
		j.stored = slices.DeleteFunc(j.stored, func(other *storedCommand) bool { return other == s })
	}
}

func (j *job) remove(r *commandstore.Record) {
	if err := r.Remove(); err != nil {
		shell.PrintMessage(j.c, "warning: %v. Delete that file, or an equal run counts as a repetition of its command.\n", err)
	}
}

// noteEnd records whether the end of a command that was sent is known.
func (j *job) noteEnd(e envelope.Envelope, known bool) {
	if s := j.storedAs(e); s != nil {
		s.ended, s.inDoubt = known, !known
	}
}

// isOver reports whether a run has seen its end, so that an equal one is a new request. A refusal ends a run, and so
// drops the commands after it. Any other failure leaves those to a repetition, which must then know the earlier ones,
// unless it plans anew from what the cluster has.
func (j *job) isOver(failure error) bool {
	if shell.IsCutShort(j.c, failure) || slices.ContainsFunc(j.stored, func(s *storedCommand) bool { return s.inDoubt }) {
		return false
	}
	if failure == nil || j.replans || errors.Is(failure, shell.ExitStatus(shell.ExitRefused)) {
		return true
	}
	return j.later == 0 && !slices.ContainsFunc(j.list, func(e envelope.Envelope) bool {
		s := j.storedAs(e)
		return s == nil || !s.ended
	})
}

// sendAndClose calls send, and removes the records if the run is then over. A panic leaves them.
func (j *job) sendAndClose(send func() error) error {
	defer shell.DelayClosedPipe(j.c)()
	failure := send()
	if j.isOver(failure) {
		for _, s := range slices.Backward(j.stored) { // the others may refer to the first one
			j.remove(s.Record)
		}
		j.stored = nil
	}
	return failure
}

// releaseAll leaves the remaining records to a repetition of the run.
func (j *job) releaseAll() {
	for _, s := range j.stored {
		s.Release()
	}
	j.stored = nil
}

// isWritten reports whether an interrupted run has written a command to its file already.
func (j *job) isWritten(e envelope.Envelope, path string) bool {
	if j.storedAs(e) == nil {
		return false
	}
	text, err := limited.ReadFile(path, maxCommandFile)
	return err == nil && string(text) == textOf(e)
}
