package shell

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/table"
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
		if !mayAsk(c) {
			return doubt.Answer{}, false
		}
		return chooseAnswer(c, q)
	})
	if err == nil && len(answers) > 0 && !InPage(c) {
		PrintMessage(c, "Your answers as flags: %s\n", doubt.Typed(answers))
	}
	return reading, answers, err
}

// DecimalFlag answers the question of a list with numbers such as 1,250.
func DecimalFlag() cli.Flag {
	check := func(_ *cli.Context, mark string) error { // also without a sheet, where --decimals was meant
		if err := new(table.ListOptions).Set("decimal", mark); err != nil {
			return Usage("%v", err)
		}
		return nil
	}
	return &cli.StringFlag{Name: "decimal", Usage: "decimal `MARK` of the sheet, point or comma, if its numbers leave that open", Action: check}
}

// ReadList is [ReadAsking] for a list whose only question is that of [DecimalFlag].
func ReadList[T any](c *cli.Context, read func(table.ListOptions) (T, error), sum func(T) string) (list T, err error) {
	own := table.ListOptions{Decimal: c.String("decimal")}
	list, _, err = ReadAsking(c, doubt.Reader[T]{Sum: sum, Read: func(answers []doubt.Flag) (none T, _ error) {
		options, err := own.With(answers)
		if err != nil {
			return none, err
		}
		return read(options)
	}})
	return list, err
}

// mayAsk reports whether a person sees the messages and types the input.
func mayAsk(c *cli.Context) bool {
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
	said, err := awaitAnswer(c.Context, c.App.Reader)
	if err != nil {
		return doubt.Answer{}, false
	}
	n, err := strconv.Atoi(said)
	if err != nil || n < 1 || n > len(choices) {
		return doubt.Answer{}, false
	}
	return choices[n-1], true
}
