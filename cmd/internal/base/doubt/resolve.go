package doubt

import (
	"errors"
	"slices"
	"strings"
)

// Reader reads one file.
type Reader[T any] struct {
	// Read reads the file with the person's own flags and with further answers. It prints and saves nothing.
	Read func(answers []Flag) (T, error)
	// Sum describes the money or energy of a reading, such as "13.2 kWh". With it, the file is read once more for each
	// answer. That suits short lists; other files show their sums on a [Screen].
	Sum func(T) string
}

// A Chooser lets a person choose one of the answers that have flags. It returns false if nobody can be asked, or
// if she chose none.
type Chooser func(*Question) (Answer, bool)

// Resolve reads a file, and lets a person answer its questions. It returns her answers too. A question without an
// answer is returned as the error.
func Resolve[T any](r Reader[T], choose Chooser) (T, []Flag, error) {
	var given []Flag
	for {
		reading, err := r.Read(given)
		question, isQuestion := errors.AsType[*Question](err)
		if !isQuestion {
			return reading, given, err
		}
		whole := err.Error()
		before := question.Error()
		for i, answer := range question.Answers {
			if r.Sum != nil && isNew(answer, given) {
				question.Answers[i].Result = r.resultOf(slices.Concat(given, answer.Flags))
			}
		}
		answer, chosen := choose(question)
		if !chosen || !isNew(answer, given) {
			return reading, given, &restated{err, strings.Replace(whole, before, question.Error(), 1)}
		}
		given = append(given, answer.Flags...)
	}
}

// restated is an error that wraps a question. A wrapper keeps the text that the question had before it got results.
type restated struct {
	error
	text string
}

func (r *restated) Error() string { return r.text }
func (r *restated) Unwrap() error { return r.error }

// isNew reports whether an answer adds a flag. Any other answer would lead to the same question.
func isNew(a Answer, given []Flag) bool {
	return slices.ContainsFunc(a.Flags, func(f Flag) bool { return !slices.Contains(given, f) })
}

func (r Reader[T]) resultOf(answers []Flag) string {
	reading, err := r.Read(answers)
	if err == nil {
		return r.Sum(reading)
	}
	if _, isQuestion := errors.AsType[*Question](err); isQuestion {
		return "a further question follows"
	}
	return "the file is refused"
}
