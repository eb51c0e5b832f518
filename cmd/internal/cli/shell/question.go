package shell

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// ReadAsking reads a person's file. On a terminal or a page it asks the questions that the file leaves open, and returns her
// answers. Elsewhere such a question is the error, which names the flags. --yes answers no question.
func ReadAsking[T any](c *cli.Context, r doubt.Reader[T]) (T, []doubt.Flag, error) {
	reading, answers, err := doubt.Resolve(r, func(q *doubt.Question) (doubt.Answer, bool) {
		if len(q.Choices()) == 0 {
			return doubt.Answer{}, false
		}
		if d := dialogOf(c); d != nil {
			return d.Choose(c.Context, q)
		}
		if !CanAsk(c) {
			return doubt.Answer{}, false
		}
		return chooseAnswer(c, q)
	})
	if err == nil && len(answers) > 0 && !InPage(c) {
		PrintMessage(c, "Your answers as flags: %s\n", doubt.Typed(answers))
	}
	return reading, answers, err
}

// CanAsk reports whether a person sees the messages and can answer, on a terminal or a page.
func CanAsk(c *cli.Context) bool {
	if InPage(c) {
		return true
	}
	input, isFile := c.App.Reader.(io.Writer)
	if !isFile || c.Bool("yes") {
		return false
	}
	return OnTerminal(input) && OnTerminal(c.App.ErrWriter)
}

// chooseAnswer shows the answers with numbers, and reads one of them.
func chooseAnswer(c *cli.Context, q *doubt.Question) (doubt.Answer, bool) {
	choices := q.Choices()
	var text strings.Builder
	fmt.Fprintf(&text, "The file leaves a question open: %s.\n", q.Problem)
	for i, a := range choices {
		fmt.Fprintf(&text, "  %d  %s\n", i+1, a)
		if a.Result != "" {
			fmt.Fprintf(&text, "     %s\n", a.Result)
		}
	}
	PrintMessage(c, "%sType the number of the right answer, or anything else to stop: ", text.String())
	if at, chosen := awaitNumber(c, len(choices)); chosen {
		return choices[at], true
	}
	return doubt.Answer{}, false
}

// awaitNumber reads one of the numbers from 1, and returns it as an index.
func awaitNumber(c *cli.Context, count int) (index int, chosen bool) {
	said, err := awaitAnswer(c.Context, c.App.Reader)
	if err != nil {
		return 0, false
	}
	n, err := strconv.Atoi(said)
	return n - 1, err == nil && n >= 1 && n <= count
}
