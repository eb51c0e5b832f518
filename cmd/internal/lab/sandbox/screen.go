package sandbox

import (
	"fmt"
	"strings"
)

// screenWidth is the width of the narrowest usual terminal.
const screenWidth = 80

// screen returns all that a person needs to begin. It fits a terminal of 80 columns and 24 rows.
func screen(dir string, at ports, people string, next steps) string {
	lines := []string{
		"Ready. This sandbox is not for real money: all its keys are in one directory.",
		"",
		fmt.Sprintf("  Web UI  http://%s/", at.webUI()),
		fmt.Sprintf("  API     %s, and the next two ports", at.urls()[0]),
		fmt.Sprintf("  Keys    admins %s, ben, cleo (two must agree); auditor %s", firstAdmin, auditor),
		"          " + people,
		"",
		"Connect a second terminal:",
		"  " + connectCommand(dir),
		"",
		next.purpose,
	}
	for _, command := range next.commands {
		lines = append(lines, commandLines(command))
	}
	lines = append(lines, "", "More to try: docs/quickstart.md", "Ctrl-C stops the sandbox. The next start continues where it stopped.")
	return strings.Join(lines, "\n")
}

// commandLines returns an indented command to copy. A long one is continued before a flag.
// As a line of [Shell], it has no text of the person.
func commandLines(command string) string {
	const continued = ` \`
	parts := strings.Split("  tallyvault "+command, " --")
	lines := []string{parts[0]}
	for _, part := range parts[1:] {
		flag, last := " --"+part, len(lines)-1
		if len(lines[last]+flag+continued) < screenWidth {
			lines[last] += flag
		} else {
			lines = append(lines, "     "+flag)
		}
	}
	return strings.Join(lines, continued+"\n")
}
