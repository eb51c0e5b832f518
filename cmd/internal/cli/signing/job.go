package signing

import (
	"crypto"
	"fmt"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A job takes commands along the one way to the cluster: review, question, signature, file, nodes. Their payloads
// never change on that way, so the bytes that were shown are the bytes that are signed.
type job struct {
	c    *cli.Context
	g    *genesis.Signed // may be nil
	mode Mode
	list batch

	steps  []Step // they divide the list; nil for a single step
	isStep bool   // the list is one of several steps

	author  bool  // the verb has built the commands
	reads   bool  // the person only reads them
	signed  bool  // they have the signatures of this person already
	earlier batch // the commands of the steps before
	later   int   // the number of commands in the steps after it

	out            string // the file for the commands, or ""
	keep           func(signed []envelope.Envelope) (resume string, err error)
	summary, quiet bool // as in [Sequence]

	planned, advisory bool // likewise; planned ends with the first review
	replans           bool // it is Repeatable

	shown  map[string]bool   // the texts of the findings that the person has seen
	files  map[string]string // the file that has a signed command, by its text
	resume string            // the advice of a verb that has kept the commands
	onward string            // the step that completes a run which has broken off, or "" if the verb names it

	stored      []*storedCommand // in the order of the commands
	storeFailed bool
}

// newJob returns a job that writes to --out.
func newJob(c *cli.Context, list ...envelope.Envelope) (*job, error) {
	g, err := shell.OptionalGenesis(c)
	return &job{c: c, g: g, mode: ModeOf(c), list: list, out: c.String("out"), shown: map[string]bool{}, files: map[string]string{}}, err
}

// run takes the commands as far as the flags say.
func (j *job) run() (Results, error) {
	defer j.releaseAll()
	if err := j.adoptMultisig(); err != nil {
		return nil, err
	}
	record, err := j.findRecord()
	if err != nil {
		return nil, err
	}
	if record != "" {
		j.forget(j.list[0])
		return nil, j.reportRecorded(record)
	}
	if j.mode.Previews() || !j.c.IsSet("key") {
		return nil, j.preview()
	}
	if err := j.signOrApprove(); err != nil {
		return nil, err
	}
	return j.deliver()
}

// finish returns the error of a run, or else that of its results.
func (j *job) finish(results Results, err error) error {
	if err != nil {
		return err
	}
	return results.Err(j.c)
}

// preview explains the commands and, without --check, writes them unsigned.
func (j *job) preview() error {
	said, err := j.explain()
	if err != nil {
		return err
	}
	said.print(j.c)
	if j.mode.Check {
		return nil
	}
	return j.finish(j.eachStep(func(_ int, step *job) (Results, error) { return nil, step.write() }))
}

// sign explains the commands, asks for confirmation, and signs them with every --key.
func (j *job) sign() error {
	if err := j.checkRest(j.askSigners); err != nil {
		return err
	}
	keys, _, err := j.signers()
	if err != nil {
		return err
	}
	for i, e := range j.list {
		if j.list[i], err = j.signOnce(e, keys...); err != nil {
			return err
		}
	}
	return nil
}

// askSigners shows the commands and their signers, and returns an error unless the person confirms them.
func (j *job) askSigners() error {
	said, err := j.explain()
	if err != nil {
		return err
	}
	keys, who, err := j.signers()
	if err != nil {
		return err
	}
	if err := command.CheckSigners(j.list[0], keys...); err != nil {
		return err
	}
	said.signers = who
	said.print(j.c)
	return j.confirm("Sign")
}

// signers returns every --key, and lines that say whose they are.
func (j *job) signers() (keys []crypto.Signer, who string, err error) {
	for _, path := range j.c.StringSlice("key") {
		key, err := shell.ReadKey(j.c, path)
		if err != nil {
			return nil, "", err
		}
		keys = append(keys, key.Signer)
		who += fmt.Sprintf("  you sign as  %s\n", words.Describer{Genesis: j.g}.Signer(envelope.KeyID(key.ID())))
		if shell.IsSaved(j.c, "key") {
			who += fmt.Sprintf("  key file     %s (saved by \"tallyvault use\")\n", path)
		}
	}
	return keys, who, nil
}

// confirm asks one question for all commands. It asks once more if a new warning or caution has come up meanwhile.
func (j *job) confirm(action string) error {
	question := action + " this?"
	if len(j.list) > 1 {
		question = fmt.Sprintf("%s these %s?", action, phrase.Count(uint64(len(j.list)), "command"))
	}
	if err := shell.Confirm(j.c, question); err != nil {
		return err
	}
	if news, err := j.recheck(); err != nil || !news {
		return err
	}
	if err := shell.Confirm(j.c, question); err != nil {
		return err
	}
	_, err := j.recheck() // A finding may name the present height, so a third question could be followed by a fourth.
	return err
}

// deliver writes the signed commands, and sends them if the flags say so.
func (j *job) deliver() (Results, error) {
	return j.eachStep(func(_ int, step *job) (Results, error) { return step.deliverStep() })
}

func (j *job) deliverStep() (results Results, err error) {
	if err := j.write(); err != nil || !j.mode.Sends() {
		return nil, err
	}
	if j.keep != nil {
		if j.resume, err = j.keep(j.list); err != nil {
			return nil, err
		}
		shell.NoteSent(j.c, j.resume) // the next run sends them
	}
	if j.author { // other commands come from a file or an inbox, so a repetition has the same bytes
		j.store(j.list...)
	}
	return j.sendAll()
}

// write writes the commands to their files. Without a file, a command that is not sent goes to standard output.
func (j *job) write() error {
	switch {
	case j.out == "" && !j.mode.ToFile():
		return nil
	case len(j.list) > 1:
		return j.writeEach()
	case j.isWritten(j.list[0], j.out):
		j.files[textOf(j.list[0])] = j.out
		return nil
	}
	text := textOf(j.list[0])
	if err := shell.WriteTo(j.c, j.out, []byte(text)); err != nil {
		return err
	}
	if j.out != "" && j.out != "-" {
		j.files[text] = j.out
	}
	if j.out == "" && !j.mode.DryRun && shell.OnTerminal(j.c.App.Writer) { // that is seldom what the person meant
		shell.PrintMessage(j.c, "Nothing was sent. To send it, repeat this with --post, or with all keys and --submit.\n")
	}
	return nil
}

func (j *job) writeEach() error {
	digits := len(strconv.Itoa(len(j.list)))
	path := func(i int) string { return withSuffix(j.out, fmt.Sprintf("%0*d", digits, i+1)) }
	for i, e := range j.list {
		j.files[textOf(e)] = path(i)
		if j.isWritten(e, path(i)) {
			continue
		}
		if err := shell.CreateFile(path(i), []byte(textOf(e))); err != nil {
			return err
		}
	}
	shell.PrintMessage(j.c, "Wrote %d commands: %s to %s.\n", len(j.list), path(0), path(len(j.list)-1))
	return nil
}

// textOf returns a command as a file has it.
func textOf(e envelope.Envelope) string { return string(e.JSON()) + "\n" }
