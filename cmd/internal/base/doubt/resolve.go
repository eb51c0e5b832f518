package doubt

import (
	"errors"
	"slices"
	"strings"
)

// trials is the number of times that a file is read again for the results of one question.
const trials = 24

// Reader reads one file.
type Reader[T any] struct {
	// Read reads the file with the person's own flags and with further answers. It prints and saves nothing.
	Read func(answers []Flag) (T, error)
	// Sum describes the money or energy of a reading, such as "13.2 kWh".
	Sum func(T) string
}

// A Chooser lets a person choose one of the answers that have flags. It returns false if nobody can be asked, or
// if she chose none.
type Chooser func(*Question) (Answer, bool)

// Resolve reads a file, and lets a person answer its questions. It returns her answers too. A question without an
// answer is returned as the error, with the result of each answer.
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
		r.fillResults(question, given)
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

// fillResults tries each answer of a question.
func (r Reader[T]) fillResults(q *Question, given []Flag) {
	share := max(1, trials/max(1, len(q.Answers)))
	for i, answer := range q.Answers[:min(len(q.Answers), trials)] {
		if !isNew(answer, given) {
			continue
		}
		s := search[T]{reader: r, left: share}
		s.try(slices.Concat(given, answer.Flags))
		q.Answers[i].Result = s.result()
	}
}

// A search finds the sums to which an answer can lead, through the further questions of the file.
type search[T any] struct {
	reader Reader[T]
	left   int // trials
	sums   []string
	asks   bool // a further question follows
	open   bool // and some of its answers were not tried
}

func (s *search[T]) try(answers []Flag) {
	s.left--
	reading, err := s.reader.Read(answers)
	if err == nil {
		if sum := s.reader.Sum(reading); !slices.Contains(s.sums, sum) {
			s.sums = append(s.sums, sum)
		}
		return
	}
	next, isQuestion := errors.AsType[*Question](err)
	if !isQuestion {
		return
	}
	s.asks = true
	for _, answer := range next.Answers {
		switch {
		case !isNew(answer, answers):
		case s.left > 0:
			s.try(slices.Concat(answers, answer.Flags))
		default:
			s.open = true
		}
	}
}

// mostSums are shown for one answer.
const mostSums = 3

func (s *search[T]) result() string {
	switch {
	case len(s.sums) == 0 && !s.asks:
		return "the file is refused"
	case len(s.sums) == 0 || len(s.sums) > mostSums || s.open:
		return "a further question follows"
	case len(s.sums) == 1:
		return s.sums[0]
	}
	return "by a further question, " + strings.Join(s.sums, " / ")
}
