package shell

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
)

// ShowLayout shows the layout of a table on the terminal or a page, and returns the reply of the person.
func ShowLayout(c *cli.Context, s doubt.Screen) doubt.Reply {
	if d := dialogOf(c); d != nil {
		return d.Review(c.Context, s)
	}
	columns, assumed := s.Lines()
	lines := append(columns, assumed...)
	PrintVerbatim(c, layoutText(s, terminal.WidthOf(c.App.ErrWriter)))
	for {
		PrintVerbatim(c, "Type yes to accept and remember this, a number to change its line, or anything else to stop: ")
		said, err := awaitAnswer(c.Context, c.App.Reader)
		number, notNumber := strconv.Atoi(said)
		if err != nil || notNumber != nil {
			return doubt.Reply{Accepts: err == nil && isYes(said)}
		}
		if number < 1 || number > len(lines) || len(lines[number-1].Choices) == 0 {
			PrintVerbatim(c, fmt.Sprintf("There is nothing to change under the number %d.\n", number))
			continue
		}
		line := lines[number-1]
		text := words.Line(line.Subject) + ":\n"
		for i, choice := range line.Choices {
			text += fmt.Sprintf("  %2d  %s\n", i+1, choice)
		}
		PrintVerbatim(c, text+"Type the number of the right one, or anything else to keep it: ")
		if choice, chosen := awaitNumber(c, len(line.Choices)); chosen {
			return doubt.Reply{Changes: map[int]int{number - 1: choice}}
		}
	}
}

const titleWidth, sampleWidth = 40, 22

// columnsText returns a row for each column. If the terminal is too narrow for that, the samples stand below it.
func columnsText(columns []doubt.Line, width terminal.Width) string {
	rows := [][]string{{"", "", "column", "role", "samples"}}
	for i, line := range columns {
		samples := words.Each(line.Samples, func(text string) string { return words.Cut(text, sampleWidth) })
		rows = append(rows, []string{"", strconv.Itoa(i + 1), words.Cut(line.Subject, titleWidth), line.Value, strings.Join(samples, " | ")})
	}
	if table := words.Columns(rows, 1); width.Fits(table) {
		return table
	}
	var text strings.Builder
	for _, row := range rows[1:] {
		number, title, role, samples := row[1], row[2], row[3], row[4]
		fmt.Fprintf(&text, "%3s  %s: %s\n       %s\n", number, title, role, samples)
	}
	return text.String()
}

func layoutText(s doubt.Screen, width terminal.Width) string {
	columns, assumed := s.Lines()
	text := fmt.Sprintf("\nCheck how %s is read:\n%s", words.Line(s.File), columnsText(columns, width))
	if further := s.FurtherColumns(); further != "" {
		text += "  " + further + "\n"
	}
	var rows [][]string
	for i, line := range assumed {
		number := ""
		if len(line.Choices) > 0 {
			number = strconv.Itoa(len(columns) + i + 1)
		}
		rows = append(rows, []string{"", number, words.Cut(line.Subject, titleWidth), words.Line(line.Value)})
	}
	if rows != nil {
		text += "Assumed:\n" + words.Columns(rows, 1)
	}
	text += "Sum: " + s.Sum + "\n"
	if s.Problem != "" {
		text += "Your last change was not made: " + s.Problem + "\n"
	}
	return text
}
