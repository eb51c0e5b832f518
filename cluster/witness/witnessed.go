package witness

import (
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Witnessed is a final checkpoint with cosignatures of outside witnesses.
type Witnessed struct {
	proof.Checkpoint
	final []byte   // the note of the committee
	lines []string // verified cosignatures
}

// Note returns the signed note with all cosignatures.
func (w Witnessed) Note() []byte { return append(slices.Clone(w.final), strings.Join(w.lines, "")...) }

func (w Witnessed) signedBy(witness proof.Witness) bool {
	return slices.ContainsFunc(w.lines, witness.NamedIn)
}

// with adds the signatures of another note of the same checkpoint. It keeps one line of each named witness.
func (w Witnessed) with(other Witnessed, named proof.Outside) Witnessed {
	if other.Checkpoint != w.Checkpoint {
		return w
	}
	all := slices.Concat(other.lines, w.lines)
	if w.lines = nil; len(other.final) >= len(w.final) {
		w.final = other.final
	}
	for _, witness := range named.Witnesses {
		if i := slices.IndexFunc(all, witness.NamedIn); i >= 0 {
			w.lines = append(w.lines, all[i])
		}
	}
	return w
}

// cosignatureIn returns a witness's valid cosignature among lines, which may have those of other keys too.
func cosignatureIn(lines string, w proof.Witness, cp proof.Checkpoint) (string, bool) {
	for line := range strings.Lines(lines) {
		if w.NamedIn(line) {
			_, valid := w.Cosigned(line, cp)
			return line, valid
		}
	}
	return "", false
}

// Satisfies reports whether enough of the witnesses have cosigned, and at least one.
func (w Witnessed) Satisfies(named proof.Outside) bool {
	count := 0
	for _, witness := range named.Witnesses {
		if w.signedBy(witness) {
			count++
		}
	}
	return count >= max(1, named.Required)
}

// saved returns the content of the file: a checksum, the cosignatures, an empty line, and the note of the committee.
func (w Witnessed) saved() string {
	text := strings.Join(w.lines, "") + "\n" + string(w.final)
	return tlog.RecordHash([]byte(text)).String() + "\n" + text
}

// parseSaved is the inverse of saved. It returns no checkpoint for any other text.
func parseSaved(text string) (w Witnessed) {
	head, final, _ := strings.Cut(text, "\n\n")
	w.lines = slices.Collect(strings.Lines(head + "\n"))[1:]
	var err error
	w.final = []byte(final)
	if w.Checkpoint, err = proof.ReadCheckpoint(w.final); err != nil || w.saved() != text {
		return Witnessed{}
	}
	return w
}
