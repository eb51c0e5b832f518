// Package mapping lets a person confirm the columns of a table once, and finds her mapping again by the headers. All
// commands that read meter data, claims or statements use [Read]. The package also has the verbs that manage mappings.
//
//	read.go      the reading of a file: its mapping, its questions and its screen
//	remember.go  what is saved and said afterwards
//	find.go      the mappings that apply to a command
//	command.go   the flags, and the verbs list, show and remove
package mapping

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

// File is a file that a command reads.
type File[T any] struct {
	Path   string
	Owner  Owner
	Format Format
	Flags  []doubt.Flag // of the command line

	// Read reads the file with flags, and with the mappings that it finds. It prints and saves nothing.
	Read func(flags []doubt.Flag, find doubt.Finder) (T, []doubt.Layout, error)
	// Sum describes the money or energy of a reading. IsSound is optional, and keeps a reading with problems from being saved.
	Sum     func(T) string
	IsSound func(T) bool

	// SaveFlag names the flag that saves a format. Save writes that format, with the lines of its mappings at the end.
	// FormatFlag names the flag that uses it.
	SaveFlag, FormatFlag string
	Save                 func(reading T, flags []doubt.Flag, mappings string) error
}

// Format is the saved or shipped format that a command names, if any.
type Format struct {
	Name string
	Text string // of a saved one

	// FitsAnyHeaders marks a format that has no headers to compare, so that its name confirms a layout.
	FitsAnyHeaders bool
}

// SavedFormat returns a format that the user has saved. Those of earlier releases have no mapping, and thus no headers.
func SavedFormat(name, text string) Format {
	mappings, _ := settings.MappingsIn(text) // Read reports a corrupt one
	return Format{Name: name, Text: text, FitsAnyHeaders: len(mappings) == 0}
}

// An attempt is one reading of a file.
type attempt[T any] struct {
	reading T
	layouts []doubt.Layout
	flags   []doubt.Flag
	answers []doubt.Flag // those of the flags that a person has given to questions
	// found has the mappings that were found, and edited those that a person has changed since. The key is that of the headers.
	found  map[string]*match
	edited map[string][]doubt.Flag
	// omitted has the mappings for the file's headers that apply only with a flag.
	omitted map[string]settings.Mapping
}

type session[T any] struct {
	File[T]
	c     *cli.Context
	shelf *shelf
}

// Read reads a file with its confirmed mapping. A person at a terminal or a page answers its questions, and confirms a
// new layout. Elsewhere a question is the error, and a new layout gets a note.
func Read[T any](c *cli.Context, f File[T]) (reading T, err error) {
	s := session[T]{File: f, c: c}
	if s.shelf, err = newShelf(c, f.Owner, f.Format); err != nil {
		return reading, err
	}
	a, err := s.read(f.Flags, map[string][]doubt.Flag{})
	if err != nil && c.Bool(reviewFlag) && len(a.found) > 0 && !errors.As(err, new(*doubt.Question)) {
		shell.PrintMessage(c, "The mapping does not fit, so the file is read without it: %v\n", err)
		none := map[string][]doubt.Flag{}
		for key := range a.found {
			none[key] = nil
		}
		a, err = s.read(f.Flags, none)
	}
	s.warnOfOmitted(a)
	if err != nil {
		s.nameMappings(a, " To change it, add --"+reviewFlag+".")
		if c.Bool(requireFlag) && a.found != nil && len(a.found) == 0 {
			shell.PrintMessage(c, "No mapping is confirmed for these headers and this party or account. See tallyvault mapping list.\n")
		}
		return a.reading, err
	}
	var confirmed []string
	for i := 0; i < len(a.layouts); i++ {
		if !s.needsScreen(a, a.layouts[i]) {
			continue
		}
		if a, err = s.confirm(a, i); err != nil {
			return a.reading, err
		}
		confirmed = append(confirmed, keyOf(a.layouts[i]))
	}
	return a.reading, s.remember(a, confirmed)
}

func keyOf(l doubt.Layout) string { return settings.HeadersKey(l.Headers) }

// read reads the file, and asks its questions.
func (s session[T]) read(flags []doubt.Flag, edited map[string][]doubt.Flag) (attempt[T], error) {
	a, answers, err := shell.ReadAsking(s.c, doubt.Reader[attempt[T]]{Read: func(answers []doubt.Flag) (attempt[T], error) {
		a, err := s.readOnce(slices.Concat(flags, answers), edited)
		if question, asks := errors.AsType[*doubt.Question](err); asks && a.found == nil {
			return s.readPastQuestion(a, question, err)
		}
		return a, err
	}})
	a.answers = answers
	return a, err
}

// readOnce leaves found nil if the reader stops before it has seen any headers.
func (s session[T]) readOnce(flags []doubt.Flag, edited map[string][]doubt.Flag) (a attempt[T], err error) {
	a = attempt[T]{flags: flags, edited: edited, omitted: map[string]settings.Mapping{}}
	a.reading, a.layouts, err = s.Read(flags, func(headers []string) ([]doubt.Flag, error) {
		if a.found == nil {
			a.found = map[string]*match{}
		}
		key := settings.HeadersKey(headers)
		if _, omitted, _ := s.shelf.usable(key); len(omitted) > 0 { // find reports the error
			a.omitted[key] = omitted[0]
		}
		if lines, isEdited := edited[key]; isEdited {
			return lines, nil
		}
		m, err := s.shelf.find(headers, s.startsAnew())
		if m == nil {
			return nil, err
		}
		a.found[key] = m
		return linesOf(m.Mapping), nil
	})
	return a, err
}

// readPastQuestion handles a question that comes before the headers, such as that about the sheet of a workbook. A
// mapping answers it if its answer leads to its own headers, and no other sheet has them too.
func (s session[T]) readPastQuestion(asked attempt[T], q *doubt.Question, open error) (attempt[T], error) {
	used, omitted, err := s.shelf.usable("")
	if err != nil {
		return asked, err
	}
	if s.startsAnew() {
		return asked, open
	}
	for _, m := range used {
		if answer := s.answerOf(m, q, asked.flags); answer != nil {
			return s.readOnce(slices.Concat(asked.flags, answer), asked.edited)
		}
	}
	for _, m := range omitted {
		if s.answerOf(m, q, asked.flags) != nil {
			asked.omitted[settings.HeadersKey(m.Headers)] = m
		}
	}
	return asked, open
}

// answerOf returns the answer of a mapping to a question that comes before the headers, or nil.
func (s session[T]) answerOf(m settings.Mapping, q *doubt.Question, flags []doubt.Flag) []doubt.Flag {
	var offered []doubt.Flag
	for _, a := range q.Answers {
		offered = append(offered, a.Flags...)
	}
	key := settings.HeadersKey(m.Headers)
	answer := slices.DeleteFunc(linesOf(m), func(f doubt.Flag) bool { return !slices.Contains(offered, f) })
	isRival := func(f doubt.Flag) bool {
		return f.Name == allSheets.Name && f != allSheets && !slices.Contains(answer, f) && s.keyAfter(flags, f) == key
	}
	if len(answer) == 0 || len(m.SavedAs) > 1 || s.keyAfter(flags, answer...) != key {
		return nil
	}
	if !slices.Contains(answer, allSheets) && slices.ContainsFunc(offered, isRival) {
		return nil
	}
	return answer
}

var allSheets = doubt.Flag{Name: "worksheet", Value: "*"}

// keyAfter returns the key of the first headers that the reader finds with further flags, or "". It reads no rows.
func (s session[T]) keyAfter(flags []doubt.Flag, further ...doubt.Flag) (key string) {
	_, _, _ = s.Read(slices.Concat(flags, further), func(headers []string) ([]doubt.Flag, error) {
		key = cmp.Or(key, settings.HeadersKey(headers))
		return nil, errors.New("the headers are enough")
	})
	return key
}

// isConfirmed reports whether a layout needs nobody's look.
func (s session[T]) isConfirmed(a attempt[T], l doubt.Layout) bool {
	return l.IsKnown || a.found[keyOf(l)] != nil || s.Format.FitsAnyHeaders
}

// needsScreen reports whether a person looks at a layout. After a question she does, because she has not seen its sums yet.
// A flag that saves a format is a confirmation itself.
func (s session[T]) needsScreen(a attempt[T], l doubt.Layout) bool {
	switch {
	case !shell.CanAsk(s.c):
		return false
	case s.c.Bool(reviewFlag):
		return true
	}
	return !s.saves() && (len(a.answers) > 0 || !s.isConfirmed(a, l))
}

func (s session[T]) saves() bool { return s.c.String(s.SaveFlag) != "" }

// startsAnew reports whether a new format is saved. It must not inherit from the mapping of another one.
func (s session[T]) startsAnew() bool { return s.saves() && s.Format.Name == "" }

// ErrUnconfirmed ends a command whose file has a layout that nobody has confirmed.
var ErrUnconfirmed = errors.New("its layout is unconfirmed")

// confirm shows one layout until the person accepts it, and returns the reading with her changes.
func (s session[T]) confirm(a attempt[T], layout int) (attempt[T], error) {
	problem := ""
	for {
		screen := doubt.Screen{File: s.Path, Layout: a.layouts[layout], Sum: s.Sum(a.reading), Problem: problem}
		reply := shell.ShowLayout(s.c, screen)
		if len(reply.Changes) == 0 {
			if !reply.Accepts {
				return a, fmt.Errorf("%w, so the file is not used", ErrUnconfirmed)
			}
			return a, nil
		}
		edited := maps.Clone(a.edited)
		var flags []doubt.Flag
		edited[keyOf(screen.Layout)], flags = screen.Changed(reply, a.flags)
		changed, err := s.read(flags, edited)
		switch {
		case err != nil:
			problem = err.Error()
		case len(changed.layouts) != len(a.layouts):
			problem = "a table of the file could then not be read"
		default:
			changed.answers = slices.Concat(a.answers, changed.answers)
			a, problem = changed, ""
		}
	}
}
