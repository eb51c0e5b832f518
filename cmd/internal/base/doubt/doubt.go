// Package doubt has the questions of all readers of people's files, and the one way to answer them.
//
// A reading of a file is proven or confirmed. The file proves it by known titles, by balances or totals that fit
// only this reading, or by counters that fit their differences. If two readings give different money or energy and
// nothing proves one, the reader returns a [Question]. Each [Answer] is a list of flags.
//
// A reader also returns the [Layout] of each table. A person checks a new one on a [Screen], with its sums. Its mapping
// then reads the next table with the same headers.
package doubt

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Flag is a flag of the command line, without its dashes.
type Flag struct {
	Name  string
	Value string // "" for a switch
}

// String returns the flag as it is typed.
func (f Flag) String() string {
	if f.Value == "" {
		return "--" + f.Name
	}
	return "--" + f.Name + " " + phrase.Quote(f.Value)
}

// Typed returns flags as they are typed.
func Typed(flags []Flag) string {
	words := make([]string, len(flags))
	for i, f := range flags {
		words[i] = f.String()
	}
	return strings.Join(words, " ")
}

// Answer is one reading of a file.
type Answer struct {
	Flags   []Flag // none if the person must find the value herself
	Pattern string // stands in their place then, such as "--value-column NAME"
	Meaning string // optional, such as "money that went out"

	// Result is the sum of the file with this answer, or the reason why it has none. [Resolve] may fill it in.
	Result string
}

// With returns the answer of one flag.
func With(name, value string) Answer { return Answer{Flags: []Flag{{name, value}}} }

// Like returns an answer whose value the person must find herself, such as "--value-column NAME".
func Like(pattern string) Answer { return Answer{Pattern: pattern} }

// And returns the answer with one more flag.
func (a Answer) And(name, value string) Answer {
	a.Flags = append(a.Flags[:len(a.Flags):len(a.Flags)], Flag{name, value})
	return a
}

// Means returns the answer with its meaning.
func (a Answer) Means(meaning string) Answer {
	a.Meaning = meaning
	return a
}

// String returns the flags of the answer, followed by its meaning.
func (a Answer) String() string {
	text := a.Pattern
	if len(a.Flags) > 0 {
		text = Typed(a.Flags)
	}
	if a.Meaning == "" {
		return text
	}
	return text + " (" + a.Meaning + ")"
}

// Question is a decision that a file leaves open. The reader stops, because a wrong guess would change money,
// energy or times.
type Question struct {
	Problem string
	Answers []Answer
	CanWait bool // without an answer the work goes on, and leaves this open
}

// Ask returns a question as an error.
func Ask(problem string, answers ...Answer) error {
	return &Question{Problem: problem, Answers: answers}
}

// Choices returns the answers that a person can choose as they are.
func (q *Question) Choices() []Answer {
	return slices.DeleteFunc(slices.Clone(q.Answers), func(a Answer) bool { return len(a.Flags) == 0 })
}

// Error names all answers on one line. A line for the result of each one follows.
func (q *Question) Error() string {
	var answers, results []string
	for _, a := range q.Answers {
		answers = append(answers, a.String())
		if a.Result != "" {
			results = append(results, "\n  with "+Typed(a.Flags)+": "+a.Result)
		}
	}
	return q.Problem + ": answer with " + strings.Join(answers, " or ") + strings.Join(results, "")
}
