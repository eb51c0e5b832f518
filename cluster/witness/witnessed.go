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
	final        []byte              // the note of the committee
	cosignatures []proof.Cosignature // verified
}

// Note returns the signed note with all cosignatures.
func (w Witnessed) Note() []byte {
	note := slices.Clone(w.final)
	for _, c := range w.cosignatures {
		note = append(note, c.Line()...)
	}
	return note
}

func (w Witnessed) signedBy(witness proof.Witness) bool {
	return slices.ContainsFunc(w.cosignatures, func(c proof.Cosignature) bool { return c.By(witness) })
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
	var text string
	for _, c := range w.cosignatures {
		text += c.Line()
	}
	text += "\n" + string(w.final)
	return tlog.RecordHash([]byte(text)).String() + "\n" + text
}

// parseSaved is the inverse of saved. It returns no checkpoint for any other text.
func parseSaved(text string) (w Witnessed) {
	head, final, _ := strings.Cut(text, "\n\n")
	for line := range strings.Lines(head + "\n") {
		if c, err := proof.ParseCosignature(line); err == nil {
			w.cosignatures = append(w.cosignatures, c)
		}
	}
	var err error
	w.final = []byte(final)
	if w.Checkpoint, err = proof.ReadCheckpoint(w.final); err != nil || w.saved() != text {
		return Witnessed{}
	}
	return w
}
