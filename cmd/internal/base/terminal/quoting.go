package terminal

import (
	"os"
	"runtime"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/internal/advice"
)

// Nodes and verbs quote the values in commands for a POSIX shell, with phrase.Quote. This file quotes them for Windows.

var (
	// shellPart matches the end of a line, a quotation, a value in quotes, or any other word.
	shellPart   = lazyregexp.New(`\n|` + advice.Quotation + `|` + advice.QuotedWord + `|[^\s(]+`)
	quotedValue = lazyregexp.New(`^` + advice.QuotedWord + `$`)
	// bareInPOSIX matches the values that need quotes only in PowerShell, such as @name and -a.b.
	bareInPOSIX   = lazyregexp.New(`^(?:[@,][\w./:=@%+,-]*\w|@|--%|-[A-Za-z_][\w-]*[.:][\w./:=@%+,-]+)$`)
	bareInWindows = lazyregexp.New(`^[\w.\\][\w./:\\-]*$`)
)

// ForShell quotes the values of the commands in a text for the reader's shell. Git Bash, which sets MSYSTEM, is a POSIX shell.
func ForShell(text string) string {
	if runtime.GOOS != "windows" || os.Getenv("MSYSTEM") != "" {
		return text
	}
	return forWindows(text)
}

// forWindows converts the values from the first command or flag of a line to its end. Quotations stay as they are,
// because they are text of users.
func forWindows(text string) string {
	inCommand := false
	remark := "" // for the end of the line
	converted := shellPart.ReplaceAllStringFunc(text, func(part string) string {
		switch {
		case part == "\n":
			inCommand = false
			part, remark = remark+part, ""
		case !inCommand:
			inCommand = part == advice.Program || part == "icacls" || strings.HasPrefix(part, "--")
		case quotedValue.MatchString(part):
			value := advice.Unquote(part)
			if strings.Contains(value, `"`) {
				remark = changedValue
			}
			return windowsWord(value)
		case bareInPOSIX.MatchString(part):
			return windowsWord(part)
		}
		return part
	})
	return converted + remark
}

// changedValue is a comment of PowerShell. Another reference would let one payment count twice.
const changedValue = " # NOT EXACT: a double quote became an apostrophe. For a bank reference, use the form in the browser."

// windowsWord writes a value as one word for PowerShell. It uses double quotes, since cmd.exe has no others.
//
// PowerShell 5 hands a double quote and a last backslash to a program unescaped, so that the text behind them could become
// flags. No spelling suits both it and PowerShell 7. So that quote becomes an apostrophe, and that backslash is doubled.
func windowsWord(value string) string {
	if bareInWindows.MatchString(value) {
		return value
	}
	lastBackslashes := value[len(strings.TrimRight(value, `\`)):]
	escape := strings.NewReplacer(`"`, "'", "`", "``", "$", "`$", "“", "`“", "”", "`”", "„", "`„")
	return `"` + escape.Replace(value) + lastBackslashes + `"`
}
