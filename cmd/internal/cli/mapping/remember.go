package mapping

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// remember saves the layouts that a person has confirmed, or all of them if a flag says so. It reports the others.
func (s session[T]) remember(a attempt[T], confirmed []string) error {
	s.nameMappings(a, "")
	s.warnOfOtherZone(a)
	if len(confirmed) == 0 && !s.saves() {
		return s.checkConfirmed(a)
	}
	if s.IsSound != nil && !s.IsSound(a.reading) {
		shell.PrintMessage(s.c, "The mapping is not saved, because the file has problems with it.\n")
		return nil // the verb reports them
	}
	if s.saves() {
		return s.saveFormat(a)
	}
	for _, l := range a.layouts {
		if !slices.Contains(confirmed, keyOf(l)) {
			continue
		}
		if m, isOmitted := a.omitted[keyOf(l)]; isOmitted {
			shell.PrintMessage(s.c, "This layout is not saved, because scripts may rely on the mapping %s. --%s replaces that.\n", m.ID(), reviewFlag)
			continue
		}
		if err := s.save(l); err != nil { // this file is confirmed all the same
			shell.WarnOfInput(s.c, "%v", err)
		}
	}
	return nil
}

// nameMappings says which mappings have read the file.
func (s session[T]) nameMappings(a attempt[T], advice string) {
	for _, key := range slices.Sorted(maps.Keys(a.found)) {
		m := a.found[key]
		name := m.ID()
		if m.isNamed {
			name = "of the format " + s.Format.Name
		}
		shell.PrintMessage(s.c, "Read with the mapping %s, confirmed on %s.%s\n", name, m.Confirmed, advice)
	}
}

// warnOfOmitted names the mappings that would have read the file with a flag.
func (s session[T]) warnOfOmitted(a attempt[T]) {
	if s.saves() {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(a.omitted)) {
		m := a.omitted[key]
		var flags []string
		for _, name := range m.SavedAs {
			flags = append(flags, doubt.Typed([]doubt.Flag{{Name: s.FormatFlag, Value: name}}))
		}
		if len(m.SavedAs) < 2 {
			flags = append(flags, "--"+requireFlag)
		}
		shell.CautionOfInput(s.c, "the mapping %s has these headers and is left out, because it was saved with a format. To use it, pass %s.",
			m.ID(), phrase.List(flags, "or"))
	}
}

// warnOfOtherZone warns if a flag moves the times of a file against those of the files that its mapping has read.
func (s session[T]) warnOfOtherZone(a attempt[T]) {
	for _, key := range slices.Sorted(maps.Keys(a.found)) {
		old := doubt.ValueOf(linesOf(a.found[key].Mapping), "tz")
		if zone := doubt.ValueOf(a.flags, "tz"); old != "" && zone != "" && zone != old {
			shell.WarnOfInput(s.c, "the mapping has the time zone %s. If earlier files were sent in it, the hours between the zones count twice or not at all.", old)
		}
	}
}

// checkConfirmed gives a note on a layout that nobody has confirmed, or refuses it.
func (s session[T]) checkConfirmed(a attempt[T]) error {
	if s.c.Bool(reviewFlag) && len(a.layouts) > 0 {
		return shell.Usage("--%s needs a terminal, and no --yes", reviewFlag)
	}
	if !slices.ContainsFunc(a.layouts, func(l doubt.Layout) bool { return !s.isConfirmed(a, l) }) {
		return nil
	}
	advice := "Confirm it once at a terminal"
	if shell.HasFlag(s.c.Command, s.SaveFlag) {
		advice += ", or check the sums and run it once with --" + s.SaveFlag + " NAME"
	}
	if s.c.Bool(requireFlag) {
		refusal := fmt.Errorf("%w, and --%s is set", ErrUnconfirmed, requireFlag)
		return shell.WithAdvice(refusal, "It would be read as %s. %s.", s.Sum(a.reading), advice)
	}
	if len(a.omitted) == 0 { // else a warning has the next step
		shell.PrintMessage(s.c, "note: the layout of this file is unconfirmed. %s.\n", advice)
	}
	return nil
}

// saveFormat saves the format with its mappings, and these for commands that require a mapping and name no format.
func (s session[T]) saveFormat(a attempt[T]) error {
	var lines strings.Builder
	s.shelf.scope.Format = ""
	for _, l := range a.layouts {
		m, err := s.shelf.mappingOf(l)
		if err != nil {
			return err
		}
		m.Format = s.c.String(s.SaveFlag)
		if err := settings.RemoveMapping(m.ID()); err != nil && !errors.Is(err, fs.ErrNotExist) { // it corrected the older format
			return err
		}
		m.Scope, m.KeyFile = settings.Scope{Kind: m.Kind}, ""
		lines.WriteString(m.FormatLine())
	}
	if err := s.Save(a.reading, a.flags, lines.String()); err != nil {
		return err
	}
	for _, l := range a.layouts {
		if l.IsNameless {
			continue
		}
		if err := s.save(withoutIDs(l)); err != nil {
			return err
		}
	}
	return nil
}

// withoutIDs leaves the IDs of meters to the format. A script that names no format may rely on the IDs that the file gives.
func withoutIDs(l doubt.Layout) doubt.Layout {
	var kept []doubt.Flag
	for _, line := range l.Mapping {
		if line.Name == "id" {
			l.Unsaved = append(slices.Clip(l.Unsaved), doubt.Flag{Name: "meter", Value: line.Value})
		} else {
			kept = append(kept, line)
		}
	}
	l.Mapping = kept
	return l
}

func (s session[T]) save(l doubt.Layout) error {
	if l.IsNameless && s.shelf.scope.Format == "" {
		return fmt.Errorf("a table without headers cannot be found again; --%s NAME saves its mapping under a name", s.SaveFlag)
	}
	m, err := s.shelf.mappingOf(l)
	if err != nil {
		return err
	}
	if !s.saves() {
		noteCopies(s.c, m.ID())
	} else {
		name := s.c.String(s.SaveFlag)
		m.SavedAs, m.OnlyIfRequired, m.Otherwise = namesOf(m, name), true, keptBeside(m, name)
	}
	if err := settings.WriteMapping(m); err != nil {
		return fmt.Errorf("saving the mapping: %w", err)
	}
	if len(m.SavedAs) > 1 {
		shell.PrintMessage(s.c, "The formats %s read the same headers differently, so name one each time.\n", phrase.List(m.SavedAs, "and"))
		return nil
	}
	shell.PrintMessage(s.c, "Saved the mapping %s for files with these headers.\n", m.ID())
	if m.OnlyIfRequired {
		shell.PrintMessage(s.c, "It applies with --%s, or if you name the format.\n", requireFlag)
	}
	if len(l.Unsaved) > 0 {
		shell.PrintMessage(s.c, "Not in the mapping, because it may not hold for the next file: %s\n", doubt.Typed(l.Unsaved))
	}
	return nil
}

// noteCopies names the saved formats that keep their copy of a mapping when it is replaced or removed.
func noteCopies(c *cli.Context, id string) {
	old, err := settings.ReadMapping(id)
	if err != nil {
		return // there is none, or it is corrupt
	}
	for _, name := range old.SavedAs {
		shell.PrintMessage(c, "note: the format %s keeps the old mapping. Save it again if a script names it.\n", phrase.Quote(name))
	}
}

// sizes matches the only part of a mapping that differs between two files of one kind.
var sizes = lazyregexp.New(` ?usual=\d+`)

// readAlike reports whether two mappings read their tables in the same way.
func readAlike(a, b settings.Mapping) bool {
	meaning := func(m settings.Mapping) string { return sizes.ReplaceAllString(strings.Join(m.Lines, "\n"), "") }
	return meaning(a) == meaning(b)
}

// keptBeside returns the mapping that commands without a flag keep when a format is saved, or nil. They lose it only if
// it is that of the same format, and the new one corrects it.
func keptBeside(m settings.Mapping, name string) *settings.Mapping {
	old, err := settings.ReadMapping(m.ID())
	if err != nil {
		return nil // there is none, or it is corrupt
	}
	kept := &old
	if old.OnlyIfRequired {
		kept = old.Otherwise
	}
	if kept != nil && slices.Contains(kept.SavedAs, name) && !readAlike(*kept, m) {
		return nil
	}
	return kept
}

// namesOf returns the name of a new format, and those of the formats that read its headers in another way.
func namesOf(m settings.Mapping, name string) []string {
	old, err := settings.ReadMapping(m.ID())
	if err != nil || (len(old.SavedAs) < 2 && readAlike(old, m)) {
		return []string{name}
	}
	return slices.Compact(slices.Sorted(slices.Values(append(old.SavedAs, name))))
}
