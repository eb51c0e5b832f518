package cli

import (
	"regexp"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
)

var (
	continuation = regexp.MustCompile(` *\\\n +`)
	exampleLine  = regexp.MustCompile(`^( +)((?:\S.* )?tallyvault .*?)(?: +(# .*))?$`)
	// exampleWord matches a quoted or plain word of a command, together with the value if it is a flag.
	exampleWord = regexp.MustCompile(`(?:--\S+ +(?:"[^"]*"|'[^']*'|[^\s"'-])|"[^"]*"|'[^']*'|\S)+`)
)

// reflow returns the rows of a description. A pipe gets them as they are written. For a terminal, it wraps each
// paragraph and each example anew. Indented text that is no example keeps its rows.
func reflow(description string, width terminal.Width) []string {
	description = strings.Trim(description, "\n")
	if description == "" {
		return nil
	}
	if width == terminal.None {
		return strings.Split(description, "\n")
	}
	var rows, paragraph []string
	endParagraph := func() {
		if len(paragraph) > 0 {
			rows, paragraph = append(rows, width.Wrap(strings.Join(paragraph, " "))...), nil
		}
	}
	for line := range strings.SplitSeq(continuation.ReplaceAllString(description, " "), "\n") {
		if line != "" && line[0] != ' ' {
			paragraph = append(paragraph, line)
			continue
		}
		endParagraph()
		if example := exampleLine.FindStringSubmatch(line); example != nil && !width.Fits(line) {
			rows = append(rows, exampleRows(example[1], example[2], example[3], width)...)
		} else {
			rows = append(rows, line)
		}
	}
	endParagraph()
	return rows
}

// exampleRows breaks a command with backslashes, so that it still works when pasted. Its comment moves above it.
func exampleRows(indent, command, comment string, width terminal.Width) []string {
	const continued = ` \`
	var rows []string
	if comment != "" {
		for _, text := range max(width-terminal.Width(len(indent+"# ")), 1).Wrap(strings.TrimPrefix(comment, "# ")) {
			rows = append(rows, indent+"# "+text)
		}
	}
	words := exampleWord.FindAllString(command, -1)
	row := indent + words[0]
	for i, word := range words[1:] {
		end := continued
		if i == len(words)-2 {
			end = ""
		}
		if width.Fits(row + " " + word + end) {
			row += " " + word
		} else {
			rows, row = append(rows, row+continued), indent+helpIndent+word
		}
	}
	return append(rows, row)
}
