package signing

import (
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/commandstore"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// An adoption compares the commands of a run with those that interrupted runs have left in the store.
type adoption struct {
	*job
	ignore func(body any) // as in [Sequence]

	left    []*leftover // not adopted so far
	adopted []*leftover
}

// beginAdoption reads the stored commands of the cluster, and looks up those of these signers.
func (j *job) beginAdoption(signers []envelope.KeyID, ignore func(body any)) *adoption {
	records, unreadable := storeDir().Abandoned()
	for _, err := range unreadable {
		shell.PrintMessage(j.c, "warning: the command of an interrupted run cannot be read: %v. It may have taken effect, so check that before you repeat it.\n", err)
	}
	a := &adoption{job: j, ignore: ignore}
	now := command.HeadersFor(j.g, time.Now()).Single("", 0, nil)
	for _, r := range records {
		l := &leftover{Record: r, header: headerOf(r.Signed), content: a.contentOf(r.Signed)}
		l.own = l.header.Era == now.Era && isSignedBy(r, signers)
		if l.header.Cluster == now.Cluster && (l.own || l.header.ExpiresAt > now.IssuedAt) {
			a.left = append(a.left, l)
		}
	}
	j.lookUp(a.left)
	return a
}

func isSignedBy(r *commandstore.Record, signers []envelope.KeyID) bool {
	isOther := func(s envelope.Signature) bool { return !slices.Contains(signers, s.KeyID) }
	return len(r.Signed.Signatures) == len(signers) && !slices.ContainsFunc(r.Signed.Signatures, isOther)
}

// contentOf identifies a command without its header and salt, which differ in each run.
func (a *adoption) contentOf(e envelope.Envelope) envelope.Identity {
	parsed, err := command.Parse(e)
	if err != nil {
		return e.Identity()
	}
	if h := parsed.Header(); h != nil {
		*h = fsm.Header{}
	} else {
		*parsed.ThresholdHeader() = fsm.ThresholdHeader{}
	}
	if readings, is := parsed.Body().(*fsm.SubmitReadings); is {
		clear(readings.Salt[:])
	}
	if a.ignore != nil {
		a.ignore(parsed.Body())
	}
	return command.Unsigned(parsed.Name(), parsed.Body()).Identity()
}

// adopt returns the stored command that takes the place of a new one, without its signatures, or else the new one.
func (a *adoption) adopt(e envelope.Envelope) envelope.Envelope {
	if len(a.left) == 0 || !a.mode.Sends() {
		return e
	}
	content := a.contentOf(e)
	for i, l := range a.left {
		if l.content != content || !l.own || l.isOver() || !l.Claim() {
			continue
		}
		a.stored = append(a.stored, &storedCommand{Record: l.Record, done: l.fate == tookEffect, inDoubt: l.fate == undecided})
		a.adopted = append(a.adopted, l)
		a.left = slices.Delete(a.left, i, i+1)
		return envelope.Envelope{PayloadType: l.Signed.PayloadType, Payload: l.Signed.Payload}
	}
	return e
}

// end reports the adopted commands, mentions the others, and removes those that no run can adopt any more.
func (a *adoption) end() {
	var adopted, others []string
	for _, l := range a.adopted {
		state := "Its outcome is not known, so this run sends the same bytes."
		if l.fate == tookEffect {
			state = "It took effect already, so this run only reports its outcome of that time."
		}
		adopted = append(adopted, fmt.Sprintf("Continuing with %s. %s", l.name(), state))
	}
	for _, l := range a.left {
		if !a.concerns(l) {
			continue // its record stays until a run has mentioned it
		}
		others = append(others, a.mention(l))
		if l.isOver() && a.mode.Sends() && l.Claim() {
			a.remove(l.Record)
		}
	}
	for _, line := range slices.Concat(words.FirstOf(adopted, words.ShownProblems), words.FirstOf(others, words.ShownProblems)) {
		shell.PrintMessage(a.c, "%s\n", line)
	}
}

// concerns reports whether a command is worth a mention. A multisig command is stored for days after it took effect.
func (a *adoption) concerns(l *leftover) bool {
	isRecent := time.Since(time.UnixMilli(l.header.IssuedAt)) < command.SingleLife
	isSameKind := len(a.list.ofKind(CommandName(l.Signed))) > 0
	return l.fate != tookEffect || isRecent || isSameKind
}

func (a *adoption) mention(l *leftover) string {
	text := fmt.Sprintf("warning: this run does not send %s. ", l.name())
	switch l.fate {
	case tookEffect:
		text += "It TOOK EFFECT: tallyvault explain " + phrase.Quote(review.ShortID(l.Signed))
	case void:
		text += "It had no effect, and can no longer count."
	case undecided:
		text += fmt.Sprintf("It is stored in %s, and may count. This shows whether it does: tallyvault explain %s", l.Path, phrase.Quote(review.ShortID(l.Signed)))
	}
	if effect, err := shell.Describer(a.c, a.g).Effect(l.Signed); err == nil && len(effect) > 0 {
		text += "\n  That command: " + effect[0]
	}
	return text
}

// adoptMultisig replaces the commands that a verb has built by those of an interrupted run.
func (j *job) adoptMultisig() error {
	if !j.author || !j.c.IsSet("key") {
		return nil
	}
	var signers []envelope.KeyID
	if j.mode.Sends() { // a preview must not prompt for passphrases
		for _, path := range j.c.StringSlice("key") {
			key, err := shell.ReadKey(j.c, path)
			if err != nil {
				return err
			}
			signers = append(signers, key.ID())
		}
	}
	a := j.beginAdoption(signers, nil)
	if j.keep == nil || !j.c.IsSet("out") { // otherwise a stored command belongs to the document of another --out
		copy(j.list, words.Each(j.list, a.adopt)) // a step shares its list with the batch
	}
	a.end()
	return nil
}
